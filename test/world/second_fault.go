package world

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
)

// ExpectWrites is no fault. It checks that a second failover has not waited for the dead primary.
const ExpectWrites FaultKind = "expect writes with the help of"

// NewSecondFaultSchedule generates a schedule in which the successor of the first primary fails at
// about the time at which that one returns. Half of them have a further fault.
func NewSecondFaultSchedule(seed uint64, isMySQL bool) Schedule {
	const end = 26 * time.Second
	r := draws(seed, 44)
	s := Schedule{Seed: seed, Servers: 3, SemiSync: true, Syncs: true, IsJudged: true}
	s.setFlavor(isMySQL)
	d, a, nodes := drawer{r: r, s: &s}, []string{"a"}, []string{"n1", "n2", "n3"}
	cut, second := d.between(3*time.Second, 4*time.Second), d.between(11*time.Second, 12*time.Second)
	fails := cut + d.between(0, pick(r, time.Second/20, time.Second/2))
	returns := second - time.Second + d.between(0, pick(r, time.Second, 4*time.Second))
	s.Faults = []Fault{{At: fails, For: returns - fails, Kind: pick(r, Crash, PowerLoss, Freeze), Who: a}}
	if r.IntN(4) > 0 { // commits wait
		s.Faults = append(s.Faults, Fault{At: cut, For: returns - cut, Kind: Partition, Who: a, OtherSide: d.replicas()})
	}
	next := Fault{At: second, For: end - second, Kind: pick(r, Crash, PowerLoss, Freeze, Partition), Who: []string{"primary"}}
	if next.Kind == Partition {
		next.OtherSide = slices.Concat(a, d.replicas(), nodes)
	}
	soon := max(returns, second) + d.between(0, pick(r, time.Second/10, 3*time.Second))
	further := Fault{At: end - time.Second, Kind: ExpectWrites, Who: a}
	switch r.IntN(12) {
	case 0:
		further = Fault{At: soon, For: time.Second, Kind: pick(r, Errant, OpenServer), Who: a}
	case 1:
		further = Fault{At: soon, For: 3 * time.Second, Kind: pick(r, Kill, FreezeNode), Who: []string{"leader"}}
	case 2:
		further = Fault{At: soon, For: time.Second, Kind: Crash, Who: []string{d.server(true)}}
	case 3: // the survivor lacks transactions that the first primary keeps
		s.Faults[0].For += known
		further = Fault{At: faultsFrom, For: end - faultsFrom, Kind: Partition, Who: []string{"c"}, OtherSide: []string{"a", "b"}}
	case 4: // the second primary returns during the revert
		next.For = soon - second + time.Second
		further = Fault{At: faultsFrom, For: soon - faultsFrom, Kind: Lag, Who: []string{d.server(false)}}
	case 5: // clients see the last commits succeed
		s.AckTimeout = time.Second / 20
		further = Fault{At: soon, For: time.Second, Kind: Crash, Who: a}
	}
	s.Faults = append(s.Faults, next, further)
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	return s
}

// expectWrites checks invariant 6 while the second primary is still away: clients write, unless
// the first one has transactions and cannot show that no client saw them succeed.
func (w *World) expectWrites(first *server) {
	before := w.history.acknowledged()
	if w.await(time.Second/2, func() bool { return w.history.acknowledged() > before }) {
		return
	}
	sentence := w.sentence()
	w.mu.Lock()
	defer w.mu.Unlock()
	primary := w.server(w.checks.now.Route.Writer)
	var extra, data gtid.Set
	for _, t := range xslices.Filter(first.log, func(t *txn) bool { return !slices.Contains(primary.log, t) }) {
		extra = extra.Union(first.idOf(t))
		if t.write != 0 {
			data = data.Union(first.idOf(t))
		}
	}
	hasKeptRunning := first.runOf[first.head()] == first.born
	if primary != first && (hasKeptRunning || first.beforeCrash(extra).Contains(data)) {
		w.failLocked("invariant 6: %s could follow a new primary, and clients cannot write: %s", first.addr, sentence)
	}
}

// checkLogsUnneeded checks invariant 19 when a revert deletes the binary logs of a server: while
// the primary is down, the other running servers have received all that it keeps. It also checks
// that the primary has none of the reverted transactions. The caller holds the mutex.
func (s *server) checkLogsUnneeded(extra gtid.Set) {
	primary := s.w.server(s.w.checks.now.Route.Writer)
	if s.w.options.Site != "" || primary == nil || primary == s {
		return
	}
	isKnownDown := !primary.up && time.Since(primary.crashedAt) > known/2 // until then, its last reading is current
	for _, t := range s.log {
		if extra.Contains(s.idOf(t)) {
			if slices.Contains(primary.log, t) {
				s.w.failLocked("invariant 19: %s has %s, and Remora reverts it on %s", primary.addr, t.gtid(), s.addr)
			}
			continue
		}
		for _, o := range s.w.servers {
			isSurvivor := o != primary && o.up && isKnownDown
			if _, hasReceived := o.got[t]; isSurvivor && !hasReceived {
				s.w.failLocked("invariant 19: %s lacks %s, and Remora deletes the logs of %s", o.addr, t.gtid(), s.addr)
				return
			}
		}
	}
}
