package explore

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/lab"
)

// stopTimeout is how long an orderly stop may take before the process is killed, as by systemd.
const stopTimeout = 15 * time.Second

// starting returns the end of a fault that stopped processes.
func (r *run) starting(processes ...*lab.Process) undo {
	return func(ctx context.Context) error {
		for _, p := range processes {
			r.start(ctx, p)
		}
		return nil
	}
}

// start starts a process unless it runs. One that cannot start is a part of the scenario.
func (r *run) start(ctx context.Context, p *lab.Process) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if p.Running() {
		return
	}
	if err := p.Start(ctx); err != nil {
		r.note("%s does not start: %v", p.Name, err)
	}
}

func kill(_ context.Context, r *run, c call) (undo, error) { return r.starting(c.Process), c.Kill() }

func stop(ctx context.Context, r *run, c call) (undo, error) {
	ctx, cancel := context.WithTimeout(ctx, r.deadline(stopTimeout))
	defer cancel()
	if err := c.Stop(ctx); err != nil {
		r.note("%s did not stop in time and was killed", c.Name)
	}
	return r.starting(c.Process), nil
}

func freeze(_ context.Context, _ *run, c call) (undo, error) {
	return func(context.Context) error { return c.Thaw() }, c.Freeze()
}

// processesOf returns a server, or the three processes of a node.
func (r *run) processesOf(c *component) []*lab.Process {
	if c.kind == sidecar {
		return []*lab.Process{r.proxies[c.index].Process, c.Process, r.watchdogs[c.index]}
	}
	return []*lab.Process{c.Process}
}

func pauseHost(_ context.Context, r *run, c call) (undo, error) {
	each := func(do func(*lab.Process) error) error {
		return errors.Join(xslices.Map(r.processesOf(c.component), do)...)
	}
	return func(context.Context) error { return each((*lab.Process).Thaw) }, each((*lab.Process).Freeze)
}

func powerOff(ctx context.Context, r *run, c call) (undo, error) {
	reconnect, err := isolate(ctx, r, c) // a host without power closes no connection
	processes := r.processesOf(c.component)
	err = errors.Join(err, c.disk.FailPower(ctx, c.Process))
	for _, p := range processes {
		err = errors.Join(err, p.Kill())
	}
	return func(ctx context.Context) error { return errors.Join(reconnect(ctx), r.starting(processes...)(ctx)) }, err
}

func fillDisk(_ context.Context, r *run, c call) (undo, error) {
	return func(ctx context.Context) error {
		if slices.ContainsFunc(r.inForce(), func(e *episode) bool {
			return e.target == c.component && e.step.Action == "stall-disk"
		}) {
			return errors.New("its disk is stalled")
		}
		err := c.disk.Free() // a stopped server needs the space to start
		if r.has(c.component, exclusive) {
			return errors.New("another fault controls its process")
		}
		if c.kind == server { // a server looks for space only once a minute, and administrators do not wait
			err = errors.Join(err, c.Kill())
			r.start(ctx, c.Process)
		}
		return err
	}, c.disk.Fill()
}

func stallDisk(_ context.Context, _ *run, c call) (undo, error) {
	return func(context.Context) error { return c.disk.Resume() }, c.disk.Stall()
}

// cut adds cuts to those of the other faults.
func (r *run) cut(ctx context.Context, cuts ...lab.Cut) (undo, error) {
	change := func(ctx context.Context, edit func()) error {
		r.cutsMu.Lock()
		defer r.cutsMu.Unlock()
		edit()
		var all []lab.Cut
		for list := range r.cuts {
			all = append(all, *list...)
		}
		return r.network.Cut(ctx, all...)
	}
	return func(ctx context.Context) error { return change(ctx, func() { delete(r.cuts, &cuts) }) },
		change(ctx, func() { r.cuts[&cuts] = true })
}

func hostsOf(components ...*component) (hosts []*lab.Host) {
	for _, c := range components {
		hosts = append(hosts, c.host)
	}
	return hosts
}

func isolate(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Partition(hostsOf(c.component), r.network.Hosts)...)
}

func reject(ctx context.Context, r *run, c call) (undo, error) {
	cuts := lab.Partition(hostsOf(c.component), r.network.Hosts)
	cuts[0].Reject, cuts[1].Reject = true, true
	return r.cut(ctx, cuts...)
}

func dropIncoming(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Cut{From: r.network.Hosts, To: hostsOf(c.component)})
}

func dropOutgoing(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Cut{From: hostsOf(c.component), To: r.network.Hosts})
}

func blockIncoming(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Cut{From: r.network.Hosts, To: hostsOf(c.component), Ports: r.ports[c.text]})
}

func blockOutgoing(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Cut{From: hostsOf(c.component), To: r.network.Hosts, Ports: r.ports[c.text]})
}

func cutSite(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Partition(hostsOf(c.component), r.network.Others(hostsOf(c.group...)...))...)
}

func cutFromNodes(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Partition(hostsOf(c.component), hostsOf(r.sidecars...))...)
}

func cutFromServers(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Partition(hostsOf(c.component), hostsOf(r.servers...))...)
}

func cutFromPrimary(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Partition(hostsOf(c.component), hostsOf(r.primary()))...)
}

// loseConnection is a firewall that has forgotten one connection.
func loseConnection(ctx context.Context, r *run, c call) (undo, error) {
	peers, err := query(ctx, r.primary(), "SELECT host FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'")
	cut := lab.Cut{From: hostsOf(r.primary()), To: hostsOf(c.component)}
	for _, row := range peers {
		if peer, err := netip.ParseAddrPort(row[0]); err == nil && peer.Addr().String() == c.host.IP {
			cut.Ports = append(cut.Ports, int(peer.Port()))
		}
	}
	if len(cut.Ports) == 0 {
		return nil, errors.Join(err, errors.New("the primary lists no dump thread for this server"))
	}
	return r.cut(ctx, cut)
}

func silenceDNS(_ context.Context, r *run, _ call) (undo, error) {
	return func(context.Context) error { return r.network.RestoreNames() }, r.network.SilenceNames()
}

func changeAddress(ctx context.Context, r *run, c call) (undo, error) {
	if c.kind != server { // the sidecar on its host keeps its address
		return nil, nil
	}
	if err := r.network.MoveName(ctx, c.host, true); err != nil {
		return nil, err
	}
	reconnect, err := r.cut(ctx, lab.Cut{From: r.network.Hosts, To: hostsOf(c.component), Ports: r.ports["db"],
		FirstAddress: true})
	return func(ctx context.Context) error {
		return errors.Join(reconnect(ctx), r.network.MoveName(ctx, c.host, false))
	}, err
}

func slowLogin(ctx context.Context, r *run, c call) (undo, error) {
	return r.cut(ctx, lab.Cut{From: r.network.Hosts, To: hostsOf(c.component), Ports: r.ports["db"], SlowConnect: true})
}

// longAlter lets a schema change wait for a report. All later statements on the table wait for
// both.
func longAlter(ctx context.Context, r *run, c call) (undo, error) {
	end, err := session(ctx, c.component, "BEGIN", "SELECT COUNT(*) FROM lab.writes")
	if err == nil {
		_, err = alterTable(ctx, r, c)
	}
	return end, err
}

func shiftClock(_ context.Context, _ *run, c call) (undo, error) {
	shift := c.ShiftClock
	if c.kind == server {
		shift = c.db.ShiftClock
	}
	offset, _ := time.ParseDuration(c.text) // ParseStep has checked it
	return func(context.Context) error {
		if c.kind != server && !c.Running() {
			return nil
		}
		return shift(0)
	}, shift(offset)
}

func loseRelayLog(ctx context.Context, r *run, c call) (undo, error) {
	defer r.start(ctx, c.Process)
	return nil, errors.Join(c.Kill(), r.lab.Exec(ctx, "sh", "-c", `rm -f "$0"/relay.0*`, c.db.DataDir()))
}

func emptyRelayInfo(ctx context.Context, r *run, c call) (undo, error) {
	defer r.start(ctx, c.Process)
	return nil, errors.Join(c.Kill(), r.lab.Exec(ctx, "truncate", "--size=0", c.db.DataDir()+"/relay-log.info"))
}

func wait(ctx context.Context, _ *run, c call) (undo, error) {
	d, _ := time.ParseDuration(c.text) // ParseStep has checked it
	sleep(ctx, d)
	return nil, nil
}

func settle(_ context.Context, r *run, _ call) (undo, error) {
	r.temporary.Wait()
	return nil, nil
}

func repair(ctx context.Context, r *run, c call) (undo, error) {
	r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool { return e.target != c.component }))
	return nil, nil
}

// sleep waits for a time, and reports whether the context is still valid.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
