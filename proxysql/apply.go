package proxysql

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// attempts limits how often an operation is repeated because somebody else wrote between its
// statements.
const attempts = 3

// Apply configures ProxySQL for the route and verifies the result. It returns the state of
// ProxySQL, also with an error if the state is known. If nothing differs, Apply only reads.
//
// For the servers that may no longer receive writes, Apply then does what [Admin.EndSessions] does,
// unless a pause has just found no session there.
//
// Errors: ErrStaleEpoch, ErrConflict (both: nothing was changed), ErrUnreachable, ErrRefused,
// ErrNotReadBack.
func (a *Admin) Apply(ctx context.Context, route topology.Route, hg Hostgroups) (topology.Proxy, error) {
	if err := checkRoute(route, hg); err != nil {
		return topology.Proxy{}, fmt.Errorf("proxysql %s: %w", a.cfg.Addr, err)
	}
	t := newTask(looking, fmt.Sprintf("cannot apply the route for cluster %s (epoch %d)", route.Cluster, route.Epoch),
		subject{route.Cluster, hg})
	t.given, t.apply = route, true
	level := slog.LevelDebug // holds repeat an epoch several times a second
	if last, _ := a.tried.Swap(route.Cluster, route.Epoch); last != route.Epoch {
		level = slog.LevelInfo
		a.applying.Add(1)
		defer a.applying.Add(-1)
	}
	if !a.ask(ctx, t) {
		err := a.abandoned(ctx, t)
		return topology.Proxy{Error: topology.ErrorText(err)}, err
	}
	if t.err != nil {
		t.status.Error = topology.ErrorText(t.err)
		return t.status, t.err
	}
	if t.written > 0 {
		a.log.Log(ctx, level, "route applied", "cluster", route.Cluster, "epoch", route.Epoch, "writer", route.Writer,
			"mode", route.Mode, "took", time.Since(t.asked))
	}
	return t.status, nil
}

// prepareApply determines from the first read which sessions must end and what others have changed.
func (a *Admin) prepareApply(t *task) {
	t.wasWriterIdle = t.state.isWriterIdle && t.route.Mode == topology.Open
	if !t.wasWriterIdle {
		t.addrs = attachedTo(t.state, t.route, t.hg)
	}
	wasInterrupted := t.state.ticket != "" // so the differences can be Remora's own
	if t.state.applied != t.route.Epoch || t.state.epoch != t.route.Epoch || wasInterrupted {
		return
	}
	held := t.route
	held.IsHeld = true // an earlier process may have left a hold
	if len(a.plan(t.state, held, t.hg).drift(t.state, t.hg)) > 0 {
		t.drift = a.plan(t.state, t.route, t.hg).drift(t.state, t.hg)
	}
}

// attachedTo returns the servers whose sessions must end, because an old writer that recovers could
// still answer their statements. Without an open writer these are all servers of the writer
// hostgroup (""). Otherwise they are those that runtime still uses there, except the new writer.
func attachedTo(s *state, route topology.Route, hg Hostgroups) []topology.Addr {
	if (route.Mode == topology.Fenced && !route.IsStandby) || route.Writer == "" {
		return []topology.Addr{""}
	}
	var list []topology.Addr
	for _, r := range s.runtime {
		isInUse := r.Hostgroup == hg.Writer && r.Status != offlineHard
		isNewWriter := r.addr() == route.Writer && !route.IsStandby
		if isInUse && !isNewWriter && !slices.Contains(route.Forward, r.addr()) {
			list = append(list, r.addr())
		}
	}
	return list
}

// settle determines what remains to do for each route. If ProxySQL has the wanted state, settle
// confirms the epoch. Otherwise it makes a plan, which is executed next.
func (a *Admin) settle(ctx context.Context, tasks []*task) {
	var settled []*task
	var confirmed guards
	reopens := false
	for _, t := range tasks {
		s := t.state
		if s.epoch > t.route.Epoch {
			t.finish(fmt.Errorf("proxysql %s: %s: %w (epoch %d)", a.cfg.Addr, t.what, ErrStaleEpoch, s.epoch))
			continue
		}
		t.plan = a.plan(s, t.route, t.hg)
		switch {
		case t.plan.settled(s, t.route.Epoch):
			settled = append(settled, t)
			if s.applied != t.route.Epoch || s.ticket != "" {
				confirmed = append(confirmed, guard{t.subject, t.route.Epoch, s.ticket})
			}
		case t.written == attempts:
			t.finish(fmt.Errorf("proxysql %s: %s: %w: %s", a.cfg.Addr, t.what, ErrNotReadBack, t.plan.remains(s, t.hg)))
		default:
			t.kind = writing
			reopens = reopens || reopensWriter(s, t.route, t.hg)
		}
	}
	if reopens {
		a.forgetConnections(ctx)
	}
	if len(confirmed) > 0 {
		if err := a.exec(ctx, confirmed.confirm()); err != nil {
			a.fail(settled, err)
			return
		}
	}
	hasOpened := func(t *task) bool {
		return t.written > 0 && t.route.Mode == topology.Open && !t.route.IsHeld && !t.wasWriterIdle
	}
	if slices.ContainsFunc(settled, hasOpened) {
		a.forgetConnections(ctx)
	}
	for _, t := range settled {
		t.state.applied, t.state.ticket, t.settled = t.route.Epoch, "", true
		t.state.isWriterIdle, t.state.attached = false, nil
		a.forgetOwnWeights(ctx, t)
		if t.route.Mode == topology.Paused {
			t.state.isWriterIdle, t.state.attached = a.awaitIdleWriter(ctx, t.hg, t.route.IdleWait.D())
		}
		if t.route.Mode != topology.Open && t.written > 0 {
			a.lastReadings[t.cluster] = lastReading{t.subject, t.state, time.Now(), true}
		}
		a.conclude(t)
	}
}

// prepareOpening makes ProxySQL do now what would delay the route that opens a closed writer. After
// each read of statistics it runs VACUUM, and its SQLite then parses all table definitions again at
// the next statement. That takes about as long as a LOAD.
func (a *Admin) prepareOpening(ctx context.Context, tasks []*task) {
	hasClosed := func(t *task) bool {
		return t.finished && t.err == nil && t.written > 0 && t.route.Mode != topology.Open
	}
	if slices.ContainsFunc(tasks, hasClosed) && !a.isWaiting(func(*task) bool { return true }) {
		// The callers have their answers, and ctx ends with them.
		_, _ = a.query(context.WithoutCancel(ctx), 1, statement{"read the epoch", "SELECT COUNT(*) FROM remora_epoch"})
	}
}

// reopensWriter reports whether a route sends writes to the same server again after a pause,
// because a switchover was rolled back. Remora has ended the connections to that server.
func reopensWriter(s *state, route topology.Route, hg Hostgroups) bool {
	return route.Mode == topology.Open && !route.IsStandby && slices.ContainsFunc(s.runtime, func(r row) bool {
		return r.Hostgroup == hg.Writer && r.addr() == route.Writer && r.Status == offlineSoft
	})
}

// forgetConnections makes ProxySQL close its idle connections to servers that are not ONLINE.
// ProxySQL does so when somebody reads the statistics of the pool, or after some seconds. Remora
// ends these sessions on an old primary: a client that got such a connection later would see an
// error.
func (a *Admin) forgetConnections(ctx context.Context) {
	_, err := a.query(ctx, 1, statement{"read the connection pool", "SELECT COUNT(*) FROM stats_mysql_connection_pool"})
	if err != nil {
		a.log.Warn("idle connections not closed", "error", err)
	}
}

// conclude completes the task of an applied route. If sessions on a closed server could still
// write, it ends them first.
func (a *Admin) conclude(t *task) {
	t.status = a.describe(t.state, t.route, t.hg, t.drift)
	if len(t.addrs) == 0 {
		t.finish(nil)
		return
	}
	t.kind, t.status.Epoch = ending, 0
}

// resolveConflicts refuses routes with conflicts, or removes the conflict if Remora may take over.
// It handles conflicts that affect the whole ProxySQL. The plans handle the others.
func (a *Admin) resolveConflicts(ctx context.Context, tasks []*task) error {
	if len(tasks) > 0 && (a.cluster.syncs() || a.cluster.isReadOnly) {
		if err := a.readClustering(ctx); err != nil {
			return err
		}
	}
	leave := false
	for _, t := range tasks {
		sentence := conflict(t.state.claims, t.hg, a.cluster)
		if sentence == "" {
			continue
		}
		if !a.cluster.canResolve(t.hg, t.state.claims) {
			t.finish(fmt.Errorf("proxysql %s: %w: %s", a.cfg.Addr, ErrConflict, sentence))
		} else {
			a.log.Warn("removing a conflict", "conflict", sentence)
			leave = a.cluster.syncs()
		}
	}
	if !leave {
		return nil
	}
	a.saveClusterUndo(ctx)
	if err := a.exec(ctx, leaveCluster...); err != nil {
		return err
	}
	if err := a.readClustering(ctx); err != nil {
		return err
	}
	if a.cluster.syncs() {
		return fmt.Errorf("proxysql %s: cannot disable ProxySQL Cluster sync: %w", a.cfg.Addr, ErrNotReadBack)
	}
	return nil
}

func (a *Admin) plan(s *state, route topology.Route, hg Hostgroups) plan {
	return makePlan(s, a.withOwnWeights(route, hg), hg, a.tables["mysql_hostgroup_attributes"])
}

// remains describes what a plan would still have to do.
func (p plan) remains(s *state, hg Hostgroups) string {
	list := p.drift(s, hg)
	if c := conflict(s.claims, hg, clustering{}); c != "" {
		list = append(list, c)
	}
	if len(list) == 0 {
		list = []string{fmt.Sprintf("the epoch is %d", s.epoch)}
	}
	return strings.Join(list, "; ")
}

// warn logs problems that an operator must correct, once each.
func (a *Admin) warn(s *state, cluster string, hg Hostgroups) {
	sentence := strings.Join(warnings(s, hg), "; ")
	if sentence != "" && sentence != a.warned[cluster] {
		a.log.Warn("hostgroup rows need manual correction", "cluster", cluster, "rows", sentence)
	}
	a.warned[cluster] = sentence
}

// describe returns what ProxySQL does according to a state.
func (a *Admin) describe(s *state, route topology.Route, hg Hostgroups, drift []string) topology.Proxy {
	p := s.proxy(route, hg)
	p.Conflict, p.IsWriterIdle, p.Attached = conflict(s.claims, hg, a.cluster), s.isWriterIdle, s.attached
	if p.Conflict != "" {
		p.Readers = s.readers(hg)
	}
	p.Drift, p.Failures, p.Users = drift, a.experience.failures(route, hg), a.experience.usersOf(hg)
	p.RuleUsers, p.OtherHostgroups = a.experience.ruleUsersOf(hg, p.Users), a.experience.otherHostgroups(route, hg)
	p.SharedServers = a.experience.sharedServers(route, hg)
	p.Unused, p.ClientLimit = a.experience.unused(route, hg), a.experience.clientLimit
	p.KillsOnDisconnect, p.RepeatsWrites = a.variables[killOnDisconnect] == "true", a.whyRepeats(hg)
	p.ShortLimit = a.withVariables(a.experience.limits).DescribeShort(hg.Writer)
	p.IsUnconfirmed = s.ticket != ""
	p.Version, p.NewestEpoch, p.Rows = a.version, s.epoch, notableRows(s, route, hg)
	return withServers(p, route.Rows)
}
