package heartbeat

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

func TestIdentitiesWaitForSidecarsOfAnOlderVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, nodes := NewEvidence(config.Default().Lease, 0), []string{"n1", "n2", "n3"}
		seq := uint64(0)
		report := func(node string, commands int) {
			seq++
			e.Add(peer.Heartbeat{Node: node, Seq: seq, Started: time.Now(), Commands: commands}, time.Now())
		}
		report("n1", ledger.Commands)
		report("n2", 0)
		if e.AllRead(nodes, time.Now()) {
			t.Error("ready, although n2 has an older version")
		}
		report("n2", ledger.Commands)
		if e.AllRead(nodes, time.Now()) {
			t.Error("ready, although n3 may still report")
		}
		fake.AdvanceTime(config.Default().Lease.TTL.D())
		if !e.AllRead(nodes, time.Now()) {
			t.Error("not ready, although n3 has not reported for a TTL")
		}
	})
}
