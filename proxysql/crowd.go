package proxysql

import (
	"context"
	"fmt"
	"time"
)

const (
	maxClients = "mysql-max_connections"
	// readCrowd avoids stats_mysql_global, for which ProxySQL stops its threads.
	readCrowd = "SELECT (SELECT COALESCE(SUM(frontend_connections), 0) FROM stats_mysql_users), " +
		"(SELECT COALESCE(SUM(ConnUsed + ConnFree), 0) FROM stats_mysql_connection_pool), " +
		"(SELECT COALESCE(MIN(username), '') FROM stats_mysql_users " +
		"WHERE frontend_connections >= frontend_max_connections AND frontend_connections > 0)"
	// ownFiles is about what ProxySQL opens for its threads, logs and databases.
	ownFiles = 100
)

// crowd is how many connections a proxy has, and its limits. A limit of 0 is unknown.
type crowd struct {
	clients, pooled      int
	maxClients, maxFiles int
	fullUser             string
}

// limit describes the limit at which the proxy may refuse new clients; empty if it is at none.
func (c crowd) limit() string {
	switch {
	case c.maxClients > 0 && c.clients >= c.maxClients:
		return fmt.Sprintf("has %d clients, and %s is %d", c.clients, maxClients, c.maxClients)
	case c.maxFiles > 0 && c.clients+c.pooled+ownFiles >= c.maxFiles:
		return fmt.Sprintf("has %d connections, and may open only %d files", c.clients+c.pooled, c.maxFiles)
	case c.fullUser != "":
		return fmt.Sprintf("has as many clients of the user %q as max_connections in mysql_users allows", c.fullUser)
	}
	return ""
}

// readClientLimit notes whether ProxySQL is at a limit. The number of clients varies there, so the
// result stays for failureLasts.
func (a *Admin) readClientLimit(ctx context.Context) error {
	rows, err := a.query(ctx, 3, statement{"count the connections", readCrowd})
	if err != nil || len(rows) != 1 {
		return err
	}
	n := ints([]string{rows[0][0], rows[0][1], a.variables[maxClients]})
	c := crowd{clients: n[0], pooled: n[1], maxClients: n[2], fullUser: rows[0][2]}
	if a.cfg.OpenFiles != nil && c.clients+c.pooled > ownFiles { // no limit is lower in practice
		c.maxFiles = a.cfg.OpenFiles()
	}
	if e, limit := &a.experience, c.limit(); limit != "" {
		e.clientLimit, e.crowdedAt = limit, time.Now()
	} else if time.Since(e.crowdedAt) > failureLasts {
		e.clientLimit = ""
	}
	return nil
}
