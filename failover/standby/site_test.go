package standby_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/standby"
)

func wantRefusal(t *testing.T, no *model.Refusal, words string) {
	t.Helper()
	if no == nil || !strings.Contains(no.Message, words) {
		t.Errorf("the refusal is %v, want %q", no, words)
	}
}

func TestASealIsUndoneOnlyWithTheOtherSite(t *testing.T) {
	w := newWorld(t)
	east := w.sites[0]
	if no := east.order(model.SiteSwitch); no != nil {
		t.Fatal(no)
	}
	w.isCut = true
	for range 10 {
		w.settle()
	}
	east.restart()
	w.settle()
	if east.record().State != model.SiteWithdrawn || east.server.Writable() {
		t.Fatalf("without an answer: %+v", east.record())
	}
	w.isCut = false
	if w.settle(); w.active() != east || east.cluster().Operations[0].State != model.OperationFailed {
		t.Errorf("with an answer: %+v", east.cluster().Operations)
	}
}

func TestAReplacedSiteSavesAndRevertsItsTransactions(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		w := newWorld(t)
		east, west := w.sites[0], w.sites[1]
		wantRefusal(t, west.order(model.SiteTakeover), "still accepts writes")
		w.isCut = true
		east.write()
		w.settle()
		if no := west.order(model.SiteTakeover); no != nil {
			t.Fatal(no)
		}
		if restarts {
			east.restart()
		}
		w.settle()
		if east.server.Writable() == restarts {
			t.Errorf("restarts: %v, writable: %v", restarts, east.server.Writable())
		}
		west.write()
		extra := east.server.Executed.Subtract(west.server.Executed)
		w.isCut = false
		w.settle()
		if saved := east.cluster().Rescued; w.active() != west || len(saved) != 1 || !saved[0].Set.Equal(extra) {
			t.Errorf("saved %v instead of %s", saved, extra)
		}
	}
}

// An upstream that has lost transactions may have been restored from an old backup. The standby is
// then the only good copy.
func TestAStandbyRevertsOnlyOnRequestIfItsUpstreamLosesTransactions(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	before := east.server.Executed
	east.write()
	w.settle()
	east.server.Executed, west.server.Upstream = before, nil
	w.settle()
	if west.server.Upstream != nil || west.server.Executed.Equal(before) || len(west.cluster().Rescued) != 1 {
		t.Fatalf("the standby has %s, and has saved %v", west.server.Executed, west.cluster().Rescued)
	}
	if no := west.order(model.SiteRejoin); no != nil {
		t.Fatal(no)
	}
	w.settle()
	w.active()
}

func TestTwoActiveSitesNeedAPerson(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	w.isCut = true
	east.restart()
	w.settle()
	for _, s := range w.sites {
		if no := s.order(model.SiteTakeover); no != nil {
			t.Fatal(no)
		}
	}
	w.isCut = false
	if w.settle(); explain.Examine(east.assessed()).Findings[0].Code != "TwoActiveSites" {
		t.Errorf("the findings are %v", explain.Examine(east.assessed()).Findings)
	}
	west.order(model.SiteTakeover)
	if w.settle(); w.active() != west {
		t.Error("the takeover has not decided")
	}
}

func TestTheChannelIsLeftAlone(t *testing.T) {
	for name, change := range map[string]func(*topology.Source){
		"somebody has stopped it": func(x *topology.Source) { x.SQL = topology.ThreadNo },
		"error 1062":              func(x *topology.Source) { x.SQL, x.SQLErrno = topology.ThreadNo, 1062 },
		"a filter":                func(x *topology.Source) { x.Channel, x.Filters = "", "Replicate_Do_DB=a" },
	} {
		west := newWorld(t).sites[1]
		change(west.server.Upstream)
		step, _ := standby.NextStep(west.assessed())
		if findings := explain.Examine(west.assessed()).Findings; step != nil || !strings.Contains(findings[0].Message,
			name) {
			t.Errorf("%s: the step is %v, and the findings are %v", name, step, findings)
		}
	}
}

func TestAChannelThatKeepsConnectingIsRestarted(t *testing.T) {
	west := newWorld(t).sites[1]
	west.server.Upstream.IO = topology.ThreadConnecting
	c := west.assessed()
	if step, _ := standby.NextStep(c); step != nil {
		t.Errorf("at first, the step is %v", step)
	}
	c.ActiveFindings = []model.ActiveFinding{{Code: explain.Examine(c).Findings[0].Code, Server: c.PrimaryAddr}}
	if step, no := standby.NextStep(c); step == nil || no != nil || step.Kind != model.FollowUpstream {
		t.Errorf("later, the step is %v: %v", step, no)
	}
}

func TestASwitchIsRefused(t *testing.T) {
	errant, _ := gtid.ParseMySQL("00000000-0000-0000-0000-000000000002:1")
	for words, change := range map[string]func(*site){
		"does not report":        func(s *site) { s.upstream.HeardAt = s.now.Add(-time.Minute) },
		"cannot take the writes": func(s *site) { s.upstream.Report.Obstacle = "it lags" },
		"lacks these servers":    func(s *site) { s.upstream.Report.Servers = []topology.Addr{"new:3306"} },
		"has transactions that":  func(s *site) { s.upstream.Report.Executed = errant },
		"is read-only":           func(s *site) { s.server.ReadOnly = true },
		"the newest route":       func(s *site) { s.proxy.Epoch-- },
	} {
		east := newWorld(t).sites[0]
		change(east)
		wantRefusal(t, east.order(model.SiteSwitch), words)
	}
}

func TestTheLag(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	var lag standby.Lag
	after := func(d time.Duration, want time.Duration) {
		t.Helper()
		w.now = w.now.Add(d)
		west.read()
		if got := lag.Note(west.assessed()).Behind; got == nil || got.D() != want {
			t.Errorf("the lag is %v, want %v", got, want)
		}
	}
	after(time.Hour, 0) // an idle upstream
	east.write()
	after(time.Second, 0)
	after(5*time.Second, 5*time.Second)
	west.replicate()
	after(time.Second, 0)
	w.isCut = true
	after(time.Minute, time.Minute)
	if lag.Note(assess.Of(&model.Input{})).Behind != nil {
		t.Error("a cluster without an upstream has a lag")
	}
}

func TestANewLeaderKnowsOnlyALowerBoundOfTheLag(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	east.write()
	var lag standby.Lag
	after := func(d time.Duration) string {
		w.now = w.now.Add(d)
		west.read()
		return lag.Note(west.assessed()).DescribeLag()
	}
	after(time.Hour)
	if got := after(5 * time.Second); got != "at least 5.0 s behind" {
		t.Errorf("before the primary has caught up: %s", got)
	}
	west.replicate()
	if got := after(time.Second); got != "0.0 s behind" {
		t.Errorf("afterwards: %s", got)
	}
}

// The finding must outlast the channel, which a failover or a restart deletes.
func TestAStandbyDoesNotFollowASourceThatHasReusedGTIDs(t *testing.T) {
	w := newWorld(t)
	west := w.sites[1]
	x := west.server.Upstream
	x.IO, x.IOErrno, x.IOError = topology.ThreadNo, 13114, "Replica has more GTIDs than the source has"
	w.settle()
	west.server.Upstream = nil
	west.changeLeader()
	if w.settle(); west.server.Upstream != nil || !strings.Contains(west.record().Obstacle, "reused") {
		t.Errorf("the channel is %+v, and the record %+v", west.server.Upstream, west.record())
	}
}

func TestATakeoverWinsAlthoughItsLedgerIsOld(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	backup := west.state
	for _, s := range []*site{east, west} {
		s.order(model.SiteSwitch)
		w.settle()
	}
	w.isCut = true
	west.restore(backup)
	w.settle()
	if no := west.order(model.SiteTakeover); no != nil {
		t.Fatal(no)
	}
	w.settle()
	w.isCut = false
	if w.settle(); w.active() != west {
		t.Error("the old site has stayed active")
	}
}

func TestANewLedgerFindsItsRole(t *testing.T) {
	const active, standby, asking = model.SiteActive, model.SiteStandby, model.SiteAsking
	for name, tc := range map[string]struct {
		role                policy.UpstreamRole
		isWritable, follows bool
		other, want         model.SiteState // other is empty without an answer
	}{
		"the old site after a switch": {role: policy.RoleActive, follows: true, want: standby},
		"the new site after a switch": {role: policy.RoleStandby, isWritable: true, other: standby, want: active},
		"the same without an answer":  {role: policy.RoleStandby, isWritable: true, want: asking},
		"read-only without an answer": {role: policy.RoleActive, want: asking},
		"writable without an answer":  {role: policy.RoleActive, isWritable: true, want: asking},
		"after a takeover elsewhere":  {role: policy.RoleActive, isWritable: true, other: active, want: asking},
	} {
		west := newWorld(t).sites[1]
		west.server.ReadOnly, west.server.SuperReadOnly = !tc.isWritable, !tc.isWritable
		if !tc.follows {
			west.server.Upstream = nil
		}
		c := west.assessed().With(func(x *model.Input) {
			x.Site, x.Snapshot.Route, x.Upstream.Role, x.Upstream.Report = nil, topology.Route{}, tc.role, nil
		})
		wantRefusal(t, c.RefuseFirstRoute(), "is asking site east")
		c = c.With(func(x *model.Input) {
			x.Upstream.ReportError = "timeout"
			if tc.other != "" {
				x.Upstream.Report = &model.SiteReport{State: tc.other, Generation: 1}
			}
		})
		getsNoRoute := tc.isWritable && tc.other == ""
		if _, no := routing.Adopt(c); (no != nil) != getsNoRoute || cmp.Or(c.Site.State, active) != tc.want {
			t.Errorf("%s: the site is %q, want %s: %v", name, c.Site.State, tc.want, no)
		}
	}
}

// Under async, nothing says before the switch that the standby needs a running replica.
func TestAStandbyThatReportsNoObstacleAcceptsASeal(t *testing.T) {
	w := newWorld(t)
	west := w.sites[1]
	west.upstream.Report.State, west.upstream.Report.Generation = model.SiteSealed, 1
	replica := west.server
	replica.ServerUUID, replica.Upstream = "00000000-0000-0000-0000-000000000003", nil
	replica.Sources = []topology.Source{{Addr: west.addr(), GTID: true}}
	c := west.assessed().With(func(x *model.Input) {
		x.Policy.Durability = policy.Async
		x.Snapshot.Servers = append(slices.Clone(x.Snapshot.Servers),
			topology.Server{Addr: "replica:3306", Reach: topology.Down, State: &replica})
	})
	if no, next := operation.RefuseActivation(c), standby.Next(c); no != nil || next == nil ||
		next.State != model.SiteOpening {
		t.Errorf("the obstacle is %v, and the next record %+v", no, next)
	}
}

func TestARebuildKeepsTheLastCopy(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	rebuild := func(s *site, allowsLoss bool) *model.Refusal {
		_, no := operation.Plan(s.assessed(), model.Order{Kind: model.SiteRebuild, AllowDataLoss: allowsLoss}, w.now)
		return no
	}
	wantRefusal(t, rebuild(east, true), "not a standby")
	west.server.Executed = west.server.Executed.Union(gtid.MustParse(west.server.ServerUUID + ":1"))
	wantRefusal(t, rebuild(west, false), "not completely saved")
	if no := rebuild(west, true); no != nil {
		t.Errorf("with consent: %v", no)
	}
	if w.settle(); rebuild(west, false) != nil {
		t.Errorf("after saving: %v", rebuild(west, false))
	}
	c := west.assessed().With(func(x *model.Input) {
		missed := west.server
		missed.ServerUUID, missed.Upstream = "00000000-0000-0000-0000-000000000003", nil
		x.Snapshot.Servers = append(slices.Clone(x.Snapshot.Servers),
			topology.Server{Addr: "missed:3306", Reach: topology.Up, State: &missed})
		x.Records = x.Records.With("missed:3306", func(r *model.Record) {
			r.Cloning = &model.Cloning{IsUnchecked: true}
		})
	})
	_, no := operation.Plan(c, model.Order{Kind: model.SiteRebuild}, w.now)
	wantRefusal(t, no, "missed:3306 may have the only copy")
	c = c.With(func(x *model.Input) {
		x.Operations = model.Operations{{ID: "main-op1", Order: model.Order{Kind: model.SiteRebuild},
			State: model.OperationRunning, Tasks: []model.Task{{Server: "next:3306", Phase: model.PhaseCopying}}}}
	})
	_, no = operation.Plan(c, model.Order{Kind: model.RejoinServer, Server: "missed:3306", Clone: true}, w.now)
	wantRefusal(t, no, "still has the old data")
	west.upstream.Report.State = model.SiteAsking
	wantRefusal(t, rebuild(west, true), "does not report that it is active")
}

// On MySQL, a transaction of the standby does not stop its channel.
func TestARevertFirstStopsTheUpstream(t *testing.T) {
	west := newWorld(t).sites[1]
	extra := gtid.MustParse(west.server.ServerUUID + ":1")
	west.server.Executed = west.server.Executed.Union(extra)
	site := west.record()
	site.Reverting = extra
	step, no := standby.NextStep(west.assessed().With(func(x *model.Input) { x.Site = &site }))
	if step == nil || no != nil || step.Kind != model.StopUpstream {
		t.Errorf("the step is %v: %v", step, no)
	}
}
