package accounts

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestATemplateHasNoPasswordUntilItIsFilled(t *testing.T) {
	for _, a := range []New{
		{Servers: []*topology.State{{Flavor: "mysql", Version: "8.4.2"}}},
		{Servers: []*topology.State{{Flavor: "mariadb", Version: "10.11.6-MariaDB"}}},
		{Servers: []*topology.State{{Flavor: "mariadb", Version: "10.11.6-MariaDB"}}, validatesPasswords: true},
	} {
		a.User, a.ReplicationUser, a.Password, a.ReplicationPassword = "a", "b", "it's secret", "another secret"
		template := strings.Join(a.Template(), ";")
		if strings.Contains(template, "secret") {
			t.Errorf("a password is in %s", template)
		}
		if got, want := Fill(template, a.Password, a.ReplicationPassword), strings.Join(a.Statements(), ";"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
