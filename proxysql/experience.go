package proxysql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// experienceEvery is the shortest time between two readings of the statistics.
	experienceEvery = 500 * time.Millisecond
	// experienceRest makes that time longer with hundreds of servers: it is a multiple of the time
	// that a reading takes.
	experienceRest = 50
	// failingFor is how long a server must fail before that is reported, and failureLasts how long a
	// report stays without new errors. ProxySQL tries a shunned reader again after 10 s.
	failingFor, failureLasts = time.Second, 12 * time.Second
	// usersEvery is the time between two readings of the users, and maxUsers limits them in a report.
	usersEvery, maxUsers = 5 * time.Second, 100

	readPool = "SELECT hostgroup, srv_host, srv_port, status, ConnERR, Queries, ConnUsed, ConnOK, Bytes_data_recv" +
		" FROM stats_mysql_connection_pool WHERE status <> 'OFFLINE_HARD'"
	// shunnedByLag is the status that ends only when ProxySQL's monitor measures less lag.
	shunnedByLag = "SHUNNED_REPLICATION_LAG"
	readUsers    = "SELECT DISTINCT username, default_hostgroup FROM runtime_mysql_users WHERE active = 1 ORDER BY 1"
)

// poolKey identifies a server in a hostgroup.
type poolKey struct {
	hostgroup int
	server    topology.Addr
}

// counters are ProxySQL's statistics of a server since its start.
type counters struct {
	isShunned, isLagged    bool
	isUnused               bool // it gets no new sessions, and has none
	connectErrors, queries int
	connects, rowBytes     int // an error or an OK packet adds no bytes
}

// usage is what ProxySQL has experienced with a server.
type usage struct {
	counters
	since, last time.Time // the first and the last reading of the present failure; zero: it works
	failedAt    time.Time // the last reading with an error, also after the end of a failure
	// mixed counts the readings with both errors and queries, until there is no error for
	// failureLasts.
	mixed int
	// unanswered counts the last readings in which the server got statements and returned no row,
	// while it was shunned or needed a new connection for each. Queries counts attempts.
	unanswered int
	isNew      bool // it has just joined the hostgroup, so there is no reading to compare with
}

// isIntermittent reports whether errors and queries alternate. The beginning and the end of a
// single failure can each have both.
func (u *usage) isIntermittent() bool { return u.mixed >= 3 }

// givesNoAnswers reports whether a reader accepts logins and then ends the connections, as after a
// failed init_connect. A writer need not return rows.
func (u *usage) givesNoAnswers() bool { return u.unanswered >= 3 }

// after returns the usage after a reading. A success ends a single failure, but not one that keeps
// coming back.
func (u usage) after(now time.Time, c counters, isGroupUsed bool) usage {
	if now.Sub(u.failedAt) > failureLasts {
		u = usage{counters: u.counters}
	}
	hasQueries := c.queries > u.queries
	isPassedOver := c.isShunned && isGroupUsed && !hasQueries
	hasErrors := c.isLagged || c.connectErrors > u.connectErrors || isPassedOver
	if hasErrors && hasQueries && !c.isLagged {
		u.mixed++
	}
	switch {
	case hasErrors && (!hasQueries || c.isLagged || u.isIntermittent()):
		u.since, u.last = cmp.Or(u.since, now), now
	case u.isLagged, hasQueries && !u.isIntermittent():
		u.since, u.last = time.Time{}, time.Time{}
	}
	usesNewConnections := c.connects-u.connects >= c.queries-u.queries
	switch {
	case hasQueries && c.rowBytes == u.rowBytes && (c.isShunned || usesNewConnections):
		u.unanswered, u.failedAt = u.unanswered+1, now
	case hasQueries:
		u.unanswered = 0
	}
	if hasErrors {
		u.failedAt = now
	}
	u.counters, u.isNew = c, false
	return u
}

// experience compares consecutive statistics to find the servers that fail for clients. A status
// alone proves nothing: ProxySQL shows a server as shunned until a client needs it again.
type experience struct {
	at, usersAt time.Time
	took        [3]time.Duration // the last readings
	of          map[poolKey]usage
	groupsOf    map[topology.Addr][]int // the hostgroups in which a server is in use
	users       map[int][]string        // by default hostgroup
	ruleUsers   map[int][]string        // by the hostgroup to which a query rule can send them
	// retryingRules has the first query rule with retries that can reach each hostgroup.
	retryingRules map[int]int
	limits        topology.TimeLimits // without the variables
	// clientLimit describes the limit that the proxy had reached at crowdedAt.
	clientLimit string
	crowdedAt   time.Time
}

// note adds a reading.
func (e *experience) note(now time.Time, reading map[poolKey]counters) {
	isUsed := map[int]bool{}
	for key, c := range reading {
		isUsed[key.hostgroup] = isUsed[key.hostgroup] || c.queries > e.of[key].queries
	}
	next := make(map[poolKey]usage, len(reading))
	e.groupsOf = map[topology.Addr][]int{}
	for key, c := range reading {
		if !c.isUnused {
			e.groupsOf[key.server] = append(e.groupsOf[key.server], key.hostgroup)
		}
		next[key] = usage{counters: c, isNew: true}
		if u, isKnown := e.of[key]; isKnown {
			next[key] = u.after(now, c, isUsed[key.hostgroup])
		}
	}
	e.of, e.at = next, now
}

// interval returns the time until the next reading. It does not grow because of one slow reading,
// or while a new server or failure needs confirmation: an incident also makes ProxySQL slow.
func (e *experience) interval() time.Duration {
	for _, u := range e.of {
		if u.isNew || e.at.Sub(u.since) < failingFor {
			return experienceEvery
		}
	}
	return max(experienceEvery, min(usersEvery, experienceRest*slices.Min(e.took[:])))
}

// failures returns the servers of a route that fail in its hostgroups.
func (e *experience) failures(route topology.Route, hg Hostgroups) (list []topology.ServerFailure) {
	add := func(hostgroup int, a topology.Addr) {
		u := e.of[poolKey{hostgroup, a}]
		isMute := hostgroup != hg.Writer && u.givesNoAnswers()
		if isMute || u.last.Sub(u.since) >= failingFor || u.isIntermittent() {
			list = append(list, topology.ServerFailure{Server: a, Writer: hostgroup == hg.Writer, Shunned: u.isShunned,
				Lagged: u.isLagged, IsIntermittent: u.isIntermittent() && !isMute})
		}
	}
	add(hg.Writer, route.Writer)
	for _, r := range route.Readers {
		add(hg.Reader, r.Addr)
	}
	return list
}

// unused returns the readers that leave a route, and whose last session has ended.
func (e *experience) unused(route topology.Route, hg Hostgroups) (list []topology.Addr) {
	for _, r := range route.Readers {
		if u, isInPool := e.of[poolKey{hg.Reader, r.Addr}]; r.Leaving && e.of != nil && (u.isUnused || !isInPool) {
			list = append(list, r.Addr)
		}
	}
	return list
}

// usersOf returns the sorted users whose default hostgroup belongs to a cluster.
func (e *experience) usersOf(hg Hostgroups) []string {
	users := slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.users[hg.Writer], e.users[hg.Reader]))))
	return users[:min(len(users), maxUsers)]
}

// readExperience reads the statistics if that is due. A ProxySQL that refuses has none.
//
// It never reads stats_mysql_errors. That table has a row for each schema name and error number
// that a client has used, and nothing else shows its size.
func (a *Admin) readExperience(ctx context.Context) error {
	err := a.readStatistics(ctx)
	if err == nil && time.Since(a.experience.usersAt) >= usersEvery {
		err = a.readUsersAndRules(ctx)
	}
	if errors.Is(err, ErrRefused) {
		return nil
	}
	return err
}

func (a *Admin) readUsersAndRules(ctx context.Context) error {
	rows, err := a.query(ctx, 2, statement{"read users", readUsers})
	if err != nil {
		return err
	}
	a.experience.users, a.experience.usersAt = map[int][]string{}, time.Now()
	for _, r := range rows {
		group := ints(r[1:])[0]
		a.experience.users[group] = append(a.experience.users[group], r[0])
	}
	a.experience.ruleUsers, err = a.readRuleUsers(ctx, xslices.Map(rows, func(r []string) string { return r[0] }))
	if err != nil {
		return err
	}
	rules, err := a.byGroup(ctx, readRetryingRules)
	if err != nil {
		return err
	}
	a.experience.retryingRules = rules
	limits, err := a.readLimits(ctx)
	if err != nil {
		return err
	}
	a.experience.limits = limits
	return a.readClientLimit(ctx)
}

func (a *Admin) readStatistics(ctx context.Context) error {
	began := time.Now()
	if began.Sub(a.experience.at) < a.experience.interval() {
		return nil
	}
	pool, err := a.query(ctx, 9, statement{"read the connection pool", readPool})
	if err != nil {
		return err
	}
	keyOf := func(r []string) poolKey {
		return poolKey{ints(r[:1])[0], row{Host: r[1], Port: ints(r[2:3])[0]}.addr()}
	}
	reading := make(map[poolKey]counters, len(pool))
	for _, r := range pool {
		n := ints(r[4:])
		reading[keyOf(r)] = counters{isShunned: r[3] != string(online) && r[3] != string(offlineSoft), connectErrors: n[0],
			isLagged: r[3] == shunnedByLag, queries: n[1], isUnused: r[3] == string(offlineSoft) && n[2] == 0,
			connects: n[3], rowBytes: n[4]}
	}
	a.experience.note(time.Now(), reading)
	a.experience.took = [3]time.Duration{time.Since(began), a.experience.took[0], a.experience.took[1]}
	return nil
}
