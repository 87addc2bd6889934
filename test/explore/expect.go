package explore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/remora-ha/remora/test/lab"
)

const (
	// expectTime is how long an expectation may take to become true.
	expectTime = time.Minute
	// outageLimit is the same for writes.
	outageLimit = 20 * time.Second
	// exitRefused is the exit code of a command that Remora has refused.
	exitRefused = 3
)

// eventually waits until the status fulfils a condition.
func (r *run) eventually(ctx context.Context, what string, isTrue func(status) bool) (undo, error) {
	return nil, r.await(ctx, what, func() (bool, string) {
		s := r.sample(ctx)
		return isTrue(s), s.summary()
	})
}

func (r *run) await(ctx context.Context, what string, condition func() (isTrue bool, state string)) error {
	ctx, cancel := context.WithTimeout(ctx, r.deadline(expectTime))
	defer cancel()
	return lab.Eventually(ctx, what, 200*time.Millisecond, condition)
}

// parseCommand splits a commandText. It replaces {db0} and so on with the addresses of the servers.
func (r *run) parseCommand(text string) (args, texts []string) {
	for _, c := range r.servers {
		text = strings.ReplaceAll(text, "{"+c.Name+"}", addr(c))
	}
	parts := strings.Split(text, " | ")
	return strings.Fields(parts[0]), parts[1:]
}

// check returns an error if the output lacks a text, or contains one that is marked with "!". It
// ignores how lines are wrapped.
func (o output) check(texts []string) error {
	printed := strings.Join(strings.Fields(o.String()), " ")
	for _, text := range texts {
		words, isForbidden := strings.CutPrefix(text, "!")
		if strings.Contains(printed, words) == isForbidden {
			return fmt.Errorf("expected %q, but got %s", text, o)
		}
	}
	return nil
}

func expectCommand(ctx context.Context, r *run, c call) (undo, error) {
	args, texts := r.parseCommand(c.text)
	return nil, r.remora(ctx, args...).check(texts)
}

func expectOutput(ctx context.Context, r *run, c call) (undo, error) {
	args, texts := r.parseCommand(c.text)
	return nil, r.await(ctx, "the output", func() (bool, string) {
		err := r.cli(ctx, commandTimeout, args...).check(texts)
		return err == nil, fmt.Sprint(err)
	})
}

func expectSQL(ctx context.Context, r *run, c call) (undo, error) {
	return nil, r.await(ctx, "the result 1 on "+c.Name, func() (bool, string) {
		rows, err := query(ctx, c.component, c.text)
		return err == nil && len(rows) == 1 && rows[0][0] == "1", fmt.Sprint(rows, err)
	})
}

func expectWrites(ctx context.Context, r *run, _ call) (undo, error) {
	r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool { return e.effect&idle == 0 }))
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, r.deadline(outageLimit))
	defer cancel()
	return r.eventually(ctx, "writes", func(status) bool { return r.clientsWrite(began) })
}

func expectPrimary(ctx context.Context, r *run, c call) (undo, error) {
	return r.eventually(ctx, c.Name+" to be the primary", func(s status) bool {
		return s.leader != "" && r.serverAt(s.Primary) == c.component
	})
}

// replicates reports whether SHOW REPLICA STATUS has both threads running.
func replicates(ctx context.Context, c *component) bool {
	replica, err := c.db.Replica(ctx)
	return err == nil && replica != nil && replica.IO == "Yes" && replica.SQL == "Yes"
}

func isHealthyReplica(ctx context.Context, s status, c *component) bool {
	return replicates(ctx, c) && s.leader != "" &&
		!slices.ContainsFunc(s.Findings, func(f finding) bool { return f.server == c.index })
}

func expectReplica(ctx context.Context, r *run, c call) (undo, error) {
	return r.eventually(ctx, c.Name+" to replicate", func(s status) bool { return isHealthyReplica(ctx, s, c.component) })
}

// expectRejoin repeats the advised command, because Remora refuses it while it saves transactions.
func expectRejoin(ctx context.Context, r *run, c call) (undo, error) {
	return r.eventually(ctx, c.Name+" to rejoin", func(s status) bool {
		return !r.followFindings(ctx, s) && isHealthyReplica(ctx, s, c.component)
	})
}

// expectUnrouted reads runtime_mysql_servers of each proxy while the next steps run.
func expectUnrouted(ctx context.Context, r *run, c call) (undo, error) {
	old, err := r.oneServer(c.text)
	if err != nil {
		return nil, err
	}
	watching, cancel := context.WithCancel(ctx)
	r.background.Go(func() {
		defer cancel()
		for sleep(watching, 200*time.Millisecond) && !replicates(watching, old) {
		}
	})
	writers := fmt.Sprintf("SELECT COUNT(*) FROM runtime_mysql_servers WHERE hostgroup_id=10 AND port=%d "+
		"AND status IN ('ONLINE', 'SHUNNED')", old.db.Port)
	for _, p := range r.proxies {
		r.background.Go(func() {
			var rows int
			var err error
			for rows == 0 && err == nil && sleep(watching, 10*time.Millisecond) {
				err = p.Admin().QueryRowContext(watching, writers).Scan(&rows)
			}
			if rows > 0 || watching.Err() == nil {
				r.report(Violation{Expectation, "expect-unrouted " + c.text,
					fmt.Sprintf("%s has %s as a writer in %d rows (error: %v)", p.Name, old.Name, rows, err)})
			}
		})
	}
	return nil, nil
}

func expectSaved(ctx context.Context, r *run, _ call) (undo, error) {
	return nil, r.await(ctx, "a saved write", func() (bool, string) {
		saved := r.savedTransactions(ctx)
		rows, err := readRows(ctx, r.primary())
		return err == nil && slices.ContainsFunc(r.history().operations, func(o operation) bool {
			return o.kind == write && !rows[o.token] && hasToken(saved, o.token)
		}), fmt.Sprintf("%d bytes are saved (error: %v)", len(saved), err)
	})
}

func expectHealthy(ctx context.Context, r *run, _ call) (undo, error) {
	return r.eventually(ctx, "a healthy cluster", func(s status) bool {
		areUp := !slices.ContainsFunc(s.Servers, func(i instance) bool { return i.Reach != "up" })
		return s.leader != "" && len(s.Servers) == len(r.servers) && areUp && len(s.Findings) == 0
	})
}

func expectFinding(ctx context.Context, r *run, c call) (undo, error) {
	return r.eventually(ctx, "the finding "+c.text, func(s status) bool {
		return slices.ContainsFunc(s.Findings, func(f finding) bool {
			return (f.Code == c.text || f.Situation == c.text) && r.serverAt(f.Server) == c.component
		})
	})
}

func expectStatus(ctx context.Context, r *run, c call) (undo, error) {
	return r.eventually(ctx, "the text", func(s status) bool { return strings.Contains(s.text, c.text) })
}

// expectNext waits for a next step. If REMORA_SCREENS names a directory, it saves the status and
// the snapshot there, for the golden screens in cli/testdata/screens.
func expectNext(ctx context.Context, r *run, c call) (undo, error) {
	kind, name, _ := strings.Cut(c.text, " ")
	if _, err := r.eventually(ctx, "the next step", func(s status) bool {
		return len(s.Next.Actions) > 0 && string(s.Next.Actions[0].Kind) == kind
	}); err != nil {
		return nil, err
	}
	screen := r.cli(ctx, commandTimeout, "status").stdout
	r.note("%s", screen)
	lines := strings.Split(screen, "\n")
	isTooLong := func(line string) bool { // a long path is never cut
		return utf8.RuneCountInString(line) > 100 && len(strings.Fields(line)) > 1
	}
	if len(lines) > 24 || slices.ContainsFunc(lines, isTooLong) {
		return nil, errors.New("the screen does not fit 100 × 24")
	}
	dir := os.Getenv("REMORA_SCREENS")
	if dir == "" || name == "" {
		return nil, nil
	}
	s := r.sample(ctx)
	snapshot := "null"
	if s.leader != "" {
		snapshot = r.cli(ctx, commandTimeout, "cluster", "snapshot").stdout
	}
	var text bytes.Buffer
	if err := json.Compact(&text, fmt.Appendf(nil, `{"status": %s, "case": %s}`, s.text, snapshot)); err != nil {
		return nil, err
	}
	saved := strings.ReplaceAll(text.String(), r.lab.Dir(), "/var/lib") + "\n"
	return nil, os.WriteFile(filepath.Join(dir, filepath.Base(name)+".json"), []byte(saved), 0o600)
}

// expectSwitchover repeats a refused switchover, because a replica can lag on a busy machine.
func expectSwitchover(ctx context.Context, r *run, c call) (undo, error) {
	var out output
	_, err := r.eventually(ctx, "the switchover", func(status) bool {
		out = r.switchover(ctx, c.component)
		return out.code != exitRefused
	})
	r.sample(ctx)
	if out.code != 0 {
		return nil, errors.Join(err, errors.New(out.String()))
	}
	return nil, nil
}

func expectRefusal(ctx context.Context, r *run, c call) (undo, error) {
	if out := r.switchover(ctx, c.component); out.code != exitRefused || !strings.Contains(out.String(), c.text) {
		return nil, errors.New(out.String())
	}
	return nil, nil
}

func expectSameRows(ctx context.Context, r *run, c call) (undo, error) {
	defer r.end(ctx, r.beginEffect(idle))
	difference := ""
	if _, err := r.eventually(ctx, "equal rows", func(status) bool {
		difference = differ(ctx, r.primary(), c.component, true)
		return difference == ""
	}); err != nil {
		return nil, errors.New(difference)
	}
	return nil, nil
}

func expectNoLoss(ctx context.Context, r *run, _ call) (undo, error) {
	r.sample(ctx)
	h := r.history()
	rows, err := readRows(ctx, r.primary())
	if lost := h.lostRows(rows); err == nil && len(lost) > 0 {
		err = fmt.Errorf("%s lacks %d acknowledged rows", r.primary().Name, len(lost))
	}
	return nil, err
}

func expectNoRecovery(ctx context.Context, r *run, _ call) (undo, error) {
	var records []record
	_, err := r.ask(ctx, &records, "recovery", "list")
	for _, rec := range records {
		if kind := rec.Intent.Kind; kind == "failover" || kind == "switchover" {
			return nil, fmt.Errorf("the %s %s is recorded", kind, rec.Intent.ID)
		}
	}
	return nil, err
}

func expectNoErrors(_ context.Context, r *run, c call) (undo, error) {
	h := r.history()
	for _, o := range h.between(write, c.index, h.start, h.end) {
		if o.err != "" {
			return nil, fmt.Errorf("a write through proxy%d failed at %s: %s", c.index+1, h.clock(o.done), o.err)
		}
	}
	return nil, nil
}

// lead makes a node the leader. It repeats the command, because a node that has just had a fault is
// refused.
func lead(ctx context.Context, r *run, c call) (undo, error) {
	return r.eventually(ctx, c.Name+" to lead", func(s status) bool {
		if s.leader != c.Name {
			_, _ = command("fleet transfer-leader "+c.Name)(ctx, r, call{})
		}
		return s.leader == c.Name
	})
}
