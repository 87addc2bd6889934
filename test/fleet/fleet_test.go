package fleet_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// start makes a fleet with writing clients; deadlines are generous, for the
// machine may be busy.
func start(t *testing.T, opts fleet.Options, load lab.LoadOptions) (context.Context, *fleet.Fleet, *lab.Load) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	l := newLab(t, lab.Options{Logf: t.Logf})
	// On a crowded machine replicas lag by seconds, and a switchover to one would be refused
	// or rolled back, as it should.
	opts.Policy = "switchover: {max_lag: 1m}\n" + opts.Policy
	f, err := fleet.Start(ctx, l, opts)
	must(t, err)
	t.Logf("lab: proxies: %s", f.ProxyKind())
	if opts.Topology.Server.SemiSync {
		awaitUptime(t, ctx, f)
	}
	load.Addrs = f.ClientAddrs()
	ld, err := l.Load(ctx, load)
	must(t, err)
	return ctx, f, ld
}

// forSwitchover limits a load to 30 writes per second on MySQL. On a busy host, a MySQL replica
// applies hardly more. Its lag would grow until Remora rightly rolls every switchover back.
func forSwitchover(load lab.LoadOptions) lab.LoadOptions {
	if lab.DefaultFlavor() == lab.MySQL {
		load.Pace = max(load.Pace, time.Duration(load.Writers)*time.Second/30)
	}
	return load
}

// awaitUptime waits until all servers have run for 5 s. They report their uptime in whole seconds.
// If the primary dies earlier, Remora cannot exclude that a replica restarted after its last
// reading, and refuses the failover.
func awaitUptime(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	for _, s := range f.DB.Servers {
		eventually(t, ctx, s.Name+" has run for 5 s", func() (bool, string) {
			var name string
			var seconds int
			err := s.DB().QueryRowContext(ctx, "SHOW GLOBAL STATUS LIKE 'Uptime'").Scan(&name, &seconds)
			return err == nil && seconds >= 5, fmt.Sprint(seconds, err)
		})
	}
}

// nothingLost checks every acknowledged write against the primary.
func nothingLost(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	t.Helper()
	load.Stop()
	p, err := f.Primary(ctx)
	must(t, err)
	v, err := load.Verify(ctx, p.DB())
	must(t, err)
	t.Log("lab:", v)
	if len(v.Lost) > 0 || v.Doubled > 0 || v.Acked == 0 {
		t.Errorf("acknowledged writes were lost or doubled: %s", v)
	}
}

// TestTheMainJob runs on real servers: a switchover without an error, a killed primary without a
// lost write, the rejoin of the old primary, and a failover after the death of the leader.
func TestTheMainJob(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, fleet.Options{
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true}}, Policy: "anti_flap: 0s"},
		forSwitchover(lab.LoadOptions{Writers: 6, Pace: 5 * time.Millisecond}))

	r, err := f.Switchover(ctx, load, 1, "")
	must(t, err)
	t.Log(r)
	for _, e := range r.Failures {
		t.Errorf("a client saw the switchover: %s", e)
	}

	r, err = f.ApplyFault(ctx, load, "kill", func(p *lab.Server) error { return p.Kill() }, nil)
	must(t, err)
	t.Log(r)
	if r.To == r.From {
		t.Errorf("%s was killed and is still the primary", r.From.Name)
	}

	took, err := f.ReturnServer(ctx, r.From)
	must(t, err)
	t.Logf("%s replicates again %s after its start", r.From.Name, took.Round(time.Millisecond))

	awaitUptime(t, ctx, f)
	leader, err := f.Leader(ctx)
	must(t, err)
	must(t, leader.Kill())
	leads(t, ctx, f, leader)
	must(t, f.Converged(ctx))
	r, err = f.ApplyFault(ctx, load, "kill after the leader", (*lab.Server).Kill,
		func() error { return leader.Start(ctx) })
	must(t, err)
	t.Log(r)
	routed(t, ctx, f, r.To.Addr)
	nothingLost(t, ctx, f, load)
}
