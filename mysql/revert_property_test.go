package mysql

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
	"github.com/remora-ha/remora/test/workload"
)

// The results of a revert, beside a refusal.
const (
	resultEqual    = "equal"
	resultNoChange = "nothing logged"
	resultUnproved = "UNPROVED"
	resultWrong    = "WRONG"
)

// TestRevertProperties checks generated cases. A revert gives the earlier tables, or is refused and
// changes nothing. Both saved copies give the later tables on another server. Each third case is on
// a replica whose primary continues. REMORA_SEED is the first seed, and REMORA_N the number of
// seeds.
func TestRevertProperties(t *testing.T) {
	count := 8
	if n := os.Getenv("REMORA_N"); n != "" {
		var err error
		count, err = strconv.Atoi(n)
		must(t, err)
	}
	checkCases(t, func(server workload.Server) (list []workload.Case) {
		for i := range uint64(count) {
			if seed := suite.Seed() + i; seed%3 == 0 {
				list = append(list, workload.GenerateLater(seed, server))
			} else {
				list = append(list, workload.Generate(seed, server))
			}
		}
		return list
	})
}

// TestRevertPropertiesOfEachSubject does not leave it to chance whether a feature is checked.
func TestRevertPropertiesOfEachSubject(t *testing.T) {
	suite.Long(t, "it has about 80 cases")
	checkCases(t, func(server workload.Server) []workload.Case { return workload.EachSubject(suite.Seed(), server) })
}

func checkCases(t *testing.T, generate func(workload.Server) []workload.Case) {
	t.Helper()
	runParallel(t)
	l := lab.ForTest(t, lab.Options{})
	b := &revertBench{old: newCaseServer(t, l, "old"), other: newCaseServer(t, l, "other"), servers: quietServers(t)}
	mayRescue(t, b.old.Server, true)
	mayRescue(t, b.other.Server, false)
	b.server = workload.Server{MariaDB: b.old.Flavor() == lab.MariaDB,
		Release: (&dialect.Reading{State: look(t, b.old.Server)}).Release()}
	results, began := map[string]map[string]int{}, time.Now()
	cases := generate(b.server)
	for _, c := range cases {
		t.Run(fmt.Sprint(c.Seed, "-", c.Transactions[0].Subject), func(t *testing.T) {
			v := b.check(t, c)
			if results[c.Style] == nil {
				results[c.Style] = map[string]int{}
			}
			results[c.Style][v.result]++
			b.compared += v.compared
			if len(v.faults) > 0 {
				t.Errorf("seed %d: %s", c.Seed, b.describe(t, c, v))
			}
		})
	}
	t.Logf("%d cases in %v; the saved SQL of %d was complete and was compared", len(cases),
		time.Since(began).Round(time.Second), b.compared)
	for _, style := range slices.Sorted(maps.Keys(results)) {
		t.Logf("%s: %s", style, shares(results[style]))
	}
}

func shares(counts map[string]int) string {
	total := 0
	for _, n := range counts {
		total += n
	}
	var list []string
	for _, result := range slices.Sorted(maps.Keys(counts)) {
		list = append(list, fmt.Sprintf("%s %d (%.1f%%)", result, counts[result], 100*float64(counts[result])/float64(total)))
	}
	return strings.Join(list, ", ")
}

// revertBench has the server that is reverted, and the one that gets the saved copies.
type revertBench struct {
	old, other *caseServer
	server     workload.Server
	servers    *Servers
	compared   int
	reduced    int // the number of failed cases so far
}

// caseVerdict is what one case has shown.
type caseVerdict struct {
	result   string
	compared int // 1 if the saved SQL had to give equal tables
	faults   []caseFault
}

type caseFault struct{ kind, detail string }

func (v *caseVerdict) fail(kind string, detail any) {
	v.faults = append(v.faults, caseFault{kind, fmt.Sprintf("%.1200v", detail)})
}

// savedCopy is the result of a save.
type savedCopy struct {
	Saved
	events, sql bytes.Buffer
}

func (b *revertBench) check(t *testing.T, c workload.Case) (v caseVerdict) {
	t.Helper()
	if len(c.Later) > 0 {
		return b.checkLater(t, c)
	}
	b.old.setUp(t, c)
	earlier, base := b.old.dump(t), look(t, b.old.Server).Executed
	b.old.work(t, c)
	must(t, b.old.SetWritable(testContext(t), false))
	later, reached := b.old.dump(t), look(t, b.old.Server).Executed
	extra := reached.SubtractCertain(base)
	if extra.Empty() {
		return caseVerdict{result: resultNoChange}
	}
	saved, saveErr := b.save(t, extra)
	if saveErr != nil {
		v.fail("the save failed", saveErr)
	}

	_, err := b.servers.Revert(testContext(t), RevertRequest{Server: addr(b.old.Server), Set: extra})
	obstacle, isRefused := errors.AsType[*binlog.Obstacle](err)
	want, position := earlier, base
	switch {
	case err == nil:
		v.result = resultEqual
	case errors.Is(err, ErrUnproved):
		v.result = resultUnproved
		v.fail("the proof failed", err)
		return v
	case !isRefused:
		v.result, want, position = resultWrong, later, reached
		v.fail("the revert failed without a refusal", err)
	default:
		v.result, want, position = "refused: "+string(obstacle.Cause), later, reached
		if len(c.Refusals()) == 0 {
			v.fail("a needless refusal", err)
		}
	}
	if difference := b.old.dump(t).differenceFrom(want); difference != "" {
		v.fail("wrong tables after the result "+v.result, difference)
		v.result = resultWrong
	}
	if state := look(t, b.old.Server); !state.Executed.Heads().Equal(position.Heads()) || state.Writable() {
		v.fail("a wrong state", fmt.Sprintf("at %s instead of %s; writable: %v", state.Executed, position, state.Writable()))
		v.result = resultWrong
	}
	if saveErr == nil {
		if (saved.Irreversible > 0) != (err != nil) {
			v.fail("the save predicts another result", fmt.Sprintf("%d are irreversible; the revert: %v", saved.Irreversible, err))
		}
		b.checkCopies(t, c, saved, later, &v)
	}
	return v
}

// checkCopies applies each saved copy to the earlier tables on the other server.
func (b *revertBench) checkCopies(t *testing.T, c workload.Case, saved *savedCopy, later tableDump, v *caseVerdict) {
	t.Helper()
	if saved.Truncated || !saved.Purged.Empty() || !saved.NotFound.Empty() {
		v.fail("the copy is incomplete", fmt.Sprintf("%+v", saved.Saved))
	}
	uses := func(subject string) bool {
		return slices.ContainsFunc(c.Transactions, func(tx workload.Transaction) bool { return tx.Subject == subject })
	}
	// The server's own log has the same limits. Each server computes generated columns again, without
	// the time zone of the session, and has its own transaction IDs. An event has one value of
	// foreign_key_checks, even if a routine has changed it.
	eventsAreExact := !slices.Contains(c.Refusals(), "timezone") && !slices.Contains(c.Refusals(), "routine") &&
		!uses("versions-by-transaction")
	mayReorder := b.other.Flavor() == lab.MySQL && uses("shifted-nullable-keys")
	repeatsCascades := !b.server.MariaDB && b.server.Release >= 90600 && slices.Contains(c.Refusals(), "cascade")
	b.other.setUp(t, c)
	switch err := b.other.applyEvents(t, saved.events.Bytes()); {
	case repeatsCascades:
		t.Log("this release logs the rows of a cascade, and a BINLOG statement also runs the cascade")
	case errors.Is(err, errNeedsBinlogProgram):
		t.Log(err)
	case err != nil && mayReorder && strings.Contains(err.Error(), "for key 'loose_ranks.place'"):
		t.Log("MySQL applies the rows of one event in another order if the table has no primary key")
	case err != nil:
		v.fail("the events cannot be applied", err)
	case eventsAreExact:
		if difference := b.other.dump(t).differenceFrom(later); difference != "" {
			v.fail("the events give other tables", difference)
		}
	}
	b.other.setUp(t, c)
	if err := b.other.applySQL(t, saved.sql.Bytes()); err != nil {
		v.fail("the SQL cannot be applied", err)
	} else if saved.Comments == 0 {
		v.compared = 1
		if difference := b.other.dump(t).differenceFrom(later); difference != "" {
			v.fail("the SQL gives other tables", difference)
		}
	}
}

// describe returns the faults of a case. For the first few cases, it also removes each transaction
// that the first fault does not need.
func (b *revertBench) describe(t *testing.T, c workload.Case, v caseVerdict) string {
	t.Helper()
	const mostReduced = 3
	var text strings.Builder
	for _, f := range v.faults {
		fmt.Fprintf(&text, "\nFAULT %s: %s", f.kind, f.detail)
	}
	if b.reduced++; b.reduced > mostReduced {
		return text.String()
	}
	for i := len(c.Transactions) - 1; i >= 0; i-- {
		smaller := c
		smaller.Transactions = slices.Delete(slices.Clone(c.Transactions), i, i+1)
		if slices.ContainsFunc(b.check(t, smaller).faults, func(f caseFault) bool { return f.kind == v.faults[0].kind }) {
			c = smaller
		}
	}
	return text.String() + "\nThe smallest case:\n" + c.String()
}

func (b *revertBench) save(t *testing.T, extra gtid.Set) (*savedCopy, error) {
	t.Helper()
	var saved savedCopy
	var err error
	saved.Saved, err = b.servers.SaveTransactions(testContext(t), addr(b.old.Server), extra,
		Files{SQL: &saved.sql, SQLLimit: 1 << 28, Events: &saved.events, EventsLimit: 1 << 30})
	return &saved, err
}
