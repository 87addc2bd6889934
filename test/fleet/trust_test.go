package fleet_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Both parts need an agent, and the comparison takes its time while the test trusts a server.
func TestOneCommandTrustsAServerAndTheProxiesAreCompared(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, _ := start(t, fleet.Options{Nodes: 1}, lab.LoadOptions{Writers: 1, Pace: time.Second})
	run := func(line string) output { return remora(t, ctx, f, "", strings.Fields(line)...) }
	agent, err := f.AddAgent(ctx, "web")
	must(t, err)
	users := map[*lab.Proxy]string{f.Proxies[0]: "('billing', 'x', 10), ('cron', 'x', 10)", agent.Proxy: "('cron', 'y', 10)"}
	for p, rows := range users {
		_, err := p.Admin().ExecContext(ctx, "INSERT INTO mysql_users (username, password, default_hostgroup) VALUES "+rows)
		must(t, err)
		_, err = p.Admin().ExecContext(ctx, "LOAD MYSQL USERS TO RUNTIME")
		must(t, err)
	}

	db := f.DB.Servers
	edit(t, f.Sidecars[0], `allow: ["*"]`, fmt.Sprintf("allow: [%q, %q, %q]", db[0].Addr, db[1].Addr, db[2].Addr))
	run("config reload").want(t, 0)
	shop, err := f.Lab.Topology(ctx, lab.Spec{Name: "shop", Servers: 1})
	must(t, err)
	s := shop.Primary()
	renewKey := func() { // MySQL creates missing keys and certificates
		must(t, s.Kill())
		files, _ := filepath.Glob(filepath.Join(s.DataDir(), "*.pem"))
		for _, file := range files {
			must(t, os.Remove(file))
		}
		must(t, s.Start(ctx))
	}
	renewKey()
	answerTo := func(out output) string {
		if found := regexp.MustCompile(`([0-9A-F]{2}:){31}[0-9A-F]{2}`).FindString(out.stderr); found != "" {
			return " --fingerprint " + found
		}
		return " --trust-servers"
	}
	add := "cluster add shop --observe --seed " + s.Addr
	unanswered := run(add)
	unanswered.want(t, 1, s.Addr, "may not receive Remora's passwords yet")
	answer := answerTo(unanswered)
	run(add+" --fingerprint 00").want(t, 3, "nothing was changed")
	leader, err := f.User(0, "")
	must(t, err)
	if err := api.TrustServers.Send(ctx, leader, api.TrustRequest{}); !errors.Is(err, api.ErrUnauthorized) {
		t.Errorf("without the secret: %v", err)
	}
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte(run("token create boss --role admin").stdout), 0o600))
	run(add+answer+" --token-file "+token).want(t, 3, "no API token can trust a server")
	run(add+answer+" --dry-run").want(t, 0, "Nothing was changed")
	run("server trusted").want(t, 0, "No command has trusted")
	run(add+answer).want(t, 0, "Applied version")
	run("events --audit").want(t, 0, s.Addr, "certificate of node1")
	eventually(t, ctx, "the agent and the voter have the server on disk", func() (bool, string) {
		files, _ := filepath.Glob(filepath.Join(f.Lab.Dir(), "web", "data", "clusters.json"))
		for _, file := range append(files, filepath.Join(f.DataDir(0), "clusters.json")) {
			if text, _ := os.ReadFile(file); !strings.Contains(string(text), `"trusted"`) {
				return false, file + ": " + string(text)
			}
		}
		return len(files) == 1, "the agent has no file"
	})
	if s.Flavor() == lab.MySQL {
		eventually(t, ctx, "Remora reads the server", func() (bool, string) {
			out := run("status shop").stdout
			return mentions(out, s.Addr+" unknown read-only"), out
		})
		renewKey()
		again := "server add shop " + s.Addr
		renewed := answerTo(run(again))
		run(again+renewed).want(t, 0, "nothing else was changed")
		run("server trusted").want(t, 0, strings.Fields(answer)[1], strings.Fields(renewed)[1])
		run("server distrust "+s.Addr+answer).want(t, 0, "Removed that key")
		if out := run("server trusted").stdout; strings.Contains(out, strings.Fields(answer)[1]) {
			t.Errorf("the old key is still trusted:\n%s", out)
		}
		run("server trusted").want(t, 0, strings.Fields(renewed)[1])
	}
	run("cluster remove shop --yes").want(t, 0)
	run("server trusted").want(t, 0, "No command has trusted")

	eventually(t, ctx, "the status names the missing user", func() (bool, string) {
		out := run("status").stdout
		return mentions(out, "lacks the user billing"), out
	})
	eventually(t, ctx, "the doctor compares the passwords", func() (bool, string) {
		out := run("doctor").stdout
		return mentions(out, "The password of user cron differs"), out
	})
	edit(t, f.Sidecars[0], "proxysql:\n", "proxysql:\n  compare: {local_users: [billing, cron]}\n")
	run("config reload").want(t, 0)
	if out := run("doctor").stdout; strings.Contains(out, "proxy_users_differ") {
		t.Errorf("the doctor reports a declared difference:\n%s", out)
	}
}
