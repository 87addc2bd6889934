package world

import (
	"strconv"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// The faults of a busy database.
const (
	SlowApplier FaultKind = "slow down the applier of" // until its syncing is relaxed
	// WhileRelaxed waits until Remora has relaxed a server, and for Delay. Then that server loses its
	// power if Who has "relaxed", another replica crashes for "other", and "leader" and "primary" are
	// killed.
	WhileRelaxed FaultKind = "during a catch-up, strike"
)

// relaxedSpeedup is how much faster a relaxed server applies.
const relaxedSpeedup = 4

// syncing is the part of a server that concerns relaxed syncing.
type syncing struct {
	commitTime time.Duration // of the applier
	isRelaxed  bool
	// relaxedAt is the length of the log at the last sync.
	relaxedAt int
	// isDamaged is true if the tables lack rows of transactions in the log.
	isDamaged bool
}

// applierPause returns how long the applier is still busy with its last commit.
func (s *server) applierPause() time.Duration {
	if s.isRelaxed {
		return s.commitTime/relaxedSpeedup - time.Since(s.appliedAt)
	}
	return s.commitTime - time.Since(s.appliedAt)
}

func (s *server) slowApplier(commitTime time.Duration) (end func()) {
	set := func(d time.Duration) {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		s.commitTime = d
	}
	set(commitTime)
	return func() { set(0) }
}

func (s *server) relaxSyncing() {
	if !s.readOnly {
		s.w.failLocked("invariant 4: %s accepts writes, and its syncing is relaxed", s.addr)
	}
	if !s.isRelaxed {
		s.isRelaxed, s.relaxedAt = true, len(s.log)
	}
}

// loseRelaxedCommits is the effect of a crash. The binary log keeps them, so no GTID shows the
// loss.
func (s *server) loseRelaxedCommits() {
	s.isDamaged = s.isDamaged || (s.isRelaxed && len(s.log) > s.relaxedAt)
	s.isRelaxed = false
}

// checkDurable is called when Remora makes a server writable.
func (s *server) checkDurable() {
	in := s.w.checks.now.Intent
	if s.isRelaxed {
		s.w.failLocked("invariant 4: %s is opened with relaxed syncing", s.addr)
	}
	if s.isDamaged && (in == nil || !in.Waived.Has("incomplete")) {
		s.w.failLocked("invariant 4: %s is opened although it crashed with relaxed syncing", s.addr)
	}
}

func (s *server) bootID() string {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	return strconv.Itoa(s.born)
}

func (w *World) strikeWhileRelaxed(f Fault, n int) (heal func()) {
	var relaxed, other *server
	isRelaxed := func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		relaxed, _ = xslices.Find(w.servers, func(s *server) bool { return s.isRelaxed })
		other, _ = xslices.Find(w.servers, func(s *server) bool { return !s.isRelaxed && s.source != "" })
		return relaxed != nil && other != nil
	}
	if !w.await(5*time.Second, isRelaxed) {
		return func() {}
	}
	time.Sleep(f.Delay)
	switch f.Kind = Crash; f.Who[0] {
	case "relaxed":
		f.Kind, f.Who = PowerLoss, []string{relaxed.host}
	case "other":
		f.Who = []string{other.host}
	case "leader":
		f.Kind = Kill
	}
	_, declareEnd := w.declare(f)
	end := w.strike(f, n)
	return func() { end(); declareEnd() }
}

// busy lets all replicas fall behind before a failover or a switchover, and disturbs the catch-up.
func (d *drawer) busy() []Fault {
	at := d.between(6*time.Second, 8*time.Second)
	faults := []Fault{
		{At: faultsFrom, For: 20 * time.Second, Kind: SlowApplier, Who: d.replicas(), Delay: d.between(slowCommit, 2*slowCommit)},
		pick(d.r, Fault{At: at, For: 16 * time.Second, Kind: Crash, Who: []string{"a"}},
			Fault{At: at, Kind: Switchover, Who: []string{"b"}}),
	}
	for range d.r.IntN(3) {
		faults = append(faults, Fault{At: at, For: d.between(time.Second/2, 6*time.Second), Kind: WhileRelaxed,
			Who: []string{pick(d.r, "relaxed", "relaxed", "leader", "leader", "other", "primary")}, Delay: d.between(0, time.Second)})
	}
	return faults
}

// throttled lets a switchover slow down the writes, and interrupts that at any moment. The
// appliers stay slow, so only the holds let the target catch up.
func (d *drawer) throttled() []Fault {
	at := d.between(5*time.Second, 7*time.Second)
	faults := []Fault{
		{At: faultsFrom, For: 30 * time.Second, Kind: SlowApplier, Who: d.replicas(), Delay: d.between(relaxedSpeedup*slowCommit/2, relaxedSpeedup*slowCommit)},
		{At: at, Kind: Switchover, Who: []string{"b"}},
	}
	for range d.r.IntN(3) {
		f := pick(d.r, Fault{Kind: Kill, Who: []string{"leader"}}, Fault{Kind: Kill, Who: []string{"n2"}},
			Fault{Kind: FreezeNode, Who: []string{"leader"}}, Fault{Kind: FreezeNode, Who: []string{"n3"}},
			Fault{Kind: KillProxy, Who: []string{"n1"}}, Fault{Kind: Crash, Who: []string{"a"}}, Fault{Kind: Crash, Who: []string{"b"}},
			Fault{Kind: Partition, Who: []string{"n1"}, OtherSide: []string{"n2", "n3"}})
		f.At, f.For = at+d.between(0, 8*time.Second), d.between(time.Second/2, 8*time.Second)
		faults = append(faults, f)
	}
	return faults
}

// slowCommit is a time for each commit with which a replica cannot follow the clients.
const slowCommit = 90 * time.Millisecond

// NewBusySchedule returns a schedule of a database whose replicas lag.
func NewBusySchedule(seed uint64, isMySQL bool) Schedule {
	r := draws(seed, 40)
	s := Schedule{Seed: seed, Servers: pick(r, 3, 3, 4), SemiSync: r.IntN(4) > 0, Syncs: true}
	s.setFlavor(isMySQL)
	d := drawer{r: r, s: &s}
	s.Faults = d.busy()
	s.Throttles = draws(seed, 41).IntN(3) == 0
	if s.Throttles {
		s.Faults = d.throttled()
	}
	return s
}
