package promotion

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

func refusesUsers(s *selection, x *Candidate) string {
	return facts.DescribeRefusedUsers(s.Facts, x.Addr())
}

// These promotion rules are about the server itself, its settings, and the policy.

func unread(s *selection, x *Candidate) string {
	return phrase.When(!x.Inst.Fresh(), "Remora cannot read the status of %s: %s (%s)", x.Addr(),
		x.Inst.Reach.Describe(), s.LastSeen(x.Inst))
}

func managedElsewhere(_ *selection, x *Candidate) string {
	return phrase.When(x.St.ManagedBy != "", "%s is managed by %s, which elects its own primary", x.Addr(), x.St.ManagedBy)
}

func otherFlavor(s *selection, x *Candidate) string {
	return phrase.When(x.Inst.Fresh() && x.St.Flavor != facts.ClusterFlavor(s.Facts),
		"%s runs %s, but the other servers run %s and would not be able to replicate from it",
		x.Addr(), x.St.Flavor, facts.ClusterFlavor(s.Facts))
}

func beingRejoined(s *selection, x *Candidate) string {
	return phrase.When(facts.ActiveRejoin(s.Facts, x.Addr()) != nil, "Remora is rejoining %s to the cluster", x.Addr())
}

func mustNot(_ *selection, x *Candidate) string {
	return phrase.When(x.rule.Promotion == policy.MustNot, "%s has promotion rule must_not", x.Addr())
}

func inDowntime(s *selection, x *Candidate) string { return DescribeDowntime(s.Facts, x.Addr()) }

// DescribeDowntime describes the downtime of an instance; empty without one.
func DescribeDowntime(f *facts.Facts, a topology.Addr) string {
	d := f.Downtime(a)
	if d == nil {
		return ""
	}
	words := fmt.Sprintf("%s is in downtime for another %s", a, phrase.Duration(d.Until.Sub(f.Snapshot.TakenAt)))
	if d.By != "" {
		words += ", set by " + d.By
	}
	return words + phrase.Colon(d.Reason)
}

func withoutLog(_ *selection, x *Candidate) string {
	return phrase.When(x.Inst.Fresh() && (!x.St.LogBin || !x.St.LogReplicaUpdates),
		"%s does not log replicated transactions, so other servers would not be able to replicate from it", x.Addr())
}

func logFiltered(s *selection, x *Candidate) string { return DescribeBinlogFilters(s.Facts, x.Inst) }

// DescribeBinlogFilters says that an instance logs less than the primary; empty if it does not.
func DescribeBinlogFilters(f *facts.Facts, i *topology.Instance) string {
	if i.State == nil {
		return ""
	}
	own := i.State.BinlogFilters
	same := f.Primary != nil && f.Primary.State != nil && f.Primary.State.BinlogFilters == own // it never received them
	return phrase.When(own != "" && !same, "%s has binary log filters (%s), so its replicas would be missing data",
		i.Addr, own)
}

func inOtherDataCenter(s *selection, x *Candidate) string {
	from := s.Policy.Server(s.PrimaryAddr).DataCenter
	return phrase.When(Crosses(from, x.rule.DataCenter) && s.Policy.DataCenter.Cross == policy.Forbid,
		"%s is in data center %s, but primary %s is in %s, and the policy forbids promotion across data centers",
		x.Addr(), x.rule.DataCenter, s.PrimaryAddr, from)
}

func inOtherRegion(s *selection, x *Candidate) string {
	from := s.Policy.Server(s.PrimaryAddr).Region
	return phrase.When(Crosses(from, x.rule.Region) && s.Policy.DataCenter.CrossRegion == policy.Forbid,
		"%s is in region %s, but primary %s is in %s, and the policy forbids promotion across regions",
		x.Addr(), x.rule.Region, s.PrimaryAddr, from)
}

// Crosses says that two data centers or regions are known and differ.
func Crosses(from, to string) bool { return from != "" && to != "" && from != to }

func tooNew(s *selection, x *Candidate) string {
	below, of := s.countLost(x, func(o *Candidate) bool { return facts.TooOld(s.Facts, o.St, x.St) })
	return phrase.When(2*below > of, "%s runs version %s, but %d of %d replicas run an older version and would "+
		"not be able to replicate from this server", x.Addr(), x.St.Version, below, of)
}

func logsRows(s *selection, x *Candidate) string {
	refuse, of := s.countLost(x, func(o *Candidate) bool { return facts.RefusesRows(x.St, o.St) })
	return phrase.When(2*refuse > of, "%s uses binlog_format ROW, but %d of %d replicas use STATEMENT and would not "+
		"be able to replicate from this server", x.Addr(), refuse, of)
}

func tooFewAcknowledge(s *selection, x *Candidate) string {
	if s.Policy.Durability != policy.SemiSync || s.Request.Open || !x.Inst.Fresh() {
		return ""
	}
	replicas, behind := s.acknowledging(x)
	have, want := len(replicas), s.WaitCount(x.Inst)
	return phrase.When(have < want,
		"%s would have too few semi-sync replicas (%d available, %d required)%s",
		x.Addr(), have, want, phrase.Colon(strings.Join(behind, "; ")))
}

func withoutPlugin(s *selection, x *Candidate) string {
	return phrase.When(s.Policy.Durability == policy.SemiSync && x.Inst.Fresh() && x.St.SemiSync.NoSource,
		"%s does not have the rpl_semi_sync_source plugin, but the policy requires semi-sync", x.Addr())
}

func refusesLogIn(s *selection, x *Candidate) string {
	t := s.Tested(x.Addr())
	if t == nil || t.Login == "" {
		return ""
	}
	return fmt.Sprintf("Remora can no longer log in to %s: %s", x.Addr(), t.Login)
}

func promotionFailed(s *selection, x *Candidate) string {
	t := facts.FailedPromotion(s.Facts, x.Addr())
	if t == nil || !s.Request.Open {
		return ""
	}
	return fmt.Sprintf("%s could not be promoted: %s", x.Addr(), t.Error)
}

func refusesReplication(s *selection, x *Candidate) string {
	t := s.Tested(x.Addr())
	if t == nil || t.Replication == "" {
		return ""
	}
	return fmt.Sprintf("replicas would be unable to connect, because %s rejects the replication account: %s", x.Addr(),
		t.Replication)
}

func refusesApplications(s *selection, x *Candidate) string {
	why := facts.RefusesWrites(s.Facts, x.Inst)
	return phrase.When(why != "", "clients would be unable to write to %s: %s", x.Addr(), why)
}

// countLost counts the readable replicas, including x, and those that could not replicate from x. A
// few unusual replicas never prevent a promotion.
func (s *selection) countLost(x *Candidate, cannotFollow func(*Candidate) bool) (lost, of int) {
	if !x.Inst.Fresh() {
		return 0, 0
	}
	for _, o := range s.All {
		if o != x && !canBeMoved(s.Facts, o) {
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
		if o != x && o.Inst.Fresh() && facts.Delayed(o.St) {
			behind = append(behind, fmt.Sprintf("%s is a delayed replica and does not count as a semi-sync replica", o.Addr()))
			continue
		}
		if !s.couldAcknowledge(o, x) {
			continue
		}
		if words := cmp.Or(facts.WhyCannotFollow(s.Facts, x.Inst, o.Inst), s.behind(o, x)); words != "" {
			behind = append(behind, words)
			continue
		}
		list = append(list, o.Addr())
	}
	return list, behind
}

// couldAcknowledge says that o would acknowledge the writes of x if it could follow x.
func (s *selection) couldAcknowledge(o, x *Candidate) bool {
	return o != x && canBeMoved(s.Facts, o) && !facts.Delayed(o.St) && !s.LeftAlone(o.Inst) &&
		facts.CanAcknowledge(o.St) && x.St.Executed.Contains(o.errant)
}

// remedyForFollowers is the remedy if a running replica could never replicate from x.
func remedyForFollowers(s *selection, x *Candidate) string {
	for _, o := range s.All {
		switch {
		case o == x || !canBeMoved(s.Facts, o):
		case facts.TooOld(s.Facts, o.St, x.St):
			return fmt.Sprintf("upgrade %s first, or promote another replica", o.Addr())
		case facts.HasSameServerID(x.St, o.St), facts.HasIDOfPrimary(s.Facts, o.Inst):
			return fmt.Sprintf("give %s a unique server_id, or promote another replica", o.Addr())
		case s.couldAcknowledge(o, x) && facts.MustApplyFirst(s.Facts, x.Inst, o.Inst):
			return facts.AdviseApplying(o.Inst)
		}
	}
	return ""
}

// unlisted does not apply to semi-sync, where the durability fence usually makes a silent proxy
// harmless. Otherwise the plan waits.
func unlisted(s *selection, x *Candidate) string {
	if s.Request.Kind != failover.KindFailover || s.Policy.Durability == policy.SemiSync || !x.Inst.Fresh() {
		return ""
	}
	return facts.DescribeUnlisted(s.Facts, x.Addr())
}

// rejoinFirst is the remedy for a diverged server, which must not simply be made a replica.
func rejoinFirst(s *selection, x *Candidate) string {
	return phrase.When(s.Primary.Fresh() && !s.Errant(x.Inst).Empty(),
		"run `remora rejoin %s %s --discard --dry-run` to see whether its errant transactions can be reverted",
		s.Snapshot.Cluster, x.Addr().ShellWord())
}
