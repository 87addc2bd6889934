package guard

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// relayLog refuses to delete the last copy of a transaction.
func (k *check) relayLog() (*reason.Reason, *model.Refusal) {
	s, keeper := k.server, k.Server(k.Resolve(k.step.Source))
	if !s.IsReplica() || s.HasAppliedAll() || s.Record.Cloning != nil || k.keepsRelayLog() {
		return nil, nil
	}
	if k.step.Kind == model.Revert || k.step.Kind == model.Clone { // a donor may lag
		keeper = k.Primary
	}
	if source := k.Server(k.SourceOf(s.Addr)); keeper == nil && source.Fresh() {
		keeper = source
	}
	if in := k.Intent; keeper == nil && in != nil && in.To != s.Addr {
		keeper = k.Server(in.To)
	}
	if keeper.IsRelaxed() && !k.Primary.Fresh() { // a power failure could destroy its copy
		keeper = nil
	}
	only := s.OnlyInRelayLog(keeper)
	if x := k.selectedChannel(); x != nil {
		only = only.Subtract(only.SubtractLinear(x.Received.Set()))
	}
	if k.step.Kind == model.StopReplica && (only.Empty() || !s.Traits.DropsRelayLog) {
		return nil, nil
	}
	if only.Empty() {
		return reason.Newf("deletes the relay log of %s, whose transactions exist elsewhere", s.Addr), nil
	}
	message := fmt.Sprintf("deletes the relay log of %s, which has the only copy of %s", s.Addr, assess.ClipSet(only))
	if k.AcceptsLoss {
		return reason.New(message), nil
	}
	return reason.New(message), model.RefuseServer(k.step.Target, "last_copy",
		"the relay log on %s may contain the only copy of %s, and Remora would have to delete it",
		k.step.Target, assess.ClipSet(only)).Advising("%s", AdviseSavingRelayLog(k.Cluster, s))
}

// selectedChannel returns the only channel of a multi-source replica that the step changes, or nil.
func (k *check) selectedChannel() *assess.Channel {
	source := k.step.Replaces
	if k.step.Kind == model.StartReplica && k.server.MultiSource() {
		source = k.step.Source
	}
	x, _ := xslices.Find(k.server.Channels, func(x *assess.Channel) bool { return x.Addr == source })
	return x
}

// keepsRelayLog reports whether the step keeps the relay log in the present state, although its
// kind can delete one.
func (k *check) keepsRelayLog() bool {
	switch k.step.Kind {
	case model.StartReplica:
		return !k.server.StartDeletesRelayLogOf(cmp.Or(k.selectedChannel(), k.server.Channel()))
	case model.SetWritable: // only the top server of a standby loses its sources
		return k.Site.State.MayWrite()
	default:
		return false
	}
}

// AdviseSavingRelayLog describes how to rejoin a replica whose relay log has the last copy of
// transactions.
func AdviseSavingRelayLog(c *assess.Cluster, s *assess.Server) string {
	return fmt.Sprintf("if the SQL thread is running, wait until it has applied the transactions, so that Remora can save them. "+
		"Otherwise copy the relay log files, read them with mysqlbinlog, and then run "+
		"`remora server rejoin %s %s --allow-data-loss`", c.Snapshot.Cluster, s.Addr.ShellWord())
}

// refuseRevertWithoutPrimary keeps the binary logs that a survivor of the primary may need.
func (k *check) refuseRevertWithoutPrimary() *model.Refusal {
	if k.step.Kind != model.Revert || k.Primary.Fresh() {
		return nil
	}
	why := k.WhyLogsAreNeeded(k.server)
	if why == nil {
		return nil
	}
	return &model.Refusal{Rule: model.RuleLastCopy, Subject: k.step.Target, Remedy: "wait until the primary is reachable",
		Message: "a revert would delete the binary logs of " + string(k.step.Target) + ", but " + why.String()}
}

// refusePartialRevert keeps the binary logs of a server that has written since the revert was
// planned. Its new rows would stay, and no GTID would show them.
func (k *check) refusePartialRevert() *model.Refusal {
	newer, isPlanned := k.ExtraOf(k.server).Subtract(k.step.Until), k.step.Kind == model.Revert && !k.step.Until.Empty()
	if !isPlanned || !k.Primary.Fresh() || k.server.HasOpenRevert() || newer.Empty() {
		return nil
	}
	return model.RefuseServer(k.step.Target, "last_copy", "%s has committed %s since the revert was planned", k.step.Target,
		assess.ClipSet(newer)).Advising("stop the client that writes there, and repeat the command")
}

// binaryLog refuses while the primary has lost transactions, and if a repair would delete some that
// are not saved. An operator's rejoin saves them in the step before.
func (k *check) binaryLog() (*reason.Reason, *model.Refusal) {
	message := fmt.Sprintf("deletes the binary logs of %s", k.step.Target)
	k.step.Limits.FormerReplicas, k.step.Limits.Judged = k.NamesOfNonReplicas(k.step.Target), k.server.Executed.Set()
	if k.server.HasResetItsLogs() {
		return nil, nil
	}
	if holder, lost := k.LostByPrimary(); holder != nil {
		return reason.New(message), model.RefuseServer(holder.Addr, "last_copy", "primary %s has lost %s that %s still has",
			k.PrimaryAddr, phrase.Count(lost.Count(), "transaction"), holder.Addr).
			Advising("promote a replica with `remora failover %s`", k.Snapshot.Cluster)
	}
	if no := cmp.Or(k.refuseRevertWithoutPrimary(), k.refusePartialRevert()); no != nil {
		return reason.New(message), no
	}
	wasAllowed := k.IsPromotionOrCommand || (k.step.Kind == model.Revert && k.server.HasOpenRevert())
	if extra := k.ExtraOf(k.server); !wasAllowed && !k.IsSaved(k.step.Target, extra) {
		return reason.New(message), model.RefuseServer(k.step.Target, "last_copy", "%s has the only copy of %s",
			k.step.Target, assess.ClipSet(extra)).Advising("wait until Remora has saved them")
	}
	return reason.New(message), nil
}

// data refuses a clone that would delete the last copy of something. The description of an accepted
// loss names the same.
func (k *check) data() (*reason.Reason, *model.Refusal) {
	message := fmt.Sprintf("deletes all data of %s", k.step.Target)
	why := k.WhyLastCopy(k.server, assess.BeforeClone{Saves: k.IsPromotionOrCommand, Compares: k.ComparesTablesLater})
	if why == nil {
		return reason.New(message), nil
	}
	no := model.RefuseServer(k.step.Target, "last_copy", "%s may have the only copy of some rows: %s", k.step.Target, why).
		Advising("back up the server, or verify that the primary has all rows. Then repeat the command with --allow-data-loss")
	if k.AcceptsLoss {
		return reason.Newf("%s, although %s", message, no.Message), nil
	}
	return reason.New(message), no
}

func (k *check) rows() (*reason.Reason, *model.Refusal) {
	return reason.Newf("reverts the rows of %s on %s", assess.ClipSet(k.step.Until), k.step.Target), nil
}

// isOutage reports whether writes are down, and not because Remora has paused them.
func (k *check) isOutage() bool {
	if in := k.Intent; in != nil {
		return in.Kind == model.KindFailover || k.IsDead(in.From) || k.Server(in.From).HasWaitingCommits()
	}
	return k.step.BlocksWrites
}

// sessions decides which sessions a step may end.
func (k *check) sessions() (*reason.Reason, *model.Refusal) {
	s, limits := k.server, &k.step.Limits
	if k.step.Kind == model.SetReadOnly {
		return reason.New(k.limitKillsForReadOnly()), nil
	}
	limits.NeedsEvidence, limits.KeepsClients = !k.isOutage(), s.IsReplica()
	switch {
	case !k.step.BlocksWrites && k.step.Kind != model.Promote:
		return nil, nil
	case limits.NeedsEvidence:
		return reason.Newf("ends a session on %s only if the server shows that its lock blocks this step", s.Addr), nil
	}
	return reason.Newf("ends the sessions on %s that may hold a lock, if a lock blocks this step", s.Addr), nil
}

// limitKillsForReadOnly is [check.sessions] for a server that becomes read-only. A fence ends all
// sessions. So does a switchover for clients that do not use ProxySQL, because nothing else moves
// them.
func (k *check) limitKillsForReadOnly() string {
	server, limits := k.server, &k.step.Limits
	isSwitchover := k.Intent != nil && server.Addr == k.Intent.From && !k.isOutage()
	isSiteSwitch := k.Intent == nil && k.step.GracePeriod > 0
	isPlanned := isSwitchover || isSiteSwitch
	if !isPlanned && (k.Intent != nil || (server.IsWritableOrTop() && !server.IsReplica())) {
		return fmt.Sprintf("ends all sessions of applications on %s", server.Addr)
	}
	limits.NeedsEvidence = true
	limits.KeepsClients = !isPlanned || (k.NeedsProxy && len(k.Snapshot.Publications)+len(k.Snapshot.Files) == 0)
	if t := k.RecentTest(server.Addr); t != nil && isPlanned {
		limits.PrivilegedUsers = xslices.Map(t.Privileged, func(s model.PrivilegedSession) string { return s.User })
	}
	limits.Attached = nil
	for _, p := range k.Snapshot.Proxies {
		if isPlanned && p.Epoch >= k.Snapshot.Route.Epoch { // a silent proxy may still show an earlier pause
			limits.Attached = append(limits.Attached, p.Attached...)
		}
	}
	text := fmt.Sprintf("interrupts the writes on %s that it can roll back, and waits for the others", server.Addr)
	if !limits.KeepsClients {
		return fmt.Sprintf("%s; then ends all sessions there, so that clients connect to the new primary", text)
	}
	return text + phrase.When(isPlanned, "; then ends the sessions that ProxySQL cannot move")
}

// connection refuses a repair that replaces a working connection, if a new one would be refused.
func (k *check) connection() (*reason.Reason, *model.Refusal) {
	s := k.server
	if x := s.Channel(); x == nil || x.IO != topology.ThreadYes {
		return nil, nil
	}
	writesDependOnIt := k.Intent != nil || k.step.BlocksWrites || k.Primary.HasWaitingCommits()
	keepsConnection := k.step.Kind == model.SetSemiSync && !s.MustReconnectFor(k.step.SemiSync)
	if writesDependOnIt || keepsConnection || k.step.NewPassword {
		return nil, nil
	}
	source := k.Resolve(cmp.Or(k.step.Source, k.SourceOf(s.Addr)))
	if t := k.RecentTest(source); t != nil && t.Replication != "" && s.Receives(k.SourceOf(s.Addr)) {
		return nil, model.RefuseServer(k.step.Target, "replication_account",
			"%s could not connect again, because %s rejects the replication account: %s", k.step.Target, source, t.Replication).
			Advising("fix the replication account, see `remora doctor`")
	}
	return reason.Newf("interrupts replication on %s for a moment", s.Addr), nil
}
