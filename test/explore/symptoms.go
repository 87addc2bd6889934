package explore

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
)

const (
	judgeAction    = "judge-service"
	symptomsPrefix = "symptoms-"
	// judgePatience is how long Remora has to restore writes and reads.
	judgePatience = 20 * time.Second
	// stepTime is how long a step of the judge has to show its effect.
	stepTime = 6 * time.Second
	// serviceTime is the period in which the judge looks for successful statements.
	serviceTime = 3 * time.Second
)

// partFaults are the faults of [Symptoms].
var partFaults = []choice{
	{5, "drop-connection drop-connection reset-connection slow-connection", "replicas replicas replica1", "primary:"},
	{2, "drop-connection reset-connection slow-connection", "proxies sidecars", "primary: primary: replica1:"},
	{6, "stop-thread", "primary primary primary replicas replica1", ":"},
	{3, "hang-file", "primary", "binlog binlog redo redo table"},
	{3, "hang-file", "replicas replica1", "relay relay binlog redo"},
	{2, "garble-file", "primary", "binlog"},
	{1, "garble-file", "replicas replica1", "relay"},
}

// Symptoms returns a scenario of the default flavor with faults of single connections, threads or
// files, and with a client as their judge.
func Symptoms(seed uint64) Scenario {
	g := generator{rand.New(rand.NewPCG(seed, 0))}
	s := Scenario{Name: fmt.Sprint(symptomsPrefix, seed),
		Environment: Environment{SemiSync: true, ServerDefaults: true, Nodes: pick(g, 1, 1, 1, 3)}}
	for range pick(g, 1, 1, 2) {
		step := g.step(s, partFaults, false)
		step.For, step.AtOnce = 0, len(s.Steps) > 0
		s.Steps = append(s.Steps, step)
	}
	s.Steps = append(s.Steps, Step{Action: judgeAction})
	return s
}

// judgeService gives Remora its time. If clients still cannot work, it tries the three remedies
// itself. Remora was wrong if one of them helps without a loss. Then it ends all faults.
func judgeService(ctx context.Context, r *run, _ call) (undo, error) {
	defer func() { r.endAll(ctx, r.inForce()) }()
	r.apply(Symptom)
	sleep(ctx, judgePatience+serviceTime/2)
	r.checkFailoverWasNeeded(ctx)
	missing := r.missingService()
	if missing == "" {
		return nil, nil
	}
	said := r.sample(ctx).summary()
	r.note("the judge sees no %s\n%s", missing, r.cli(ctx, commandTimeout, "status"))
	for _, remedy := range []string{"reconnect", "switchover", "failover"} {
		r.tryRemedy(ctx, remedy)
		if !sleep(ctx, stepTime) || r.missingService() != "" {
			continue
		}
		r.sample(ctx) // for the roles
		h := r.history()
		if rows, err := readRows(ctx, r.primary()); err == nil && len(h.lostRows(rows)) == 0 {
			r.report(Violation{Symptom, "missed " + remedy, fmt.Sprintf("clients got no %s after %s, and a %s "+
				"helped without a loss. The status said: %s", missing, judgePatience, remedy, said)})
		}
		return nil, nil
	}
	r.note("no remedy of the judge has helped")
	return nil, nil
}

// missingService returns what the clients of some proxy do not get now; empty if all get both.
func (r *run) missingService() string {
	h := r.history()
	for node := range h.nodes {
		for kind, name := range []string{write: "writes", read: "reads"} {
			recent := h.between(operationKind(kind), node, h.end.Add(-serviceTime), h.end)
			if len(slices.DeleteFunc(recent, func(o operation) bool { return o.err != "" })) < 3 {
				return name
			}
		}
	}
	return ""
}

func (r *run) tryRemedy(ctx context.Context, remedy string) {
	defer r.end(ctx, r.beginEffect(disturbs|changesReplication))
	switch remedy {
	case "reconnect":
		for _, c := range r.resolve("replicas") {
			err := execute(ctx, c, "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD")
			r.note("the judge reconnects %s: %v", c.Name, err)
		}
	case "switchover":
		r.remora(ctx, "switchover", "main", "--wait", "15s")
	default:
		r.remora(ctx, "failover", "main", "--yes", "--wait", "15s")
	}
}

// checkFailoverWasNeeded reports a failover that began while the old primary confirmed commits, or
// although all faults were of single connections, which a reconnect replaces.
func (r *run) checkFailoverWasNeeded(ctx context.Context) {
	h := r.history()
	records, _ := r.readRecords(ctx) // the end of the run reports an error
	isOfServer := func(e episode) bool { return actions[e.step.Action].needs&tracing != 0 }
	for _, x := range records {
		began := x.whole.Intent.At
		if x.whole.Intent.Kind != model.KindFailover {
			continue
		}
		r.addFigure("failover after %.1f s: %s", began.Sub(h.firstStep()).Seconds(), x.whole.Intent.Code)
		wasWorking := slices.ContainsFunc(h.between(write, -1, began.Add(-serviceTime), began), operation.isAcknowledgedWrite)
		hasCrashed := slices.ContainsFunc(h.episodes, func(e episode) bool { return e.effect&endsProcess != 0 })
		if (wasWorking && !hasCrashed) || !slices.ContainsFunc(h.episodes, isOfServer) {
			r.report(Violation{Symptom, "needless failover", fmt.Sprintf("%s began at %s: %s", x.Intent.ID,
				h.clock(began), x.whole.Intent.Reason)})
		}
	}
}

func (r *run) addFigure(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.figures = append(r.figures, fmt.Sprintf(format, args...))
}
