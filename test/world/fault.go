package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Fault is one fault that starts some time after the start and lasts for a time. It is data, and
// its effect depends only on itself and the state of the world.
type Fault struct {
	At, For   time.Duration
	Kind      FaultKind
	Site      string   // where it happens; empty without a second site
	Who       []string // hosts of servers, or nodes
	OtherSide []string // partitions: the other side
	Traffic   Traffic
	OneWay    bool
	Delay     time.Duration
	Loss      float64
}

// FaultKind describes what goes wrong.
type FaultKind string

// The kinds of faults. "primary" and "leader" in Who are resolved when the fault begins.
const (
	Crash              FaultKind = "crash"         // a server dies and is started again
	PowerLoss          FaultKind = "power loss"    // its host fails too: unsynced data is lost
	LoseDisk           FaultKind = "lose the disk" // it comes back empty
	ShutDown           FaultKind = "shut down"
	Freeze             FaultKind = "freeze"           // SIGSTOP
	Lag                FaultKind = "lag"              // its SQL thread stalls
	InvalidAnswers     FaultKind = "answer nonsense"  // its answers are invalid
	TooManyConnections FaultKind = "refuse logins"    // too many connections
	FailActs           FaultKind = "fail acts"        // it cannot be read, and does nothing
	Kill               FaultKind = "kill the sidecar" // SIGKILL
	FreezeNode         FaultKind = "freeze the sidecar"
	Suspend            FaultKind = "suspend"
	SetClock           FaultKind = "set the clock of"
	HangDisk           FaultKind = "hang the disk of"  // of a sidecar
	UseInodes          FaultKind = "use all inodes of" // Raft still writes, but no file can be replaced
	LockFiles          FaultKind = "lock the files of" // the same, but the test of the disk succeeds
	KillProxy          FaultKind = "kill the proxy"    // its angel restarts it, at once or later
	FreezeProxy        FaultKind = "freeze the proxy"
	KillHost           FaultKind = "power off" // sidecar and proxy of a node
	Partition          FaultKind = "cut off"
	Slow               FaultKind = "slow down"
	Switchover         FaultKind = "switch over"      // not a fault: an operator requests it
	CloseServer        FaultKind = "set read_only on" // a manual change
	OpenServer         FaultKind = "clear read_only on"
	StopReplica        FaultKind = "stop replication of"
	ClearSemiSync      FaultKind = "clear the semi-sync variable of" // without a restart of the receiver
	// Hold and Detach are `remora replica stop` and `detach`. The operator reverts them at their end.
	Hold     FaultKind = "hold"
	Detach   FaultKind = "detach"
	TakeLock FaultKind = "take a backup's lock on"
	KeepLock FaultKind = "take a lock that nobody may end on"
	// Cancel is `remora recovery cancel`. At its end, the operator runs the advised failover, and
	// resumes.
	Cancel FaultKind = "cancel the recovery"
	// TakeConnections leaves no connection for a client that writes.
	TakeConnections FaultKind = "take all connections of"
	Errant          FaultKind = "write an errant transaction on"
	EditProxy       FaultKind = "edit the rows of"                 // the proxy sends writes to OtherSide
	Rename          FaultKind = "restart under its second address" // a server
	ReuseAddress    FaultKind = "give away the address of"         // it dies, and another application's server gets it
)

// The kinds of faults that only measurements show, see [Options.IsJudged].
const (
	Overload       FaultKind = "overload"                           // slow reads leave no room for a write
	ChangeSchema   FaultKind = "run a long ALTER on"                // it locks the table of the clients
	StallDisk      FaultKind = "stall the disk of"                  // commits hang, and sessions pile up
	StallSilently  FaultKind = "stall, without a trace,"            // writes hang before their commit
	IgnoreAcks     FaultKind = "stop the ACK receiver of"           // its replicas get all commits, which still wait
	LoseConnection FaultKind = "lose the replication connection of" // a new one works
	SlowLogin      FaultKind = "slow down the logins to"            // open connections still work
	ChangeAddress  FaultKind = "change the IP address of"           // replicas still try the old one
	LoseDNS        FaultKind = "silence the name server of"         // a node; open connections still work
)

// String describes the fault in one line: "3.2s: freeze a for 4s".
func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v: %s %s", f.At, f.Kind, strings.Join(f.Who, ","))
	if len(f.OtherSide) > 0 {
		way := "from"
		if f.OneWay {
			way = "one way to"
		}
		fmt.Fprintf(&b, " %s %s", way, strings.Join(f.OtherSide, ","))
	}
	b.WriteString(phrase.When(f.Site != "", " at %s", f.Site))
	if f.Traffic != AllTraffic {
		fmt.Fprintf(&b, " (%s)", f.Traffic)
	}
	if f.Delay > 0 || f.Loss > 0 {
		fmt.Fprintf(&b, " by %v, losing %.0f%%", f.Delay, 100*f.Loss)
	}
	if f.For > 0 {
		fmt.Fprintf(&b, " for %v", f.For)
	}
	return b.String()
}

// strike begins a fault; the returned function ends it.
func (w *World) strike(f Fault, n int) (heal func()) {
	w.event("fault: %s", f)
	if f.Kind == WhileRelaxed {
		return w.strikeWhileRelaxed(f, n)
	}
	if strike := siteFaults[f.Kind]; strike != nil {
		return strike(w, f)
	}
	met := append(w.hosts(f.Who), w.hosts(f.OtherSide)...)
	w.mu.Lock()
	for _, host := range met {
		w.struck[host] = true
	}
	w.mu.Unlock()
	var ends []func()
	for _, who := range f.Who {
		ends = append(ends, w.strikeOne(f, n, who))
	}
	switch f.Kind {
	case Partition:
		return w.partition(f)
	case Cancel:
		return w.cancelForAWhile()
	case Slow:
		return w.slowDown(f)
	}
	return func() {
		for _, end := range slices.Backward(ends) {
			end()
		}
	}
}

// strikeOne is the part of a fault that concerns one server or node.
func (w *World) strikeOne(f Fault, n int, who string) (end func()) {
	s, x := w.serverNamed(who), w.nodeNamed(who)
	switch {
	case s != nil:
		return w.strikeServer(f, n, s)
	case x != nil:
		return w.strikeNode(f, x)
	}
	return func() {}
}

func (w *World) strikeServer(f Fault, n int, s *server) func() {
	set := func(fault serverFault) func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		s.fault = fault
		return func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			s.fault = ""
		}
	}
	switch f.Kind {
	case Crash, PowerLoss, LoseDisk:
		return w.crashServer(f, s)
	case ShutDown:
		s.shutDown()
		return func() { s.restart(false) }
	case Hold, Detach:
		return w.hold(f.Kind, fmt.Sprint("hold-", n), s)
	case Rename:
		s.crash(false)
		s.rename()
		return func() { s.restart(false) }
	case ExpectWrites:
		w.expectWrites(s)
	case Stranger:
		return s.attachStranger()
	case Ignore:
		return w.ignoreAsAdvised(s)
	case ForceFailover, ForceSwitchover:
		return w.forceDowntime(f.Kind, s)
	case ReuseAddress:
		return w.giveAway(s)
	case Freeze:
		w.net.freeze(s.host, true)
		return func() { w.net.freeze(s.host, false) }
	case Lag:
		s.stall(f.For)
	case SlowApplier:
		return s.slowApplier(f.Delay)
	case InvalidAnswers:
		return set(answersNonsense)
	case TooManyConnections:
		return set(refusesLogins)
	case FailActs:
		return set(failsActs)
	case TakeLock, KeepLock, TakeConnections:
		return s.block(f.Kind)
	case LoseConnection:
		s.loseConnection()
	case Overload, ChangeSchema, StallDisk, StallSilently, SlowLogin, ChangeAddress, IgnoreAcks:
		return w.afflict(ailment{f.Kind, s.host})
	case Relocate:
		move := model.Move{Server: s.addr, Action: model.MoveRelocate, Source: w.serverNamed(f.OtherSide[0]).addr}
		w.running.Go(func() { w.move(fmt.Sprint("move-", n), move) })
	case Switchover:
		id := fmt.Sprintf("operator-%d", n)
		w.running.Go(func() {
			err := w.Switchover(id, s.addr)
			w.event("the switchover to %s: %v", s.addr, err)
		})
	default:
		s.touch(f.Kind)
	}
	return func() {}
}

// crashServer returns the function that starts the server again.
func (w *World) crashServer(f Fault, s *server) func() {
	// A primary that returns empty would be two faults, and its data is not guaranteed.
	empty := f.Kind == LoseDisk && !w.checks.leads(s)
	if f.Kind == PowerLoss && w.options.IsJudged { // a host without power refuses no connection
		w.net.freeze(s.host, true)
		s.crash(true)
		return func() { s.restart(false); w.net.freeze(s.host, false) }
	}
	s.crash(f.Kind == PowerLoss)
	return func() { s.restart(empty) }
}

// touch simulates a manual change of an operator on a server.
func (s *server) touch(kind FaultKind) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if !s.up {
		return
	}
	switch kind {
	case CloseServer:
		s.endSessions()
		s.readOnly, s.closed = true, false
	case OpenServer:
		s.readOnly = false
	case StopReplica:
		if s.followsUpstream() { // only a person would start that channel again
			return
		}
		s.sql = false
		s.stopIO()
	case ClearSemiSync:
		s.semiRepl = false
	case Errant:
		if s.readOnly {
			s.append(&txn{origin: s.id, seq: s.nextSeq(), errant: true})
			s.synced = len(s.log)
		}
	}
	s.notify()
}

func (w *World) strikeNode(f Fault, x *node) func() {
	switch f.Kind {
	case Kill:
		x.kill()
		return x.restart
	case FreezeNode:
		x.freeze()
		return x.unfreeze
	case Suspend: // like FreezeNode, but visible in the clocks
		x.freeze()
		w.mu.Lock()
		x.slept += f.For
		w.mu.Unlock()
		return x.unfreeze
	case SetClock:
		w.mu.Lock()
		x.set += f.Delay
		w.mu.Unlock()
	case LoseDNS:
		return w.afflict(ailment{f.Kind, x.host})
	case UseInodes:
		return raise(&x.disk.faults.inodes)
	case LockFiles:
		return raise(&x.disk.faults.locks)
	case HangDisk:
		d := x.disk
		d.hang()
		return d.release
	case KillProxy:
		x.proxy.crash()
		return x.proxy.restart
	case FreezeProxy:
		x.proxy.freeze()
		return x.proxy.unfreeze
	case KillHost:
		x.kill()
		x.proxy.crash()
		return func() {
			x.proxy.restart()
			x.restart()
		}
	case EditProxy:
		x.proxy.edit(w.serverNamed(f.OtherSide[0]).addr)
	default:
		return w.change(f, x)
	}
	return func() {}
}

// restart starts the sidecar again, unless it is already running.
func (n *node) restart() {
	n.life <- struct{}{}
	defer func() { <-n.life }()
	n.w.mu.Lock()
	runs, hasLeft := n.running != nil, !n.isInService && n.name == spareAgent
	n.w.mu.Unlock()
	if runs || hasLeft || n.w.ctx.Err() != nil {
		return
	}
	if err := n.start(); err != nil {
		n.w.fail("%s does not start again: %v", n.name, err)
	}
}

// edit is an operator's UPDATE and LOAD: writes go to `to` alone.
func (x *proxyServer) edit(to topology.Addr) {
	x.w.mu.Lock()
	defer x.w.mu.Unlock()
	if !x.up {
		return
	}
	for a := range x.rows {
		x.rows[a] = offlineHard
	}
	x.rows[to], x.foreign = online, true
	x.notify()
}

// hosts returns the hosts of the given servers and nodes. A node has several.
func (w *World) hosts(names []string) []string {
	var list []string
	for _, name := range names {
		if s := w.serverNamed(name); s != nil {
			list = append(list, s.host)
		} else if x := w.nodeNamed(name); x != nil {
			list = append(list, x.host, x.proxy.host)
		}
	}
	return list
}

// serverNamed finds a server by its host, "primary" being the routed one.
func (w *World) serverNamed(name string) *server {
	w.mu.Lock()
	defer w.mu.Unlock()
	if name == "primary" {
		return w.server(w.checks.now.Route.Writer)
	}
	return w.server(topology.Addr(name))
}

// nodeNamed finds a node, "leader" being the one that leads.
func (w *World) nodeNamed(name string) *node {
	if name == "leader" {
		return w.leading()
	}
	return w.node(name)
}

// partition cuts the packets between two sides.
func (w *World) partition(f Fault) func() {
	type way struct{ from, to string }
	var ways []way
	for _, a := range w.hosts(f.Who) {
		for _, b := range w.hosts(f.OtherSide) {
			ways = append(ways, way{a, b})
			if !f.OneWay {
				ways = append(ways, way{b, a})
			}
		}
	}
	for _, x := range ways {
		w.net.cut(x.from, x.to, f.Traffic, 1)
	}
	return func() {
		for _, x := range ways {
			w.net.cut(x.from, x.to, f.Traffic, -1)
		}
	}
}

// slowDown adds delay and packet loss to all links between two sides.
func (w *World) slowDown(f Fault) func() {
	set := func(delay time.Duration, loss float64) {
		for _, a := range w.hosts(f.Who) {
			for _, b := range w.hosts(f.OtherSide) {
				w.net.slow(a, b, delay, loss)
				w.net.slow(b, a, delay, loss)
			}
		}
	}
	set(f.Delay, f.Loss)
	return func() { set(0, 0) }
}
