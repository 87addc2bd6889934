package decision

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// A failover relies on its target, on a donor, and on as many replicas as must acknowledge
// afterwards. Each needs positive evidence. The fault of another replica is only a warning.

// tryServers examines the servers on which the failover has a step. A plan ends at its first wait,
// so it does not show all that the failover relies on.
func (x *preflight) tryServers(c *assess.Cluster, ch *promotion.Choice, steps []model.Step) {
	repairs := repair.WantedRepairs(c)
	isNeeded := func(t *model.Attempt) bool { return slices.ContainsFunc(repairs, t.AppliesTo) }
	faults := func(s *assess.Server) []model.Refusal { return c.FaultsOf(s, isNeeded) }
	followers := ch.Followers()
	others := xslices.Filter(c.Others(), func(s *assess.Server) bool {
		hasStep := slices.ContainsFunc(steps, func(step model.Step) bool { return step.Target == s.Addr })
		acknowledges := c.Policy.Durability == policy.SemiSync &&
			(slices.Contains(followers, s.Addr) || (s.Fresh() && x.mayHaveLastCommit(s)))
		return s != ch.Best.Server && (hasStep || acknowledges)
	})
	x.relyOn(ch.Best.Server, "would be promoted", faults(ch.Best.Server))
	needed := 0
	if c.Policy.Durability == policy.SemiSync {
		needed = c.WaitCount(ch.Best.Server)
	}
	if c.MayRunAlone(ch.Best.Server) {
		needed = min(needed, len(followers))
	}
	isSound := func(s *assess.Server) bool { return len(faults(s)) == 0 }
	slices.SortStableFunc(others, func(a, b *assess.Server) int {
		return cmp.Or(assess.FalseFirst(!isSound(a), !isSound(b)), assess.FalseFirst(!a.Replicates(), !b.Replicates()),
			assess.FalseFirst(preflightOf(c, a).IsZero(), preflightOf(c, b).IsZero()))
	})
	for _, s := range others {
		x.tryAsDonor(s)
		switch {
		case needed > 0 && slices.Contains(followers, s.Addr):
			needed--
			x.relyOn(s, "would acknowledge commits", faults(s))
		case ch.Donor != nil && s == ch.Donor.Server && !ch.Best.Receives(c.PrimaryAddr):
			x.relyOn(s, "would send its transactions", faults(s))
		case x.mayHaveLastCommit(s) && s.Receives(x.PrimaryAddr) && s.Channel().SQLError != "":
			x.relyOn(s, "may have to send the last commit", faults(s))
		default: // findings report the state of its replication
			for _, no := range c.WhyStepsFail(s) {
				x.warnings = append(x.warnings, no.Message)
			}
		}
	}
	if needed > 0 {
		x.testedAt = time.Time{}
	}
}

// mayHaveLastCommit reports whether a replica acknowledges commits. It may be the only one with the
// last of them. It must then apply that commit, and the future primary must log in there.
func (x *preflight) mayHaveLastCommit(s *assess.Server) bool {
	return x.Policy.Durability == policy.SemiSync && s.Record.Acks.May && s.Record.Acks.Until == nil
}

// tryAsDonor examines whether the future primary could fetch the last commit from a replica.
func (x *preflight) tryAsDonor(s *assess.Server) {
	if why := x.WhyRefusesReplicas(s.Addr); x.mayHaveLastCommit(s) && why != "" {
		x.add(model.Refusal{Rule: "preflight", Subject: s.Addr, Remedy: "correct the replication account on that server",
			Message: fmt.Sprintf("%s may be the only replica with the last commit, and it refuses the replication "+
				"account: %s", s.Addr, why)})
	}
}

// relyOn adds the obstacles or the evidence of a server.
func (x *preflight) relyOn(s *assess.Server, role string, faults []model.Refusal) {
	x.add(faults...)
	if channel := s.Channel(); channel != nil && channel.IO == topology.ThreadConnecting {
		x.unproved = reason.Newf("%s %s, and has not connected to its source yet", s.Addr, role)
	}
	if at := preflightOf(x.Cluster, s); at.Before(x.testedAt) {
		x.testedAt = at
	}
	account := "the replication account has logged in"
	if t := x.LastTest(s.Addr); t != nil && t.Untested != "" {
		account = "the replication account could not be tried, but its rules show no obstacle"
	}
	x.evidence = append(x.evidence, fmt.Sprintf("%s %s: in the last preflight, Remora had all privileges, and %s. "+
		"Its replication has no error, and no repair has failed there", s.Addr, role, account))
}

// whyApplierIsUnproved returns for how long the future primary has applied nothing, unless a lock
// explains that, whose session the failover would end. A full disk looks like a large transaction.
func (x *preflight) whyApplierIsUnproved() *reason.Reason {
	const longest = 5 * time.Second
	applying := x.Server(x.target).ApplyTime()
	if applying.StalledFor.D() < longest {
		return nil
	}
	if b, t := x.BlockageOf(x.target), x.RecentTest(x.target); (b != nil && b.IsLocked) || (t != nil && t.IsLocked) {
		return nil
	}
	return applying.WhyUnknown
}

func preflightOf(c *assess.Cluster, s *assess.Server) time.Time {
	return cmp.Or(c.LastTest(s.Addr), &model.ServerTest{}).Preflight.At
}

// describeProxies is the evidence of the proxies of the voters.
func describeProxies(c *assess.Cluster) []string {
	var nodes []string
	for _, p := range c.Snapshot.Proxies {
		if !p.Agent && p.Fault() == "" {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("ProxySQL on %s accepts Remora's password and its routes, and reports no failure of the "+
		"future primary", phrase.List(nodes))}
}
