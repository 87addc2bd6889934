package repair

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// PlanRejoin returns the steps for a request to make a server a replica again, or a refusal. After
// the first step that changes data, it is called again for a plain rejoin.
func PlanRejoin(c *assess.Cluster, r model.RejoinRequest) ([]model.Step, *model.Refusal) {
	if r.Restored {
		c = c.Trusting(r.Server)
	}
	s := c.Server(r.Server)
	if no := refuseAnyRejoin(c, s, r); no != nil {
		return nil, no
	}
	if s.HasIDOfPrimary() {
		return nil, &model.Refusal{Rule: "server_id", Subject: s.Addr, Message: s.Integrity.Message,
			Remedy: "first give the server a unique server_id, both at runtime and in its option file"}
	}
	if why := c.WouldDisconnect(s, c.PrimaryAddr); why != nil {
		return nil, &model.Refusal{Rule: "server_id", Subject: s.Addr, Message: why.String(),
			Remedy: "give one of the two servers a unique server_id in its option file. On MySQL, also delete its " +
				"auto.cnf. Then restart that server"}
	}
	if s.Integrity.Reason == assess.Cloning && !r.Clone {
		return nil, &model.Refusal{Rule: "clone", Subject: s.Addr, Message: s.Integrity.Message,
			Remedy: "run the rejoin with --clone to copy the data again. If you restored the data yourself, use --restored"}
	}
	if no := refuseCloneFromPrimary(c, s); no != nil && r.Clone {
		return nil, no
	}
	consent := guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: r.AllowDataLoss}
	for act, asked := range map[model.StepKind]bool{model.Clone: r.Clone, model.Discard: r.Discard} {
		// The last copy of data matters more than the obstacles below.
		if _, no := guard.Check(c, model.Step{Kind: act, Target: s.Addr, Source: c.PrimaryAddr}, consent); asked &&
			no != nil {
			return nil, no
		}
	}
	if s.IsTainted() && !r.Clone {
		return nil, &model.Refusal{
			Rule: "incomplete", Subject: s.Addr, Message: s.Integrity.Message,
			Remedy: "rebuild the server with --clone. If you know that no data is missing, use --restored",
		}
	}
	rejoin := rejoinByPosition
	if c.UsesGTID {
		rejoin = rejoinByGTID
	}
	steps, no := rejoin(c, s, r)
	if no != nil {
		return nil, no
	}
	return guard.CheckAll(c, steps, consent)
}

// refuseCloneFromPrimary refuses a clone that cannot succeed in the current state of the primary.
func refuseCloneFromPrimary(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if c.Primary.LogClosed {
		return &model.Refusal{Rule: "primary", Subject: c.PrimaryAddr,
			Message: fmt.Sprintf("primary %s has closed its binary log, so a copy would miss its next writes", c.PrimaryAddr),
			Remedy:  "first repair the primary as described in docs/on-call/replication.md#missing-rows"}
	}
	if c.KeepsFilteringLog(s.Addr) {
		return &model.Refusal{Rule: "primary", Subject: c.PrimaryAddr,
			Message: fmt.Sprintf("primary %s still has binary log filters (%s), so a copy would miss its next writes",
				c.PrimaryAddr, c.Primary.BinlogFilters),
			Remedy: AdviseRemovingLogFilters(c)}
	}
	if CloneWouldWait(c, s) {
		return &model.Refusal{Rule: "primary", Subject: c.PrimaryAddr,
			Message: fmt.Sprintf("MySQL cannot clone from primary %s while commits wait for a semi-sync replica",
				c.PrimaryAddr),
			Remedy: "start another replica. Alternatively, pause the cluster, and disable semi-sync on the primary for the " +
				"time of the clone"}
	}
	return nil
}

// AdviseRemovingLogFilters describes how to make the primary log all databases without a failover.
func AdviseRemovingLogFilters(c *assess.Cluster) string {
	return fmt.Sprintf("first remove binlog_do_db and binlog_ignore_db from the option file of %s, and restart that "+
		"server while the cluster is paused", c.PrimaryAddr)
}

// CloneWouldWait reports whether MySQL's CLONE would delete the data of a server and then wait for
// the commits of the primary, which wait for a replica.
func CloneWouldWait(c *assess.Cluster, s *assess.Server) bool {
	return c.Traits.CanClone && c.Policy.Clone.Command == "" && donorFor(c, s) == c.PrimaryAddr &&
		c.Primary.HasWaitingCommits()
}

func rejoinByGTID(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) ([]model.Step, *model.Refusal) {
	repoint := model.Step{
		Kind: model.Repoint, Target: s.Addr, Source: c.PrimaryAddr, SemiSync: c.ReplicaSemiSync(s),
		Reason:         fmt.Sprintf("%s follows primary %s again", s.Addr, c.PrimaryAddr),
		ChannelOptions: model.ChannelOptions{Model: c.ModelFor(s, c.PrimaryAddr)},
	}
	if hasOldPosition(c, s) {
		repoint.Until = s.Executed.Set()
	}
	extra, pair := c.ExtraOf(s), s.Below(c.Primary)
	refuse := func(rule, change, format string, args ...any) ([]model.Step, *model.Refusal) {
		return nil, &model.Refusal{Rule: rule, Subject: s.Addr, Message: fmt.Sprintf(format, args...), Remedy: change}
	}
	if gone := c.PurgedExtra(s); !gone.Empty() && !(r.Clone && r.AllowDataLoss) {
		return refuse("last_copy", "back up the server, because it may have the only copy of some rows. Then "+
			replaceAllData(c, s)+" --allow-data-loss",
			"Remora cannot revert or save the errant transactions %s, because %s has purged them from its binary logs",
			assess.ClipSet(gone), s.Addr)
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
		return refuse("purged", assess.AdviseApplying(s), "%s", pair.DescribeUnavailable())
	case pair.DescribeUnavailable() != nil:
		return refuse("purged", replaceAllData(c, s), "%s", pair.DescribeUnavailable())
	case extra.Empty() && !pair.IsContained():
		return refuse("divergent", replaceAllData(c, s),
			"%s has transactions that originated on primary %s, but %s no longer has "+
				"them", s.Addr, c.PrimaryAddr, c.PrimaryAddr)
	case extra.Empty():
		return []model.Step{repoint}, nil
	case !r.Discard:
		return refuse("divergent", "revert the extra transactions with --discard. If that is not possible, "+
			replaceAllData(c, s),
			"%s has %s that primary %s does not have: %s; %s",
			s.Addr, phrase.Count(extra.Count(), "transaction"), c.PrimaryAddr, assess.ClipSet(extra),
			DescribeSavedTransactions(c, s, extra))
	}
	return append(steps, model.Step{
		Kind: model.Discard, Target: s.Addr, Until: c.Whole(s, extra), Wait: policy.Duration(model.Discard.Info().Limit),
		Reason: fmt.Sprintf("%s has %s that primary %s does not have: %s", s.Addr,
			phrase.Count(extra.Count(), "transaction"),
			c.PrimaryAddr, assess.ClipSet(extra)),
	}), nil
}

// PredictRejoinFailure returns the refusal that a rejoin would get later, by the saved transactions
// and by earlier attempts; nil if there is none. The command still tries, because an operator may
// have removed the reason.
func PredictRejoinFailure(c *assess.Cluster, r model.RejoinRequest) *model.Refusal {
	s := c.Server(r.Server)
	saved := c.SavingsOf(s.Addr, c.ExtraOf(s))
	if saved.HasGaps() && !r.AllowDataLoss {
		return &model.Refusal{Rule: "last_copy", Subject: s.Addr,
			Message: fmt.Sprintf("Remora cannot save or revert all extra transactions of %s", s.Addr),
			Remedy:  "back up that server. Then " + replaceAllData(c, s) + " --allow-data-loss"}
	}
	if n := saved.Irreversible(); r.Discard && n > 0 {
		return &model.Refusal{Rule: "divergent", Subject: s.Addr, Remedy: replaceAllData(c, s),
			Message: fmt.Sprintf("Remora cannot revert %s of %s, and cannot prove that its data equal those of the primary",
				phrase.Count(n, "extra transaction"), s.Addr)}
	}
	for _, op := range c.Operations {
		isSameRevert := r.Discard && op.Discard && op.Server == s.Addr
		if isSameRevert && op.State == model.OperationFailed && !op.IsInterrupted {
			return &model.Refusal{Rule: "divergent", Subject: s.Addr, Remedy: replaceAllData(c, s),
				Message: fmt.Sprintf("operation %s could not revert the extra transactions: %s", op.ID, op.Message)}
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
	return &model.Refusal{
		Rule: "sql_error", Subject: s.Addr,
		Message: fmt.Sprintf("replication on %s stopped with %s%s", s.Addr, stop, phrase.Colon(src.SQLError)),
		Remedy: fmt.Sprintf(
			"to replace all data, run `remora server rejoin %s %s --clone`. If you have fixed the cause, use --restored instead",
			c.Snapshot.Cluster, s.Addr),
	}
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
	no := func(rule, change, format string, args ...any) *model.Refusal {
		return &model.Refusal{Rule: rule, Subject: r.Server, Message: fmt.Sprintf(format, args...), Remedy: change}
	}
	switch {
	case r.Ways() > 1:
		return no("request", "use only one of these options", "--discard, --clone and --restored cannot be combined")
	case c.Intent != nil:
		return no("open_intent", "wait for the running recovery to finish", "%s %s from %s to %s is still running",
			c.Intent.Kind, c.Intent.ID, c.Intent.From, c.Intent.To)
	case s == nil:
		return no("target", "choose a server listed by `remora topology`", "%s is not a server of cluster %s",
			r.Server, c.Snapshot.Cluster)
	case s.Addr == c.PrimaryAddr:
		return no("target", "switch over first", "%s is the primary", s.Addr)
	case !c.Primary.Fresh():
		return no("primary", "wait until the primary is reachable",
			"Remora cannot compare the server with primary %s, which is unavailable (%s)", c.PrimaryAddr, c.Reach(c.PrimaryAddr).Describe())
	case !s.Fresh() && s.ReplacedView() != nil:
		return no("replaced", "if you have restored it from a backup of the primary, use --restored",
			"the identity of the server at %s has changed: %s", s.Addr, s.ReplacedView().Error)
	case !s.Fresh():
		return no("stale", "start the server, and wait until it is reachable", "%s is unavailable (%s)", s.Addr,
			s.Reach.Describe())
	case s.IsGroupMember():
		return s.RefuseGroupMember()
	case s.MultiSource():
		return no("channels", "remove all replication channels except one, or configure the replica manually",
			"%s replicates from several sources: %s. Remora does not reconfigure multi-source "+
				"replicas", s.Addr, s.ChannelNames())
	case refuseBusy(c, s) != nil:
		return refuseBusy(c, s)
	case s.Product != c.Product:
		return no("flavor", "replace the server with a server that runs the same database product as the "+
			"primary", "%s runs %s, but primary %s runs %s",
			s.Addr, s.Product, c.PrimaryAddr, c.Product)
	case !s.IsFullyReadOnly():
		return no("writable", "on the server, run `SET GLOBAL read_only=1` (MariaDB) or "+
			"`SET GLOBAL super_read_only=1` (MySQL)",
			"%s is not fully read-only, so some accounts can still write to it", s.Addr)
	}
	if nodes := c.ProxiesStillWritingTo(s); len(nodes) > 0 {
		return no("left_behind", assess.FenceProxiesAdvice(nodes), "%s. As a replica, %s would commit these writes without "+
			"a semi-sync acknowledgement", assess.ServedWords(nodes), s.Addr)
	}
	isAlive := func(x *assess.Server) bool { return x.Reach != topology.Down } // a dead one cannot be repointed
	if list := xslices.Filter(c.ReplicasOf(s.Addr), isAlive); (r.Discard || r.Clone) && len(list) > 0 {
		return no("replicas", "first repoint the server's replicas to the primary",
			"%s is still the replication source of %s", s.Addr,
			topology.JoinAddrs(assess.Addrs(list)))
	}
	return nil
}

// refuseClone returns the reason why a server cannot get a copy. An empty donor lets Remora choose
// one.
func refuseClone(c *assess.Cluster, s *assess.Server, donor topology.Addr) *model.Refusal {
	no := func(rule, remedy, format string, args ...any) *model.Refusal {
		return &model.Refusal{Rule: rule, Subject: s.Addr, Message: fmt.Sprintf(format, args...), Remedy: remedy}
	}
	switch d := c.Server(donor); {
	case whyClone(c, s) == nil:
		return no("contained", "rejoin it without --clone", "%s does not need to be cloned: it is not empty, it can "+
			"replicate, and primary %s has all of its transactions", s.Addr, c.PrimaryAddr)
	case whyNoClone(c, s) != nil:
		return no("clone_command", replaceAllData(c, s), "%s", whyNoClone(c, s))
	case donor != "" && (d == nil || (d != c.Primary && !canDonate(c, d, s))):
		return no("donor", "choose another donor, or let Remora choose", "%s is not a healthy replica with all data and "+
			"the version of %s", donor, s.Addr)
	}
	return nil
}

// refuseBusy refuses a rejoin beside another operation that replaces data.
func refuseBusy(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if c.NextTopServer() != "" {
		return &model.Refusal{Rule: "site", Subject: s.Addr, Remedy: "wait for the end of the rebuild",
			Message: fmt.Sprintf("the site is being rebuilt, and %s still has the old data", c.PrimaryAddr)}
	}
	if op := c.ActiveRejoin(s.Addr); op != nil {
		return &model.Refusal{Rule: "busy", Subject: s.Addr, Remedy: "wait for the rejoin to finish",
			Message: fmt.Sprintf("%s is already running (operation %s)%s", op, op.ID, phrase.Colon(op.Progress.String()))}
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
	case !extra.Empty():
		return reason.Newf("%s has %s that primary %s does not have", s.Addr, phrase.Count(extra.Count(), "transaction"),
			c.PrimaryAddr)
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
