package scale

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/endpoints"
	"github.com/remora-ha/remora/test/lab"
)

// settling is the wait after the start, because the start costs more than normal operation.
const settling = 10 * time.Second

// MeasureIdle measures the cost of an idle fleet and the time to detect a dead server.
func MeasureIdle(ctx context.Context, l *lab.Lab, opts Options) (r *Report, err error) {
	opts = opts.withDefaults(3000, 10_000)
	in, err := start(ctx, l, opts, false)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, in.close()) }()
	r = newReport(opts)
	r.add("all clusters routed after", in.routedIn.Seconds(), "s")
	if err := pause(ctx, settling); err != nil {
		return nil, err
	}
	if err := in.rest(ctx, r); err != nil {
		return nil, err
	}
	if err := in.scrape(ctx, r); err != nil {
		return nil, err
	}
	if err := in.deaths(ctx, r); err != nil {
		return nil, err
	}
	if err := in.restart(ctx, r); err != nil {
		return nil, err
	}
	r.Unknown = in.db.Unknown()
	return r, nil
}

// mark is all counters at one instant.
type mark struct {
	at     time.Time
	counts endpoints.Counts
	own    Usage
	each   []Usage
	index  uint64
	disk   int64
}

func (in *install) mark(ctx context.Context) (m mark, err error) {
	m.at, m.counts = time.Now(), in.db.Counts()
	m.own, err = UsageOf(os.Getpid())
	if err != nil {
		return m, err
	}
	for _, p := range in.sidecars {
		u, err := UsageOf(p.PID())
		if err != nil {
			return m, fmt.Errorf("%s: %w", p.Name, err)
		}
		m.each = append(m.each, u)
	}
	// Do this last: the leader allocates megabytes for the answer and frees them only later.
	s, leader, err := in.settledStatus(ctx)
	if err != nil {
		return m, err
	}
	m.index, m.disk = s.Index, sizeOf(in.dataDir(leader))
	return m, nil
}

// rest measures the idle fleet.
func (in *install) rest(ctx context.Context, r *Report) error {
	in.opts.say("measuring the idle fleet for %s", in.opts.For)
	before, err := in.mark(ctx)
	if err != nil {
		return err
	}
	if err := pause(ctx, in.opts.For); err != nil {
		return err
	}
	after, err := in.mark(ctx)
	if err != nil {
		return err
	}
	span := after.at.Sub(before.at).Seconds()
	cores := func(a, b Usage) float64 { return (b.CPU - a.CPU).Seconds() / span }
	readings := float64(after.counts.Readings - before.counts.Readings)
	all, most := 0.0, int64(0)
	var resident int64
	for i := range before.each {
		c := cores(before.each[i], after.each[i])
		all += c
		resident += after.each[i].Resident
		most = max(most, after.each[i].Resident)
		r.add("CPU of "+in.sidecars[i].Name, c, "cores")
		r.add("memory of "+in.sidecars[i].Name, megabytes(after.each[i].Resident), "MB")
		r.add("open files of "+in.sidecars[i].Name, float64(after.each[i].files), "")
	}
	rate := readings / span
	r.add("CPU of all sidecars", all, "cores")
	r.Limits["CPU of all sidecars"] = 1
	r.add("memory of the largest sidecar", megabytes(most), "MB")
	r.Limits["memory of the largest sidecar"] = 150
	r.add("readings", rate, "/s")
	pings := float64(after.counts.Pings-before.counts.Pings) / span
	r.add("pings", pings, "/s")
	r.add("CPU per 1,000 readings and pings a second", all/(rate+pings)*1000, "cores")
	r.add("memory per 1,000 servers, all sidecars", megabytes(resident)/float64(in.opts.Servers)*1000, "MB")
	r.add("bytes on the wire per reading, with pings",
		float64(after.counts.In-before.counts.In+after.counts.Out-before.counts.Out)/max(readings, 1), "B")
	r.add("logins", float64(after.counts.Logins-before.counts.Logins), "")
	r.add("raft entries per day", float64(after.index-before.index)/span*86400, "")
	// a snapshot is due soon after the start
	r.add("raft data of the leader, more than before it", megabytes(after.disk-before.disk), "MB")
	r.add("CPU of the endpoints and of this harness", cores(before.own, after.own), "cores")
	return nil
}

func megabytes(n int64) float64 { return float64(n) / 1e6 }

// deaths kills primaries and replicas one at a time, and waits until the leader's snapshot shows
// each failure. Each server is restarted before the next one is killed.
func (in *install) deaths(ctx context.Context, r *Report) error {
	_, leader, err := in.settledStatus(ctx)
	if err != nil {
		return err
	}
	in.opts.say("killing %d servers, one at a time", in.opts.Kills)
	var replicas, primaries []time.Duration
	for i := range in.opts.Kills {
		c := in.db.Clusters()[rand.IntN(in.opts.Clusters)]
		dead := c.Instances[0]
		if i%2 == 0 {
			dead = c.Instances[len(c.Instances)-1]
		}
		took, err := in.death(ctx, leader, c.Name, dead)
		if err != nil {
			return err
		}
		if i%2 == 0 {
			replicas = append(replicas, took)
		} else {
			primaries = append(primaries, took)
		}
		dead.Revive()
	}
	const ofReplica, ofPrimary = "a replica's, until the leader finds it", "a primary's, until the leader finds it"
	r.addTimes(ofReplica, replicas)
	r.addTimes(ofPrimary, primaries)
	r.Limits[ofReplica] = 2000
	r.Limits[ofPrimary] = 2000
	return nil
}

// death times how long the leader takes to find something about a server that was killed.
func (in *install) death(ctx context.Context, leader int, cluster string,
	dead *endpoints.Instance) (time.Duration, error) {
	struck := time.Now()
	dead.Kill()
	bounded, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var took time.Duration
	err := lab.Eventually(bounded, "the death of "+dead.Addr+" is found", 10*time.Millisecond, func() (bool, string) {
		c, err := api.GetSnapshot.Send(bounded, in.clients[leader], cluster)
		if err != nil {
			return false, err.Error()
		}
		took = time.Since(struck)
		return found(assess.Of(&c), topology.Addr(dead.Addr)), "it is not found"
	})
	return took, err
}

// found reports whether the snapshot has a finding about a server, or a recovery from it that has
// begun.
func found(c *assess.Cluster, dead topology.Addr) bool {
	if c.Intent != nil && c.Intent.From == dead {
		return true
	}
	for _, f := range explain.Examine(c).Findings {
		if f.Server == dead {
			return true
		}
	}
	return c.Last != nil && c.Last.Intent.From == dead
}

// restart restarts a follower and measures the time until it answers and until it has the whole
// ledger.
func (in *install) restart(ctx context.Context, r *Report) error {
	s, leader, err := in.settledStatus(ctx)
	if err != nil {
		return err
	}
	i := (leader + 1) % len(in.sidecars)
	p := in.sidecars[i]
	in.opts.say("killing and restarting %s", p.Name)
	if err := p.Kill(); err != nil {
		return err
	}
	began := time.Now()
	if err := p.Start(ctx); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = lab.Eventually(bounded, p.Name+" has the ledger again", 20*time.Millisecond, func() (bool, string) {
		local, err := api.GetStatus.Send(bounded, in.clients[i])
		if err != nil {
			return false, err.Error()
		}
		return local.Index >= s.Index && local.Leader != "", fmt.Sprintf("index %d of %d", local.Index, s.Index)
	})
	if err != nil {
		return err
	}
	r.add("a sidecar killed: until it serves with all of the ledger", time.Since(began).Seconds(), "s")
	r.add("its data on disk", megabytes(sizeOf(in.dataDir(i))), "MB")
	return nil
}

func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
