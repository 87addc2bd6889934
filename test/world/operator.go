package world

import (
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// reconsidered sometimes adds an old primary that returns during a slow failover, an operator who
// cancels the recovery, or one who must start each failover.
func (d *drawer) reconsidered(first time.Duration) {
	if d.s.Faulty != "" {
		return
	}
	d.r = draws(d.s.Seed, 20)
	if d.r.IntN(8) == 0 {
		d.s.Syncs, d.s.Faults = d.r.IntN(4) > 0, d.returningPrimary()
		first = d.between(3*time.Second, 8*time.Second)
	}
	d.r = draws(d.s.Seed, 21)
	if d.r.IntN(6) == 0 && !onlySidecars(d.s.Faults) {
		d.s.Faults = append(d.s.Faults, Fault{At: d.between(first, first+3*time.Second),
			For: d.between(time.Second, 6*time.Second), Kind: Cancel})
	}
	d.s.Manual = draws(d.s.Seed, 22).IntN(6) == 0
}

// returningPrimary lets the primary crash again and again while all replicas lag. Another fault
// occurs at about the time of its reopening.
func (d *drawer) returningPrimary() []Fault {
	faults := []Fault{{At: faultsFrom, For: d.between(6*time.Second, 20*time.Second), Kind: Lag, Who: d.replicas()}}
	at := d.between(3*time.Second, 4*time.Second)
	for range 1 + d.r.IntN(4) {
		down := d.between(2*time.Second, 4*time.Second)
		faults = append(faults, Fault{At: at, For: down, Kind: pick(d.r, Crash, Crash, Freeze), Who: []string{"a"}})
		at += down + d.between(time.Second/2, 4*time.Second)
	}
	other := pick(d.r, Fault{Kind: Kill, Who: []string{"leader"}}, Fault{Kind: FreezeNode, Who: []string{"leader"}},
		Fault{Kind: KeepLock, Who: []string{"a"}}, Fault{Kind: Crash, Who: []string{"c"}},
		Fault{Kind: Partition, Who: []string{"n1"}, OtherSide: []string{"n2", "n3"}},
		Fault{Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()})
	other.At, other.For = d.between(faultsFrom, 10*time.Second), d.between(2*time.Second, 12*time.Second)
	return append(faults, other)
}

// leaderProcess returns the sidecar that leads; nil if there is none.
func (w *World) leaderProcess() *process {
	n := w.leading()
	if n == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return n.running
}

// command sends an operator's request to the leader.
func (w *World) command(name string, send func(context.Context, *process) error) error {
	p := w.leaderProcess()
	if p == nil {
		return api.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(w.ctx, 5*time.Second)
	defer cancel()
	err := send(ctx, p)
	w.event("an operator runs %s: %v", name, err)
	return err
}

// followAdvice is an operator who reads the status regularly.
func (w *World) followAdvice() {
	for sleep(w.ctx, 2*time.Second) {
		w.runAdvisedFailover()
	}
}

// runAdvisedFailover runs the failover that the status advises, if there is one. Only a command
// whose advice and dry run have both warned of a loss may lose a write under semi-sync.
func (w *World) runAdvisedFailover() {
	p := w.leaderProcess()
	if p == nil {
		return
	}
	var actions []advice.Action
	for _, c := range p.sidecar.Status().Clusters {
		actions = c.Next.Actions
	}
	a, isAdvised := xslices.Find(actions, func(a advice.Action) bool { return a.Kind == advice.Failover })
	if isAdvised {
		_ = w.failOverAsAdvised(a)
	}
}

func (w *World) failOverAsAdvised(a advice.Action) error {
	return w.force(model.KindFailover, a.Server(), a.Cost == advice.CanLoseData)
}

// force runs a dry run, and confirms the rules that it lists.
func (w *World) force(kind model.Kind, to topology.Addr, acceptsLoss bool) error {
	r := model.Request{ID: fmt.Sprint("advice-", time.Since(w.began)), Kind: kind, To: to, Force: true, By: "the world"}
	return w.command(fmt.Sprintf("a %s to %s", kind, to), func(ctx context.Context, p *process) error {
		dry, err := p.sidecar.Recover(ctx, Cluster, api.RecoveryRequest{Request: r, DryRun: true})
		if err != nil {
			return err
		}
		if dry.Decision.Intent == nil {
			return api.Refusef("the dry run fails: %s", dry.Decision.Message)
		}
		if risksData(dry.Decision.Intent.Waived) && !acceptsLoss {
			return fmt.Errorf("the dry run overrides %v, so the operator reads the status again", dry.Decision.Overridden)
		}
		r.Confirmed = []string{}
		for _, no := range dry.Decision.Overridden {
			r.Confirmed = append(r.Confirmed, no.Rule)
		}
		w.mu.Lock()
		w.confirmed, w.opened = append(w.confirmed, r.Confirmed...), w.opened || risksData(r.Confirmed)
		w.mu.Unlock()
		_, err = p.sidecar.Recover(ctx, Cluster, api.RecoveryRequest{Request: r})
		return err
	})
}

func (w *World) cancelRecovery() error {
	return w.command("cancel", func(ctx context.Context, p *process) error {
		_, err := p.sidecar.Cancel(ctx, Cluster, api.CancelRequest{By: "the world"})
		return err
	})
}

// cancelForAWhile cancels the open recovery. After the returned function is called, the operator
// continues that recovery if it is still open, and ends the pause.
func (w *World) cancelForAWhile() (end func()) {
	_ = w.cancelRecovery() // it may have been committed in spite of an error
	undo := func() {
		for sleep(w.ctx, time.Second) {
			w.mu.Lock()
			cl := w.checks.now
			w.mu.Unlock()
			if cl.Intent != nil && cl.Intent.CancelledBy != "" {
				w.runAdvisedFailover()
			} else if cl.Paused != nil {
				_ = w.command("resume", func(ctx context.Context, p *process) error {
					return p.sidecar.Resume(ctx, Cluster, api.ResumeRequest{By: "the world"})
				})
			}
		}
	}
	return func() { w.running.Go(undo) }
}
