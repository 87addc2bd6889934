package world

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

// unsettled describes what is still wrong after all faults have ended; empty if nothing is.
func (w *World) unsettled() string {
	if w.other == nil {
		return w.unsettledCluster()
	}
	for _, site := range w.sites() {
		if why := cmp.Or(site.unsettledRole(), site.unsettledCluster()); why != "" {
			return site.options.Site + ": " + why
		}
	}
	return ""
}

func (w *World) unsettledCluster() string {
	if len(w.leaders()) != 1 {
		return fmt.Sprintf("%d nodes lead", len(w.leaders()))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	agreed, why := w.ledger()
	if why != "" {
		return why
	}
	if why := w.unsettledMembers(agreed); why != "" {
		return why
	}
	cl := agreed.Clusters[Cluster]
	switch {
	case cl.Intent != nil:
		return fmt.Sprintf("%s %s from %s to %s is still open", cl.Intent.Kind, cl.Intent.ID, cl.Intent.From, cl.Intent.To)
	case cl.Route.Writer == "":
		return "nothing is routed"
	}
	primary := w.server(cl.Route.Writer)
	switch {
	case cl.Route.IsStandby:
		return w.unsettledStandby(primary)
	case primary == nil || !primary.up || primary.readOnly:
		return fmt.Sprintf("%s is routed and takes no writes", cl.Route.Writer)
	case primary.source != "":
		return fmt.Sprintf("%s is routed and replicates from %s", primary.addr, primary.source)
	}
	for _, n := range w.nodes {
		open := n.proxy.writers()
		if !n.isInService {
			if len(open) == 0 {
				continue
			}
			return fmt.Sprintf("the proxy of %s is out of service and routes %s", n.name, topology.JoinAddrs(open))
		}
		if len(open) != 1 || w.server(open[0]) != primary || n.proxy.applied != cl.Desired().Epoch {
			return fmt.Sprintf("the proxy of %s routes %s at epoch %d, want %s at %d", n.name, topology.JoinAddrs(open),
				n.proxy.applied, primary.addr, cl.Desired().Epoch)
		}
	}
	return w.unsettledReplicas(primary)
}

func (w *World) unsettledReplicas(primary *server) string {
	for _, s := range w.servers {
		if why := w.unsettledReplica(s, primary); why != "" {
			return why
		}
	}
	return ""
}

// ledger is what all sidecars agree on, or why they do not; the caller holds the mutex.
func (w *World) ledger() (agreed *ledger.State, why string) {
	for _, n := range w.nodes {
		if n.isInService && n.running == nil {
			return nil, n.name + " does not run"
		}
		if !n.isInService || n.running.raft == nil {
			continue
		}
		state := n.running.raft.State()
		if agreed != nil && !reflect.DeepEqual(state, agreed) {
			return nil, fmt.Sprintf("%s has another ledger at index %d than %s at %d", n.name, state.Index,
				w.nodes[0].name, agreed.Index)
		}
		agreed = state
	}
	return agreed, ""
}

func (w *World) unsettledReplica(s, primary *server) string {
	switch {
	case s.isRelaxed:
		return fmt.Sprintf("the syncing of %s is still relaxed", s.addr)
	case s == primary:
		return ""
	case !s.up:
		return fmt.Sprintf("%s is down", s.addr)
	case !s.readOnly:
		return fmt.Sprintf("%s accepts writes and is not the primary", s.addr)
	case !primary.has(s):
		return "" // diverged: excluded until an operator decides
	case w.options.MySQL && slices.ContainsFunc(s.lacks(primary), func(t *txn) bool { return t.origin == s.id }):
		return "" // it would skip the transactions that it wrote and lost, so it needs a clone
	case s.sqlError != "":
		return "" // broken and reported as a finding: an operator must act
	case !w.follows(s, primary):
		return fmt.Sprintf("%s replicates from %q and not from %s", s.addr, s.source, primary.addr)
	case s.io != topology.ThreadYes || !s.sql:
		return fmt.Sprintf("%s does not replicate: IO %s (%s), SQL %t", s.addr, s.io, s.ioError, s.sql)
	}
	return ""
}

// follows reports whether a chain of sources leads to the primary.
func (w *World) follows(s, primary *server) bool {
	for range w.servers {
		if s = w.server(s.source); s == nil || s == primary {
			break
		}
	}
	return s == primary
}

// Finish requires that the world converges within the limit, and that every acknowledged write is
// accounted for.
func (w *World) Finish() {
	settled := func() bool { return w.unsettled() == "" }
	if !w.await(convergence/2, settled) && !w.settleByHand(settled) {
		w.fail("invariant 6: not converged %s after all faults had ended: %s; the leader says: %s", convergence,
			w.unsettled(), w.sentence())
		return
	}
	before := w.history.acknowledged()
	write := func() bool { return w.history.acknowledged() >= before+2*len(nodeNames) }
	if !w.await(convergence/2, write) && !(w.cloneByHand() && w.await(convergence/2, write)) {
		w.fail("invariant 6: converged, and yet clients cannot write: %s", w.sentence())
		return
	}
	if !w.await(convergence, func() bool { return w.unsettled() == "" }) {
		w.fail("invariant 6: did not stay converged: %s; the leader says: %s", w.unsettled(), w.sentence())
		return
	}
	w.account()
}

// settleByHand does what only a person may do, and waits for the result.
func (w *World) settleByHand(isSettled func() bool) bool {
	if w.other == nil {
		return w.openByHand() && w.await(convergence/2, isSettled)
	}
	for range 3 { // one remedy can make the next one necessary
		for _, site := range w.sites() {
			site.openByHand()
			site.followLastAdvice()
		}
		if w.await(convergence/2, isSettled) {
			return true
		}
	}
	return false
}

// openByHand acts as an operator who reads that a routed primary is read-only and why. Making it
// writable may lose transactions that only a replica has, so Remora does not do that.
func (w *World) openByHand() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.server(w.checks.now.Route.Writer)
	if w.checks.now.Intent != nil || !w.checks.mayWrite() {
		return false
	}
	if s == nil || !s.up || !s.readOnly || s.source != "" {
		return false
	}
	w.eventLocked("an operator opens %s", s.addr)
	w.opened = true
	s.readOnly = false
	s.notify()
	return true
}

// cloneByHand acts as an operator who reads that a primary waits for acknowledgements and no
// replica can follow it: it clones the diverged replicas.
func (w *World) cloneByHand() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w = w.active()
	primary := w.server(w.checks.now.Route.Writer)
	if !w.options.SemiSync || primary == nil {
		return false
	}
	cloned := false
	for _, s := range w.servers {
		if s == primary || !s.up || (primary.has(s) && s.sqlError == "") {
			continue
		}
		w.eventLocked("an operator clones %s from %s", s.addr, primary.addr)
		s.forget()
		s.become(primary)
		cloned = true
	}
	return cloned
}

// become copies the data of another server and replicates from it; the caller holds the mutex.
func (s *server) become(o *server) {
	s.copyData(o)
	s.source, s.semiRepl = o.addr, true
	s.startSQL()
	s.startIO()
}

func (s *server) copyData(o *server) {
	s.log, s.at, s.counted, s.heads = nil, map[*txn]int{}, 0, nil
	for _, t := range o.log {
		if o.commits[t] == nil {
			s.append(t)
		}
	}
	s.isDamaged = o.isDamaged
	s.synced, s.readOnly, s.semiSource, s.isOutdated = len(s.log), true, false, o.isOutdated && o.w == s.w
}

// sentence returns the leader's description of its last cycle.
func (w *World) sentence() string { return xslices.Join(w.sites(), " | ", (*World).ownSentence) }

func (w *World) ownSentence() string {
	n := w.leading()
	if n == nil || n.running == nil {
		return "nobody leads"
	}
	for _, c := range n.running.sidecar.Status().Clusters {
		return c.Message
	}
	return ""
}

// account searches every acknowledged write in the primary's history. Under async, a recovery
// reports lost ones. Nobody can know what a primary that kept its role lost in a power failure.
func (w *World) account() {
	w.mu.Lock()
	primary := w.server(w.active().checks.now.Route.Writer)
	held, previous, last := map[int]bool{}, map[int]int{}, 0
	for _, t := range primary.log {
		held[t.write] = true
		if t.write != 0 {
			previous[t.write], last = last, t.write
		}
	}
	var lost, own []int
	for _, a := range w.history.attempts {
		if !a.ended.IsZero() && !held[a.id] {
			lost = append(lost, a.id)
			if (!w.options.SemiSync && w.wasUnsynced(a.id)) || w.vouchersLost(a.id) {
				own = append(own, a.id)
			}
		}
	}
	named := w.opened || slices.ContainsFunc(w.sites(), (*World).reportsLoss)
	isWeakened := w.options.AckTimeout > 0 || w.hasIgnored
	isAccepted := isWeakened || w.opened || w.isTakenOver
	w.checkUnacknowledged(slices.DeleteFunc(slices.Clone(lost), func(id int) bool { return slices.Contains(own, id) }))
	switch {
	case len(lost) > len(own) && w.options.SemiSync && !isAccepted:
		w.failLocked("invariant 4: acknowledged writes %v are not in the history of %s", lost, primary.addr)
	case len(lost) > len(own) && !named:
		w.failLocked(
			"invariant 4: acknowledged writes %v are not in the history of %s, and no recovery says that something was lost",
			lost, primary.addr)
	}
	w.mu.Unlock()
	if len(lost) == 0 && !w.history.linearizable(previous) {
		w.fail("invariant 4: the register's history is not linearizable")
	}
}

func (w *World) reportsLoss() bool {
	return slices.ContainsFunc(w.checks.now.Recoveries, func(r model.Recovery) bool { return r.MayHaveLost() })
}

// wasUnsynced reports whether a primary has lost a write in a power failure, and has kept its role.
func (w *World) wasUnsynced(id int) bool {
	return slices.ContainsFunc(w.sites(), func(site *World) bool {
		primary := site.server(site.checks.now.Route.Writer)
		return primary != nil && primary.unsynced[id]
	})
}

// vouchersLost reports whether every replica that acknowledged a write has lost its disk since. No
// wait count protects against that.
func (w *World) vouchersLost(id int) bool {
	acks, known := w.vouchers[id]
	return known && len(acks) == 0
}

// convergence is how long a world without faults may take.
const convergence = time.Minute
