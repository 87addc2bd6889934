package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// writesThatWait is the answer if commits are blocked because acknowledgements are missing.
func writesThatWait(c *assess.Cluster) model.Writes {
	switch v := c.Primary.CanCommit(); {
	case v.Answer != assess.No:
		return model.Writes{Possible: model.WritesPossible}
	case v.Reason == assess.Stalled:
		const releaseTime = 10 * time.Second
		actions := stalledReplicasActions(c)
		if len(c.Unacknowledged()) > 0 && c.Primary.Commits.Stalled < releaseTime {
			actions = []advice.Action{waitOrResume(c)} // Remora ends the wait
		}
		return impossible(phrase.Sentence(v.Message+". "+repair.StalledResolution(c)),
			append(actions, replaceWaitingPrimary(c)...)...).Because(seenOn(c.Primary, topology.CauseAcknowledgement))
	}
	causes, actions := whyNoAcknowledgement(c)
	wait := "Commits are waiting for a semi-sync acknowledgement. Waiting does not lose data."
	if why := c.WhyProxyEndsWaits(); why != nil {
		wait = "Commits are waiting for a semi-sync acknowledgement, but can succeed without one: " + why.String() + "."
	}
	if c.Degrades() && !c.Observed {
		wait = phrase.Sentence("commits are waiting for a semi-sync acknowledgement; " + repair.BlockedResolution(c))
		if c.RefuseInactive() == nil && c.Primary.WhyNeverAlone() == nil {
			actions = nil
		}
	}
	if len(actions) == 0 {
		actions = append(actions, waitOrResume(c))
	}
	w := impossible(strings.Join(append(causes, wait), " "),
		actions...).Because(seenOn(c.Primary, topology.CauseAcknowledgement))
	for _, s := range c.Others() {
		if isStoppedByPerson(s) {
			w = w.Because(seenOn(s, topology.CauseStoppedByPerson))
		}
	}
	if x := c.Primary.Commits; !x.LackReplicas() && x.Stalled == 0 { // an unreadable replica may acknowledge them
		w.Certainty = model.CertaintyPossible
	}
	return w
}

// isStoppedByPerson reports whether the record of a replica shows who has stopped it. A thread
// without an error can also have been stopped by Remora, or never have been started.
func isStoppedByPerson(s *assess.Server) bool {
	src, _ := s.StoppedChannel()
	return src != nil && s.Record.Held.Any()
}

// waitOrResume is the action if Remora ends a problem itself, unless the cluster is paused or
// observed.
func waitOrResume(c *assess.Cluster) advice.Action {
	if no := c.RefuseInactive(); no != nil {
		return actionOf(*no)
	}
	return awaitRepair(c, "", advice.Wait.Now().Saying("Remora restores writes by itself"))
}

// absence explains why replicas do not acknowledge.
type absence struct {
	causes []string
	// actions bring these replicas back.
	actions                   []advice.Action
	hasStopped, hasUnreadable bool
}

func whyReplicasAreAway(c *assess.Cluster) absence {
	var causes []string
	var actions []advice.Action
	var manual, stopped, away, silent []topology.Addr
	var repairs, starts, returns []advice.Action
	for _, s := range c.Others() {
		switch src, stops := s.StoppedChannel(); {
		case !s.Fresh():
			away, starts = append(away, s.Addr), append(starts, restoreServer(c, s))
		case src != nil && isStoppedByRecovery(c, s, src):
			stopped, actions = append(stopped, s.Addr), append(actions, advice.Wait.Now().Saying(
				"Remora is connecting the replicas to the primary"))
		case s.IsDetachedByHand() && s.Record.Manual.IsSuspended():
			causes = append(causes, fmt.Sprintf("A person has removed the replication source of %s.", s.Addr))
			actions = append(actions, advice.AttachReplica.On(s.Addr))
		case len(stops) == 0 && c.LeftBehind(s.Addr, c.SourceOf(s.Addr)):
			silent = append(silent, s.Addr) // starting replication from the old source would not help
		case len(stops) == 0 && isStoppedByPerson(s):
			manual, actions = append(manual, s.Addr), append(actions, startReplication(c, s))
		case src != nil && len(stops) == 0:
			stopped, actions = append(stopped, s.Addr), append(actions, startReplication(c, s))
		case src != nil && waitsForEndOfDowntime(c, s):
			causes = append(causes, fmt.Sprintf("An error stopped replication on %s, which is in downtime.", s.Addr))
			actions = append(actions, advice.EndDowntime.On(s.Addr))
		case src != nil:
			causes = append(causes, phrase.Sentence(fmt.Sprintf("on %s, %s", s.Addr, describeStop(src, stops))))
			repairs = append(repairs, repairReplication(c, s))
		case failsToConnect(c, s):
			causes = append(causes, phrase.Sentence(fmt.Sprintf("%s cannot connect to the primary: %s", s.Addr,
				s.ChannelTo(c.PrimaryAddr).IOError)))
			actions = append(actions, repairConnection(c, s, s.ChannelTo(c.PrimaryAddr)))
		case !s.IsReplica():
			causes = append(causes, fmt.Sprintf("%s is not a replica.", s.Addr))
			returns = append(returns, returnAsReplica(c, s)...)
		case !s.Receives(c.PrimaryAddr):
			silent, actions = append(silent, s.Addr), append(actions, reconnect(c, s)...)
		case s.CanAcknowledge() && !s.IsSemiSyncReplica() && (c.Observed || !c.Policy.SemiSync.Manage):
			causes = append(causes, fmt.Sprintf("Semi-sync is off on %s, and Remora does not manage it.", s.Addr))
			actions = append(actions, enableAcknowledgements(c, s))
		}
	}
	causes = slices.Concat(causes, sentenceAbout(manual, "Replication was stopped manually on %s."),
		sentenceAbout(stopped, "Replication is stopped on %s."), sentenceAbout(away, "Remora cannot reach %s."),
		sentenceAbout(silent, "Binary log events from the primary are not reaching %s."))
	actions = slices.Concat(actions, starts, repairs, returns)
	if len(silent) > 0 {
		actions = append(actions, checkNetwork(topology.JoinAddrs(silent), c.PrimaryAddr))
	}
	return absence{causes, actions, len(manual)+len(stopped) > 0, len(away) > 0}
}

// returnAsReplica proposes what the findings about a server without a source propose.
func returnAsReplica(c *assess.Cluster, s *assess.Server) []advice.Action {
	switch {
	case s.Record.Manual.IsSuspended():
		return []advice.Action{advice.AttachReplica.On(s.Addr)}
	case needsClone(c, s):
		return nil // see restoreReplica
	case !s.Below(c.Primary).Ahead().Empty():
		return []advice.Action{read("docs/on-call/after-failover.md#a-diverged-server", s.Addr).
			Using(fmt.Sprintf("remora server rejoin %s %s --discard --dry-run", c.Snapshot.Cluster, s.Addr.ShellWord())).
			Saying("see whether Remora can revert the transactions that only %s has", s.Addr)}
	}
	return []advice.Action{advice.Rejoin.On(s.Addr)}
}

// enableAcknowledgements proposes the statements that let a replica acknowledge. A restart of the
// server ends their effect.
func enableAcknowledgements(c *assess.Cluster, s *assess.Server) advice.Action {
	name := "rpl_semi_sync_slave_enabled"
	if _, exists := s.Setup().Variables["rpl_semi_sync_replica_enabled"]; exists {
		name = "rpl_semi_sync_replica_enabled"
	}
	start := c.Traits.StartReplica + " IO_THREAD"
	stop := strings.Replace(start, "START", "STOP", 1)
	return advice.EnableSemiSync.On(s.Addr).Running("SET GLOBAL %s = ON; %s; %s", name, stop, start)
}

// whyNoAcknowledgement returns the reasons why replicas do not acknowledge, and proposes what to
// do.
func whyNoAcknowledgement(c *assess.Cluster) (causes []string, actions []advice.Action) {
	x := whyReplicasAreAway(c)
	if isReconnecting(c) || x.hasStopped {
		return x.causes, x.actions
	}
	actions = append(x.actions, restoreReplica(c)...)
	if !x.hasUnreadable {
		actions = append(actions, replaceWaitingPrimary(c)...)
	}
	return x.causes, actions
}

// reconnect proposes to restart the IO thread of a silent replica, or to wait while Remora does.
func reconnect(c *assess.Cluster, s *assess.Server) []advice.Action {
	x := s.Channel()
	// With a stopped SQL thread, MariaDB would delete the relay log.
	if !c.NeedsReconnect(s) || x.SQL != topology.ThreadYes || repair.WhyNotRestart(c, s, x) != nil {
		return nil
	}
	if c.RefuseInactive() == nil && c.Policy.Repair.BrokenReplication {
		return []advice.Action{advice.Wait.Now().Saying("Remora is reconnecting the replicas")}
	}
	start := c.Traits.StartReplica + " IO_THREAD"
	return []advice.Action{advice.Reconnect.On(s.Addr).Running("%s; %s", strings.Replace(start, "START", "STOP", 1), start)}
}

func failsToConnect(c *assess.Cluster, s *assess.Server) bool {
	src := s.ChannelTo(c.PrimaryAddr)
	return src != nil && src.IO == topology.ThreadConnecting && src.IOErrno != 0
}

// repairConnection proposes what to do about a replica that cannot connect to its running source.
func repairConnection(c *assess.Cluster, s *assess.Server, src *assess.Channel) advice.Action {
	if why := c.WhyRefusesReplicas(src.Source); why != "" {
		return read(stoppedPage, src.Source).Saying("correct the replication account on %s, which refuses it: %s",
			src.Source, why)
	}
	return read(unreachablePage, s.Addr).Saying("find out why the replica receives nothing from %s", src.Addr)
}

// startReplication proposes to start a stopped replica. Remora's command needs GTID and a managed
// cluster.
func startReplication(c *assess.Cluster, s *assess.Server) advice.Action {
	if c.Observed || !c.UsesGTID || s.MultiSource() {
		return advice.StartReplication.On(s.Addr).Running("%s", c.Traits.StartReplica)
	}
	return advice.StartReplica.On(s.Addr)
}

// isReconnecting reports whether commits have only just begun to wait, and a replica may end the
// wait by itself. It is then too early for advice that replaces data or disables semi-sync.
func isReconnecting(c *assess.Cluster) bool {
	const reconnectTime = 5 * time.Second
	s, isMeasured := c.Primary.Commits, c.Primary.GTIDMode == "ON" // see [topology.Stall]
	return isMeasured && s.Waiting > 0 && s.Stalled < reconnectTime &&
		slices.ContainsFunc(c.Others(), func(server *assess.Server) bool {
			src := server.ChannelTo(c.PrimaryAddr)
			return server.Fresh() && src != nil && src.IO == topology.ThreadConnecting
		})
}

// longWait is how long commits wait before the status offers a command that can lose data.
const longWait = 20 * time.Second

// replaceWaitingPrimary is the last resort if commits have waited for a long time, and the replicas
// are enough to commit without the primary.
func replaceWaitingPrimary(c *assess.Cluster) []advice.Action {
	s := c.Primary.Commits
	if s.Stalled < longWait || len(xslices.Filter(c.Others(), (*assess.Server).Fresh)) <= s.Required {
		return nil
	}
	return failoverActions(c)
}

// stalledReplicasActions proposes what to do if replicas are connected and do not acknowledge. It
// names the server that the GTIDs point to.
func stalledReplicasActions(c *assess.Cluster) []advice.Action {
	if have := c.Unacknowledged(); len(have) > 0 {
		return []advice.Action{read(stallPage, c.PrimaryAddr).Saying("check the disks and the error log of the "+
			"primary, because the transactions have reached %s", topology.JoinAddrs(have))}
	}
	list := restoreReplica(c)
	if behind := assess.Addrs(c.ReplicasReceivingBacklog()); len(list) == 0 && len(behind) > 0 {
		list = append(list, advice.Wait.Now().Saying("writes return when the binary log has reached %s",
			topology.JoinAddrs(behind)))
		for _, s := range c.Others() {
			if !s.Fresh() { // it may be less far behind
				list = append(list, restoreServer(c, s))
			}
		}
	}
	if len(list) > 0 {
		return list
	}
	return []advice.Action{read(stallPage).Saying("check the disks and relay logs on the replicas")}
}

// restoreReplica proposes how to get back the replicas that cannot replicate as they are.
func restoreReplica(c *assess.Cluster) (list []advice.Action) {
	for _, s := range c.Others() {
		if !s.Fresh() {
			continue
		}
		switch {
		case s.HasIDOfPrimary():
			list = append(list, newServerID(c, s))
		case !needsClone(c, s) || cannotReachPrimary(c, s):
			continue
		case c.KeepsFilteringLog(s.Addr):
			list = append(list, read(missingRowsPage, c.PrimaryAddr).Saying("%s needs a clone, but the primary has binary log "+
				"filters", s.Addr))
		case repair.CloneWouldWait(c, s):
			a := advice.ReleaseForClone.On(c.PrimaryAddr).Running("SET GLOBAL rpl_semi_sync_source_enabled=0").
				Saying("a replica must be cloned, but a clone cannot start while commits wait")
			list = append(list, a.Using(fmt.Sprintf("remora pause %s --for 4h --reason clone && %s", c.Snapshot.Cluster,
				advice.Describe(c.Snapshot.Cluster, c.Traits.Client, a)[0].Command)))
		default:
			list = append(list, advice.Clone.On(s.Addr), advice.ForceClone.On(s.Addr))
		}
	}
	return list
}

// needsClone reports whether a replica cannot replicate with the data that it has.
func needsClone(c *assess.Cluster, s *assess.Server) bool {
	if s.IsTainted() && s.Integrity.Reason != assess.Cloning {
		return true
	}
	if !s.Below(c.Primary).Unavailable().Empty() {
		return true
	}
	src, stops := s.StoppedChannel()
	return src != nil && len(stops) > 0 && repair.NeedsRepairByHand(c, s, stops)
}

// cannotReachPrimary reports whether the IO thread of a replica runs, but gets no answer from the
// primary. A clone would delete its data, and it still could not acknowledge anything.
func cannotReachPrimary(c *assess.Cluster, s *assess.Server) bool {
	src := s.ChannelTo(c.PrimaryAddr)
	if !s.Fresh() || src == nil || src.IO == topology.ThreadNo || s.Receives(c.PrimaryAddr) {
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

// withDuplicateID puts the action first that separates two replicas with one server_id. They
// disconnect each other, and a MariaDB primary with semi-sync hangs for seconds each time (seen on
// 10.11). All other symptoms then change every second.
func withDuplicateID(c *assess.Cluster, w model.Writes) model.Writes {
	if !c.Traits.DumpThreadsHang || c.Policy.Durability != policy.SemiSync {
		return w
	}
	for _, s := range slices.Backward(c.ReplicasOf(c.PrimaryAddr)) {
		// The command must not start a thread that somebody has stopped.
		if src, _ := s.StoppedChannel(); !s.Fresh() || src != nil || c.WouldDisconnect(s, c.PrimaryAddr) == nil {
			continue
		}
		w.Cause += " Two replicas have the same server_id. They disconnect each other, which can make the primary hang."
		at := 0
		if c.RefuseInactive() != nil { // the end of the pause comes first
			at = min(1, len(w.Actions))
		}
		w.Actions = slices.Insert(w.Actions, at, newServerID(c, s))
		return w
	}
	return w
}

// newServerID proposes a server_id of its own for a replica. If starting replication could delete
// the relay log, it leaves that to the failover.
func newServerID(c *assess.Cluster, s *assess.Server) advice.Action {
	id := uint32(1_000_000) // far from the numbers that people choose
	for _, o := range c.Servers {
		if o.WasRead() && o.ServerID >= id && o.ServerID < 2_000_000 {
			id = o.ServerID + 1
		}
	}
	// Remora attaches a server without a source.
	return advice.ChangeServerID.On(s.Addr).Running("SET GLOBAL server_id=%d%s", id,
		phrase.When(s.IsReplica() && !c.StartMayDeleteLastCopy(s), "; %s", s.Traits.StartReplica))
}

// sentenceAbout returns one sentence about some servers, or none if there are no servers.
func sentenceAbout(servers []topology.Addr, format string) []string {
	if len(servers) == 0 {
		return nil
	}
	return []string{fmt.Sprintf(format, topology.JoinAddrs(servers))}
}

// waitsForEndOfDowntime reports whether only a downtime keeps Remora from repairing a stopped
// replica.
func waitsForEndOfDowntime(c *assess.Cluster, s *assess.Server) bool {
	_, stops := s.StoppedChannel()
	return c.Downtime(s.Addr) != nil && !repair.NeedsRepairByHand(c, s, stops)
}
