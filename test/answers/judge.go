package answers

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/remora-ha/remora/test/lab"
)

// row is what a server has stored for a write.
type row struct {
	id     int64
	answer string
}

// storedRows are the rows of lab.marks by their mark.
type storedRows map[int64][]row

// readRows asks the servers directly.
func readRows(ctx context.Context, servers ...*lab.Server) (storedRows, error) {
	stored := storedRows{}
	for _, s := range servers {
		if err := stored.add(ctx, s.DB()); err != nil {
			return nil, fmt.Errorf("read the rows of %s: %w", s.Name, err)
		}
	}
	return stored, nil
}

func (s storedRows) add(ctx context.Context, db *sql.DB) error {
	rows, err := db.QueryContext(ctx, "SELECT mark, id, COALESCE(answer, 'NULL') FROM lab.marks")
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var mark int64
		var r row
		if err := rows.Scan(&mark, &r.id, &r.answer); err != nil {
			return err
		}
		s[mark] = append(s[mark], r)
	}
	return rows.Err()
}

// mistake describes what is wrong in a round; empty if nothing is. An error is not a mistake.
func (s storedRows) mistake(r round) string {
	if r.wrong != "" {
		return r.wrong
	}
	for i, w := range r.writes {
		found, isConfirmed := s[w.mark], i < r.confirmed
		switch {
		case len(found) == 0 && isConfirmed && !w.isDiscarded:
			return "a confirmed row is missing"
		case len(found) == 0:
		case len(found) > 1:
			return "a row was inserted twice"
		case w.isDiscarded:
			return "a row was committed instead of rolled back"
		case !isConfirmed && r.phase != failover: // a server can die between a commit and its answer
			return fmt.Sprintf("a row was committed despite the error %q", r.err)
		case found[0].answer != w.want:
			return fmt.Sprintf("a row has the value %q, want %q", found[0].answer, w.want)
		case w.id != 0 && found[0].id != w.id:
			return fmt.Sprintf("the driver got the ID %d for the row %d", w.id, found[0].id)
		}
	}
	return ""
}

// alwaysRight returns the scripts of the clients that had no mistake and no error.
func alwaysRight(clients []*client, stored storedRows) (scripts []*script) {
	for _, c := range clients {
		if !slices.ContainsFunc(c.rounds, func(r round) bool { return r.err != nil || stored.mistake(r) != "" }) {
			scripts = append(scripts, c.script)
		}
	}
	return scripts
}

// violations describes the first mistake or forbidden error of each client.
func violations(clients []*client, stored storedRows, allowsError func(*script, phase) bool) (list []string) {
	for _, c := range clients {
		for _, r := range c.rounds {
			problem := stored.mistake(r)
			if problem == "" && r.err != nil && !allowsError(c.script, r.phase) {
				problem = fmt.Sprintf("step %d got the error %q", r.done+1, r.err)
			}
			if problem != "" {
				list = append(list, fmt.Sprintf("%s: %s\n  %s", r.phase, problem, c.script))
				break
			}
		}
	}
	return list
}

// tally counts rounds. A pool can prevent only the errors at the start of a round.
type tally struct{ rounds, wrong, errors, errorsAtStart int }

func (t *tally) add(r round, isWrong bool) {
	t.rounds++
	if isWrong {
		t.wrong++
	}
	if r.err != nil {
		t.errors++
	}
	if r.err != nil && r.done == 0 {
		t.errorsAtStart++
	}
}

// details are the addresses and durations in error messages.
var details = regexp.MustCompile(`[\d.]+:\d+|\d+ms`)

// report returns a table with a row for each kind of client, and the count of each error.
func report(clients []*client, stored storedRows) string {
	phases := []phase{idle, switchover, cancelled, failover}
	tallies, sizes, messages := map[string][]tally{}, map[string]int{}, map[string]int{}
	for _, c := range clients {
		if sizes[c.kind()]++; tallies[c.kind()] == nil {
			tallies[c.kind()] = make([]tally, len(phases))
		}
		for _, r := range c.rounds {
			tallies[c.kind()][slices.Index(phases, r.phase)].add(r, stored.mistake(r) != "")
			if r.err != nil {
				text := details.ReplaceAllString(r.err.Error(), "…")
				messages[fmt.Sprintf("%s, %s, %s, first step: %t: %s", r.phase, c.pool, c.route, r.done == 0, text)]++
			}
		}
	}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "wrong / errors (at the first step) / rounds\tclients")
	for _, p := range phases {
		fmt.Fprint(table, "\t", p)
	}
	for _, kind := range slices.Sorted(maps.Keys(tallies)) {
		fmt.Fprintf(table, "\n%s\t%d", kind, sizes[kind])
		for _, t := range tallies[kind] {
			fmt.Fprintf(table, "\t%d / %d (%d) / %d", t.wrong, t.errors, t.errorsAtStart, t.rounds)
		}
	}
	fmt.Fprintln(table)
	table.Flush()
	for _, message := range slices.Sorted(maps.Keys(messages)) {
		fmt.Fprintf(&text, "%5d %s\n", messages[message], message)
	}
	return text.String()
}
