package world

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

// NewReturnSchedule generates a schedule in which the primary fails while commits wait, and
// returns. In some, clients have seen these commits succeed, or a person writes after the return.
func NewReturnSchedule(seed uint64, isMySQL bool) Schedule {
	r := draws(seed, 43)
	s := Schedule{Seed: seed, Servers: 3, SemiSync: true, Syncs: true}
	s.setFlavor(isMySQL)
	s.Clones = isMySQL && seed%4 == 0
	d, a := drawer{r: r, s: &s}, []string{"a"}
	cut := d.between(3*time.Second, 4*time.Second)
	fails, returns := cut+d.between(time.Second/10, time.Second), d.between(9*time.Second, 10*time.Second)
	others := append(d.replicas(), pick(r, nil, []string{"n1", "n2", "n3"})...)
	s.Faults = []Fault{{At: cut, For: returns - cut, Kind: Partition, Who: a, OtherSide: others},
		{At: fails, For: returns - fails, Kind: pick(r, Crash, PowerLoss, Freeze, ShutDown, ShutDown), Who: a}}
	soon := returns + d.between(0, pick(r, time.Second/20, time.Second))
	switch r.IntN(6) {
	case 0:
		s.Faults = append(s.Faults, Fault{At: soon, For: time.Second, Kind: Errant, Who: a})
	case 1:
		s.Faults = append(s.Faults, Fault{At: soon, For: time.Second, Kind: OpenServer, Who: a})
	case 2:
		s.Faults = append(s.Faults, Fault{At: soon, For: 3 * time.Second, Kind: Kill, Who: []string{"leader"}})
	case 3:
		s.AckTimeout = time.Second / 20 // few commits follow it, so the binary log shows nothing
		s.Faults[1].At, s.Faults[1].Kind = cut+d.between(s.AckTimeout, 3*s.AckTimeout), Crash
	case 4: // during its revert
		at := returns + d.between(0, time.Second)
		s.Faults = append(s.Faults, Fault{At: at, For: time.Second, Kind: Crash, Who: a})
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	return s
}

// unconfirmed returns what a fence finds before it ends the sessions. The caller holds the mutex.
func (s *server) unconfirmed() (set gtid.Set) {
	for t := range s.commits {
		set = set.Union(s.idOf(t))
	}
	return set
}

// beforeCrash returns what package binlog can see in the binary log, which does not say whether a
// commit has waited. Each transaction counts as a group. The caller holds the mutex.
func (s *server) beforeCrash(want gtid.Set) (set gtid.Set) {
	first := slices.IndexFunc(s.log, func(t *txn) bool { return want.Contains(s.idOf(t)) })
	if first <= 0 {
		return set
	}
	run := s.runOf[s.log[first]]
	if run == s.born || run != s.runOf[s.log[first-1]] || slices.Contains(s.shutdowns, run) {
		return set
	}
	for _, t := range s.log[first:] {
		if s.runOf[t] == run {
			set = set.Union(s.idOf(t))
		}
	}
	if set.Count() > 2 {
		return gtid.Set{}
	}
	return set
}

// checkRevert checks invariant 18: without an operator, Remora reverts no transaction that has
// succeeded. The caller holds the mutex.
func (s *server) checkRevert(extra gtid.Set) {
	if s.w.hasReverted || s.w.options.Site != "" { // after a takeover, an operator has accepted the loss
		return
	}
	for _, t := range s.log {
		if t.hasSucceeded() && extra.Contains(s.idOf(t)) {
			s.w.failLocked("invariant 18: %s has succeeded on %s, and Remora reverts it", t.gtid(), s.addr)
		}
	}
}

// clone replaces the data with those of the donor. It checks invariant 18: each transaction that
// has succeeded is on the primary, or is saved.
func (s *server) clone(_ context.Context, step model.Step) error {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	donor, primary := s.w.server(step.Source), s.w.server(s.w.checks.now.Route.Writer)
	if !donor.up {
		return errRefused
	}
	for _, t := range s.log {
		if t.hasSucceeded() && !t.isSaved && !slices.Contains(primary.log, t) {
			s.w.failLocked("invariant 18: %s has succeeded on %s, and a clone deletes its last copy", t.gtid(), s.addr)
		}
	}
	s.w.eventLocked("%s is cloned from %s", s.addr, donor.addr)
	s.forget()
	s.revertPhase = notReverting
	s.copyData(donor)
	return nil
}

func (t *txn) hasSucceeded() bool { return t.errant || (t.write != 0 && !t.wasKilled) }
