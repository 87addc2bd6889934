package proxysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// sessionPoll is the interval at which Remora checks whether sessions have ended.
const sessionPoll = 5 * time.Millisecond

// endFor limits how long one round ends sessions. Each session needs a statement, and other tasks
// must not wait for the sessions of a hundred clusters.
const endFor = 100 * time.Millisecond

// EndSessions ends the client sessions that an OFFLINE_HARD server addr of the writer hostgroup
// does not stop by itself. An empty addr stands for all of its servers. It returns their number
// when they have ended.
//
// ProxySQL checks the status of the server before it sends a statement or accepts an answer
// (MySQL_Connection::async_query), and closes such sessions within seconds. So EndSessions usually
// has nothing to do, and does not read the process list. There are two exceptions:
//   - A session in fast forward passes packets without that check. Its user or a query rule has
//     put it there, and it stays there when that setting is removed.
//   - A session that is older than mysql-query_retries_on_failure = 0 can still repeat a prepared
//     statement, because only a text statement reads that variable. It then waits for a server.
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

// session is a client session that must end with a fence.
type session struct {
	id     string
	server topology.Addr // empty if it waits for one
}

// attached returns the sessions that must end on the writer hostgroups of the tasks, by hostgroup.
func (a *Admin) attached(ctx context.Context, tasks []*task) (map[int][]session, error) {
	writers := writersOf(xslices.Map(tasks, func(t *task) subject { return t.subject }))
	mayExist, err := a.mayHaveSessionsToEnd(ctx, writers)
	if err != nil || !mayExist {
		return nil, err
	}
	rows, err := a.queryProcessList(ctx, 4, statement{"read sessions", fmt.Sprintf(
		"SELECT SessionID, hostgroup, srv_host, srv_port FROM stats_mysql_processlist WHERE hostgroup IN (%s) AND "+
			"(srv_host <> '' OR (command <> 'Sleep' AND SessionID <= %d)) UNION ALL "+
			"SELECT COUNT(*), %d, '', 0 FROM stats_mysql_processlist WHERE SessionID <= %[2]d",
		writers, a.lastOldSession, countOfOldSessions)})
	if err != nil {
		return nil, err
	}
	list := map[int][]session{}
	for _, r := range rows {
		n := ints(r)
		x := session{id: strconv.Itoa(n[0])}
		if r[2] != "" {
			x.server = row{Host: r[2], Port: n[3]}.addr()
		}
		if n[1] != countOfOldSessions {
			list[n[1]] = append(list[n[1]], x)
		} else if n[0] == 0 {
			a.lastOldSession = 0
		}
	}
	return list, nil
}

// mayHaveSessionsToEnd reports whether one of the exceptions of [Admin.EndSessions] can apply.
func (a *Admin) mayHaveSessionsToEnd(ctx context.Context, writers string) (bool, error) {
	// A list that never arrives must not keep the proxy from confirming the fence.
	if a.lastOldSession > 0 && !a.isListingWithin(listingPause) {
		return true, nil
	}
	query := "SELECT 1 FROM stats_mysql_connection_pool WHERE ConnUsed > 0 AND status = 'OFFLINE_HARD' AND " +
		"hostgroup IN (" + writers + ")"
	if !a.hasForwarded {
		query += " AND " + forwardsSessions
	}
	forwards, err := a.query(ctx, 1, statement{"read the connection pool", query + " LIMIT 1"})
	return len(forwards) > 0, err
}

// forwardsSessions is the condition that new sessions can get into fast forward.
const forwardsSessions = "(EXISTS (SELECT 1 FROM runtime_mysql_users WHERE fast_forward = 1) OR " +
	"EXISTS (SELECT 1 FROM runtime_mysql_query_rules WHERE attributes LIKE '%switch_to_fast_forward%'))"

// noteForwarding sets hasForwarded.
func (a *Admin) noteForwarding(ctx context.Context) error {
	if a.hasForwarded || time.Since(a.forwardingChecked) < checkClustering {
		return nil
	}
	a.forwardingChecked = time.Now()
	rows, err := a.query(ctx, 1, statement{"look for fast forward", "SELECT 1 WHERE " + forwardsSessions})
	a.hasForwarded = len(rows) > 0
	return err
}

// countOfOldSessions takes the place of the hostgroup in the row that has this number.
const countOfOldSessions = -1

// noteOldSessions sets lastOldSession. ProxySQL numbers the sessions of clients and of the admin
// interface with one counter.
func (a *Admin) noteOldSessions(ctx context.Context) error {
	rows, err := a.query(ctx, 1, statement{"count clients", "SELECT 1 FROM stats_mysql_global WHERE " +
		"Variable_Name = 'Client_Connections_connected' AND Variable_Value <> '0'"})
	if err != nil || len(rows) == 0 {
		return err
	}
	conn, err := a.dial(ctx)
	if err != nil {
		return a.explain("connect", err)
	}
	conn.Close()
	a.lastOldSession = conn.ID
	return nil
}

const (
	// longestListing is for how long a query of the process list explains a silent admin interface.
	longestListing = 10 * time.Second
	// listingPause is for how long no optional query of it follows one that has timed out.
	listingPause = 30 * time.Second
)

// listSessions runs an optional query of the process list. ProxySQL copies the text of each running
// statement for it, and no counter shows their size.
func (a *Admin) listSessions(ctx context.Context, columns int, st statement) ([][]string, error) {
	if a.isListingWithin(listingPause) {
		return nil, fmt.Errorf("proxysql %s: %s: skipped, because the last query of the process list timed out", a.cfg.Addr,
			st.name)
	}
	return a.queryProcessList(ctx, columns, st)
}

func (a *Admin) queryProcessList(ctx context.Context, columns int, st statement) ([][]string, error) {
	began := time.Now()
	a.listingSince.Store(&began)
	rows, err := a.query(ctx, columns, st)
	if err == nil || time.Since(began) < a.cfg.Timeout {
		a.listingSince.Store(nil)
	}
	return rows, err
}

// isListingWithin reports whether a query of the process list began within d, and has no answer.
func (a *Admin) isListingWithin(d time.Duration) bool {
	since := a.listingSince.Load()
	return since != nil && time.Since(*since) < d
}
