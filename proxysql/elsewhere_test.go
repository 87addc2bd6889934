package proxysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// ProxySQL lists a session under the hostgroup of its last statement. So Remora does not see the
// connection of a session that has an open transaction on the writer and has just read from another
// hostgroup. After a fence this transaction must not be committed either.
func TestFenceStopsTransactionThatReadFromAnotherHostgroup(t *testing.T) {
	s := database(t)
	must(t, s.Exec(within(t), "CREATE TABLE lab.t (id INT PRIMARY KEY)"))
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy,
			"UPDATE mysql_users SET transaction_persistent = 0", "LOAD MYSQL USERS TO RUNTIME",
			"INSERT INTO mysql_query_rules (rule_id, active, match_digest, destination_hostgroup, apply) VALUES (1, 1, '^SELECT', 11, 1)",
			"LOAD MYSQL QUERY RULES TO RUNTIME")
		must(t, s.Exec(within(t), "TRUNCATE lab.t"))
		writer := topology.MustParseAddr(s.Addr)
		for _, how := range []string{"route", "lease"} {
			r := topology.Route{Cluster: "main", Epoch: 1, Writer: writer, Mode: topology.Open,
				Readers: []topology.Reader{{Addr: writer, Weight: 1}}}
			if how == "lease" {
				r.Epoch = 11
			}
			b.apply(t, r)
			c := openClient(t, b)
			for _, st := range []string{"BEGIN", "INSERT INTO lab.t VALUES (1)", "SELECT 2"} {
				c.exec(t, st)
			}
			if how == "route" {
				r.Epoch, r.Mode = 2, topology.Fenced
				b.apply(t, r)
			} else {
				must(t, b.admin.Fence(within(t), "main", tens, true))
				_, err := b.admin.EndSessions(within(t), tens, "")
				must(t, err)
			}
			if _, err := c.conn.ExecContext(within(t), "COMMIT"); err == nil {
				t.Errorf("%s: the client is told that it has committed", how)
			}
			var n int
			must(t, s.DB().QueryRowContext(within(t), "SELECT COUNT(*) FROM lab.t").Scan(&n))
			if n != 0 {
				t.Errorf("%s: a transaction was committed after the fence", how)
				must(t, s.Exec(within(t), "TRUNCATE lab.t"))
			}
		}
	})
}

// Another tool opens an old writer that is frozen. After Remora has corrected this, clients must
// not get answers from that server when it continues.
func TestSessionsOnAnUnexpectedWriterAreEnded(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		old := topology.MustParseAddr(s.Addr)
		r := topology.Route{Cluster: "main", Epoch: 1, Writer: "127.0.0.1:1", Mode: topology.Open,
			Servers: []topology.Addr{old, "127.0.0.1:1"}}
		b.apply(t, r)
		sqlExec(t, b.Proxy,
			"UPDATE mysql_servers SET status = CASE port WHEN 1 THEN 'OFFLINE_HARD' ELSE 'ONLINE' END WHERE hostgroup_id = 10",
			"LOAD MYSQL SERVERS TO RUNTIME")
		c := openClient(t, b)
		c.exec(t, "BEGIN")
		c.exec(t, "SELECT 1")
		if p := b.apply(t, r); p.Epoch != 1 || p.Writer != r.Writer {
			t.Errorf("applied: %+v", p)
		}
		if c.ping() == nil {
			t.Error("the session on the unexpected writer has executed another statement")
		}
	})
}
