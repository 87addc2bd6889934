package world

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

// NewLoneSchedule generates a schedule with `semi_sync.blocked: degrade`, mostly for two servers.
// Replicas come and go. The primary and the leader fail at about the times at which the record of
// a lone primary begins and ends. Each server keeps its disk, so no confirmed write may be lost.
func NewLoneSchedule(seed uint64, isMySQL bool) Schedule {
	r := draws(seed, 115)
	s := Schedule{Seed: seed, Servers: pick(r, 2, 2, 2, 3), SemiSync: true, Syncs: true, Degrades: true}
	s.setFlavor(isMySQL)
	s.DelaysLowering = pick(r, 0, 0, 2*time.Second, 5*time.Second)
	d := drawer{r: r, s: &s}
	var moments []time.Duration
	for at := faultsFrom; at < faultsUntil; at += d.between(time.Second/2, 3*time.Second) {
		away := d.absence()
		away.At, away.For = at, d.between(time.Second/2, 6*time.Second)
		s.Faults = append(s.Faults, away)
		moments = append(moments, at, at+time.Second, at+away.For)
		at += away.For
	}
	if seed%3 == 0 { // the primary dies while the replicas still fetch what it has committed alone
		back := s.Faults[0].At + s.Faults[0].For
		s.Faults = append(s.Faults[:1],
			Fault{Kind: Slow, At: back, For: 5 * time.Second, Who: []string{"a"}, OtherSide: d.replicas(), Delay: time.Second / 10},
			Fault{Kind: Crash, At: back + d.between(time.Second, 4*time.Second), For: 5 * time.Second, Who: []string{"primary"}})
	}
	for range 1 + r.IntN(3) {
		f := pick(r, Fault{Kind: Crash, Who: []string{"primary"}}, Fault{Kind: PowerLoss, Who: []string{"primary"}},
			Fault{Kind: Freeze, Who: []string{"primary"}}, Fault{Kind: Kill, Who: []string{"leader"}},
			Fault{Kind: FreezeNode, Who: []string{"leader"}}, Fault{Kind: Switchover, Who: []string{"b"}})
		f.At, f.For = pick(r, moments...)+d.between(0, pick(r, time.Second/10, 2*time.Second)), d.between(time.Second, 5*time.Second)
		s.Faults = append(s.Faults, f)
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	return s
}

// absence takes the replicas of the first primary away.
func (d *drawer) absence() Fault {
	return pick(d.r, Fault{Kind: Crash, Who: d.replicas()}, Fault{Kind: Freeze, Who: d.replicas()},
		Fault{Kind: Crash, Who: []string{"b"}}, Fault{Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()})
}

// delayFirstLowering delays the first statement that lowers the wait of a running primary.
func delayFirstLowering(by time.Duration) func(string, model.Step) time.Duration {
	return func(_ string, step model.Step) (delay time.Duration) {
		if step.Kind == model.SetSemiSync && step.Limits.LowersWait {
			delay, by = by, 0
		}
		return delay
	}
}

// ProveWait implements sidecar.Servers.
func (a acts) ProveWait(ctx context.Context, step model.Step) (gtid.Set, error) {
	if err := a.Lock(ctx, step.Target, time.Now()); err != nil {
		return gtid.Set{}, err
	}
	w := a.p.node.w
	w.event("%s: %s", a.p.node.name, step)
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.server(step.Target)
	s.renewals++
	if now := s.state().SemiSync; !s.accepts() || !now.SourceActive || now.WaitCount < step.SemiSync.WaitCount {
		return gtid.Set{}, errors.New("commits do not wait")
	}
	if w.options.MySQL {
		return mysqlSet(s.log), nil
	}
	return s.state().Executed, nil
}

// checkLone checks invariant 20 when a writable server stops waiting for replicas. The caller holds
// the mutex.
func (c *checks) checkLone(s *server) {
	isPrimary := c.w.server(c.now.Route.Writer) == s
	if c.w.options.Degrades && isPrimary && !c.now.Records.Of(s.addr).Lowered.IsAlone() {
		c.w.failLocked("invariant 20: %s stops waiting for replicas, and the ledger does not call it alone", s.addr)
	}
}
