package fleet

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// Result contains the effects of one scenario on its clients.
type Result struct {
	Scenario string
	// Paused is the longest time that one client waited between two of its acknowledged writes.
	Paused lab.Interval
	// FaultStart is when the fault began; zero for a planned change.
	FaultStart time.Time
	// FaultComplete is when the fault was complete, such as the end of a killed process; zero for a
	// planned change.
	FaultComplete time.Time
	// WritableAfter is the time from the fault to the first acknowledged write that was sent after
	// it; 0 for a planned change.
	WritableAfter time.Duration
	Failures      []lab.Failure // errors that clients saw
	Acked         int           // writes acknowledged during the scenario
	From, To      *lab.Server
	Recovery      model.Recovery

	began time.Time // start of the measured window
}

// Pause returns the duration of Paused.
func (r Result) Pause() time.Duration { return r.Paused.Duration() }

// OtherClients is the same scenario as other clients saw it, such as those of
// HAProxy, once each of them writes again.
func (r Result) OtherClients(ctx context.Context, other *lab.Load) (Result, error) {
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if !r.FaultStart.IsZero() {
		back, err := other.First(bounded, r.FaultComplete)
		if err != nil {
			return r, err
		}
		r.WritableAfter = back.Sub(r.FaultStart)
	}
	if _, err := other.AwaitWrites(bounded, time.Now()); err != nil {
		return r, err
	}
	w := other.Window(r.began, time.Now())
	r.Paused, r.Failures, r.Acked = w.Longest, w.Failures, w.Acked
	return r, nil
}

func (r Result) String() string {
	return fmt.Sprintf("%s %s → %s: longest pause %s, back after %s, %d client errors, %d writes acknowledged",
		r.Scenario, r.From.Name, r.To.Name, r.Pause().Round(time.Millisecond), r.WritableAfter.Round(time.Millisecond),
		len(r.Failures), r.Acked)
}

// Planned begins a scenario without a fault. OtherClients completes its result.
func Planned(name string, from, to *lab.Server) Result {
	return Result{Scenario: name, From: from, To: to, began: time.Now()}
}

// margin is how long clients write undisturbed around what is measured.
const margin = 300 * time.Millisecond

// Switchover requests a planned change to `to` from node i (empty: Remora chooses) and waits until
// the fleet is healthy again.
func (f *Fleet) Switchover(ctx context.Context, load *lab.Load, i int, to string) (Result, error) {
	from, err := f.Primary(ctx)
	if err != nil {
		return Result{}, err
	}
	r := Result{Scenario: "switchover", From: from}
	began := time.Now().Add(-margin)
	id, err := f.AskSwitchover(ctx, i, to, 0)
	if err != nil {
		return r, err
	}
	r.Recovery, err = f.ended(ctx, id)
	if err != nil {
		return r, err
	}
	if r.Recovery.Outcome != model.Succeeded {
		return r, fmt.Errorf("switchover %s %s: %s", id, r.Recovery.Outcome, r.Recovery.Error)
	}
	return f.finish(ctx, load, r, began)
}

// AskSwitchover requests a planned change to `to` from node i (empty: Remora chooses) within a time
// (0: that of the policy). It returns the ID of the recovery, also with an error.
func (f *Fleet) AskSwitchover(ctx context.Context, i int, to string, within time.Duration) (id string, err error) {
	id = rand.Text()
	_, err = f.clients[i].Recover(ctx, Cluster, api.RecoveryRequest{Request: model.Request{
		ID: id, Kind: model.KindSwitchover, To: topology.Addr(to), By: "lab", Timeout: topology.Duration(within),
	}})
	if err != nil {
		return id, fmt.Errorf("switchover: %w", refusals(err))
	}
	return id, nil
}

// Discard reverts the transactions that exist only on a server, and makes it a replica again.
func (f *Fleet) Discard(ctx context.Context, s *lab.Server) error {
	return f.rejoin(ctx, model.RejoinRequest{Server: topology.Addr(s.Addr), Discard: true})
}

// Clone clones a MySQL server from another one and makes it a replica again. The server stops
// meanwhile, and has to be started.
func (f *Fleet) Clone(ctx context.Context, s *lab.Server) error {
	return f.rejoin(ctx, model.RejoinRequest{Server: topology.Addr(s.Addr), Clone: true})
}

func (f *Fleet) rejoin(ctx context.Context, r model.RejoinRequest) error {
	leader, err := f.Leader(ctx)
	if err != nil {
		return err
	}
	_, err = f.clients[slices.Index(f.Sidecars, leader)].BeginOperation(ctx, Cluster,
		api.OperationRequest{ID: rand.Text(), Order: r.Order(), Wait: true})
	if err != nil {
		return fmt.Errorf("bring %s back: %w", r.Server, refusals(err))
	}
	return nil
}

func refusals(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		for _, r := range e.Refusals {
			err = fmt.Errorf("%w\n  %s", err, r)
		}
		for _, c := range e.Checks {
			if !c.OK {
				err = fmt.Errorf("%w\n  %s: %s", err, c.Name, c.Message)
			}
		}
	}
	return err
}

// ApplyFault applies a fault to the primary (and whatever else strike does) and waits until writes
// are possible again, without any help. Then it waits until the fleet is healthy and every client
// writes, with the help of repair unless that is nil. The failed server stays as it is.
func (f *Fleet) ApplyFault(ctx context.Context, load *lab.Load, name string, strike func(primary *lab.Server) error,
	repair func() error) (Result, error) {
	from, err := f.Primary(ctx)
	if err != nil {
		return Result{}, err
	}
	r := Result{Scenario: name, From: from}
	struck := time.Now()
	if err := strike(from); err != nil {
		return r, fmt.Errorf("%s: %w", name, err)
	}
	landed := time.Now() // earlier writes may have completed before the fault
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	back, err := load.First(bounded, landed)
	if err != nil {
		return r, fmt.Errorf("%s of %s: %w\n%s", name, from.Name, err, f.logs())
	}
	r.WritableAfter, r.FaultStart, r.FaultComplete = back.Sub(struck), struck, landed
	if repair != nil {
		if err := repair(); err != nil {
			return r, fmt.Errorf("repair after %s: %w", name, err)
		}
	}
	return f.finish(ctx, load, r, struck.Add(-margin))
}

func (f *Fleet) finish(ctx context.Context, load *lab.Load, r Result, began time.Time) (Result, error) {
	if err := f.Converged(ctx); err != nil {
		return r, err
	}
	var err error
	r.To, err = f.Primary(ctx)
	if err != nil {
		return r, err
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, err := load.AwaitWrites(bounded, time.Now()); err != nil { // every writer wrote on the new primary
		return r, err
	}
	r.began = began
	w := load.Window(began, time.Now())
	r.Paused, r.Failures, r.Acked = w.Longest, w.Failures, w.Acked
	if r.Recovery.Intent.ID == "" {
		list, err := f.Recoveries(ctx)
		if err != nil || len(list) == 0 {
			return r, errors.Join(errors.New("no recovery is on record"), err)
		}
		r.Recovery = list[0]
	}
	return r, nil
}

// ReturnServer starts a killed server or continues a frozen one, and waits until it replicates.
// If it has transactions that the primary lacks, ReturnServer discards them, as the tutorial says.
func (f *Fleet) ReturnServer(ctx context.Context, s *lab.Server) (time.Duration, error) {
	began := time.Now()
	if s.Frozen() {
		if err := s.Thaw(); err != nil {
			return 0, err
		}
	} else if err := s.Start(ctx); err != nil {
		return 0, err
	}
	if err := f.discardIfDiverged(ctx, s); err != nil {
		return 0, fmt.Errorf("return of %s: %w", s.Name, err)
	}
	if err := f.Converged(ctx); err != nil {
		return 0, fmt.Errorf("return of %s: %w", s.Name, err)
	}
	return time.Since(began), nil
}

// CaughtUp waits until every other server has applied what the primary has now. A rebuilt one
// replicates from the first transaction on, so it runs long before it has applied them.
func (f *Fleet) CaughtUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	primary, err := f.Primary(ctx)
	if err != nil {
		return err
	}
	pos, err := primary.Position(ctx)
	if err != nil {
		return err
	}
	for _, s := range f.DB.Servers {
		if s == primary {
			continue
		}
		if err := s.Applied(ctx, pos); err != nil {
			return err
		}
	}
	return nil
}

// discardIfDiverged waits until a server replicates or has been reported as diverged.
func (f *Fleet) discardIfDiverged(ctx context.Context, s *lab.Server) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	diverged := false
	err := lab.Eventually(ctx, s.Name+" replicates, or is found to have diverged", 20*time.Millisecond,
		func() (bool, string) {
			status, err := f.Status(ctx)
			if err != nil {
				return false, err.Error()
			}
			c := cluster(status)
			diverged = slices.ContainsFunc(c.Findings, func(f model.Finding) bool {
				return f.Code == "OldPrimaryDiverged" && string(f.Server) == s.Addr
			})
			return diverged || f.unwell(status) == "", c.Message
		})
	if err != nil || !diverged {
		return err
	}
	return lab.Eventually(ctx, s.Name+" rejoins", 200*time.Millisecond, func() (bool, string) {
		err := f.Discard(ctx, s) // Remora refuses while it still saves the transactions
		return err == nil, fmt.Sprint(err)
	})
}

// Recoveries returns the recorded recoveries, newest first.
func (f *Fleet) Recoveries(ctx context.Context) (list []model.Recovery, err error) {
	for i, c := range f.clients {
		if f.Sidecars[i].Running() && !f.Sidecars[i].Frozen() {
			if list, err = c.Recoveries(ctx); err == nil {
				return list, nil
			}
		}
	}
	return nil, err
}

// ended waits until a recovery has ended.
func (f *Fleet) ended(ctx context.Context, id string) (rec model.Recovery, err error) {
	err = lab.Eventually(ctx, "recovery "+id+" has ended", 5*time.Millisecond, func() (bool, string) {
		list, err := f.Recoveries(ctx)
		if err != nil {
			return false, err.Error()
		}
		for _, r := range list {
			if r.Intent.Is(id) {
				rec = r
				return r.Outcome != model.InProgress && r.Outcome != "", string(r.Outcome)
			}
		}
		return false, "unknown"
	})
	return rec, err
}

func (f *Fleet) logs() string {
	var all string
	for _, p := range f.Sidecars {
		all += p.LogTail(25) + "\n"
	}
	return all
}
