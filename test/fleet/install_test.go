package fleet_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// passwords are the values that a reader enters for … in a line that names the account.
var passwords = []struct{ account, password string }{
	{"remora@", lab.RemoraUser.Password}, {"repl@", lab.ReplUser.Password}, {"'repl'", lab.ReplUser.Password},
	{"app@", lab.AppUser.Password}, {"'app'", lab.AppUser.Password}, {"'admin:", lab.AdminUser.Password},
}

// withPasswords fills the … of each line.
func withPasswords(t *testing.T, text string) string {
	t.Helper()
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !strings.Contains(line, "'…'") && !strings.Contains(line, ":…'") {
			continue
		}
		at := slices.IndexFunc(passwords, func(p struct{ account, password string }) bool {
			return strings.Contains(line, p.account)
		})
		if at < 0 {
			t.Fatalf("whose password is in %q?", line)
		}
		lines[i] = strings.ReplaceAll(line, "…", passwords[at].password)
	}
	return strings.Join(lines, "\n")
}

var (
	iniBlock  = regexp.MustCompile("(?ms)^```ini\n(.*?)^```")
	yamlBlock = regexp.MustCompile("(?ms)^```yaml\n(.*?)^```")
	iniLine   = regexp.MustCompile(`(?m)^([\w-]+) *= *([^#\s]+)`)
)

// options are the lines of the page's option files for this flavor, as arguments.
func options(page string) (args []string) {
	for i, m := range iniBlock.FindAllStringSubmatch(page, -1) {
		if i > 0 && (i == 1) != (lab.DefaultFlavor() == lab.MariaDB) {
			continue // the first is for both
		}
		for _, line := range iniLine.FindAllStringSubmatch(m[1], -1) {
			if line[1] != "server_id" && line[1] != "report_host" {
				args = append(args, "--"+line[1]+"="+line[2])
			}
		}
	}
	return args
}

// A reader who follows docs/start/empty-servers.md from empty servers can finally write through
// ProxySQL, and the doctor finds nothing.
func TestTheInstallationPage(t *testing.T) {
	alsoOnMySQL(t)
	suite.Long(t, "it follows the page with the default timeouts")
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	l := newLab(t, lab.Options{})
	page, accounts := pages(t)["empty-servers.md"], pages(t)["privileges.md"]

	servers := map[string]*lab.Server{} // by the address on the page
	for _, at := range []string{"10.0.1.21", "10.0.1.22", "10.0.1.23"} {
		s, err := l.Server(ctx, lab.ServerOptions{Name: "db" + at[len(at)-1:], Resumes: true,
			ExtraArgs: options(pages(t)["requirements.md"])})
		must(t, err)
		servers[at] = s
		emptied(t, ctx, s)
	}
	first := servers["10.0.1.21"]
	proxy, err := l.Proxy(ctx, lab.ProxyOptions{Name: "proxy1", Users: []lab.ProxyUser{}})
	must(t, err)

	version, err := first.Row(ctx, "SELECT VERSION() AS version")
	must(t, err)
	run := func(b block) {
		if !b.concerns() {
			return
		}
		text := withPasswords(t, b.text)
		if first.Flavor() == lab.MySQL {
			text = strings.ReplaceAll(text, "5.5.5-", "") // as the comment on the page says
		}
		text = strings.ReplaceAll(text, "10.11.14-MariaDB", version["version"])
		text = strings.ReplaceAll(text, "'10.0.1.21', MASTER_PORT = 3306",
			fmt.Sprintf("'%s', MASTER_PORT = %d", first.Host, first.Port))
		text = strings.ReplaceAll(text, "'10.0.1.21', SOURCE_PORT = 3306",
			fmt.Sprintf("'%s', SOURCE_PORT = %d", first.Host, first.Port))
		switch b.place {
		case "db1", "the primary":
			must(t, first.Exec(ctx, split(text)...))
		case "db2 and db3":
			for _, at := range []string{"10.0.1.22", "10.0.1.23"} {
				must(t, servers[at].Exec(ctx, split(text)...))
				bounded, cancel := context.WithTimeout(ctx, 20*time.Second)
				must(t, servers[at].Replicating(bounded))
				cancel()
			}
		case "ProxySQL's admin interface":
			for _, st := range split(text) {
				if _, err := proxy.Admin().ExecContext(ctx, st); err != nil {
					t.Fatalf("%s: %v", st, err)
				}
			}
		default:
			t.Fatalf("%s: who is %s?", b.page, b.place)
		}
	}
	for i, b := range blocks(t, "empty-servers.md", page) {
		run(b)
		if i > 0 {
			continue
		}
		// The page sends its reader to the accounts here.
		for _, account := range blocks(t, "privileges.md", accounts) {
			if strings.Contains(account.text, "CREATE USER remora") {
				run(account)
			}
		}
	}

	f := startAsOnThePage(t, ctx, l, page, servers, proxy)
	eventually(t, ctx, "a doctor who finds nothing", func() (bool, string) {
		out, code := remora(t, ctx, f, "", "doctor").all()
		return code == 0, out
	})
	db, err := sql.Open("mysql", proxy.DSN(lab.AppUser, "shop"))
	must(t, err)
	defer db.Close()
	for _, st := range []string{"CREATE TABLE first (id INT PRIMARY KEY)", "INSERT INTO first VALUES (1)"} {
		_, err := db.ExecContext(ctx, st)
		must(t, err)
	}
}

// emptied removes the default accounts of a lab's servers.
func emptied(t *testing.T, ctx context.Context, s *lab.Server) {
	t.Helper()
	statements := []string{"SET SESSION sql_log_bin=0"}
	if s.Flavor() == lab.MySQL {
		statements = append(statements, "SET GLOBAL super_read_only=0")
	}
	for _, u := range []lab.User{lab.RemoraUser, lab.ReplUser, lab.AppUser, lab.MonitorUser} {
		statements = append(statements, fmt.Sprintf("DROP USER '%s'@'%%'", u.Name))
	}
	if s.Flavor() == lab.MySQL {
		statements = append(statements, "SET GLOBAL super_read_only=1")
	}
	must(t, s.Exec(ctx, append(statements, "SET SESSION sql_log_bin=1")...)) // the connection is used again
}

// startAsOnThePage starts one sidecar with the page's configuration, its addresses
// and files replaced.
func startAsOnThePage(t *testing.T, ctx context.Context, l *lab.Lab, page string, servers map[string]*lab.Server,
	proxy *lab.Proxy) *fleet.Fleet {
	t.Helper()
	binary, err := l.BuildTool(ctx, "github.com/remora-ha/remora/cmd/remora")
	must(t, err)
	config := yamlBlock.FindStringSubmatch(page)[1]
	config = regexp.MustCompile(`(?m)^  - \{name: node[23].*\n`).ReplaceAllString(config, "")
	for _, port := range []string{"10.0.0.11:3031", "10.0.0.11:3030"} {
		at, err := l.Addr()
		must(t, err)
		config = strings.ReplaceAll(config, port, at)
	}
	for at, s := range servers {
		config = strings.ReplaceAll(config, at+":3306", s.Addr)
	}
	for name, content := range map[string]string{"secret": access.NewSecret(), "mysql": lab.RemoraUser.Password,
		"replication": lab.ReplUser.Password, "proxysql": lab.AdminUser.Password} {
		file := filepath.Join(l.Dir(), name)
		must(t, os.WriteFile(file, []byte(content+"\n"), 0o600))
		config = strings.ReplaceAll(config, "/etc/remora/"+name+"}", file+"}")
	}
	config = strings.ReplaceAll(config, "127.0.0.1:6032", proxy.AdminAddr)
	config = strings.ReplaceAll(config, "/var/lib/remora", filepath.Join(l.Dir(), "remora-data"))
	if lab.DefaultFlavor() == lab.MySQL { // the page sends its reader to privileges.md for it
		keys, err := lab.PublicKeys()
		must(t, err)
		config = strings.Replace(config, "mysql:\n",
			fmt.Sprintf("mysql:\n  replication_tls: on\n  public_keys: %q\n", keys), 1)
	}
	p, err := l.Sidecar(ctx, lab.SidecarOptions{Name: "node1", Binary: binary, Config: config})
	must(t, err)
	return &fleet.Fleet{Lab: l, Binary: binary, Sidecars: []*lab.Process{p}, Proxies: []*lab.Proxy{proxy},
		Nodes: []*lab.Host{nil}}
}
