package leader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/internal/doctor"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/heartbeat"
)

const (
	// rejoinSettle is how long Remora waits until a server can be read after its data were changed.
	rejoinSettle = time.Minute
	// readsWithdrawn is how long Remora waits until no proxy sends reads to a server that will be
	// cloned.
	readsWithdrawn = 30 * time.Second
	// cloneCommit is the pause between attempts to commit that a clone has ended.
	cloneCommit = time.Second
	// cloneKeep is how much of the output of a clone command is kept, in bytes.
	cloneKeep = 8 << 10
)

// rejoiner makes instances replicas again when an operator requests it.
type rejoiner struct {
	cluster       string
	cfg           *config.Config
	log           *slog.Logger
	proposer      consensus.Proposer
	evidence      *heartbeat.Evidence
	recorder      *events.Recorder
	turn          turn
	background    *sync.WaitGroup
	memory        *memory
	untilTermEnds func(context.Context) (context.Context, context.CancelFunc)
	raft          Consensus
	examiner      Examiner
	rescuer       Rescuer
	forgetDropped func(topology.Addr)

	executor *executor
	repairs  *repairs
	cloner   *dataCloner
	readAll  func(context.Context, *failover.Request) (c *assess.Cluster, unread topology.Addr)
}

// rejoin executes an operator's request. The rejoin continues if the operator disconnects, and ends
// with the term.
func (j *rejoiner) rejoin(ctx context.Context, r api.RejoinRequest) (api.RejoinReply, error) {
	if !j.turn.take(ctx) {
		return api.RejoinReply{}, ctx.Err()
	}
	c, unread := j.readFor(ctx, r)
	r.Instance = c.Snapshot.Resolve(r.Instance)
	steps, refusal := repair.PlanRejoin(c, r.RejoinRequest)
	if refusal == nil {
		refusal = repair.FailsAgain(c, r.RejoinRequest)
	}
	if refusal == nil && unread != "" && !r.DryRun {
		why := notRead(unread)
		refusal = &why
	}
	trusted, err := j.acceptRestored(ctx, r, refusal)
	switch {
	case err != nil:
		j.turn.end()
		return api.RejoinReply{}, err
	case refusal != nil:
		j.turn.end()
		return api.RejoinReply{}, &api.RefusedError{
			Message:  fmt.Sprintf("%s: %s%s cannot be rejoined: %s", j.cluster, trusted, r.Instance, refusal),
			Refusals: []failover.Refusal{*refusal},
		}
	case r.DryRun:
		j.turn.end()
		return j.previewRejoin(ctx, steps)
	}
	j.memory.noteRejoin(failover.Rejoining{Instance: r.Instance, Activity: steps[0].String(), Since: time.Now(), By: r.By})
	j.turn.end()

	done := make(chan api.RejoinReply, 1)
	j.background.Go(func() {
		ctx, stop := j.untilTermEnds(ctx)
		defer stop()
		done <- j.runRejoin(ctx, r, steps)
	})
	select {
	case reply := <-done:
		switch {
		case reply.Error == "":
			return reply, nil
		case slices.ContainsFunc(reply.Steps,
			func(res failover.StepResult) bool { return res.Step.Act != failover.SaveErrant }):
			return reply, fmt.Errorf("%s: the rejoin of %s failed partway and may have changed the server: %s", j.cluster,
				r.Instance, reply.Error)
		case len(reply.Steps) > 0: // only the saving has failed
			return reply, api.Refusef("%s: %s could not be rejoined: %s. To continue without saving the transactions, "+
				"back up the instance, and repeat the command with --allow-data-loss", j.cluster, r.Instance, reply.Error)
		default: // the server was not changed
			return reply, api.Refusef("%s: %s could not be rejoined: %s", j.cluster, r.Instance, reply.Error)
		}
	case <-ctx.Done():
		return api.RejoinReply{}, ctx.Err()
	}
}

// acceptRestored commits that the data of an instance are complete, because an operator confirmed
// it after an incomplete clone. This is valid even if the instance cannot rejoin now: it may be the
// last candidate for a promotion.
func (j *rejoiner) acceptRestored(ctx context.Context, r api.RejoinRequest, refusal *failover.Refusal) (words string,
	err error) {
	if !r.Restored || r.DryRun || refusal != nil && slices.Contains([]string{"request", "busy"}, refusal.Rule) {
		return "", nil
	}
	if j.forgetDropped(r.Instance); refusal != nil && refusal.Rule == "target" {
		return "", nil
	}
	// A server that cannot follow the primary may belong to another cluster.
	res, err := j.proposer.Commit(ctx, ledger.Command{By: r.By, EndClone: &ledger.EndClone{Cluster: j.cluster,
		Instance: r.Instance, IsRestored: refusal == nil}})
	if res.Rule == ledger.RuleDone {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("%s: could not record that the data on %s is complete: %w", j.cluster, r.Instance, err)
	}
	j.log.Warn("operator confirmed the restored data", "instance", r.Instance, "by", r.By)
	return fmt.Sprintf("the data on %s is now marked as complete, but ", r.Instance), nil
}

// previewRejoin returns the plan, and checks whether the extra transactions could be reverted.
func (j *rejoiner) previewRejoin(ctx context.Context, steps []failover.Step) (api.RejoinReply, error) {
	steps, err := j.readyClone(ctx, steps)
	if err != nil {
		return api.RejoinReply{}, api.Refusef("%s: %v", j.cluster, err)
	}
	reply := api.RejoinReply{Plan: steps}
	for _, step := range steps {
		if step.Act != failover.Discard || j.rescuer == nil {
			continue
		}
		found, err := j.rescuer.Discard(ctx, step.Target, step.Until, true)
		if err != nil {
			return reply, api.Refusef("%s: %s cannot be rejoined: %v", j.cluster, step.Target, err)
		}
		reply.Rows = found.Rows
	}
	return reply, nil
}

// runRejoin executes the steps. If the data were changed, it makes the instance a replica
// afterwards.
func (j *rejoiner) runRejoin(ctx context.Context, r api.RejoinRequest, steps []failover.Step) api.RejoinReply {
	var reply api.RejoinReply
	do := func(step failover.Step) error {
		j.memory.noteRejoin(failover.Rejoining{Instance: r.Instance, Activity: step.String(), Since: time.Now(), By: r.By})
		res := j.runStep(ctx, step)
		reply.Steps = append(reply.Steps, res)
		if res.Error != "" {
			j.log.Warn("rejoin step failed", "step", step.String(), "why", step.Reason, "by", r.By,
				"took", res.Took, "error", res.Error)
			if !step.Optional {
				return errors.New(res.Error)
			}
			return nil
		}
		j.log.Info("rejoin step done", "step", step.String(), "why", step.Reason, "by", r.By, "took", res.Took)
		return nil
	}
	steps, err := j.readyClone(ctx, steps)
	if err == nil {
		err = j.rejoinSteps(ctx, r, steps, do)
	}
	if err != nil {
		reply.Error = topology.ErrorText(err)
	}
	j.memory.endRejoin(r.Instance, reply.Error, time.Now())
	x := event.Event{Kind: event.Rejoin, Cluster: j.cluster, Instance: r.Instance, By: r.By,
		Message: string(r.Instance) + " is a replica again."}
	if err != nil {
		x.Message = fmt.Sprintf("The rejoin of %s failed: %s", r.Instance, reply.Error)
	}
	j.recorder.Add(x)
	j.evidence.Changed.Notify(j.cluster)
	return reply
}

func (j *rejoiner) rejoinSteps(ctx context.Context, r api.RejoinRequest, steps []failover.Step,
	do func(failover.Step) error) error {
	for _, step := range steps {
		if err := do(step); err != nil {
			return err
		}
		if step.Act == failover.Repoint {
			return nil
		}
	}
	// The server has other data now, so make a new plan as soon as it can be read.
	plain := failover.RejoinRequest{Instance: r.Instance, By: r.By, AllowDataLoss: r.AllowDataLoss}
	ctx, cancel := context.WithTimeout(ctx, rejoinSettle)
	defer cancel()
	for {
		c, unread := j.readAll(ctx, nil)
		c = c.With(func(x *failover.Case) { x.Rejoins = nil }) // otherwise this rejoin itself would be a reason for a refusal
		again, refusal := repair.PlanRejoin(c, plain)
		switch {
		case refusal == nil && unread == "":
			return do(again[0])
		case refusal == nil:
			why := notRead(unread)
			refusal = &why
		}
		// These refusals can come from a reading or a heartbeat measurement of the old data.
		temporary := []string{"stale", "primary", "divergent", "unread", "incomplete"}
		if !slices.Contains(temporary, refusal.Rule) || ctx.Err() != nil {
			return fmt.Errorf("the server's data is complete, but replication cannot start: %s", refusal)
		}
		async.Sleep(ctx, IdleCycle)
	}
}

// runStep executes one step of a rejoin. A repoint runs as a repair, so it does not run together
// with another repair of the server, and a recovery cancels it.
func (j *rejoiner) runStep(ctx context.Context, step failover.Step) failover.StepResult {
	if step.Act != failover.Repoint {
		res, _ := j.executor.execute(ctx, step)
		return res
	}
	res := failover.StepResult{Step: step, Started: time.Now(), Node: j.cfg.Node}
	ctx, m, err := j.repairs.beginExclusive(ctx, step)
	if err != nil {
		res.Error = topology.ErrorText(err)
		return res
	}
	defer j.repairs.finish(m)
	res, _ = j.executor.execute(ctx, step)
	return res
}

// readyCloneTime limits the examination of both servers before a clone.
const readyCloneTime = 9 * time.Second

// readyClone checks that both servers support the clone. If the chosen donor does not, it uses the
// primary instead.
func (j *rejoiner) readyClone(ctx context.Context, steps []failover.Step) ([]failover.Step, error) {
	spec := j.raft.State().Spec(j.cluster)
	for _, step := range steps {
		if why := whyNoCloneCommand(j.cfg.Current(), spec, step); why != "" {
			return nil, fmt.Errorf("%s cannot be rebuilt by cloning: %s", step.Target, why)
		}
	}
	if j.examiner == nil || spec.Policy.Clone.Command != "" {
		return steps, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyCloneTime)
	defer cancel()
	steps = slices.Clone(steps)
	for n, step := range steps {
		if step.Act != failover.Clone {
			continue
		}
		target, donor := j.examiner.Examine(ctx, step.Target), j.examiner.ExamineDonor(ctx, step.Source)
		why := doctor.WhyNoClone(&target, &donor)
		if primary := j.raft.State().Clusters[j.cluster].Route.Writer; why != "" && step.Source != primary {
			if donor = j.examiner.ExamineDonor(ctx, primary); doctor.WhyNoClone(&target, &donor) == "" {
				steps[n].Reason, steps[n].Source, why = strings.TrimSuffix(step.Reason, string(step.Source))+string(primary),
					primary, ""
			}
		}
		if why != "" {
			return nil, fmt.Errorf("%s cannot be rebuilt by cloning: %s", step.Target, why)
		}
	}
	return steps, nil
}

// rejoinUnderWay describes a rejoin that is running; empty if there is none. The end of the term
// would interrupt it.
func (t *Term) rejoinUnderWay() string {
	for _, name := range slices.Sorted(maps.Keys(t.controllers())) {
		if r, ok := t.Controller(name).memory.rejoinUnderWay(); ok {
			return fmt.Sprintf("%s in cluster %s is being rejoined (%s)", r.Instance, name, r.Activity)
		}
	}
	return ""
}

// readFor returns the case for a request. A restore may have changed the identity of the instance.
func (j *rejoiner) readFor(ctx context.Context, r api.RejoinRequest) (c *assess.Cluster, unread topology.Addr) {
	if r.Restored {
		defer j.memory.expectNewIdentity(r.Instance)()
	}
	return j.readAll(ctx, nil)
}
