package explore

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/test/lab"
)

// tool prepares a program that logs in to a server as root.
func tool(ctx context.Context, c *component, program string, args ...string) *exec.Cmd {
	login := []string{"--host=" + c.db.Host, "--port=" + strconv.Itoa(c.db.Port), "--user=" + lab.RootUser.Name,
		"--password=" + lab.RootUser.Password}
	return exec.CommandContext(ctx, program, append(login, args...)...)
}

func (r *run) runTool(cmd *exec.Cmd) error {
	if out, err := r.toolHost.Output(cmd); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd.Args[0], err, out[max(0, len(out)-500):])
	}
	return nil
}

func dump(ctx context.Context, r *run, c call) (undo, error) {
	// The condition makes it last for seconds, as the dump of a large table does.
	return nil, r.runTool(tool(ctx, c.component, "mariadb-dump", "--single-transaction", "--result-file="+os.DevNull,
		"--where=SLEEP(0.01)=0 LIMIT 800", "lab", "writes"))
}

func onlineSchemaChange(ctx context.Context, r *run, _ call) (undo, error) {
	return nil, r.runTool(tool(ctx, r.primary(), "pt-online-schema-change", "--execute", "--no-version-check",
		"--recursion-method=none", "--chunk-size=50", "--sleep=0.2", "--alter=ADD COLUMN online INT",
		fmt.Sprintf("D=lab,t=writes,P=%d", r.primary().db.Port)))
}

func tableChecksum(ctx context.Context, r *run, _ call) (undo, error) {
	return nil, r.runTool(tool(ctx, r.primary(), "pt-table-checksum", "--no-version-check", "--recursion-method=none",
		"--no-check-binlog-format", "--databases=lab", "--tables=writes", "--chunk-size=50"))
}

// heartbeatProgram writes to lab.heartbeat, which a policy can read with heartbeat.lag_query.
func heartbeatProgram(ctx context.Context, r *run, _ call) (undo, error) {
	running, cancel := context.WithCancel(ctx)
	cmd := tool(running, r.primary(), "pt-heartbeat", "--update", "--utc", "--create-table", "--no-version-check",
		"--database=lab", "--interval=0.5")
	r.background.Go(func() { r.note("the heartbeat program has ended: %v", r.runTool(cmd)) })
	return func(context.Context) error { cancel(); return nil }, nil
}

// slowAlter copies a table of its own. An index on an expression is slow on every server.
func slowAlter(ctx context.Context, r *run, _ call) (undo, error) {
	return nil, r.primary().db.Exec(ctx, "CREATE TABLE lab.slow (id INT PRIMARY KEY)",
		"INSERT INTO lab.slow WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) SELECT i FROM n",
		"ALTER TABLE lab.slow ADD COLUMN h CHAR(128) AS (SHA2(REPEAT(id, 3000000), 512)) STORED")
}

func hotRows(ctx context.Context, r *run, _ call) (undo, error) {
	const sessions = 8
	primary := r.primary()
	err := execute(ctx, primary, "CREATE TABLE lab.hot (id INT PRIMARY KEY, n INT)", "INSERT INTO lab.hot VALUES (0, 0), (1, 0)")
	if err != nil {
		return nil, err
	}
	db, err := primary.host.Connect(primary.db.Addr, lab.RootUser)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(sessions)
	db.SetMaxIdleConns(sessions)
	running, cancel := context.WithCancel(ctx)
	for n := range sessions {
		r.background.Go(func() {
			for sleep(running, 20*time.Millisecond) {
				_, _ = db.ExecContext(ctx, fmt.Sprintf("UPDATE lab.hot SET n = n + 1 WHERE id = %d", n%2)) // only a load
			}
		})
	}
	return func(context.Context) error { cancel(); return db.Close() }, nil
}

// endsWork are the actions that would end routine work. A replica that a backup has stopped may be
// started, because that advice says "unless it was stopped on purpose".
var endsWork = []advice.Kind{advice.KillSession, advice.KillStatement, advice.Failover, advice.Switchover, advice.Clone,
	advice.ForceClone, advice.Revert, advice.RestartProxy}

// expectCalm reads the status several times a second. At its end, it judges these answers.
func expectCalm(ctx context.Context, r *run, _ call) (undo, error) {
	began := time.Now()
	watching, cancel := context.WithCancel(ctx)
	r.background.Go(func() {
		for sleep(watching, 150*time.Millisecond) {
			r.sample(ctx)
		}
	})
	return func(context.Context) error {
		cancel()
		r.report(r.history().checkCalm(began)...)
		return nil
	}, nil
}

// checkCalm judges the samples since a time, during which no step damaged anything.
func (h *history) checkCalm(since time.Time) (list []Violation) {
	var answers []string // without repetitions, since the last change of the steps
	previous := since
	for _, s := range h.samples {
		if s.at.Before(since) || s.leader == "" {
			continue
		}
		if h.haveStepsChanged(previous, s.at) {
			answers = nil
		}
		previous = s.at
		answer := fmt.Sprint("writes: ", s.Writes.Possible, ", readiness: ", s.Readiness.Level, ", problem: ", s.Next.Code)
		answers = slices.Compact(append(answers, answer))
		if n := len(answers); n >= 4 && answers[n-1] == answers[n-3] && answers[n-2] == answers[n-4] {
			list = append(list, Violation{Truth, "alternates", fmt.Sprintf("at %s: %q", h.clock(s.at), answers[n-2:])})
		}
		if h.isDurable && s.Readiness.Level == "ready_with_loss" {
			list = append(list, Violation{Truth, "false warning", fmt.Sprintf("at %s, a failover may lose data", h.clock(s.at))})
		}
		if first, ok := advice.ForOperator(s.Next.Actions); ok && slices.Contains(endsWork, first.Kind) {
			list = append(list, Violation{Truth, "ends work", fmt.Sprintf("at %s: %s", h.clock(s.at), first.Line())})
		}
	}
	return list
}

func (h *history) haveStepsChanged(from, to time.Time) bool {
	isBetween := func(t time.Time) bool { return t.After(from) && !t.After(to) }
	return slices.ContainsFunc(h.episodes, func(e episode) bool { return isBetween(e.begin) || isBetween(e.end) })
}
