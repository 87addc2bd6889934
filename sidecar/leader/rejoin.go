package leader

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/cloning"
)

// beginRejoin is [Controller.BeginOperation] for a rejoin.
func (ctl *Controller) beginRejoin(ctx context.Context, r api.OperationRequest) (model.Operation, error) {
	steps, op, err := ctl.storeRejoin(ctx, r)
	if err != nil || !r.DryRun {
		return op, err
	}
	return ctl.previewRejoin(ctx, op, steps)
}

// storeRejoin returns the planned steps, and stores the operation unless the request is a dry run.
func (ctl *Controller) storeRejoin(ctx context.Context, r api.OperationRequest) (steps []model.Step,
	op model.Operation, _ error) {
	var tables *model.OwnTables
	if r.Clone {
		tables = ctl.operations.compareTables(ctx, r.Server)
	}
	takeTurn := ctl.takeTurnUnlessRecovering
	if r.Restored && !r.DryRun { // the open recovery may need this server
		takeTurn = ctl.takeTurnFromRecovery
	}
	if err := takeTurn(ctx); err != nil {
		return nil, op, err
	}
	defer ctl.turn.End()
	if r.Restored { // a restore may have changed the identity of the server
		defer ctl.memory.ExpectNewIdentity(r.Server)()
	}
	c, unread := ctl.readAll(ctx, nil)
	c, r.Server = withTables(c, tables), c.Snapshot.Resolve(r.Server)
	steps, refusal := repair.PlanRejoin(c, r.RejoinRequest())
	refusal = cmp.Or(refusal, repair.FailsAgain(c, r.RejoinRequest()))
	if refusal == nil {
		op, refusal = operation.Plan(c, r.Order, ctl.operations.now())
	}
	if refusal == nil && unread != "" && !r.DryRun {
		refusal = new(notRead(unread))
	}
	trusted, err := ctl.acceptRestored(ctx, r, refusal)
	if err != nil {
		return steps, op, err
	}
	switch {
	case refusal != nil:
		all := repair.RejoinObstacles(c, r.RejoinRequest())
		if len(all) == 0 {
			all = []model.Refusal{*refusal}
		}
		err = &api.RefusedError{Refusals: all,
			Message: fmt.Sprintf("%s: %s%s cannot be rejoined: %s", ctl.cluster, trusted, r.Server, refusal)}
	case !r.DryRun:
		op.Request = r.ID
		op, err = ctl.operations.begin(ctx, op, nil)
	}
	return steps, op, err
}

// acceptRestored commits that the data of a server are complete, because an operator confirmed
// it after an incomplete clone. This is valid even if the server cannot rejoin now: it may be the
// last candidate for a promotion.
func (ctl *Controller) acceptRestored(ctx context.Context, r api.OperationRequest,
	refusal *model.Refusal) (words string,
	err error) {
	if !r.Restored || r.DryRun || (refusal != nil &&
		slices.Contains([]string{model.RuleRequest, model.RuleBusy}, refusal.Rule)) {
		return "", nil
	}
	if ctl.forgetData(r.Server); refusal != nil && refusal.Rule == model.RuleTarget {
		return "", nil
	}
	// A server that cannot follow the primary may belong to another cluster.
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{By: r.By, EndClone: &ledger.EndClone{Cluster: ctl.cluster,
		Server: r.Server, IsRestored: refusal == nil}})
	if res.Rule == ledger.RuleDone {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("%s: could not record that the data on %s is complete: %w", ctl.cluster, r.Server, err)
	}
	ctl.Log.Warn("operator confirmed the restored data", "server", r.Server, "by", r.By)
	return fmt.Sprintf("the data on %s is now marked as complete, but ", r.Server), nil
}

// previewRejoin adds the plan, and checks whether the extra transactions could be reverted.
func (ctl *Controller) previewRejoin(ctx context.Context, op model.Operation, steps []model.Step) (model.Operation, error) {
	steps, err := ctl.readyClone(ctx, steps, op.Donor == "")
	if err != nil {
		return op, api.Refusef("%s: %v", ctl.cluster, err)
	}
	op.Plan = steps
	for _, step := range steps {
		if step.Kind != model.Revert || ctl.adapters.Reverter == nil {
			continue
		}
		found, err := ctl.errant.TryRevert(ctx, step)
		if err != nil {
			return op, api.Refusef("%s: %s cannot be rejoined: %v", ctl.cluster, step.Target, err)
		}
		op.RowsToRevert = found.Rows
	}
	return op, nil
}

// readyCloneTime limits the examination of both servers before a clone.
const readyCloneTime = 9 * time.Second

// readyClone checks that both servers support the clone. If the chosen donor does not, it uses the
// primary instead, if mayChoose is true.
func (ctl *Controller) readyClone(ctx context.Context, steps []model.Step, mayChoose bool) (
	[]model.Step, error) {
	spec := ctl.Ports.Consensus.State().Spec(ctl.cluster)
	for _, step := range steps {
		if why := cloning.WhyCloneCommandIsForbidden(ctl.Config.Current(), spec, step); why != nil {
			return nil, fmt.Errorf("%s cannot be rebuilt by cloning: %s", step.Target, why)
		}
	}
	if ctl.adapters.Examiner == nil || spec.Policy.Clone.Command != "" {
		return steps, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyCloneTime)
	defer cancel()
	steps = slices.Clone(steps)
	for n, step := range steps {
		if step.Kind != model.Clone {
			continue
		}
		target, donor := ctl.adapters.Examiner.Examine(ctx, step.Target), ctl.adapters.Examiner.ExamineDonor(ctx, step.Source)
		why := doctor.WhyNoClone(&target, &donor)
		if primary := ctl.Ports.Consensus.State().Clusters[ctl.cluster].Route.Writer; why != nil && mayChoose &&
			step.Source != primary {
			donor = ctl.adapters.Examiner.ExamineDonor(ctx, primary)
			if doctor.WhyNoClone(&target, &donor) == nil {
				steps[n].Reason, steps[n].Source, why = strings.TrimSuffix(step.Reason, string(step.Source))+string(primary),
					primary, nil
			}
		}
		if why != nil {
			return nil, fmt.Errorf("%s cannot be rebuilt by cloning: %s", step.Target, why)
		}
	}
	return steps, nil
}
