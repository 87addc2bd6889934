// Package hostile sends hostile traffic to every port of a fleet's sidecars while
// clients write, and reports lost leases, client errors and memory.
package hostile

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// memoryLimit is how much more memory a sidecar may use under attack, in bytes.
const memoryLimit = 256 << 20

// hold is how long one hostile connection lasts at most.
const hold = 10 * time.Second

// Options describe an attack.
type Options struct {
	T           time.Duration // how long it lasts
	Connections int           // open at the same time, to all ports together
	Forge       bool          // send complete raft messages too, which only authentication can refuse
}

// Count is the traffic of one kind.
type Count struct {
	Name                  string
	Connections, Messages int64
}

// Report is the result of an attack.
type Report struct {
	Ports    []string
	Counts   []Count
	Sidecars []Usage
	Acked    int
	Failures []lab.Failure // of the clients
}

// Passed tells whether no lease was lost, no client saw an error, and memory stayed
// within its limit.
func (r *Report) Passed() bool {
	for _, u := range r.Sidecars {
		if u.LostLeases > 0 || u.Highest-u.Before > memoryLimit {
			return false
		}
	}
	return len(r.Failures) == 0 && r.Acked > 0
}

func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "ports: %s\n", strings.Join(r.Ports, " "))
	for _, c := range r.Counts {
		fmt.Fprintf(&b, "%-32s %8d connections %8d messages\n", c.Name, c.Connections, c.Messages)
	}
	for _, u := range r.Sidecars {
		fmt.Fprintf(&b, "%s: %d lost leases, memory %d MB before, %d MB at most, %d MB after\n", u.Name, u.LostLeases,
			u.Before>>20, u.Highest>>20, u.After>>20)
	}
	fmt.Fprintf(&b, "clients: %d writes acknowledged, %d errors\n", r.Acked, len(r.Failures))
	for _, f := range r.Failures[:min(5, len(r.Failures))] {
		fmt.Fprintf(&b, "  %s\n", f)
	}
	return b.String()
}

// target is a sidecar under attack.
type target struct {
	*lab.Process
	leaseHolds func() bool
}

// targetsOf adds an agent to a fleet, and returns all sidecars with the ports on which they listen.
func targetsOf(ctx context.Context, f *fleet.Fleet) (sidecars []target, ports []string, err error) {
	agent, err := f.AddAgent(ctx, "attacked")
	if err != nil {
		return nil, nil, err
	}
	sidecars = []target{{agent.Process, agent.LeaseHolds}}
	for i, s := range f.Sidecars {
		sidecars = append(sidecars, target{s, func() bool { return f.LeaseHolds(i) }})
	}
	for _, s := range sidecars {
		own, err := listening(s.PID())
		if ports = append(ports, own...); len(own) == 0 {
			return nil, nil, errors.Join(fmt.Errorf("%s has no open port", s.Name), err)
		}
	}
	return sidecars, ports, nil
}

// Run attacks every open port of the voters and of a new agent while a load writes.
func Run(ctx context.Context, f *fleet.Fleet, load *lab.Load, opts Options) (*Report, error) {
	sidecars, targets, err := targetsOf(ctx, f)
	if err != nil {
		return nil, fmt.Errorf("find the ports of the sidecars: %w", err)
	}
	r := &Report{Counts: make([]Count, len(attacks)), Ports: targets}
	for i, a := range attacks {
		r.Counts[i].Name = a.name
	}
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, opts.T)
	defer cancel()
	var running sync.WaitGroup
	r.Sidecars = make([]Usage, len(sidecars))
	for i, s := range sidecars {
		prefer(s.PID())
		r.Sidecars[i] = Usage{Name: s.Name, Before: memory(s.PID())}
		running.Go(func() { r.Sidecars[i].watch(ctx, s.PID(), s.leaseHolds) })
	}
	for i := range opts.Connections {
		kind := i % len(attacks)
		target := targets[i/len(attacks)%len(targets)]
		running.Go(func() {
			select { // spread over the time, as real attackers are
			case <-ctx.Done():
			case <-time.After(again * time.Duration(i) / time.Duration(opts.Connections)):
				repeat(ctx, attacks[kind], target, &r.Counts[kind])
			}
		})
	}
	if opts.Forge {
		forged := Count{Name: "forged raft messages", Connections: int64(len(targets))}
		for _, target := range targets {
			running.Go(func() { atomic.AddInt64(&forged.Messages, int64(forge(ctx, target))) })
		}
		defer func() { r.Counts = append(r.Counts, forged) }()
	}
	running.Wait()
	w := load.Window(begin, time.Now())
	r.Acked, r.Failures = w.Acked, w.Failures
	return r, nil
}

// prefer gives a sidecar the priority of its systemd unit, if this process may do that. A real
// attacker has other machines; here he shares the CPU time with the fleet.
func prefer(pid int) {
	const nice = -10
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	for _, thread := range threads {
		if id, err := strconv.Atoi(filepath.Base(thread)); err == nil {
			_ = unix.Setpriority(unix.PRIO_PROCESS, id, nice)
		}
	}
}

// again is the minimum time between two connections of one attacker. Without it, the attacker would
// use the CPU time of the fleet.
const again = 10 * time.Second

// repeat opens one connection after the other.
func repeat(ctx context.Context, a attack, target string, count *Count) {
	tick := time.NewTicker(again)
	defer tick.Stop()
	for ctx.Err() == nil {
		attackOnce(ctx, a, target, count)
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

func attackOnce(ctx context.Context, a attack, target string, count *Count) {
	ctx, cancel := context.WithTimeout(ctx, hold)
	defer cancel()
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", target)
	if err != nil {
		return // refused or not accepted: what a limit does
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	atomic.AddInt64(&count.Connections, 1)
	atomic.AddInt64(&count.Messages, int64(a.send(ctx, conn)))
	for buffer := make([]byte, 512); err == nil; { // until the sidecar closes it
		_, err = conn.Read(buffer)
	}
}
