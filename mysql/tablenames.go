package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// mostTables is the number of tables above which Remora compares none.
	mostTables = 100_000
	// mostSuspects is how many missing tables of one replica are examined one by one.
	mostSuspects = 100
	// listingTime limits one listing.
	listingTime = 5 * time.Second
	// The pause between readings of a replica that is behind grows from the first to the second.
	firstCatchUpPoll, catchUpPoll = 4 * time.Millisecond, 100 * time.Millisecond
)

// listedTable is the name of a table or a view.
type listedTable struct{ database, table string }

func (t listedTable) String() string { return t.database + "." + t.table }

// key is the name in lower case, because servers can differ in lower_case_table_names.
func (t listedTable) key() string { return strings.ToLower(t.String()) }

// listTables returns the tables of applications that meet a further condition, sorted. Without a
// condition, MariaDB opens no file. The server hides tables without an error, unless the account
// may read all of them.
func (a *actor) listTables(ctx context.Context, condition string) ([]listedTable, error) {
	grants, err := a.session.QueryOne(ctx, "SHOW GRANTS")
	if err != nil {
		return nil, a.fail(sqltext.Plain("SHOW GRANTS"), err)
	}
	if !accounts.ParseGrants(grants).Has("SELECT") {
		return nil, a.failed("the account %s needs SELECT ON *.* to see all tables", a.cfg.User)
	}
	const columns = 2
	rows, err := a.session.List(ctx, columns, fmt.Sprintf("SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "+
		"WHERE %s AND TABLE_SCHEMA <> 'remora'%s LIMIT %d", doctor.OfApplications, condition, mostTables+1))
	if err != nil {
		return nil, a.fail(sqltext.Plain("list of tables"), err)
	}
	if len(rows) > mostTables {
		return nil, a.failed("the server has more than %d tables", mostTables)
	}
	tables := xslices.Map(rows, func(row []string) listedTable { return listedTable{row[0], row[1]} })
	slices.SortFunc(tables, func(x, y listedTable) int {
		return cmp.Or(cmp.Compare(x.database, y.database), cmp.Compare(x.table, y.table))
	})
	return tables, nil
}

// tableSet has tables by their keys.
type tableSet map[string]listedTable

func newTableSet(tables []listedTable) tableSet {
	set := make(tableSet, len(tables))
	for _, t := range tables {
		set[t.key()] = t
	}
	return set
}

func (set tableSet) has(name string) bool { return set[strings.ToLower(name)] != listedTable{} }

func (set tableSet) lacks(t listedTable) bool { return !set.has(t.String()) }

// FindMissingTables compares the tables of replicas with those of the primary.
//
// The GTIDs of busy servers are never equal. So a table counts as missing only if the primary has
// had it from before a GTID position until after the replica was listed beyond that position.
func (s *Servers) FindMissingTables(ctx context.Context, q *model.TableQuestion) model.TableNames {
	x, found := nameComparison{servers: s, TableQuestion: q}, model.TableNames{Primary: q.Primary, Former: q.Former}
	var tables []listedTable
	var executed gtid.Set
	if !q.OnlyNames && len(q.Replicas) > 0 {
		x.readDefinitions(ctx, &found)
	}
	err := x.onPrimary(ctx, func(ctx context.Context, a *actor) (err error) {
		began := time.Now()
		tables, err = a.listTables(ctx, "")
		found.Cost = topology.Duration(time.Since(began))
		if err == nil {
			executed, err = a.executed(ctx)
		}
		return err
	})
	for _, addr := range append([]topology.Addr{q.Primary}, q.Replicas...) {
		found.Servers = append(found.Servers, model.ServerTables{Server: addr, Error: errorText(err)})
	}
	if err != nil {
		return found
	}
	x.ofPrimary, x.listedAt = newTableSet(tables), time.Now().Add(-found.Cost.D())
	found.Servers[0].Found = xslices.Filter(q.Sought, x.ofPrimary.has)
	tables = slices.DeleteFunc(tables, func(t listedTable) bool { // these prefixes mark files that are no tables
		return q.Optional.Match(t.String()) || strings.HasPrefix(t.table, "#sql") || strings.Contains(t.String(), "#mysql50#")
	})
	found.Listed = xslices.Map(tables, listedTable.hash)
	slices.Sort(found.Listed)
	var running sync.WaitGroup
	for n := range q.Replicas {
		result := &found.Servers[n+1]
		running.Go(func() {
			err := x.compare(ctx, result, tables, executed)
			if err == nil && result.IsCompared && x.definitions != nil {
				err = x.compareDefinitions(ctx, result, tables, executed)
			}
			result.Error = errorText(err)
		})
	}
	running.Wait()
	return found
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return topology.ErrorText(err)
}

// nameComparison answers one question.
type nameComparison struct {
	*model.TableQuestion
	servers   *Servers
	ofPrimary tableSet
	listedAt  time.Time // not after the beginning of that listing
	// definitions are those of the primary; nil if they are not compared.
	definitions definitions
}

func (x nameComparison) onPrimary(ctx context.Context, read func(context.Context, *actor) error) error {
	ctx, cancel := context.WithTimeout(ctx, listingTime)
	defer cancel()
	return x.servers.as(ctx, opExamine, x.Primary, read)
}

// compare completes the result for one replica. `tables` were listed before `executed` was read.
func (x nameComparison) compare(ctx context.Context, result *model.ServerTables, tables []listedTable, executed gtid.Set) error {
	has, err := x.listAfter(ctx, result.Server, executed)
	if has == nil {
		return err
	}
	suspects := xslices.Filter(tables, has.lacks)
	examined := suspects[:min(len(suspects), mostSuspects)]
	missing, isProved, err := x.prove(ctx, examined, "", func(executed gtid.Set) (func(listedTable) bool, error) {
		has, err := x.listAfter(ctx, result.Server, executed)
		if has == nil {
			return nil, err
		}
		return has.lacks, nil
	})
	if !isProved {
		return err
	}
	result.IsCompared, result.Found = true, xslices.Filter(x.Sought, has.has)
	for _, t := range missing[:min(len(missing), model.MaxMissingTables)] {
		result.Missing = append(result.Missing, t.String())
	}
	result.HasMore = len(missing) > model.MaxMissingTables || (len(missing) > 0 && len(suspects) > len(examined))
	result.Left, err = x.findLeft(ctx, result.Server, has)
	return err
}

// A recheck examines a replica again when it has executed some transactions, and returns which
// tables still differ. That is nil after an error, or if the replica does not catch up.
type recheck func(executed gtid.Set) (differs func(listedTable) bool, err error)

// prove returns the suspects that meet a condition, and whose difference on a replica no replicated
// statement explains. isProved is false if the recheck has no result.
func (x nameComparison) prove(ctx context.Context, suspects []listedTable, condition string, again recheck) (proved []listedTable,
	isProved bool, err error) {
	if len(suspects) == 0 {
		return nil, true, nil
	}
	if !async.Sleep(ctx, time.Second) { // the servers store the age of a table in whole seconds
		return nil, false, ctx.Err()
	}
	var began int
	var executed gtid.Set
	err = x.onPrimary(ctx, func(ctx context.Context, a *actor) (err error) {
		if began, err = a.unixTime(ctx); err != nil {
			return err
		}
		// MariaDB lists a table before it has logged its creation. This query waits for that statement.
		if suspects, err = a.createdBefore(ctx, suspects, began, condition); err == nil {
			executed, err = a.executed(ctx)
		}
		return err
	})
	if err != nil {
		return nil, false, err
	}
	differs, err := again(executed)
	if differs == nil || err != nil {
		return nil, false, err
	}
	err = x.onPrimary(ctx, func(ctx context.Context, a *actor) (err error) {
		proved, err = a.createdBefore(ctx, xslices.Filter(suspects, differs), began, condition)
		return err
	})
	return proved, err == nil, err
}

// listAfter lists the tables of a replica when it has executed some transactions. The set is nil
// after an error, or if that takes longer than the question allows.
func (x nameComparison) listAfter(ctx context.Context, replica topology.Addr, executed gtid.Set) (has tableSet, err error) {
	_, err = x.after(ctx, replica, executed, func(ctx context.Context, a *actor) error {
		tables, err := a.listTables(ctx, "")
		if err == nil {
			has = newTableSet(tables)
		}
		return err
	})
	return has, err
}

// after reads a replica when it has executed some transactions. wasRead is false after an error, or
// if that takes longer than the question allows.
func (x nameComparison) after(ctx context.Context, replica topology.Addr, executed gtid.Set,
	read func(context.Context, *actor) error) (wasRead bool, err error) {
	deadline := time.Now().Add(x.Patience)
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(listingTime))
	defer cancel()
	err = x.servers.as(ctx, opExamine, replica, func(ctx context.Context, a *actor) error {
		for delay := firstCatchUpPoll; ; delay = min(2*delay, catchUpPoll) {
			switch now, err := a.executed(ctx); {
			case err != nil:
				return err
			case now.Contains(executed.Heads()):
				ctx, cancel := context.WithTimeout(ctx, listingTime)
				defer cancel()
				wasRead = true
				return read(ctx, a)
			case time.Now().After(deadline) || !async.Sleep(ctx, delay):
				return nil
			}
		}
	})
	return wasRead && err == nil, err
}

func (a *actor) unixTime(ctx context.Context) (int, error) {
	now, err := a.session.QueryOne(ctx, "SELECT UNIX_TIMESTAMP() AS now")
	if err != nil {
		return 0, err
	}
	return now.First().Integer("now"), nil
}

func (a *actor) executed(ctx context.Context) (gtid.Set, error) {
	r, err := a.read(ctx)
	if err != nil {
		return gtid.Set{}, err
	}
	return r.State.Executed, nil
}

// createdBefore returns the tables that exist, meet a further condition, and were created or last
// altered before a Unix time. MariaDB stores no time for a view.
func (a *actor) createdBefore(ctx context.Context, tables []listedTable, unixTime int, condition string) (old []listedTable,
	err error) {
	for _, t := range tables {
		query := fmt.Sprintf("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND "+
			"(UNIX_TIMESTAMP(CREATE_TIME) < %d OR (CREATE_TIME IS NULL AND TABLE_TYPE = 'VIEW'))%s",
			sqltext.Quote(t.database), sqltext.Quote(t.table), unixTime, condition)
		rows, err := a.session.QueryOne(ctx, a.session.Limited(ctx, query))
		if err != nil {
			return nil, a.fail(sqltext.Plain("age of a table"), err)
		}
		if len(rows) > 0 {
			old = append(old, t)
		}
	}
	return old, nil
}
