package ledger

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// BeginOperation stores a new long operation, and gives it an ID. An addition also records its
// server; one that gets a copy counts as empty from now on.
type BeginOperation struct {
	Operation model.Operation `json:"operation"`
	// Site is the record with which an operation of the site begins.
	Site *model.Site `json:"site,omitempty"`
}

func (b *BeginOperation) cluster() string { return b.Operation.Cluster }

func (b *BeginOperation) change(s *State, c *Cluster, e entry) Result {
	op := b.Operation
	op.ID = fmt.Sprintf("%s-op%d", c.Name, c.OperationCount+1)
	switch other := c.Operations.Conflict(&op); {
	case c.Operations.Find(op.Request) != nil:
		return Result{} // the client has repeated its request
	case !op.IsOpen() || op.Request == "" || len(op.Tasks) == 0:
		return refuse(RuleCommand, "the operation has ended, or has no request ID or no server")
	case c.Observed:
		return refuse(RuleObserved, "cluster %s is in observe mode", c.Name)
	case op.Kind == model.MoveReplicas && c.Intent != nil:
		return c.refuseRunning()
	case other != nil:
		return refuse(RuleInUse, "%s is %s (operation %s)", other, other.State, other.ID)
	case op.IsRejoin() && op.Server == c.Route.Writer:
		return refuse(RuleInUse, "%s is the primary", op.Server)
	}
	if b.Site != nil {
		site := *b.Site
		site.Operation = op.ID
		if res := s.setSite(c, e, site); res.IsRefused() {
			return res
		}
	}
	if op.Kind == model.AddServer {
		c.Servers = topology.SortAddrs(append(slices.Clone(c.Servers), op.Server))
		if op.Clone {
			c.Records = c.Records.With(op.Server, func(r *model.Record) {
				r.Cloning = &model.Cloning{Donor: op.Tasks[0].Donor, Since: e.at}
			})
		}
		c.forgetIdentity(op.Server)
	}
	for _, old := range c.Operations {
		if old.AwaitsNewAttempt() && op.Supersedes(&old) {
			old.State, old.Message, old.Remedy = model.OperationCancelled, "operation "+op.ID+" has replaced it", ""
			s.storeOperation(c, e, old)
		}
	}
	if n := firstToForget(c.Operations); n >= 0 && len(c.Operations) >= KeptOperations {
		c.Operations = slices.Concat(c.Operations[:n], c.Operations[n+1:])
	}
	c.OperationCount++
	c.Operations = append(slices.Clone(c.Operations), model.Operation{ID: op.ID})
	s.storeOperation(c, e, op)
	return Result{}
}

// firstToForget returns the index of the oldest ended operation of the least interesting kind;
// -1 if there is none. A script can send many requests, which must not push out a failure.
func firstToForget(list model.Operations) int {
	const mayBeFollowed = 5 // a command may not have read the results of the newest ones yet
	older := list[:max(0, len(list)-mayBeFollowed)]
	for _, isDispensable := range []func(model.Operation) bool{
		func(o model.Operation) bool { return !o.IsOpen() && o.Kind == model.MoveReplicas },
		func(o model.Operation) bool { return o.State == model.OperationCancelled }, // a probe can repeat an undrain
		func(o model.Operation) bool { return !o.IsOpen() && !o.AwaitsNewAttempt() },
	} {
		if n := slices.IndexFunc(older, isDispensable); n >= 0 {
			return n
		}
	}
	return slices.IndexFunc(list, func(o model.Operation) bool { return !o.IsOpen() })
}

// UpdateOperation replaces the version of an operation on which a decision was based.
type UpdateOperation struct{ model.OperationChange }

func (u *UpdateOperation) cluster() string { return u.Operation.Cluster }

func (u *UpdateOperation) change(s *State, c *Cluster, e entry) Result {
	op, old := u.Operation, c.Operations.Find(u.Operation.ID)
	switch {
	case old == nil || old.ID != op.ID:
		return refuse(RuleUnknown, "operation %q does not exist", op.ID)
	case old.Version != op.Version:
		return refuse(RuleStale, "operation %s has just changed; try again", op.ID)
	case op.IsOpen() && c.Operations.Conflict(&op) != nil:
		return refuse(RuleInUse, "operation %s uses the same server", c.Operations.Conflict(&op).ID)
	case u.Drain != nil && c.Intent != nil:
		return c.refuseRunning()
	case u.Drain != nil && (u.Drain.Server == c.Route.Writer || !c.knows(u.Drain.Server)):
		return refuse(RuleInUse, "%s is not a replica", u.Drain.Server)
	}
	if u.Top != nil {
		if res := s.replaceTop(c, e, u.Top); res.IsRefused() {
			return res
		}
	}
	if u.Drain != nil {
		c.setDowntime(c.Downtimes, *u.Drain)
	}
	if u.Undrain != "" {
		c.Downtimes = without(c.Downtimes, u.Undrain)
	}
	c.updateCloning(&op)
	s.storeOperation(c, e, op)
	if u.Forget != "" { // a server that is already in use stays
		(&Forget{Cluster: c.Name, Addr: u.Forget}).change(s, c, e)
	}
	return Result{}
}

// updateCloning records whether the policy may repeat the clone of a rejoin.
func (c *Cluster) updateCloning(op *model.Operation) {
	if x := c.Records.Of(op.Server).Cloning; x != nil && op.IsRejoin() {
		c.Records = c.Records.With(op.Server, func(r *model.Record) {
			r.Cloning = new(*x)
			r.Cloning.AwaitsOperator = x.IsOutdated || op.State == model.OperationFailed || op.State == model.OperationCancelled
		})
	}
}

// storeOperation replaces an operation, and adds an event for a new state or a finished server.
func (s *State) storeOperation(c *Cluster, e entry, op model.Operation) {
	c.Operations = slices.Clone(c.Operations)
	stored := c.Operations.Find(op.ID)
	old := *stored
	op.Version, op.ChangedAt, op.Progress = old.Version+1, e.at, model.Progress{}
	*stored = op
	if op.Kind == model.MoveReplicas { // each move has its own event
		s.recordMove(c, e, &old, &op)
		return
	}
	note := func(a topology.Addr, text, why string) {
		x := changed(event.OperationChanged, c.Name, a, e.by, "%s (operation %s) %s%s.", phrase.Capitalize(op.String()),
			op.ID, text, phrase.Colon(why))
		x.Title = phrase.Capitalize(op.String()) + " " + text
		x.Details = detailsOf(&op)
		s.note(e, x)
	}
	if t := old.Current(); t != nil && len(op.Tasks) > 1 && slices.ContainsFunc(op.Tasks, func(x model.Task) bool {
		return x.Server == t.Server && x.Phase == model.PhaseDone
	}) {
		note(t.Server, "has finished "+string(t.Server), "")
	}
	switch action := actionOn(&old, &op); {
	case e.by != "" && s.hasFullAudit() && (op.State != old.State || op.IsCancelling != old.IsCancelling):
		x := changed(event.OperationChanged, c.Name, op.Server, e.by, "%s %s (operation %s).", action, op.String(), op.ID)
		x.Title, x.Details = action+" "+op.String(), detailsOf(&op)
		s.note(e, s.withReason(x, phrase.When(old.State == "", "%s", op.Reason)))
	case op.State != old.State:
		verb := cmp.Or(map[model.OperationState]string{model.OperationFailed: "has", model.OperationSucceeded: "has",
			model.OperationExpired: "has"}[op.State], "is")
		note(op.Server, fmt.Sprintf("%s %s", verb, op.State), op.Message)
	}
	if !op.IsOpen() && op.State != old.State && s.hasFullAudit() {
		s.noteResult(&op)
	}
}

// pauseOperations pauses the operations that would change the primary, because another recovery
// has begun.
func (s *State) pauseOperations(c *Cluster, e entry) {
	for _, op := range c.Operations {
		changesPrimary := op.Kind == model.RollingRestart || op.Kind == model.ScheduledSwitchover
		isActive := op.IsOpen() && op.State != model.OperationPaused
		if changesPrimary && isActive && !c.Intent.Is(op.Switchover) {
			op.State, op.Message = model.OperationPaused, fmt.Sprintf("%s %s has paused it", c.Intent.Kind, c.Intent.ID)
			op.Remedy = fmt.Sprintf("when the cluster is healthy, run `remora operation resume %s`", op.ID)
			s.storeOperation(c, e, op)
		}
	}
}

// pauseScheduledBy keeps the operations of a revoked token from starting.
func (s *State) pauseScheduledBy(token string, e entry) {
	for _, name := range slices.Sorted(maps.Keys(s.Clusters)) {
		for _, op := range s.Clusters[name].Operations {
			if op.State != model.OperationScheduled || !op.IsByToken(token) {
				continue
			}
			op.State, op.Message = model.OperationPaused, fmt.Sprintf("its token %s was revoked", token)
			op.Remedy = fmt.Sprintf("if you still want it, run `remora operation resume %s`", op.ID)
			s.change(name, func(c *Cluster) Result {
				s.storeOperation(c, e, op)
				return Result{}
			})
		}
	}
}
