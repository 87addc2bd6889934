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
	"github.com/remora-ha/remora/internal/xslices"
)

// expiryWarning is how long before its end a certificate or a password causes a warning.
const expiryWarning = 14 * 24 * time.Hour

// Readiness plans the failover for "the primary dies now", and compares each step with what the
// tests have found. `blockers` are those of [FailoverBlockers].
func Readiness(c *assess.Cluster, blockers []model.Refusal) model.Readiness {
	switch {
	case c.Intent != nil:
		return model.NewReadiness(model.ReadinessUnknown, fmt.Sprintf("a %s is in progress", c.Intent.Kind))
	case c.PrimaryAddr == "":
		return model.NewReadiness(model.ReadinessUnknown, "the cluster has no primary yet")
	case !c.Primary.WasRead() && c.Reach(c.PrimaryAddr) == topology.Unclear:
		return model.NewReadiness(model.ReadinessUnknown, "no sidecar has read the primary yet")
	}
	x := preflight{Cluster: c, obstacles: slices.DeleteFunc(slices.Clone(blockers), IsIntended)}
	isTested := slices.ContainsFunc(c.ServerTests, func(t model.ServerTest) bool {
		return t.HasProblem() || !t.Preflight.At.IsZero()
	})
	if isTested && !c.NeedsFailover() {
		x.tryPlan()
	}
	if !c.Observed {
		x.tryProxies()
		x.trySidecars()
	}
	x.tryHooks()
	if channel := c.Primary.UpstreamChannel(); c.NeedsNewCopy() && (channel == nil || !channel.Runs()) {
		x.add(*model.Refuse("site", "this standby does not follow its upstream, and a restart of the channel does not help").
			Advising("follow the advice of `remora status`"))
	}
	r := x.result()
	if off, isOff := xslices.Find(blockers, IsIntended); isOff && (c.Observed || r.Level != model.NotReady) {
		r = model.NewReadiness(model.ReadinessOff, off.Message+phrase.When(r.Level != model.ReadinessUnknown,
			"; otherwise %s", r.Message))
	}
	if len(x.obstacles) == 0 {
		r.Outage = x.outage
	}
	r.Target, r.Obstacles, r.PreflightAt, r.Warnings = x.target, x.obstacles, x.testedAt,
		append(x.warnings, expiries(c)...)
	r.Risks = c.Risks()
	if r.IsReady() {
		r.Evidence = append(x.evidence, describeProxies(c)...)
	}
	return r
}

// IsIntended reports whether an operator has turned automatic failovers off.
func IsIntended(r model.Refusal) bool {
	return r.Rule == model.RuleManual || r.Rule == model.RulePaused || r.Rule == model.RuleObserved
}

// preflight collects what a failover would meet.
type preflight struct {
	*assess.Cluster
	target    topology.Addr
	outage    model.Estimate
	testedAt  time.Time      // zero: a server of the plan has not been tested
	unproved  *reason.Reason // why a server of the plan has shown neither success nor an error
	obstacles []model.Refusal
	warnings  []string
	evidence  []string
}

// result is the readiness if automatic failovers are on.
func (x *preflight) result() model.Readiness {
	switch {
	case len(x.obstacles) > 0:
		return model.NewReadiness(model.NotReady, MainObstacle(x.obstacles))
	case x.testedAt.IsZero():
		return model.NewReadiness(model.ReadinessUnknown, "the preflight has not finished")
	case x.Reach(x.PrimaryAddr) == topology.Down: // its last reading does not show how it commits now
		return model.NewReadiness(model.ReadinessUnknown, "the sidecars cannot reach the primary")
	}
	if why := cmp.Or(x.unproved, x.whyApplierIsUnproved()); why != nil {
		return model.NewReadiness(model.ReadinessUnknown, why.String())
	}
	return x.Readiness(x.Server(x.target))
}

func (x *preflight) add(list ...model.Refusal) {
	for _, r := range list {
		if !slices.ContainsFunc(x.obstacles, func(o model.Refusal) bool { return o.Message == r.Message }) {
			x.obstacles = append(x.obstacles, r)
		}
	}
}

// tryPlan examines the servers on which the failover has a step.
func (x *preflight) tryPlan() {
	c := x.Cluster
	if c.Request != nil {
		c = c.With(func(input *model.Input) { input.Request = nil })
	}
	ch := promotion.Choose(c, promotion.Criteria{Kind: model.KindFailover})
	if x.add(ch.Refusals...); !ch.Ok() {
		return
	}
	x.target, x.testedAt = ch.Best.Addr, c.Snapshot.TakenAt
	if c.Site.State.MayWrite() {
		x.outage = ch.Outage()
	}
	for _, r := range ch.Unusable(ch.Best) {
		if t := c.RecentTest(x.target); r.Rule == model.RuleWrites && t != nil && t.IsLocked {
			x.warnings = append(x.warnings, fmt.Sprintf("a failover would end sessions on %s: %s", x.target, t.Write))
		} else {
			x.add(r)
		}
	}
	x.compareRights()
	x.findStoppedAppliers()
	x.tryServers(c, &ch, slices.Concat(Forecast(c, *newIntent(c, model.KindFailover, &ch, ""))...))
	if nodes := c.SidecarsCutOff(ch.Best.Server); len(nodes) > 0 {
		x.add(*model.Refuse("preflight", "%s cannot reach %s, which would be promoted", phrase.List(nodes), x.target).
			Advising("connect to that server from there"))
	}
}

// findStoppedAppliers warns about replicas that may be the only ones to receive a transaction, and
// whose applier a failover does not start.
func (x *preflight) findStoppedAppliers() {
	for _, s := range x.Acknowledgers(x.PrimaryAddr) {
		if s.Record.Held.Applier && x.Policy.Durability == policy.SemiSync {
			x.warnings = append(x.warnings, fmt.Sprintf("%s acknowledges commits, but its SQL thread was stopped manually; "+
				"if only this replica has received the last commit, a failover needs an operator", s.Addr))
		}
	}
}

// compareRights warns about application users whose accounts differ on the future primary.
func (x *preflight) compareRights() {
	now, then := x.LastTest(x.PrimaryAddr), x.LastTest(x.target)
	if now == nil || then == nil {
		return
	}
	var users []string
	for _, p := range x.Snapshot.Proxies {
		for _, user := range p.Users {
			a, isOnPrimary := now.Preflight.Rights[user]
			if b, isOnTarget := then.Preflight.Rights[user]; isOnPrimary && isOnTarget && a != b &&
				!slices.Contains(users, user) {
				users = append(users, user)
			}
		}
	}
	if len(users) > 0 {
		x.warnings = append(x.warnings, fmt.Sprintf("the hosts, the password or the write privileges of %s differ on %s, "+
			"which would be promoted; compare SHOW GRANTS with the primary", phrase.List(users), x.target))
	}
}

// trySidecars examines the voters, because the leader may fail together with the primary.
func (x *preflight) trySidecars() {
	for _, s := range x.Snapshot.Sidecars {
		if len(s.Problems) > 0 {
			x.add(*model.Refuse("preflight", "the sidecar on %s could not lead a failover: %s", s.Node, s.Problems[0]).
				Advising("fix the problem on that node"))
		}
		l := cmp.Or(s.LoginFailures, &topology.LoginFailures{})
		for _, refused := range []topology.Refusals{l.Servers, l.Replication} {
			if !s.Leads && refused.Count > 0 && x.Server(refused.First).Fresh() && x.Record(refused.First).Cloning == nil {
				cause := model.CauseOn(refused.First, refused.Cause, time.Time{}).Quoting(refused.Error)
				x.add(model.Refusal{Rule: "preflight", Causes: []model.Cause{cause}, Remedy: assess.RemedyFor(refused.Cause),
					Message: fmt.Sprintf("the sidecar on %s cannot log in to %s", s.Node, refused)})
			}
		}
		if l.Proxy != "" && x.NeedsProxy {
			x.add(*model.Refuse("preflight", "ProxySQL on %s refuses a new session of its sidecar: %s", s.Node, l.Proxy).
				Advising("correct proxysql.password on that node"))
		}
	}
}

// tryHooks examines the hooks that can stop a failover. A preflight never runs them.
func (x *preflight) tryHooks() {
	command := fmt.Sprintf("remora hooks test %s", x.Snapshot.Cluster)
	for _, h := range x.BlockingHooks {
		switch {
		case h.Error != "":
			x.add(*model.Refuse("preflight", "%s would stop a failover: %s", h.Name, h.Error).
				Advising("fix the hook and run `%s`, or set `may_fail: true` for it", command))
		case !h.HasSucceeded:
			x.warnings = append(x.warnings, fmt.Sprintf("%s can stop a failover, and has never succeeded on the leader; run `%s`",
				h.Name, command))
		}
	}
}

// expiries names the certificates and the passwords that have expired, or will soon.
func expiries(c *assess.Cluster) (list []string) {
	seen := map[string]bool{}
	for _, t := range c.ServerTests {
		for _, e := range t.Preflight.Expiries {
			left := e.At.Sub(c.Snapshot.TakenAt)
			if left < expiryWarning && !seen[e.Subject] && c.Server(t.Server).Fresh() {
				seen[e.Subject] = true
				verb := "expired"
				if left > 0 {
					verb = "expires"
				}
				list = append(list, fmt.Sprintf("%s %s at %s UTC", e.Subject, verb, e.At.UTC().Format(time.DateTime)))
			}
		}
	}
	slices.Sort(list)
	return list
}
