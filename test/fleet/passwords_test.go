package fleet_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Without discovery.allow, a discovered replica must not get a password, even if an API token makes
// it a seed. The doctor says that at once, and its advice works.
func TestOnlyTheFileOfANodeAllowsAServerToGetAPassword(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, _ := start(t, fleet.Options{Nodes: 1}, lab.LoadOptions{Writers: 1, Pace: 50 * time.Millisecond})
	c, file := &changing{Fleet: f, t: t, ctx: ctx}, filepath.Join(f.Lab.Dir(), "file")
	must(t, f.DB.Primary().Exec(ctx, "ALTER USER repl IDENTIFIED BY 'changed-secret'"))
	must(t, os.WriteFile(file, []byte("changed-secret\n"), 0o600))
	edit(t, f.Sidecars[0], `discovery: {allow: ["*"]}`, "")
	remora(t, ctx, f, "", "config", "reload").want(t, 0)
	edit(t, f.Sidecars[0], "{env: REMORA_REPLICATION_PASSWORD}", fmt.Sprintf("{file: %q}", file))
	remora(t, ctx, f, "", "config", "reload").want(t, 0)
	if out := remora(t, ctx, f, "", "doctor").stdout; !mentions(out, "only to listed servers") {
		t.Fatalf("the doctor does not warn:\n%s", out)
	}

	var exported map[string]any
	must(t, yaml.Unmarshal([]byte(remora(t, ctx, f, "", "config", "export").stdout), &exported))
	exported["clusters"].(map[string]any)[fleet.Cluster].(map[string]any)["seeds"] = []string{
		f.DB.Servers[0].Addr, f.DB.Servers[1].Addr, f.DB.Servers[2].Addr}
	text, err := yaml.Marshal(exported)
	must(t, err)
	must(t, os.WriteFile(file+".yaml", text, 0o600))
	remora(t, ctx, f, "", "config", "apply", file+".yaml").want(t, 0)
	if out := remora(t, ctx, f, "", "doctor").stdout; len(c.oldPasswords()) == 0 ||
		!mentions(out, "only to listed servers") {
		t.Fatalf("a seed from the API may get the password:\n%s", out)
	}
	edit(t, f.Sidecars[0], "proxysql:", "discovery: {allow: [\"*\"]}\nproxysql:")
	remora(t, ctx, f, "", "config", "reload").want(t, 0)
	eventually(t, ctx, "the new password on all replicas", func() (bool, string) {
		out := remora(t, ctx, f, "", "doctor").stdout
		return len(c.oldPasswords()) == 0 && !strings.Contains(out, "[channel_password]"), out
	})
}
