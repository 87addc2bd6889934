package fleet_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// guarded is a fleet with hosts, watchdogs and 16 clients.
type guarded struct {
	*fleet.Fleet
	load *lab.Load
}

func startGuarded(t *testing.T, semiSync bool, limit time.Duration) (context.Context, guarded) {
	lab.NetworkForTest(t)
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	f, err := fleet.Start(ctx, newLab(t, lab.Options{}), fleet.Options{Hosts: true,
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: semiSync, SemiSyncTimeout: 60 * 24 * time.Hour}}})
	must(t, err)
	t.Logf("lab: proxies: %s", f.ProxyKind())
	_, err = f.StartWatchdogs(ctx)
	must(t, err)
	load, err := f.Load(ctx, lab.LoadOptions{Writers: 16, Pace: 100 * time.Millisecond})
	must(t, err)
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	return ctx, guarded{f, load}
}

// forAll applies a function to several processes, without a pause between them.
func forAll(list []*lab.Process, do func(*lab.Process) error) (err error) {
	for _, p := range list {
		err = errors.Join(err, do(p))
	}
	return err
}

// editConfig replaces a text in the configuration of a sidecar.
func editConfig(p *lab.Process, old, now string) error {
	text, err := os.ReadFile(p.ConfigFile())
	if err != nil {
		return err
	}
	return os.WriteFile(p.ConfigFile(), bytes.Replace(text, []byte(old), []byte(now), 1), 0o600)
}

// Each fault outlasts a lease. In the nightly tests it lasts for up to 10 minutes.
func TestWritesSurviveTheFailureOfRemora(t *testing.T) {
	t.Parallel()
	for name, semiSync := range map[string]bool{"async": false, "semi_sync": true} {
		if !semiSync && !suite.IsLong() {
			continue // TestASilentProxyNeverGivesTwoWriters covers it
		}
		t.Run(name, func(t *testing.T) {
			ctx, f := startGuarded(t, semiSync, 20*time.Minute)
			for _, fault := range fleetFaults(t, ctx, f) {
				if !suite.IsNightly() {
					fault.lasts = f.LeaseTTL() + f.FenceTime() + time.Second
				}
				began := time.Now()
				must(t, fault.begin())
				hold(ctx, fault.lasts)
				must(t, fault.end())
				must(t, f.Converged(ctx))
				seen := f.load.Window(began, time.Now())
				t.Logf("%s for %s: %d writes, %d errors, longest pause %s", fault.name, fault.lasts, seen.Acked,
					len(seen.Failures), seen.LongestGap().Round(time.Millisecond))
				if len(seen.Failures) > 0 {
					t.Errorf("%s: clients noticed it: %s %v", fault.name, seen, seen.Samples(3))
				}
				suite.Within(t, "the longest wait of a client", seen.LongestGap(), time.Second)
				if fault.name == "all links cut" { // the next fault would end the term before the leader records it
					eventually(t, ctx, "the time without a leader in the history", func() (bool, string) {
						out := remora(t, ctx, f.Fleet, "", "events")
						return strings.Contains(out.stdout, "no leader"), out.stdout + out.stderr
					})
				}
			}
			nothingLost(t, ctx, f.Fleet, f.load)
		})
	}
}

type fleetFault struct {
	name       string
	lasts      time.Duration
	begin, end func() error
}

func fleetFaults(t *testing.T, ctx context.Context, f guarded) []fleetFault {
	all, start := f.Sidecars, func(p *lab.Process) error { return p.Start(ctx) }
	return []fleetFault{
		{"two sidecars killed", 10 * time.Minute, func() error { return forAll(all[1:], (*lab.Process).Kill) },
			func() error {
				remora(t, ctx, f.Fleet, "", "status", "-v").want(t, 2, "NO LEADER",
					"writes open", "Start the sidecar on node2 and node3")
				return forAll(all[1:], start)
			}},
		{"all links cut", 30 * time.Second,
			func() error { return f.Network.Cut(ctx, lab.Cut{From: f.Nodes, To: f.Nodes}) },
			func() error { return f.Network.Cut(ctx) }},
		{"all sidecars frozen", 30 * time.Second, func() error { return forAll(all, (*lab.Process).Freeze) },
			func() error { return forAll(all, (*lab.Process).Thaw) }},
		{"all sidecars killed, and one started again", 30 * time.Second,
			func() error { return errors.Join(forAll(all, (*lab.Process).Kill), start(all[0])) },
			func() error { return forAll(all[1:], start) }},
		{"all restarted with an invalid file", 30 * time.Second,
			func() error {
				return errors.Join(forAll(all, func(p *lab.Process) error { return editConfig(p, "seeds:", "seed:") }),
					forAll(all, func(p *lab.Process) error { return p.Stop(ctx) }), forAll(all, start))
			},
			func() error {
				remora(t, ctx, f.Fleet, "", "status", "-v").want(t, 0, "last valid configuration", "clusters.main.seed")
				remora(t, ctx, f.Fleet, "", "config", "check").want(t, 1, "clusters.main.seed")
				return forAll(all, func(p *lab.Process) error {
					return errors.Join(editConfig(p, "seed:", "seeds:"),
						p.Restart(ctx))
				})
			}},
	}
}

// The proxy of node1 goes on writing to the old primary while the others replace it.
func TestASilentProxyNeverGivesTwoWriters(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	for _, c := range []struct {
		name                        string
		semiSync, seesAll, onlyLong bool
	}{
		{"async, the node reaches all servers", false, true, false},
		{"async, the node is isolated with the primary", false, false, true},
		{"semi_sync, the node reaches all servers", true, true, true},
		{"semi_sync, the node is isolated with the primary", true, false, true},
	} {
		if c.onlyLong && !suite.IsLong() {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			ctx, f := startGuarded(t, c.semiSync, 4*time.Minute)
			awaitUptime(t, ctx, f.Fleet)
			node, primary := f.Nodes[:1], f.Network.Hosts[3:4]
			rest := f.Network.Others(node[0], primary[0])
			cuts := lab.Partition(slices.Concat(node, primary), rest)
			if c.seesAll {
				cuts = lab.Partition(node, f.Nodes[1:])
				began := time.Now()
				must(t, f.Network.Cut(ctx, cuts...))
				outlastLease(ctx, f.Fleet)
				seen := f.load.Window(began, time.Now())
				if len(seen.Failures) > 0 {
					t.Errorf("clients noticed that a sidecar is cut off: %s", seen)
				}
				suite.Within(t, "the longest wait of a client", seen.LongestGap(), time.Second)
				cuts = append(cuts, lab.Partition(primary, rest)...)
			}
			must(t, f.Network.Cut(ctx, cuts...))
			f.checkOneWriter(t, ctx, time.Now())
		})
	}
}

// checkOneWriter checks that the clients of node1 get no acknowledgement after another client has
// got one from the new primary.
func (f guarded) checkOneWriter(t *testing.T, ctx context.Context, cut time.Time) {
	var opened, last time.Time
	eventually(t, ctx, "writes on the new primary", func() (bool, string) {
		for writer, at := range f.load.AwaitWritesByClient(cut) {
			if writer%len(f.Nodes) != 0 && !at.IsZero() && (opened.IsZero() || at.Before(opened)) {
				opened = at
			}
		}
		return !opened.IsZero(), "none"
	})
	outlastLease(ctx, f.Fleet)
	for _, w := range f.load.Acked() {
		if (w.Writer-1)%len(f.Nodes) == 0 && w.At.After(last) {
			last = w.At
		}
	}
	t.Logf("after the cut, the old primary acknowledged until %s, and the new one from %s",
		last.Sub(cut).Round(time.Millisecond), opened.Sub(cut).Round(time.Millisecond))
	if last.After(opened) {
		t.Error("two servers acknowledged writes")
	}
	must(t, f.Network.Cut(ctx))
	primary, err := f.Primary(ctx)
	for err == nil && primary == f.DB.Servers[0] { // node1 may still have the old route
		hold(ctx, 100*time.Millisecond)
		primary, err = f.Primary(ctx)
	}
	must(t, err)
	routed(t, ctx, f.Fleet, primary.Addr)
}

// All sidecars are down when the primary dies. An operator follows docs/on-call/by-hand.md.
func TestAnOperatorFailsOverWithoutTheFleet(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, fleet.Options{}, lab.LoadOptions{Writers: 3, Pace: 50 * time.Millisecond})
	_, err := f.StartWatchdogs(ctx)
	must(t, err)
	old, chosen, other := f.DB.Servers[0], f.DB.Servers[2], f.DB.Servers[1]
	run := func(stdin, line string) output { return remora(t, ctx, f, stdin, strings.Fields(line)...) }
	run("", "proxy fence main --yes").want(t, 3, "controls this proxy", "nothing was changed")
	must(t, forAll(f.Sidecars, (*lab.Process).Kill))

	must(t, f.Proxies[0].Restart(ctx))
	opens(t, ctx, f.Proxies[0], old.Addr) // by the watchdog

	run("", "status --without-leader").want(t, 0, "primary "+old.Addr, other.Addr)
	run("", "topology --without-leader").want(t, 0, old.Addr, chosen.Addr)
	if out := run("", "doctor --without-leader"); strings.Contains(out.stdout, "sidecar is") || out.stderr != "" {
		t.Errorf("doctor complains about the sidecars: %+v", out)
	}
	run("", "proxy fence main").want(t, 3, "--yes")
	opens(t, ctx, f.Proxies[0], old.Addr)
	run("", "proxy fence main --yes").want(t, 0, "cannot write")
	closes(t, ctx, f.Proxies[0], time.Now(), time.Second)
	run("", "status --without-leader").want(t, 2, "remora proxy open main --primary "+old.Addr)
	run("", "proxy open main --yes --primary "+other.Addr).want(t, 3, "is read-only")
	run("", "proxy open main --yes --primary "+old.Addr).want(t, 0, "Remora will not fence this proxy")
	opens(t, ctx, f.Proxies[0], old.Addr)

	load.Stop()
	must(t, f.DB.CaughtUp(ctx))
	must(t, old.Kill())
	must(t, errors.Join(chosen.StopReceiver(ctx), other.StopReceiver(ctx)))
	must(t, errors.Join(chosen.StopReplication(ctx), chosen.Exec(ctx, "RESET REPLICA ALL"), chosen.SetWritable(ctx, true),
		other.StopReplication(ctx), other.Replicate(ctx, chosen, 0)))
	for node := range f.Nodes {
		remoraOn(t, ctx, f, node, "", "proxy", "open", "main", "--yes", "--primary", chosen.Addr).
			want(t, 0, old.Addr+" cannot be queried")
	}
	load, err = f.Load(ctx, lab.LoadOptions{Writers: 3, Pace: 50 * time.Millisecond})
	must(t, err)
	began, err := load.AwaitWrites(ctx, time.Now())
	must(t, err)
	outlastLease(ctx, f) // the watchdogs must not fence
	must(t, forAll(f.Sidecars, func(p *lab.Process) error { return p.Start(ctx) }))
	eventually(t, ctx, "the fleet to record the changes", func() (bool, string) {
		out := run("", "events")
		c, _ := state(ctx, f)
		return strings.Count(out.stdout, "While there was no leader") >= 3 && string(c.Primary) == chosen.Addr &&
			c.Writes.Possible == model.WritesPossible, fmt.Sprint(c.Message, out)
	})
	hold(ctx, f.LeaseTTL())
	seen := load.Window(began, time.Now())
	if len(seen.Failures) > 0 {
		t.Errorf("clients noticed the return of the fleet: %s %v", seen, seen.Samples(3))
	}
	suite.Within(t, "the longest wait of a client", seen.LongestGap(), time.Second)
}

func TestAFleetWithoutItsDataStartsAboveTheEpochsOfItsProxies(t *testing.T) {
	t.Parallel()
	ctx, f, load := start(t, fleet.Options{}, forSwitchover(lab.LoadOptions{Writers: 3, Pace: 50 * time.Millisecond}))
	for range 3 { // a new ledger begins at about epoch 12
		_, err := f.Switchover(ctx, load, 0, "")
		must(t, err)
	}
	before := ledState(t, ctx, f)
	must(t, forAll(f.Sidecars, (*lab.Process).Kill))
	for i := range f.Sidecars {
		must(t, os.RemoveAll(f.DataDir(i)))
	}
	must(t, forAll(f.Sidecars, func(p *lab.Process) error { return p.Start(ctx) }))
	must(t, f.Converged(ctx))
	if now := ledState(t, ctx, f); now.Epoch <= before.Epoch || now.Primary != before.Primary {
		t.Errorf("%s at epoch %d, and before %s at %d", now.Primary, now.Epoch, before.Primary, before.Epoch)
	}
	nothingLost(t, ctx, f, load)
}

// These typing errors pass the validation.
func TestASidecarThatCannotStartUsesItsLastConfiguration(t *testing.T) {
	t.Parallel()
	ctx, f, _ := start(t, fleet.Options{Nodes: 1, Config: "api: {hosts: []}\n"}, lab.LoadOptions{Writers: 1,
		Pace: time.Second})
	node := f.Sidecars[0]
	const right, wrong = "api: {hosts: []}", `api: {listen: "192.0.2.1:3030"}`
	fallsBack := says(t, node, "using last valid copy")
	must(t, errors.Join(editConfig(node, right, wrong), node.Restart(ctx), f.Converged(ctx)))
	eventually(t, ctx, "the sidecar to refuse "+wrong, fallsBack)
	must(t, editConfig(node, wrong, right))
	// The clusters in the ledger count, and the difference is reported.
	for right, wrong := range map[string]string{"writer: 10": "writer: 11", "  main:": "  mian:"} {
		must(t, errors.Join(editConfig(node, right, wrong), node.Restart(ctx), f.Converged(ctx)))
		eventually(t, ctx, "the report of "+wrong, func() (bool, string) {
			out := remora(t, ctx, f, "", "status", "-v").stdout
			return strings.Contains(out, "config diff"), out
		})
		must(t, editConfig(node, wrong, right))
	}
	must(t, errors.Join(node.Kill(), editConfig(node, "REMORA_MYSQL_PASSWORD", "REMORA_MYSQL_PASSWROD")))
	remora(t, ctx, f, "", "status", "--without-leader").want(t, 0, "using the last valid configuration")
}
