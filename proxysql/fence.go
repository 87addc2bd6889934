package proxysql

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Fence prevents ProxySQL from sending writes to a cluster, without a new epoch. Use it without a
// lease, with an unknown epoch, or after a restart of ProxySQL.
//
// A soft fence (OFFLINE_SOFT) lets running transactions finish. A hard fence (OFFLINE_HARD)
// abandons running statements, but the server may still commit them. Call
// [Admin.EndSessions] after a hard fence. A soft fence does not
// replace a hard one.
//
// Fence works in spite of conflicts and of any content of memory. It deletes the applied epoch, so
// only Apply can open the writer again. It returns when runtime shows the fence. It returns an
// error if the epoch could not be deleted.
func (a *Admin) Fence(ctx context.Context, cluster string, hg Hostgroups, hard bool) error {
	if err := hg.Validate(); err != nil {
		return fmt.Errorf("proxysql %s: %w", a.cfg.Addr, err)
	}
	t := newTask(fencing, "cannot fence cluster "+cluster, subject{cluster, hg})
	t.hard = hard
	if !a.ask(ctx, t) {
		return a.abandoned(ctx, t)
	}
	if t.err == nil {
		a.log.Info("writer fenced", "cluster", cluster, "hostgroup", hg.Writer, "hard", hard)
	}
	return t.err
}

// fence fences the writer hostgroups of tasks. It repeats attempts that can succeed later.
func (a *Admin) fence(ctx context.Context, tasks []*task) {
	clear(a.lastReadings)
	start := time.Now()
	var err error
	for range attempts {
		if err = a.connect(ctx); err == nil {
			err = a.fenceOnce(ctx, tasks)
		}
		tasks = unfinished(tasks)
		again := err == nil || (errors.Is(err, ErrUnreachable) && time.Since(start) < a.cfg.Timeout)
		if len(tasks) == 0 || !again || ctx.Err() != nil {
			break
		}
	}
	for _, t := range tasks {
		if err == nil {
			t.finish(t.err) // the row that runtime still uses, if any
		}
	}
	a.fail(tasks, err)
}

// fenceOnce fences the writer hostgroups and completes the tasks whose fence is visible in runtime.
// The other tasks get an error. A returned error concerns all tasks.
func (a *Admin) fenceOnce(ctx context.Context, tasks []*task) error {
	var gs guards
	var soft, hard, all []subject
	ticket := a.ticket()
	for _, t := range tasks {
		gs, all = append(gs, guard{subject: t.subject, ticket: ticket}), append(all, t.subject)
		if t.hard {
			hard = append(hard, t.subject)
		} else {
			soft = append(soft, t.subject)
		}
	}
	// First take the tickets, so that no delayed statement opens memory again. If Remora's table
	// fails, the fence continues nevertheless.
	voided := a.exec(ctx, gs.seize())
	if errors.Is(voided, ErrRefused) {
		voided = a.exec(ctx, statement{"create remora_epoch", createTable})
		if voided == nil {
			voided = a.exec(ctx, gs.seize())
		}
	}
	var list []statement
	if len(hard) > 0 {
		list = append(list, fence(writersOf(hard), true))
	}
	if len(soft) > 0 {
		list = append(list, fence(writersOf(soft), false))
	}
	if err := a.change(ctx, all, append(list, statement{"load servers", loadServers})...); err != nil {
		return err
	}
	states, err := a.read(ctx, reading{of: all, brief: true, blind: true})
	if err != nil {
		return err
	}
	for i, t := range tasks {
		switch open := t.open(states[i]); {
		case open != nil:
			t.err = fmt.Errorf("proxysql %s: cannot fence cluster %s: %w (%s in hostgroup %d is still "+
				"%s)", a.cfg.Addr, t.cluster, ErrNotReadBack,
				open.addr(), open.Hostgroup, open.Status)
		case voided != nil:
			t.finish(fmt.Errorf("the primary is fenced, but a delayed admin statement could still undo the fence, "+
				"because Remora could not update the remora_epoch table: %w", voided))
		default:
			t.finish(nil)
		}
	}
	return nil
}

// open returns a row of the writer hostgroup that is still in use after a fence; nil: none.
func (t *task) open(s *state) *row {
	for i := range s.runtime {
		r := &s.runtime[i]
		if r.Hostgroup == t.hg.Writer && r.Status != offlineHard && (t.hard || r.Status != offlineSoft) {
			return r
		}
	}
	return nil
}
