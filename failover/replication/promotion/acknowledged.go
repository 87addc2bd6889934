package promotion

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// remedyForUnavailable describes what ends a refusal that another server causes.
func remedyForUnavailable(q Criteria) string {
	if q.Open {
		return "start each unavailable server. To accept the loss of a server's transactions instead, set `ignore: true` for that " +
			"server in `policy.servers`"
	}
	return "start the unavailable server"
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
		ch.Refusals = append(ch.Refusals, *model.RefuseServer(ch.Best.Addr, "durability", "%s", sentence).
			Advising("%s", change).Waivable())
	}
	lost := ch.lost
	if !ch.TrustsHistories() {
		lost = nil // reported, but no reason for a refusal
	}
	start := fmt.Sprintf("start primary %s", ch.PrimaryAddr)
	if holder, _ := ch.LostByPrimary(); holder != nil {
		start = fmt.Sprintf("restore the lost transactions on primary %s from a backup", ch.PrimaryAddr)
	}
	if ch.Request.Open {
		start += ". To accept the loss of its transactions instead, set `ignore: true` for the server in `policy.servers`"
	}
	if why := ch.WhyAlone(); why != nil && ch.isFirstCheck() {
		ch.Unread = ch.PrimaryAddr
		if ch.Primary.Fresh() {
			start = "Remora ends this when a replica has caught up. See `remora status` if none does"
		}
		refuse(why.String(), start)
		return
	}
	change := remedyForUnavailable(ch.Request)
	if ch.Unread == ch.PrimaryAddr { // a relay log is lost, and only the primary has it all
		change = start
	}
	command := ""
	if ch.stopped != "" && ch.Unread == "" {
		command = fmt.Sprintf("remora failover %s --to %s", ch.Snapshot.Cluster, ch.stopped.ShellWord())
		change = fmt.Sprintf("the SQL thread on %s was stopped manually. If you need its present data, copy them first. "+
			"Then run `%s`, which applies its relay log", ch.stopped, command)
	}
	for _, sentence := range lost {
		refuse(fmt.Sprintf("acknowledged transactions may be lost: %s", sentence), change)
		ch.Refusals[len(ch.Refusals)-1].Command = command
	}
	if words := ch.DescribeLacking(ch.Best.Server, ch.final()); words != nil && !ch.Request.Open {
		refuse(fmt.Sprintf("acknowledged transactions may be lost: %s", words.String()), start)
	}
	if words := ch.MayHaveReleasedCommits(); words != nil && ch.isFirstCheck() {
		refuse(fmt.Sprintf("acknowledged transactions may be lost: %s", words.String()), start)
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
			remedy = phrase.Clause(StrangerRemedy)
		}
		refuse(v.Strangers.String(), remedy)
	}
	if len(v.Known) >= v.Needed {
		return
	}
	if len(v.Unread) > 0 {
		ch.Unread = v.Unread[0]
		refuse(fmt.Sprintf("%s cannot be read and may have the only copy of some acknowledged transactions. "+
			"Remora can read %d of %d semi-sync replicas, but needs %d", topology.JoinAddrs(v.Unread), len(v.Known), v.All, v.Needed),
			remedyForUnavailable(ch.Request))
	}
	if len(v.Unapplied) > 0 {
		ch.Unread = v.Unapplied[0]
		refuse(fmt.Sprintf("acknowledged transactions may be lost: the relay log on %s has not been fully applied. "+
			"Without GTID positioning, Remora cannot tell which transactions the log contains", topology.JoinAddrs(v.Unapplied)),
			"wait for the relay log to be applied, and start the SQL thread if it is stopped")
	}
	if len(v.Restarted) > 0 {
		ch.Unread = ch.PrimaryAddr
		refuse(fmt.Sprintf("acknowledged transactions may be lost: %s may have restarted, which can discard the relay log, "+
			"and primary %s (%s) cannot show that nothing is missing. Not counting restarted replicas, Remora can reach %d of %d "+
			"semi-sync replicas, but needs %d", topology.JoinAddrs(v.Restarted), ch.PrimaryAddr, ch.LastSeen(ch.Primary), len(v.Known),
			v.All, v.Needed), start)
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
		ch.Refusals = append(ch.Refusals, *model.RefuseServer(s.Addr, "known_loss", "%s has just started and is missing %s that %s "+
			"had when last seen (%s): %s. Remora will wait up to %s more for %s to come back", ch.Best.Addr, rest.Amount(), s.Addr,
			ch.Ago(s.ReadAt), rest, phrase.Duration(left), s.Addr).Advising("start %s, or wait", s.Addr).Waivable())
	}
}

// StrangerRemedy is the remedy for a semi-sync replica that is not a member of the cluster.
const StrangerRemedy = "Disable semi-sync on the unknown host, and restart its IO thread. Or make it a member: give it a " +
	"unique report_host, and list it in discovery.allow. If the host is listed in another cluster, run " +
	"`remora server forget` for that cluster. To ignore the host, add a rule with `ignore: true` to " +
	"policy.servers."
