package decision

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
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
		privilegedSessions(c), ProxyChecks(c)) {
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
		d.Message = fmt.Sprintf("%s: switchover from %s refused: %s", c.Snapshot.Cluster, c.PrimaryAddr, d.Refusals[0])
		return d
	}
	ch.Overridden, d.Overridden = overridden, overridden
	d.Intent = newIntent(c, model.KindSwitchover, &ch, RequestReason(c, len(overridden) > 0))
	d.Message = fmt.Sprintf("%s: switching over from %s to %s, requested by %s, with a timeout of %s",
		c.Snapshot.Cluster, c.PrimaryAddr, ch.Best.Addr, byWhom(req), plan.SwitchoverTimeout(c))
	return d
}

func primaryChecks(c *assess.Cluster) []assess.Precondition {
	checks := []assess.Precondition{assess.MetCheck("no open recovery", fmt.Sprintf("no recovery is running in cluster %s",
		c.Snapshot.Cluster))}
	switch {
	case c.IsChangingRole():
		checks = append(checks, assess.FailedCheck("site", *model.Refuse("site", "the state of this site is %s", c.Site.State).
			Advising("wait for the end of the site switch")))
	case c.Primary.IsGroupMember():
		checks = append(checks, assess.FailedCheck("plain replication", *c.Primary.RefuseGroupMember()))
	case !c.Primary.Fresh():
		checks = append(checks, assess.FailedCheck("primary reachable", *model.RefuseServer(c.PrimaryAddr, "primary",
			"primary %s is unavailable (%s)", c.PrimaryAddr, c.Reach(c.PrimaryAddr).Describe()).Advising("%s", insteadOfSwitchover(c))))
	default:
		checks = append(checks, assess.MetCheck("primary reachable", fmt.Sprintf("primary %s was last seen %s",
			c.PrimaryAddr, c.Ago(c.Primary.ReadAt))))
		for _, r := range c.WhyStepsFail(c.Primary) {
			r.Overridable = true
			checks = append(checks, assess.FailedCheck("primary accepts new sessions", r))
		}
		if x, isRunning := xslices.Find(c.LongStatements(), model.Load.ChangesSchema); isRunning {
			checks = append(checks, assess.FailedCheck("no schema change", *model.RefuseServer(c.PrimaryAddr, "primary",
				"primary %s is running a schema change (%s), which a switchover would have to wait for or to end", c.PrimaryAddr, x).
				Advising("wait for its end, and until the replicas have repeated it").Waivable()))
		}
		if c.Primary.IsWritableOrTop() {
			checks = append(checks, assess.MetCheck("primary writable", fmt.Sprintf("primary %s accepts writes", c.PrimaryAddr)))
		} else {
			holder, _ := c.LostByPrimary() // only a failover collects the lost transactions
			checks = append(checks, assess.FailedCheck("primary writable", model.Refusal{
				Rule: "primary", Subject: c.PrimaryAddr, Message: fmt.Sprintf("primary %s is read-only (%s)",
					c.PrimaryAddr, c.Primary.ReadOnlyWords()),
				Remedy:      fmt.Sprintf("run `remora status %s` to see whether it is safe to make the primary writable", c.Snapshot.Cluster),
				Overridable: holder == nil,
			}))
		}
	}
	return checks
}

// insteadOfSwitchover describes what to do if the primary cannot be read.
func insteadOfSwitchover(c *assess.Cluster) string {
	if !c.IsDead(c.PrimaryAddr) {
		return fmt.Sprintf("check `remora status %s`; if the primary is down, run `remora failover %s`",
			c.Snapshot.Cluster, c.Snapshot.Cluster)
	}
	if held := FailoverBlockers(c); len(held) > 0 {
		r := MainReason(held)
		return fmt.Sprintf("the primary is dead, so a failover is needed instead. Remora has not started one, because %s; %s",
			r.Message, r.Remedy)
	}
	return fmt.Sprintf("wait for the automatic failover; `remora status %s` shows its progress", c.Snapshot.Cluster)
}

// RefusePause returns the reason why the proxies could not hold writes and move them to another
// site now; nil if they could.
func RefusePause(c *assess.Cluster) *model.Refusal {
	if in := c.Intent; in != nil {
		return model.Refuse("open_intent", "%s %s is running", in.Kind, in.ID).Advising("wait for its end")
	}
	for _, x := range slices.Concat(primaryChecks(c), foreignSources(c), privilegedSessions(c),
		ProxyChecks(c)) {
		if !x.OK {
			x.Refusal.Remedy = "correct this; see `remora status`"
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
	return []assess.Precondition{assess.FailedCheck("sources of the primary", *model.RefuseServer(c.PrimaryAddr, "sources",
		"primary %s replicates from %s, outside cluster %s. A switchover would stop that replication",
		c.PrimaryAddr, topology.JoinAddrs(foreign), c.Snapshot.Cluster).
		Advising("remove the external replication from the primary first. Alternatively, use --force, " +
			"and then set up that replication on the new primary").Waivable())}
}

// replicationAccount checks, before a switchover, the account with which replicas connect to their
// new source.
func replicationAccount(c *assess.Cluster) []assess.Precondition {
	const name = "replication account"
	t := c.RecentTest(c.PrimaryAddr)
	switch {
	case t == nil || t.Login != "":
		return []assess.Precondition{assess.MetCheck(name, "the replication account was not tested")}
	case t.GetsNoPassword:
		return []assess.Precondition{assess.FailedCheck(name, *model.RefuseServer(c.PrimaryAddr, "replication_account",
			"primary %s could not become a replica, because Remora sends the replication password only to servers that its "+
				"configuration file lists", c.PrimaryAddr).
			Advising("add the server to discovery.allow on each voter, and run `remora config reload`").Waivable())}
	case t.Untested != "":
		return []assess.Precondition{assess.MetCheck(name,
			fmt.Sprintf("the replication account cannot be tested from the leader: %s", t.Untested))}
	case t.Replication == "":
		return []assess.Precondition{assess.MetCheck(name, fmt.Sprintf("primary %s accepts the replication account", c.PrimaryAddr))}
	}
	return []assess.Precondition{assess.FailedCheck(name, *model.RefuseServer(c.PrimaryAddr, "replication_account",
		"primary %s rejects the replication account, and a new primary has the same accounts: %s", c.PrimaryAddr, t.Replication).
		Advising("fix the account on the primary, or correct mysql.replication_user and mysql.replication_password on the sidecars").
		Waivable())}
}

// DirectSessionsCheck is the [Check] that names sessions which can write in spite of read_only.
const DirectSessionsCheck = "direct sessions"

// privilegedSessions checks that no tool would continue to write to the old primary of a
// switchover.
func privilegedSessions(c *assess.Cluster) []assess.Precondition {
	const name = DirectSessionsCheck
	t := c.RecentTest(c.PrimaryAddr)
	switch {
	case t == nil:
		return nil
	case t.HasOldSessions:
		return []assess.Precondition{assess.FailedCheck(name, *model.RefuseServer(c.PrimaryAddr, "privileged_session",
			"Remora could not read whether sessions can bypass read_only on %s", c.PrimaryAddr).
			Advising("try again; if it fails again, run `remora doctor`").Waivable())}
	case len(t.Privileged) == 0:
		return nil
	}
	var all, active []string
	for _, s := range t.Privileged {
		all = append(all, s.String())
		// Applications that use root through ProxySQL follow the route.
		if s.Active && (s.User != "root" || !slices.ContainsFunc(c.Snapshot.Proxies,
			func(p topology.Proxy) bool { return slices.Contains(p.Users, s.User) })) {
			active = append(active, s.String())
		}
	}
	if len(active) == 0 {
		return []assess.Precondition{assess.MetCheck(name, fmt.Sprintf("sessions opened by %s can bypass read_only on %s; the "+
			"switchover will close these sessions, but you must make sure that the clients do not reconnect and write",
			phrase.List(all), c.PrimaryAddr))}
	}
	return []assess.Precondition{assess.FailedCheck(name, *model.RefuseServer(c.PrimaryAddr, "privileged_session",
		"active sessions opened by %s can bypass read_only on %s, so they could write to the old primary after the switchover",
		phrase.List(active), c.PrimaryAddr).
		Advising("stop the tool that opened these sessions, or revoke SUPER and READ_ONLY ADMIN from its account. " +
			"If the tool only reads, add its user to mysql.keep_sessions_of").Waivable())}
}
