package promotion

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// mayHaveReleasedCommits says that only the primary may have commits that it has confirmed; empty
// if not. When MySQL shuts down, it confirms all commits that wait for an acknowledgement. From
// outside, a shutdown looks like a crash.
func mayHaveReleasedCommits(f *facts.Facts) string {
	ref := f.Reference()
	if ref == nil || ref.Flavor != "mysql" || f.Primary.Fresh() || !ref.Writable() || !ref.SemiSync.SourceActive ||
		ref.SemiSync.Stalled == 0 && (ref.SemiSync.Waiting == 0 || ref.SemiSync.Clients >= ref.SemiSync.WaitCount) {
		return ""
	}
	ended := slices.ContainsFunc(f.Primary.Views, func(v topology.View) bool { return v.Reach == topology.Refused })
	return phrase.When(ended, "primary %s stopped while commits were waiting for semi-sync acknowledgements. During a "+
		"shutdown, MySQL reports such commits as successful even if no replica has received them", f.PrimaryAddr)
}

// changeOf says what ends a refusal that another instance causes.
func changeOf(q Criteria) string {
	if q.Open {
		return "start each unavailable instance. To accept the loss of an instance's transactions instead, set " +
			"`ignore: true` for that instance in `policy.servers`"
	}
	return "start the unavailable instance"
}

// RegisterReplica is the action for replicas that the cluster does not know.
const RegisterReplica = "if the unknown host is a binary log consumer, disable semi-sync on it. If the host is a " +
	"replica, set report_host on it and restart it. If the host is listed in another cluster, run `remora forget` " +
	"for that cluster. To ignore the host, add a rule with `ignore: true` to policy.servers"

// refuseLoss guarantees durability: semi_sync, which means that no acknowledged transaction is
// lost. Each commit was acknowledged by WaitCount replicas. So of n replicas that may have
// acknowledged, n-WaitCount+1 must be readable: then one of them has every acknowledged
// transaction. And no received transaction may be left behind.
//
// A replica acknowledges what is in its relay log, and a restart may discard that. So after a
// restart, a position counts only together with what the primary had executed later: see
// [facts.Facts.QuorumFor].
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
	start := fmt.Sprintf("start primary %s", ch.PrimaryAddr)
	if holder, _ := facts.LostByPrimary(ch.Facts); holder != nil {
		start = fmt.Sprintf("restore the lost transactions on primary %s from a backup", ch.PrimaryAddr)
	}
	if ch.Request.Open {
		start += ". To accept the loss of its transactions instead, set `ignore: true` for the server in `policy.servers`"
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
	return st.GuardedFor > 0 && ch.final().Covers(ch.Position(st, st.Unguarded)) &&
		st.SemiSync.Waiting > 0 && st.SemiSync.WaitPoint == failover.AfterSync &&
		!slices.ContainsFunc(ch.All, func(x *Candidate) bool {
			return x.direct && (!x.Inst.Fresh() || ch.MayHaveDiscarded(x.Inst))
		})
}

// refuseUnsure refuses if too few semi-sync replicas certainly have everything that they
// acknowledged.
func (ch *Choice) refuseUnsure(refuse func(sentence, change string), start string) {
	var donor *topology.Instance
	if ch.Donor != nil {
		donor = ch.Donor.Inst
	}
	v := ch.QuorumFor(ch.Best.Inst, donor)
	if v.Strangers != "" && !ch.Request.Open {
		refuse(v.Strangers, RegisterReplica)
	}
	if len(v.Known) >= v.Needed {
		return
	}
	if len(v.Unread) > 0 {
		ch.Unread = v.Unread[0]
		refuse(fmt.Sprintf("%s cannot be reached and may have the only copy of some acknowledged transactions. Remora "+
			"can reach %d of %d semi-sync replicas, but needs %d",
			topology.JoinAddrs(v.Unread), len(v.Known), v.All, v.Needed), changeOf(ch.Request))
	}
	if len(v.Unapplied) > 0 {
		ch.Unread = v.Unapplied[0]
		refuse(fmt.Sprintf("acknowledged transactions may be lost: the relay log on %s has not been fully "+
			"applied. Without GTID positioning, Remora cannot tell which transactions the log contains",
			topology.JoinAddrs(v.Unapplied)),
			"wait for the relay log to be applied, and start the SQL thread if it is stopped")
	}
	if len(v.Restarted) > 0 {
		ch.Unread = ch.PrimaryAddr
		refuse(fmt.Sprintf("acknowledged transactions may be lost: %s restarted, which can discard the relay "+
			"log, and primary %s (%s) cannot show that nothing is missing. Not counting restarted replicas, Remora can "+
			"reach %d of %d semi-sync replicas, but needs %d",
			topology.JoinAddrs(v.Restarted), ch.PrimaryAddr, ch.LastSeen(ch.Primary), len(v.Known), v.All, v.Needed), start)
	}
}

// lacking says which transactions that clients may know of the best candidate lacks, by the last
// reading of the primary; empty: none. With semi-sync, MariaDB logs a transaction before it is
// acknowledged, so the newest ones do not count there.
func (ch *Choice) lacking() string {
	if ch.Primary == nil || ch.Primary.State == nil {
		return phrase.When(!ch.Policy.Server(ch.PrimaryAddr).Ignore, "no running sidecar has read primary %s, so Remora "+
			"cannot tell whether its commits waited for a replica", ch.PrimaryAddr)
	}
	if ch.Policy.GTID == policy.GTIDDeclarative {
		return ""
	}
	st, ref := ch.Primary.State, ch.Reference()
	waits := ref != nil && ref.SemiSync.SourceEnabled && ref.SemiSync.SourceActive
	if !ch.UsesGTID {
		return phrase.When(ref != nil && !waits, "semi-sync was off when primary %s was last seen (%s). Without GTID, "+
			"Remora cannot tell which transactions the primary had executed", ch.PrimaryAddr, ch.Ago(ch.Primary.ReadAt))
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
	words := fmt.Sprintf("%s is missing %s that primary %s (last seen %s) had executed: %s",
		ch.Best.Addr(), rest.Amount(), ch.PrimaryAddr, ch.Ago(ch.Primary.ReadAt), rest)
	if ref != nil && !waits {
		words += "; semi-sync was off on the primary"
	}
	return words
}

// awaitMore gives other servers time to return if the best candidate has just started and lacks
// transactions that they have. That happens after a power failure: the first server that boots need
// not have the newest data. With durability: async, Remora waits for nobody if the best candidate
// kept running.
func (ch *Choice) awaitMore() {
	started := ch.Best.Inst.ReadAt.Add(-ch.Best.St.ObservedUptime.D())
	left := ch.Policy.Lag.Wait.D() - ch.Best.St.Uptime.D()
	if ch.Policy.GTID == policy.GTIDDeclarative || !ch.HasRestarted(ch.Best.Inst) || left <= 0 {
		return
	}
	for _, i := range ch.Members() {
		if i.Fresh() || i.State == nil || i.State.ManagedBy != "" || ch.UnfinishedClone(i.Addr) != nil ||
			i.Addr != ch.PrimaryAddr && !ch.Related(i.Addr) || !started.After(i.ReadAt) {
			continue
		}
		had := ch.Position(i.State, i.State.Received())
		if !ch.Errant(i).Empty() {
			had = writtenByPrimary(ch.Facts, ch.ReceivedFromPrimary(i))
		}
		rest := ch.final().Missing(had)
		if rest.Empty() || ch.final().Covers(had) {
			continue
		}
		ch.Wait = true
		ch.Refusals = append(ch.Refusals, failover.Refusal{
			Rule: "known_loss", Subject: i.Addr, Overridable: true,
			Message: fmt.Sprintf("%s has just started and is missing %s that %s had when last seen (%s): %s. "+
				"Remora will wait up to %s more for %s to come back",
				ch.Best.Addr(), rest.Amount(), i.Addr, ch.Ago(i.ReadAt), rest, phrase.Duration(left), i.Addr),
			Remedy: fmt.Sprintf("start %s, or wait", i.Addr),
		})
	}
}
