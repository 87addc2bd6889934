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

// refuseLoss guarantees durability: semi_sync, which means that no acknowledged transaction is
// lost. Each commit was acknowledged by WaitCount replicas. So of n replicas that may have
// acknowledged, n-WaitCount+1 must be readable: then one of them has every acknowledged
// transaction. And no received transaction may be left behind.
//
// A replica acknowledges what is in its relay log, and a restart may discard that. So after a
// restart, a position counts only together with what the primary had executed later: see
// [mayHaveRestarted] and [choice.lacking].
//
// The check is repeated until the new primary accepts writes, because a replica that alone has some
// transactions may die or restart after the recovery has started. Only the semi-sync state of the
// primary is not checked again: closing the primary may have disabled its semi-sync.
func (ch *Choice) refuseLoss() {
	if ch.Request.Forced {
		return
	}
	if ch.Policy.Durability != policy.SemiSync {
		ch.awaitMore()
		return
	}
	refuse := func(sentence, change string) {
		ch.Refusals = append(ch.Refusals, failover.Refusal{Rule: "durability", Subject: ch.Best.Addr(), Overridable: true,
			Message: sentence, Remedy: change})
	}
	lost := ch.lost
	if ch.Policy.GTID == policy.GTIDDeclarative {
		lost = nil // reported, but no reason for a refusal
	}
	start := fmt.Sprintf("start primary %s, or force it", ch.PrimaryAddr)
	if ch.Request.Open {
		start = fmt.Sprintf("start primary %s; only a server rule with ignore: true accepts the loss of its transactions",
			ch.PrimaryAddr)
	}
	change := changeOf(ch.Request)
	if ch.Unread == ch.PrimaryAddr { // a relay log is lost, and only the primary has it all
		change = start
	}
	for _, sentence := range lost {
		refuse("acknowledged transactions may be lost: "+sentence, change)
	}
	if words := ch.lacking(); words != "" && !ch.Request.Open {
		refuse("acknowledged transactions may be lost: "+words, start)
	}
	if words := mayHaveReleasedCommits(ch.Facts); words != "" && !ch.Request.Open {
		refuse("acknowledged transactions may be lost: "+words, start)
	}
	ch.refuseUnsure(refuse, start)
}

// lacksOnlyUnacknowledged says that the best candidate will have what the primary had when its
// commits began to wait for the present replicas. Later transactions that none of them has were
// never acknowledged, however large they are. It is false if a replica may have lost something
// since, or if no commit was waiting.
func (ch *Choice) lacksOnlyUnacknowledged() bool {
	st := ch.Primary.State
	since := ch.Primary.ReadAt.Add(-st.GuardedFor.D())
	return st.GuardedFor > 0 && ch.final().Covers(ch.Position(st, st.Unguarded)) &&
		st.SemiSync.Waiting > 0 && st.SemiSync.WaitPoint == failover.AfterSync &&
		!slices.ContainsFunc(ch.All, func(x *Candidate) bool {
			return x.direct && (!x.Inst.Fresh() || !x.St.Lost.Empty() || !x.St.StartedBefore(since, x.Inst.ReadAt))
		})
}

// refuseUnsure refuses if too few semi-sync replicas certainly have everything that they
// acknowledged.
func (ch *Choice) refuseUnsure(refuse func(sentence, change string), start string) {
	v := ch.mayHaveAcknowledged()
	if words := UnknownReplicas(ch.Facts, len(v.read), v.all()); words != "" && !ch.Request.Open {
		refuse(words, RegisterReplica+"; or force it")
	}
	need := v.all() - requiredAcknowledgements(ch.Facts) + 1
	if v.all() == len(v.read) || len(v.read) >= need {
		return
	}
	if len(v.unread) > 0 {
		ch.Unread = v.unread[0]
		refuse(fmt.Sprintf("%s may hold acknowledged transactions that nobody else has and cannot be read: "+
			"%d of %d semi-sync replicas are readable, %d are necessary",
			topology.JoinAddrs(v.unread), len(v.read), v.all(), need), changeOf(ch.Request))
	}
	if len(v.unapplied) > 0 {
		ch.Unread = v.unapplied[0]
		refuse(fmt.Sprintf("acknowledged transactions may be lost: without GTID positioning "+
			"the content of the relay log of %s is unknown until it is applied", topology.JoinAddrs(v.unapplied)),
			"wait, start its SQL thread if it is stopped, or force it")
	}
	if len(v.restarted) > 0 {
		ch.Unread = ch.PrimaryAddr
		refuse(fmt.Sprintf("acknowledged transactions may be lost: %s restarted after primary %s was last read (%s) "+
			"or just before, and a restart may discard the relay log: "+
			"%d of %d semi-sync replicas ran without a restart, %d are necessary",
			topology.JoinAddrs(v.restarted), ch.PrimaryAddr, ch.Ago(primaryReadAt(ch.Facts)), len(v.read), v.all(), need), start)
	}
}

// lacking says which transactions that clients may know of the best candidate lacks, by the last
// reading of the primary; empty: none. With semi-sync, MariaDB logs a transaction before it is
// acknowledged, so the newest ones do not count there.
func (ch *Choice) lacking() string {
	if ch.Primary == nil || ch.Primary.State == nil || ch.Policy.GTID == policy.GTIDDeclarative {
		return ""
	}
	st, ref := ch.Primary.State, ch.Reference()
	waits := ref != nil && ref.SemiSync.SourceEnabled && ref.SemiSync.SourceActive
	if !ch.UsesGTID {
		return phrase.When(ref != nil && !waits, "semi-sync was off on primary %s when it was last read, %s, "+
			"and without GTID it is unknown what it had executed", ch.PrimaryAddr, ch.Ago(ch.Primary.ReadAt))
	}
	// Two servers are never read at the same instant: a living primary continues, and
	// sends what it executes.
	if ch.Primary.Fresh() && waits && ch.Receives(ch.Best.Inst, ch.PrimaryAddr) {
		return ""
	}
	told := st.Received()
	if waits && st.Flavor == "mariadb" || ch.Primary.Fresh() {
		told = st.ReceivedEarlier()
	}
	known := ch.Position(st, told)
	if ch.final().Covers(known) || ch.lacksOnlyUnacknowledged() {
		return ""
	}
	rest := ch.final().Missing(known)
	words := fmt.Sprintf("%s lacks %s that primary %s had executed when it was last read, %s: %s",
		ch.Best.Addr(), rest.Amount(), ch.PrimaryAddr, ch.Ago(ch.Primary.ReadAt), rest)
	if ref != nil && !waits {
		words += "; semi-sync was off there"
	}
	return words
}

// mayHaveAcknowledged sorts the semi-sync replicas. If the last reading of the primary is newer
// than those of the unreadable replicas, and counts no more semi-sync replicas than are readable
// now, only the readable ones matter. A replica that was read after it had left the primary for the
// open intent counts as readable, because it received nothing more. So does one that follows the
// target already.
func (ch *Choice) mayHaveAcknowledged() semiSyncReplicas {
	var v semiSyncReplicas
	ref := ch.Reference()
	accounted, complete := ref != nil, ch.hasAll()
	for _, x := range ch.All {
		switch {
		case x.Inst.State == nil:
			v.unread = append(v.unread, x.Addr()) // no reporting sidecar has ever read it, so it may be a semi-sync replica
		case !x.direct && !movedAway(ch.Facts, x.Inst, complete):
		case mayHaveRestarted(ch.Facts, x.Inst, complete): // its semi-sync may have been on before
			v.restarted = append(v.restarted, x.Addr())
			accounted = wasDetached(ch.Facts, accounted && complete, ref, x.Addr())
		case !x.St.SemiSync.ReplicaEnabled:
		case ch.UnfinishedClone(x.Addr()) != nil: // what it acknowledged before is gone with its data
			v.unread = append(v.unread, x.Addr())
			accounted = accounted && ch.Primary.ReadAt.After(ch.UnfinishedClone(x.Addr()).Since)
		case x != ch.Best && unapplied(ch.Facts, x.St):
			v.unapplied, accounted = append(v.unapplied, x.Addr()), false
		case x.Inst.Fresh() || facts.HasLeft(ch.Facts, x.Inst):
			v.read = append(v.read, x.Addr())
		default:
			v.unread = append(v.unread, x.Addr())
			accounted = accounted && ch.Primary.ReadAt.After(x.Inst.ReadAt)
		}
	}
	return v.without(accounted, ref)
}

// hasAll says that the best candidate will have all that the primary had logged at its last
// reading, acknowledged or not.
func (ch *Choice) hasAll() bool {
	return ch.Primary != nil && ch.Primary.State != nil &&
		ch.final().Covers(ch.Position(ch.Primary.State, ch.Primary.State.Received()))
}

// awaitMore gives other servers time to return if the best candidate has just started and lacks
// transactions that they have. That happens after a power failure: the first server that boots need
// not have the newest data. With durability: async, Remora waits for nobody if the best candidate
// kept running.
func (ch *Choice) awaitMore() {
	started := ch.Best.Inst.ReadAt.Add(-ch.Best.St.Uptime.D())
	left := started.Add(ch.Policy.Lag.Wait.D()).Sub(ch.Snapshot.TakenAt)
	if ch.Policy.GTID == policy.GTIDDeclarative || left <= 0 {
		return
	}
	for _, i := range ch.Members() {
		if i.Fresh() || i.State == nil || i.State.ManagedBy != "" || ch.UnfinishedClone(i.Addr) != nil ||
			i.Addr != ch.PrimaryAddr && !ch.Related(i.Addr) || !started.After(i.ReadAt) {
			continue
		}
		had := ch.Position(i.State, i.State.Received())
		if !ch.Errant(i).Empty() {
			had = writtenByPrimary(ch.Facts, i.State.Received())
		}
		rest := ch.final().Missing(had)
		if rest.Empty() || ch.final().Covers(had) {
			continue
		}
		ch.Wait = true
		ch.Refusals = append(ch.Refusals, failover.Refusal{
			Rule: "known_loss", Subject: i.Addr, Overridable: true,
			Message: fmt.Sprintf("%s has just started and lacks %s that %s had (read %s); "+
				"Remora waits for %s for another %s: %s",
				ch.Best.Addr(), rest.Amount(), i.Addr, ch.Ago(i.ReadAt), i.Addr, phrase.Duration(left), rest),
			Remedy: fmt.Sprintf("start %s, wait, or force it", i.Addr),
		})
	}
}

// Choice is the new primary with its donor and the expected loss, or the reasons why no instance
// can become the primary.
type Choice struct {
	*selection
	Best     *Candidate         // nil if no candidate is fit
	Donor    *Candidate         // has received more than best, but is not fit itself; nil if there is none
	lost     []string           // what would be lost, in sentences
	Missing  gtid.Set           // the same as a set
	Unread   topology.Addr      // the instance that must be readable to know or fetch them; empty: none
	Refusals []failover.Refusal // why best is not promoted
	Wait     bool               // this can change without an operator
}

// Ok says that the best may be promoted.
func (ch *Choice) Ok() bool { return ch.Best != nil && len(ch.Refusals) == 0 }

// Choose ranks the candidates and picks one.
//
// No received transaction may be lost, even if it is only in a relay log. A candidate that has
// received less can fetch the rest from a donor. So this does not prevent its promotion. Received
// transactions form a partial order: if two candidates each have what the other lacks, there is no
// best one, and Remora refuses instead of ranking them.
//
// In a switchover the primary is alive, and all replicas catch up.
func Choose(f *facts.Facts, q Criteria) Choice {
	s := newSelection(f, q)
	ch := Choice{selection: s}
	sources := s.DataSources()
	if q.Kind != failover.KindSwitchover {
		s.findDonors(sources)
	}
	for _, x := range s.All {
		x.Refusals = append(x.Refusals, s.refusals(x, outdatedness)...)
	}
	ch.judgeLag()
	s.judgeUsability()
	slices.SortStableFunc(s.All, s.ranking())
	for _, x := range s.All {
		if s.Eligible(x) {
			ch.Best = x
			break
		}
	}
	if ch.Best == nil {
		ch.refuseNobody()
		return ch
	}
	ch.weigh(sources)
	return ch
}

// weigh finds the donor of the best candidate, and the transactions that would be lost.
func (ch *Choice) weigh(sources []*Candidate) {
	if ch.Request.Kind != failover.KindFailover {
		return
	}
	ch.refuseDivergent(sources)
	ch.Donor = ch.Best.donor
	ch.wouldLose()
	ch.refuseLoss()
}

// judgeLag decides about lag before anything is changed. If a candidate does not lag, the lagging
// ones are refused; if all of them lag, the policy decides. After a recovery has started, lag
// refuses nobody any more, but still lowers the rank.
func (ch *Choice) judgeLag() {
	inTime := false
	for _, x := range ch.All {
		x.judgeDelay(ch.maxLag().D())
		whole := x.level == 0 || ch.Policy.Durability != policy.SemiSync
		inTime = inTime || x.slow == 0 && whole && x.Fits(ch.Request.Forced)
	}
	ch.refusesLag = !ch.Request.Open && (inTime || ch.Request.Kind == failover.KindSwitchover ||
		ch.Policy.Lag.IfAllLagging == policy.WhenAllFail)
	for _, x := range ch.All {
		x.Late = inTime && x.slow > 0 && x.Inst.Fresh()
		if refusals := ch.selection.refusals(x, lagging); len(refusals) > 0 {
			ch.Wait = ch.Wait || x.Fits(ch.Request.Forced)
			x.Refusals = append(x.Refusals, refusals...)
		}
	}
}

var promotionOrder = map[policy.Promotion]int{policy.Must: 0, policy.Prefer: 1, policy.Neutral: 2, policy.PreferNot: 3,
	policy.MustNot: 4}

// refuseDivergent refuses if two candidates each have what the other lacks. A forced request must
// name its target: the operator chooses which transactions are lost.
func (ch *Choice) refuseDivergent(sources []*Candidate) {
	if ch.Request.Forced && ch.Request.Target != "" || ch.Policy.GTID == policy.GTIDDeclarative {
		return
	}
	for n, a := range sources {
		for _, b := range sources[n+1:] {
			if a.Counted.Compare(b.Counted) == gtid.Divergent {
				ch.Refusals = append(ch.Refusals, failover.Refusal{
					Rule: "divergent", Subject: a.Addr(), Overridable: true, Message: divergence(a, b),
					Remedy: "a forced failover that names its target loses the transactions of the other one",
				})
			}
		}
	}
}

func divergence(a, b *Candidate) string {
	only := func(x, other *Candidate) facts.Position {
		if part := other.Counted.Missing(x.Counted); !part.Empty() {
			return part
		}
		return x.Counted // positions in different logs cannot be subtracted
	}
	return fmt.Sprintf("%s and %s have diverged: only %s has %s, only %s has %s", a.Addr(), b.Addr(),
		a.Addr(), only(a, b), b.Addr(), only(b, a))
}

// refuseNobody refuses because no candidate is fit, with the reasons.
func (ch *Choice) refuseNobody() {
	if target := ch.Request.Target; target != "" {
		if x := ch.Find(target); x != nil {
			ch.Refusals = append(ch.Refusals, x.Refusals...)
			return
		}
		sentence := fmt.Sprintf("%s is not an instance of cluster %s", target, ch.Snapshot.Cluster)
		switch {
		case target == ch.PrimaryAddr:
			sentence = fmt.Sprintf("%s is already the primary", target)
		case ch.Policy.Server(target).Ignore:
			sentence = fmt.Sprintf("%s is ignored by a server rule", target)
		}
		ch.Refusals = append(ch.Refusals, failover.Refusal{Rule: "target", Subject: target, Message: sentence,
			Remedy: "name one of its replicas"})
		return
	}
	change := "nothing can be promoted until a replica can be read"
	if len(ch.All) > 0 {
		change = "see the refusals of each instance"
	}
	if ch.Wait {
		change += "; Remora decides again while they catch up"
	}
	ch.Refusals = append(ch.Refusals, failover.Refusal{
		Rule: "no_candidate", Message: fmt.Sprintf("no instance of cluster %s can be promoted",
			ch.Snapshot.Cluster), Remedy: change,
	})
	for _, x := range ch.All {
		ch.Refusals = append(ch.Refusals, x.Refusals...)
	}
}

// Candidates lists all instances but the primary, the best first. Each has the reasons for or
// against its promotion.
func Candidates(c *failover.Case) []failover.Candidate {
	f := facts.FactsOf(c)
	ch := Choose(f, CurrentRequest(f))
	return ch.List()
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
			ch.lost = append(ch.lost, fmt.Sprintf("%s that %s had received and has lost, and %s will not have: %s",
				gone.Amount(), x.Addr(), ch.Best.Addr(), gone))
			ch.Missing, ch.Unread = ch.Missing.Union(gone.Set), ch.PrimaryAddr
		}
		if x == ch.Best {
			continue
		}
		rest := ch.final().Missing(x.received)
		if !x.errant.Empty() {
			rest = ch.final().Missing(writtenByPrimary(ch.Facts, x.St.Received()))
		}
		if !rest.Empty() {
			ch.lost = append(ch.lost, fmt.Sprintf("%s received by %s (read %s) that %s will not have: %s",
				rest.Amount(), x.Addr(), ch.Ago(x.Inst.ReadAt), ch.Best.Addr(), rest))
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
	if ch.Primary == nil || ch.Primary.State == nil {
		return append(loss, fmt.Sprintf("the writes of primary %s are unknown: it was never read", ch.PrimaryAddr))
	}
	st := ch.Primary.State
	if rest := ch.final().Missing(ch.Position(st, st.Executed)); !rest.Empty() {
		loss = append(loss, fmt.Sprintf("%s executed by primary %s (read %s) that %s has not received: %s",
			rest.Amount(), ch.PrimaryAddr, ch.Ago(ch.Primary.ReadAt), ch.Best.Addr(), rest))
	}
	switch {
	case ch.Primary.Fresh():
		loss = append(loss,
			fmt.Sprintf("the writes of primary %s until all proxies are fenced, if %s does not receive them",
				ch.PrimaryAddr, ch.Best.Addr()))
	default:
		loss = append(loss,
			fmt.Sprintf("the last writes of primary %s are unknown: its last reading is %s old",
				ch.PrimaryAddr, phrase.Duration(ch.Snapshot.TakenAt.Sub(ch.Primary.ReadAt))))
	}
	return loss
}
