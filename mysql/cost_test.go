package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

func countOf(t *testing.T, s *lab.Server, from string) string {
	t.Helper()
	row, err := s.Row(testContext(t), "SELECT COUNT(*) AS n FROM "+from)
	must(t, err)
	return row["n"]
}

func expectEnabled(t *testing.T, s *lab.Server, when string, want int) {
	t.Helper()
	if got := countOf(t, s, "information_schema.EVENTS WHERE STATUS = 'ENABLED'"); got != fmt.Sprint(want) {
		t.Errorf("%s, %s has %s enabled events instead of %d", when, s.Name, got, want)
	}
}

// holdLock keeps a session open after a statement, until release is called or the test ends.
func holdLock(t *testing.T, s *lab.Server, statement string) (release func()) {
	t.Helper()
	cfg := testConfig()
	cfg.User, cfg.Password = lab.RootUser.Name, lab.RootUser.Password
	holder, err := session.Dial(testContext(t), addr(s), &cfg)
	must(t, err)
	t.Cleanup(holder.Close)
	must(t, holder.Exec(testContext(t), statement))
	return holder.Close
}

func TestEventsThatCanWaitFollowAfterThePromotion(t *testing.T) {
	const many, daily = 2 * fewEvents, " ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY "
	top := startReplication(t, lab.Spec{Servers: 2})
	ctx, old, next, s := testContext(t), top.Servers[0], top.Servers[1], servers(t, testConfig())
	for n := range many {
		must(t, old.Exec(ctx, fmt.Sprintf("CREATE DEFINER=app EVENT lab.e%d%sDO DO 1", n, daily)))
	}
	must(t, old.Exec(ctx, "CREATE EVENT lab.of_root"+daily+"DO DO 1", "CREATE EVENT lab.off"+daily+"DISABLE DO DO 1"))
	must(t, top.CaughtUp(ctx))

	must(t, s.Do(ctx, model.Step{Kind: model.SetReadOnly, Target: addr(old)}))
	if old.Flavor() == lab.MariaDB { // root can write in spite of read_only
		expectEnabled(t, old, "after read_only", many)
	}
	outdated := &topology.Events{}
	must(t, s.Do(ctx, model.Step{Kind: model.Promote, Target: addr(next), Events: outdated, EventsOf: addr(old)}))
	expectEnabled(t, next, "after the promotion", 1)

	enable := model.Step{Kind: model.EnableEvents, Target: addr(next), Events: look(t, old).Events}
	twice(t, s, enable)
	expectEnabled(t, next, "after the repair", many+1)
	must(t, s.Do(ctx, model.Step{Kind: model.Repoint, Target: addr(old), Source: addr(next)}))
	twice(t, s, model.Step{Kind: model.DisableEvents, Target: addr(old)})
	expectEnabled(t, old, "after the repair", 0)
	if !dialectFor(t, old).IsReadOnly(look(t, old)) {
		t.Error("the old primary is no longer fully read-only")
	}

	// The application could replace root's event while Remora enables it.
	enable.Events = outdated
	if _, isFinal := errors.AsType[*model.FinalError](s.Do(ctx, enable)); !isFinal {
		t.Error("the repair does not report the event that it has left")
	}
	expectEnabled(t, next, "with an event of root", many+1)
}

func TestMoreEventsThanAnAnswerHasRowsDoNotStopAPromotion(t *testing.T) {
	only(t, lab.MariaDB, "only there can one statement create them")
	top := startUnused(t, lab.Spec{Servers: 2}) // dropping the events takes longer than a start
	ctx, next := testContext(t), top.Servers[1]
	rows := make([]string, 16400)
	for n := range rows {
		rows[n] = fmt.Sprintf("('lab', 'e%d', 'DO 1', 'DO 1', 'app@%%', '2037-01-01', NOW(), 'SLAVESIDE_DISABLED', 99,"+
			" 'latin1', 'latin1_bin', 'latin1_bin')", n)
	}
	must(t, next.Exec(ctx, "SET STATEMENT sql_log_bin=0, sql_mode='' FOR INSERT INTO mysql.event (db, name, body,"+
		" body_utf8, definer, execute_at, modified, status, originator, character_set_client, collation_connection,"+
		" db_collation) VALUES "+strings.Join(rows, ",")))
	must(t, servers(t, testConfig()).Do(ctx, model.Step{Kind: model.Promote, Target: addr(next),
		Events: &topology.Events{}}))
	if st := look(t, next); !st.Writable() || st.Events == nil || st.Events.WaitingCount != 16400 {
		t.Errorf("writable: %t, events: %+v", st.Writable(), st.Events)
	}
}

func TestAProbeDoesNotWaitForTheEvents(t *testing.T) {
	only(t, lab.MariaDB, "only there can a lock delay the listing")
	s := alone(t, lab.ServerOptions{})
	release := holdLock(t, s, "LOCK TABLES mysql.event WRITE")
	p, _ := prober(t, addr(s), testConfig())
	if v := probeWithin(t, p.WatchEvents(), 10*time.Second); v.Reach != topology.Answered || v.State.Events != nil {
		t.Fatalf("while the events are locked: %+v", v)
	}
	release()
	eventually(t, "the events", func() (bool, string) { return probeWithin(t, p, testLimit).State.Events != nil, "" })
}

func TestAbandonedQueriesDoNotPileUp(t *testing.T) {
	const slow = "SELECT seq FROM lab.writes FOR UPDATE" // this wait does not end with its client
	const running = "information_schema.PROCESSLIST WHERE INFO = '" + slow + "'"
	s, cfg := alone(t, lab.ServerOptions{}), testConfig()
	release := holdLock(t, s, "BEGIN; INSERT INTO lab.writes VALUES (1, 1)")
	ask := func(limit time.Duration, query string) error {
		own, err := session.Dial(testContext(t), addr(s), &cfg)
		must(t, err)
		defer own.Close()
		ctx, cancel := context.WithTimeout(testContext(t), limit)
		defer cancel()
		_, err = own.QueryOne(ctx, query)
		return err
	}
	eventually(t, "abandoned queries", func() (bool, string) {
		err := ask(50*time.Millisecond, slow)
		return countOf(t, s, running) == fmt.Sprint(session.AbandonedCopies), fmt.Sprint(err)
	})
	for range 5 {
		if err := ask(50*time.Millisecond, slow); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("one more query ends with %v", err)
		}
	}
	if n := countOf(t, s, running); n != fmt.Sprint(session.AbandonedCopies) {
		t.Errorf("%s copies run", n)
	}
	must(t, ask(testLimit, "SELECT 1"))
	release()
	must(t, ask(testLimit, slow))
}

func TestTheListOfLockedTablesHasALimit(t *testing.T) {
	s, cfg, ctx := alone(t, lab.ServerOptions{}), testConfig(), testContext(t)
	var locks []string
	for n := range tablesTested + 5 {
		must(t, s.Exec(ctx, fmt.Sprintf("CREATE TABLE lab.t%d (id INT) ENGINE=MEMORY", n)))
		locks = append(locks, fmt.Sprintf("lab.t%d READ", n))
	}
	holdLock(t, s, "LOCK TABLES "+strings.Join(locks, ", "))
	own, err := session.Dial(ctx, addr(s), &cfg)
	must(t, err)
	defer own.Close()
	used, err := readTablesInUse(ctx, own)
	must(t, err)
	all, err := own.QueryOne(ctx, "SHOW TABLES FROM lab")
	if err != nil || len(used) != tablesTested+1 || len(all) < len(locks) {
		t.Errorf("%d tables are listed as used, and the next query has %d rows (%v)", len(used), len(all), err)
	}
}

func TestThePreflightSendsTheQueriesOfAPromotion(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	ctx, r, s := testContext(t), startRelay(t, top.Servers[1], ""), servers(t, relayConfig())
	sent := func() (statements []string) {
		r.texts.Range(func(_, text any) bool {
			statements = append(statements, strings.Split(fmt.Sprintf("%s", text), ";")...)
			return true
		})
		r.texts.Clear()
		return statements
	}
	s.Test(ctx, r.addr, true)
	rehearsed := strings.Join(sent(), ";")
	must(t, s.Do(ctx, model.Step{Kind: model.Promote, Target: r.addr, Events: &topology.Events{}}))
	for _, text := range sent() {
		readsTable := strings.HasPrefix(text, "SELECT") && strings.Contains(text, " FROM ")
		if (readsTable || strings.HasPrefix(text, "SHOW")) && !strings.Contains(rehearsed, text) {
			t.Errorf("the preflight lacks %s", text)
		}
	}
}

func TestWhoMayReplaceAnEvent(t *testing.T) {
	event := session.ScheduledEvent{Database: "Shop_1", Definer: "app@%"}
	for pattern, want := range map[string]bool{"%": true, "shop_1": true, `shop\_1`: true, "s_op__": true, "sh%": true,
		"shop_1%": true, "shop": false, "shop_2": false, "shop_11": false, "test%": false} {
		authors := eventAuthors{}
		authors.add(event.Definer, event.Database)
		authors.add("other@%", pattern)
		if got := authors.mayReplace(event); got != want {
			t.Errorf("another account has EVENT on %s: %t", pattern, got)
		}
	}
	if !eventAuthors(nil).mayReplace(event) {
		t.Error("unknown accounts count as none")
	}
}
