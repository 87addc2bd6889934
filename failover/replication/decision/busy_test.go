package decision_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// busy returns a tested cluster with semi-sync whose replicas have one applier each.
func busy(replicas ...scene.Option) *scene.Builder {
	b := scene.Primary("a")
	for n, option := range replicas {
		b.Replica(string(rune('b'+n)), option)
	}
	for n := range len(replicas) + 1 {
		b.Tested(string(rune('a'+n)), model.ServerTest{Preflight: model.Preflight{At: scene.Noon, Appliers: 1}})
	}
	return b.SemiSync(1).Recorded()
}

func TestTheTimeOfAFailover(t *testing.T) {
	slow, idle := scene.Applies(60, 1), scene.Applies(0, 0)
	stalled := func(b *scene.Builder, i *topology.Server) {
		scene.Applies(2, 1)(b, i)
		i.State.Applier.StalledFor = topology.Duration(time.Minute)
	}
	large := func(b *scene.Builder, i *topology.Server) {
		scene.Applies(2, 1)(b, i)
		i.State.Applier.ByteRate, scene.Source(i).UnappliedBytes = 1e6, 30e6
	}
	for name, tt := range map[string]struct {
		cluster       *scene.Builder
		target, words string
		isTooSlow     bool
	}{
		"no lag":                       {busy(idle, idle), "b", "about 200 ms", false},
		"both lag":                     {busy(slow, slow), "b", "about 30 s", true},
		"the last copy is not relaxed": {busy(slow).Policy(func(p *policy.Policy) { p.Durability = policy.Async }), "b", "about 1m0s", true},
		"a donor may be needed":        {busy(slow, idle), "c", "about 200 ms (100 ms to 1m1s)", false},
		"the rate decides":             {busy(scene.Applies(8, 1), scene.Applies(80, 40)), "c", "must first apply 80 transactions", false},
		"a stall has no known end":     {busy(stalled, slow), "c", "about 30 s", true},
		"a schema change":              {busy(stalled, stalled), "b", "unknown time", true},
		"a large transaction waits":    {busy(large, large), "b", "to 31 s): b:3306 must first apply 2 transactions, and some", false},
	} {
		v := explain.Examine(tt.cluster.Assessed())
		if r := v.Readiness; r.Target != scene.At(tt.target) || !strings.Contains(r.Outage.Message, tt.words) {
			t.Errorf("%s: %s, %s: %s", name, r.Message, r.Target, r.Outage.Message)
		}
		if scene.HasFinding(&v, "FailoverWouldBeSlow") != tt.isTooSlow {
			t.Errorf("%s: %v", name, v.Findings)
		}
	}
	next := explain.Examine(busy(slow, slow).Assessed()).Next
	if got := scene.ToJSON(next); !strings.Contains(got, "only 1 applier thread") || !strings.Contains(got, "--fix") {
		t.Errorf("the cause and the remedy are missing: %s", got)
	}
}

func TestAFailoverRelaxesItsTarget(t *testing.T) {
	slow := scene.Applies(60, 1)
	relaxed := func() *scene.Builder { return busy(slow, slow).Kill("a").Begin().Until(t, model.ApplyRelayLog) }
	for name, tt := range map[string]struct {
		cluster *scene.Builder
		want    string
	}{
		"both have all": {busy(slow, slow).Kill("a").Begin(), `relax the syncing on b.*apply the relay log on b.*restore the syncing on b.*repoint c`},
		"only it has all": {busy(slow, func(b *scene.Builder, i *topology.Server) { slow(b, i); scene.Has("0-1-99", "0-1-10")(b, i) }).Kill("a").Begin(),
			`^[^|]*\|apply the relay log on b:3306\|promote`},
		"the other copy dies": {relaxed().Kill("c"), `^restore the syncing on b`},
		"it is cancelled":     {relaxed().With(func(c *model.Input) { c.Intent.CancelledBy = "ann" }), `^restore the syncing on b`},
		"it restarts":         {relaxed().Restart(time.Second, "b"), `^restore the syncing on b`},
	} {
		if got := strings.Join(scene.PlanLines(plan.Remaining(tt.cluster.Assessed())),
			"|"); !regexp.MustCompile(tt.want).MatchString(got) {
			t.Errorf("%s: %s", name, got)
		}
	}
	b := relaxed().Restart(time.Second, "b")
	for range 2 { // before and after the ledger has the taint
		if !b.Assessed().Server(scene.At("b")).IsTainted() {
			t.Error("a server that has restarted while it was relaxed is trusted")
		}
		b.Effect(model.Step{Kind: model.RestoreSyncing, Target: scene.At("b")})
	}
}

func TestASwitchoverWaitsForItsTarget(t *testing.T) {
	for name, tt := range map[string]struct {
		waited       time.Duration
		before, left int
		want         string
	}{
		"it has just begun":           {time.Second, 50, 60, "waits"},
		"it gains":                    {10 * time.Second, 60, 50, "waits"},
		"it does not gain":            {10 * time.Second, 60, 60, "applies 20 a second, and receives 5; add --throttle"},
		"it would take too long":      {10 * time.Second, 60, 59, "too slow"},
		"the rest is small":           {time.Second, 60, 4, "switching over"},
		"the rest stays, but it fits": {10 * time.Second, 10, 10, "switching over"},
	} {
		b := busy(scene.Applies(tt.left, 20), scene.Applies(90, 1)).Ask(model.Request{ID: "r", Kind: model.KindSwitchover,
			MayCatchUp: true})
		since := scene.Noon.Add(-tt.waited)
		b.Case.Preparation = &model.Preparation{Target: scene.At("b"), Since: since, CheckedAt: since, Backlog: uint64(tt.before)}
		v := explain.Examine(b.Assessed())
		got := v.Decision.Message
		if v.Decision.Preparation != nil {
			got = "waits"
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s", name, got)
		}
		b.Effect(v.Repairs[0])
		b.Case.Preparation = nil // as for a new leader
		if got := model.Stage(explain.Examine(b.Paused(time.Hour).Assessed()).Repairs).String(); got != "restore the "+
			"syncing on b:3306" {
			t.Errorf("%s: the repairs after the wait are %q", name, got)
		}
	}
}

func TestThrottlingStopsIfItDoesNotHelp(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*topology.Applier)
		want   string
	}{
		"sessions bypass the holds": {func(x *topology.Applier) { x.ReceiveRate = 30 }, "#if-throttling-does-not-help"},
		"one large transaction":     {func(x *topology.Applier) { x.StalledFor = topology.Duration(9 * time.Second) }, "one transaction"},
	} {
		b := busy(scene.Applies(60, 20), scene.Applies(90, 1)).
			Ask(model.Request{ID: "r", Kind: model.KindSwitchover, MayCatchUp: true, Throttle: true})
		b.Change("b", func(st *topology.State) {
			tt.change(&st.Applier)
			st.Sources[0].Lag = new(topology.Duration(9 * time.Second))
		})
		since := scene.Noon.Add(-10 * time.Second)
		b.Case.Preparation = &model.Preparation{Target: scene.At("b"), Since: since, CheckedAt: since, Backlog: 60, ApplyRate: 20}
		if d := explain.Examine(b.Assessed()).Decision; d.Intent != nil || !strings.Contains(d.Message, tt.want) {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

func TestAThrottledSwitchoverPausesAtOnce(t *testing.T) {
	for _, isThrottled := range []bool{false, true} {
		b := busy(scene.Applies(0, 20), scene.Applies(60, 20)).
			Ask(model.Request{ID: "r", Kind: model.KindSwitchover, MayCatchUp: true})
		b.Case.Preparation = &model.Preparation{Target: scene.At("b"), IsThrottled: isThrottled}
		if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil || d.Intent.Regroups() == isThrottled {
			t.Errorf("throttled %v: %+v", isThrottled, d)
		}
	}
}

func TestTheLengthOfAHold(t *testing.T) {
	behind := func() *scene.Builder { return busy(scene.Applies(60, 20), scene.Applies(90, 1)) }
	for name, tt := range map[string]struct {
		cluster *scene.Builder
		arrived uint64
		want    time.Duration
	}{
		"the target applies twice as much as arrives": {behind(), 10, time.Second - model.HoldOpening},
		"clients write little":                        {behind(), 1, 0},
		"the limit":                                   {behind(), 1000, model.MaxHold},
		"the target has caught up":                    {busy(scene.Applies(0, 20)), 10, 0},
		"the target has failed":                       {behind().Kill("b"), 10, 0},
		"the primary has failed":                      {behind().Kill("a"), 10, 0},
	} {
		p := &model.Preparation{Target: scene.At("b"), ApplyRate: 20}
		if got := decision.NextHold(tt.cluster.Assessed(), p, tt.arrived); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
