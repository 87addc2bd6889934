package promotion

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// writtenByPrimary returns the part of a set that the primary wrote. It is used for instances with
// errant transactions, because their newest transaction may be errant.
func writtenByPrimary(f *facts.Facts, set gtid.Set) facts.Position {
	if f.Primary == nil || f.Primary.State == nil {
		return f.Position(nil, gtid.Set{})
	}
	p := f.Position(f.Primary.State, facts.KeepOrigin(set, f.Primary.State))
	p.Decides, p.Linear = p.Set, false
	return p
}

// LostTransactions describes the transactions that the new primary lacks at the end of a recovery.
// Writes of the old primary after its last reading are unknown. With durability: async, this is
// reported as a possible loss. With semi_sync it is not, because no client knows these transactions
// to be committed.
func LostTransactions(c *failover.Case) []failover.LostPart {
	f := facts.FactsOf(c)
	if c.Intent == nil {
		return nil
	}
	to := f.Snapshot.Instance(c.Intent.To)
	if c.Intent.Positions {
		return lossWithoutGTID(f, c.Intent)
	}
	if to == nil || to.State == nil || c.Intent.Kind == failover.KindSwitchover && handedOver(f, to) {
		return nil
	}
	var lost []failover.LostPart
	for _, i := range f.Members() {
		if i.Addr == c.Intent.To || i.State == nil || i.State.ManagedBy != "" {
			continue
		}
		// A replica that was read later can have newer writes of the new primary. They are not lost.
		rest := facts.DropOrigin(i.State.MissingFrom(i.State.Received(), to.State.Executed), to.State)
		if rest.Empty() {
			continue
		}
		sentence := fmt.Sprintf("%s on %s (last seen %s) that %s does not have: %s", phrase.Count(rest.Count(),
			"transaction"), i.Addr, f.Ago(i.ReadAt), c.Intent.To, facts.ClipSet(rest))
		part := failover.LostPart{Message: sentence, Instance: i.Addr, Set: rest, Certainty: failover.LossEstimated}
		if i.Addr == c.Intent.From && f.Policy.Durability == policy.SemiSync && !c.Intent.Forced {
			part.Message, part.IsUnacknowledged = sentence+"; no replica had acknowledged any of these "+
				"transactions", true
		}
		lost = append(lost, part)
	}
	lost = append(lost, discardedTransactions(f, to)...)
	if x := facts.MayLackRowsOf(f, to.Addr, c.Intent.From); x != nil {
		lost = append(lost, failover.LostPart{Certainty: failover.LossPossible, Message: describeMissingRows(x)})
	}
	if unknown := unknownLoss(f, c.Intent); unknown.Message != "" {
		lost = append(lost, unknown)
	}
	return lost
}

func describeMissingRows(x *failover.Doubt) string {
	return fmt.Sprintf("%s may be missing more rows than the GTID sets show: %s", x.Instance, x.Reason)
}

// discardedTransactions names transactions that servers had received and have lost, and that
// neither the old nor the new primary is known to have.
func discardedTransactions(f *facts.Facts, to *topology.Instance) []failover.LostPart {
	from := f.Snapshot.State(f.Case.Intent.From)
	if from == nil {
		return nil
	}
	var lost []failover.LostPart
	for _, i := range f.Members() {
		if i.Addr == f.Case.Intent.From || i.State == nil || i.State.ManagedBy != "" {
			continue
		}
		if rest := facts.KeepOrigin(i.State.Lost,
			from).SubtractCertain(to.State.Executed.Union(from.Executed)); !rest.Empty() {
			lost = append(lost, failover.LostPart{Set: rest, Certainty: failover.LossEstimated, Message: fmt.Sprintf(
				"the new primary %s is missing %s that %s received and later lost: %s",
				to.Addr, phrase.Count(rest.Count(), "transaction"), i.Addr, facts.ClipSet(rest))})
		}
	}
	return lost
}

// MissingReplicas returns the replicas of the old primary that do not replicate from the new one at
// the end of a recovery.
func MissingReplicas(c *failover.Case, primary topology.Addr) []topology.Addr {
	f := facts.FactsOf(c)
	var left []topology.Addr
	for _, a := range c.Intent.Replicas {
		if i := f.Snapshot.Instance(a); a != primary && (!i.Fresh() || f.Snapshot.ChannelTo(i, primary) == nil) {
			left = append(left, a)
		}
	}
	return left
}

// LostDespiteRollback describes what may be lost although the old primary stays the primary: the
// commits that it had not flushed before a restart. What the replicas lack is no loss then.
func LostDespiteRollback(c *failover.Case) []failover.LostPart {
	in, from := c.Intent, c.Snapshot.Instance(c.Intent.From)
	if !from.Fresh() {
		return nil
	}
	if part := lossByRestart(facts.FactsOf(c), from, in); part.Message != "" {
		return []failover.LostPart{part}
	}
	return nil
}

// unknownLoss says which writes of the old primary are unknown, because they came after its last
// reading; empty if there are none.
func unknownLoss(f *facts.Facts, in *failover.Intent) failover.LostPart {
	from := f.Snapshot.Instance(in.From)
	switch {
	case f.Policy.Durability == policy.SemiSync && !in.Forced:
		return failover.LostPart{}
	case from == nil || from.State == nil:
		return failover.LostPart{Instance: in.From, Certainty: failover.LossPossible,
			Message: fmt.Sprintf("%s may have committed writes that no replica received; Remora has never read its status",
				in.From)}
	case !from.Fresh():
		return failover.LostPart{Instance: in.From, Certainty: failover.LossPossible,
			Message: fmt.Sprintf("%s was last seen %s before the %s started, and may have committed more writes after "+
				"that", in.From, phrase.Duration(max(0, in.At.Sub(from.ReadAt))), in.Kind)}
	}
	return lossByRestart(f, from, in)
}

// lossByRestart says that the old primary may have lost commits; empty if it has not.
func lossByRestart(f *facts.Facts, from *topology.Instance, in *failover.Intent) failover.LostPart {
	if facts.HasFailedAndReturned(f, from) && (in.WasUnsynced || from.State.MayLoseCommits) || !from.State.Lost.Empty() {
		return failover.LostPart{Certainty: failover.LossPossible, Message: fmt.Sprintf(
			"%s restarted and may have lost acknowledged transactions that were not flushed to disk", in.From)}
	}
	return failover.LostPart{}
}

// handedOver says that a switchover was complete: the old primary answers and has not restarted, or
// it was closed at its last reading and the new one has everything from it. Otherwise the failure
// of the old primary makes it a failover.
func handedOver(f *facts.Facts, to *topology.Instance) bool {
	from := f.Snapshot.Instance(f.Case.Intent.From)
	if from.Fresh() {
		return !facts.HasFailedAndReturned(f, from)
	}
	return from != nil && facts.IsFullyReadOnly(from.State) && to.State.Executed.Contains(from.State.Executed)
}

// final returns the position that the chosen candidate will have at its promotion.
func (ch *Choice) final() facts.Position {
	if ch.Donor != nil {
		return ch.Best.received.With(ch.Donor.received)
	}
	return ch.Best.received
}

// wouldLose finds the transactions of other replicas that the chosen candidate will not have.
func (ch *Choice) wouldLose() {
	for _, x := range ch.All {
		if x.foreign() {
			continue
		}
		if gone := ch.final().Missing(writtenByPrimary(ch.Facts, x.St.Lost)); !gone.Empty() {
			ch.lost = append(ch.lost, fmt.Sprintf("%s will be missing %s that %s received and later lost: %s",
				ch.Best.Addr(), gone.Amount(), x.Addr(), gone))
			ch.Missing, ch.Unread = ch.Missing.Union(gone.Set), ch.PrimaryAddr
		}
		if x == ch.Best {
			continue
		}
		rest := ch.final().Missing(x.received)
		if !x.errant.Empty() {
			rest = ch.final().Missing(writtenByPrimary(ch.Facts, ch.ReceivedFromPrimary(x.Inst)))
		}
		if !rest.Empty() {
			ch.lost = append(ch.lost, fmt.Sprintf("%s will be missing %s that %s (last seen %s) received: %s",
				ch.Best.Addr(), rest.Amount(), x.Addr(), ch.Ago(x.Inst.ReadAt), rest))
			ch.Missing = ch.Missing.Union(rest.Set)
			if !x.Inst.Fresh() {
				ch.Unread = x.Addr()
			}
		}
	}
}

// ExpectedLoss describes the known loss, and the transactions that only the old primary has, as far
// as they are known.
func (ch *Choice) ExpectedLoss() []string {
	loss := slices.Clone(ch.lost)
	if lacks := facts.DescribeMissingDatabases(ch.Facts, ch.Best.Addr()); lacks != "" {
		loss = append(loss, lacks)
	}
	if ch.Primary == nil || ch.Primary.State == nil {
		return append(loss, fmt.Sprintf("Remora does not know which writes primary %s committed, because it never read the "+
			"primary's status", ch.PrimaryAddr))
	}
	if x := facts.MayLackRowsOf(ch.Facts, ch.Best.Addr(), ch.PrimaryAddr); x != nil {
		loss = append(loss, describeMissingRows(x))
	}
	st := ch.Primary.State
	if rest := ch.final().Missing(ch.Position(st, st.Executed)); !rest.Empty() {
		loss = append(loss, fmt.Sprintf("%s has not received %s that primary %s (last seen %s) executed: %s",
			ch.Best.Addr(), rest.Amount(), ch.PrimaryAddr, ch.Ago(ch.Primary.ReadAt), rest))
	}
	switch {
	case ch.Primary.Fresh():
		loss = append(loss,
			fmt.Sprintf("primary %s may commit more writes until all proxies are fenced, and %s may not receive them",
				ch.PrimaryAddr, ch.Best.Addr()))
	default:
		loss = append(loss, fmt.Sprintf("primary %s may have committed more writes since Remora last read its status %s "+
			"ago", ch.PrimaryAddr, phrase.Duration(ch.Snapshot.TakenAt.Sub(ch.Primary.ReadAt))))
	}
	return loss
}
