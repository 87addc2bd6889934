package leader

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

func TestAnUnansweredRequestIsRepeatedWithTheHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.cutOff = "n3"
		f.survey.Ask(context.Background(), "main", []topology.Addr{fake.A, fake.C}, time.Second)
		fake.AdvanceTime(time.Second)
		for _, x := range []struct {
			node string
			want []topology.Addr
		}{{"n2", nil}, {"n3", []topology.Addr{fake.A, fake.C}}, {"n3", nil}} {
			f.seq++
			reply, err := f.SubmitReport(context.Background(), peer.Report{Node: x.node, ID: x.node, Seq: f.seq,
				Started:    time.Unix(1, 0),
				ProbeGroup: "all"})
			if err != nil || !slices.Equal(reply.ProbeNow, x.want) {
				t.Errorf("%s is asked for %v, %v; want %v", x.node, reply.ProbeNow, err, x.want)
			}
		}
		f.survey.Ask(context.Background(), "main", []topology.Addr{fake.A}, time.Second)
		fake.AdvanceTime(survey.AskAgain)
		f.seq++
		if reply, err := f.SubmitReport(context.Background(), peer.Report{Node: "n3", ID: "n3", Proxy: true, Seq: f.seq,
			Started:    time.Unix(1, 0),
			ProbeGroup: "all"}); err != nil || len(reply.ProbeNow) > 0 {
			t.Errorf("long after the question it is asked for %v, %v", reply.ProbeNow, err)
		}
	})
}

func TestTheIntervalOfRequestsIsLimited(t *testing.T) {
	f := newFixture()
	term := f.newTerm(1)
	term.activity.Suspected.Store(100_000)
	if got := term.activity.AskInterval(); got > survey.AskAgain {
		t.Errorf("of 100,000 clusters in doubt each is asked every %s", got)
	}
}

// Under high load heartbeats are late. Then a silent node keeps its share for longer, but not
// forever.
func TestALateNodeKeepsItsShareUnderHighLoad(t *testing.T) {
	f := newFixture()
	term, beats := f.newTerm(1), monitor.MissedReports*f.cfg.Lease.ReportInterval.D()
	for active, want := range map[int32]time.Duration{0: beats, survey.ActiveAtOnce: beats, 3 * survey.ActiveAtOnce: 3 * beats,
		100_000: survey.MaxUnreadFor} {
		term.activity.Active.Store(active)
		if got := term.activity.MaxReportSilence(f.cfg.Lease.ReportInterval.D()); got != want {
			t.Errorf("with %d clusters where something goes on a node is missing after %s, want %s", active, got, want)
		}
	}
}
