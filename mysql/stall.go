package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// StalledServer is what a server shows while a heartbeat does not commit.
type StalledServer struct {
	// IsWaiting is true if the server is executing a heartbeat. Otherwise the network may have lost
	// it, or it waits for a lock on its own table, which stops no application.
	IsWaiting bool
	// Cause is unknown if one process list shows none. IsProven is that of [model.Stall].
	Cause    topology.CauseKind
	IsProven bool
	Executed gtid.Set
	Reads    model.Reads
	Load     []model.Load
}

// largeTransactions finds transactions whose commit can block the binary log for long. A
// transaction takes longer to write its rows than to log them, so it has many rows or began well
// before the stall.
const largeTransactions = "SELECT trx_mysql_thread_id AS id FROM information_schema.INNODB_TRX WHERE" +
	" trx_rows_modified >= 100000 OR trx_rows_modified > 0 AND trx_started < NOW() - INTERVAL %d SECOND"

// ExplainStall reads why a heartbeat has not committed for some time. It changes nothing.
func (s *Servers) ExplainStall(ctx context.Context, addr topology.Addr, lasts time.Duration) (found StalledServer,
	err error) {
	const wellBefore = 5 * time.Second
	err = s.as(ctx, "explain a stall", addr, func(ctx context.Context, a *actor) error {
		r, err := a.read(ctx)
		if err != nil {
			return err
		}
		list, err := a.processes(ctx, a.session)
		if err != nil {
			return err
		}
		found = a.stallIn(list, r.State)
		if found.Cause != topology.CauseStorage && found.Cause != topology.CauseUnknown {
			return nil
		}
		large, err := a.ask(ctx, fmt.Sprintf(largeTransactions, sqltext.WholeSeconds(lasts+wellBefore)))
		if slices.ContainsFunc(list, func(line sqltext.Row) bool {
			return line["Command"] != "Sleep" && slices.ContainsFunc(large,
				func(t sqltext.Row) bool { return t["id"] == line["Id"] })
		}) {
			found.Cause = topology.CauseLargeTransaction
		}
		return err
	})
	return found, err
}

// stallIn returns what a process list and a reading show.
func (a *actor) stallIn(list sqltext.Result, st *topology.State) StalledServer {
	has := func(matches func(sqltext.Row) bool) bool { return slices.ContainsFunc(list, matches) }
	heartbeat := func(matches func(sqltext.Row) bool) bool {
		return has(func(line sqltext.Row) bool { return a.isHeartbeat(line) && matches(line) })
	}
	found := StalledServer{Executed: st.Executed, Cause: topology.CauseUnknown,
		IsWaiting: heartbeat(func(line sqltext.Row) bool { return !waitsForTableLock(line) })}
	found.Reads, found.Load = a.loadIn(list)
	switch {
	case st.SemiSync.Waiting > 0:
		found.Cause = topology.CauseAcknowledgement
	case heartbeat(waitsForLock), !found.IsWaiting && has(isWriteBehindBackup):
		found.Cause = topology.CauseLock
	case heartbeat(isCommitting) || has(isStuckInCommit):
		found.Cause, found.IsProven = topology.CauseStorage, has(waitsForSpace)
	}
	return found
}

func waitsForSpace(line sqltext.Row) bool {
	state := strings.ToLower(line["State"])
	return strings.Contains(state, "free space") || strings.Contains(state, "disk space")
}

// loadIn returns the reads of applications, and the largest groups of their slow statements. Schema
// changes come first, because one of them can stop all others.
func (a *actor) loadIn(list sqltext.Result) (model.Reads, []model.Load) {
	const shown, longestName = 3, 80
	reads, counts := model.Reads{}, map[model.Load]int{}
	for _, line := range list {
		if line["User"] == a.cfg.User || line["User"] == a.cfg.ReplicationUser {
			continue
		}
		id, kind, seconds := uint64(line.Integer("Id")), statementKind(line["Info"]), line.Integer("Time")
		reads[id] = 0
		if kind == "" || seconds == 0 {
			continue
		}
		if slices.Contains(readStatements, kind) && !waitsForLock(line) {
			reads[id] = time.Duration(seconds) * time.Second
		}
		if !slices.Contains(namedStatements, kind) { // any other word could be data
			kind = "other"
		}
		counts[model.Load{Account: phrase.Clip(line["User"], longestName), Statement: kind}]++
	}
	var load []model.Load
	for x, n := range counts {
		x.Sessions = n
		load = append(load, x)
	}
	slices.SortFunc(load, func(x, y model.Load) int {
		return cmp.Or(falseFirst(!x.ChangesSchema(), !y.ChangesSchema()), y.Sessions-x.Sessions,
			cmp.Compare(x.String(), y.String()))
	})
	return reads, load[:min(len(load), shown)]
}

var (
	readStatements  = []string{"SELECT", "WITH"}
	namedStatements = slices.Concat(readStatements, model.SchemaStatements,
		[]string{"INSERT", "UPDATE", "DELETE", "REPLACE", "COMMIT", "CALL", "LOAD", "LOCK", "FLUSH", "SHOW", "DO"})
)
