// Package history records the outages of a primary that no failover ends, and counts recoveries.
package history

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/hookrun"
)

// Consensus is this node's part of Raft.
type Consensus interface{ State() *ledger.State }

// Outages records in the history when the primary was dead or did not commit, and no failover
// replaced it.
type Outages struct {
	Cluster  string
	Log      *slog.Logger
	Proposer consensus.Proposer
	Raft     Consensus

	open *ledger.Decline // the current outage; nil if there is none
	run  string          // of the primary, before that outage
	// wasDead is true if the cause of the current outage is a dead primary.
	wasDead bool
	// suppressed is true if the history has the failover that a pause suppresses now.
	suppressed bool
}

// Note follows the state of the primary. It commits an outage when clients can write again.
func (o *Outages) Note(ctx context.Context, c *assess.Cluster, v *model.Examination) {
	o.noteSuppressed(ctx, c, v)
	in, why := decision.OutageOf(c, v)
	isDead := v.State == model.StateWriterDown
	switch {
	case c.Intent != nil, o.open != nil && o.open.Intent.From != c.Snapshot.Route.Writer:
		o.open = nil // the history will contain the recovery
	case in != nil && o.open == nil:
		o.open, o.wasDead = &ledger.Decline{Intent: *in, Error: why}, isDead
		o.run = ""
		if c.Primary.WasRead() {
			o.run = c.Primary.BootID()
		}
	case in != nil && o.keepsCause(in, isDead):
	case in != nil: // the first finding of a new leader may be incomplete
		in.At, in.LastWritable = o.open.Intent.At, o.open.Intent.LastWritable
		in.IsUnconfirmed = in.IsUnconfirmed && o.open.Intent.IsUnconfirmed
		o.open, o.wasDead = &ledger.Decline{Intent: *in, Error: why}, isDead
	case o.open != nil && haveWritesReturned(c, v) && !decision.CommitsWaitSince(c, o.open.Intent.LastBlocked):
		if lost := c.MissingHistory(); !lost.Empty() {
			o.open.Lost = []model.LostPart{{Set: lost, Precision: model.LossEstimated, Message: fmt.Sprintf(
				"%s returned with older data, without %s", c.PrimaryAddr, assess.ClipSet(lost))}}
		}
		o.open.Intent.IsUnconfirmed = o.open.Intent.IsUnconfirmed && !c.Primary.RestartedSince(o.run)
		if !hookrun.IsRepeated(c.Input, &o.open.Intent) { // otherwise the history has the failover that a hook stopped
			o.Record(ctx, c.Input, o.open)
		}
		o.open = nil
	}
	if in != nil && o.open != nil {
		o.open.Intent.LastBlocked = c.Snapshot.TakenAt
	}
	if o.open == nil && haveWritesReturned(c, v) {
		o.noteTimeWithoutLeader(ctx, c)
	}
}

// noteTimeWithoutLeader records an outage that the sidecars report, unless a record has ended since
// it began.
func (o *Outages) noteTimeWithoutLeader(ctx context.Context, c *assess.Cluster) {
	in, why := decision.OutageWithoutLeader(c)
	if in == nil {
		return
	}
	isLater := func(r model.Recovery) bool { return !r.EndedAt.Before(in.At) }
	if !slices.ContainsFunc(o.Raft.State().Clusters[o.Cluster].Recoveries, isLater) {
		o.Record(ctx, c.Input, &ledger.Decline{Intent: *in, Error: why})
	}
}

// Record commits an outage. If the last one ended shortly before, both become one entry. Otherwise
// a server that crashes again and again would remove older recoveries from the history.
func (o *Outages) Record(ctx context.Context, c *model.Input, cmd *ledger.Decline) {
	if last := o.lastOf(&cmd.Intent); last != nil && len(cmd.Lost) == 0 && repeats(&cmd.Intent, last) {
		cmd.Intent.IsUnconfirmed = cmd.Intent.IsUnconfirmed && last.Intent.IsUnconfirmed
		cmd.Replaces, cmd.Intent.LastWritable = last.Intent.ID, last.Intent.LastWritable
		if !last.Intent.LastWritable.IsZero() { // a lower bound must not contain the time between the two
			cmd.Intent.At = last.Intent.At
		} else if blockedFor(&last.Intent) > blockedFor(&cmd.Intent) {
			cmd.Intent.At, cmd.Intent.LastBlocked = last.Intent.At, last.Intent.LastBlocked
		}
	}
	cmd.Intent.ID = c.NextID
	if _, err := o.Proposer.Commit(ctx, ledger.Command{Decline: cmd}); err != nil {
		o.Log.Warn("outage not recorded", "primary", cmd.Intent.From, "error", err)
	}
}

// blockedFor returns for how long writes were certainly impossible.
func blockedFor(in *model.Intent) time.Duration { return in.LastBlocked.Sub(in.At) }

// repeats reports whether an outage follows a recorded one with the same cause, which has lost
// nothing.
func repeats(in *model.Intent, last *model.Recovery) bool {
	return in.Code == last.Intent.Code && in.At.Sub(last.EndedAt) < hookrun.DetectAgain && len(last.Lost) == 0
}

// keepsCause reports whether the cause of the current outage says more than a later one. A possible
// loss of commits says most, and a death comes next: a primary that returns looks unreachable, full
// or read-only for a moment.
func (o *Outages) keepsCause(later *model.Intent, isDead bool) bool {
	switch earlier := o.open.Intent.Code; {
	case later.Code == model.CodeRestartedUnsynced:
		return false
	case earlier == model.CodeRestartedUnsynced, o.wasDead && !isDead:
		return true
	default:
		return later.Code == "" && earlier != ""
	}
}

// lastOf returns the newest record of the same kind and primary. It ignores the other records of
// outages, and returns nil if there was a recovery since.
func (o *Outages) lastOf(in *model.Intent) *model.Recovery {
	list := o.Raft.State().Clusters[o.Cluster].Recoveries
	for i := len(list) - 1; i >= 0; i-- {
		switch r := &list[i]; {
		case r.Intent.Kind == in.Kind && r.Intent.From == in.From:
			return r
		case r.Intent.Kind != model.KindOutage && r.Intent.Kind != model.KindSuppressed:
			return nil
		}
	}
	return nil
}

// noteSuppressed records once for each outage which failover Remora would have started.
func (o *Outages) noteSuppressed(ctx context.Context, c *assess.Cluster, v *model.Examination) {
	in, why := decision.SuppressedIn(c, v)
	if in == nil {
		o.suppressed = o.suppressed && v.State == model.StateWriterDown
		return
	}
	if o.suppressed {
		return
	}
	cmd := &ledger.Decline{Intent: *in, Error: why}
	cmd.Intent.ID = c.NextID
	if last := o.lastOf(in); last != nil && in.At.Sub(last.EndedAt) < hookrun.DetectAgain {
		cmd.Replaces = last.Intent.ID // the same outage under another leader, or a server that crashes again and again
	}
	_, err := o.Proposer.Commit(ctx, ledger.Command{Decline: cmd})
	o.suppressed = err == nil
	if err != nil {
		o.Log.Warn("suppressed failover not recorded", "primary", in.From, "error", err)
		return
	}
	o.Log.Warn("failover suppressed", "from", in.From, "to", in.To, "reason", why)
}

func haveWritesReturned(c *assess.Cluster, v *model.Examination) bool {
	if v.Writes.Possible == model.WritesElsewhere {
		return true
	}
	return v.State.EndsOutage() && c.Snapshot.Server(c.Snapshot.Route.Writer).Fresh()
}
