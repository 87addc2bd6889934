package proxysql

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// AttachedSession is a session that has a connection to a writer.
type AttachedSession struct {
	ID         int
	Connection uint64 // identifies that connection
	IsIdle     bool   // it executes no statement
	HasLock    bool   // it has called GET_LOCK
	// IsKept is true if it keeps the connection also after its transaction, and not for an INSERT.
	IsKept bool
	// IsInTransaction means something only if IsExact is set.
	IsExact, IsInTransaction bool
	// IsHidden is true for one entry that stands for the connections which ProxySQL does not show.
	IsHidden bool
	// Since is how long it has been in this state at least. The clock of a thread of ProxySQL stands
	// still until the thread has work, for up to a second.
	Since time.Duration
}

// AttachedSessions lists the sessions that have a connection to a writer, also if their last
// statement went to another hostgroup.
func (a *Admin) AttachedSessions(ctx context.Context, hg Hostgroups) (sessions []AttachedSession, err error) {
	end, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	list, hidden, err := a.readConnections(ctx, inHostgroup(hg.Writer))
	for _, c := range list {
		sessions = append(sessions, AttachedSession{ID: c.session, Connection: cmp.Or(c.ID, uint64(max(c.Port, 0))),
			IsIdle: c.isIdle, HasLock: c.hasLock(),
			IsKept: c.flags != 0 || c.isNeverShared, IsExact: c.isExtended, IsInTransaction: c.isInTransaction, Since: c.since})
	}
	if len(hidden) > 0 {
		sessions = append(sessions, AttachedSession{IsHidden: true})
	}
	return sessions, err
}

// HasSeenTransactions reports whether a client has sent COMMIT since ProxySQL has started.
func (a *Admin) HasSeenTransactions(ctx context.Context) (bool, error) {
	end, err := a.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	rows, err := a.query(ctx, 1, statement{"count commits",
		"SELECT 1 FROM stats_mysql_commands_counters WHERE Command = 'COMMIT' AND Total_cnt > 0"})
	return len(rows) > 0, err
}

// IsPoolFull reports whether a writer has as many connections in use as its row allows. Sessions
// may then be waiting for one.
func (a *Admin) IsPoolFull(ctx context.Context, hg Hostgroups) (bool, error) {
	end, err := a.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	rows, err := a.query(ctx, 1, statement{"read the connection pool", fmt.Sprintf(
		"SELECT COUNT(*) FROM stats_mysql_connection_pool p JOIN mysql_servers s ON p.hostgroup = s.hostgroup_id AND "+
			"p.srv_host = s.hostname AND p.srv_port = s.port WHERE p.hostgroup = %d AND p.ConnUsed >= s.max_connections",
		hg.Writer)})
	return len(rows) != 1 || rows[0][0] != "0", err
}
