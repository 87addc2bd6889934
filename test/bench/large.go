package bench

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

const (
	// mostSessions is how many sessions three sidecars may have on one server.
	mostSessions = 24
	// largeQuiet is how long the status is checked before the first change.
	largeQuiet = 15 * time.Second
	largeLimit = 30 * time.Minute
	largePoll  = 250 * time.Millisecond
)

// large plays a switchover and a failover on empty servers, and then on large ones.
func large(ctx context.Context, r *Run) error {
	for _, size := range []serverSize{
		{name: "empty"},
		{name: "large", tables: 20_000, events: 20_000, sessions: 2000, logs: 1000, statements: 5},
	} {
		if err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error { return size.run(ctx, r, l) }); err != nil {
			return fmt.Errorf("%s servers: %w", size.name, err)
		}
	}
	return nil
}

func (x serverSize) run(ctx context.Context, r *Run, l *lab.Lab) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(ctx, largeLimit)
	defer cancel()
	f, err := fleet.Start(ctx, l, fleet.Options{StandIn: r.StandIn, Binary: r.Binary, Policy: "anti_flap: 0s",
		Topology: lab.Spec{Server: lab.ServerOptions{Flavor: r.Flavor, SemiSync: true, MaxConnections: 3000,
			ExtraArgs: []string{"--innodb-buffer-pool-size=512M", "--innodb-file-per-table=0", "--event-scheduler=ON"}}},
		Prepare: func(ctx context.Context, db *lab.Topology) error { return x.build(ctx, r, db) }})
	if err != nil {
		return err
	}
	r.Servers, r.Proxies = f.DB.Primary().Flavor().String(), f.ProxyKind()
	highest := make([]int, len(f.DB.Servers))
	for n, server := range f.DB.Servers {
		if err := x.connect(ctx, server, &running); err != nil {
			return err
		}
		running.Go(func() {
			for wait(ctx, largePoll) == nil {
				highest[n] = max(highest[n], remoraSessions(ctx, server))
			}
		})
	}
	err = x.play(ctx, &stage{Run: r, f: f})
	cancel()
	running.Wait()
	figure := x.name + ": most sessions of Remora on a server"
	r.Add(figure, "sessions", float64(slices.Max(highest)))
	r.SetLimit(figure, 0, mostSessions)
	return err
}

func (x serverSize) play(ctx context.Context, s *stage) error {
	load, err := s.clients(ctx, 3)
	if err != nil {
		return err
	}
	defer load.Stop()
	if err := x.checkStatus(ctx, s); err != nil {
		return err
	}
	res, err := s.f.Switchover(ctx, load, 0, "")
	if err != nil {
		return err
	}
	if err := x.afterChange(ctx, s, res, res.Pause()); err != nil {
		return err
	}
	if res, err = s.f.ApplyFault(ctx, load, "failover", (*lab.Server).Kill, nil); err != nil {
		return err
	}
	if err := x.afterChange(ctx, s, res, res.WritableAfter); err != nil {
		return err
	}
	load.Stop()
	return s.verify(ctx)
}

// checkStatus compares the status with healthy servers.
func (x serverSize) checkStatus(ctx context.Context, s *stage) error {
	for began := time.Now(); time.Since(began) < largeQuiet; {
		status, err := s.f.Status(ctx)
		if err := errors.Join(err, wait(ctx, largePoll)); err != nil {
			return err
		}
		c := status.Clusters[0]
		if c.Writes.Possible == "unknown" { // this is not false, but silence must show
			s.Count(x.name+": statuses that say unknown", 1)
			continue
		}
		isTrue := c.Writes.Possible.IsNormal() && string(c.Primary) == s.f.DB.Primary().Addr
		for _, i := range c.Servers {
			isTrue = isTrue && i.Reach == "up"
		}
		if s.Count(x.name+": statuses checked", 1); !isTrue {
			s.AddViolation("the %s servers work, but the status says: %s", x.name, c.Message)
		}
	}
	return nil
}

// afterChange records a change of the primary, and waits until the events have followed it.
func (x serverSize) afterChange(ctx context.Context, s *stage, res fleet.Result, outage time.Duration) error {
	name, began := x.name+", "+res.Scenario, time.Now()
	s.note(res, 0)
	s.AddTime(name+": without writes", outage)
	s.Note("%s: the load of the machine was %v", name, loadAverage())
	for _, step := range res.Recovery.Steps {
		s.Progress("%s took %s %s", step.Step, step.Took, step.Error)
	}
	err := lab.Eventually(ctx, "the events run on the primary only", 2*time.Second, func() (bool, string) {
		left := x.eventsLeft(ctx, s.f, res.To)
		return left == "", left
	})
	s.Add(name+": until the events have followed", "s", time.Since(began).Seconds())
	return err
}

// eventsLeft is empty if the servers and the status agree that all events have followed.
func (x serverSize) eventsLeft(ctx context.Context, f *fleet.Fleet, primary *lab.Server) string {
	status, err := f.Status(ctx)
	if err != nil {
		return err.Error()
	}
	if slices.ContainsFunc(status.Clusters[0].Findings, func(x model.Finding) bool { return x.Code == "EventsLeft" }) {
		return fmt.Sprint(status.Clusters[0].Findings)
	}
	for _, server := range f.DB.Servers {
		want := 0
		if server == primary {
			want = x.events
		}
		row, err := server.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'")
		if server.Running() && row["n"] != strconv.Itoa(want) {
			return fmt.Sprintf("%s has %s enabled events (%v)", server.Name, row["n"], err)
		}
	}
	return ""
}

// remoraSessions counts the sessions of Remora's account; 0 on a dead server.
func remoraSessions(ctx context.Context, s *lab.Server) (count int) {
	rows, err := s.DB().QueryContext(ctx, "SHOW PROCESSLIST")
	if err != nil {
		return 0
	}
	defer func() { _ = rows.Close() }()
	columns, _ := rows.Columns() // the rows are open
	var user string
	values := slices.Repeat([]any{new(sql.NullString)}, len(columns))
	for rows.Next() {
		values[1] = &user
		if rows.Scan(values...) == nil && user == lab.RemoraUser.Name {
			count++
		}
	}
	if rows.Err() != nil {
		return 0
	}
	return count
}
