package proxysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/lab"
)

// behindReads opens two sessions whose last statement went to the reader hostgroup: one has
// inserted a row, and one has a lock. It returns their IDs on the server.
func behindReads(t *testing.T, b *bench, s *lab.Server) (r topology.Route, ids []uint64) {
	t.Helper()
	addr := topology.MustParseAddr(s.Addr)
	r = topology.Route{Cluster: "main", Epoch: 1, Writer: addr, Mode: topology.Open, Readers: []topology.Reader{{Addr: addr}}}
	b.asSidecar()
	b.apply(t, r)
	b.status(t, r)
	must(t, s.Exec(within(t), "CREATE TABLE IF NOT EXISTS lab.orders (id INT AUTO_INCREMENT PRIMARY KEY)"))
	for _, first := range []string{"INSERT INTO lab.orders () VALUES ()", "SELECT GET_LOCK(CONCAT(RAND()), 0)"} {
		c := openClient(t, b)
		c.exec(t, first)
		var id uint64
		must(t, c.conn.QueryRowContext(within(t), "SELECT 0 + CONNECTION_ID()").Scan(&id))
		c.exec(t, "SELECT /* hostgroup=11 */ 1")
		ids = append(ids, id)
	}
	return r, ids
}

func (b *bench) pinned(t *testing.T) string {
	t.Helper()
	list, err := b.admin.PinnedSessions(within(t))
	must(t, err)
	list = slices.DeleteFunc(list, diagnostics.PinnedSessions.IsEvidence)
	return xslices.Join(list, "; ", func(s diagnostics.PinnedSessions) string {
		return fmt.Sprintf("%d in %d: %s, gains: %t", s.Count, s.Hostgroup, s.Reason, s.MayGain)
	})
}

func TestAReadHidesNoConnectionToTheWriter(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		r, ids := behindReads(t, b, s)
		wantText(t, "the sessions", b.pinned(t), "1 in 10: GET_LOCK, gains: false; 1 in 10: recent INSERT with a new ID, gains: true")
		b.allowMoves(t, "main", true, false)
		r.Epoch, r.Mode = 2, topology.Paused
		p := b.apply(t, r)
		got := slices.Sorted(slices.Values(xslices.Map(p.Attached, func(c topology.Connection) uint64 { return c.ID })))
		if p.IsWriterIdle || !slices.Equal(got, slices.Sorted(slices.Values(ids))) {
			t.Errorf("idle: %t, attached: %+v, want %v", p.IsWriterIdle, p.Attached, ids)
		}
		b.admin.temporary.listedAt = time.Time{}
		b.allowMoves(t, "main", false, false)
		b.checkNow(t)
		wantText(t, "the variable afterwards", variables(t, b.Proxy)[extendedList], "0")
	})
}

func TestConnectionsThatCannotBeListedAreUnknown(t *testing.T) {
	s := database(t)
	onProxies(t, func(t *testing.T, b *bench) {
		r, _ := behindReads(t, b, s)
		sqlExec(t, b.Proxy, "SET mysql-shun_on_failures = 7") // so Remora loads no variable
		if got := b.pinned(t); !strings.HasPrefix(got, "2 in 10: ProxySQL shows only") {
			t.Errorf("the sessions: %s", got)
		}
		list, err := b.admin.AttachedSessions(within(t), tens)
		if must(t, err); len(list) != 1 || !list[0].IsHidden {
			t.Errorf("attached: %+v", list)
		}
		r.Epoch, r.Mode = 2, topology.Paused
		if p := b.apply(t, r); !slices.Contains(p.Attached, topology.Connection{User: lab.AppUser.Name}) {
			t.Errorf("paused: %+v", p.Attached)
		}
	})
}
