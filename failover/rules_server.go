package failover

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// These promotion rules are about the server itself, its settings, and the policy.

func unread(s *selection, x *candidate) string {
	return phrase.When(!x.inst.Fresh(), "%s has no fresh reading (%s, last read %s)", x.addr(), x.inst.Reach,
		s.Ago(x.inst.ReadAt))
}

func managedElsewhere(_ *selection, x *candidate) string {
	return phrase.When(x.st.ManagedBy != "", "%s is managed by %s, which elects its own primary", x.addr(),
		x.st.ManagedBy)
}

func otherFlavor(s *selection, x *candidate) string {
	return phrase.When(x.inst.Fresh() && x.st.Flavor != clusterFlavor(s.facts),
		"%s runs %s and the cluster %s, which could not replicate from it",
		x.addr(), x.st.Flavor, clusterFlavor(s.facts))
}

func beingRejoined(s *selection, x *candidate) string {
	return phrase.When(activeRejoin(s.facts, x.addr()) != nil, "Remora is rejoining %s to the cluster", x.addr())
}

func mustNot(_ *selection, x *candidate) string {
	return phrase.When(x.rule.Promotion == policy.MustNot, "%s has promotion rule must_not", x.addr())
}

func inDowntime(s *selection, x *candidate) string { return describeDowntime(s.facts, x.addr()) }

func describeDowntime(f *facts, a topology.Addr) string {
	d := f.downtime(a)
	if d == nil {
		return ""
	}
	words := fmt.Sprintf("%s is in downtime for another %s", a, phrase.Duration(d.Until.Sub(f.Snapshot.TakenAt)))
	if d.By != "" {
		words += ", set by " + d.By
	}
	return words + phrase.Colon(d.Reason)
}

func withoutLog(_ *selection, x *candidate) string {
	return phrase.When(x.inst.Fresh() && (!x.st.LogBin || !x.st.LogReplicaUpdates),
		"%s does not log what it replicates, so no replica could follow it", x.addr())
}

func logFiltered(s *selection, x *candidate) string { return describeBinlogFilters(s.facts, x.inst) }

func describeBinlogFilters(f *facts, i *topology.Instance) string {
	if i.State == nil {
		return ""
	}
	own := i.State.BinlogFilters
	same := f.Primary != nil && f.Primary.State != nil && f.Primary.State.BinlogFilters == own // it never received them
	return phrase.When(own != "" && !same, "%s does not log all that it replicates (%s), so its replicas would lack data",
		i.Addr, own)
}

func inOtherDataCentre(s *selection, x *candidate) string {
	from := s.Policy.Server(s.PrimaryAddr).DataCenter
	return phrase.When(crosses(from, x.rule.DataCenter) && s.Policy.DataCenter.Cross == policy.Forbid,
		"%s is in data centre %s, primary %s in %s", x.addr(), x.rule.DataCenter, s.PrimaryAddr, from)
}

func inOtherRegion(s *selection, x *candidate) string {
	from := s.Policy.Server(s.PrimaryAddr).Region
	return phrase.When(crosses(from, x.rule.Region) && s.Policy.DataCenter.CrossRegion == policy.Forbid,
		"%s is in region %s, primary %s in %s", x.addr(), x.rule.Region, s.PrimaryAddr, from)
}

// crosses says that two data centers or regions are known and differ.
func crosses(from, to string) bool { return from != "" && to != "" && from != to }

func tooNew(s *selection, x *candidate) string {
	below, of := s.countLost(x, func(o *candidate) bool { return tooOld(s.facts, o.st, x.st) })
	return phrase.When(2*below > of, "%s runs %s, newer than most of the replicas: %d of %d could not follow it",
		x.addr(),
		x.st.Version, below, of)
}

func logsRows(s *selection, x *candidate) string {
	refuse, of := s.countLost(x, func(o *candidate) bool { return refusesRows(x.st, o.st) })
	return phrase.When(2*refuse > of, "%s logs rows, and %d of %d replicas log statements and could not replicate from it",
		x.addr(), refuse, of)
}

// countLost counts the readable replicas, including x, and those that could not replicate from x. A
// few unusual replicas never prevent a promotion.
func (s *selection) countLost(x *candidate, cannotFollow func(*candidate) bool) (lost, of int) {
	if !x.inst.Fresh() {
		return 0, 0
	}
	for _, o := range s.all {
		if o != x && !canBeMoved(s.facts, o) {
			continue
		}
		of++
		if o != x && cannotFollow(o) {
			lost++
		}
	}
	return lost, of
}

func tooFewAcknowledge(s *selection, x *candidate) string {
	if s.Policy.Durability != policy.SemiSync || s.request.open || !x.inst.Fresh() {
		return ""
	}
	replicas, behind := s.acknowledging(x)
	have, want := len(replicas), s.waitCount(x.inst)
	return phrase.When(have < want, "%s would have too few replicas to acknowledge its writes: %d, and durability needs %d%s",
		x.addr(), have, want, phrase.Colon(strings.Join(behind, "; ")))
}

// acknowledging lists the readable replicas that can acknowledge writes of x. `behind` says why
// others cannot follow x.
func (s *selection) acknowledging(x *candidate) (list []topology.Addr, behind []string) {
	for _, o := range s.all {
		if o != x && o.inst.Fresh() && delayed(o.st) {
			behind = append(behind, fmt.Sprintf("%s is delayed, so it does not count", o.addr()))
			continue
		}
		if o == x || !canBeMoved(s.facts, o) || s.leftAlone(o.inst) || !canAcknowledge(o.st) ||
			!x.st.Executed.Contains(o.errant) {
			continue
		}
		if words := cmp.Or(whyCannotFollow(s.facts, x.inst, o.inst), s.behind(o, x)); words != "" {
			behind = append(behind, words)
			continue
		}
		list = append(list, o.addr())
	}
	return list, behind
}

func withoutPlugin(s *selection, x *candidate) string {
	return phrase.When(s.Policy.Durability == policy.SemiSync && x.inst.Fresh() && x.st.SemiSync.NoSource,
		"%s has no plugin that waits for acknowledgements (rpl_semi_sync_source), and durability is semi_sync", x.addr())
}

func refusesLogIn(s *selection, x *candidate) string {
	t := s.tested(x.addr())
	if t == nil || t.Login == "" {
		return ""
	}
	return fmt.Sprintf("Remora cannot log in to %s any more: %s", x.addr(), t.Login)
}

func promotionFailed(s *selection, x *candidate) string {
	t := failedPromotion(s.facts, x.addr())
	if t == nil || !s.request.open {
		return ""
	}
	return fmt.Sprintf("%s could not be promoted: %s", x.addr(), t.Error)
}

func refusesReplication(s *selection, x *candidate) string {
	t := s.tested(x.addr())
	if t == nil || t.Replication == "" {
		return ""
	}
	return fmt.Sprintf("%s refuses the replication account, so no replica could follow it: %s", x.addr(), t.Replication)
}

func refusesApplications(s *selection, x *candidate) string {
	why := refusesWrites(s.facts, x.inst)
	return phrase.When(why != "", "nobody could write to %s: %s", x.addr(), why)
}
