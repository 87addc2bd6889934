package promotion

import (
	"fmt"
	"slices"
	"strings"
	"time"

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

// semiSyncReplicas are the replicas that may have acknowledged transactions.
type semiSyncReplicas struct {
	read      []topology.Addr // can be read, and have all that they acknowledged since the primary was last read
	unread    []topology.Addr // cannot be read
	restarted []topology.Addr // may have lost what they had acknowledged
	unapplied []topology.Addr // can be read, and do not say what is in their relay log
}

func (v semiSyncReplicas) all() int {
	return len(v.read) + len(v.unread) + len(v.restarted) + len(v.unapplied)
}

// unapplied says that a replica has received transactions that no GTID set names. MariaDB reports
// the content of a relay log only with GTID positioning.
func unapplied(f *facts.Facts, st *topology.State) bool {
	return st.Flavor == "mariadb" && slices.ContainsFunc(st.Sources, func(src topology.Source) bool {
		return f.LacksGTID(&src) && src.ReadTo != src.AppliedTo
	})
}

// without drops the replicas that cannot matter if the last reading of the primary counts no more
// semi-sync replicas than are readable.
func (v semiSyncReplicas) without(accounted bool, primary *topology.State) semiSyncReplicas {
	if accounted && primary.SemiSync.Clients <= len(v.read) {
		return semiSyncReplicas{read: v.read}
	}
	return v
}

// wasDetached says that a replica was not attached to the primary at the primary's last reading.
// Then it is none of the semi-sync replicas that were counted. What it had acknowledged before is
// in that reading, and the best candidate must have all of it.
func wasDetached(f *facts.Facts, all bool, primary *topology.State, a topology.Addr) bool {
	mayBeIt := func(r topology.Addr) bool { return r == "" || f.Snapshot.Resolve(r) == a }
	return all && len(primary.Replicas) >= primary.SemiSync.Clients && !slices.ContainsFunc(primary.Replicas, mayBeIt)
}

// movedAway says that a replica of the old primary replicates from another server since the open
// intent, and did not restart before that.
func movedAway(f *facts.Facts, i *topology.Instance, complete bool) bool {
	in := f.Case.Intent
	return in != nil && slices.Contains(in.Replicas, i.Addr) && facts.HasLeft(f, i) && !mayHaveRestarted(f, i, complete)
}

// settles is how long a replica must have run when the primary was last read. Then what it had
// acknowledged before its restart is among the settled transactions of that reading.
const settles = 2 * time.Second

// mayHaveRestarted says that an instance may have started after the last reading of the primary. No
// reading shows what it acknowledged in between, and the restart may have discarded that. It does
// not matter if the instance was read in between and received nothing after that, or if the primary
// is ignored. If the best candidate has all of the primary's last reading, one reading of the
// instance between its start and that reading is enough.
func mayHaveRestarted(f *facts.Facts, i *topology.Instance, complete bool) bool {
	if i.State.RestartedWhileIdle(primaryReadAt(f).Add(-settles), primaryReadAt(f), i.ReadAt) {
		return false
	}
	if running := i.State.ObservedUptime.D(); complete && running > 0 && i.ReadAt.Add(-running).Before(primaryReadAt(f)) {
		return false
	}
	return !f.Policy.Server(f.PrimaryAddr).Ignore && !i.State.StartedBefore(primaryReadAt(f).Add(-settles), i.ReadAt)
}

// primaryReadAt is the time of the primary's last reading; zero if it was never read.
func primaryReadAt(f *facts.Facts) time.Time {
	if f.Primary == nil || f.Primary.State == nil {
		return time.Time{}
	}
	return f.Primary.ReadAt
}

// UnknownReplicas names replicas outside of the snapshot that may alone have acknowledged
// transactions, if `read` of the `known` semi-sync replicas are readable; empty if these are
// enough. Such replicas belong to another cluster, or cannot be discovered. Replicas without
// semi-sync do not matter.
func UnknownReplicas(f *facts.Facts, read, known int) string {
	ref := f.Reference()
	if ref == nil || ref.SemiSync.Clients <= known && ref.SemiSync.Unlisted == 0 {
		return ""
	}
	var list []string
	for _, a := range ref.Replicas {
		switch {
		case f.Snapshot.Instance(f.Snapshot.Resolve(a)) != nil || f.Policy.Server(a).Ignore:
		case a == "":
			list = append(list, "a replica without report_host")
		default:
			list = append(list, string(a))
		}
	}
	n := min(len(list), max(0, ref.SemiSync.Clients-known))
	if ref.SemiSync.Unlisted > 0 {
		n, list = n+ref.SemiSync.Unlisted, append(list, "a semi-sync client")
	}
	if n == 0 || read >= known+n-requiredAcknowledgements(f)+1 {
		return ""
	}
	return fmt.Sprintf("at least one replica is unknown to Remora: %s. An unknown replica may have the only copy of "+
		"some acknowledged transactions from primary %s", strings.Join(list, ", "), f.PrimaryAddr)
}

// requiredAcknowledgements is how many replicas have acknowledged each commit.
func requiredAcknowledgements(f *facts.Facts) int {
	k := f.WaitCount(f.Primary)
	if ref := f.Reference(); ref != nil && ref.SemiSync.SourceEnabled && ref.SemiSync.WaitCount > 0 {
		k = min(k, ref.SemiSync.WaitCount) // it may have been degraded
	}
	return k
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
		refuse(words, RegisterReplica+"")
	}
	need := v.all() - requiredAcknowledgements(ch.Facts) + 1
	if v.all() == len(v.read) || len(v.read) >= need {
		return
	}
	if len(v.unread) > 0 {
		ch.Unread = v.unread[0]
		refuse(fmt.Sprintf("%s cannot be reached and may have the only copy of some acknowledged transactions. Remora "+
			"can reach %d of %d semi-sync replicas, but needs %d",
			topology.JoinAddrs(v.unread), len(v.read), v.all(), need), changeOf(ch.Request))
	}
	if len(v.unapplied) > 0 {
		ch.Unread = v.unapplied[0]
		refuse(fmt.Sprintf("acknowledged transactions may be lost: the relay log on %s has not been fully "+
			"applied. Without GTID positioning, Remora cannot tell which transactions the log contains",
			topology.JoinAddrs(v.unapplied)),
			"wait for the relay log to be applied, and start the SQL thread if it is stopped")
	}
	if len(v.restarted) > 0 {
		ch.Unread = ch.PrimaryAddr
		refuse(fmt.Sprintf("acknowledged transactions may be lost: %s may have restarted since primary %s was "+
			"last seen (%s), and a restart can discard the relay log. Not counting restarted replicas, Remora can "+
			"reach %d of %d semi-sync replicas, but needs %d",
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
			Message: fmt.Sprintf("%s has just started and is missing %s that %s had when last seen (%s): %s. "+
				"Remora will wait up to %s more for %s to come back",
				ch.Best.Addr(), rest.Amount(), i.Addr, ch.Ago(i.ReadAt), rest, phrase.Duration(left), i.Addr),
			Remedy: fmt.Sprintf("start %s, or wait", i.Addr),
		})
	}
}
