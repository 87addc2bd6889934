package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remora-ha/remora/httpapi/access"
)

func TestATokenInTheFileIsStrongAndHasOneRole(t *testing.T) {
	t.Setenv("A", access.NewToken())
	t.Setenv("B", access.NewToken())
	t.Setenv("WEAK", "1234")
	a, b := Secret{Env: "A"}, Secret{Env: "B"}
	for want, api := range map[string]API{
		"<nil>":               {RoleTokens: RoleTokens{Read: a, Agent: b}},
		"too weak":            {RoleTokens: RoleTokens{Drain: Secret{Env: "WEAK"}}},
		"read: another role":  {RoleTokens: RoleTokens{Read: a, Agent: a}},
		"agent: another role": {Token: a, RoleTokens: RoleTokens{Agent: a}},
	} {
		if _, err := api.ReadRoleTokens(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
