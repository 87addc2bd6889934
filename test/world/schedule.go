package world

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/test/judge"
)

// Schedule describes a world and its faults. The seed determines all of it.
type Schedule struct {
	Seed          uint64
	Servers       int
	MySQL         bool
	HasSites      bool
	SemiSync      bool
	WaitCount     int
	KillHungProxy bool
	Syncs, Manual bool // see [Options]
	Degrades      bool
	Clones        bool
	AckTimeout    time.Duration
	IsJudged      bool
	Throttles     bool
	TakesLocks    bool
	Share         int
	Faults        []Fault
	// DelaysLowering is by how much the network delays the first statement that lowers the wait.
	DelaysLowering time.Duration
	// Faulty names the only node whose clients may notice the faults; empty if others may too.
	Faulty string
}

// faultsFrom and faultsUntil bound when faults begin; all have ended at healed.
const (
	faultsFrom  = 2 * time.Second
	faultsUntil = 10 * time.Second
	healed      = 14 * time.Second
)

// NewSchedule generates a schedule from a seed.
func NewSchedule(seed uint64, isMySQL bool) Schedule {
	r := draws(seed, 0)
	s := Schedule{Seed: seed, Servers: pick(r, 3, 3, 3, 4, 5), SemiSync: r.IntN(2) == 0, KillHungProxy: r.IntN(2) == 0}
	r.IntN(6) // keeps the schedules of known seeds
	s.setFlavor(isMySQL)
	if share := draws(seed, 2).IntN(6); share <= len(nodeNames) {
		s.Share = share
	}
	d := drawer{r: r, s: &s}
	first := faultsFrom + time.Duration(r.Int64N(int64(3*time.Second)))
	for i := range 1 + r.IntN(5) {
		at := first
		switch {
		case i == 0:
		case r.IntN(3) > 0: // during the reaction to the first fault
			at += time.Duration(r.Int64N(int64(3 * time.Second)))
		default:
			at = faultsFrom + time.Duration(r.Int64N(int64(faultsUntil-faultsFrom)))
		}
		f := d.fault(i)
		f.At = at.Round(time.Millisecond)
		f.For = min(f.For.Round(time.Millisecond), healed-f.At)
		s.Faults = append(s.Faults, f)
	}
	switch r.IntN(20) {
	case 0, 1:
		s.Faults = append(s.Faults, d.latecomer(first)...)
	case 4, 5:
		s.Faults = append(s.Faults, d.deaf(first)...)
	case 2, 3:
		s.Faults = append(s.Faults, fork(first)...)
	case 6, 7:
		s.Faults = d.blackout(first)
	}
	if names := draws(seed, 4); names.IntN(4) == 0 {
		kind, at := pick(names, Rename, ReuseAddress), faultsFrom+time.Duration(names.Int64N(int64(faultsUntil-faultsFrom)))
		lasts := time.Second/2 + time.Duration(names.Int64N(int64(4*time.Second)))
		s.Faults = append(s.Faults, Fault{At: at.Round(time.Millisecond), For: lasts.Round(time.Millisecond), Kind: kind,
			Who: []string{string(rune('a' + names.IntN(s.Servers)))}})
	}
	if block := draws(seed, 3); block.IntN(4) == 0 { // clients cannot write to one that may be promoted
		s.Faults = append(s.Faults, Fault{
			At:   max(faultsFrom, first-time.Second).Round(time.Millisecond),
			For:  time.Second + time.Duration(block.Int64N(int64(6*time.Second))).Round(time.Millisecond),
			Kind: pick(block, TakeLock, KeepLock, TakeConnections), Who: []string{string(rune('a' + block.IntN(s.Servers)))},
		})
	}
	d.r = draws(seed, 5)
	if d.r.IntN(4) == 0 {
		s.Faults = pick(d.r, d.fleetOutage, d.fleetOutage, d.silentProxy, d.silentProxy, d.outdatedList)()
	}
	d.r = draws(seed, 6)
	switch d.r.IntN(10) {
	case 0, 1:
		s.Faults = append(s.Faults, d.changes()...)
	case 2:
		s.Faults = d.silentNewcomer()
	}
	d.r = draws(seed, 7)
	if d.r.IntN(4) == 0 { // replicas move around the time of the first fault
		for range 1 + d.r.IntN(4) {
			s.Faults = append(s.Faults, Fault{At: d.between(max(faultsFrom, first-time.Second), first+2*time.Second),
				Kind: Relocate, Who: []string{d.server(false)}, OtherSide: []string{d.server(false)}})
		}
	}
	d.operators(first)
	s.mild()
	d.directed(first)
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	return s
}

// directed sometimes replaces the faults with a sequence that random faults almost never produce.
func (d *drawer) directed(first time.Duration) {
	d.r = draws(d.s.Seed, 8)
	if d.r.IntN(10) == 0 {
		d.s.Faults = pick(d.r, d.hungProxy, d.outdatedLedger, d.slowConfirmation)()
	}
	d.r = draws(d.s.Seed, 9)
	if d.r.IntN(40) == 0 {
		d.s.Faults = d.lostRelayLog()
	}
	d.r = draws(d.s.Seed, 12)
	if d.r.IntN(8) == 0 {
		d.s.SemiSync, d.s.Faults = true, pick(d.r, d.twoSites, d.twoSites, d.lastAcknowledger, d.waitingCommits)()
	}
	d.r = draws(d.s.Seed, 13)
	if d.r.IntN(12) == 0 {
		d.s.Faults = pick(d.r, d.oneHost, d.oneHost, d.hostOff, d.silentProxyAndDeadReplica)()
	}
	d.r = draws(d.s.Seed, 31)
	if d.r.IntN(20) == 0 && d.s.Faulty == "" {
		d.s.Faults = d.unstoredRoute()
	}
	d.reconsidered(first)
	d.r = draws(d.s.Seed, 32)
	if d.r.IntN(60) == 0 && d.s.Faulty == "" {
		d.s.Faults = d.failingSwitchover()
	}
}

// failingSwitchover is a switchover whose target fails its test write, when the old primary is
// already read-only.
func (d *drawer) failingSwitchover() []Fault {
	at := d.between(3*time.Second, 5*time.Second)
	return []Fault{{At: at, Kind: Switchover, Who: []string{"b"}},
		{At: at, For: 16 * time.Second, Kind: KeepLock, Who: []string{"b"}}}
}

// unstoredRoute is a failover while one sidecar cannot store routes. Sometimes its host then
// restarts with the old route, and reaches only the database servers.
func (d *drawer) unstoredRoute() []Fault {
	const until = 26 * time.Second
	n, at := pick(d.r, nodeNames...), d.between(faultsFrom, 4*time.Second)
	crash := at + d.between(0, 4*time.Second)
	back := crash + d.between(time.Second, 6*time.Second)
	faults := []Fault{{At: at, For: until - at, Kind: pick(d.r, UseInodes, LockFiles), Who: []string{n}}}
	if d.r.IntN(2) == 0 {
		return append(faults, Fault{At: crash, For: back - crash, Kind: Crash, Who: []string{"a"}})
	}
	return append(faults, d.hidePrimary(n, crash, until),
		Fault{At: crash, For: back - crash, Kind: Partition, Who: []string{"a"}, OtherSide: []string{n}},
		Fault{At: back, For: time.Second / 2, Kind: KillHost, Who: []string{n}},
		Fault{At: back, For: until - back, Kind: Partition, Who: []string{n}, OtherSide: without(nodeNames, n)})
}

// mild removes faults that Remora does not promise to survive. If a ProxySQL hangs while its
// sidecar is dead or frozen, only the watchdog can cut it off, which is not simulated. If
// the sidecar
// is isolated, only a cutoff method can. And Remora can only revert it if one operator makes a
// server writable while another one routes to it.
func (s *Schedule) mild() {
	edited := slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind == EditProxy })
	kinds := []FaultKind{Kill, FreezeNode, KillHost, HangDisk, Suspend, ReplaceDisk, Remove}
	if !s.KillHungProxy {
		kinds = append(kinds, Partition, Slow)
	}
	sidecars := slices.ContainsFunc(s.Faults, func(f Fault) bool { return slices.Contains(kinds, f.Kind) })
	for i := range s.Faults {
		if f := &s.Faults[i]; sidecars && f.Kind == FreezeProxy {
			f.Kind = KillProxy
		}
		if f := &s.Faults[i]; edited && f.Kind == OpenServer {
			f.Kind = CloseServer
		}
	}
}

// latecomer is a node that misses the start of the first fault, and whose ledger is slow to catch
// up when it returns.
func (d *drawer) latecomer(first time.Duration) []Fault {
	n := d.r.IntN(len(nodeNames))
	others := slices.Delete(slices.Clone(nodeNames), n, n+1)
	at := max(faultsFrom, first-time.Second/2).Round(time.Millisecond)
	delay := 50*time.Millisecond + time.Duration(d.r.Int64N(int64(250*time.Millisecond)))
	return []Fault{
		{At: at, For: 4 * time.Second, Kind: KillHost, Who: []string{nodeNames[n]}},
		{At: at, For: 8 * time.Second, Kind: Slow, Who: []string{nodeNames[n]}, OtherSide: others,
			Delay: delay.Round(time.Millisecond)},
	}
}

// deaf is a node that gets leases and no ledger, and whose proxy restarts then.
func (d *drawer) deaf(first time.Duration) []Fault {
	n := d.r.IntN(len(nodeNames))
	others := slices.Delete(slices.Clone(nodeNames), n, n+1)
	first = first.Round(time.Millisecond)
	return []Fault{
		{At: first - time.Second/2, For: 8 * time.Second, Kind: Partition, Who: []string{nodeNames[n]}, OtherSide: others,
			Traffic: RaftPort},
		{At: first + 4500*time.Millisecond, For: time.Second / 2, Kind: KillProxy, Who: []string{nodeNames[n]}},
	}
}

// fork is a replica that diverges, followed by the death of the primary.
func fork(first time.Duration) []Fault {
	first = first.Round(time.Millisecond)
	return []Fault{
		{At: first, For: 7 * time.Second, Kind: Partition, Who: []string{"a"}, OtherSide: []string{"b"}, Traffic: SQLPort},
		{At: first + 200*time.Millisecond, Kind: Errant, Who: []string{"b"}},
		{At: first + 4*time.Second, For: 4 * time.Second, Kind: Crash, Who: []string{"a"}},
	}
}

// blackout is a power failure of all servers, which then boot one after the other. Sometimes it
// includes the sidecars.
func (d *drawer) blackout(first time.Duration) (faults []Fault) {
	first = first.Round(time.Millisecond)
	boots := func() time.Duration {
		return (time.Second/2 + time.Duration(d.r.Int64N(int64(7*time.Second)))).Round(time.Millisecond)
	}
	for i := range d.s.Servers {
		faults = append(faults, Fault{At: first, For: boots(), Kind: Crash, Who: []string{string(rune('a' + i))}})
	}
	if d.r.IntN(2) == 0 {
		for _, n := range nodeNames {
			faults = append(faults, Fault{At: first, For: boots(), Kind: KillHost, Who: []string{n}})
		}
	}
	return faults
}

// lostRelayLog is a replica that alone has received the last transactions, and has not applied
// them. It crashes together with the primary, and returns first.
func (d *drawer) lostRelayLog() []Fault {
	at := d.between(faultsFrom, 3*time.Second)
	crash := at + d.between(time.Second/10, 2*time.Second)
	return []Fault{
		{At: at, For: crash - at, Kind: Lag, Who: []string{"b"}},
		{At: at, For: crash - at, Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()[1:]},
		{At: crash, For: d.between(time.Second/10, 2*time.Second), Kind: Crash, Who: []string{"b"}},
		{At: crash, For: healed - crash, Kind: Crash, Who: []string{"a"}},
	}
}

// draws returns one of several random streams of a seed.
func draws(seed, stream uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, stream))
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// drawer draws faults.
type drawer struct {
	r     *rand.Rand
	s     *Schedule
	loses bool // a disk or what was not synced: no second such fault beside it
}

// fault generates a random fault. The first one usually requires a recovery.
func (d *drawer) fault(i int) Fault {
	r := d.r
	f := Fault{For: time.Second/2 + time.Duration(r.Int64N(int64(7*time.Second)))}
	if i == 0 && r.IntN(4) > 0 {
		f.Kind = pick(r, Crash, Crash, Freeze, Partition, Partition, Switchover, Switchover, PowerLoss)
	} else {
		f.Kind = pick(r, Crash, Freeze, Lag, InvalidAnswers, TooManyConnections, FailActs, Kill, Kill, FreezeNode,
			FreezeNode, Suspend, SetClock, HangDisk, KillProxy, KillProxy,
			FreezeProxy, FreezeProxy, KillHost, Partition, Partition, Partition, Slow, Switchover, CloseServer, OpenServer,
			StopReplica, Errant,
			EditProxy, LoseDisk, PowerLoss)
	}
	if f.Kind == PowerLoss || f.Kind == LoseDisk {
		if d.loses {
			f.Kind = Crash
		}
		d.loses = true
	}
	switch f.Kind {
	case Crash, PowerLoss, Freeze, InvalidAnswers, TooManyConnections, FailActs, CloseServer:
		f.Who = []string{d.server(true)}
	case Lag, StopReplica, Errant, Switchover, LoseDisk, OpenServer:
		f.Who = []string{d.server(false)}
	case Kill, FreezeNode, Suspend, SetClock, HangDisk, KillHost:
		f.Who = []string{pick(r, "leader", "leader", "n1", "n2", "n3")}
	case KillProxy, FreezeProxy:
		f.Who = []string{pick(r, nodeNames...)}
	case EditProxy:
		f.Who, f.OtherSide = []string{pick(r, nodeNames...)}, []string{d.server(false)}
	case Partition:
		d.partition(&f)
	case Slow:
		f.Who, f.OtherSide = d.split()
		f.Delay, f.Loss = time.Duration(r.Int64N(int64(300*time.Millisecond))).Round(time.Millisecond),
			float64(r.IntN(3))/10
	}
	if f.Kind == SetClock {
		f.Delay = time.Duration(r.Int64N(int64(20*time.Second)) - int64(10*time.Second)).Round(time.Millisecond)
	}
	if f.Kind == PowerLoss {
		f.For = max(f.For, 6*time.Second) // shorter, and old GTIDs would name new transactions: no set can show that
	}
	switch f.Kind {
	case Switchover, CloseServer, OpenServer, StopReplica, Errant, EditProxy, SetClock:
		f.For = 0
	}
	return f
}

// server chooses a random server. If the primary is allowed, it is chosen half of the time.
func (d *drawer) server(primary bool) string {
	if primary && d.r.IntN(2) == 0 {
		return "primary"
	}
	return string(rune('a' + d.r.IntN(d.s.Servers)))
}

// partition draws who is isolated from whom: mostly a side with the primary, or one pair; in both
// directions or one; all traffic or one kind.
func (d *drawer) partition(f *Fault) {
	f.Who, f.OtherSide = d.split()
	if d.r.IntN(3) == 0 {
		f.Who, f.OtherSide = []string{pick(d.r, f.Who...)}, []string{pick(d.r, f.OtherSide...)}
	}
	f.OneWay = d.r.IntN(4) == 0
	if d.r.IntN(4) == 0 {
		f.Traffic = pick(d.r, RaftPort, APIPort, SQLPort)
	}
}

// split assigns everybody to one of two sides: the primary's has some nodes or none, and rarely a
// replica.
func (d *drawer) split() (one, other []string) {
	one = []string{"a"}
	for _, n := range nodeNames {
		if d.r.IntN(3) == 0 {
			one = append(one, n)
		} else {
			other = append(other, n)
		}
	}
	for i := 1; i < d.s.Servers; i++ {
		name := string(rune('a' + i))
		if d.r.IntN(5) == 0 {
			one = append(one, name)
		} else {
			other = append(other, name)
		}
	}
	if len(other) == 0 {
		one, other = one[1:], one[:1]
	}
	return one, other
}

// String formats the schedule as lines of text.
func (s Schedule) String() string {
	var b strings.Builder
	durability := "async"
	if s.SemiSync {
		durability = "semi_sync"
	}
	if s.MySQL {
		durability += fmt.Sprintf(" on MySQL, wait count %d", max(1, s.WaitCount))
	}
	durability += phrase.When(s.HasSites, ", two sites")
	if s.KillHungProxy {
		durability += ", with a cutoff method"
	}
	if s.IsJudged {
		durability += ", with a judge"
	}
	if s.Manual {
		durability += ", failover: manual"
	}
	durability += phrase.When(s.Clones, ", rejoin: clone") + phrase.When(s.Throttles, ", throttled")
	durability += phrase.When(s.Degrades, ", blocked: degrade") + phrase.When(s.AckTimeout > 0, ", timeout %s", s.AckTimeout)
	if s.Share > 0 {
		durability += fmt.Sprintf(", the primary watched by %d", s.Share)
	}
	fmt.Fprintf(&b, "seed %d: %d servers, %s\n", s.Seed, s.Servers, durability)
	for _, f := range s.Faults {
		fmt.Fprintf(&b, "  %s\n", f)
	}
	return b.String()
}

// Outcome is how a schedule ended.
type Outcome struct {
	Failures   []string // descriptions of violated invariants
	Trace      []string // what happened, a line each
	Writes     int
	Acked      int
	Holds      int
	Virtual    time.Duration
	Statements judge.Report
}

// Run plays the schedule in a new world. Call it in a bubble of testing/synctest.
func (s Schedule) Run(o Options) Outcome {
	o.Seed, o.Servers, o.SemiSync, o.KillHungProxy, o.Share = s.Seed, s.Servers, s.SemiSync, s.KillHungProxy, s.Share
	o.MySQL, o.WaitCount, o.Syncs, o.Manual = s.MySQL, s.WaitCount, s.Syncs, s.Manual
	o.IsJudged, o.Degrades, o.AckTimeout, o.Clones = s.IsJudged, s.Degrades, s.AckTimeout, s.Clones
	o.Throttles, o.TakesLocks = s.Throttles, s.TakesLocks
	if s.DelaysLowering > 0 {
		o.DelayBatch = delayFirstLowering(s.DelaysLowering)
	}
	create := New
	if s.HasSites {
		create = NewSites
	}
	w := create(o)
	if err := w.Start(); err != nil {
		w.fail("%v", err)
	} else {
		w.play(s.Faults)
		if (onlySidecars(s.Faults) && !s.HasSites) || s.Faulty != "" {
			w.checks.noHarm(s.Faulty)
		}
		w.Finish()
	}
	out := Outcome{Writes: len(w.history.attempts), Acked: w.history.acknowledged(), Virtual: time.Since(w.began),
		Holds: w.holds}
	if s.IsJudged {
		for _, site := range w.sites() {
			out.Statements.Add(site.judge())
		}
	}
	w.Close()
	out.Failures, out.Trace = w.failures, w.trace
	return out
}

// play injects all faults and waits until the last one has ended.
func (w *World) play(faults []Fault) {
	var all sync.WaitGroup
	for n, f := range faults {
		all.Go(func() {
			time.Sleep(f.At - time.Since(w.began))
			site := w.site(f.Site)
			repaired, declareEnd := site.declare(f)
			end := site.strike(f, n)
			select {
			case <-time.After(f.For):
			case <-repaired:
			}
			end()
			declareEnd()
		})
	}
	all.Wait()
	w.event("all faults have ended")
}

// operators sometimes adds an operator who stops or detaches a replica, or shuts a server down.
func (d *drawer) operators(first time.Duration) {
	d.r = draws(d.s.Seed, 11)
	if d.r.IntN(5) == 0 {
		d.s.Faults = append(d.s.Faults, Fault{At: d.between(faultsFrom, first+time.Second),
			For: d.between(time.Second, 6*time.Second), Kind: pick(d.r, Hold, Hold, Detach, ShutDown),
			Who: []string{d.server(false)}})
	}
}

// twoSites separates the primary, b and one node from the rest. An operator has stopped a replica
// of the larger site before, so the number of its replicas says nothing about acknowledgements.
func (d *drawer) twoSites() []Fault {
	d.s.Servers = max(d.s.Servers, 4)
	cut := d.between(3*time.Second, 6*time.Second)
	return []Fault{
		{At: faultsFrom, For: healed - faultsFrom, Kind: pick(d.r, Hold, Hold, Detach), Who: []string{"d"}},
		{At: cut, For: healed - cut, Kind: Partition, Who: []string{"a", "b", "n1"},
			OtherSide: append(d.replicas()[1:], "n2", "n3")},
	}
}

// lastAcknowledger lets b alone acknowledge a commit, and then stop or seem to stop. It fails
// together with the primary.
func (d *drawer) lastAcknowledger() []Fault {
	d.s.Servers = max(d.s.Servers, 4)
	at := d.between(faultsFrom, 3*time.Second)
	stop := at + d.between(time.Second/10, time.Second)
	crash := stop + d.between(time.Second/10, 2*time.Second)
	return []Fault{
		{At: at, For: crash - at, Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()[1:]},
		{At: stop, Kind: pick(d.r, ClearSemiSync, StopReplica), Who: []string{"b"}},
		{At: crash, For: healed - crash, Kind: Crash, Who: []string{"a", "b"}},
	}
}

// waitingCommits shuts the primary down while its commits wait for replicas that cannot reach it.
func (d *drawer) waitingCommits() []Fault {
	at := d.between(faultsFrom, 3*time.Second)
	down := at + d.between(time.Second, 6*time.Second)
	return []Fault{
		{At: at, For: healed - at, Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()},
		{At: down, For: healed - down, Kind: ShutDown, Who: []string{"a"}},
	}
}

// setFlavor also lets some larger MySQL clusters wait for two acknowledgements.
func (s *Schedule) setFlavor(isMySQL bool) {
	s.MySQL = isMySQL
	if isMySQL && s.Servers > 3 {
		s.WaitCount = pick(draws(s.Seed, 10), 1, 2)
	}
}
