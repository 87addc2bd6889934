package group

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// Examine is [decision.Examine] for a group.
func Examine(c *assess.Cluster) model.Examination {
	v := model.Examination{Cluster: c.Snapshot.Cluster, Findings: diagnosis.Match(c, problems), Repairs: Repairs(c),
		Writes: diagnosis.Complete(c, writes(c)), Decision: Decide(c), Readiness: readiness(c)}
	if c.Intent == nil && c.PrimaryAddr != "" {
		v.Blockers = append(guards(c), v.Readiness.Obstacles...)
	}
	v.State = diagnosis.StateOf(c, &v)
	v.Warnings = diagnosis.Warnings(c, &v)
	v.Writes.Actions = describe(c, v.Writes.Actions)
	for n := range v.Findings {
		v.Findings[n].Actions = describe(c, v.Findings[n].Actions)
	}
	v.Next = diagnosis.NextStep(c, &v, describe)
	promotion.CompleteRefusals(v.Cluster, v.Decision.Refusals)
	promotion.CompleteRefusals(v.Cluster, v.Blockers)
	promotion.CompleteRefusals(v.Cluster, v.Readiness.Obstacles)
	for _, x := range v.Decision.Candidates {
		promotion.CompleteRefusals(v.Cluster, x.Refusals)
	}
	v.Plan = Remaining(decision.Proposing(c, v.Decision.Intent))
	return v
}

func describe(c *assess.Cluster, list []advice.Action) []advice.Action {
	return advice.DescribeIn(c.Pods, c.Snapshot.Cluster, c.Traits.Client, list...)
}

// readiness says whether writes would return if the writer died now.
func readiness(c *assess.Cluster) model.Readiness {
	if c.Intent != nil || c.PrimaryAddr == "" {
		return model.NewReadiness(model.ReadinessUnknown, "the writer is being chosen")
	}
	to, obstacles := choose(c, candidates(c, model.KindFailover, false), "")
	if m := c.Primary.Member(); to != "" && m != nil && m.Size < 3 && !c.Membership().IsUnusable(c.Primary) {
		obstacles = append(obstacles, *refuse("group", "", "start the missing members, or add an arbitrator",
			"the group has %s, so it loses its majority if one crashes", phrase.Count(m.Size, "member")))
	}
	r := model.NewReadiness(model.ReadyWithoutLoss, "")
	if c.Primary.WasRead() && c.Primary.BinlogFilters != "" {
		r = model.NewReadiness(model.ReadyWithLoss, "the group does not replicate what the binary log filters exclude")
	}
	if off := guards(c); len(off) > 0 {
		r = model.NewReadiness(model.ReadinessOff, off[0].Message)
	} else if len(obstacles) > 0 {
		r = model.NewReadiness(model.NotReady, diagnosis.MainObstacle(obstacles))
	}
	r.Target, r.Obstacles = to, obstacles
	if r.IsReady() {
		r.Outage = model.UnknownEstimate("it depends on the group's own timeouts")
	}
	if c.Preflight().LastTest(to) != nil {
		r.PreflightAt = c.Preflight().LastTest(to).Preflight.At
	}
	return r
}

func writes(c *assess.Cluster) model.Writes {
	impossible := func(cause string, actions ...advice.Action) model.Writes {
		return model.Writes{Possible: model.WritesImpossible, Cause: phrase.Sentence(cause), Actions: actions}
	}
	remedy := func(no model.Refusal) advice.Action { return advice.Fix.Now().Saying("%s", no.Remedy) }
	kind, why := whyReplace(c)
	switch {
	case c.IsChangingPrimary():
		cause := fmt.Sprintf("the %s from %s to %s is in progress", c.Intent.Kind, c.Intent.From, c.Intent.To)
		return withOwnWriters(c, impossible(cause, append(diagnosis.BlockingProxyActions(c), advice.Wait.Now())...))
	case reachesNoMajority(c):
		cause, actions := withoutMajority(c)
		w := impossible(cause, actions...).Because(model.CauseOn("", topology.CauseNoMajority, c.Snapshot.TakenAt))
		if possibleMajority(c) != nil {
			return withOwnWriters(c, w)
		}
		return w
	case c.PrimaryAddr == "":
		w := impossible(noRoute(c).Message, remedy(noRoute(c)))
		w.Possible = model.WritesUnknown // Remora does not change the proxies yet
		return w
	case kind == model.KindFailover:
		if d := Decide(c.With(func(x *model.Input) { x.Request = nil })); len(d.Refusals) > 0 {
			no := diagnosis.MainReason(d.Refusals)
			return withOwnWriters(c, impossible(fmt.Sprintf("%s. Remora does not replace it: %s", why, no.Message), remedy(no)))
		}
		return withOwnWriters(c, impossible(why, advice.Wait.Now()))
	case !c.Primary.Fresh():
		return model.Writes{Possible: model.WritesUnknown, Cause: phrase.Sentence(fmt.Sprintf("writer %s %s",
			c.PrimaryAddr, c.Membership().WhyNotInMajority(c.Primary)))}
	case c.Primary.Member().IsThrottled && c.Primary.Member().Stalled >= topology.LongStall:
		slowest := slices.MaxFunc(inMajority(c), func(a, b *assess.Server) int {
			return cmp.Compare(a.Member().Queue, b.Member().Queue)
		})
		return impossible("flow control holds all commits, because a member does not apply its queue",
			advice.Investigate.On(slowest.Addr).Saying("check the disk and the locks of %s, which has the longest queue. "+
				"Another writer would not help", slowest.Addr)).
			Because(model.CauseOn(c.PrimaryAddr, topology.CauseFlowControl, c.Primary.ReadAt))
	case c.Observed && len(disagreement(c)) > 0: // each proxy has a writer of its own
		return diagnosis.WritesToWritable(c.With(func(x *model.Input) { x.Snapshot.Proxies, x.NeedsProxy = nil, false }))
	}
	return withOwnWriters(c, withOtherWriter(c, diagnosis.WritesToWritable(c)))
}

func waitsForLock(w model.Writes) bool {
	return slices.ContainsFunc(w.Causes, func(x model.Cause) bool { return x.Kind == topology.CauseLock })
}

// withOtherWriter advises a switchover before the kill of a lock's holder, because that keeps both
// the backup and the writes.
func withOtherWriter(c *assess.Cluster, w model.Writes) model.Writes {
	if !waitsForLock(w) {
		return w
	}
	request := &model.Request{ID: "advice", Kind: model.KindSwitchover}
	if in := Decide(c.With(func(x *model.Input) { x.Request = request })).Intent; in != nil {
		w.Actions = slices.Insert(w.Actions, 0, advice.Switchover.On(in.To))
	}
	return w
}

// reachesNoMajority says that each member is unreachable, or says that it is outside of a majority.
func reachesNoMajority(c *assess.Cluster) bool {
	return len(inMajority(c)) == 0 &&
		!slices.ContainsFunc(c.Membership().Members(), func(s *assess.Server) bool { return !s.Fresh() && !c.IsDead(s.Addr) })
}

// possibleMajority returns the members that may run behind a network fault, if they are a majority.
func possibleMajority(c *assess.Cluster) []topology.Addr {
	silent := xslices.Filter(c.Membership().Members(), func(s *assess.Server) bool { return !s.Fresh() && !s.HasEnded() })
	if 2*len(silent) <= len(c.Membership().Members()) {
		return nil
	}
	return assess.Addrs(silent)
}

// withoutMajority names the most advanced readable member, and the statement that makes it a group.
func withoutMajority(c *assess.Cluster) (cause string, _ []advice.Action) {
	const page = "docs/optional/groups.md#the-group-has-lost-its-majority"
	readable := xslices.Filter(c.Membership().Members(), (*assess.Server).Fresh)
	down := assess.Addrs(xslices.Filter(c.Membership().Members(), func(s *assess.Server) bool { return !s.Fresh() }))
	cause = "the group has no majority"
	if silent := possibleMajority(c); silent != nil {
		cause = fmt.Sprintf("Remora reaches no majority of the group. %s may still form one behind a network fault",
			topology.JoinAddrs(silent))
	} else if len(readable) == 0 {
		cause = "all members of the group are down"
	}
	if len(readable) == 0 {
		return cause, []advice.Action{advice.Fix.Now().Saying("check the members on their hosts. If they run, repair the "+
			"network. Start the group only when you know that all members are stopped, or there will be two groups; "+
			"see %s", page)}
	}
	best := slices.MaxFunc(readable, func(a, b *assess.Server) int {
		return cmp.Compare(c.Membership().GroupProgress(a), c.Membership().GroupProgress(b))
	})
	cause += fmt.Sprintf(". Of the readable members, %s is the most advanced", best.Addr)
	statement, afterwards := `SET GLOBAL wsrep_provider_options="pc.bootstrap=YES"`, ""
	switch m := best.Member(); {
	case slices.ContainsFunc(readable, func(s *assess.Server) bool {
		return s.Member() != nil && s.Member().State != topology.Outside
	}):
		return "the members form separate groups, or a new one", []advice.Action{advice.Fix.Now().Saying("find out which "+
			"members have all data, and stop the others; see %s", page)}
	case elects(c) && m != nil && m.Size > 1:
		statement = fmt.Sprintf("SET GLOBAL group_replication_force_members=%q", m.LocalAddress)
		afterwards = "afterwards set that variable to the empty string"
	case elects(c):
		statement = "STOP GROUP_REPLICATION; SET GLOBAL group_replication_bootstrap_group=ON; START GROUP_REPLICATION; " +
			"SET GLOBAL group_replication_bootstrap_group=OFF"
	}
	force := advice.ForceQuorum.On(best.Addr).Running("%s", statement).Saying("%s", afterwards)
	if len(down) == 0 {
		return cause, []advice.Action{advice.Fix.Now().Saying("repair the network between the members"), force}
	}
	return cause, []advice.Action{advice.StartServer.On(down...), force}
}

// disagreement describes the writers of the proxies if there are several.
func disagreement(c *assess.Cluster) (list []string) {
	var writers []topology.Addr
	for _, p := range c.Snapshot.Proxies {
		if p.Mode == topology.Open && !p.Silent && c.Server(c.Resolve(p.Writer)) != nil {
			writers, list = append(writers, c.Resolve(p.Writer)), append(list, fmt.Sprintf("%s uses %s", p.Node, p.Writer))
		}
	}
	if len(topology.SortAddrs(writers)) < 2 {
		return nil
	}
	return list
}

const codeWriterUnusable model.Code = "GroupWriterUnusable"

// each returns a finder that asks a question about each server.
func each(why func(*assess.Cluster, *assess.Server) *reason.Reason) func(*assess.Cluster) []diagnosis.Found {
	return func(c *assess.Cluster) (list []diagnosis.Found) {
		for _, s := range c.Servers {
			if words := why(c, s); words != nil {
				list = append(list, diagnosis.Found{Server: s.Addr, Message: fmt.Sprintf("%s %s", s.Addr, words),
					Causes: c.Probes().ProbeFailures(s)})
			}
		}
		return list
	}
}

// once returns a finder that asks a question about the cluster.
func once(ask func(*assess.Cluster) *reason.Reason) func(*assess.Cluster) []diagnosis.Found {
	return func(c *assess.Cluster) []diagnosis.Found {
		if why := ask(c); why != nil {
			return []diagnosis.Found{{Message: why.String()}}
		}
		return nil
	}
}

// Problems are those that only groups have.
var Problems = []diagnosis.Problem{
	{
		Code: "GroupHasNoMajority", Priority: 1, Title: "No reachable member is part of a majority",
		Find: once(func(c *assess.Cluster) *reason.Reason {
			cause, _ := withoutMajority(c)
			return reason.If(reachesNoMajority(c), "%s", cause)
		}),
	},
	{
		Code: codeWriterUnusable, Priority: 1, Recovery: model.KindFailover,
		Title: "Writer SUBJECT cannot take the writes",
		Find: each(func(c *assess.Cluster, s *assess.Server) *reason.Reason {
			if s != c.Primary || !c.Membership().IsUnusable(s) {
				return nil
			}
			return c.Membership().WhyNoWriter(s)
		}),
	},
	{
		Code: "GroupHasTwoWriters", Priority: diagnosis.Urgent, Title: "Two members of the group get writes",
		Find: once(whyTwoWriters),
	},
	{
		Code: "ProxiesDisagree", Priority: 2, Title: "The proxies send writes to different members",
		Find: once(func(c *assess.Cluster) *reason.Reason {
			return reason.If(c.Observed && disagreement(c) != nil, "the proxies have different writers: %s",
				phrase.List(disagreement(c)))
		}),
	},
	{
		Code: "MemberUnavailable", Priority: 3, Title: "SUBJECT {is|are} not part of the group",
		Find: each(func(c *assess.Cluster, s *assess.Server) *reason.Reason {
			if !c.IsMember(s) || s == c.Primary || s.Reach == topology.Unclear {
				return nil
			}
			return c.Membership().WhyNotInMajority(s)
		}),
	},
	{
		Code: assess.CodeGroupReplicaStopped, Priority: 3, Repaired: true,
		Title: "SUBJECT {does|do} not replicate from the group",
		Find:  each(whyNotReplicating),
	},
	{
		Code: "MemberNotSynced", Priority: 4, Title: "SUBJECT {is|are} not synced with the group",
		Find: each(func(c *assess.Cluster, s *assess.Server) *reason.Reason {
			if c.Membership().WhyNotInMajority(s) != nil {
				return nil
			}
			return c.Membership().WhyNotSynced(s)
		}),
	},
	{
		Code: "MemberUnknown", Priority: diagnosis.Advice, Title: "The group has members that Remora does not know",
		Find: once(func(c *assess.Cluster) *reason.Reason {
			m := cmp.Or(c.Primary.Member(), &topology.Member{})
			return reason.If(m.Servers() > len(c.Membership().Members()), "the group has %d servers, and Remora knows %d", m.Servers(),
				len(c.Membership().Members()))
		}),
	},
}

var problems = slices.Concat(Problems, diagnosis.Common())

// whyNotReplicating is the problem of an asynchronous replica; nil if it has none.
func whyNotReplicating(c *assess.Cluster, s *assess.Server) *reason.Reason {
	source := c.Server(c.SourceOf(s.Addr))
	switch step, why := move(c, s); {
	case c.IsMember(s):
	case !s.Fresh():
		return c.Membership().WhyNotInMajority(s)
	case step != nil || why != nil:
		return reason.Newf("replicates from %s, which %s%s", source.Addr, c.Membership().WhyNotInMajority(source),
			phrase.When(why != nil, ". Remora does not move it, because %s", why))
	case !s.Replicates():
		return reason.New("does not replicate" + phrase.Colon(cmp.Or(s.Channel().SQLError, s.Channel().IOError)))
	}
	return nil
}

// DirectWrites returns the writer of this host's proxy, and whether its clients can write. One host
// has read the input without any sidecar.
func DirectWrites(c *assess.Cluster) (topology.Addr, model.Writes) {
	w := model.Writes{Possible: model.WritesImpossible, Affected: "Clients that use the proxy on this host"}
	writer := cmp.Or(present(c), &assess.Server{Addr: c.PrimaryAddr}).Addr
	switch {
	case reachesNoMajority(c):
		w.Cause, w.Actions = withoutMajority(c)
	case inUse(c) != nil:
		return writer, diagnosis.ThroughOwnProxy(c, writer)
	default:
		w.Cause = "ProxySQL on this host sends no writes to a usable member"
		w.Actions = []advice.Action{advice.Fix.Now().Saying("bring a majority of the sidecars back online"),
			advice.OpenProxy.On(writer)}
	}
	w.Cause = phrase.Sentence(w.Cause)
	return writer, w
}

// CheckWriter says why a proxy must not be opened for a member, and what an operator should know.
func CheckWriter(c *assess.Cluster, a topology.Addr) (refusal *reason.Reason, warnings []string) {
	if why := c.Membership().WhyNoWriter(c.Server(a)); why != nil {
		return reason.Newf("%s %s", a, why), nil
	}
	if !elects(c) {
		warnings = []string{"Open all proxies for the same member. Concurrent writes on two members cause deadlocks."}
	}
	return nil, warnings
}
