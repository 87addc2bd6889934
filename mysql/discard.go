package mysql

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// discardLimit limits the statements that one Discard keeps in memory, in bytes.
const discardLimit = 64 << 20

// Discarded is the result of Discard.
type Discarded struct {
	Transactions, Rows int
	// From is the GTID position after the revert.
	From gtid.Set
}

// Discard reverts transactions that exist only on this server, so that it can replicate from the
// primary again. It reverts their row changes in reverse order, with the rows in the binary log, in
// one transaction that is not logged. Then it deletes the binary logs and sets the GTID position
// without these transactions.
//
// It refuses without any change if it cannot revert them exactly: statements such as DDL,
// incomplete row images, tables with triggers or cascading foreign keys or without transactions,
// purged binary logs, and on MariaDB transactions that others of the same domain follow. If a row
// has changed since, it rolls everything back.
//
// The server must be read-only and have no replicas. Discard stops replication first, and starts it
// again if it refuses. With `dry` it changes nothing, and cannot detect rows that have changed
// since. If it is interrupted after the rows were reverted, a second Discard refuses: clone the
// server.
func (s *Servers) Discard(ctx context.Context, addr topology.Addr, extra gtid.Set, dry bool) (Discarded, error) {
	var done Discarded
	err := s.as(ctx, "discard", addr, func(ctx context.Context, a *actor) (err error) {
		done, err = a.discard(ctx, extra, dry)
		return err
	})
	return done, err
}

func (a *actor) discard(ctx context.Context, extra gtid.Set, dry bool) (Discarded, error) {
	r, err := a.read(ctx)
	switch {
	case err != nil:
		return Discarded{}, err
	case !a.session.Dialect.IsReadOnly(r.State):
		return Discarded{}, a.failed("it is not read-only")
	case len(r.State.Replicas) > 0:
		return Discarded{}, a.failed("it still has replicas (%s); repoint them first", topology.JoinAddrs(r.State.Replicas))
	}
	if err := a.mayDiscard(ctx, r.State); err != nil {
		return Discarded{}, err
	}
	if dry {
		p, err := a.planDiscard(ctx, r, extra)
		return p.done, err
	}
	var p discardPlan
	stood, err := a.stopReplication(ctx, r)
	if err == nil {
		r, err = a.read(ctx)
	}
	if err == nil {
		p, err = a.planDiscard(ctx, r, extra)
	}
	if err != nil {
		return Discarded{}, a.restartReplication(ctx, stood, err)
	}
	begun, err := a.undo(ctx, p.undo)
	switch {
	case err != nil && begun:
		return p.done, fmt.Errorf("%w. Remora may have reverted the row changes but did not reset the GTID position, "+
			"so you must clone the server", err)
	case err != nil:
		return Discarded{}, a.restartReplication(ctx, stood, err)
	}
	if err := a.do(ctx, a.session.Dialect.ResetBinlogs(p.done.From)); err != nil {
		return p.done, fmt.Errorf("%w. Remora reverted the row changes but could not reset the GTID position, "+
			"so you must clone the server", err)
	}
	if len(p.logState) > 0 {
		if err := a.do(ctx, dialect.SetBinlogState(strings.Join(p.logState, ","))); err != nil {
			a.log.Warn("earlier primaries not recorded in the GTID state", "error", err)
		}
	}
	return p.done, a.forgetReceived(ctx, r, extra)
}

// forgetReceived deletes a relay log of MySQL that would still report reverted transactions as
// received. The next repoint deletes it anyway.
func (a *actor) forgetReceived(ctx context.Context, r *dialect.Reading, reverted gtid.Set) error {
	if c := r.DefaultChannel(); c != nil && c.Delay == 0 && r.State.Flavor == string(gtid.MySQL) &&
		!c.Received.Intersect(reverted).Empty() {
		return a.do(ctx, a.session.Dialect.ResetRelayLog(c.Channel))
	}
	return nil
}

// ofOwnAccount selects Remora's account in a list of privileges.
const ofOwnAccount = " AND GRANTEE=CONCAT('''',REPLACE(CURRENT_USER(),'@','''@'''),'''')"

// mayDiscard checks the privileges: without them, information_schema shows no triggers.
func (a *actor) mayDiscard(ctx context.Context, state *topology.State) error {
	const query = "SELECT COUNT(DISTINCT PRIVILEGE_TYPE) AS n FROM information_schema.USER_PRIVILEGES" +
		" WHERE PRIVILEGE_TYPE IN ('SELECT','INSERT','UPDATE','DELETE','TRIGGER')" + ofOwnAccount
	held, err := a.session.QueryOne(ctx, query)
	if err != nil {
		return a.fail(sqltext.Plain(query), err)
	}
	if held.First()["n"] != "5" {
		return a.failed("Remora's account lacks the privileges to revert transactions; %s",
			a.grantHere(ctx, state, "SELECT, "+strings.Join(accounts.DiscardPrivileges, ", ")))
	}
	return nil
}

// discardPlan contains everything that Discard will do.
type discardPlan struct {
	undo []binlog.Change // in their original order
	done Discarded
	// logState is gtid_binlog_state after the revert, on MariaDB.
	logState []string
}

func (a *actor) planDiscard(ctx context.Context, r *dialect.Reading, extra gtid.Set) (discardPlan, error) {
	var p discardPlan
	h := newHistory(r.State)
	size := 0
	refuse := func(t *binlog.Transaction, why string) error {
		return a.failed("transaction %s cannot be reverted: %s; clone the server instead", t.ID, why)
	}
	found := gtid.Set{}
	purged, err := a.readBinlogs(ctx, r.State.Flavor, extra, binlog.Visitor{
		Start: h.before, Revert: true,
		Wanted: func(t *binlog.Transaction) error {
			found = found.Union(t.ID)
			h.wanted(t.ID)
			p.done.Transactions++
			for _, c := range t.Changes {
				if c.Fixed != "" {
					return refuse(t, c.Fixed)
				}
				if c.Revert == "" {
					continue // the row did not change
				}
				size += len(c.Revert)
				if size > discardLimit {
					return refuse(t, fmt.Sprintf("the SQL needed to revert the transactions exceeds %d MiB", discardLimit>>20))
				}
				p.undo = append(p.undo, binlog.Change{Revert: c.Revert, Table: c.Table})
			}
			return nil
		},
		Other: h.unwanted,
	})
	p.done.Rows = len(p.undo)
	switch {
	case errors.Is(err, binlog.ErrTooLarge):
		return p, a.failed("a transaction is too large to revert (%v); clone the server instead", err)
	case err != nil:
		return p, err
	case !purged.Empty():
		return p, a.failed("transactions %s cannot be reverted, because the binary logs were purged; clone the server "+
			"instead", purged)
	case p.done.Transactions == 0:
		return p, a.failed("its binary logs do not contain the transactions %s; clone the server instead", extra)
	}
	if lost := missingFrom(r.State.Flavor, extra, found); !lost.Empty() {
		return p, a.failed("transactions %s cannot be reverted, because they are not in the binary logs; clone the server "+
			"instead", lost)
	}
	p.done.From, err = h.position(r, extra)
	if err != nil {
		return p, a.failed("%w; clone the server instead", err)
	}
	if h.linear {
		p.logState = h.logState(p.done.From)
	}
	return p, a.mayUseTags(ctx, r.State, p.done.From)
}

// tags matches GTID sets with tags, which MySQL has from 8.3 on: UUID:TAG:FIRST-LAST.
var tags = regexp.MustCompile(`:[a-z_]\w*:`)

// mayUseTags checks that the account may set a position: one with tags needs a privilege.
func (a *actor) mayUseTags(ctx context.Context, state *topology.State, position gtid.Set) error {
	if !tags.MatchString(position.String()) {
		return nil
	}
	const query = "SELECT COUNT(*) AS n FROM information_schema.USER_PRIVILEGES" +
		" WHERE PRIVILEGE_TYPE='TRANSACTION_GTID_TAG'" + ofOwnAccount
	held, err := a.session.QueryOne(ctx, query)
	if err != nil {
		return a.fail(sqltext.Plain(query), err)
	}
	if held.First()["n"] == "0" {
		return a.failed("the server has tagged GTIDs, and Remora's account lacks the privilege to set them; %s",
			a.grantHere(ctx, state, accounts.MySQLTag))
	}
	return nil
}

// missingFrom returns the transactions of a set that were not found in the binary logs. On MariaDB,
// a range also contains numbers of other servers in the domain, so only the last one of each server
// counts: the logs have no gaps.
func missingFrom(flavor string, set, found gtid.Set) gtid.Set {
	if flavor == string(gtid.MariaDB) {
		set = set.Ends()
	}
	return set.Subtract(found)
}

// undo reverts changes in reverse order, all or none. After an error, `begun` says that they may be
// reverted nevertheless: the server did not answer the COMMIT, or did not become read-only again
// after it.
func (a *actor) undo(ctx context.Context, changes []binlog.Change) (begun bool, err error) {
	before, after := a.session.Dialect.RevertSession()
	defer func() { err = errors.Join(err, a.doSeparately(ctx, after...)) }()
	if err := a.do(ctx, append(before, sqltext.Plain("START TRANSACTION"))...); err != nil {
		return false, err
	}
	for n := len(changes) - 1; n >= 0; n-- {
		rows, err := a.session.ExecRows(ctx, changes[n].Revert)
		// The message contains only the table, because the statement contains personal data.
		shown := sqltext.Statement{SQL: changes[n].Revert, Redacted: "reverting a row in " + changes[n].Table}
		if err = a.fail(shown, err); err == nil && rows != 1 {
			err = a.failed("a row in %s has changed since the transaction (%d rows match instead of 1)", changes[n].Table, rows)
		}
		if err != nil {
			_ = a.session.Exec(ctx, "ROLLBACK")
			return false, fmt.Errorf("%w. No rows were changed; clone the server instead", err)
		}
	}
	return true, a.do(ctx, sqltext.Plain("COMMIT"))
}

// grantHere tells an operator how to grant privileges on this server only. If it does not
// replicate, it does not receive a GRANT on the primary; and a GRANT that it logs is a transaction
// that no other server has.
func (a *actor) grantHere(ctx context.Context, state *topology.State, privileges string) string {
	me, err := a.session.QueryOne(ctx, "SELECT CURRENT_USER() AS me")
	if err != nil {
		return "`remora doctor` shows how to grant the missing privileges"
	}
	grant := "GRANT " + privileges + " ON *.* TO " + accounts.FromCurrentUser(me.First()["me"])
	return fmt.Sprintf("run the following directly on %s: %s", a.addr,
		strings.Join(doctor.WithoutBinlog(state != nil && state.SuperReadOnly, grant), "; "))
}
