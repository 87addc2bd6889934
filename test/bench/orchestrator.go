package bench

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// withOrchestrator gives Remora and orchestrator the same clients and the same events. Both use
// semi-sync. orchestrator runs as one node, polls each second, and changes the
// proxies with hooks.
func withOrchestrator(ctx context.Context, r *Run, roundTrip time.Duration) error {
	program := r.orchestrator()
	if program == "" || r.Flavor == lab.MySQL {
		r.Note("not measured: it needs MariaDB, and orchestrator on PATH or in ORCHESTRATOR_BIN")
		return nil
	}
	servers := lab.Spec{Server: lab.ServerOptions{Flavor: r.Flavor, SemiSync: true, DropUnacked: true, Appliers: 16,
		ExtraArgs: busy}}
	err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		s, err := r.start(ctx, l, fleet.Options{Topology: servers, Policy: "anti_flap: 0s", Binary: r.Binary,
			Hosts: roundTrip > 0, RoundTrip: roundTrip})
		if err != nil {
			return err
		}
		return measureManager(ctx, r, l, "Remora", applications.Remora{Fleet: s.f}, s.f.Nodes)
	})
	return cmp.Or(err, r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		m, err := applications.StartOrchestrator(ctx, l, program, servers, roundTrip)
		if err != nil {
			return err
		}
		return measureManager(ctx, r, l, "orchestrator", m, m.Nodes)
	}))
}

func measureManager(ctx context.Context, r *Run, l *lab.Lab, tool string, m applications.Manager,
	nodes []*lab.Host) error {
	load, err := l.Load(ctx, lab.LoadOptions{Writers: 9, Pace: pace, Hosts: nodes,
		Addrs: xslices.Map(m.Proxies(), func(p *lab.Proxy) string { return p.ClientAddr })})
	if err != nil {
		return err
	}
	for i := range 2 * r.N {
		name, play := tool+", switchover", m.Switchover
		if i >= r.N {
			name, play = tool+", kill", func(ctx context.Context) error { return m.Kill(ctx, load) }
		}
		if err := cmp.Or(m.CaughtUp(ctx), wait(ctx, 3*warm)); err != nil {
			return err
		}
		began := time.Now()
		if err := play(ctx); err != nil {
			return err
		}
		bounded, cancel := context.WithTimeout(ctx, roundLimit)
		_, err := load.AwaitWrites(bounded, time.Now())
		if cancel(); err != nil {
			return err
		}
		seen := load.Window(began, time.Now())
		r.AddTime(name+": time without writes", seen.Outage.To.Sub(seen.Outage.From))
		r.Count(name+": client errors", len(seen.Failures))
	}
	return nil
}

// orchestrator returns the program for a comparison; empty if there is none.
func (r *Run) orchestrator() string {
	program, _ := exec.LookPath(cmp.Or(r.opts.Orchestrator, os.Getenv("ORCHESTRATOR_BIN"), "orchestrator"))
	return program
}
