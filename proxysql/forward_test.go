package proxysql

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

var withoutFastForward = []string{"UPDATE mysql_users SET fast_forward = 0", "LOAD MYSQL USERS TO RUNTIME",
	"DELETE FROM mysql_query_rules WHERE rule_id = 77", "LOAD MYSQL QUERY RULES TO RUNTIME"}

// A session stays in fast forward when the setting that has put it there is removed.
func TestFastForwardIsRemembered(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		b.apply(t, r)
		for _, c := range []struct {
			statements []string
			want       bool
		}{
			{nil, false},
			{[]string{"UPDATE mysql_users SET fast_forward = 1", "LOAD MYSQL USERS TO RUNTIME"}, true},
			{[]string{`INSERT INTO mysql_query_rules (rule_id, active, match_digest, attributes) ` +
				`VALUES (77, 1, '^none', '{"switch_to_fast_forward": true}')`, "LOAD MYSQL QUERY RULES TO RUNTIME"}, true},
		} {
			b.admin.hasForwarded = false
			for _, statements := range [][]string{c.statements, withoutFastForward} {
				sqlExec(t, b.Proxy, statements...)
				b.admin.forwardingChecked = time.Time{}
				_, err := b.admin.Status(within(t), r, tens)
				must(t, err)
				if b.admin.hasForwarded != c.want {
					t.Errorf("after %q: got %t", statements, !c.want)
				}
			}
		}
	})
}

// Older releases of ProxySQL have no rule for that, so the user's flag begins the session.
func TestASwitchoverDoesNotWaitForASessionInFastForward(t *testing.T) {
	onRealProxy(t, func(t *testing.T, b *bench) {
		b.apply(t, topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(database(t).Addr), Mode: topology.Open})
		sqlExec(t, b.Proxy, "UPDATE mysql_users SET fast_forward = 1", "LOAD MYSQL USERS TO RUNTIME")
		openClient(t, b).exec(t, "DO 1")
		sqlExec(t, b.Proxy, withoutFastForward...)
		if list, err := b.admin.AttachedSessions(within(t), tens); err != nil || len(list) != 1 || !list[0].IsKept {
			t.Errorf("%v, %v", list, err)
		}
	})
}
