package reporting

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestFilesOfASilentNodeAreIgnored(t *testing.T) {
	now := time.Now()
	e := NewEvidence(config.Default().Lease, 0)
	e.Add(peer.Report{Node: "n2", Seq: 1, Started: now, Files: []topology.File{{Node: "n2", Destination: "/f"}}}, now)
	ttl := config.Default().Lease.TTL.D()
	if n := len(e.Files(now.Add(ttl - 1))); n != 1 {
		t.Errorf("while the node reports, there are %d files, want 1", n)
	}
	if n := len(e.Files(now.Add(ttl))); n != 0 {
		t.Errorf("while the node is silent, there are %d files, want 0", n)
	}
}
