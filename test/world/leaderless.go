package world

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// This file simulates and checks what happens to proxies that no leader reaches.

// bootID is the same for all machines, which never reboot.
const bootID = "boot"

// watch runs the watchdog of a node. It is a process of its own on the host of the proxy.
func (n *node) watch() {
	p := &process{node: n, host: n.proxy.host, ctx: n.w.ctx}
	cfg := n.w.config(n.name).Lease
	watchdog := &proxy.Watchdog{
		Proxy: admin{p, n.proxy}, TTL: cfg.TTL.D(), Grace: cfg.FenceTime.D() / 4, Clock: p.clock, Boot: bootID,
		Hostgroups: map[string]int{Cluster: 10}, Log: n.log().With("part", "watchdog"),
		ReadLease: n.readLease, ReadStore: n.readStore, SaveConfirmed: n.saveConfirmed,
		Confirmer: lease.NewConfirmer(func(cluster string, a topology.Addr) lease.Prober {
			return p.prober(cluster, a, func() {})
		}),
	}
	for sleep(p.ctx, cfg.FenceTime.D()/4) {
		_, _ = watchdog.Check(p.ctx)
	}
}

func (n *node) log() *slog.Logger {
	if n.w.options.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return n.w.options.Log.With("node", n.name)
}

// saveLease writes the lease file, which is in memory and does not depend on the disk.
func (p *process) saveLease(r lease.Record) error {
	if err := p.enter(p.ctx); err != nil {
		return err
	}
	p.node.w.mu.Lock()
	defer p.node.w.mu.Unlock()
	p.node.lease = &r
	return nil
}

func (n *node) saveConfirmed(r lease.Record) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	n.confirmed = r
}

func (n *node) readConfirmed() lease.Record {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	return n.confirmed
}

func (n *node) readLease() (lease.Record, error) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	if n.lease == nil {
		return lease.Record{}, fs.ErrNotExist
	}
	return *n.lease, nil
}

// readStore also works while writes hang, because the file is in the page cache.
func (n *node) readStore() (proxy.Store, error) {
	n.w.mu.Lock()
	d := n.disk
	n.w.mu.Unlock()
	stored := proxy.StoredSpecs{Specs: &ledger.Specs{}}
	d.mu.Lock()
	raw := d.files[proxy.SpecsFile]
	d.mu.Unlock()
	if !bytes.Equal(raw, n.specsText) { // decoding it for each check would slow the simulation down
		_ = json.Unmarshal(raw, &stored)
		n.specsText, n.specs = raw, stored.Specs
	}
	return proxy.Store{Routes: d.routes(), Overrides: &proxy.Overrides{}, Specs: cmp.Or(n.specs, stored.Specs)}, nil
}

// storedRoutes returns the routes of a starting sidecar.
func (d *disk) storedRoutes() *proxy.Acknowledged {
	stored := proxy.NewAcknowledged(func(routes map[string]topology.Route) error {
		return diskPort{d}.Save(config.AcknowledgedFile, routes)
	})
	stored.Restore(d.routes())
	return stored
}

// reading is what decides whether a server confirms a route.
type reading struct {
	addr, source topology.Addr
	readOnly     bool
}

// hasSeen reports whether a process has recently read the writer of a route as writable, and a
// majority of the listed servers in their roles. The caller holds the mutex.
func (p *process) hasSeen(route topology.Route) bool {
	ttl, seen := p.node.w.config(p.node.name).Lease.TTL.D(), map[topology.Addr]bool{}
	for r, at := range p.readings {
		if isWriter := r.addr == route.Writer; time.Since(at) <= ttl && r.readOnly != (isWriter && !route.IsStandby) &&
			(isWriter || r.source != "") && slices.Contains(route.Listed(), r.addr) {
			seen[r.addr] = true
		}
	}
	return seen[route.Writer] && 2*len(seen) > len(route.Replication)
}

// onlySidecars reports whether no fault affects a database server, a proxy or the network between
// them.
func onlySidecars(faults []Fault) bool {
	return !slices.ContainsFunc(faults, func(f Fault) bool {
		if f.Kind == Partition {
			return slices.ContainsFunc(slices.Concat(f.Who, f.OtherSide),
				func(name string) bool { return !slices.Contains(nodeNames, name) })
		}
		return !slices.Contains([]FaultKind{Kill, FreezeNode, HangDisk, UseInodes, LockFiles}, f.Kind)
	})
}

// noHarm checks invariant 13: while only sidecars and one host without the primary fail, every
// write on the other hosts succeeds. The limit is longer than a second, like all times of the
// simulation.
func (c *checks) noHarm(faulty string) {
	const limit = 2 * time.Second
	c.w.Wait(2 * clientPatience)
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	for _, a := range c.w.history.attempts {
		if nodeNames[a.client] != faulty && (a.ended.Sub(a.began) > limit || (a.ended.IsZero() &&
			time.Since(a.began) > limit)) {
			c.w.failLocked("invariant 13: the primary and the proxy were healthy, but the write through %s at %.3fs failed "+
				"or was slow",
				nodeNames[a.client], a.began.Sub(c.w.began).Seconds())
			return
		}
	}
}

// between draws a duration.
func (d *drawer) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(d.r.Int64N(int64(most-least)))).Round(time.Millisecond)
}

// fleetOutage strikes only sidecars, usually a majority of them.
func (d *drawer) fleetOutage() (faults []Fault) {
	for _, n := range nodeNames {
		for at := faultsFrom; at < faultsUntil && d.r.IntN(5) > 0; {
			f := d.silence(n, at+d.between(0, 2*time.Second), d.between(time.Second/10, 10*time.Second))
			faults, at = append(faults, f), f.At+f.For
		}
	}
	return faults
}

// silence separates a sidecar from the fleet. Its proxy still reaches all servers.
func (d *drawer) silence(node string, at, lasts time.Duration) Fault {
	f := Fault{At: at, For: lasts, Kind: pick(d.r, Kill, FreezeNode, HangDisk, Partition, Partition, Partition),
		Who: []string{node}}
	if f.Kind == Partition {
		f.OtherSide, f.Traffic, f.OneWay = without(nodeNames, node), pick(d.r, AllTraffic, AllTraffic, APIPort),
			d.r.IntN(3) == 0
	}
	return f
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}

// replicas returns the hosts of the first replicas.
func (d *drawer) replicas() []string { return []string{"b", "c", "d", "e"}[:d.s.Servers-1] }

// hidePrimary makes the primary look dead for everybody except one node.
func (d *drawer) hidePrimary(node string, at, until time.Duration) Fault {
	return Fault{At: at, For: until - at, Kind: Partition, Who: []string{"a"},
		OtherSide: append(without(nodeNames, node), d.replicas()...)}
}

// silentProxy is a failover while one proxy goes on writing to the old primary. Sometimes that node
// reaches a replica slowly or not at all, a replica restarts, or the leader changes.
func (d *drawer) silentProxy() []Fault {
	const until = 22 * time.Second
	n, at := pick(d.r, nodeNames...), d.between(faultsFrom, 4*time.Second)
	hidden := at + d.between(0, 5*time.Second)
	faults := []Fault{d.silence(n, at, until-at), d.hidePrimary(n, hidden, until)}
	for range d.r.IntN(3) {
		f := Fault{At: hidden + d.between(0, 7*time.Second), For: d.between(time.Second/10, 3*time.Second),
			Kind: pick(d.r, Crash, Partition, Slow, Kill, KillProxy), Who: []string{n}}
		switch f.Kind {
		case Crash:
			f.Who = []string{pick(d.r, d.replicas()...)}
		case Partition:
			f.At, f.For, f.OtherSide = hidden, until-hidden, d.replicas()
		case Slow:
			f.At, f.For, f.OtherSide = hidden, until-hidden, []string{pick(d.r, "a", "b", "c")}
			f.Delay = d.between(time.Second/2, 3*time.Second/4)
		case Kill:
			f.Who = []string{pick(d.r, n, "leader")}
		}
		faults = append(faults, f)
	}
	return faults
}

// outdatedList is a proxy whose route lacks some or all replicas, because they were down. They
// return before the failover. The node may become silent before it has acknowledged that route.
func (d *drawer) outdatedList() (faults []Fault) {
	const until = 26 * time.Second
	n, back := pick(d.r, nodeNames...), faultsFrom+6*time.Second
	for _, replica := range d.replicas()[:pick(d.r, 1, 1, d.s.Servers-1)] {
		faults = append(faults, Fault{At: faultsFrom, For: back - faultsFrom, Kind: Crash, Who: []string{replica}})
	}
	at := d.between(faultsFrom, back)
	return append(faults, d.silence(n, at, until-at), d.hidePrimary(n, back+d.between(time.Second, 5*time.Second), until))
}

// hungProxy is the failover of a living primary while one proxy hangs.
func (d *drawer) hungProxy() []Fault {
	n, at := pick(d.r, nodeNames...), d.between(faultsFrom, 4*time.Second)
	return []Fault{d.hidePrimary("", at, healed),
		{At: at + d.between(0, 3*time.Second/2), For: d.between(time.Second, 7*time.Second), Kind: FreezeProxy,
			Who: []string{n}}}
}

// outdatedLedger is a node that misses a failover. It returns over a slow network, so it can get a
// lease before it has the new entries of the ledger.
func (d *drawer) outdatedLedger() []Fault {
	const until = 18 * time.Second
	n, at := pick(d.r, nodeNames...), d.between(faultsFrom, 4*time.Second)
	back := at + d.between(5*time.Second, 12*time.Second)
	return []Fault{
		{At: at, For: back - at, Kind: Partition, Who: []string{n}, OtherSide: without(nodeNames, n)},
		d.hidePrimary(n, at, until),
		{At: back, For: until - back, Kind: Slow, Who: []string{n}, OtherSide: without(nodeNames, n),
			Delay: d.between(time.Second/50, time.Second/4)},
	}
}

// slowConfirmation is a failover while a silent node needs long to read the old primary. So its
// reading of the new primary is old when the confirmation ends.
func (d *drawer) slowConfirmation() []Fault {
	const until = 18 * time.Second
	n, at := pick(d.r, nodeNames...), d.between(faultsFrom, 4*time.Second)
	return []Fault{
		{At: at, For: until - at, Kind: Partition, Who: []string{n}, OtherSide: without(nodeNames, n)},
		{At: at, For: until - at, Kind: Slow, Who: []string{n}, OtherSide: []string{"a"},
			Delay: d.between(time.Second/4, 3*time.Second/4)},
		d.hidePrimary(n, at+d.between(time.Second, 5*time.Second), until),
	}
}

// oneHost blocks some or all ports of a host with a replica and a node, in one direction or both.
func (d *drawer) oneHost() (faults []Fault) {
	d.s.Faulty = pick(d.r, nodeNames...)
	host := []string{d.s.Faulty, "c"}
	rest := slices.Concat([]string{"a"}, without(d.replicas(), "c"), without(nodeNames, d.s.Faulty))
	for range 1 + d.r.IntN(3) {
		f := Fault{At: d.between(faultsFrom, 4*time.Second), For: d.between(time.Second, 10*time.Second), Kind: Partition,
			Who: host, OtherSide: rest, Traffic: pick(d.r, AllTraffic, RaftPort, APIPort, SQLPort), OneWay: d.r.IntN(2) == 0}
		if d.r.IntN(2) == 0 {
			f.Who, f.OtherSide = rest, host
		}
		faults = append(faults, f)
	}
	return faults
}

// hostOff switches a host with a replica and a node off. Then the other sidecars fail.
func (d *drawer) hostOff() (faults []Fault) {
	d.s.Faulty = pick(d.r, nodeNames...)
	at := d.between(faultsFrom, 4*time.Second)
	for _, n := range without(nodeNames, d.s.Faulty) {
		faults = append(faults, d.silence(n, at+d.between(0, 3*time.Second), d.between(time.Second, 7*time.Second)))
	}
	return append(faults, Fault{At: at, For: healed - at, Kind: KillHost, Who: []string{d.s.Faulty}},
		Fault{At: at, For: healed - at, Kind: Crash, Who: []string{"c"}})
}

// silentProxyAndDeadReplica hides the primary and some replicas from everybody except one silent
// node, for which they may still be a majority.
func (d *drawer) silentProxyAndDeadReplica() []Fault {
	const until = 20 * time.Second
	n, at := pick(d.r, nodeNames...), d.between(faultsFrom, 4*time.Second)
	hidden, replicas := at+d.between(0, 3*time.Second), d.replicas()
	kept := 1 + d.r.IntN(len(replicas)-1)
	return []Fault{d.silence(n, at, until-at), {At: hidden, For: until - hidden, Kind: Partition,
		Who: append([]string{"a"}, replicas[kept:]...), OtherSide: append(without(nodeNames, n), replicas[:kept]...)}}
}
