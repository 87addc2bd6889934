package proxysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// sessionPoll is the interval at which Remora checks whether sessions have ended.
const sessionPoll = 5 * time.Millisecond

// endFor limits how long one round ends sessions. Each session needs a statement, and other tasks
// must not wait for the sessions of a hundred clusters.
const endFor = 100 * time.Millisecond

// EndSessions ends the client sessions that are attached to the server addr of the writer
// hostgroup, or to any of its servers if addr is empty. It returns their number when they have
// ended. Sessions without a connection to a server continue.
//
// A session whose last statement went to another hostgroup is not visible, though it may have a
// connection to addr. Its next statement there fails once the server is OFFLINE_HARD.
func (a *Admin) EndSessions(ctx context.Context, hg Hostgroups, addr topology.Addr) (n int, err error) {
	t := newTask(ending, "end sessions", subject{hg: hg})
	t.addrs = []topology.Addr{addr}
	if !a.ask(ctx, t) {
		return 0, a.abandoned(ctx, t)
	}
	return t.n, t.err
}

// end ends the sessions that tasks name. A task is complete when none of its sessions is listed any
// more.
func (a *Admin) end(ctx context.Context, tasks []*task) {
	attached, err := a.attached(ctx, tasks)
	if err != nil {
		a.fail(tasks, err)
		return
	}
	began := time.Now()
	for _, t := range tasks {
		if t.since.IsZero() {
			t.since = time.Now()
		}
		left := 0
		for _, x := range attached[t.hg.Writer] {
			if !slices.Contains(t.addrs, x.server) && !slices.Contains(t.addrs, "") {
				continue
			}
			left++
			if t.ended[x.id] || time.Since(began) > endFor {
				continue
			}
			t.ended[x.id] = true
			err := a.exec(ctx, statement{"end a session", "KILL CONNECTION " + x.id})
			if err != nil && !errors.Is(err, ErrRefused) { // refused: the session has ended already
				a.fail(tasks, err)
				return
			}
		}
		t.n = len(t.ended)
		switch {
		case left == 0:
			a.sessionsGone(t)
		case time.Since(t.since) >= a.cfg.Timeout:
			t.finish(fmt.Errorf("proxysql %s: cannot kill all sessions: %w (%d of %d sessions are still open in "+
				"hostgroup %d)",
				a.cfg.Addr, ErrNotReadBack, left, t.n, t.hg.Writer))
		}
	}
}

// sessionsGone completes a task after its sessions have ended.
func (a *Admin) sessionsGone(t *task) {
	if t.apply {
		t.status = a.describe(t.state, t.route, t.hg, t.drift)
		if t.n > 0 {
			a.log.Info("sessions ended", "cluster", t.cluster, "hostgroup", t.hg.Writer, "servers", topology.JoinAddrs(t.addrs),
				"sessions", t.n)
		}
	}
	t.finish(nil)
}

// session is a client session with a connection to a server.
type session struct {
	id     string
	server topology.Addr
}

// attached returns the sessions on the writer hostgroups of the tasks, by hostgroup.
func (a *Admin) attached(ctx context.Context, tasks []*task) (map[int][]session, error) {
	subjects := xslices.Map(tasks, func(t *task) subject { return t.subject })
	rows, err := a.query(ctx, 4, statement{"read sessions",
		"SELECT SessionID, hostgroup, srv_host, srv_port FROM stats_mysql_processlist " +
			"WHERE srv_host <> '' AND hostgroup IN (" + writersOf(subjects) + ")"})
	if err != nil {
		return nil, err
	}
	list := map[int][]session{}
	for _, r := range rows {
		p := &fields{values: r}
		at := row{Hostgroup: p.int(1), Host: r[2], Port: p.int(3)}
		if p.err != nil {
			return nil, fmt.Errorf("proxysql %s: read sessions: %w", a.cfg.Addr, p.err)
		}
		list[at.Hostgroup] = append(list[at.Hostgroup], session{r[0], at.addr()})
	}
	return list, nil
}
