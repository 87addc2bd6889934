package repair

import (
	"cmp"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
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
	if r.Restored {
		c = c.Trusting(r.Server)
	}
	s := c.Server(r.Server)
	if no := refuseAnyRejoin(c, s, r); no != nil {
		return nil, no
	}
	if s.HasIDOfPrimary() {
		return nil, refuse.RejoinWithSameID(s.Addr, s.Integrity.Message)
	}
	if why := c.WouldDisconnect(s, c.PrimaryAddr); why != nil {
		return nil, refuse.RejoinDisconnectsReplica(s.Addr, why.String())
	}
	if s.Integrity.Reason == assess.Cloning && !r.Clone {
		return nil, refuse.UnfinishedClone(s.Addr, s.Integrity.Message)
	}
	if r.Clone && refuseCloneFromPrimary(c, s) != nil {
		return nil, refuseCloneFromPrimary(c, s)
	}
	consent := guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: r.AllowDataLoss, ComparesTablesLater: true}
	for act, asked := range map[model.StepKind]bool{model.Clone: r.Clone, model.Discard: r.Discard} {
		if !asked {
			continue
		}
		// The last copy of data matters more than the obstacles below.
		if _, no := guard.Check(c, model.Step{Kind: act, Target: s.Addr, Source: c.PrimaryAddr}, consent); no != nil {
			return nil, no
		}
	}
	if completesRevert := r.Discard && s.Integrity.Reason == assess.Unproved; s.IsTainted() && !r.Clone && !completesRevert {
		return nil, refuse.RejoinOfIncomplete(s.Addr, s.Integrity.Message)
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
		return refuse.DonorLogClosed(c.PrimaryAddr)
	}
	if c.KeepsFilteringLog(s.Addr) {
		return refuse.DonorLogFiltered(c.PrimaryAddr, c.Primary.BinlogFilters, AdviseRemovingLogFilters(c))
	}
	if CloneWouldWait(c, s) {
		return refuse.DonorCommitsWait(c.PrimaryAddr)
	}
	return nil
}

// AdviseRemovingLogFilters describes how to make the primary log all databases without a failover.
func AdviseRemovingLogFilters(c *assess.Cluster) string {
	return say.RemoveLogFilters(c.PrimaryAddr)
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
		Reason:         say.FollowsPrimaryAgain(s.Addr, c.PrimaryAddr),
		ChannelOptions: model.ChannelOptions{Model: c.ModelFor(s, c.PrimaryAddr)},
	}
	if hasOldPosition(c, s) {
		repoint.Until = s.Executed.Set()
	}
	extra, pair := c.ExtraOf(s), s.Below(c.Primary)
	if gone := c.PurgedExtra(s); !gone.Empty() && !r.Clone { // the guard has judged a clone
		return nil, refuse.ErrantPurged(s.Addr, assess.ClipSet(gone), replaceAllData(c, s))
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
		return nil, refuse.RejoinNeedsPurged(s.Addr, pair.DescribeUnavailable(), assess.AdviseApplying(s))
	case pair.DescribeUnavailable() != nil:
		return nil, refuse.RejoinNeedsPurged(s.Addr, pair.DescribeUnavailable(), replaceAllData(c, s))
	case extra.Empty() && !pair.IsContained():
		return nil, refuse.PrimaryLostOwn(s.Addr, c.PrimaryAddr, replaceAllData(c, s))
	case extra.Empty():
		return []model.Step{repoint}, nil
	case !r.Discard:
		return nil, refuseDiverged(c, s, extra)
	}
	return append(steps, discardStep(c, s, extra, steps[0].Reason)), nil
}

func refuseDiverged(c *assess.Cluster, s *assess.Server, extra gtid.Set) *model.Refusal {
	return refuse.RejoinOfDiverged(s.Addr, phrase.Count(extra.Count(), "transaction"), c.PrimaryAddr,
		assess.ClipSet(extra), DescribeSavedTransactions(c, s, extra), replaceAllData(c, s))
}

// PredictRejoinFailure returns the refusal that a rejoin would get later, by the saved transactions
// and by earlier attempts; nil if there is none. The command still tries, because an operator may
// have removed the reason.
func PredictRejoinFailure(c *assess.Cluster, r model.RejoinRequest) *model.Refusal {
	s := c.Server(r.Server)
	saved := c.SavingsOf(s.Addr, c.ExtraOf(s))
	if saved.HasGaps() && !r.AllowDataLoss {
		return refuse.CannotSaveAll(s.Addr, replaceAllData(c, s))
	}
	if n := saved.Irreversible(); r.Discard && n > 0 {
		return refuse.Irreversible(s.Addr, phrase.Count(n, "extra transaction"), replaceAllData(c, s))
	}
	for _, op := range c.Operations {
		isSameRevert := r.Discard && op.Discard && op.Server == s.Addr
		if isSameRevert && op.State == model.OperationFailed && !op.IsInterrupted {
			return refuse.RevertFailed(s.Addr, op.ID, op.Message, replaceAllData(c, s))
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
	return refuse.RejoinFailsAgain(s.Addr, stop, phrase.Colon(src.SQLError), c.Snapshot.Cluster)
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
		return refuse.SeveralWays(r.Server)
	case c.Intent != nil:
		return refuse.RejoinDuringRecovery(r.Server, c.Intent.Kind, c.Intent.ID, c.Intent.From, c.Intent.To)
	case s == nil:
		return refuse.RejoinOfUnknown(r.Server, c.Snapshot.Cluster)
	case s.Addr == c.PrimaryAddr:
		return refuse.RejoinOfPrimary(r.Server)
	case !c.Primary.Fresh() && !mayRejoinWithoutPrimary(c, s, r):
		return refuse.RejoinWithoutPrimary(r.Server, c.PrimaryAddr, c.Reach(c.PrimaryAddr).Describe())
	case !s.Fresh() && s.ReplacedView() != nil:
		return refuse.Replaced(r.Server, s.ReplacedView().Error)
	case c.MayLackAccounts(s):
		return c.RefuseWithoutAccounts(s)
	case !s.Fresh():
		return refuse.RejoinOfUnread(r.Server, s.Reach.Describe())
	case s.IsGroupMember():
		return s.RefuseGroupMember()
	case s.MultiSource():
		return refuse.RejoinWithChannels(r.Server, s.ChannelNames())
	case refuseBusy(c, s) != nil:
		return refuseBusy(c, s)
	case s.Product != c.Product:
		return refuse.RejoinOfOtherFlavor(r.Server, s.Product, c.PrimaryAddr, c.Product)
	case !s.IsFullyReadOnly():
		return refuse.NotFullyReadOnly(r.Server)
	}
	if nodes := c.ProxiesStillWritingTo(s); len(nodes) > 0 {
		return refuse.ProxyLeftBehind(r.Server, assess.ServedWords(nodes), assess.FenceProxiesAdvice(nodes))
	}
	isAlive := func(x *assess.Server) bool { return x.Reach != topology.Down } // a dead one cannot be repointed
	if list := xslices.Filter(c.ReplicasOf(s.Addr), isAlive); (r.Discard || r.Clone) && len(list) > 0 {
		return refuse.StillASource(r.Server, topology.JoinAddrs(assess.Addrs(list)))
	}
	return nil
}

// refuseClone returns the reason why a server cannot get a copy. An empty donor lets Remora choose
// one.
func refuseClone(c *assess.Cluster, s *assess.Server, donor topology.Addr) *model.Refusal {
	switch d := c.Server(donor); {
	case whyClone(c, s) == nil:
		return refuse.CloneUnneeded(s.Addr, c.PrimaryAddr)
	case whyNoClone(c, s) != nil:
		return refuse.NoCloneCommand(s.Addr, whyNoClone(c, s), replaceAllData(c, s))
	case donor != "" && (d == nil || (d != c.Primary && !canDonate(c, d, s))):
		return refuse.UnfitDonor(s.Addr, donor)
	}
	return nil
}

// refuseBusy refuses a rejoin beside another operation that replaces data.
func refuseBusy(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if c.NextTopServer() != "" {
		return refuse.RejoinDuringRebuild(s.Addr, c.PrimaryAddr)
	}
	if op := c.ActiveRejoin(s.Addr); op != nil {
		return refuse.RejoinRunning(s.Addr, op, op.ID, phrase.Colon(op.Progress.String()))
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
		return say.HasExtra.Reason(s.Addr, phrase.Count(extra.Count(), "transaction"), c.PrimaryAddr)
	case s.Executed.Empty():
		return say.NoHistory.Reason(s.Addr)
	case src != nil && len(src.Stops) > 0 && assess.RemedyOf(src.Stops) <= assess.AwaitIt:
		return say.StoppedWith.Reason(s.Addr, src.Stops[0])
	case !pair.IsContained():
		return say.HistoryDiffers.Reason(s.Addr, c.PrimaryAddr)
	}
	return pair.DescribeUnavailable()
}

// whyNoClone returns the reason why a clone to a server is impossible; nil if it is possible.
func whyNoClone(c *assess.Cluster, s *assess.Server) *reason.Reason {
	return say.NoBuiltInClone.If(c.Policy.Clone.Command == "" && !s.Traits.CanClone, c.Snapshot.Cluster)
}

// replaceAllData describes how a server gets the data of the primary if nothing else is possible.
func replaceAllData(c *assess.Cluster, s *assess.Server) string {
	if whyNoClone(c, s) == nil {
		return say.CloneInstead
	}
	return say.RestoreInstead(c.Snapshot.Cluster, s.Addr)
}

func cloneStep(c *assess.Cluster, s *assess.Server, donor topology.Addr) model.Step {
	donor = cmp.Or(donor, donorFor(c, s))
	return model.Step{
		Kind: model.Clone, Target: s.Addr, Source: donor, Wait: c.Policy.Clone.Timeout,
		Reason: say.ReplacedByCopy(whyClone(c, s), donor),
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
