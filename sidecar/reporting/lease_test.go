package reporting

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
)

func TestALeaseStartsWithTheAnswerOfTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := config.Lease{TTL: topology.Duration(2 * time.Second), FenceTime: topology.Duration(500 * time.Millisecond)}
		clock := lease.GoClock()
		e := NewEvidence(l, clock().Boot)
		if left := e.Leases.TimeUntilFenced("n2", clock().Boot); left != 2500*time.Millisecond {
			t.Errorf("a lease of an earlier term may last for another %s, want TTL and fence time", left)
		}
		<-time.After(2 * time.Second)
		e.Add(peer.Report{Node: "n2", Seq: 1}, time.Now())
		if left := e.Leases.TimeUntilFenced("n2", clock().Boot); left != 500*time.Millisecond {
			t.Errorf("after a report without a new lease, %s are left", left)
		}
		e.Leases.Grant("n2", clock().Boot)
		if left := e.Leases.TimeUntilFenced("n2", clock().Boot); left != 2500*time.Millisecond {
			t.Errorf("after a grant %s are left", left)
		}
		<-time.After(2500 * time.Millisecond)
		if p := e.Proxies("main", withProxy("n2"), clock().Boot); !p[0].LeaseExpired {
			t.Error("the lease and the fence time are over, but LeaseOver is false")
		}
	})
}

func TestLateHeartbeatsAreIgnored(t *testing.T) {
	now := time.Now()
	e := NewEvidence(config.Default().Lease, 0)
	beat := func(seq uint64, started time.Time, epoch uint64) bool {
		return e.Add(peer.Report{Node: "n2", Seq: seq, Started: started,
			Proxies: map[string]topology.Proxy{"main": {Epoch: epoch}}}, now)
	}
	for _, c := range []struct {
		name    string
		seq     uint64
		started time.Time
		epoch   uint64
		taken   bool
		want    uint64
	}{
		{"first", 5, now, 10, true, 10},
		{"older", 4, now, 9, false, 10},
		{"the same again", 5, now, 9, false, 10},
		{"newer", 6, now, 11, true, 11},
		{"after a restart", 1, now.Add(time.Second), 12, true, 12},
		{"late, from before the restart", 7, now, 11, false, 12},
		{"again, long after", 8, now, 13, true, 13}, // a new process on a host whose clock was set back
	} {
		if c.name == "again, long after" {
			now = now.Add(config.Default().Lease.TTL.D())
		}
		if taken := beat(c.seq, c.started, c.epoch); taken != c.taken {
			t.Errorf("%s: taken is %t", c.name, taken)
		}
		if have := e.Proxies("main", withProxy("n2"), 0)[0].Epoch; have != c.want {
			t.Errorf("%s: epoch %d, want %d", c.name, have, c.want)
		}
	}
}

// withProxy returns a ledger with one node.
func withProxy(name string) *ledger.State {
	state := ledger.NewState()
	state.Nodes[name] = ledger.Node{Name: name, Proxy: true}
	return state
}
