package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// writesThatWait is the answer if commits are blocked because acknowledgements are missing.
func writesThatWait(f *facts.Facts) failover.Writes {
	s := f.Primary.State.SemiSync
	endless := s.SourceEnabled && s.SourceActive && s.Clients < s.WaitCount && s.Timeout.Endless() &&
		s.WaitsWithoutReplicas
	if !endless && repair.BlockedCommits(f) == "" {
		if words := repair.StalledCommits(f); words != "" {
			const releaseTime = 10 * time.Second
			do := stalledReplicasAction(f)
			if len(repair.Unacknowledged(f)) > 0 && s.Stalled.D() < releaseTime {
				do = resumeToRepair(f) // otherwise Remora ends the wait
			}
			return impossible(phrase.Sentence(words), do.Else(replaceWaitingPrimary(f)))
		}
		return failover.Writes{Possible: failover.WritesPossible}
	}
	causes, actions := whyNoAcknowledgement(f)
	wait := "Commits are waiting for a semi-sync acknowledgement. Waiting does not lose data."
	if f.Policy.Durability == policy.SemiSync && f.Policy.SemiSync.Manage &&
		f.Policy.SemiSync.Blocked == policy.BlockedDegrade {
		wait = phrase.Sentence("commits are waiting for a semi-sync acknowledgement; " + repair.BlockedResolution(f))
		if facts.RefuseInactive(f) == nil {
			actions = facts.Instruction{}
		}
	}
	return impossible(strings.Join(append(causes, wait), " "), cmp.Or(actions, resumeToRepair(f)))
}

// resumeToRepair is the action if Remora would end a problem itself, but the cluster is paused or
// observed. It is empty otherwise.
func resumeToRepair(f *facts.Facts) facts.Instruction {
	switch {
	case f.Case.Observed:
		return facts.Instruct("This cluster is in observe mode. Use your current failover tool to restore writes.")
	case facts.RefuseInactive(f) != nil:
		return facts.InstructCommand(f.Case.Paused.Resume(f.Snapshot.Cluster),
			"Run COMMAND to end the pause. Remora will then fix the problem.")
	}
	return facts.Instruction{}
}

// whyNoAcknowledgement returns the reasons why replicas do not acknowledge, and what an operator
// has to do.
func whyNoAcknowledgement(f *facts.Facts) (causes []string, actions facts.Instruction) {
	var stopped, broken, away, other []topology.Addr
	for _, i := range otherInstances(f) {
		switch src, stops := facts.StoppedChannel(i); {
		case !i.Fresh():
			away = append(away, i.Addr)
		case len(stops) == 0 && repair.LeftBehind(f, i.Addr, f.Snapshot.SourceOf(i.Addr)):
			other = append(other, i.Addr) // starting replication from the old source would not help
		case src != nil && len(stops) == 0:
			stopped = append(stopped, i.Addr)
		case src != nil:
			broken = append(broken, i.Addr)
		case !f.Receives(i, f.PrimaryAddr):
			other = append(other, i.Addr)
		}
	}
	add := func(list []topology.Addr, cause, action string) {
		if len(list) > 0 {
			causes, actions = append(causes, fmt.Sprintf(cause, topology.JoinAddrs(list))),
				actions.Then(facts.Instruct(action, topology.JoinAddrs(list)))
		}
	}
	start := "START REPLICA"
	if f.Primary.State.Flavor == "mariadb" {
		start = "START SLAVE"
	}
	remora := "."
	if f.Policy.Repair.Stopped != policy.StoppedStart {
		remora = fmt.Sprintf(". Remora will not start replication automatically, because the policy sets "+
			"`repair.stopped: %s`.",
			f.Policy.Repair.Stopped)
	}
	add(stopped, "Replication was stopped manually on %s.", "Run `"+start+"` on %s"+remora)
	actions = actions.WithSQL(f, start, stopped...)
	add(broken, "An error stopped replication on %s.", "Fix replication on %s. The ReplicationBroken finding shows the "+
		"error.")
	add(away, "Remora cannot reach %s.", "Start %s.")
	add(other, "Binary log events from the primary are not reaching %s.",
		"Reconnect %s to the primary. See the findings for the cause.")
	if isReconnecting(f) {
		return causes, actions
	}
	if len(stopped)+len(away) == 0 {
		actions = actions.Then(restoreReplicaAction(f)).Else(replaceWaitingPrimary(f))
	} else if restore := restoreReplicaAction(f); len(stopped) == 0 && restore.Text != "" {
		actions = actions.Then(facts.Instruct("Continue only if that is not possible.")).Else(restore)
	}
	if actions.Command+actions.LastResort == "" {
		actions = actions.Else(releaseDumpThread(f))
	}
	return causes, actions
}

// isReconnecting says that commits have only just begun to wait, and that a replica may end the
// wait by itself. It is then too early for advice that replaces data or disables semi-sync.
func isReconnecting(f *facts.Facts) bool {
	const reconnectTime = 5 * time.Second
	s, isMeasured := f.Primary.State.SemiSync, f.Primary.State.GTIDMode == "ON" // see [topology.Stall]
	return isMeasured && s.Waiting > 0 && s.Stalled.D() < reconnectTime &&
		slices.ContainsFunc(otherInstances(f), func(i *topology.Instance) bool {
			src := f.Snapshot.ChannelTo(i, f.PrimaryAddr)
			return i.Fresh() && src != nil && src.IO == topology.ThreadConnecting
		})
}

// longWait is how long commits wait before the status offers a command that can lose data.
const longWait = 20 * time.Second

// releaseDumpThread is the last resort if a replica can log in to a MariaDB primary, but gets
// neither events nor an error. A dump thread that ends can wait forever for the semi-sync ACK
// receiver, and later connections of its replica wait for that thread (seen on 10.11). Disabling
// semi-sync ends the wait.
func releaseDumpThread(f *facts.Facts) facts.Instruction {
	const statement = "SET GLOBAL rpl_semi_sync_master_enabled=0"
	getsNothing := func(i *topology.Instance) bool {
		src := f.Snapshot.ChannelTo(i, f.PrimaryAddr)
		return i.Fresh() && src != nil && src.IO != topology.ThreadNo && src.IOErrno == 0
	}
	if st := f.Primary.State; st.Flavor != "mariadb" || st.SemiSync.Stalled.D() < longWait || st.SemiSync.Clients > 0 ||
		!slices.ContainsFunc(otherInstances(f), getsNothing) {
		return facts.Instruction{}
	}
	return facts.Instruct("If that does not help, a binlog dump thread may be stuck. To release it, run `%s` on %s. "+
		"Until semi-sync is enabled again, commits succeed without an acknowledgement, and a failover can lose them.",
		statement, f.PrimaryAddr).WithSQL(f, statement, f.PrimaryAddr)
}

// replaceWaitingPrimary is the last resort if commits have waited for a long time, and the replicas
// are enough to commit without the primary; otherwise it is empty.
func replaceWaitingPrimary(f *facts.Facts) facts.Instruction {
	s := f.Primary.State.SemiSync
	if s.Stalled.D() < longWait || len(xslices.Filter(otherInstances(f), (*topology.Instance).Fresh)) <= s.WaitCount {
		return facts.Instruction{}
	}
	return forcedFailoverAdvice(f, "If that does not help")
}

// stalledReplicasAction is the action if replicas are connected and do not acknowledge.
func stalledReplicasAction(f *facts.Facts) facts.Instruction {
	return cmp.Or(restoreReplicaAction(f), facts.Instruct("Check the disks and relay logs on the replicas."))
}

// restoreReplicaAction says how to get back one replica that cannot replicate as it is; empty if
// there is none, or if no command would work.
func restoreReplicaAction(f *facts.Facts) facts.Instruction {
	for _, i := range otherInstances(f) {
		if !i.Fresh() {
			continue
		}
		if facts.HasSameServerID(i.State, f.Primary.State) {
			return newServerIDAction(f, i)
		}
		if !needsClone(f, i) || cannotReachPrimary(f, i) {
			continue
		}
		if facts.KeepsFilteringLog(f, i.Addr) {
			return facts.Instruct("%s must be rebuilt by cloning, but %s.", i.Addr, repair.RemoveLogFilters(f))
		}
		if repair.CloneWouldWait(f, i) {
			return facts.Instruct("%s must be rebuilt by cloning, but a clone cannot start while commits wait for a "+
				"semi-sync acknowledgement. To allow commits without an acknowledgement,",
				i.Addr).Then(repair.ReleaseForClone(f))
		}
		clone := fmt.Sprintf("remora rejoin %s %s --clone", f.Snapshot.Cluster, i.Addr.ShellWord())
		if _, no := repair.PlanRejoin(f.Case, failover.RejoinRequest{Instance: i.Addr, Clone: true}); no == nil {
			return facts.InstructCommand(clone, "To rebuild %s by cloning, run COMMAND. This replaces all data on that "+
				"replica.", i.Addr)
		}
		if _, no := repair.PlanRejoin(f.Case,
			failover.RejoinRequest{Instance: i.Addr, Clone: true, AllowDataLoss: true}); no == nil {
			return facts.InstructCommand(clone+" --allow-data-loss",
				"%s may have rows that the primary does not have, so back up that replica first. Then run COMMAND to "+
					"rebuild the replica by cloning.", i.Addr)
		}
	}
	return facts.Instruction{}
}

// needsClone says that a replica cannot replicate with the data that it has.
func needsClone(f *facts.Facts, i *topology.Instance) bool {
	src, stops := facts.StoppedChannel(i)
	return facts.DescribeMissingData(f, i.Addr) != "" || !facts.LacksForever(f, f.Primary.State, i.State).Empty() ||
		src != nil && len(stops) > 0 && repair.NeedsRepairByHand(f, i, stops)
}

// cannotReachPrimary says that the IO thread of a replica runs, but gets no answer from the
// primary. A clone would delete its data, and it still could not acknowledge anything.
func cannotReachPrimary(f *facts.Facts, i *topology.Instance) bool {
	src := f.Snapshot.ChannelTo(i, f.PrimaryAddr)
	if !i.Fresh() || src == nil || src.IO == topology.ThreadNo || f.Receives(i, f.PrimaryAddr) {
		return false
	}
	if src.IO == topology.ThreadConnecting || src.SQL == topology.ThreadYes {
		return true
	}
	// With a stopped SQL thread, the relay log may just be full. Other replicas show the difference.
	return slices.ContainsFunc(f.ReplicasOf(f.PrimaryAddr), func(o *topology.Instance) bool {
		return o.Fresh() && f.Snapshot.ChannelTo(o, f.PrimaryAddr).SQL == topology.ThreadYes && cannotReachPrimary(f, o)
	})
}

// withDuplicateID puts the advice first that separates two replicas with one server_id. They
// disconnect each other, and a MariaDB primary with semi-sync hangs for seconds each time (seen on
// 10.11). All other symptoms then change every second.
func withDuplicateID(f *facts.Facts, w failover.Writes) failover.Writes {
	if facts.ClusterFlavor(f) != "mariadb" || f.Policy.Durability != policy.SemiSync {
		return w
	}
	for _, i := range slices.Backward(f.ReplicasOf(f.PrimaryAddr)) {
		// The command must not start a thread that somebody has stopped.
		if src, _ := facts.StoppedChannel(i); !i.Fresh() || src != nil || facts.WouldDisconnect(f, i, f.PrimaryAddr) == "" {
			continue
		}
		w.Cause += " Two replicas have the same server_id. They disconnect each other, which can make the primary hang."
		r := newServerIDAction(f, i)
		if facts.RefuseInactive(f) != nil { // the end of the pause comes first
			r = facts.Instruction{Text: w.Remedy, Command: w.Command, LastResort: w.LastResort}.Then(r)
		} else if w.Remedy != "" {
			r = r.Then(facts.Instruct("Continue only if that does not help.")).
				Else(facts.Instruction{Text: w.Remedy, Command: cmp.Or(w.Command, w.LastResort)})
		}
		return withRemedy(w, r)
	}
	return w
}

// newServerIDAction gives a replica a server_id of its own. If starting replication could delete
// the relay log, it leaves that to the failover.
func newServerIDAction(f *facts.Facts, i *topology.Instance) facts.Instruction {
	id := uint32(1_000_000) // far from the numbers that people choose
	for _, o := range f.Members() {
		if o.State != nil && o.State.ServerID >= id && o.State.ServerID < 2_000_000 {
			id = o.State.ServerID + 1
		}
	}
	statement := fmt.Sprintf("SET GLOBAL server_id=%d", id)
	switch {
	case !i.State.IsReplica(): // there is nothing to start, and Remora attaches it
	case i.State.Flavor != "mariadb":
		statement += "; START REPLICA"
	case !startMayDeleteLastCopy(f, i):
		statement += "; START SLAVE"
	}
	return facts.Instruct("Run `%s` on %s. Then set the new server_id in that server's option file.", statement,
		i.Addr).WithSQL(f, statement, i.Addr)
}
