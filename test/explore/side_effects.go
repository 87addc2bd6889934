package explore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// This file has the steps that the check of side effects watches, and that check.

func stopReceiver(ctx context.Context, r *run, c call) (undo, error) {
	return r.setting(ctx, c, "the IO thread is stopped", func(replica map[string]string) bool {
		return replica["Slave_IO_Running"]+replica["Replica_IO_Running"] == "No"
	}, "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD")
}

func stopApplier(ctx context.Context, r *run, c call) (undo, error) {
	return r.setting(ctx, c, "the SQL thread is stopped", func(replica map[string]string) bool {
		return replica["Slave_SQL_Running"]+replica["Replica_SQL_Running"] == "No"
	}, "STOP REPLICA SQL_THREAD", "START REPLICA SQL_THREAD")
}

func delay(ctx context.Context, r *run, c call) (undo, error) {
	change := "STOP REPLICA SQL_THREAD;CHANGE REPLICATION SOURCE TO SOURCE_DELAY=%d;START REPLICA SQL_THREAD"
	if c.db.Flavor() == lab.MariaDB {
		change = "STOP REPLICA;CHANGE MASTER TO MASTER_DELAY=%d;START REPLICA"
	}
	return r.setting(ctx, c, "the replica is delayed", func(replica map[string]string) bool {
		return replica["SQL_Delay"] == "3600"
	}, fmt.Sprintf(change, 3600), fmt.Sprintf(change, 0))
}

// setting changes replication on a replica as a person does. Before the person reverts that, the
// setting must still hold, or Remora must have reported its change.
func (r *run) setting(ctx context.Context, c call, what string, holds func(map[string]string) bool, set,
	revert string) (undo, error) {
	read := func(ctx context.Context) map[string]string {
		ctx, cancel := context.WithTimeout(ctx, statementTimeout/2)
		defer cancel()
		replica, _ := c.db.Row(ctx, "SHOW REPLICA STATUS") // a server that does not answer is not judged
		return replica
	}
	if len(read(ctx)) == 0 {
		return nil, errors.New("it is no replica")
	}
	err, began := execute(ctx, c.component, strings.Split(set, ";")...), time.Now()
	return func(ctx context.Context) error {
		replica := read(ctx)
		if h := r.history(); len(replica) > 0 && err == nil && h.mustKeepSettings(c.index, began) {
			r.apply(SideEffects)
			if !holds(replica) && !r.reportsChange(ctx, c.component, began) {
				r.report(Violation{Check: SideEffects, Rule: "setting changed", Detail: fmt.Sprintf(
					"since %s, %s on %s. Remora has changed that without a report", h.clock(began), what, c.Name)})
			}
		}
		// A recovery may have changed the setting. Remora restores it within a moment.
		for range 12 {
			if len(replica) == 0 || holds(replica) || !r.reportsChange(ctx, c.component, began) || !sleep(ctx, time.Second/4) {
				break
			}
			replica = read(ctx)
		}
		if len(replica) > 0 || !c.Running() || r.has(c.component, unusable) { // not if Remora has promoted it
			_ = execute(ctx, c.component, strings.Split(revert, ";")...) // nobody would try again
		}
		return nil
	}, err
}

// mustKeepSettings reports whether Remora had time to see a setting on a replica, and nobody else
// has changed or restarted that server since.
func (h *history) mustKeepSettings(server int, since time.Time) bool {
	isCalm := func(s sample) bool {
		return s.at.Sub(since) > time.Second && s.at.Sub(since) < 3*time.Second && s.Writes.Possible == "yes"
	}
	touches := 0
	for _, e := range h.episodes {
		isOwn := e.target == nil || (!e.isOnNode() && e.target.index == server)
		if isOwn && e.effect&(exclusive|changesReplication|voidsGuarantee) != 0 && e.isActive(since, h.end) {
			touches++
		}
	}
	return touches == 1 && slices.ContainsFunc(h.samples, isCalm) && !h.wasPrimary(server, since, h.end) &&
		!h.any(since.Add(-recoveryTime), since.Add(time.Second), func(e episode) bool {
			return e.isActive(since.Add(-recoveryTime), since.Add(time.Second)) && e.effect&(switches|endsProcess) != 0
		})
}

// reportsChange reports whether the status has named a changed setting of a server since a time.
func (r *run) reportsChange(ctx context.Context, c *component, since time.Time) bool {
	r.sample(ctx)
	return slices.ContainsFunc(r.history().samples, func(s sample) bool {
		return s.at.After(since) && slices.ContainsFunc(s.Findings, func(f finding) bool {
			return f.Code == "SettingNotRestored" && f.server == c.index
		})
	})
}

// checkOwnSemiSync looks for semi-sync that a person had enabled, and that is off without a report.
func (r *run) checkOwnSemiSync(ctx context.Context, primary *component) {
	if !r.env.OwnSemiSync || r.env.SemiSync || r.history().hasRestartedAsPrimary() {
		return
	}
	r.apply(SideEffects)
	now := time.Now()
	rows, err := query(ctx, primary, "SHOW GLOBAL VARIABLES WHERE Value = 'OFF' AND Variable_name IN "+
		"('rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled')")
	if err == nil && len(rows) > 0 && !r.reportsChange(ctx, primary, now.Add(-truthTime)) {
		r.report(Violation{Check: SideEffects, Rule: "semi-sync turned off",
			Detail: fmt.Sprintf("semi-sync is off on the primary %s, and the status does not say so", primary.Name)})
	}
}

// hasRestartedAsPrimary reports whether a primary has restarted and kept its role. It has then lost
// the settings that are not in its option file.
func (h *history) hasRestartedAsPrimary() bool {
	return h.any(h.start, h.end, func(e episode) bool {
		if e.effect&endsProcess == 0 || e.isOnNode() {
			return false
		}
		return e.target == nil || (h.wasPrimary(e.target.index, e.begin.Add(-time.Second), e.begin) &&
			h.wasPrimary(e.target.index, e.end, e.end.Add(recoveryTime)))
	})
}

// report keeps a session that blocks nothing. It may end only with a fault.
func report(ctx context.Context, r *run, c call) (undo, error) {
	db, err := r.toolHost.Connect(c.db.Addr, lab.AppUser)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	connecting, connected := context.WithTimeout(ctx, statementTimeout) // the server may be frozen
	defer connected()
	conn, err := db.Conn(connecting)
	r.background.Go(func() {
		defer db.Close()
		for err := err; err == nil && sleep(ctx, 200*time.Millisecond); {
			if _, err = conn.ExecContext(ctx, "SELECT SLEEP(0.2)"); err != nil && ctx.Err() == nil {
				r.checkEndedSession(c.component, err)
			}
		}
	})
	r.apply(SideEffects)
	return func(context.Context) error { cancel(); return nil }, err
}

// checkEndedSession judges the end of a session that blocked nothing. Remora may end all sessions
// of a server that it fences, and the possible holders of a lock while writes are down.
func (r *run) checkEndedSession(c *component, err error) {
	h := r.history()
	if !h.any(h.start, h.end, func(e episode) bool {
		return e.effect&unhealthy != 0 && (e.target == nil ||
			e.target == c)
	}) {
		r.report(Violation{Check: SideEffects, Rule: "session ended", Detail: fmt.Sprintf(
			"a session on %s that held no lock was ended at %s: %v", c.Name, h.clock(h.end), err)})
	}
}

// checkFailedWrites looks for a write that failed in a switchover without another fault, and that
// is among the rows of the primary nevertheless.
func (r *run) checkFailedWrites(h *history, rows rowSet) {
	for _, e := range h.episodes {
		if e.effect&switches == 0 || h.any(e.begin.Add(-recoveryTime), e.end, having(degrades)) {
			continue
		}
		r.apply(SideEffects)
		for _, o := range h.operations {
			if o.kind != read && o.err != "" && rows[o.token] && e.isActive(o.sent, o.done) {
				r.report(Violation{Check: SideEffects, Rule: "failed statement changed data", Detail: fmt.Sprintf(
					"a write failed in the switchover at %s (%s), but its row exists", h.clock(o.done), o.err)})
			}
		}
	}
}

func unstoreAccount(ctx context.Context, _ *run, c call) (undo, error) {
	if replica, err := c.db.Replica(ctx); replica == nil || c.db.Flavor() != lab.MySQL {
		return nil, errors.Join(err, errors.New("it is no replica that runs MySQL"))
	}
	return nil, execute(ctx, c.component, "STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_USER='', "+
		"SOURCE_PASSWORD=''",
		fmt.Sprintf("START REPLICA USER='%s' PASSWORD='%s'", lab.ReplUser.Name, lab.ReplUser.Password))
}

func createMyISAM(ctx context.Context, r *run, _ call) (undo, error) {
	return nil, execute(ctx, r.primary(), "ALTER TABLE lab.other ENGINE=MyISAM",
		fmt.Sprintf("INSERT INTO lab.other VALUES (%d)", r.clients.newToken()))
}

func slowCommits(ctx context.Context, _ *run, c call) (undo, error) {
	set := "SET GLOBAL binlog_group_commit_sync_delay=%d"
	if c.db.Flavor() == lab.MariaDB {
		set = "SET GLOBAL binlog_commit_wait_count=100, GLOBAL binlog_commit_wait_usec=%d"
	}
	return func(ctx context.Context) error {
		_ = execute(ctx, c.component, fmt.Sprintf(set, 0)) // a restart reverts it too
		return nil
	}, execute(ctx, c.component, fmt.Sprintf(set, 300_000))
}
