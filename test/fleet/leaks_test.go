package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// With two servers, no other replica shows how the old primary has to encrypt. Then a replica that
// speaks German stops at a row, and a hook prints its password.
func TestNothingLeaksByDefault(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	const secret = "hunter2"
	ctx, l := t.Context(), newLab(t, lab.Options{Logf: t.Logf})
	var delivered sync.Map
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		delivered.Store(string(body), true)
	}))
	t.Cleanup(receiver.Close)
	cert, key, err := l.Certificate("localhost")
	must(t, err)
	f, err := fleet.Start(ctx, l, fleet.Options{
		Nodes: 1, Config: "webhooks:\n  - {name: test, url: " + receiver.URL + "}\n",
		Topology: lab.Spec{Servers: 2, Server: lab.ServerOptions{SourceTLS: true,
			ExtraArgs: []string{"--ssl-cert=" + cert, "--ssl-key=" + key, "--lc-messages=de_DE"}}},
		Policy: "durability: async\nswitchover: {max_lag: 1m}\nhooks:\n  before_switchover:\n" +
			"    - {command: 'set -x; test {successorPort} != $(cat " + l.Dir() + "/refused) -a -p" + secret + "'}\n" +
			"  after_switchover:\n    - {command: 'no-such-program-" + secret + "'}",
	})
	must(t, err)
	replica, primary := f.DB.Servers[0], f.DB.Servers[1]
	refuse := func(s *lab.Server) { must(t, os.WriteFile(l.Dir()+"/refused", fmt.Append(nil, s.Port), 0o600)) }
	refuse(replica)
	must(t, f.Converged(ctx))
	remora(t, ctx, f, "", "switchover", fleet.Cluster, "--yes").want(t, 0)
	done := hooksDone(t, ctx, f, 2)
	must(t, f.Converged(ctx))
	show, column := "SHOW SLAVE STATUS", "Master_SSL_Allowed"
	if replica.Flavor() == lab.MySQL {
		show, column = "SHOW REPLICA STATUS", "Source_SSL_Allowed"
	}
	if status, err := replica.Row(ctx, show); status[column] != "Yes" {
		t.Errorf("the old primary replicates without TLS: %v, %v", status, err)
	}
	remora(t, ctx, f, "", "switchover", fleet.Cluster, "--yes").want(t, 3, "hook before_switchover 1 failed")

	const table, row = "CREATE TABLE lab.people (mail VARCHAR(50) PRIMARY KEY)", "INSERT INTO lab.people VALUES ('" + secret + "')"
	must(t, primary.Exec(ctx, "SET sql_log_bin=0", table, "SET sql_log_bin=1"))
	unlock := map[lab.Flavor]string{lab.MySQL: "SET GLOBAL super_read_only=0", lab.MariaDB: "DO 0"}[replica.Flavor()]
	must(t, replica.Exec(ctx, unlock, "SET sql_log_bin=0", table, row, "SET sql_log_bin=1"))
	must(t, primary.Exec(ctx, row))
	var events string
	eventually(t, ctx, "the error in a webhook", func() (bool, string) {
		events = ""
		delivered.Range(func(body, _ any) bool { events += body.(string); return true })
		return strings.Contains(events, "error 1062"), events
	})

	texts := answersFor(t, ctx, f, "read", done)
	texts["the webhook"], texts["the log"] = events, strings.Join(grep(t, f.Sidecars[0], ""), "\n")
	for place, text := range texts {
		if at := strings.Index(text, secret); at >= 0 {
			t.Errorf("%s has the secret: %s", place, text[max(0, at-200):at+len(secret)])
		}
	}
	if !strings.Contains(texts["/v1/status"], "lab.people") {
		t.Errorf("the status does not name the table: %s", texts["/v1/status"])
	}
	if text := answersFor(t, ctx, f, "operate", done)["/v1/recoveries/"+done.Intent.ID]; !strings.Contains(text, secret) {
		t.Errorf("an operator cannot read the output of the hooks: %s", text)
	}
}

// answersFor returns what a new token gets on each route of the role read, by path.
func answersFor(t *testing.T, ctx context.Context, f *fleet.Fleet, role string, rec model.Recovery) map[string]string {
	t.Helper()
	token, err := api.CreateToken.Send(ctx, f.Client(0), api.TokenRequest{Name: role, Role: role})
	must(t, err)
	user, err := f.User(0, token.Token)
	must(t, err)
	answers := map[string]string{}
	for _, e := range api.Endpoints() {
		path, isGet := strings.CutPrefix(e.Pattern, "GET ")
		if !isGet || e.Role != "read" {
			continue
		}
		path = strings.NewReplacer("{cluster}", fleet.Cluster, "{id}", rec.Intent.ID).Replace(path)
		var answer json.RawMessage
		if strings.HasSuffix(path, "/report") {
			answer, err = user.Report(ctx, rec.Intent.ID, "markdown")
		} else {
			err = user.Do(ctx, http.MethodGet, path, nil, &answer)
		}
		answers[path] = fmt.Sprint(string(answer), err)
	}
	return answers
}
