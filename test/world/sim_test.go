package world

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The environment of `make sim`.
const (
	envN      = "SIM_N"      // how many schedules; empty: the 120 of `make test-all`
	envSeed   = "SIM_SEED"   // the first one's seed
	envFlavor = "SIM_FLAVOR" // mariadb, mysql, sites, busy, guarantee, return or second
	envKeep   = "SIM_KEEP"   // numbers of the faults to be kept, as a shrunk schedule prints them
)

// inBubble runs a world in virtual time. Raft sometimes leaves a request unanswered when it is shut
// down, and the goroutine that waits for it stays behind.
func inBubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	hasEnded := false
	defer func() {
		if r := recover(); r != nil && (!hasEnded || !strings.Contains(fmt.Sprint(r), "blocked goroutines remain")) {
			panic(r)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		test(t)
		hasEnded = true
	})
}

// play runs a schedule in a bubble in this process, where goroutines run in any order.
func play(t *testing.T, s Schedule, o Options) (out Outcome) {
	t.Run("seed="+strconv.FormatUint(s.Seed, 10), func(t *testing.T) {
		inBubble(t, func(*testing.T) { out = s.Run(o) })
	})
	return out
}

// TestSchedules runs schedules and checks all invariants. It stops at the first violation, shrinks
// the schedule, and prints how to reproduce it.
func TestSchedules(t *testing.T) {
	n, from, bin := number(t, envN, 120), number(t, envSeed, 1), newSimulator(t)
	if os.Getenv(envSeed) != "" && os.Getenv(envN) == "" {
		replay(t, bin, scheduleOf(from))
		return
	}
	r := run{bin: bin, n: n, from: from}
	r.play(t)
	if r.failed == nil {
		t.Logf("%d schedules from seed %d: all invariants held, %d writes acknowledged, %v", n, from, r.acked.Load(),
			time.Since(r.began).Round(time.Second))
		return
	}
	short, why := shrink(t, bin, *r.failed, r.why)
	t.Errorf("broken after %d schedules:\n%s  => %s\n\nshortest:\n%s  => %s\n\nagain: %s", r.next.Load(), r.failed, r.why,
		short, why, again(*r.failed, short))
}

// TestKinds plays some schedules of each other kind, most of them with the judge of statements.
func TestKinds(t *testing.T) {
	bin := newSimulator(t)
	for _, kind := range otherKinds {
		r := run{bin: bin, n: 20, from: 1, flavor: kind, isJudged: kind != guaranteeFlavor}
		if r.play(t); r.failed != nil {
			t.Errorf("make sim RUN=%s FLAVOR=%s SEED=%d: %s", map[bool]string{true: "Statements", false: "Schedules"}[r.isJudged],
				kind, r.failed.Seed, r.why)
		}
	}
}

func number(t *testing.T, name string, otherwise uint64) uint64 {
	v := os.Getenv(name)
	if v == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(v, 10, 64)
	if err != nil {
		t.Fatalf("%s=%q: %v", name, v, err)
	}
	return n
}

// run plays schedules until an invariant is violated.
type run struct {
	bin      simulator
	n, from  uint64
	until    []string // not empty: only failures with one of these beginnings count
	isJudged bool
	flavor   string // replaces envFlavor
	began    time.Time
	next     atomic.Uint64
	acked    atomic.Int64

	mu     sync.Mutex
	failed *Schedule
	why    string
}

func (r *run) play(t *testing.T) {
	r.began = time.Now()
	defer r.progress()()
	ctx, found := context.WithCancel(t.Context())
	defer found()
	var workers sync.WaitGroup
	for range runtime.NumCPU() {
		workers.Go(func() { r.work(ctx, t, found) })
	}
	workers.Wait()
}

func (r *run) work(ctx context.Context, t *testing.T, found func()) {
	for {
		i := r.next.Add(1) - 1
		r.mu.Lock()
		over := i >= r.n || r.failed != nil
		r.mu.Unlock()
		if over {
			return
		}
		s := scheduleFor(cmp.Or(r.flavor, os.Getenv(envFlavor)), r.from+i)
		if r.isJudged {
			s = s.WithJudge()
		}
		out := r.bin.play(ctx, s)
		r.acked.Add(int64(out.Acked))
		if why := wanted(out.Failures, r.until); why != "" {
			r.mu.Lock()
			if r.failed == nil {
				r.failed, r.why = &s, why
				t.Logf("%s  => %s", s, why) // shrinking can take minutes
				found()
			}
			r.mu.Unlock()
		}
	}
}

// wanted is the first failure, or the first of those that are looked for.
func wanted(failures, until []string) string {
	for _, f := range failures {
		if len(until) == 0 || slices.ContainsFunc(until, func(u string) bool { return strings.HasPrefix(f, u) }) {
			return f
		}
	}
	return ""
}

// progress prints the progress periodically.
func (r *run) progress() (stop func()) {
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(10 * time.Second)
		defer tick.Stop()
		for {
			select {
			case <-end:
				return
			case <-tick.C:
				done := min(r.next.Load(), r.n)
				fmt.Fprintf(os.Stderr, "%d of %d schedules, %.0f ms each, %d writes acknowledged\n", done, r.n,
					float64(time.Since(r.began).Milliseconds())/float64(max(done, 1)), r.acked.Load())
			}
		}
	}()
	return func() { close(end); <-ended }
}

// replay plays one seed and shows everything.
func replay(t *testing.T, bin simulator, s Schedule) {
	if v := os.Getenv(envKeep); v != "" {
		s = s.keep(v)
	}
	out := bin.play(t.Context(), s)
	fmt.Printf("%s\n%s\n", s, strings.Join(out.Trace, "\n"))
	for _, f := range out.Failures {
		t.Error(f)
	}
}

// keep leaves only the faults of the given numbers.
func (s Schedule) keep(numbers string) Schedule {
	var kept []Fault
	for _, word := range strings.Split(numbers, ",") {
		if i, err := strconv.Atoi(word); err == nil && i < len(s.Faults) {
			kept = append(kept, s.Faults[i])
		}
	}
	s.Faults = kept
	return s
}

// shrink removes faults one by one, as long as an invariant is still violated.
func shrink(t *testing.T, bin simulator, s Schedule, why string) (Schedule, string) {
	for i := 0; i < len(s.Faults); {
		less := s
		less.Faults = slices.Delete(slices.Clone(s.Faults), i, i+1)
		broken := wanted(bin.play(t.Context(), less).Failures, []string{why[:min(len(why), len("invariant 1"))]})
		if broken == "" {
			i++
			continue
		}
		s, why, i = less, broken, 0
	}
	return s, why
}

// again returns the command that reproduces a shrunk schedule.
func again(whole, short Schedule) string {
	var kept []string
	for i, f := range whole.Faults {
		if slices.ContainsFunc(short.Faults, func(o Fault) bool { return o.String() == f.String() }) {
			kept = append(kept, strconv.Itoa(i))
		}
	}
	return fmt.Sprintf("make sim FLAVOR=%s SEED=%d KEEP=%s", os.Getenv(envFlavor), whole.Seed, strings.Join(kept, ","))
}

// scheduleOf returns the schedule of a seed for the requested flavor.
func scheduleOf(seed uint64) Schedule { return scheduleFor(os.Getenv(envFlavor), seed) }

const sitesFlavor, busyFlavor, guaranteeFlavor, returnFlavor = "sites", "busy", "guarantee", "return"

const secondFaultFlavor, loneFlavor = "second", "lone"

// otherKinds are the flavors besides plain replication.
var otherKinds = []string{sitesFlavor, busyFlavor, guaranteeFlavor, returnFlavor, secondFaultFlavor, loneFlavor}

func scheduleFor(flavor string, seed uint64) Schedule {
	if flavor == busyFlavor {
		return NewBusySchedule(seed, seed%2 == 0)
	}
	if flavor == guaranteeFlavor {
		return NewGuaranteeSchedule(seed, seed%2 == 0)
	}
	if flavor == loneFlavor {
		return NewLoneSchedule(seed, seed%2 == 0)
	}
	if flavor == returnFlavor {
		return NewReturnSchedule(seed, seed%2 == 0)
	}
	if flavor == sitesFlavor {
		return NewSchedule(seed, seed%2 == 0).AtSites()
	}
	if flavor == secondFaultFlavor {
		return NewSecondFaultSchedule(seed, seed%2 == 0)
	}
	isMySQL := flavor == "mysql" || (flavor == "" && seed%2 == 0)
	if seed%20 >= 18 { // random faults rarely have this order
		return NewSecondFaultSchedule(seed, isMySQL)
	}
	return NewSchedule(seed, isMySQL)
}
