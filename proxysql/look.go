package proxysql

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// look reads the clusters of tasks in one statement. It completes tasks that only read, and
// determines what remains to do for routes.
func (a *Admin) look(ctx context.Context, tasks []*task) {
	if err := a.lookAll(ctx, tasks); err != nil {
		a.fail(tasks, err)
		return
	}
	var first, applied []*task
	for _, t := range tasks {
		switch {
		case !t.apply:
			t.status = a.statusOf(t)
			t.finish(nil)
		case t.settled: // only information for the status was missing
			a.conclude(t)
		default:
			if t.written == 0 {
				a.prepareApply(t)
				first = append(first, t)
			}
			t.status = a.describe(t.state, t.route, t.hg, t.drift)
			applied = append(applied, t)
		}
	}
	if err := a.resolveConflicts(ctx, first); err != nil {
		a.fail(first, err) // tasks that are not finished are repeated alone; nothing was written for them
		applied = slices.DeleteFunc(applied, func(t *task) bool { return slices.Contains(first, t) })
	}
	a.settle(ctx, unfinished(applied))
}

// lookAll reads what the tasks need.
func (a *Admin) lookAll(ctx context.Context, tasks []*task) error {
	tasks = slices.DeleteFunc(slices.Clone(tasks), a.useLastReading)
	if len(tasks) == 0 {
		return nil
	}
	q := reading{brief: true}
	var asked, changes bool
	for _, t := range tasks {
		q.of = append(q.of, t.subject)
		q.brief = q.brief && t.settles() && len(t.state.claims) == 0
		asked, changes = asked || !t.apply, changes || (!t.apply && !t.observes)
	}
	if asked && !a.hasManyChanges() {
		if err := a.check(ctx, changes); err != nil {
			return err
		}
		if a.cfg.Rules != nil && !slices.ContainsFunc(tasks, (*task).isUrgent) {
			a.checkOwnSettings(ctx, changes)
		}
	}
	a.setUp(ctx, tasks)
	states, err := a.read(ctx, q)
	if err != nil {
		return err
	}
	for i, t := range tasks {
		t.state, t.route = states[i], withNames(t.given, states[i])
		a.mu.Lock()
		a.readAt[t.cluster] = time.Now()
		a.mu.Unlock()
		if !q.brief {
			a.warn(t.state, t.cluster, t.hg)
		}
		if old := a.lastReadings[t.cluster]; old.isClosed || (!t.apply && !t.observes) {
			a.lastReadings[t.cluster] = lastReading{t.subject, t.state, time.Now(), old.isClosed}
		}
	}
	return nil
}

// lastReading is the last state of a cluster.
type lastReading struct {
	subject
	state    *state
	at       time.Time
	isClosed bool // a route has paused or fenced the writer
}

// readingValidity is how long a lastReading can replace the first reading of a route. It is a
// little longer than the interval of the periodic checks.
const readingValidity = 1200 * time.Millisecond

// useLastReading gives the last state to a task that fences a writer or opens a closed one, and
// reports whether it did. Clients are waiting, and a reading would take as long as the change. The
// ticket guards the statements as usual, and the result is read back. A conflict that somebody has
// added meanwhile may remain unnoticed until the next periodic reading.
func (a *Admin) useLastReading(t *task) bool {
	c, ok := a.lastReadings[t.cluster]
	if !ok || !t.apply {
		return false
	}
	delete(a.lastReadings, t.cluster)
	isUrgent := t.given.Mode == topology.Fenced || (t.given.Mode == topology.Open && c.isClosed)
	if !isUrgent || t.settles() || t.given.Epoch <= c.state.epoch {
		return false
	}
	isReadingValid := t.hg == c.hg && time.Since(c.at) <= readingValidity
	if !isReadingValid || len(c.state.claims) > 0 {
		return false
	}
	t.state, t.route = c.state, withNames(t.given, c.state)
	return true
}

// check periodically reads settings that belong to no cluster, and what clients experience. Unless
// mayChange is set, it only reads.
func (a *Admin) check(ctx context.Context, mayChange bool) error {
	if time.Since(a.checked) > checkClustering {
		if err := a.readClustering(ctx); err != nil {
			return err
		}
	}
	if err := a.readExperience(ctx); err != nil || !mayChange {
		return err
	}
	if err := a.noteForwarding(ctx); err != nil {
		a.log.Warn("fast forward not checked", "error", err)
	}
	return nil
}

// checkOwnSettings keeps Remora's query rules, and ends its temporary changes. It also looks for
// those that it does not expect: a person can save them during a switchover, and load them later.
//
// That can outlast the caller, who then finds ProxySQL busy. It stops for a route or a fence.
func (a *Admin) checkOwnSettings(ctx context.Context, isManaged bool) {
	ctx, a.mayPostpone = context.WithoutCancel(ctx), true
	defer func() { a.mayPostpone = false }()
	rules := a.cfg.Rules()
	isDue := isManaged && (time.Since(a.ruleChecked) > checkRule || !slices.Equal(rules.StatelessUsers, a.keptRules.StatelessUsers))
	if isDue {
		a.ruleChecked, a.keptRules = time.Now(), rules
		if err := a.keepRules(ctx, rules); errors.Is(err, errPostponed) {
			a.ruleChecked = time.Time{}
		} else if err != nil {
			a.log.Warn("query rules not adjusted", "error", err)
		}
	}
	if isDue || a.temporary.isDue() {
		if err := a.endTemporary(ctx); err != nil && !errors.Is(err, errPostponed) {
			a.log.Warn("temporary change not ended", "error", err)
		}
	}
}

// settles reports whether the route was already written, so that this read only verifies it.
func (t *task) settles() bool { return t.settled || t.written > 0 }

// unfinished returns the tasks that are not finished.
func unfinished(tasks []*task) []*task {
	return xslices.Filter(tasks, func(t *task) bool { return !t.finished })
}
