package api

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// PlanHeader names a plan. An answer that shows what a request would do has this header. If the
// request has it too, it is refused unless its plan still has that ID.
const PlanHeader = "Remora-Plan"

// CheckPlan refuses a request if `current` is not the plan that a person has seen. It accepts every
// plan if `seen` is empty.
func CheckPlan(seen string, current any) error {
	if seen == "" || seen == PlanID(current) {
		return nil
	}
	return Refusef("the plan has changed since it was shown; review the new one")
}

// PlanID identifies what an answer shows about the effect of a request; empty for other answers.
// It leaves out what changes with each write or each second, or no request could ever match it.
func PlanID(answer any) string {
	var f planFacts
	switch x := answer.(type) {
	case RecoveryReply:
		f.addRecovery(&x)
	case model.Operation:
		f.addOperation(&x)
	case ManageReply:
		for _, change := range x.Changes {
			f.add("change", change.Node, change.Description)
		}
		f.add("refusals", len(x.Refusals))
		f.addWarnings(x.Warnings)
	case CancelReply:
		f.add("cancel", x.Recovery, x.Ends)
	case WritableReply:
		f.add("writable", x.Step.Target, phrase.WithoutMeasurements(x.Step.Reason))
	case KVReply:
		f.add("stores", x.Cluster)
		for _, s := range x.Stores {
			f.add("store", s.Store, s.Changes)
		}
	case ClusterStatus:
		f.addCluster(&x)
	case Fleet:
		f.addFleet(&x)
	default:
		return ""
	}
	slices.Sort(f)
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%q", slices.Compact(f))))
}

// planFacts are the parts of a plan, in any order.
type planFacts []string

func (f *planFacts) add(values ...any) { *f = append(*f, fmt.Sprintln(values...)) }

func (f *planFacts) addRecovery(r *RecoveryReply) {
	in := r.Decision.Intent
	if in == nil {
		f.add("refused")
		return
	}
	f.add(in.Kind, in.From, in.To, in.Guarantee.Holds, len(r.Decision.Loss))
	for _, no := range r.Decision.Overridden {
		f.add("overridden", no.Rule, no.Subject)
	}
	f.addSteps(slices.Concat(r.Plan...))
}

func (f *planFacts) addOperation(op *model.Operation) {
	f.add(op.Kind, op.Server, op.To, op.Moves, op.RowsToRevert)
	for _, t := range op.Tasks {
		f.add("task", t.Server, t.Donor, t.OldSource)
	}
	f.addSteps(op.Plan)
	f.addWarnings(op.Warnings)
}

// addSteps adds the steps that change the role or the data of a server. The others prepare these,
// and depend on how far a replica is behind.
func (f *planFacts) addSteps(steps []model.Step) {
	for _, s := range steps {
		switch s.Kind {
		case model.Promote, model.Repoint, model.Detach, model.Clone:
			f.add(s.Kind, s.Target, s.Source)
		case model.Revert, model.Inject:
			f.add(s.Kind, s.Target, s.Until)
		default:
		}
	}
}

func (f *planFacts) addWarnings(warnings []string) {
	for _, text := range warnings {
		f.add("warning", phrase.WithoutMeasurements(text))
	}
}

// addCluster adds what decides about the effect of the requests that have no dry run.
func (f *planFacts) addCluster(c *ClusterStatus) {
	f.add(c.Name, c.Primary, c.Observed, c.State == model.StateWriterDown)
	for _, p := range c.Paused.All() {
		f.add("pause", p.Fleet, p.At.UnixNano())
	}
	if c.Last != nil {
		f.add("last", c.Last.Intent.ID, c.Last.Acknowledged != nil)
	}
	for _, loss := range c.Availability.Losses {
		f.add("loss", loss.Recovery, loss.Certainty, phrase.WithoutMeasurements(loss.Message))
	}
	for _, d := range c.Downtimes {
		f.add("downtime", d.Server, d.Until.Unix())
	}
	for n := range c.Operations {
		f.add("operation", c.Operations[n].ID, c.Operations[n].State)
	}
	for n := range c.Servers {
		f.add("server", c.Servers[n].Addr, c.Servers[n].Reach == topology.Down)
	}
}

// addFleet adds the pause of the fleet, and the failovers that it prevents.
func (f *planFacts) addFleet(fleet *Fleet) {
	f.add("fleet")
	for n := range fleet.Clusters {
		row := &fleet.Clusters[n]
		for _, p := range row.Paused.All() {
			if p.Fleet {
				f.add("pause", p.At.UnixNano())
			}
			if p.Fleet && row.State == model.StateWriterDown {
				f.add("down", row.Name)
			}
		}
	}
}
