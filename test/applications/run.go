package applications

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// Options configure a run.
type Options struct {
	Switchovers int // planned, one after the other
	Kills       int // of the primary, after them
	// Only names the clients that take part; empty: all that are installed.
	Only []string
	// IsStateless is true if the user is declared stateless. Clients that are not take no part.
	IsStateless bool
}

// Row is what one kind of client saw.
type Row struct {
	Client  string
	State   string // what its sessions hold that no proxy can move
	Missing string // why it did not take part
	Writes  int
	Errors  int
	Hidden  int // errors for writes that are committed
	Lost    int // acknowledged writes that are not there
	Wrong   int // writes after which the session read what is not its own
	Longest time.Duration
	Example string // an error
	// Pause is the median of how long other writers had to wait, for planned changes.
	Pause time.Duration
}

// Report is the outcome of one kind of change.
type Report struct {
	What string
	N    int // for each row
	Rows []Row
}

// String is a table.
func (r Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d %s\n\n", r.N, r.What)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w,
		"client\twrites\terrors\tfor committed writes\tlost\twrong data\tlongest write\tpause of others\t")
	for _, x := range r.Rows {
		if x.Missing != "" {
			_, _ = fmt.Fprintf(w, "%s\t%s\t\t\t\t\t\t\t\n", x.Client, x.Missing)
			continue
		}
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%d\t%s\t%s\t%s\n", x.Client, x.Writes, x.Errors, x.Hidden, x.Lost,
			x.Wrong,
			ms(x.Longest), ms(x.Pause), x.Example)
	}
	_ = w.Flush()
	return b.String()
}

func ms(d time.Duration) string { return d.Round(time.Millisecond).String() }

// together is how many kinds of clients write while primaries are killed. With more the replicas
// cannot follow on two cores, and a failover waits until the new primary has applied everything.
const together = 6

// patience is how long writes may take to begin, or to come back.
const patience = 90 * time.Second

// splitRule sends marked reads to the readers.
var splitRule = []string{
	"DELETE FROM mysql_query_rules WHERE rule_id = 900",
	"INSERT INTO mysql_query_rules (rule_id, active, match_pattern, destination_hostgroup, apply) VALUES (900, 1, 'reader', 20, 1)",
	"LOAD MYSQL QUERY RULES TO RUNTIME",
}

const createTable = "CREATE TABLE lab.app (id BIGINT AUTO_INCREMENT PRIMARY KEY, client VARCHAR(60) NOT NULL, " +
	"worker INT NOT NULL, seq INT NOT NULL, UNIQUE (client, worker, seq))"

// Run performs the changes while all clients write, and returns a report for each kind of change.
func Run(ctx context.Context, l *lab.Lab, m Manager, opts Options) (reports []Report, err error) {
	p, err := m.Primary(ctx)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.CopyFS(l.Dir(), programs), p.Exec(ctx, createTable)); err != nil {
		return nil, err
	}
	for _, p := range m.Proxies() {
		for _, st := range splitRule {
			if _, err := p.Admin().ExecContext(ctx, st); err != nil {
				return nil, fmt.Errorf("route reads: %w", err)
			}
		}
	}
	all := chosen(opts)
	if opts.Kills > 0 { // first: a MySQL server may need a rebuild, and then applies everything
		r := Report{What: fmt.Sprintf("killed primaries, with %d connections of each client", workers), N: opts.Kills}
		for group := range slices.Chunk(all, together) {
			rows, err := play(ctx, l, m, group, "killed", opts.Kills)
			if err != nil {
				return append(reports, r), err
			}
			r.Rows = append(r.Rows, rows...)
		}
		reports = append(reports, r)
	}
	if opts.Switchovers > 0 {
		r := Report{What: "planned switchovers for each client", N: opts.Switchovers}
		for _, c := range all { // one by one, so that the machine does not decide how long others wait
			rows, err := play(ctx, l, m, []client{c}, "planned", opts.Switchovers)
			if err != nil {
				return append(reports, r), fmt.Errorf("%s: %w", c.name, err)
			}
			r.Rows = append(r.Rows, rows...)
		}
		reports = append(reports, r)
	}
	return reports, nil
}

// play runs clients during n switchovers or kills of the primary.
func play(ctx context.Context, l *lab.Lab, m Manager, clients []client, what string, n int) ([]Row, error) {
	proxies := m.Proxies()
	var addrs []string
	for _, p := range proxies {
		addrs = append(addrs, p.ClientAddr)
	}
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: addrs, Writers: 3, Pace: 20 * time.Millisecond})
	if err != nil {
		return nil, err
	}
	defer load.Stop()
	writing, stop := context.WithCancel(ctx)
	defer stop()
	var running sync.WaitGroup
	var tallies []*tally
	for i, c := range clients {
		t := &tally{client: c, name: strings.ReplaceAll(c.name, " ", "_") + "/" + what, writes: map[[2]int]write{}}
		tallies = append(tallies, t)
		running.Go(func() {
			t.ended = c.run(writing, target{dir: l.Dir(), client: t.name, addr: addrs[i%len(addrs)]}, t.note)
		})
	}
	if err := allWrite(ctx, tallies); err != nil {
		return nil, err
	}
	var pauses []time.Duration
	for i := range n {
		pause, err := change(ctx, m, load, what)
		if err != nil {
			return nil, fmt.Errorf("change %d: %w", i+1, err)
		}
		pauses = append(pauses, pause)
	}
	stop()
	running.Wait()
	slices.Sort(pauses)
	var rows []Row
	for _, t := range tallies {
		row, err := t.judge(ctx, m)
		if err != nil {
			return nil, err
		}
		row.Pause = pauses[n/2]
		rows = append(rows, row)
	}
	return rows, nil
}

// change performs one change, and returns the longest wait of any writer of the load.
func change(ctx context.Context, m Manager, load *lab.Load, what string) (time.Duration, error) {
	if err := m.CaughtUp(ctx); err != nil {
		return 0, err
	}
	began := time.Now()
	var err error
	if what == "killed" {
		var restore Restore
		if restore, err = m.Fail(ctx, load, (*lab.Server).Kill); err == nil {
			err = restore(ctx)
		}
	} else {
		_, err = m.Switchover(ctx)
	}
	if err != nil {
		return 0, err
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, err := load.AwaitWrites(bounded, time.Now()); err != nil {
		return 0, err
	}
	return load.Window(began, time.Now()).Longest.Duration(), nil
}

// allWrite waits until the clients of each kind have some acknowledged writes, or have ended.
func allWrite(ctx context.Context, tallies []*tally) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return lab.Eventually(ctx, "writes of every client", 50*time.Millisecond, func() (bool, string) {
		for _, t := range tallies {
			if !t.started() {
				return false, t.client.name
			}
		}
		return true, ""
	})
}

func chosen(opts Options) []client {
	list := slices.DeleteFunc(clients(), func(c client) bool { return opts.IsStateless && c.isStateful })
	if len(opts.Only) == 0 {
		return list
	}
	return slices.DeleteFunc(list, func(c client) bool {
		return !slices.ContainsFunc(opts.Only, func(o string) bool {
			return strings.Contains(strings.ToLower(c.name), strings.ToLower(o))
		})
	})
}

// tally contains the results of the clients of one kind.
type tally struct {
	client client
	name   string // in the table
	ended  error

	mu     sync.Mutex
	writes map[[2]int]write
}

func (t *tally) note(w write) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writes[[2]int{w.worker, w.seq}] = w
}

func (t *tally) started() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.writes) > 2*workers || t.ended != nil
}

// judge compares the results of the clients with the rows on the primary.
func (t *tally) judge(ctx context.Context, m Manager) (Row, error) {
	row := Row{Client: t.client.name, State: t.client.state, Writes: len(t.writes)}
	if missing, ok := errors.AsType[*missingError](t.ended); ok {
		row.Missing = missing.Error()
		return row, nil
	}
	if t.ended != nil {
		return row, t.ended
	}
	p, err := m.Primary(ctx)
	if err != nil {
		return row, err
	}
	rows, err := p.DB().QueryContext(ctx, "SELECT worker, seq FROM lab.app WHERE client = ?", t.name)
	if err != nil {
		return row, err
	}
	defer func() { _ = rows.Close() }()
	there := map[[2]int]bool{}
	for rows.Next() {
		var key [2]int
		if err := rows.Scan(&key[0], &key[1]); err != nil {
			return row, err
		}
		there[key] = true
	}
	for key, w := range t.writes {
		row.Longest = max(row.Longest, w.took)
		if w.wrong {
			row.Wrong++
		}
		switch {
		case w.failure != "":
			row.Errors++
			row.Example = w.failure
			if there[key] {
				row.Hidden++
			}
		case !there[key] && !w.elsewhere:
			row.Lost++
		}
	}
	return row, rows.Err()
}
