package proxysql

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// A switchover waits for the sessions that are not IsKept. Sessions that always keep
// their connection would only delay it.
func TestOnlySessionsThatReturnTheirConnectionsAreAwaited(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		s := database(t)
		b.apply(t, topology.Route{Cluster: "main", Epoch: 1, Writer: topology.MustParseAddr(s.Addr), Mode: topology.Open})
		client := openClient(t, b)
		counts := func(what string, want int) {
			t.Helper()
			eventually(t, what, func() (bool, string) {
				list, err := b.admin.AttachedSessions(within(t), tens)
				list = slices.DeleteFunc(list, func(s AttachedSession) bool { return s.IsKept && !s.HasLock })
				return err == nil && len(list) == want, fmt.Sprint(list, ", want ", want, " sessions: ", err)
			})
		}
		client.exec(t, "BEGIN")
		counts("a transaction without a statement", 1)
		client.exec(t, "COMMIT")
		counts("after the transaction", 0)
		eventually(t, "the transaction is remembered", func() (bool, string) {
			has, err := b.admin.HasSeenTransactions(within(t))
			return has, fmt.Sprint(err)
		})

		job := openClient(t, b)
		job.exec(t, "SELECT GET_LOCK('job', 0)")
		locks, err := b.admin.AdvisoryLocks(within(t))
		list, listErr := b.admin.AttachedSessions(within(t), tens)
		must(t, errors.Join(err, listErr))
		if len(list) != 1 || !list[0].HasLock || !slices.Equal(locks.Long, []int{list[0].ID}) || locks.HasShort {
			t.Errorf("a lock that lasts: %+v, %+v", locks, list)
		}

		for _, st := range []string{"SET mysql-multiplexing='false'", "LOAD MYSQL VARIABLES TO RUNTIME"} {
			_, err := b.Admin().ExecContext(within(t), st)
			must(t, err)
		}
		client.exec(t, "BEGIN")
		counts("only the lock without multiplexing", 1)
	})
}
