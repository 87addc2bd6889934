package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

// failing returns an address at which a query of a server is interrupted.
func failing(t *testing.T, s *lab.Server, query string) topology.Addr {
	const interrupted = 1317
	return rewriting(t, s, strings.NewReplacer(query, failWith(interrupted)).Replace)
}

// withProxyUsers returns an executor whose proxy has these users.
func withProxyUsers(t *testing.T, passwords map[string]string) *Servers {
	s := servers(t, relayConfig())
	s.ProxyPasswords = func(context.Context) (map[string]string, error) { return passwords, nil }
	return s
}

// All sessions of this test come from the host of a sidecar.
func TestOnlyTheSessionsOfProxySQLAreNoDirectClients(t *testing.T) {
	only(t, lab.MySQL, "only it confirms commits in a shutdown")
	primary := startReplication(t, lab.Spec{Servers: 2}).Primary()
	app, other := map[string]string{lab.AppUser.Name: lab.AppUser.Password}, map[string]string{"other": ""}
	withoutPrograms := rewriting(t, primary, strings.NewReplacer("session_connect_attrs", "session_connect_attrs WHERE 0").Replace)
	for name, c := range map[string]struct {
		at      topology.Addr
		program string
		users   map[string]string
		want    string
	}{
		"ProxySQL":                  {addr(primary), "proxysql", app, "false"},
		"an application":            {addr(primary), "shop", app, "true"},
		"unknown users":             {addr(primary), "shop", nil, "unknown"},
		"a user of the proxy":       {withoutPrograms, "shop", app, "false"},
		"another user":              {withoutPrograms, "shop", other, "true"},
		"a failed list of sessions": {failing(t, primary, session.ProcessList), "proxysql", app, "unknown"},
	} {
		db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/lab?connectionAttributes=program_name:%s",
			lab.AppUser.Name, lab.AppUser.Password, primary.Addr, c.program))
		must(t, err)
		must(t, db.PingContext(testContext(t)))
		got := "unknown"
		if found := withProxyUsers(t, c.users).Test(testContext(t), c.at, false).HasDirectClients; found != nil {
			got = fmt.Sprint(*found)
		}
		if got != c.want {
			t.Errorf("with %s: %s", name, got)
		}
		must(t, db.Close())
		eventually(t, "the session to end", func() (bool, string) {
			return !hasSession(t, primary, "USER = '"+lab.AppUser.Name+"'"), name
		})
	}
}

func TestAFailedProcessListDoesNotMeanThatNoSessionExists(t *testing.T) {
	server := alone(t, lab.ServerOptions{})
	s := withProxyUsers(t, map[string]string{lab.AppUser.Name: "wrong"})
	if found := s.Test(testContext(t), addr(server), false); found.HasOldSessions || len(found.WrongPasswords) != 1 {
		t.Errorf("with the list: %+v", found)
	}
	found := s.Test(testContext(t), failing(t, server, session.ProcessList), false)
	if found.HasOldSessions != (server.Flavor() == lab.MariaDB) || found.WrongPasswords != nil {
		t.Errorf("without it, the sessions are old: %t, and the wrong passwords are %+v", found.HasOldSessions,
			found.WrongPasswords)
	}
}

func TestAChannelWhoseOptionsAreUnknownIsNotReplaced(t *testing.T) {
	only(t, lab.MySQL, "only it has these options")
	top := startReplication(t, lab.Spec{Servers: 2})
	source, cfg := addr(top.Primary()), relayConfig()
	cfg.Upstream = new(relayConfig())
	err := servers(t, cfg).Do(testContext(t), model.Step{Kind: model.FollowUpstream, Source: source,
		Target:   failing(t, top.Servers[1], dialect.ReadApplierChecks),
		Upstream: &model.UpstreamPlan{Addresses: []topology.Addr{source}}})
	if err == nil || !strings.Contains(err.Error(), "replication_applier_configuration") {
		t.Errorf("it says %v", err)
	}
}

func TestAnApplierIsNotCalledUnlockedWithoutTheTransactions(t *testing.T) {
	at := failing(t, alone(t, lab.ServerOptions{}), openTransactions)
	if found, err := servers(t, relayConfig()).Inspect(testContext(t), at, true); err == nil {
		t.Errorf("it says %+v", found)
	}
}
