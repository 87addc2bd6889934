package bench

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/hostile"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/scale"
)

// longTests run only if they are named.
func longTests() []Measurement {
	return []Measurement{
		{Name: "watch", About: "sidecars monitor a large fleet", Times: 1, IsOnce: true, Run: atScale(scale.MeasureIdle)},
		{Name: "growth", About: "the start and the cost of fleets with 1,000 and 3,000 servers", Times: 1, IsOnce: true,
			Run: growth},
		{Name: "rack", About: "many primaries die at once", Times: 1, IsOnce: true, Run: atScale(scale.KillPrimaries)},
		{Name: "stall", About: "all servers of a large fleet pause", Times: 1, IsOnce: true, Run: atScale(scale.StallAll)},
		{Name: "interfaces", About: "the CLI, both APIs, the metrics and the web UI with 30 and 300 clusters", Times: 1,
			IsOnce: true, Run: interfaces},
		{Name: "tables", About: "commands on servers with 1,000 and 10,000 tables", Times: 5, Run: manyTables},
		{Name: "agents", About: "switchovers with 3, 50 and 500 agents", Times: 10, Run: manyAgents},
		{Name: "large", About: "servers with 20,000 tables, 20,000 events and 2,000 sessions", Times: 1, Run: large},
		{Name: "hostile", About: "large tables in ProxySQL, and hostile traffic on every port", Times: 1, Run: attack},
		{Name: "applications", About: "client libraries work through switchovers and failovers", Times: 20, Run: runClients},
		{Name: "steady", About: "a round trip of 30 ms between all hosts, for 30 minutes", Times: 1, Run: steady},
	}
}

func atScale(measure func(context.Context, *lab.Lab, scale.Options) (*scale.Report, error)) func(context.Context,
	*Run) error {
	return func(ctx context.Context, r *Run) error {
		opts := r.opts.Scale
		opts.Out, opts.StandIn, opts.For = r.opts.Out, r.StandIn, r.opts.For
		for round := range r.N {
			if err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
				report, err := measure(ctx, l, opts)
				if err == nil {
					r.addScale(report, round == 0)
				}
				return err
			}); err != nil {
				return err
			}
		}
		return nil
	}
}

func interfaces(ctx context.Context, r *Run) error {
	most := cmp.Or(r.opts.Scale.Clusters, 300)
	r.opts.Scale.Sidecars, r.opts.Scale.Policy = 3, "anti_flap: 0s"
	for _, clusters := range []int{most / 10, most} {
		r.opts.Scale.Clusters = clusters
		if err := atScale(scale.TimeInterfaces)(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// growth watches two fleets with three sidecars, and three servers in each cluster.
func growth(ctx context.Context, r *Run) error {
	r.opts.Scale.Sidecars, r.opts.Scale.Kills, r.opts.For = 3, 2, 10*time.Second
	for _, clusters := range []int{333, 1000} {
		r.opts.Scale.Clusters, r.opts.Scale.Servers = clusters, 3*clusters
		r.size = fmt.Sprintf(", %d clusters", clusters)
		if err := atScale(scale.MeasureIdle)(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) addScale(report *scale.Report, isFirst bool) {
	for _, f := range report.Figures {
		r.Add(f.Name+r.size, f.Unit, f.Value)
	}
	for _, text := range report.Unknown {
		r.Note("no endpoint understood: %s", text)
	}
	if !isFirst {
		return
	}
	r.Proxies = report.Proxies
	r.Note("%d servers in %d clusters, %d sidecars", report.Servers, report.Clusters, report.Sidecars)
	for _, name := range slices.Sorted(maps.Keys(report.Limits)) {
		r.SetLimit(name+r.size, 0, report.Limits[name])
	}
}

// duration returns how long a long test lasts.
func (r *Run) duration() time.Duration {
	if r.opts.For > 0 {
		return r.opts.For
	}
	return 10 * time.Minute
}

func attack(ctx context.Context, r *Run) error {
	if err := fillProxyTables(ctx, r); err != nil {
		return err
	}
	return r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		f, err := fleet.Start(ctx, l, fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{Flavor: r.Flavor}}})
		if err != nil {
			return err
		}
		load, err := l.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 16, Pace: 10 * time.Millisecond})
		if err != nil {
			return err
		}
		report, err := hostile.Run(ctx, f, load, hostile.Options{T: r.duration(), Connections: 10_000, Forge: true})
		if err != nil {
			return err
		}
		for _, u := range report.Sidecars {
			r.Add("additional memory of a sidecar", "MB", float64(u.Highest-u.Before)/(1<<20))
			r.Count("lost leases", u.LostLeases)
		}
		r.Count("acknowledged writes", report.Acked)
		r.Count("client errors", len(report.Failures))
		if !report.Passed() {
			r.AddViolation("the traffic disturbed the fleet:\n%s", report)
		}
		return nil
	})
}

// runClients runs the client libraries with Remora, and then with orchestrator if it is given.
// Kills and switchovers get their own servers, because a server that is rebuilt after a kill must
// apply all earlier transactions.
func runClients(ctx context.Context, r *Run) error {
	kills, switchovers := r.opts.Applications, r.opts.Applications
	kills.Switchovers, switchovers.Switchovers, switchovers.Kills = 0, r.N, 0
	if kills.Kills > 0 {
		if err := playClients(ctx, r, kills); err != nil {
			return err
		}
	}
	return playClients(ctx, r, switchovers)
}

func playClients(ctx context.Context, r *Run, opts applications.Options) error {
	servers := lab.Spec{Server: lab.ServerOptions{Flavor: r.Flavor, SemiSync: true, Appliers: 8}}
	play := func(ctx context.Context, l *lab.Lab, tool string, m applications.Manager) error {
		reports, err := applications.Run(ctx, l, m, opts)
		for _, report := range reports {
			r.Note("%s: %s", tool, report)
			for _, row := range report.Rows {
				if name := tool + ", " + report.What; row.Missing == "" {
					r.AddTime(name+": longest write of a client", row.Longest)
					r.Count("errors ("+name+")", row.Errors)
					r.Count("lost writes ("+name+")", row.Lost)
				}
			}
		}
		return err
	}
	err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		f, err := fleet.Start(ctx, l, fleet.Options{Policy: "anti_flap: 0s", IsStateless: opts.IsStateless,
			Topology: servers})
		if err != nil {
			return err
		}
		r.Proxies = f.ProxyKind()
		return play(ctx, l, "Remora", applications.Remora{Fleet: f, Wait: r.opts.Wait})
	})
	if err != nil || r.opts.Orchestrator == "" {
		return err
	}
	servers.Server.SemiSync = false
	return r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		m, err := applications.StartOrchestrator(ctx, l, applications.PeerOptions{Program: r.opts.Orchestrator, Servers: servers})
		if err != nil {
			return err
		}
		return play(ctx, l, "orchestrator without semi-sync", m)
	})
}
