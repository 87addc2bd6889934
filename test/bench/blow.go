package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

const (
	writesBack   = "writes back"
	longestPause = "longest pause of a client"
)

// blow is a failure of the primary, possibly with additional faults.
type blow struct {
	// median and worst are the limits for the time until writes succeed again, in milliseconds.
	median, worst float64
	writers       int
	acceptsLoss   bool                                                         // its policy lets a failover lose transactions
	fleet         func(*fleet.Options)                                         // may be nil
	prepare       func(context.Context, *stage) (undo func() error, err error) // before the fault; may be nil
	// strike injects the fault. The function that it returns runs when writes succeed again.
	strike func(ctx context.Context, f *fleet.Fleet, primary *lab.Server, round int) (repair func() error, err error)
}

// busy contains options for servers that work for minutes, unlike the lab's others. With the
// smallest redo log they would stop to write their pages. Each flavor ignores the options of the
// other one. The default depth of the LRU scan exceeds the lab's buffer pool: MariaDB would then
// evict all pages continuously, and statements would wait for seconds.
var busy = []string{"--loose-innodb-log-file-size=128M", "--loose-innodb-redo-log-capacity=128M",
	"--innodb-lru-scan-depth=100"}

// measured is the fleet of all measurements. The primary commits concurrent transactions in one
// group, with one sync of the disk. A replica with few threads makes smaller groups and falls
// behind. A failover would then measure that lag, because it waits until the target has applied
// everything.
func measured() fleet.Options {
	return fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true, Appliers: 16,
		ExtraArgs: busy}}, Policy: "anti_flap: 0s"}
}

func nothing() error { return nil }

func sigkill(_ context.Context, _ *fleet.Fleet, p *lab.Server, _ int) (func() error, error) {
	return nothing, p.Kill()
}

// delayReplicas lets each commit of the replicas wait as on a slow disk, so that they fall behind.
func delayReplicas(ctx context.Context, s *stage) (undo func() error, err error) {
	primary, err := s.f.Primary(ctx)
	if err != nil {
		return nil, err
	}
	set := func(delay time.Duration) (err error) {
		statement := "SET GLOBAL binlog_commit_wait_count=1000, binlog_commit_wait_usec=%d"
		if primary.Flavor() == lab.MySQL {
			statement = "SET GLOBAL binlog_group_commit_sync_delay=%d"
		}
		for _, server := range s.f.DB.Servers {
			if server != primary {
				err = errors.Join(err, server.Exec(ctx, fmt.Sprintf(statement, delay.Microseconds())))
			}
		}
		return err
	}
	const stall, slowDisk = 500 * time.Millisecond, 2 * time.Millisecond
	return func() error { return set(0) }, cmp.Or(set(stall), wait(ctx, stall), set(slowDisk))
}

func blows() []Measurement {
	crash := blow{median: 400, worst: 1200, writers: 16, strike: sigkill}
	// A frozen server is killed before it returns. Otherwise it would have transactions that no
	// replica acknowledged, and Remora would rightly not accept it as a replica.
	hang := blow{median: 1800, writers: 16,
		strike: func(_ context.Context, _ *fleet.Fleet, p *lab.Server, _ int) (func() error, error) {
			return p.Kill, p.Freeze()
		}}
	leader := blow{median: 5000, writers: 16,
		strike: func(ctx context.Context, f *fleet.Fleet, p *lab.Server, _ int) (func() error, error) {
			dead, err := f.Leader(ctx)
			if err != nil {
				return nil, err
			}
			return func() error { return dead.Start(ctx) }, errors.Join(dead.Kill(), p.Kill())
		}}
	crashOfTwo := crash
	crashOfTwo.fleet = withTwoServers
	return []Measurement{
		{Name: "kill", About: "SIGKILL to the primary", Times: 30, Run: crash.run},
		{Name: "two-kill", About: "SIGKILL to the primary of two servers", Times: 10, Run: crashOfTwo.run},
		{Name: "two-kill-replica", About: "SIGKILL to the replica of two servers", Times: 10, Run: killOnlyReplica},
		{Name: "kill-lagging", About: "SIGKILL to the primary while the replicas have slow commits and half a second of lag",
			Times: 10, Run: blow{writers: 16, prepare: delayReplicas, strike: sigkill}.run},
		{Name: "freeze", About: "SIGSTOP to the primary: its connections stay open and answer nothing", Times: 10,
			Run: hang.run},
		{Name: "leader", About: "SIGKILL to the leader's sidecar and to the primary at once; the sidecar stays dead until writes are back", Times: 10, Run: leader.run},
	}
}

// A sidecar that is unreachable during a failover, with its proxy: nobody knows whether that proxy
// still sends writes to the old primary. With the durability fence the failover need not wait for
// it, otherwise it waits for its lease and the fence time.
func cuts() []Measurement {
	const lease = 2500 // milliseconds: the lease and the fence time
	cut := blow{worst: lease, writers: 15, strike: cutHost, fleet: func(o *fleet.Options) { o.Hosts = true }}
	withLease := blow{worst: lease + 1000, writers: 15, strike: cutHost, acceptsLoss: true, fleet: func(o *fleet.Options) {
		o.Hosts = true
		o.Policy += "\nsemi_sync: {timeout: 10s}" // after which commits go on without a replica: nothing to fence with
	}}
	return []Measurement{
		{Name: "cut", About: "the host of a sidecar that does not lead is cut off with its proxy and clients, and the primary gets SIGKILL, at once", Times: 10, Run: cut.run},
		{Name: "cut-lease", About: "the same with semi_sync.timeout: 10s, with which durability cannot fence", Times: 10,
			Run: withLease.run},
	}
}

func cutHost(ctx context.Context, f *fleet.Fleet, p *lab.Server, round int) (func() error, error) {
	leader, err := f.Leader(ctx)
	if err != nil {
		return nil, err
	}
	cut := round % len(f.Sidecars)
	if f.Sidecars[cut] == leader { // an election on top is what the measurement "leader" has
		cut = (cut + 1) % len(f.Sidecars)
	}
	node := f.Nodes[cut]
	err = errors.Join(f.Network.Cut(ctx, lab.Partition([]*lab.Host{node}, f.Network.Others(node))...), p.Kill())
	return func() error { return f.Network.Cut(ctx) }, err
}

func (b blow) run(ctx context.Context, r *Run) error {
	r.SetLimit(writesBack, b.median, b.worst)
	r.acceptsLoss = b.acceptsLoss
	opts := measured()
	if b.fleet != nil {
		b.fleet(&opts)
	}
	return r.rounds(ctx, opts, b.round)
}

func (b blow) round(ctx context.Context, s *stage, i int) error {
	load, err := s.clients(ctx, b.writers)
	if err != nil {
		return err
	}
	defer load.Stop()
	repair, undo := nothing, nothing
	if b.prepare != nil {
		if undo, err = b.prepare(ctx, s); err != nil {
			return err
		}
	}
	r, err := s.f.ApplyFault(ctx, load, s.Name, func(p *lab.Server) (err error) {
		repair, err = b.strike(ctx, s.f, p, i)
		return err
	}, func() error { return repair() })
	if err != nil {
		return err
	}
	load.Stop()
	if err := undo(); err != nil {
		return err
	}
	s.AddTime(writesBack, r.WritableAfter)
	s.AddTime(longestPause, r.Pause())
	s.AddTime("the blow itself", r.FaultComplete.Sub(r.FaultStart))
	s.addPhases(r.Recovery, lab.Interval{From: r.FaultStart, To: r.FaultStart.Add(r.WritableAfter)})
	s.note(r, i)
	began := time.Now()
	if _, err = s.f.ReturnServer(ctx, r.From); err != nil {
		return err
	}
	s.AddTime("old primary back", time.Since(began))
	return s.f.CaughtUp(ctx)
}
