package bench

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// withDelay has the measurements in which each node and each server has its own host.
func withDelay() (list []Measurement) {
	for _, roundTrip := range []time.Duration{30 * time.Millisecond, farRoundTrip} {
		about := fmt.Sprintf(", with a round trip of %v between all hosts", roundTrip)
		if roundTrip == farRoundTrip {
			about += ", TLS and running reads"
		}
		for _, kind := range distantKinds {
			list = append(list, Measurement{Name: fmt.Sprint(kind.name, "-", roundTrip), About: kind.about + about, Times: 10,
				Run: func(ctx context.Context, r *Run) error { return r.rounds(ctx, r.distant(roundTrip), kind.round) }})
		}
	}
	for _, kind := range distantKinds {
		list = append(list, Measurement{Name: kind.name + "-round-trips", Times: 5,
			About: kind.about + ": sequential round trips, from the medians at 10 ms and 50 ms",
			Run:   func(ctx context.Context, r *Run) error { return r.countRoundTrips(ctx, kind.round, kind.limit) }})
	}
	return list
}

// fewWriters leave the processor idle, so that only the network differs between two runs.
const fewWriters = 6

var distantKinds = []struct {
	name, about string
	limit       float64 // of the round trips with MariaDB, semi-sync and no TLS
	round       func(context.Context, *stage, int) error
}{
	{"kill", "SIGKILL to the primary", 30, blow{writers: fewWriters, strike: sigkill}.round},
	{"switchover", "a planned change", 16, switchoverOf(fewWriters)},
}

// farRoundTrip is that between continents. It needs the settings of docs/operate/configure.md.
const farRoundTrip = 100 * time.Millisecond

// distant returns a fleet with a round trip between all hosts.
func (r *Run) distant(roundTrip time.Duration) fleet.Options {
	opts := measured()
	opts.Hosts, opts.RoundTrip = true, roundTrip
	opts.Topology.Server.SemiSync = !r.opts.Async
	if roundTrip == farRoundTrip || r.opts.TLS {
		opts.ServerTLS = true
	}
	r.hasReads = roundTrip == farRoundTrip
	if r.hasReads {
		opts.Policy += "\ndetection: {timeout: 1s, max_age: 2s}"
		opts.DefaultTimeouts = true
		opts.Config, opts.LeaseTTL = "raft: {election_timeout: 1s}\n", 3*time.Second
	}
	return opts
}

// countRoundTrips plays the rounds with two delays. The difference of each median, divided by that
// of the delays, is a number of round trips.
func (r *Run) countRoundTrips(ctx context.Context, round func(context.Context, *stage, int) error,
	limit float64) error {
	const near, far = 10 * time.Millisecond, 50 * time.Millisecond
	var figures [2][]*Figure
	for n, roundTrip := range []time.Duration{near, far} {
		part := *r
		part.Result = &Result{Name: fmt.Sprint(r.Name, " at ", roundTrip)}
		err := part.rounds(ctx, part.distant(roundTrip), round)
		r.Servers, r.Proxies, r.Broken = part.Servers, part.Proxies, append(r.Broken, part.Broken...)
		r.Recoveries = append(r.Recoveries, part.Recoveries...)
		if err != nil || len(part.Figures) == 0 {
			return err
		}
		figures[n] = append(part.Figures[:1:1], part.Phases...)
	}
	for n, slow := range figures[1] {
		count := (summarise(slow.Values).Median - summarise(figures[0][n].Values).Median) / ms(far-near)
		if n > 0 {
			add(&r.Phases, slow.Name, "", count)
			continue
		}
		r.Add("round trips", "", count)
		for k, roundTrip := range []time.Duration{near, far} {
			figures[k][0].Name += fmt.Sprint(" at ", roundTrip)
			r.Figures = append(r.Figures, figures[k][0])
		}
	}
	if r.Flavor != lab.MySQL && !r.opts.Async && !r.opts.TLS {
		r.SetLimit("round trips", limit, 0)
	}
	return nil
}

// steady checks that a slow network alone causes no failover and no lost lease.
func steady(ctx context.Context, r *Run) error {
	opts := measured()
	opts.Hosts, opts.RoundTrip = true, 30*time.Millisecond
	return r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		s, err := r.start(ctx, l, opts)
		if err != nil {
			return err
		}
		load, err := s.clients(ctx, 6)
		if err != nil {
			return err
		}
		began, lost, held := time.Now(), 0, []bool{true, true, true}
		for time.Since(began) < cmp.Or(r.opts.For, 30*time.Minute) {
			for i, before := range held {
				held[i] = s.f.LeaseHolds(i)
				if before && !held[i] {
					lost++
				}
			}
			if err := wait(ctx, 20*time.Millisecond); err != nil {
				return err
			}
		}
		seen := load.Window(began, time.Now())
		load.Stop()
		recoveries, err := s.f.Recoveries(ctx)
		r.AddTime(longestPause, seen.LongestGap())
		r.Count("writes acknowledged", seen.Acked)
		r.Count("client errors", len(seen.Failures))
		r.Count("recoveries", len(recoveries))
		r.Count("lost leases", lost)
		if lost+len(recoveries)+len(seen.Failures) > 0 {
			r.AddViolation("the delay disturbed the fleet")
		}
		return cmp.Or(err, s.verify(ctx))
	})
}
