package bench

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// largeTables fill the tables of a ProxySQL whose size an application controls. A function returns
// when its table is large. Statements that must keep running belong to running.
var largeTables = []struct {
	name string
	fill func(ctx context.Context, p *lab.Proxy, app *sql.DB, running *sync.WaitGroup) error
}{
	{"300,000 digests", func(ctx context.Context, p *lab.Proxy, _ *sql.DB, _ *sync.WaitGroup) error {
		return p.Exec(ctx, "PROXYSQLTEST 1 300")
	}},
	{"60,000 errors", func(ctx context.Context, _ *lab.Proxy, app *sql.DB, _ *sync.WaitGroup) error {
		for n := 5000; n < 65_000 && ctx.Err() == nil; n++ {
			_, _ = app.ExecContext(ctx, fmt.Sprintf("SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = %d", n))
		}
		return ctx.Err()
	}},
	{"40 statements of 8 MB", func(ctx context.Context, p *lab.Proxy, app *sql.DB, running *sync.WaitGroup) error {
		const sessions = 40
		text := "SELECT /* hostgroup=20 */ SLEEP(600), LENGTH('" + strings.Repeat("x", 8<<20) + "')"
		for range sessions {
			running.Go(func() { _, _ = app.ExecContext(ctx, text) })
		}
		return lab.Eventually(ctx, "the statements run", 100*time.Millisecond, func() (bool, string) {
			var n int
			err := p.Admin().QueryRowContext(ctx, "SELECT SUM(ConnUsed) FROM stats_mysql_connection_pool").Scan(&n)
			return n >= sessions, fmt.Sprint(n, err)
		})
	}},
}

// fillProxyTables measures the readiness and a failover beside each large table.
func fillProxyTables(ctx context.Context, r *Run) error {
	if path, _, err := lab.ProxySQL(ctx); path == "" || r.StandIn {
		r.Note("large tables of ProxySQL were not measured: that needs the real one")
		return err
	}
	for _, table := range largeTables {
		err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
			s, err := r.start(ctx, l, fleet.Options{Nodes: 1, Binary: r.Binary, Unencrypted: true,
				Topology: lab.Spec{Server: lab.ServerOptions{Flavor: r.Flavor, SemiSync: true}}})
			if err != nil {
				return err
			}
			app, err := sql.Open("mysql", s.f.Proxies[0].DSN(lab.AppUser, "lab"))
			if err != nil {
				return err
			}
			defer app.Close()
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			if err := table.fill(ctx, s.f.Proxies[0], app, &running); err != nil {
				return err
			}
			return measureBeside(ctx, s, table.name)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", table.name, err)
		}
	}
	return nil
}

// measureBeside restarts the sidecar, runs the doctor, and kills the primary.
func measureBeside(ctx context.Context, s *stage, name string) error {
	sidecar := s.f.Sidecars[0]
	if err := errors.Join(sidecar.Kill(), sidecar.Start(ctx), s.f.Converged(ctx)); err != nil {
		return err
	}
	load, err := s.clients(ctx, 3)
	if err != nil {
		return err
	}
	defer load.Stop()
	if _, err := s.f.Client(0).Examine(ctx, ""); err != nil {
		return err
	}
	unready := 0
	for range 50 {
		if err := wait(ctx, 100*time.Millisecond); err != nil {
			return err
		}
		if !s.f.IsReady(ctx, 0) {
			unready++
		}
	}
	res, err := s.f.ApplyFault(ctx, load, "failover", (*lab.Server).Kill, nil)
	if err != nil {
		return err
	}
	s.Add(name+": failed checks of /health/ready", "of 50", float64(unready))
	s.Add(name+": writes are back after", "ms", float64(res.WritableAfter.Milliseconds()))
	if unready > 0 {
		s.AddViolation("with %s, the proxy was not ready", name)
	}
	load.Stop()
	return s.verify(ctx)
}
