package decision

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// decideSwitchover answers an operator's request with every precondition, before anything is
// changed.
func decideSwitchover(c *assess.Cluster) model.Decision {
	req, q := c.Request, promotion.CurrentRequest(c)
	if q.MayCatchUp && c.Preparation != nil {
		q.Target = cmp.Or(q.Target, c.Preparation.Target)
	}
	ch := promotion.Choose(c, q)
	d := model.Decision{Candidates: ch.List(), Refusals: RefuseRepeated(c), Wait: ch.Wait}
	var overridden []model.Refusal
	for _, x := range slices.Concat(primaryChecks(c), foreignSources(c), ch.Checks(&ch), replicationAccount(c),
		diagnosis.PrivilegedSessions(c), ProxyChecks(c)) {
		d.Checks = append(d.Checks, x.Check)
		if x.OK {
			continue
		}
		if req.Force && x.Refusal.Overridable {
			overridden = append(overridden, x.Refusal)
		} else {
			d.Refusals = append(d.Refusals, x.Refusal)
		}
	}
	if len(d.Refusals) == 0 && !ch.Ok() {
		d.Refusals = ch.Refusals
	}
	if len(d.Refusals) == 0 && q.MayCatchUp && ch.CanCatchUp(ch.Best) {
		var no *model.Refusal
		d.Preparation, no = PrepareTarget(c, ch.Best.Server, req)
		if no != nil {
			d.Refusals, d.Checks = []model.Refusal{*no}, nil // they have passed on the assumption that the target catches up
		}
	}
	if len(d.Refusals) > 0 {
		d.Message = say.SwitchoverRefused(c.Snapshot.Cluster, c.PrimaryAddr, d.Refusals[0])
		return d
	}
	ch.Overridden, d.Overridden = overridden, overridden
	d.Intent = newIntent(c, model.KindSwitchover, &ch, RequestReason(c, len(overridden) > 0))
	d.Message = say.SwitchingOverOnRequest(c.Snapshot.Cluster, c.PrimaryAddr, ch.Best.Addr, byWhom(req), plan.SwitchoverTimeout(c))
	return d
}

func primaryChecks(c *assess.Cluster) []assess.Precondition {
	checks := []assess.Precondition{assess.MetCheck("no open recovery", say.NoRecoveryInCluster(c.Snapshot.Cluster))}
	switch {
	case c.IsChangingRole():
		checks = append(checks, assess.FailedCheck("site", *refuse.SwitchoverInSiteState(c.Site.State)))
	case c.Primary.IsGroupMember():
		checks = append(checks, assess.FailedCheck("plain replication", *c.Primary.RefuseGroupMember()))
	case !c.Primary.Fresh():
		checks = append(checks, assess.FailedCheck("primary reachable", *refuse.SwitchoverWithoutPrimary(c.PrimaryAddr,
			c.Reach(c.PrimaryAddr).Describe(), insteadOfSwitchover(c))))
	default:
		checks = append(checks, assess.MetCheck("primary reachable", say.PrimaryLastSeen(c.PrimaryAddr, c.Ago(c.Primary.ReadAt))))
		for _, r := range c.WhyStepsFail(c.Primary) {
			r.Overridable = true
			checks = append(checks, assess.FailedCheck("primary accepts new sessions", r))
		}
		if c.Primary.IsWritableOrTop() {
			checks = append(checks, assess.MetCheck("primary writable", say.PrimaryAcceptsWrites(c.PrimaryAddr)))
		} else {
			holder, _ := c.LostByPrimary() // only a failover collects the lost transactions
			checks = append(checks, assess.FailedCheck("primary writable", model.Refusal{
				Rule: "primary", Subject: c.PrimaryAddr, Message: say.PrimaryReadOnly(c.PrimaryAddr, c.Primary.ReadOnlyWords()),
				Remedy: say.CheckBeforeOpening(c.Snapshot.Cluster), Overridable: holder == nil,
			}))
		}
	}
	return checks
}

// insteadOfSwitchover describes what to do if the primary cannot be read.
func insteadOfSwitchover(c *assess.Cluster) string {
	if !c.IsDead(c.PrimaryAddr) {
		return say.CheckThenFailOver(c.Snapshot.Cluster)
	}
	if held := diagnosis.HeldBack(c); len(held) > 0 {
		r := diagnosis.MainReason(held)
		return say.FailoverNeededInstead(r.Message, r.Remedy)
	}
	return say.AwaitFailover(c.Snapshot.Cluster)
}

// ProxyChecks requires that every proxy can pause: it has the current route, and its lease is
// valid.
func ProxyChecks(c *assess.Cluster) []assess.Precondition {
	var behind, hung, lost, off []string
	for _, p := range c.Snapshot.Proxies {
		switch {
		case p.IsSilentAgent():
			off = append(off, say.AgentSilent(p.Node))
		case p.Conflict != "":
			behind = append(behind, say.ProxyConflict(p.Node, p.Conflict))
		case p.RoutesNothing(): // its writer is fenced after a restart
			cause, _ := diagnosis.WhyProxyBlocks(c, p)
			off = append(off, phrase.Clause(cause.String()))
		case p.SidecarProblem != "": // clients would wait until its lease has expired
			behind = append(behind, p.DescribeProblem())
		case p.LeaseExpired:
			behind, lost = append(behind, say.SidecarSilent(p.Node, c.Ago(p.Seen))), append(lost, p.Node)
		case p.Hung:
			cause, actions := diagnosis.WhyProxyBlocks(c, p)
			behind, hung = append(behind, phrase.Clause(cause.String())), append(hung, phrase.Clause(advise(c, actions)[0].Text))
		case p.Agent && p.Epoch == 0 && p.Error == "": // among hundreds, one is always starting
			off = append(off, say.AgentStarting(p.Node))
		case p.Epoch < c.Snapshot.Route.Epoch:
			behind = append(behind, say.ProxyOutdated(p.Node, p.Epoch, c.Snapshot.Route.Epoch, phrase.Colon(p.Error)))
		}
	}
	if len(behind) == 0 {
		sentence := phrase.Plural(len(c.Snapshot.Proxies), "proxy is", "proxies are")
		if len(off) > 0 {
			sentence = fmt.Sprintf("%d of %s", len(c.Snapshot.Proxies)-len(off), sentence)
		}
		off = append([]string{say.AtEpoch(sentence, c.Snapshot.Route.Epoch)}, off...)
		return []assess.Precondition{assess.MetCheck("proxies", strings.Join(off, "; "))}
	}
	change := say.FixProxyOrForce(c.Snapshot.Cluster)
	if len(hung) > 0 { // --force does not help then
		change = strings.Join(hung, "; ")
	} else if len(lost) > 0 {
		change = say.StartSidecarOrForce(phrase.List(lost), c.Snapshot.Cluster, lost[0])
	}
	// A hung proxy never confirms that it has paused. So a forced switchover would be rolled back.
	return []assess.Precondition{assess.FailedCheck("proxies",
		model.Refusal{Rule: "proxies", Message: strings.Join(behind, "; "), Remedy: change, Overridable: len(hung) == 0})}
}

// RefusePause returns the reason why the proxies could not hold writes and move them to another
// site now; nil if they could.
func RefusePause(c *assess.Cluster) *model.Refusal {
	if in := c.Intent; in != nil {
		return refuse.RecoveryRunning(in.Kind, in.ID)
	}
	for _, x := range slices.Concat(primaryChecks(c), foreignSources(c), diagnosis.PrivilegedSessions(c),
		ProxyChecks(c)) {
		if !x.OK {
			x.Refusal.Remedy = say.CorrectAndSeeStatus
			return &x.Refusal
		}
	}
	return nil
}

// foreignSources checks that a switchover does not end replication from a server outside of the
// cluster. The new primary does not know that source.
func foreignSources(c *assess.Cluster) []assess.Precondition {
	foreign := c.OutsideSources()
	if x := c.Primary.UpstreamChannel(); x != nil && (c.WhyNotReplaceChannel() != nil ||
		!c.Primary.OnlyInUpstreamRelayLog().Empty()) {
		foreign = append(foreign, x.Addr) // the new primary could not continue where this channel is
	}
	if !c.Primary.Fresh() || len(foreign) == 0 {
		return nil
	}
	return []assess.Precondition{assess.FailedCheck("sources of the primary", *refuse.OutsideSources(c.PrimaryAddr,
		topology.JoinAddrs(foreign), c.Snapshot.Cluster))}
}

// replicationAccount checks, before a switchover, the account with which replicas connect to their
// new source.
func replicationAccount(c *assess.Cluster) []assess.Precondition {
	const name = "replication account"
	t := c.RecentTest(c.PrimaryAddr)
	switch {
	case t == nil || t.Login != "":
		return []assess.Precondition{assess.MetCheck(name, say.ReplicationAccountUntested)}
	case t.GetsNoPassword:
		return []assess.Precondition{assess.FailedCheck(name, *refuse.PrimaryGetsNoPassword(c.PrimaryAddr))}
	case t.Untested != "":
		return []assess.Precondition{assess.MetCheck(name, say.ReplicationAccountUntestable(t.Untested))}
	case t.Replication == "":
		return []assess.Precondition{assess.MetCheck(name, say.ReplicationAccountAccepted(c.PrimaryAddr))}
	}
	return []assess.Precondition{assess.FailedCheck(name, *refuse.ReplicationAccountRejected(c.PrimaryAddr, t.Replication))}
}
