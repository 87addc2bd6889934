package reporting

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// A node shares servers only with nodes that report and have the same configuration. A new leader
// does not know yet which nodes are silent.
func TestAProbeGroupContainsReportingNodesWithTheSameConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lease := config.Default().Lease
		e := NewEvidence(lease, 0)
		nodes := []string{"n1", "n2", "n3", "n4"}
		maxSilence := monitor.MissedReports * lease.ReportInterval.D()
		beat := func(node, group string, seq uint64) {
			e.Add(peer.Report{Node: node, Seq: seq, ProbeGroup: group}, time.Now())
		}
		beat("n1", "x", 1)
		beat("n2", "y", 1)
		beat("n3", "x", 1)
		if got := e.probeGroupMembers("x", nodes, time.Now(), maxSilence); !slices.Equal(got, []string{"n1", "n3", "n4"}) {
			t.Errorf("at the start of the term the group is %v", got)
		}
		<-time.After((monitor.MissedReports - 1) * lease.ReportInterval.D())
		beat("n1", "x", 2)
		if got := e.probeGroupMembers("x", nodes, time.Now(), maxSilence); !slices.Equal(got, []string{"n1", "n3", "n4"}) {
			t.Errorf("before any node is silent the group is %v", got)
		}
		<-time.After(2 * lease.ReportInterval.D())
		if got := e.probeGroupMembers("x", nodes, time.Now(), maxSilence); !slices.Equal(got, []string{"n1"}) {
			t.Errorf("while n3 and n4 are silent the group is %v", got)
		}
	})
}
