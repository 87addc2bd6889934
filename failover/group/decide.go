// Package group decides about Galera and Group Replication. The group decides which members can
// write. Remora only records one of them as the writer, and moves asynchronous replicas between
// members. It never sets read_only, bootstraps a group or forces a quorum.
//
// Intents, routes and fences are those of every cluster. docs/internals/group-writer.md describes
// the rules, and test/model/groups.pml checks them.
package group

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/xslices"
)

func refuse(rule string, subject topology.Addr, remedy, format string, args ...any) *model.Refusal {
	return &model.Refusal{Rule: rule, Subject: subject, Message: fmt.Sprintf(format, args...), Remedy: remedy}
}

func overridable(no *model.Refusal) *model.Refusal {
	no.Overridable = true
	return no
}

const seeStatus = "see `remora status`"

// elects says that the group chooses its only writer itself.
func elects(c *assess.Cluster) bool { return c.Group.Kind == topology.GroupReplication }

// inMajority returns the members that are known to be in the majority.
func inMajority(c *assess.Cluster) []*assess.Server {
	return xslices.Filter(c.Servers, func(s *assess.Server) bool { return c.Membership().WhyNotInMajority(s) == nil })
}

// elected returns the member that most members of the majority name as their primary; nil if there
// is none, or if Remora does not know it.
func elected(c *assess.Cluster) *assess.Server {
	all := inMajority(c)
	s, _ := xslices.Find(c.Servers, func(s *assess.Server) bool {
		names := func(o *assess.Server) bool { return o.Member().Primary == s.ID() }
		return elects(c) && s.Member() != nil && s.ID() != "" && 2*len(xslices.Filter(all, names)) > len(all)
	})
	return s
}

// refuseMember returns all reasons why a member cannot become the writer.
func refuseMember(c *assess.Cluster, s *assess.Server, kind model.Kind) (list []model.Refusal) {
	why := c.Membership().WhyNoWriter(s)
	if elects(c) {
		why = c.Membership().WhyNotInMajority(s)
	}
	if why != nil {
		remedy := seeStatus
		if c.Membership().NeedsConsent(s) {
			remedy = fmt.Sprintf("stop it, and bring back the other members. To give up their transactions, stop them "+
				"instead, and run `remora failover %s --to %s`", c.Snapshot.Cluster, s.Addr.ShellWord())
		}
		return []model.Refusal{*refuse("group", s.Addr, remedy, "%s %s", s.Addr, why)}
	}
	if kind == model.KindFailover && groupChooses(c) {
		return nil
	}
	list = refuseByPolicy(c, c.PrimaryAddr, s)
	if kind == model.KindFailover {
		return list
	}
	add, m, users := adder(&list, s), s.Member(), c.Preflight().DescribeRefusedUsers(s.Addr)
	add(users != nil, "users", "correct these accounts", "%s", users)
	add(m.State != topology.Synced, "group", "wait until it is synced", "%s %s", s.Addr, c.Membership().WhyNotSynced(s))
	add(m.Lag > c.Policy.Switchover.MaxLag, "lag", "wait until it has caught up", "%s is %s behind the group", s.Addr,
		phrase.Duration(m.Lag.D()))
	return list
}

// adder returns a function that adds an overridable refusal if a rule is broken.
func adder(list *[]model.Refusal, s *assess.Server) func(isBroken bool, rule, remedy, format string, args ...any) {
	return func(isBroken bool, rule, remedy, format string, args ...any) {
		if isBroken {
			*list = append(*list, *overridable(refuse(rule, s.Addr, remedy, format, args...)))
		}
	}
}

// refuseByPolicy returns the reasons against a successor of a writer that depend on no reading.
func refuseByPolicy(c *assess.Cluster, writer topology.Addr, s *assess.Server) (list []model.Refusal) {
	add := adder(&list, s)
	own, old, dc := c.Policy.Server(s.Addr), c.Policy.Server(writer), c.Policy.DataCenter
	add(c.Downtime(s.Addr) != nil, "downtime", "return it to service", "%s is drained or in downtime", s.Addr)
	add(own.Promotion == policy.MustNot, "must_not", "change that rule", "%s has `promotion: must_not`", s.Addr)
	add(dc.CrossRegion == policy.Forbid && promotion.Crosses(old.Region, own.Region), "region",
		"change data_center.cross_region", "%s is in another region", s.Addr)
	add(dc.Cross == policy.Forbid && promotion.Crosses(old.DataCenter, own.DataCenter), "data_center",
		"change data_center.cross", "%s is in another data center", s.Addr)
	return list
}

// groupChooses says that a failover follows an election, whatever the policy says. If the old
// primary still has its role, the choice of a requested failover is Remora's.
func groupChooses(c *assess.Cluster) bool {
	isRequested := c.Request != nil || (c.Intent != nil && c.Intent.Forced)
	keepsPrimary := elected(c) == c.Primary && c.Membership().WhyNotInMajority(c.Primary) == nil
	return elects(c) && (!isRequested || !keepsPrimary)
}

// candidates ranks the members except the writer, the best one first.
func candidates(c *assess.Cluster, kind model.Kind, isForced bool) []model.Candidate {
	chosen := elected(c)
	members := xslices.Filter(inOrder(c, c.PrimaryAddr), func(s *assess.Server) bool { return s != c.Primary })
	slices.SortStableFunc(members, func(a, b *assess.Server) int {
		return cmp.Or(promotion.CompareRefusals(refuseMember(c, a, kind), refuseMember(c, b, kind)),
			assess.FalseFirst(a != chosen, b != chosen),
			assess.FalseFirst(c.Membership().WhyNotSynced(a) != nil, c.Membership().WhyNotSynced(b) != nil))
	})
	return xslices.Map(members, func(s *assess.Server) model.Candidate {
		if list := refuseMember(c, s, kind); len(list) > 0 && !(isForced && list[0].Overridable) {
			return model.Candidate{Addr: s.Addr, Refusals: list}
		}
		return model.Candidate{Addr: s.Addr, Eligible: true, Rank: []string{"it is " + string(s.Member().State)}}
	})
}

// choose returns the best candidate, or the wanted one; or else why there is none.
func choose(c *assess.Cluster, list []model.Candidate, wanted topology.Addr) (topology.Addr, []model.Refusal) {
	n := slices.IndexFunc(list, func(x model.Candidate) bool { return wanted == "" || x.Addr == wanted })
	switch {
	case n >= 0 && list[n].Eligible:
		return list[n].Addr, nil
	case n >= 0 && wanted != "":
		return "", list[n].Refusals
	case wanted != "":
		what := "no member"
		if wanted == c.PrimaryAddr {
			what = "already the writer"
		}
		return "", []model.Refusal{*refuse("target", wanted, "choose another member that `remora status` lists",
			"%s is %s", wanted, what)}
	}
	all := []model.Refusal{*refuse("no_candidate", "", seeStatus, "no other member can take the writes")}
	for _, x := range list {
		all = append(all, x.Refusals...)
	}
	return "", all
}

// guards returns what prevents an automatic failover, whatever its target is. anti_flap does not
// apply, because the change loses nothing. Remora always follows an election.
func guards(c *assess.Cluster) []model.Refusal {
	return xslices.Filter(promotion.FailoverGuards(c), func(r model.Refusal) bool {
		return r.Rule == model.RuleObserved || (!elects(c) &&
			slices.Contains([]string{model.RuleHook, model.RulePaused, model.RuleManual, model.RuleDowntime}, r.Rule))
	})
}

// whyReplace says why the writer must be replaced, and how; empty if it stays.
func whyReplace(c *assess.Cluster) (model.Kind, string) {
	switch {
	case c.IsDead(c.PrimaryAddr):
		return model.KindFailover, fmt.Sprintf("writer %s is dead", c.PrimaryAddr)
	case c.Membership().IsUnusable(c.Primary):
		return model.KindFailover, fmt.Sprintf("writer %s %s", c.PrimaryAddr, c.Membership().WhyNoWriter(c.Primary))
	// An expelled primary can still see itself in its old view.
	case elected(c) != nil && elected(c) != c.Primary &&
		(!c.Primary.Fresh() || c.Primary.Member().View < elected(c).Member().View):
		return model.KindFailover, fmt.Sprintf("the group has elected %s", elected(c).Addr)
	case c.Primary.Fresh() && c.Primary.Member().WhyLeave() != nil:
		return model.KindSwitchover, fmt.Sprintf("writer %s %s", c.PrimaryAddr, c.Primary.Member().WhyLeave())
	}
	return "", ""
}

// Decide says which change of the writer starts now, or why none starts.
func Decide(c *assess.Cluster) model.Decision {
	name, req := c.Snapshot.Cluster, c.Request
	kind, why := whyReplace(c)
	switch {
	case c.Intent != nil:
		return decideOpen(c)
	case c.PrimaryAddr == "":
		no := noRoute(c)
		return model.Decision{Message: fmt.Sprintf("%s: %s", name, no), Refusals: []model.Refusal{no}}
	case req == nil && chosenWithoutLeader(c) != nil:
		return follow(c, chosenWithoutLeader(c))
	case req == nil && kind == "":
		return model.Decision{Message: fmt.Sprintf("%s: %s is the writer (epoch %d); %d of %s are in the majority", name,
			c.PrimaryAddr, c.Snapshot.Route.Epoch, len(inMajority(c)), phrase.Count(len(c.Membership().Members()), "member"))}
	}
	in := &model.Intent{ID: diagnosis.NewID(c), Cluster: name, Kind: kind, From: c.PrimaryAddr, Reason: why,
		At: c.Snapshot.TakenAt, IsInGroup: true, Strangers: c.Outsiders().StrangersOf(c.Primary)}
	d := model.Decision{Refusals: refuseAutomatic(c, kind)}
	if req != nil {
		in.Kind, in.To, in.Request, in.Forced, in.Chosen = req.Kind, req.To, req.ID, req.Force, req.To != ""
		in.By, in.Reason = cmp.Or(req.By, "an operator"), decision.RequestReason(c, false)
		d = checkRequest(c, kind)
	} else if kind == model.KindFailover {
		in.Code, in.Evidence = codeWriterUnusable, c.Probes().ObserverEvidence(c.Primary)
	}
	if in.Kind == model.KindSwitchover {
		in.Deadline = in.At.Add(plan.SwitchoverTimeout(c).D())
	}
	in.LastWritable = lastWritable(c)
	var refusals []model.Refusal
	d.Candidates = candidates(c, in.Kind, in.Forced)
	in.To, refusals = choose(c, d.Candidates, in.To)
	d.Refusals = append(d.Refusals, refusals...)
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: %s; no %s: %s", name, in.Reason, in.Kind, diagnosis.MainReason(d.Refusals))
		return d
	}
	if req != nil {
		d.Overridden = append(d.Overridden, overriddenBy(c, in)...)
		in.Forced = len(d.Overridden) > 0
		in.Reason = decision.RequestReason(c, in.Forced)
		d.Overridden = append(d.Overridden, postponements(c, in.Kind)...)
	}
	in.ChosenWithoutLeader = isUsedWithoutRoute(c, in.To)
	d.Intent, d.Message = in, fmt.Sprintf("%s: %s; the %s to %s starts", name, in.Reason, in.Kind, in.To)
	return decision.CheckOverrides(c, d)
}

// lastWritable returns [model.Intent.LastWritable].
func lastWritable(c *assess.Cluster) time.Time {
	switch {
	case c.IsDead(c.PrimaryAddr):
		return c.Primary.ReadAt
	case c.Membership().WhyNoWriter(c.Primary) != nil:
		return time.Time{}
	}
	if w := diagnosis.WritesToWritable(c); w.Possible == model.WritesImpossible || waitsForLock(w) {
		return c.Writability().SeenCommits().Last
	}
	return time.Time{}
}

// overriddenBy returns the refusals that the request lifts for the target of its intent.
func overriddenBy(c *assess.Cluster, in *model.Intent) []model.Refusal {
	if !c.Request.Force {
		return nil
	}
	to := c.Server(in.To)
	list := refuseMember(c, to, in.Kind)
	unforced := c.With(func(x *model.Input) { x.Request = nil })
	if why := unforced.Membership().WhyNotInMajority(unforced.Server(in.To)); why != nil {
		list = append(list, *overridable(refuse("divergent", in.To, seeStatus, "%s %s", in.To, why)))
	}
	if silent := silentProxies(c); len(silent) > 0 && !elects(c) && !c.Membership().IsUnusable(c.Primary) {
		list = append(list, *overridable(refuse(model.RuleSilentProxy, in.To, "first stop that ProxySQL",
			"ProxySQL on %s would keep writing to %s, and two writers cause deadlocks", phrase.List(silent), in.From)))
	}
	awaitsElection := in.Kind == model.KindFailover && elects(c) && elected(c) != to
	if awaitsElection && (in.Chosen || !groupChooses(c)) {
		list = append(list, *overridable(refuse("group", in.To, seeStatus, "the group has not elected %s", in.To)))
	}
	return list
}

// postponements are the rules that only postpone an automatic failover. Any request overrides them.
func postponements(c *assess.Cluster, kind model.Kind) []model.Refusal {
	return xslices.Filter(guards(c), func(r model.Refusal) bool {
		return kind == model.KindFailover && r.Rule != model.RuleManual &&
			r.Rule != model.RuleHook // see CheckOverrides
	})
}

// refuseAutomatic says why Remora does not replace the writer on its own.
func refuseAutomatic(c *assess.Cluster, kind model.Kind) []model.Refusal {
	list := guards(c)
	if elects(c) && elected(c) == c.Primary && c.Membership().WhyNotInMajority(c.Primary) == nil {
		list = append(list, *refuse("group", c.PrimaryAddr, "correct that, or run `remora switchover`",
			"%s is still the primary of the group", c.PrimaryAddr))
	}
	if kind == model.KindSwitchover && hasJustRolledBack(c) {
		list = append(list, *refuse("anti_flap", c.PrimaryAddr, "run `remora switchover`",
			"the last attempt was rolled back"))
	}
	return list
}

func hasJustRolledBack(c *assess.Cluster) bool {
	if c.Last == nil || c.Last.Outcome != model.RolledBack {
		return false
	}
	return c.Snapshot.TakenAt.Sub(c.Activity().LastRecoveryEnd()) < max(c.Policy.AntiFlap, c.Policy.Switchover.Timeout).D()
}

// checkRequest returns the preconditions of an operator's request, except those of its target.
func checkRequest(c *assess.Cluster, needed model.Kind) (d model.Decision) {
	req, why := c.Request, c.Membership().WhyNotInMajority(c.Primary)
	var checks []assess.Precondition
	switch {
	case c.Observed:
		checks = append(checks, assess.FailedCheck("managed", c.Activity().RefuseObserved()))
	case req.Kind != model.KindSwitchover && needed != model.KindFailover:
		checks = append(checks, assess.FailedCheck("writer unusable", *overridable(refuse("alive", c.PrimaryAddr,
			"run a switchover, or force the failover", "%s can still take the writes", c.PrimaryAddr))))
	case req.Kind != model.KindSwitchover:
	case why != nil:
		checks = append(checks, assess.FailedCheck("writer in the majority", *refuse("primary", c.PrimaryAddr,
			"wait for the failover, or run `remora failover`", "writer %s %s", c.PrimaryAddr, why)))
	default:
		checks = append(decision.ProxyChecks(c), assess.MetCheck("writer in the majority", "%s is one of %s",
			c.PrimaryAddr, phrase.Count(c.Primary.Member().Size, "member")))
	}
	d.Refusals = decision.RefuseRepeated(c)
	for _, x := range checks {
		d.Checks = append(d.Checks, x.Check)
		switch {
		case x.OK:
		case req.Force && x.Refusal.Overridable:
			d.Overridden = append(d.Overridden, x.Refusal)
		default:
			d.Refusals = append(d.Refusals, x.Refusal)
		}
	}
	return d
}

// decideOpen describes the open recovery. A forced failover gives it another target.
func decideOpen(c *assess.Cluster) model.Decision {
	in, req := *c.Intent, c.Request
	d := model.Decision{Activity: Remaining(c)[0][0].Reason}
	d.Message = fmt.Sprintf("%s: %s %s from %s to %s is in progress; %s", in.Cluster, in.Kind, in.ID, in.From, in.To,
		d.Activity)
	switch {
	case req == nil || in.Is(req.ID):
	case req.Kind != model.KindFailover || !req.Force || in.Kind != model.KindFailover || c.IsNewRouteCommitted():
		d.Refusals = append(d.Refusals, *refuse("open_intent", in.To, "wait for its end", "%s %s is running", in.Kind, in.ID))
	default:
		in.To, d.Refusals = choose(c, candidates(c, in.Kind, true), req.To)
		if in.To != "" {
			in.Chosen, in.By = req.To != "", cmp.Or(req.By, "an operator")
			d.Intent, d.Overridden = &in, overriddenBy(c, &in)
			in.Forced = in.Forced || len(d.Overridden) > 0
		}
	}
	return decision.CheckOverrides(c, d)
}

// inUse returns the usable member to which most proxies send writes; nil if there is none.
func inUse(c *assess.Cluster) *assess.Server {
	count := func(s *assess.Server) int {
		return len(xslices.Filter(c.Snapshot.Proxies, func(p topology.Proxy) bool {
			return isOpen(p) && c.Resolve(p.Writer) == s.Addr && c.Membership().WhyNoWriter(s) == nil
		}))
	}
	best := slices.MaxFunc(c.Servers, func(a, b *assess.Server) int {
		return cmp.Or(count(a)-count(b), assess.FalseFirst(a == c.Primary, b == c.Primary))
	})
	if count(best) == 0 {
		return nil
	}
	return best
}

// present returns the member that is the writer without Remora; nil if none can be.
func present(c *assess.Cluster) *assess.Server {
	s := elected(c)
	if !elects(c) && len(c.Servers) > 0 {
		s = inUse(c)
		if s == nil && !c.Membership().IsUnusable(c.Primary) {
			s = c.Primary
		}
		if best, _ := choose(c, candidates(c, model.KindFailover, true), ""); s == nil {
			s = c.Server(best)
		}
	}
	if c.Membership().WhyNoWriter(s) != nil {
		return nil
	}
	return s
}

// Adopt finds the first route. It keeps the writer that clients already use.
func Adopt(c *assess.Cluster) (topology.Route, *model.Refusal) {
	for _, s := range c.Servers {
		switch m := s.Member(); {
		case !s.Fresh() && s.Reach != topology.Down:
			return topology.Route{}, routing.RefuseUnreadable(c, s)
		case m == nil && s.Fresh() && s.Writable() && !s.IsReplica():
			return topology.Route{}, refuse("adopt", s.Addr, "correct the seeds, or add a rule with `ignore: true`",
				"%s is writable, and no member of the group", s.Addr)
		case m != nil && m.IsMultiPrimary:
			return topology.Route{}, refuse("adopt", s.Addr, "run `SELECT group_replication_switch_to_single_primary_mode()`",
				"the group of %s is in multi-primary mode", s.Addr)
		case m != nil && m.State != topology.Outside && m.Group != c.Group.ID:
			return topology.Route{}, refuse("adopt", s.Addr, "correct the seeds", "the servers belong to several groups")
		}
	}
	writer := present(c)
	switch {
	case c.Upstream.IsSet():
		return topology.Route{}, refuse("adopt", "", "remove `upstream`", "a group cannot have an upstream")
	case writer == nil:
		return topology.Route{}, refuse("adopt", "", seeStatus, "no member of the group can take the writes")
	}
	route := routing.RouteTo(c, writer.Addr)
	route.Replication = Links(c, writer.Addr)
	return route, nil
}

func noRoute(c *assess.Cluster) model.Refusal {
	route, no := Adopt(c)
	return *cmp.Or(no, refuse("route", "", "wait a moment", "Remora is about to route writes to %s", route.Writer))
}

// NewWriter returns the writer that the proxies of an observed group have chosen instead of the
// recorded one; empty if there is none.
func NewWriter(c *assess.Cluster) topology.Addr {
	if s := present(c); c.Observed && s != nil && s != c.Primary {
		return s.Addr
	}
	return ""
}

// PlanManage says what Remora changes when it takes over an observed group.
func PlanManage(c *assess.Cluster) model.ManagePlan {
	t := decision.PlanTakingProxies(c)
	if c.PrimaryAddr == "" {
		t.Refusals = append(t.Refusals, noRoute(c))
	}
	return t
}

// Leftovers describes what stays as it is when Remora stops managing a group.
func Leftovers(c *assess.Cluster) []string {
	return append([]string{
		"After the release, each ProxySQL chooses the writer alone, if it had a row for the group before. Otherwise " +
			"nothing replaces a failed writer.",
		"Remora's accounts and the `remora` database remain on the servers.",
	}, decision.LeftInStores(c)...)
}
