package fleet_test

import (
	"os"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
)

// A wrong port in proxysql.admin, where nothing listens, does not mean that ProxySQL has stopped.
// Its clients still write to the old primary.
func TestAWrongAdminAddressIsNoEndedProxySQL(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3})
	must(t, f.Converged(ctx))
	s, admin := f.Sidecars[0], f.Proxies[0].AdminAddr
	text, err := os.ReadFile(s.ConfigFile())
	must(t, err)
	if !strings.Contains(string(text), admin) {
		t.Fatalf("%s is not in the configuration", admin)
	}
	must(t, os.WriteFile(s.ConfigFile(), []byte(strings.ReplaceAll(string(text), admin, "127.0.0.1:9")), 0o600))
	must(t, s.Restart(ctx))
	eventually(t, ctx, "the status to name the address", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && strings.Contains(c.Writes.String(),
				"never reached ProxySQL at that address"),
			c.Writes.String()
	})
	if out, code := remora(t, ctx, f, "", "switchover", fleet.Cluster, "--dry-run").all(); code == 0 ||
		!strings.Contains(out, "nothing is listening on 127.0.0.1:9") {
		t.Errorf("exit code %d: %s", code, out)
	}
	if out, _ := remora(t, ctx, f, "", "doctor").all(); !mentions(strings.ToLower(out), "check proxysql.admin") {
		t.Errorf("the doctor says %s", out)
	}
}
