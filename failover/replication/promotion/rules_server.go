package promotion

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

func refusesUsers(s *selection, x *Candidate) *reason.Reason {
	return s.DescribeFailingLogins(x.Addr)
}

// These promotion rules are about the server itself, its settings, and the policy.

func unread(s *selection, x *Candidate) *reason.Reason {
	return reason.If(!x.Fresh(), "Remora cannot read the status of %s: %s (%s)", x.Addr, s.WhyUnreadable(x.Addr),
		s.LastSeen(x.Server))
}

func groupMember(_ *selection, x *Candidate) *reason.Reason {
	if no := x.RefuseGroupMember(); no != nil {
		return reason.New(no.Message)
	}
	return nil
}

func otherFlavor(s *selection, x *Candidate) *reason.Reason {
	return reason.If(x.Fresh() && x.Product != s.Product,
		"%s runs %s, but the other servers run %s and would not be able to replicate from it", x.Addr, x.Product, s.Product)
}

func beingRejoined(s *selection, x *Candidate) *reason.Reason {
	op := s.ActiveRejoin(x.Addr)
	return reason.If(op != nil && !op.IsResting(), "Remora is rejoining %s to the cluster", x.Addr)
}

func mustNot(_ *selection, x *Candidate) *reason.Reason {
	return reason.If(x.rule.Promotion == policy.MustNot, "%s has promotion rule must_not", x.Addr)
}

func inDowntime(s *selection, x *Candidate) *reason.Reason {
	return s.DescribeDowntime(x.Addr)
}

func withoutLog(_ *selection, x *Candidate) *reason.Reason {
	return reason.If(x.Fresh() && !x.LogsReplicated,
		"%s does not log replicated transactions, so other servers would not be able to replicate from it", x.Addr)
}

func logFiltered(s *selection, x *Candidate) *reason.Reason {
	return s.DescribeBinlogFilters(x.Server)
}

func inOtherDataCenter(s *selection, x *Candidate) *reason.Reason {
	from := s.Policy.Server(s.PrimaryAddr).DataCenter
	return reason.If(Crosses(from, x.rule.DataCenter) && s.Policy.DataCenter.Cross == policy.Forbid,
		"%s is in data center %s, but primary %s is in %s, and the policy forbids promotion across data centers",
		x.Addr, x.rule.DataCenter, s.PrimaryAddr, from)
}

func inOtherRegion(s *selection, x *Candidate) *reason.Reason {
	from := s.Policy.Server(s.PrimaryAddr).Region
	return reason.If(Crosses(from, x.rule.Region) && s.Policy.DataCenter.CrossRegion == policy.Forbid,
		"%s is in region %s, but primary %s is in %s, and the policy forbids promotion across regions",
		x.Addr, x.rule.Region, s.PrimaryAddr, from)
}

// Crosses reports whether two data centers or regions are known and differ.
func Crosses(from, to string) bool { return from != "" && to != "" && from != to }

func tooNew(s *selection, x *Candidate) *reason.Reason {
	below, of := s.countLost(x, func(o *Candidate) bool { return o.Below(x.Server).IsOlder() })
	return reason.If(2*below > of,
		"%s runs version %s, but %d of %d replicas run an older version and would not be able to replicate from this server",
		x.Addr, x.Version, below, of)
}

func logsRows(s *selection, x *Candidate) *reason.Reason {
	refuse, of := s.countLost(x, func(o *Candidate) bool { return o.Below(x.Server).RefusesRows() })
	return reason.If(2*refuse > of,
		"%s uses binlog_format %s, but %d of %d replicas use STATEMENT and would not be able to replicate from this server",
		x.Addr, x.BinlogFormat, refuse, of)
}

func tooFewAcknowledge(s *selection, x *Candidate) *reason.Reason {
	if s.Policy.Durability != policy.SemiSync || s.Request.Open || !x.Fresh() {
		return nil
	}
	replicas, behind := s.acknowledging(x)
	have, want := len(replicas), s.WaitCount(x.Server)
	return reason.If(have < want, "%s would have too few semi-sync replicas (%d available, %d required)%s",
		x.Addr, have, want, phrase.Colon(strings.Join(behind, "; ")))
}

func withoutPlugin(s *selection, x *Candidate) *reason.Reason {
	return reason.If(s.Policy.Durability == policy.SemiSync && x.Fresh() && x.Commits.HasNoPlugin,
		"%s does not have the rpl_semi_sync_source plugin, but the policy requires semi-sync", x.Addr)
}

// failsPreflight refuses a switchover for every failure of the preflight. In a failover, a failure
// other than a refused login only lowers the rank, because the candidate may have the most data.
func failsPreflight(s *selection, x *Candidate) *reason.Reason {
	t, list := s.RecentTest(x.Addr), s.WhyStepsFail(x.Server)
	if len(list) > 0 && t != nil && (t.Login != "" || s.Request.Kind == model.KindSwitchover) {
		return reason.New(list[0].Message)
	}
	return nil
}

func fixLogIn(s *selection, x *Candidate) string {
	return s.WhyStepsFail(x.Server)[0].Remedy
}

func promotionFailed(s *selection, x *Candidate) *reason.Reason {
	t := s.FailedPromotion(x.Addr)
	if t == nil || !s.Request.Open {
		return nil
	}
	return reason.Newf("%s could not be promoted: %s", x.Addr, t.Error)
}

func refusesReplication(s *selection, x *Candidate) *reason.Reason {
	why := s.WhyRefusesReplicas(x.Addr)
	return reason.If(why != "", "replicas would be unable to connect, because %s rejects the replication account: %s", x.Addr, why)
}

func refusesApplications(s *selection, x *Candidate) *reason.Reason {
	why := s.RefusesWrites(x.Server)
	return reason.If(why != nil, "clients would be unable to write to %s: %s", x.Addr, why)
}

// countLost counts the readable replicas, including x, and those that could not replicate from x. A
// few unusual replicas never prevent a promotion.
func (s *selection) countLost(x *Candidate, cannotFollow func(*Candidate) bool) (lost, of int) {
	if !x.Fresh() {
		return 0, 0
	}
	for _, o := range s.All {
		if o != x && !canBeMoved(s.Cluster, o) {
			continue
		}
		of++
		if o != x && cannotFollow(o) {
			lost++
		}
	}
	return lost, of
}

// acknowledging lists the readable replicas that can acknowledge writes of x. `behind` says why
// others cannot follow x.
func (s *selection) acknowledging(x *Candidate) (list []topology.Addr, behind []string) {
	for _, o := range s.All {
		if o != x && o.Fresh() && o.IsDelayed() {
			behind = append(behind, fmt.Sprintf("%s is a delayed replica and does not count as a semi-sync replica", o.Addr))
			continue
		}
		if o != x && s.IsReturnedPrimary(o.Server) && !s.AwaitsRejoin(o.Server) && !s.Primary.Fresh() {
			behind = append(behind, fmt.Sprintf("the old primary %s is running, but cannot follow, because %s", o.Addr,
				s.WhyCannotFollow(o.Server)))
			continue
		}
		if !s.couldAcknowledge(o, x) {
			continue
		}
		if words := s.whyLost(o, x); words != nil {
			behind = append(behind, words.String())
			continue
		}
		list = append(list, o.Addr)
	}
	return list, behind
}

// couldAcknowledge reports whether o would acknowledge the writes of x if it could follow x.
func (s *selection) couldAcknowledge(o, x *Candidate) bool {
	if o == x || !o.CanAcknowledge() || o.IsLeftAlone() {
		return false
	}
	wouldBeAttached := canBeMoved(s.Cluster, o) || s.AwaitsRejoin(o.Server)
	return wouldBeAttached && o.Below(x.Server).SharesErrant()
}

// needsOnlyRevert reports whether a revert without the primary would let an old primary follow.
func (s *selection) needsOnlyRevert(o *assess.Server) bool {
	if s.Primary.Fresh() || s.ExtraOf(o).Empty() {
		return false
	}
	return s.WhyLogsAreNeeded(o) == nil && s.WhyRevertWouldNotHelp(o) == nil
}

// remedyForFollowers is the remedy if a running replica could never replicate from x.
func remedyForFollowers(s *selection, x *Candidate) string {
	for _, o := range s.All {
		if o != x && s.needsOnlyRevert(o.Server) {
			return fmt.Sprintf("start %s, or revert the extra transactions of the old primary with `remora server rejoin "+
				"%s %s --discard`, unless Remora is already doing that", s.PrimaryAddr, s.Snapshot.Cluster, o.Addr.ShellWord())
		}
		if o == x || !canBeMoved(s.Cluster, o) {
			continue
		}
		switch why := o.Below(x.Server).Follows().Reason; {
		case why == assess.Older:
			return fmt.Sprintf("upgrade %s first, or promote another replica", o.Addr)
		case why == assess.SameID:
			return fmt.Sprintf("give %s a unique server_id, or promote another replica", o.Addr)
		case why == assess.MustApplyFirst && s.couldAcknowledge(o, x):
			return assess.AdviseApplying(o.Server)
		}
	}
	return ""
}

// cannotFenceSilentProxy does not apply to semi-sync, where the durability fence usually makes a
// silent proxy harmless. Otherwise the plan waits.
func cannotFenceSilentProxy(s *selection, x *Candidate) *reason.Reason {
	if s.Request.Kind != model.KindFailover || s.Policy.Durability == policy.SemiSync || !x.Fresh() {
		return nil
	}
	return s.DescribeConfirmers(func(o *assess.Server) bool {
		return o == x.Server || (o.Fresh() && o.MayBeMoved()) || !s.LeftSince(o).IsZero()
	})
}

// rejoinFirst is the remedy for a diverged server, which must not simply be made a replica.
func rejoinFirst(s *selection, x *Candidate) string {
	return phrase.When(s.Primary.Fresh() && !x.Errant.Empty(),
		"run `remora server rejoin %s %s --discard --dry-run` to see whether its errant transactions can be reverted",
		s.Snapshot.Cluster, x.Addr.ShellWord())
}
