package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// writesThatWait is the answer if commits are blocked because acknowledgements are missing.
func writesThatWait(c *assess.Cluster) failover.Writes {
	switch v := c.Primary.CanCommit(); {
	case v.Answer != assess.No:
		return failover.Writes{Possible: failover.WritesPossible}
	case v.Reason == assess.Stalled:
		const releaseTime = 10 * time.Second
		do := stalledReplicasAction(c)
		if len(c.Unacknowledged()) > 0 && c.Primary.Commits.Stalled < releaseTime {
			do = resumeToRepair(c) // otherwise Remora ends the wait
		}
		return impossible(phrase.Sentence(v.Message+". "+repair.StalledResolution(c)), do.Else(replaceWaitingPrimary(c)))
	}
	causes, actions := whyNoAcknowledgement(c)
	wait := "Commits are waiting for a semi-sync acknowledgement. Waiting does not lose data."
	if c.Policy.Durability == policy.SemiSync && c.Policy.SemiSync.Manage &&
		c.Policy.SemiSync.Blocked == policy.BlockedDegrade {
		wait = phrase.Sentence("commits are waiting for a semi-sync acknowledgement; " + repair.BlockedResolution(c))
		if c.RefuseInactive() == nil {
			actions = assess.Instruction{}
		}
	}
	return impossible(strings.Join(append(causes, wait), " "), cmp.Or(actions, resumeToRepair(c)))
}

// resumeToRepair is the action if Remora would end a problem itself, but the cluster is paused or
// observed. It is empty otherwise.
func resumeToRepair(c *assess.Cluster) assess.Instruction {
	switch {
	case c.Observed:
		return assess.Instruct("This cluster is in observe mode. Use your current failover tool to restore writes.")
	case c.RefuseInactive() != nil:
		return assess.InstructCommand(c.Paused.Resume(c.Snapshot.Cluster),
			"Run COMMAND to end the pause. Remora will then fix the problem.")
	}
	return assess.Instruction{}
}

// whyNoAcknowledgement returns the reasons why replicas do not acknowledge, and what an operator
// has to do.
func whyNoAcknowledgement(c *assess.Cluster) (causes []string, actions assess.Instruction) {
	var stopped, broken, away, other []topology.Addr
	for _, i := range c.Others() {
		switch src, stops := i.StoppedChannel(); {
		case !i.Fresh():
			away = append(away, i.Addr)
		case len(stops) == 0 && c.LeftBehind(i.Addr, c.SourceOf(i.Addr)):
			other = append(other, i.Addr) // starting replication from the old source would not help
		case src != nil && len(stops) == 0:
			stopped = append(stopped, i.Addr)
		case src != nil && c.Downtime(i.Addr) != nil && !repair.NeedsRepairByHand(c, i, stops):
			causes = append(causes, fmt.Sprintf("An error stopped replication on %s, which is in downtime.", i.Addr))
			actions = actions.Then(assess.InstructCommand(endDowntime(c, i.Addr), "Run COMMAND, so that Remora repairs it."))
		case src != nil:
			broken = append(broken, i.Addr)
		case !i.Receives(c.PrimaryAddr):
			other = append(other, i.Addr)
		}
	}
	add := func(list []topology.Addr, cause, action string) {
		if len(list) > 0 {
			causes, actions = append(causes, fmt.Sprintf(cause, topology.JoinAddrs(list))),
				actions.Then(assess.Instruct(action, topology.JoinAddrs(list)))
		}
	}
	start, remora := c.Traits.StartReplica, "."+phrase.When(c.Policy.Repair.Stopped != policy.StoppedStart,
		" Remora will not start replication automatically, because the policy sets `repair.stopped: %s`.", c.Policy.Repair.Stopped)
	add(stopped, "Replication was stopped manually on %s.", "Run `"+start+"` on %s"+remora)
	actions = actions.WithSQL(c, start, stopped...)
	add(broken, "An error stopped replication on %s.", "Fix replication on %s. The ReplicationBroken finding shows the "+
		"error.")
	add(away, "Remora cannot reach %s.", "Start %s.")
	add(other, "Binary log events from the primary are not reaching %s.",
		"Reconnect %s to the primary. See the findings for the cause.")
	if isReconnecting(c) {
		return causes, actions
	}
	if len(stopped)+len(away) == 0 {
		actions = actions.Then(restoreReplicaAction(c)).Else(replaceWaitingPrimary(c))
	} else if restore := restoreReplicaAction(c); len(stopped) == 0 && restore.Text != "" {
		actions = actions.Then(assess.Instruct("Continue only if that is not possible.")).Else(restore)
	}
	if actions.Command+actions.LastResort == "" {
		actions = actions.Else(releaseDumpThread(c))
	}
	return causes, actions
}

// isReconnecting says that commits have only just begun to wait, and that a replica may end the
// wait by itself. It is then too early for advice that replaces data or disables semi-sync.
func isReconnecting(c *assess.Cluster) bool {
	const reconnectTime = 5 * time.Second
	s, isMeasured := c.Primary.Commits, c.Primary.GTIDMode == "ON" // see [topology.Stall]
	return isMeasured && s.Waiting > 0 && s.Stalled < reconnectTime &&
		slices.ContainsFunc(c.Others(), func(i *assess.Server) bool {
			src := i.ChannelTo(c.PrimaryAddr)
			return i.Fresh() && src != nil && src.IO == topology.ThreadConnecting
		})
}

// longWait is how long commits wait before the status offers a command that can lose data.
const longWait = 20 * time.Second

// releaseDumpThread is the last resort if a replica can log in to a MariaDB primary, but gets
// neither events nor an error. A dump thread that ends can wait forever for the semi-sync ACK
// receiver, and later connections of its replica wait for that thread (seen on 10.11). Disabling
// semi-sync ends the wait.
func releaseDumpThread(c *assess.Cluster) assess.Instruction {
	const statement = "SET GLOBAL rpl_semi_sync_master_enabled=0"
	getsNothing := func(i *assess.Server) bool {
		src := i.ChannelTo(c.PrimaryAddr)
		return i.Fresh() && src != nil && src.IO != topology.ThreadNo && src.IOErrno == 0
	}
	if s := c.Primary.Commits; !c.Traits.DumpThreadsHang || s.Stalled < longWait || s.Clients > 0 ||
		!slices.ContainsFunc(c.Others(), getsNothing) {
		return assess.Instruction{}
	}
	return assess.Instruct("If that does not help, a binlog dump thread may be stuck. To release it, run `%s` on %s. "+
		"Until semi-sync is enabled again, commits succeed without an acknowledgement, and a failover can lose them.",
		statement, c.PrimaryAddr).WithSQL(c, statement, c.PrimaryAddr)
}

// replaceWaitingPrimary is the last resort if commits have waited for a long time, and the replicas
// are enough to commit without the primary; otherwise it is empty.
func replaceWaitingPrimary(c *assess.Cluster) assess.Instruction {
	s := c.Primary.Commits
	if s.Stalled < longWait || len(xslices.Filter(c.Others(), (*assess.Server).Fresh)) <= s.Required {
		return assess.Instruction{}
	}
	return forcedFailoverAdvice(c, "If that does not help")
}

// stalledReplicasAction is the action if replicas are connected and do not acknowledge.
func stalledReplicasAction(c *assess.Cluster) assess.Instruction {
	return cmp.Or(restoreReplicaAction(c), assess.Instruct("Check the disks and relay logs on the replicas."))
}

// restoreReplicaAction says how to get back one replica that cannot replicate as it is; empty if
// there is none, or if no command would work.
func restoreReplicaAction(c *assess.Cluster) assess.Instruction {
	for _, i := range c.Others() {
		if !i.Fresh() {
			continue
		}
		if i.HasIDOfPrimary() {
			return newServerIDAction(c, i)
		}
		if !needsClone(c, i) || cannotReachPrimary(c, i) {
			continue
		}
		if c.KeepsFilteringLog(i.Addr) {
			return assess.Instruct("%s must be rebuilt by cloning, but %s.", i.Addr, repair.RemoveLogFilters(c))
		}
		if repair.CloneWouldWait(c, i) {
			return assess.Instruct("%s must be rebuilt by cloning, but a clone cannot start while commits wait for a "+
				"semi-sync acknowledgement. To allow commits without an acknowledgement,",
				i.Addr).Then(repair.ReleaseForClone(c))
		}
		clone := fmt.Sprintf("remora rejoin %s %s --clone", c.Snapshot.Cluster, i.Addr.ShellWord())
		if _, no := repair.PlanRejoin(c, failover.RejoinRequest{Instance: i.Addr, Clone: true}); no == nil {
			return assess.InstructCommand(clone, "To rebuild %s by cloning, run COMMAND. This replaces all data on that "+
				"replica.", i.Addr)
		}
		if _, no := repair.PlanRejoin(c,
			failover.RejoinRequest{Instance: i.Addr, Clone: true, AllowDataLoss: true}); no == nil {
			return assess.InstructCommand(clone+" --allow-data-loss",
				"%s may have rows that the primary does not have, so back up that replica first. Then run COMMAND to "+
					"rebuild the replica by cloning.", i.Addr)
		}
	}
	return assess.Instruction{}
}

// needsClone says that a replica cannot replicate with the data that it has.
func needsClone(c *assess.Cluster, i *assess.Server) bool {
	src, stops := i.StoppedChannel()
	return i.IsDoubted() && i.Trust.Reason != assess.Cloning || !i.Below(c.Primary).Unavailable().Empty() ||
		src != nil && len(stops) > 0 && repair.NeedsRepairByHand(c, i, stops)
}

// cannotReachPrimary says that the IO thread of a replica runs, but gets no answer from the
// primary. A clone would delete its data, and it still could not acknowledge anything.
func cannotReachPrimary(c *assess.Cluster, i *assess.Server) bool {
	src := i.ChannelTo(c.PrimaryAddr)
	if !i.Fresh() || src == nil || src.IO == topology.ThreadNo || i.Receives(c.PrimaryAddr) {
		return false
	}
	if src.IO == topology.ThreadConnecting || src.SQL == topology.ThreadYes {
		return true
	}
	// With a stopped SQL thread, the relay log may just be full. Other replicas show the difference.
	return slices.ContainsFunc(c.ReplicasOf(c.PrimaryAddr), func(o *assess.Server) bool {
		return o.Fresh() && o.ChannelTo(c.PrimaryAddr).SQL == topology.ThreadYes && cannotReachPrimary(c, o)
	})
}

// withDuplicateID puts the advice first that separates two replicas with one server_id. They
// disconnect each other, and a MariaDB primary with semi-sync hangs for seconds each time (seen on
// 10.11). All other symptoms then change every second.
func withDuplicateID(c *assess.Cluster, w failover.Writes) failover.Writes {
	if !c.Traits.DumpThreadsHang || c.Policy.Durability != policy.SemiSync {
		return w
	}
	for _, i := range slices.Backward(c.ReplicasOf(c.PrimaryAddr)) {
		// The command must not start a thread that somebody has stopped.
		if src, _ := i.StoppedChannel(); !i.Fresh() || src != nil || c.WouldDisconnect(i, c.PrimaryAddr) == "" {
			continue
		}
		w.Cause += " Two replicas have the same server_id. They disconnect each other, which can make the primary hang."
		r := newServerIDAction(c, i)
		if c.RefuseInactive() != nil { // the end of the pause comes first
			r = assess.Instruction{Text: w.Remedy, Command: w.Command, LastResort: w.LastResort}.Then(r)
		} else if w.Remedy != "" {
			r = r.Then(assess.Instruct("Continue only if that does not help.")).
				Else(assess.Instruction{Text: w.Remedy, Command: cmp.Or(w.Command, w.LastResort)})
		}
		return withRemedy(w, r)
	}
	return w
}

// newServerIDAction gives a replica a server_id of its own. If starting replication could delete
// the relay log, it leaves that to the failover.
func newServerIDAction(c *assess.Cluster, i *assess.Server) assess.Instruction {
	id := uint32(1_000_000) // far from the numbers that people choose
	for _, o := range c.Servers {
		if o.WasRead() && o.ServerID >= id && o.ServerID < 2_000_000 {
			id = o.ServerID + 1
		}
	}
	statement := fmt.Sprintf("SET GLOBAL server_id=%d", id)
	if i.IsReplica() && !c.StartMayDeleteLastCopy(i) { // Remora attaches a server without a source
		statement += "; " + i.Traits.StartReplica
	}
	return assess.Instruct("Run `%s` on %s. Then set the new server_id in that server's option file.", statement,
		i.Addr).WithSQL(c, statement, i.Addr)
}
