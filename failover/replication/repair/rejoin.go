package repair

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// PlanRejoin returns the steps for a request to make a server a replica again, or a refusal. After
// the first step that changes data, it is called again for a plain rejoin. While the primary is
// dead, there may be no steps: the next failover gives the server its source.
func PlanRejoin(c *assess.Cluster, r model.RejoinRequest) ([]model.Step, *model.Refusal) {
	if list := RejoinObstacles(c, r); len(list) > 0 {
		return nil, &list[0]
	}
	c = trustingRestored(c, r)
	rejoin := rejoinByPosition
	if c.UsesGTID {
		rejoin = rejoinByGTID
	}
	if step, isDue := finishRevert(c, c.Server(r.Server)); isDue && r.Discard {
		return guard.CheckAll(c, []model.Step{step}, consentOf(r))
	}
	steps, no := rejoin(c, c.Server(r.Server), r)
	if no != nil {
		return nil, no
	}
	return guard.CheckAll(c, steps, consentOf(r))
}

// refuseCloneFromPrimary refuses a clone that cannot succeed in the current state of the primary.
func refuseCloneFromPrimary(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if c.Primary.LogClosed {
		return model.RefuseServer(c.PrimaryAddr, "primary",
			"primary %s has closed its binary log, so a copy would miss its next writes", c.PrimaryAddr).
			Advising("first repair the primary as described in docs/on-call/replication.md#missing-rows")
	}
	if c.KeepsFilteringLog(s.Addr) {
		return model.RefuseServer(c.PrimaryAddr, "primary",
			"primary %s still has binary log filters (%s), so a copy would miss its next writes",
			c.PrimaryAddr, c.Primary.BinlogFilters).Advising("%s", AdviseRemovingLogFilters(c))
	}
	if CloneWouldWait(c, s) {
		return model.RefuseServer(c.PrimaryAddr, "primary",
			"MySQL cannot clone from primary %s while commits wait for a semi-sync replica", c.PrimaryAddr).
			Advising("start another replica. Alternatively, pause the cluster, and disable semi-sync on the primary for the " +
				"time of the clone")
	}
	return nil
}

// AdviseRemovingLogFilters describes how to make the primary log all databases without a failover.
func AdviseRemovingLogFilters(c *assess.Cluster) string {
	return fmt.Sprintf("first remove binlog_do_db and binlog_ignore_db from the option file of %s, and restart that server "+
		"while the cluster is paused", c.PrimaryAddr)
}

// CloneWouldWait reports whether MySQL's CLONE would delete the data of a server and then wait for
// the commits of the primary, which wait for a replica.
func CloneWouldWait(c *assess.Cluster, s *assess.Server) bool {
	return c.Traits.CanClone && c.Policy.Clone.Command == "" && donorFor(c, s) == c.PrimaryAddr &&
		c.Primary.HasWaitingCommits()
}

func rejoinByGTID(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) ([]model.Step, *model.Refusal) {
	if !c.Primary.Fresh() {
		return rejoinWithoutPrimary(c, s, r)
	}
	repoint := model.Step{
		Kind: model.Repoint, Target: s.Addr, Source: c.PrimaryAddr, SemiSync: c.ReplicaSemiSync(s),
		Reason:         fmt.Sprintf("%s follows primary %s again", s.Addr, c.PrimaryAddr),
		ChannelOptions: model.ChannelOptions{Model: c.ModelFor(s, c.PrimaryAddr)},
	}
	if hasOldPosition(c, s) {
		repoint.Until = s.Executed.Set()
	}
	extra, pair := c.ExtraOf(s), s.Below(c.Primary)
	if gone := c.PurgedExtra(s); !gone.Empty() && !r.Clone { // the guard has judged a clone
		return nil, model.RefuseServer(s.Addr, "last_copy",
			"Remora cannot revert or save the errant transactions %s, because %s has purged them from its binary logs",
			assess.ClipSet(gone), s.Addr).
			Advising("back up the server, because it may have the only copy of some rows. Then %s --allow-data-loss", replaceAllData(c, s))
	}
	if _, no := guard.Check(c, repoint, guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: r.AllowDataLoss}); no != nil &&
		no.Rule == model.RuleLastCopy {
		return nil, no // before Remora changes any data
	}
	var steps []model.Step
	if !extra.Empty() { // also if a file has these GTIDs: only a new one is certain to have this content
		save := saveStep(c, s, extra)
		save.Optional = r.AllowDataLoss
		steps = append(steps, save)
	}
	switch {
	case r.Clone:
		if no := refuseClone(c, s, r.Donor); no != nil {
			return nil, no
		}
		return append(steps, cloneStep(c, s, r.Donor)), nil
	case pair.MustApplyFirst():
		return nil, model.RefuseServer(s.Addr, "purged", "%s", pair.DescribeUnavailable()).
			Advising("%s", assess.AdviseApplying(s)).Seeing(assess.ApplyFirstPage)
	case pair.DescribeUnavailable() != nil:
		return nil, model.RefuseServer(s.Addr, "purged", "%s", pair.DescribeUnavailable()).
			Advising("%s", replaceAllData(c, s)).WithCommand()
	case extra.Empty() && !pair.IsContained():
		return nil, model.RefuseServer(s.Addr, "divergent",
			"%s has transactions that originated on primary %s, but %s no longer has them", s.Addr, c.PrimaryAddr, c.PrimaryAddr).
			Advising("%s", replaceAllData(c, s))
	case extra.Empty():
		return []model.Step{repoint}, nil
	case !r.Discard:
		return nil, refuseDiverged(c, s, extra)
	}
	return append(steps, revertStep(c, s, extra, steps[0].Reason)), nil
}

func refuseDiverged(c *assess.Cluster, s *assess.Server, extra gtid.Set) *model.Refusal {
	return model.RefuseServer(s.Addr, "divergent", "%s has %s that primary %s does not have: %s; %s",
		s.Addr, phrase.Count(extra.Count(), "transaction"), c.PrimaryAddr, assess.ClipSet(extra), DescribeSavedTransactions(c, s,
			extra)).Advising("revert the extra transactions with --discard. If that is not possible, %s", replaceAllData(c, s))
}

// PredictRejoinFailure returns the refusal that a rejoin would get later, by the saved transactions
// and by earlier attempts; nil if there is none. The command still tries, because an operator may
// have removed the reason.
func PredictRejoinFailure(c *assess.Cluster, r model.RejoinRequest) *model.Refusal {
	s := c.Server(r.Server)
	saved := c.SavingsOf(s.Addr, c.ExtraOf(s))
	if saved.HasGaps() && !r.AllowDataLoss {
		return model.RefuseServer(s.Addr, "last_copy", "Remora cannot save or revert all extra transactions of %s", s.Addr).
			Advising("back up that server. Then %s --allow-data-loss", replaceAllData(c, s))
	}
	if n := saved.Irreversible(); r.Discard && n > 0 {
		return model.RefuseServer(s.Addr, "divergent",
			"Remora cannot revert %s of %s, and cannot prove that its data equal those of the primary",
			phrase.Count(n, "extra transaction"), s.Addr).Advising("%s", replaceAllData(c, s))
	}
	if received := c.ReceivedExtra(s); r.Discard && !received.Empty() {
		return model.RefuseServer(s.Addr, "divergent", "Remora cannot revert %s, which %s has received through replication",
			assess.ClipSet(received), s.Addr).Advising("%s", replaceAllData(c, s))
	}
	for _, op := range c.Operations {
		isSameRevert := r.Discard && op.Discard && op.Server == s.Addr
		if isSameRevert && op.State == model.OperationFailed && !op.IsInterrupted {
			return model.RefuseServer(s.Addr, "divergent", "operation %s could not revert the extra transactions: %s",
				op.ID, op.Message).Advising("%s", replaceAllData(c, s))
		}
	}
	return nil
}

// FailsAgain refuses a plain rejoin if replication has stopped with a permanent error, because it
// would fail with the same error.
func FailsAgain(c *assess.Cluster, r model.RejoinRequest) *model.Refusal {
	s := c.Server(r.Server)
	if r.Ways() > 0 || !s.Fresh() || s.Channel() == nil {
		return nil
	}
	src := s.Channel()
	stop := assess.NewStop(src.SQLErrno, src.SQLError)
	if src.SQL != topology.ThreadNo || src.SQLErrno == 0 || stop.Remedy != assess.ByHand {
		return nil
	}
	return model.RefuseServer(s.Addr, "sql_error", "replication on %s stopped with %s%s",
		s.Addr, stop, phrase.Colon(src.SQLError)).
		Advising("to replace all data, run `remora server rejoin %s %s --clone`. If you have fixed the cause, use --restored instead",
			c.Snapshot.Cluster, s.Addr.ShellWord())
}

// refuseAnyRejoin returns the refusals that apply to every method of a rejoin.
func refuseAnyRejoin(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) *model.Refusal {
	if c.Observed {
		no := c.RefuseObserved()
		return &no
	}
	return mayRejoinManaged(c, s, r)
}

func mayRejoinManaged(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) *model.Refusal {
	switch {
	case r.Ways() > 1:
		return model.RefuseServer(r.Server, "request", "--discard, --clone and --restored cannot be combined").
			Advising("use only one of these options")
	case c.Intent != nil:
		return model.RefuseServer(r.Server, "open_intent", "%s %s from %s to %s is still running",
			c.Intent.Kind, c.Intent.ID, c.Intent.From, c.Intent.To).Advising("wait for the running recovery to finish")
	case s == nil:
		return model.RefuseServer(r.Server, "target", "%s is not a server of cluster %s", r.Server, c.Snapshot.Cluster).
			Advising("choose a server listed by `remora topology`")
	case s.Addr == c.PrimaryAddr:
		return model.RefuseServer(r.Server, "target", "%s is the primary", r.Server).Advising("switch over first")
	case !c.Primary.Fresh() && !mayRejoinWithoutPrimary(c, s, r):
		return refuseWithoutPrimary(c, s)
	case !s.Fresh() && s.ReplacedView() != nil:
		return model.RefuseServer(r.Server, "replaced", "the identity of the server at %s has changed: %s",
			r.Server, s.ReplacedView().Error).Advising("if you have restored it from a backup of the primary, use --restored")
	case c.MayLackAccounts(s):
		return c.RefuseWithoutAccounts(s)
	case !s.Fresh():
		return model.RefuseServer(r.Server, "stale", "%s is unavailable (%s)", r.Server, s.Reach.Describe()).
			Advising("start the server, and wait until it is reachable")
	case s.IsGroupMember():
		return s.RefuseGroupMember()
	case s.MultiSource():
		return model.RefuseServer(r.Server, "channels",
			"%s replicates from several sources: %s. Remora does not reconfigure multi-source replicas", r.Server, s.ChannelNames()).
			Advising("remove all replication channels except one, or configure the replica manually")
	case refuseBusy(c, s) != nil:
		return refuseBusy(c, s)
	case s.Product != c.Product:
		return model.RefuseServer(r.Server, "flavor", "%s runs %s, but primary %s runs %s", r.Server, s.Product, c.PrimaryAddr,
			c.Product).Advising("replace the server with a server that runs the same database product as the primary")
	case !s.IsFullyReadOnly():
		return model.RefuseServer(r.Server, "writable", "%s is not fully read-only, so some accounts can still write to it",
			r.Server).Advising("on the server, run `SET GLOBAL read_only=1` (MariaDB) or `SET GLOBAL super_read_only=1` (MySQL)")
	}
	if nodes := c.ProxiesStillWritingTo(s); len(nodes) > 0 {
		return model.RefuseServer(r.Server, "left_behind",
			"%s. As a replica, %s would commit these writes without a semi-sync acknowledgement", assess.ServedWords(nodes), r.Server).
			Advising("%s", assess.FenceProxiesAdvice(nodes))
	}
	isAlive := func(x *assess.Server) bool { return x.Reach != topology.Down } // a dead one cannot be repointed
	if list := xslices.Filter(c.ReplicasOf(s.Addr), isAlive); (r.Discard || r.Clone) && len(list) > 0 {
		return model.RefuseServer(r.Server, "replicas", "%s is still the replication source of %s",
			r.Server, topology.JoinAddrs(assess.Addrs(list))).Advising("first repoint the server's replicas to the primary")
	}
	return nil
}

// refuseClone returns the reason why a server cannot get a copy. An empty donor lets Remora choose
// one.
func refuseClone(c *assess.Cluster, s *assess.Server, donor topology.Addr) *model.Refusal {
	switch d := c.Server(donor); {
	case whyClone(c, s) == nil:
		return model.RefuseServer(s.Addr, "contained",
			"%s does not need to be cloned: it is not empty, it can replicate, and primary %s has all of its transactions", s.Addr,
			c.PrimaryAddr).Advising("rejoin it without --clone. If its rows differ, see docs/operate/servers.md#rebuild-a-replica")
	case whyNoClone(c, s) != nil:
		return model.RefuseServer(s.Addr, "clone_command", "%s", whyNoClone(c, s)).Advising("%s", replaceAllData(c, s))
	case donor != "" && (d == nil || (d != c.Primary && !canDonate(c, d, s))):
		return model.RefuseServer(s.Addr, "donor", "%s is not a healthy replica with all data and the version of %s", donor, s.Addr).
			Advising("choose another donor, or let Remora choose")
	}
	return nil
}

// refuseBusy refuses a rejoin beside another operation that replaces data.
func refuseBusy(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if c.NextTopServer() != "" {
		return model.RefuseServer(s.Addr, "site", "the site is being rebuilt, and %s still has the old data", c.PrimaryAddr).
			Advising("wait for the end of the rebuild")
	}
	if op := c.ActiveRejoin(s.Addr); op != nil {
		return model.RefuseServer(s.Addr, "busy", "%s is already running (operation %s)%s",
			op, op.ID, phrase.Colon(op.Progress.String())).Advising("wait for the rejoin to finish")
	}
	return nil
}

// whyClone returns the reason why a server needs a clone.
func whyClone(c *assess.Cluster, s *assess.Server) *reason.Reason {
	extra := c.ExtraOf(s)
	src, pair := s.Channel(), s.Below(c.Primary)
	switch {
	case s.IsTainted():
		return reason.New(s.Integrity.Message)
	case c.WhyDoubted(s) != nil && extra.Empty():
		return c.WhyDoubted(s)
	case !extra.Empty():
		return reason.Newf("%s has %s that primary %s does not have", s.Addr, phrase.Count(extra.Count(), "transaction"), c.PrimaryAddr)
	case s.Executed.Empty():
		return reason.Newf("%s has no GTID history", s.Addr)
	case src != nil && len(src.Stops) > 0 && assess.RemedyOf(src.Stops) <= assess.AwaitIt:
		return reason.Newf("replication on %s stopped with %s", s.Addr, src.Stops[0])
	case !pair.IsContained():
		return reason.Newf("the GTID history of %s differs from that of primary %s", s.Addr, c.PrimaryAddr)
	}
	return pair.DescribeUnavailable()
}

// whyNoClone returns the reason why a clone to a server is impossible; nil if it is possible.
func whyNoClone(c *assess.Cluster, s *assess.Server) *reason.Reason {
	return reason.If(c.Policy.Clone.Command == "" && !s.Traits.CanClone,
		"MariaDB has no built-in clone feature, and the policy for cluster %s has no clone.command", c.Snapshot.Cluster)
}

// replaceAllData describes how a server gets the data of the primary if nothing else is possible.
func replaceAllData(c *assess.Cluster, s *assess.Server) string {
	if whyNoClone(c, s) == nil {
		return "replace all data with --clone"
	}
	return fmt.Sprintf("restore a backup of the primary on this server, and then run `remora server rejoin %s %s --restored`. "+
		"Or set clone.command in the policy and use --clone", c.Snapshot.Cluster, s.Addr.ShellWord())
}

func cloneStep(c *assess.Cluster, s *assess.Server, donor topology.Addr) model.Step {
	donor = cmp.Or(donor, donorFor(c, s))
	return model.Step{
		Kind: model.Clone, Target: s.Addr, Source: donor, Wait: c.Policy.Clone.Timeout,
		Reason: fmt.Sprintf("%s; all data on the server will be replaced with a copy from %s", whyClone(c, s), donor),
	}
}

// donorFor selects the source of a clone: a healthy replica, preferably in the same data center,
// otherwise the primary. It skips a donor from which a clone failed recently.
func donorFor(c *assess.Cluster, s *assess.Server) topology.Addr {
	best, home := c.PrimaryAddr, c.Policy.Server(s.Addr).DataCenter
	for _, r := range c.DirectReplicas {
		if !canDonate(c, r, s) || c.LastTry(model.Step{Kind: model.Clone, Target: s.Addr, Source: r.Addr}).Failed() {
			continue
		}
		if best == c.PrimaryAddr || (c.Policy.Server(r.Addr).DataCenter == home && c.Policy.Server(best).DataCenter != home) {
			best = r.Addr
		}
	}
	return best
}

func canDonate(c *assess.Cluster, r, s *assess.Server) bool {
	op := c.OperationOn(r.Addr)
	isFree := op == nil || op.Server == s.Addr
	return r != s && isFree && c.MayDonate(r) && s.Below(r).CanCopy()
}

func refuseWithoutPrimary(c *assess.Cluster, s *assess.Server) *model.Refusal {
	return model.RefuseServer(s.Addr, "primary",
		"Remora cannot compare the server with primary %s, which is unavailable (%s)",
		c.PrimaryAddr, c.Reach(c.PrimaryAddr).Describe()).Advising("wait until the primary is reachable")
}
