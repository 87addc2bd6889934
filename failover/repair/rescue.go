package repair

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// extraTransactions are those that a read-only instance has and the primary will never get: the
// errant ones of a replica, or everything beyond the primary for an instance that does not follow
// it. Empty if unknown.
func extraTransactions(f *facts.Facts, i *topology.Instance) gtid.Set {
	switch {
	case !f.Primary.Fresh() || !i.Fresh() || i.Addr == f.PrimaryAddr || i.State.Writable() || i.State.ManagedBy != "":
		return gtid.Set{}
	case f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr):
		return f.Errant(i)
	default:
		return f.Primary.State.Extra(i.State)
	}
}

// savings are the files in which a set of transactions was saved, and the transactions that are in
// none of them.
type savings struct {
	files []*failover.Rescued
	// unsafe are the transactions without a complete file, and untried those without any file.
	unsafe, untried gtid.Set
}

// savingsOf searches the saved files for a set of transactions: complete files first, then newer
// ones.
func savingsOf(f *facts.Facts, a topology.Addr, set gtid.Set) savings {
	s := savings{unsafe: set, untried: set}
	for _, whole := range []bool{true, false} {
		for n := len(f.Case.Rescued) - 1; n >= 0; n-- {
			r := &f.Case.Rescued[n]
			if r.Instance != a || r.Obsolete || r.IsComplete() != whole || s.untried.Intersect(r.Set).Empty() {
				continue
			}
			s.files, s.untried = append(s.files, r), s.untried.Subtract(r.Set)
			if whole {
				s.unsafe = s.unsafe.Subtract(r.Set)
			}
		}
	}
	return s
}

// savedBetween are the transactions of an instance that were completely saved at that time. The
// primary was in service, so it lacked them.
func savedBetween(f *facts.Facts, a topology.Addr, since, then time.Time) gtid.Set {
	var set gtid.Set
	for i := range f.Case.Rescued {
		if r := &f.Case.Rescued[i]; r.Instance == a && !r.Obsolete && r.IsComplete() && r.At.After(since) &&
			r.At.Before(then) {
			set = set.Union(r.Set)
		}
	}
	return set
}

// String lists the files: "saved as SQL in FILE on NODE and saved as SQL in …".
func (s savings) String() string {
	return xslices.Join(s.files, " and ", (*failover.Rescued).String)
}

// isSaved says that a set of transactions was completely saved, so that the instance may lose them.
func isSaved(f *facts.Facts, a topology.Addr, set gtid.Set) bool {
	return savingsOf(f, a, set).unsafe.Empty()
}

// IsHarmless says that the binary log has proved that a set of transactions changes no data of
// users.
func IsHarmless(f *facts.Facts, a topology.Addr, set gtid.Set) bool {
	s := savingsOf(f, a, set)
	return !set.Empty() && s.unsafe.Empty() && !slices.ContainsFunc(s.files, func(r *failover.Rescued) bool {
		return !r.IsHarmless()
	})
}

// LackingErrant lists the instances that may never receive the errant transactions of a replica if
// that replica is promoted. MariaDB sends only what follows the position of a replica in each
// domain. After the next write of the new primary, no GTID shows the gap any more. A policy that
// tolerates errant transactions has accepted such differences.
func LackingErrant(c *failover.Case, candidate topology.Addr) (list []topology.Addr) {
	f := facts.FactsOf(c)
	to := f.Snapshot.Instance(candidate)
	errant := f.Errant(to)
	if c.Request != nil && c.Request.Force || c.Intent != nil && c.Intent.Forced {
		errant = errant.Union(savedErrant(f, to))
	}
	if errant.Empty() || f.Policy.ToleratesErrant() || IsHarmless(f, candidate, errant) ||
		to.State.Writable() && !to.State.IsReplica() || // it is promoted, so these can be the writes of clients
		!errant.SharesDomain(facts.DropOrigin(to.State.Received(), to.State)) {
		return nil
	}
	for _, i := range f.Members() {
		if !i.State.Received().Contains(errant) {
			list = append(list, i.Addr)
		}
	}
	return list
}

// savedErrant returns the own transactions of a replica that were saved under the current primary,
// and that the replica still has. GTIDs do not show them if strict mode was enabled again after
// later transactions, or if there is no reading of the primary. An operator may have repaired the
// rows since, so this justifies neither a refusal nor a discard.
func savedErrant(f *facts.Facts, i *topology.Instance) gtid.Set {
	if i == nil || i.State == nil {
		return gtid.Set{}
	}
	saved := savedBetween(f, i.Addr, f.Snapshot.Route.Began(), f.Snapshot.TakenAt).Intersect(i.State.Executed)
	return facts.KeepOrigin(saved, i.State).Subtract(f.Snapshot.State(f.PrimaryAddr).Received())
}

func (s savings) hasHeartbeats() bool {
	return slices.ContainsFunc(s.files, func(r *failover.Rescued) bool { return r.Heartbeats > 0 })
}

// discardHarmless reverts the extra transactions of an old primary if they change no data of users,
// so that it can rejoin. Usually they are heartbeats that no replica has received.
func discardHarmless(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	extra := extraTransactions(f, i)
	if f.Policy.Rejoin == policy.RejoinManual || i.State.IsReplica() || !facts.IsFullyReadOnly(i.State) ||
		f.Downtime(i.Addr) != nil || !f.UsesGTID || len(f.ReplicasOf(i.Addr)) > 0 || !IsHarmless(f, i.Addr, extra) {
		return failover.Step{}, false
	}
	return failover.Step{
		Act: failover.Discard, Target: i.Addr, Until: f.Whole(i, extra), Wait: policy.Duration(failover.Discard.Info().Limit),
		Reason: fmt.Sprintf("%s has %s that primary %s does not have (%s); the revert changes no user data", i.Addr,
			phrase.Count(extra.Count(), "transaction"), f.PrimaryAddr, facts.ClipSet(extra)),
	}, true
}

// ObsoleteRescues returns the files of transactions that their instance no longer has, for example
// after a discard. These files say nothing about later transactions with the same GTIDs.
func ObsoleteRescues(c *failover.Case) (files []string) {
	for n := range c.Rescued {
		r := &c.Rescued[n]
		if i := c.Snapshot.Instance(r.Instance); !r.Obsolete && i.Fresh() && i.ReadAt.After(r.At) &&
			!i.State.Executed.Contains(r.Set.Ends()) {
			files = append(files, r.File)
		}
	}
	return files
}

// DescribeSavedTransactions says whether the extra transactions of an instance are saved.
func DescribeSavedTransactions(f *facts.Facts, i *topology.Instance, set gtid.Set) string {
	s, subject := savingsOf(f, i.Addr, set), "these transactions are "
	if set.Count() == 1 {
		subject = "this transaction is "
	}
	switch {
	case s.untried.Empty():
		return subject + s.String()
	case len(s.files) > 0:
		return fmt.Sprintf("transactions %s are %s; the other transactions are %s", facts.ClipSet(s.untried),
			whyUnsaved(f, i), s)
	default:
		return subject + whyUnsaved(f, i)
	}
}

func whyUnsaved(f *facts.Facts, i *topology.Instance) string {
	if !f.Policy.Repair.SaveErrant {
		return "not saved, because repair.save_errant is disabled in the policy"
	}
	step, wanted := saveExtra(f, i)
	if t := facts.LastTry(f, step); wanted && t != nil && t.Error != "" {
		return "not saved: " + t.Error
	}
	return "not saved yet"
}

// saveExtra returns the step that saves the extra transactions of an instance. Each is saved only
// once.
func saveExtra(f *facts.Facts, i *topology.Instance) (failover.Step, bool) {
	set := savingsOf(f, i.Addr, extraTransactions(f, i)).untried
	if !f.Policy.Repair.SaveErrant || set.Empty() {
		return failover.Step{}, false
	}
	return saveStep(f, i, set), true
}

func saveStep(f *facts.Facts, i *topology.Instance, set gtid.Set) failover.Step {
	return failover.Step{
		Act: failover.SaveErrant, Target: i.Addr, Until: f.Whole(i, set),
		Wait: policy.Duration(failover.SaveErrant.Info().Limit),
		Reason: fmt.Sprintf("%s has %s that primary %s does not have: %s", i.Addr, phrase.Count(set.Count(), "transaction"),
			f.PrimaryAddr,
			facts.ClipSet(set)),
	}
}

// Comparisons returns what Remora has found on old primaries that have returned, as soon as it has
// tried to save their extra transactions.
func Comparisons(f *facts.Facts) (list []failover.Comparison) {
	for _, i := range f.Members() {
		h := f.Record(i.Addr).Handover
		if h == nil || !h.AwaitsComparison || f.Case.Intent != nil || !f.Primary.Fresh() || !i.Fresh() ||
			!facts.IsFullyReadOnly(i.State) || f.UnfinishedClone(i.Addr) != nil {
			continue
		}
		x := failover.Comparison{Recovery: h.Recovery, Instance: i.Addr, IsComplete: hasWholeHistory(f, i)}
		for _, r := range f.Case.Rescued {
			if r.Instance == i.Addr && !r.IsCopy && !r.At.Before(h.EndedAt) {
				x.Extra, x.Lost = x.Extra.Union(r.Set), append(x.Lost, savedPart(r)...)
			}
		}
		unsaved := extraTransactions(f, i).Subtract(x.Extra)
		if !unsaved.Empty() && f.Policy.Repair.SaveErrant {
			continue
		}
		if x.Extra = x.Extra.Union(unsaved); !unsaved.Empty() {
			x.Lost = append(x.Lost, failover.LostPart{Set: unsaved, Certainty: failover.LossEstimated,
				Message: fmt.Sprintf("%s of %s are not on the primary", facts.ClipSet(unsaved), i.Addr)})
		}
		list = append(list, x)
	}
	return list
}

// savedPart returns the loss that a file shows, if any.
func savedPart(r failover.Rescued) []failover.LostPart {
	part := failover.LostPart{Set: r.Data, Certainty: failover.LossExact,
		Message: fmt.Sprintf("%s of %s were %s", facts.ClipSet(r.Set), r.Instance, r)}
	switch {
	case r.IsHarmless():
		return nil
	case !r.IsComplete() || r.Data.Empty():
		part.Set, part.Certainty = r.Set, failover.LossEstimated
	}
	return []failover.LostPart{part}
}

// hasWholeHistory says that the GTID set of an old primary shows everything that it has committed.
// It does not after a crash without synced commits, or after its data were replaced.
func hasWholeHistory(f *facts.Facts, i *topology.Instance) bool {
	st := i.State
	return i != f.Primary && st.GTIDMode == "ON" && !wasUnsynced(f, i) && st.Lost.Empty() && !st.IsReplica() &&
		!st.Executed.Empty() && st.Executed.Contains(i.Identity.History) && len(f.Record(i.Addr).Doubts) == 0 &&
		facts.KeepOrigin(st.Executed.Subtract(i.Identity.History), f.Primary.State).Empty()
}
