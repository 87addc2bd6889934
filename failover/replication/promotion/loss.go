package promotion

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// final returns the position that the chosen candidate will have at its promotion.
func (ch *Choice) final() assess.History {
	if ch.Donor != nil {
		return ch.Best.Progress().With(ch.Donor.Progress())
	}
	return ch.Best.Progress()
}

// wouldLose finds the transactions of other replicas that the chosen candidate will not have.
func (ch *Choice) wouldLose() {
	for _, x := range ch.All {
		if x.foreign() {
			continue
		}
		if gone := ch.final().Missing(x.Discarded()); !gone.Empty() {
			ch.lost = append(ch.lost, fmt.Sprintf("%s will be missing %s that %s received and later lost: %s",
				ch.Best.Addr, gone.Amount(), x.Addr, gone))
			ch.Missing, ch.Unread = ch.Missing.Union(gone.Set()), ch.PrimaryAddr
		}
		if x == ch.Best {
			continue
		}
		if rest := ch.final().Missing(x.Holds()); !rest.Empty() {
			ch.lost = append(ch.lost, fmt.Sprintf("%s will be missing %s that %s (last seen %s) received: %s",
				ch.Best.Addr, rest.Amount(), x.Addr, ch.Ago(x.ReadAt), rest))
			ch.Missing = ch.Missing.Union(rest.Set())
			if !x.Fresh() {
				ch.Unread = x.Addr
			} else if x.Record.Held.Applier {
				ch.stopped = x.Addr
			}
		}
	}
}

// ExpectedLoss describes what a failover with an exposure would lose. Without its guarantee, this
// includes the transactions that only the old primary has, as far as they are known.
func (ch *Choice) ExpectedLoss(e assess.Exposure) []string {
	loss := slices.Concat(ch.lost, e.Doubts)
	if e.Guarantee.Holds {
		return loss
	}
	if !ch.Primary.WasRead() {
		return append(loss, fmt.Sprintf("Remora does not know which writes primary %s committed, because it never read the "+
			"primary's status", ch.PrimaryAddr))
	}
	if rest := ch.final().Missing(ch.Primary.Executed); !rest.Empty() {
		loss = append(loss, fmt.Sprintf("%s has not received %s that primary %s (last seen %s) executed: %s",
			ch.Best.Addr, rest.Amount(), ch.PrimaryAddr, ch.Ago(ch.Primary.ReadAt), rest))
	}
	switch {
	case ch.Primary.Fresh():
		loss = append(loss,
			fmt.Sprintf("primary %s may commit more writes until all proxies are fenced, and %s may not receive them",
				ch.PrimaryAddr, ch.Best.Addr))
	default:
		loss = append(loss, fmt.Sprintf("primary %s may have committed more writes since Remora last read its status %s ago",
			ch.PrimaryAddr, phrase.Duration(ch.Snapshot.TakenAt.Sub(ch.Primary.ReadAt))))
	}
	return loss
}
