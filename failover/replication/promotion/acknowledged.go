package promotion

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// remedyForUnavailable describes what ends a refusal that another server causes.
func remedyForUnavailable(q Criteria) string {
	if q.Open {
		return say.StartOrIgnoreServers
	}
	return say.StartUnavailableServer
}

// refuseLoss guarantees durability: semi_sync, which means that no acknowledged transaction is
// lost. Each commit was acknowledged by WaitCount replicas. So of n replicas that may have
// acknowledged, n-WaitCount+1 must be readable: then one of them has every acknowledged
// transaction. And no received transaction may be left behind.
//
// A replica acknowledges what is in its relay log, and a restart may discard that. So after a
// restart, a position counts only together with what the primary had executed later: see
// [assess.Cluster.QuorumFor].
//
// The check is repeated until the new primary accepts writes, because a replica that alone has some
// transactions may die or restart after the recovery has started. Only the semi-sync state of the
// primary is not checked again: closing the primary may have disabled its semi-sync.
func (ch *Choice) refuseLoss() {
	if ch.Policy.Durability != policy.SemiSync {
		ch.awaitMore()
		return
	}
	refuse := func(sentence, change string) {
		ch.Refusals = append(ch.Refusals, *refuse.AcknowledgedLoss(ch.Best.Addr, sentence, change))
	}
	lost := ch.lost
	if !ch.TrustsHistories() {
		lost = nil // reported, but no reason for a refusal
	}
	start := say.StartPrimary(ch.PrimaryAddr)
	if holder, _ := ch.LostByPrimary(); holder != nil {
		start = say.RestoreFromBackup(ch.PrimaryAddr)
	}
	if ch.Request.Open {
		start += say.OrIgnorePrimary
	}
	change := remedyForUnavailable(ch.Request)
	if ch.Unread == ch.PrimaryAddr { // a relay log is lost, and only the primary has it all
		change = start
	}
	command := ""
	if ch.held != "" && ch.Unread == "" {
		command = say.FailoverToCommand(ch.Snapshot.Cluster, ch.held.ShellWord())
		change = say.ApplyHeldRelayLog(ch.held, command)
	}
	for _, sentence := range lost {
		refuse(say.MayLoseAcknowledged(sentence), change)
		ch.Refusals[len(ch.Refusals)-1].Command = command
	}
	if words := ch.DescribeLacking(ch.Best.Server, ch.final()); words != nil && !ch.Request.Open {
		refuse(say.MayLoseAcknowledged(words.String()), start)
	}
	if words := ch.MayHaveReleasedCommits(); words != nil && ch.isFirstCheck() {
		refuse(say.MayLoseAcknowledged(words.String()), start)
	}
	ch.refuseUnsure(refuse, start)
}

// isFirstCheck reports whether no failover has been started on the last reading of the primary.
func (ch *Choice) isFirstCheck() bool {
	return !ch.Request.Open || ch.IsInterruptedSwitchover(ch.Best.Server)
}

// refuseUnsure refuses if too few semi-sync replicas certainly have everything that they
// acknowledged.
func (ch *Choice) refuseUnsure(refuse func(sentence, change string), start string) {
	var donor *assess.Server
	if ch.Donor != nil {
		donor = ch.Donor.Server
	}
	v := ch.QuorumFor(ch.Best.Server, donor)
	if v.Strangers != nil && ch.isFirstCheck() {
		remedy := start // only the primary can show what they have acknowledged
		if ch.Primary.Fresh() {
			remedy = phrase.Clause(catalogue.OfFinding("UnlistedReplicaAcknowledges").Remedy)
		}
		refuse(v.Strangers.String(), remedy)
	}
	if len(v.Known) >= v.Needed {
		return
	}
	if len(v.Unread) > 0 {
		ch.Unread = v.Unread[0]
		refuse(say.AcknowledgersUnread(topology.JoinAddrs(v.Unread), len(v.Known), v.All, v.Needed), remedyForUnavailable(ch.Request))
	}
	if len(v.Unapplied) > 0 {
		ch.Unread = v.Unapplied[0]
		refuse(say.RelayLogUnknownWithoutGTID(topology.JoinAddrs(v.Unapplied)),
			say.AwaitOrStartApplier)
	}
	if len(v.Restarted) > 0 {
		ch.Unread = ch.PrimaryAddr
		refuse(say.AcknowledgersRestarted(topology.JoinAddrs(v.Restarted), ch.PrimaryAddr, ch.LastSeen(ch.Primary),
			len(v.Known), v.All, v.Needed), start)
	}
}

// awaitMore gives other servers time to return if the best candidate has just started and lacks
// transactions that they have. That happens after a power failure: the first server that boots need
// not have the newest data. With durability: async, Remora waits for nobody if the best candidate
// kept running.
func (ch *Choice) awaitMore() {
	uptime, started := ch.Best.Running()
	left := ch.Policy.Lag.Wait.D() - uptime
	if !ch.TrustsHistories() || !ch.Best.Restarted || left <= 0 {
		return
	}
	for _, s := range ch.Servers {
		isStillAway := s.WasRead() && !s.Fresh() && started.After(s.ReadAt)
		if !isStillAway || s.IsGroupMember() || s.Record.Cloning != nil {
			continue
		}
		if s.Addr != ch.PrimaryAddr && !ch.Related(s.Addr) {
			continue
		}
		rest := ch.final().Missing(s.Holds())
		if rest.Empty() || ch.final().Contains(s.Holds()) == assess.Yes {
			continue
		}
		ch.Wait = true
		ch.Refusals = append(ch.Refusals, *refuse.AwaitingNewerServer(s.Addr, ch.Best.Addr, rest.Amount(), ch.Ago(s.ReadAt),
			rest, phrase.Duration(left)))
	}
}
