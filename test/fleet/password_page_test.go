package fleet_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Every password is changed as docs/operate/security.md says. After each change everything is
// restarted, and a switchover works.
func TestPasswordsAreChangedAsThePageSays(t *testing.T) {
	alsoOnMySQL(t)
	ctx, f := longReplay(t, fleet.Options{Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{Resumes: true}}})
	p := patient{f, t, ctx}
	files := passwordFiles(t, f)
	restartSidecars(t, ctx, f)

	page := blocks(t, "security.md", pages(t)["security.md"])
	// step runs the block with the given beginning, for an account.
	step := func(begins, account, from, to string) {
		t.Helper()
		for _, b := range page {
			if first := b.statements()[0]; b.concerns() && strings.HasPrefix(first, begins) {
				p.run(b.place, b.statements("remora@", account+"@", "'NEW'", "'"+to+"'", "'OLD'", "'"+from+"'", ":NEW'",
					":"+to+"'")...)
				return
			}
		}
		t.Fatalf("the page has no block %q", begins)
	}
	both, only := "ALTER USER remora@'%' IDENTIFIED VIA", "ALTER USER remora@'%' IDENTIFIED BY 'NEW'"
	if lab.DefaultFlavor() == lab.MySQL {
		both, only = "ALTER USER remora@'%' IDENTIFIED BY 'NEW' RETAIN", "ALTER USER remora@'%' DISCARD"
	}
	switchOver := func(what string) {
		t.Helper()
		if out, code := remora(t, ctx, f, "", "doctor").all(); code != 0 && strings.Contains(out, "denied") {
			t.Errorf("%s: the doctor says:\n%s", what, out)
		}
		eventually(t, ctx, "a switchover after "+what, func() (bool, string) {
			out, code := remora(t, ctx, f, "", "switchover", fleet.Cluster).all()
			return code == 0, out
		})
		p.isWell()
	}

	step(both, lab.RemoraUser.Name, lab.RemoraUser.Password, "new-remora")
	must(t, os.WriteFile(files["mysql"], []byte("new-remora"), 0o600))
	restartSidecars(t, ctx, f)
	step(only, lab.RemoraUser.Name, lab.RemoraUser.Password, "new-remora")
	switchOver("another password of remora")

	step(both, lab.ReplUser.Name, lab.ReplUser.Password, "new-repl")
	must(t, os.WriteFile(files["replication"], []byte("new-repl"), 0o600))
	restartSidecars(t, ctx, f)
	switchOver("both passwords of repl")
	primary, err := f.Primary(ctx)
	must(t, err)
	step(only, lab.ReplUser.Name, lab.ReplUser.Password, "new-repl")
	for _, s := range f.DB.Servers {
		if s != primary {
			must(t, s.Restart(ctx)) // it logs in to its source again
		}
	}
	must(t, f.Converged(ctx))
	switchOver("another password of repl")

	step("SET admin-admin_credentials", "", "", "new-admin")
	must(t, os.WriteFile(files["proxysql"], []byte("new-admin"), 0o600))
	restartSidecars(t, ctx, f)
	switchOver("another password of ProxySQL's admin")
}

// passwordFiles has the sidecars read their passwords from files, as the pages advise.
func passwordFiles(t *testing.T, f *fleet.Fleet) map[string]string {
	t.Helper()
	files := map[string]string{}
	for name, secret := range map[string]struct{ env, password string }{
		"mysql":       {"REMORA_MYSQL_PASSWORD", lab.RemoraUser.Password},
		"replication": {"REMORA_REPLICATION_PASSWORD", lab.ReplUser.Password},
		"proxysql":    {"REMORA_PROXYSQL_PASSWORD", lab.AdminUser.Password},
	} {
		files[name] = filepath.Join(f.Lab.Dir(), name+".password")
		must(t, os.WriteFile(files[name], []byte(secret.password), 0o600))
		for _, s := range f.Sidecars {
			editFile(t, s.ConfigFile(), func(text string) string {
				return regexp.MustCompile(`\{env: `+secret.env+`\}`).ReplaceAllString(text, fmt.Sprintf("{file: %q}", files[name]))
			})
		}
	}
	return files
}

// restartSidecars restarts one sidecar after the other.
func restartSidecars(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	for _, s := range f.Sidecars {
		must(t, s.Restart(ctx))
		must(t, f.Converged(ctx))
	}
}

// editFile changes a file.
func editFile(t *testing.T, path string, change func(string) string) {
	t.Helper()
	old, err := os.ReadFile(path)
	must(t, err)
	text := change(string(old))
	if text == string(old) {
		t.Fatalf("nothing changed in %s", path)
	}
	must(t, os.WriteFile(path, []byte(text), 0o600))
}
