package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

const (
	// roundLimit bounds one round with all that it waits for.
	roundLimit = 4 * time.Minute
	// warm is how long clients write before the first fault.
	warm = time.Second
	// pace is the time between two writes of a client. Sixteen clients send 400 writes a second,
	// which two cores can handle.
	pace = 40 * time.Millisecond
)

// stage is a fleet on which rounds are played.
type stage struct {
	*Run
	f     *fleet.Fleet
	loads []*lab.Load // all that ever wrote to it
}

// rounds plays a round N times on one fleet. A failed round is counted and reported, and the next
// one gets a new fleet. After many failures the measurement ends.
func (r *Run) rounds(ctx context.Context, opts fleet.Options,
	play func(ctx context.Context, s *stage, i int) error) error {
	failed := 0
	for next := 0; next < r.N; {
		err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
			s, err := r.start(ctx, l, opts)
			if err != nil {
				return err
			}
			for ; next < r.N; next++ {
				if err := s.round(ctx, next, play); err != nil {
					return err
				}
			}
			return s.verify(ctx)
		})
		if err == nil {
			continue
		}
		if ctx.Err() != nil {
			return err
		}
		if next++; failed >= max(2, r.N/10) {
			return fmt.Errorf("%d rounds failed, the last one: %w", failed+1, err)
		}
		failed++
		r.AddViolation("a round failed: %v", err)
		r.Progress("a round failed: %v", err)
	}
	return nil
}

// start starts a fleet with the settings of the tutorial, and waits until a failover is ready.
func (r *Run) start(ctx context.Context, l *lab.Lab, opts fleet.Options) (*stage, error) {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	opts.StandIn, opts.Unencrypted, opts.Binary = r.StandIn, r.Unencrypted, r.Binary
	opts.Topology.Server.Flavor = r.Flavor
	if r.Binary != "" && opts.Variables == nil { // 2909f6cf cannot set them in ProxySQL 3.0.14
		opts.Variables = map[string]string{"mysql-query_retries_on_failure": "0",
			"mysql-kill_backend_connection_when_disconnect": "false"}
	}
	f, err := fleet.Start(ctx, l, opts)
	if err != nil {
		return nil, err
	}
	version, err := f.DB.Primary().Row(ctx, "SELECT VERSION() AS v")
	if err != nil {
		return nil, err
	}
	r.Servers, r.Proxies = f.DB.Primary().Flavor().String()+" "+version["v"], f.ProxyKind()
	r.Progress("started: %s, proxies: %s", r.Servers, r.Proxies)
	want := model.ReadyWithoutLoss
	if r.acceptsLoss || !opts.Topology.Server.SemiSync {
		want = model.ReadyWithLoss
	}
	s := &stage{Run: r, f: f}
	return s, s.awaitReadiness(ctx, want)
}

func (s *stage) awaitReadiness(ctx context.Context, want model.ReadinessLevel) error {
	return lab.Eventually(ctx, "a failover is "+string(want), pace, func() (bool, string) {
		status, err := s.f.Status(ctx)
		if err != nil {
			return false, err.Error()
		}
		readiness := status.Clusters[0].Readiness
		return readiness.Level == want, readiness.Message
	})
}

func (s *stage) round(ctx context.Context, i int, play func(context.Context, *stage, int) error) error {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	if s.hasReads {
		defer s.read(ctx)()
	}
	if err := play(ctx, s, i); err != nil {
		return fmt.Errorf("round %d: %w", i+1, err)
	}
	return nil
}

// read keeps a query running on each server until stop is called.
func (s *stage) read(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, server := range s.f.DB.Servers {
		running.Go(func() {
			for wait(ctx, pace) == nil {
				_, _ = server.Row(ctx, "SELECT SLEEP(3) FROM lab.writes LIMIT 1") // its server may be killed
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

// clients starts writing clients, distributed over all proxies. They write only during a round.
// What follows, such as the return of a killed server, is not measured and needs no load.
func (s *stage) clients(ctx context.Context, writers int) (*lab.Load, error) {
	load, err := s.f.Load(ctx, lab.LoadOptions{Writers: writers, Pace: pace})
	if err != nil {
		return nil, err
	}
	s.loads = append(s.loads, load)
	return load, wait(ctx, warm)
}

// note keeps what the clients saw of a scenario.
func (s *stage) note(r fleet.Result, i int) {
	s.Count("writes acknowledged", r.Acked)
	s.Count("client errors", len(r.Failures))
	s.Progress("%d of %d: %s", i+1, s.N, r)
}

// verify compares all acknowledged writes with the rows on the primary.
func (s *stage) verify(ctx context.Context) error {
	primary, err := s.f.Primary(ctx)
	if err != nil {
		return err
	}
	lost := 0
	for _, load := range s.loads {
		v, err := load.Verify(ctx, primary.DB())
		if err != nil {
			return err
		}
		if lost += len(v.Lost); len(v.Lost) > 0 || v.Doubled > 0 {
			s.AddViolation("acknowledged writes were lost, or written twice: %s", v)
		}
	}
	s.Count("acknowledged writes lost", lost)
	return nil
}

func wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timer.C:
		return nil
	}
}
