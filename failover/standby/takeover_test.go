package standby_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/standby"
	"github.com/remora-ha/remora/raft/ledger"
)

// The active site is lost. The top server of the standby has received a transaction and is applying
// it, so the takeover needs no --force and announces no loss. Then its applier stops with an error.
func TestATakeoverKeepsTheLastCopyInARelayLog(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	east.write()
	west.server.Upstream.Received = east.server.Executed
	w.isCut = true
	w.now = w.now.Add(10 * time.Second)
	west.applyRoute()
	if no := west.order(model.SiteTakeover); no != nil {
		t.Fatal(no)
	}
	x := west.server.Upstream
	x.IO = topology.ThreadNo // the step StopUpstream
	if step, _ := standby.NextStep(west.assessed()); step != nil {
		t.Fatalf("while the applier runs, the step is %v", step)
	}
	x.SQL, x.SQLErrno, x.SQLError = topology.ThreadNo, 1205, "Lock wait timeout exceeded"
	c := west.assessed()
	if step, no := standby.NextStep(c); step != nil && step.Kind == model.Promote && no == nil {
		t.Errorf("%q deletes the only copy of %s; the guard allows it with the effects %v", step,
			c.Primary.OnlyInUpstreamRelayLog(), step.Effects)
	}
	wantRefusal(t, west.order(model.SiteTakeover), "only copy")
	if text := west.forceTakeover(); !strings.Contains(text, `"last_copy"`) || strings.Contains(text, "has all") {
		t.Errorf("the forced takeover says: %s", text)
	}
	west.changeLeader()
	if w.settle(); !west.server.Writable() {
		w.fail("the forced takeover does not open the site")
	}
}

// A standby with a replication filter is refused for a switch, because it lacks data.
func TestATakeoverNamesWhatASwitchRefuses(t *testing.T) {
	w := newWorld(t)
	west := w.sites[1]
	west.server.Upstream.Filters = "Replicate_Do_DB=shop"
	wantRefusal(t, operation.RefuseActivation(west.assessed()), "filters")
	w.isCut = true
	w.now = w.now.Add(10 * time.Second)
	op, _, no := operation.PlanSite(west.assessed(), model.Order{Kind: model.SiteTakeover}, false, w.now)
	if text := strings.Join(op.Warnings, " "); no == nil && !strings.Contains(text, "filter") {
		t.Errorf("the takeover needs no --force, and says: %s", text)
	}
	if text := west.forceTakeover(); !strings.Contains(text, `"filters"`) || strings.Contains(text, "has all") {
		t.Errorf("the forced takeover says: %s", text)
	}
}

// forceTakeover begins a takeover with --force, and returns its warnings.
func (s *site) forceTakeover() string {
	op, next, no := operation.PlanSite(s.assessed(), model.Order{Kind: model.SiteTakeover}, true, s.now)
	op.Request = "forced"
	if no != nil || !s.commit(ledger.Command{BeginOperation: &ledger.BeginOperation{Operation: op, Site: &next}}) {
		s.fail("the forced takeover is refused: %v", no)
	}
	return strings.Join(op.Warnings, " ")
}

func TestForceAcceptsOnlyTheLossThatItHasListed(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	east.write()
	x := west.server.Upstream
	x.Received = east.server.Executed
	west.read()
	if text := west.forceTakeover(); !strings.Contains(text, "still accepts writes") {
		t.Errorf("the forced takeover says: %s", text)
	}
	x.IO, x.SQL = topology.ThreadNo, topology.ThreadNo
	_, no := standby.NextStep(west.assessed())
	wantRefusal(t, no, "only copy")
}

func TestNoStepDeletesTheLastCopyFromTheUpstream(t *testing.T) {
	for _, channel := range []string{topology.UpstreamChannel, ""} {
		west := newWorld(t).sites[1]
		st := &west.server
		st.Flavor, st.Version, st.Executed = "mariadb", "10.11.6-MariaDB", gtid.MustParse("0-1-5")
		st.Upstream.Channel, st.Upstream.Received = channel, gtid.MustParse("0-1-7")
		st.Upstream.IO, st.Upstream.SQL = topology.ThreadConnecting, topology.ThreadNo
		if channel == "" {
			st.Sources, st.Upstream = []topology.Source{*st.Upstream}, nil
		}
		for upstreamHas, isRefused := range map[string]bool{"0-1-6": true, "0-1-7": false} {
			west.upstream.Readings[0].Executed = gtid.MustParse(upstreamHas)
			for _, act := range []model.StepKind{model.FollowUpstream, model.StopUpstream, model.LeaveUpstream,
				model.SetReadOnly, model.Repoint} {
				_, no := guard.Check(west.assessed(), model.Step{Kind: act, Target: west.addr()}, guard.Consent{})
				if (no != nil) != isRefused {
					t.Errorf("%s on channel %q, if the upstream has %s: %v", act, channel, upstreamHas, no)
				}
			}
		}
	}
}

func TestTheNextLeaderEndsOnlyRemorasStopOfTheUpstreamChannel(t *testing.T) {
	for _, isAnnounced := range []bool{true, false} {
		w := newWorld(t)
		west := w.sites[1]
		if isAnnounced {
			west.commit(ledger.Command{NoteChange: &ledger.NoteChange{Cluster: "main", Server: west.addr(),
				Change: model.Change{Channel: topology.UpstreamChannel, Stops: model.RunningThreads(west.server.Upstream)}}})
		}
		west.server.Upstream.IO, west.server.Upstream.SQL = topology.ThreadNo, topology.ThreadNo
		west.changeLeader()
		if w.settle(); (west.server.Upstream.IO == topology.ThreadYes) != isAnnounced {
			t.Errorf("announced: %t; the channel is %+v", isAnnounced, west.server.Upstream)
		}
	}
}
