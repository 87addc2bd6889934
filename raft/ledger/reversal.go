package ledger

import (
	"fmt"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// Reopen starts or abandons the return of the open failover to its old primary. The intent gets a
// new epoch, because readings and fences from before the change prove nothing afterwards.
type Reopen struct {
	Cluster  string          `json:"cluster"`
	IntentID string          `json:"intent_id"`
	State    model.Reopening `json:"state"`
}

func (r *Reopen) cluster() string { return r.Cluster }
func (r *Reopen) intent() string  { return r.IntentID }

func (r *Reopen) change(_ *State, c *Cluster, e entry) Result {
	in, rec := *c.Intent, *c.Recovery
	starts := in.Reopening == "" && r.State == model.ReopeningStarted
	ends := in.Reopening == model.ReopeningStarted && r.State == model.ReopeningAbandoned
	switch {
	case c.Routed():
		return c.refuseRouted()
	case in.Kind != model.KindFailover:
		return refuse(RuleCommand, "only a failover can reopen its old primary")
	case in.Reopening == r.State:
		return Result{Epoch: in.Epoch} // an earlier command has done this
	case !starts && !ends:
		return refuse(RuleCommand, "a failover reopens its old primary at most once")
	}
	in.Reopening, in.Epoch = r.State, e.epoch
	c.setIntent(in, &rec)
	return Result{Epoch: in.Epoch}
}

// Cancel stops the open recovery before its route is committed. It also pauses the cluster, because
// the same failover would otherwise start again.
type Cancel struct {
	Cluster  string `json:"cluster"`
	IntentID string `json:"intent_id"`
	By       string `json:"by"`
	Reason   string `json:"reason,omitempty"`
}

func (x *Cancel) cluster() string { return x.Cluster }
func (x *Cancel) intent() string  { return x.IntentID }

func (x *Cancel) change(s *State, c *Cluster, e entry) Result {
	in, rec := *c.Intent, *c.Recovery
	switch {
	case x.By == "":
		return refuse(RuleCommand, "the user name is missing")
	case c.Routed():
		return c.refuseRouted()
	case in.CancelledBy != "":
		return Result{Epoch: in.Epoch} // an earlier command has done this
	}
	in.CancelledBy = x.By
	c.setIntent(in, &rec)
	s.note(e, event.Event{Kind: event.RecoveryStep, Cluster: c.Name, Recovery: in.ID, By: x.By,
		Message: fmt.Sprintf("Cancelled %s %s.", in.Kind, in.ID)})
	if c.Paused == nil || !c.Paused.Until.IsZero() {
		c.Paused = &model.Paused{By: x.By, At: e.at,
			Reason: fmt.Sprintf("%s %s was cancelled%s", in.Kind, in.ID, phrase.Colon(x.Reason))}
		s.note(e, pausedEvent(c.Name, c.Paused))
	}
	return Result{Epoch: in.Epoch}
}
