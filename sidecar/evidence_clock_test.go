package sidecar

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/test/fake"
)

// If the leader's clock is ahead, this must neither extend a new downtime nor end existing ones
// early.
func TestADowntimeLastsAsLongAsWasAskedFor(t *testing.T) {
	f, term := leadingNode(t)
	truth := time.Now().Add(-24 * time.Hour)
	for i, node := range []string{"n2", "n3"} {
		term.Evidence.Add(peer.Report{Node: node, ID: node, Proxy: true, Seq: uint64(i) + 1, Started: truth,
			Clock: truth}, time.Now())
	}
	if err := f.Downtime(t.Context(), "main", api.DowntimeRequest{Server: fake.A, For: 3600e9}); err != nil {
		t.Fatal(err)
	}
	until := f.raft.State().Clusters["main"].Downtimes[0].Until
	if left := until.Sub(truth); left.Round(time.Minute) != time.Hour {
		t.Errorf("for the others it lasts %s", left)
	}
	if left := time.Until(term.Controller("main").InputOf(nil).Downtime[0].Until); left.Round(time.Minute) != time.Hour {
		t.Errorf("for this leader it lasts %s", left)
	}
}
