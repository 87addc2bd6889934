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

func TestTheOldestSidecarDecidesTheVersionOfTheLedger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, nodes := NewEvidence(config.Default().Lease, 0), []string{"n1", "n2", "n3"}
		e.Add(peer.Heartbeat{Node: "n1", Seq: 1, Started: time.Now(), LedgerVersion: ledger.Version + 1}, time.Now())
		if e.AllReported(nodes, time.Now()) {
			t.Error("n2 and n3 may still report")
		}
		fake.AdvanceTime(config.Default().Lease.TTL.D())
		if got := e.LedgerVersion(nodes, time.Now()); got != ledger.Version {
			t.Errorf("with a newer sidecar: %d", got)
		}
		e.Add(peer.Heartbeat{Node: "n2", Seq: 1, Started: time.Now(), LedgerVersion: ledger.Version - 1}, time.Now())
		if got := e.LedgerVersion(nodes, time.Now()); got != ledger.Version-1 {
			t.Errorf("with an older sidecar: %d", got)
		}
	})
}
