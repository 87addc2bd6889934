package leader

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// compareInterval is how often the leader compares itself with the others.
	compareInterval = 200 * time.Millisecond
	// worseFor is how long another node must be a better leader before this node transfers the
	// leadership. So one late view has no effect.
	worseFor = time.Second
	// maxWorseFor replaces worseFor under high load in a large fleet.
	maxWorseFor = 30 * time.Second
	// HandoverTime limits one transfer of the leadership.
	HandoverTime = 2 * time.Second
	// handoverPause is the minimum time between two transfers by the same node. Otherwise the
	// leadership would move constantly while a network is unstable. After a failed transfer the node
	// tries again after handoverRetry.
	handoverPause = 30 * time.Second
	handoverRetry = 5 * time.Second
)

// fitness describes how suitable a node is as the leader.
type fitness struct {
	node        string
	heard       bool            // it sent a report within lease.ttl
	isDeaf      bool            // it leads, and the reports of most voters do not arrive
	trouble     []string        // problems that it reports about itself
	unreachable []topology.Addr // servers that it cannot reach but others can
	undefined   int             // commands and accounts that its file lacks
	// logIns are the logins that servers refused; nil if the node has not tested all servers yet.
	logIns *topology.LoginFailures
}

// drawbacks counts the problems of the node as leader, the most important kind first.
func (f *fitness) drawbacks() []int {
	l := cmp.Or(f.logIns, &topology.LoginFailures{})
	return []int{f.undefined, l.Servers.Count, len(f.unreachable), l.Replication.Count}
}

// refused reports whether servers refuse the node's passwords.
func (f *fitness) refused() bool {
	return f.logIns != nil && f.logIns.Servers.Count+f.logIns.Replication.Count > 0
}

// maxNamed is how many servers a sentence lists. The status shows the sentence for every cluster.
const maxNamed = 3

// someAddrs lists the first few servers and counts the others.
func someAddrs(addrs []topology.Addr) string {
	if len(addrs) <= maxNamed {
		return topology.JoinAddrs(addrs)
	}
	return fmt.Sprintf("%s and %d more", topology.JoinAddrs(addrs[:maxNamed]), len(addrs)-maxNamed)
}

// reason is the most important problem of the node as leader; nil if there is none.
func (f *fitness) reason() *reason.Reason {
	switch {
	case len(f.trouble) > 0:
		return reason.New(f.trouble[0])
	case f.isDeaf:
		return reason.New("most sidecars cannot reach its API port")
	case f.undefined > 0:
		return reason.New("its configuration file is missing a required entry in `commands` or `mysql.accounts`")
	case f.logIns != nil && f.logIns.Servers.Count > 0:
		return reason.New("its mysql.password is rejected by " + f.logIns.Servers.String())
	case len(f.unreachable) > 0:
		return reason.Newf("it cannot reach %s, but other nodes can", someAddrs(f.unreachable))
	case f.refused():
		return reason.New("its mysql.replication_password is rejected by " + f.logIns.Replication.String())
	case !f.heard:
		return reason.New("its sidecar is not reporting")
	}
	return nil
}

// successor returns the node that is a better leader than self; nil if there is none. If the disk
// of self hangs, self cannot commit anything, so every node with a working disk is better.
// Otherwise the best node is the one with the fewest drawbacks. If servers refuse the passwords of
// self, a node that has not tested its own passwords yet is not considered better. A deaf leader
// knows nothing about the others, and tries any of them.
func successor(self fitness, others []fitness) *fitness {
	if self.isDeaf {
		return &others[rand.N(len(others))] //nolint:gosec // a repeated attempt must not depend on one node
	}
	var best *fitness
	for i := range others {
		o := &others[i]
		if !o.heard || len(o.trouble) > 0 {
			continue
		}
		if len(self.trouble) == 0 && ((self.refused() && o.logIns == nil) ||
			slices.Compare(o.drawbacks(), self.drawbacks()) >= 0) {
			continue
		}
		if best == nil || slices.Compare(o.drawbacks(), best.drawbacks()) < 0 {
			best = o
		}
	}
	return best
}

// fitnesses returns how suitable each node is as the leader, as of the last cycle of each cluster.
func (t *Term) fitnesses() (self fitness, others []fitness) {
	now, blind := time.Now(), t.unreachable.all()
	refused := t.Tests.RefusedLong(now, t.Tests.IsTestedByEverySidecar)
	self = fitness{node: t.Config.Node, heard: true, trouble: t.Problems(), unreachable: blind[t.Config.Node],
		logIns: &refused}
	missing, patience := 0, t.Config.Lease.TTL.D()*time.Duration(max(1, t.activity.LoadFactor()))
	for _, n := range t.Ports.Consensus.State().NodesWith(ledger.Voter) {
		said, ok := t.Evidence.Node(n.Name)
		if n.Name == t.Config.Node {
			self.undefined = said.Undefined
			continue
		}
		if t.Evidence.Silence(n.Name, now) > patience {
			missing++
		}
		others = append(others, fitness{
			node: n.Name, heard: ok && now.Sub(said.LastReport) < t.Config.Lease.TTL.D(), trouble: said.Trouble,
			unreachable: blind[n.Name], logIns: said.LoginFailures, undefined: said.Undefined,
		})
	}
	self.isDeaf = 2*missing > len(others)
	return self, others
}

// unreachableServers are the servers that a sidecar could not reach in the last cycle of each
// cluster, but others could. It is safe for concurrent use.
type unreachableServers struct {
	mu sync.Mutex
	of map[string]map[string][]topology.Addr // by cluster and sidecar, without empty entries
}

func (b *unreachableServers) note(cluster string, blind map[string][]topology.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.of[cluster] = blind
	if len(blind) == 0 {
		delete(b.of, cluster)
	}
}

// all returns the unreachable servers of each sidecar.
func (b *unreachableServers) all() map[string][]topology.Addr {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := map[string][]topology.Addr{}
	for _, of := range b.of {
		for node, addrs := range of {
			all[node] = topology.SortAddrs(append(all[node], addrs...))
		}
	}
	return all
}

// watchPlacement transfers the leadership when another node has been a better leader for long
// enough. It runs until the term ends.
func (t *Term) watchPlacement(ctx context.Context) {
	var since time.Time
	missed := map[topology.Addr]time.Time{}
	for async.Sleep(ctx, compareInterval) {
		self, others := t.fitnesses()
		self.unreachable = slices.DeleteFunc(self.unreachable, t.Observer.Reaches) // reachable again
		self.unreachable = missedFor(self.unreachable, missed, time.Now(), t.requiredTime(&self))
		to := successor(self, others)
		switch {
		case to == nil:
			since = time.Time{}
			continue
		case since.IsZero():
			since = time.Now()
		}
		if (len(self.unreachable) > 0 || time.Since(since) >= worseFor) && t.mayHandOver(&self) {
			t.handOver(ctx, self, to.node)
		}
	}
}

// missedFor returns the servers that have been unreachable in each check for at least atLeast. If
// this node gets too little CPU in a large fleet, some server is always unreachable for a moment,
// and no other node would do better. The map missed says since when, and is updated.
func missedFor(blind []topology.Addr, missed map[topology.Addr]time.Time, now time.Time,
	atLeast time.Duration) (list []topology.Addr) {
	maps.DeleteFunc(missed, func(a topology.Addr, _ time.Time) bool { return !slices.Contains(blind, a) })
	for _, a := range blind {
		if _, known := missed[a]; !known {
			missed[a] = now
		}
		if now.Sub(missed[a]) >= atLeast {
			list = append(list, a)
		}
	}
	return list
}

// requiredTime is how long another node must be a better leader. When a server fails, the leader
// notices it first. The last views of the others still say that they reach the server, so these
// views must become stale before they count. Under high load, such as at the start of a term in a
// large fleet, this node itself may be late. The next leader would have the same problem.
func (t *Term) requiredTime(self *fitness) time.Duration {
	if len(self.trouble) > 0 {
		return worseFor
	}
	fresh := time.Duration(0)
	for _, c := range t.Ports.Consensus.State().Specs.Clusters {
		fresh = max(fresh, c.Policy.Detection.MaxAge.D())
	}
	enough := max(worseFor, fresh+worseFor/2)
	return max(enough, min(maxWorseFor, enough*time.Duration(t.activity.LoadFactor())))
}

// mayHandOver reports whether this node may transfer the leadership now. It waits for handoverPause
// and for a running copy, discard or restart command, because a transfer would interrupt that. If
// the disk of this node hangs, it does not wait.
func (t *Term) mayHandOver(self *fitness) bool {
	return len(self.trouble) > 0 || (!time.Now().Before(*t.NextHandover) && (self.isDeaf || t.workUnderWay() == nil))
}

// handOver transfers the leadership to another node because of the problems of this one. Meanwhile
// this node starts no recovery.
func (t *Term) handOver(ctx context.Context, self fitness, to string) {
	why := fmt.Sprintf("%s has a problem (%s) and is transferring leadership to %s", t.Config.Node,
		self.reason(), to)
	t.Log.Warn("transferring the leadership", "to", to, "reason", self.reason())
	*t.NextHandover = time.Now().Add(handoverPause)
	if self.refused() || self.isDeaf {
		// A wrong password or a firewall is no temporary problem. If this node becomes the leader again,
		// it still cannot act.
		*t.NextHandover = time.Now().Add(handoverRetry)
	}
	bounded, cancel := context.WithTimeout(ctx, HandoverTime)
	defer cancel()
	err := t.TransferTo(bounded, to, why)
	if err == nil || ctx.Err() != nil {
		return // the transfer succeeded or the term has ended
	}
	if len(t.Problems()) == 0 {
		t.Log.Warn("leadership not transferred, trying again", "to", to, "after", handoverRetry, "error", err)
		*t.NextHandover = time.Now().Add(handoverRetry)
		return
	}
	// Raft itself hangs with the disk, but still sends reports. These prevent the others from
	// electing a new leader.
	t.Log.Error("leadership transfer failed, stopping Raft", "to", to, "error", err)
	// Close disconnects this node at once, but may return an error because the disk still hangs.
	_ = t.Ports.Consensus.Close(bounded)
}

// TransferTo transfers the leadership and waits for the end of the term. Meanwhile this node starts
// nothing new. It first cancels the running repairs and waits for them, because the next leader
// would not know what a repair has stopped.
func (t *Term) TransferTo(ctx context.Context, to, why string) error {
	t.handover.Store(&why)
	defer t.handover.Store(nil)
	for _, d := range t.controllers() {
		d.runner.CancelShortRepairs()
	}
	bounded, cancel := context.WithTimeout(ctx, HandoverTime/4)
	defer cancel()
	for _, d := range t.controllers() {
		if err := d.runner.AwaitShortRepairs(bounded, ""); err != nil {
			t.Log.Warn("repair still running before leadership transfer", "error", err)
		}
	}
	if err := t.Ports.Consensus.TransferLeadership(ctx, t.Ports.Consensus.State().Nodes[to].ID); err != nil {
		return err
	}
	select {
	case <-t.ended:
	case <-ctx.Done():
	}
	return nil
}

// ChooseLeader returns the new leader for an operator's request, or the refusal.
func (t *Term) ChooseLeader(r api.LeaderRequest) (string, error) {
	for name, cl := range t.Ports.Consensus.State().Clusters {
		if cl.Intent != nil {
			return "", api.Refusef("%s remains the leader, because %s %s in cluster %s is in "+
				"progress; try again when it has finished", t.Config.Node, cl.Intent.Kind, cl.Intent.ID, name)
		}
	}
	if under := t.workUnderWay(); under != nil {
		return "", api.Refusef("%s remains the leader, because %s. A transfer would interrupt that. Try again "+
			"when `remora operation show` shows another phase", t.Config.Node, under)
	}
	self, others := t.fitnesses()
	self.logIns = t.Tests.LoginFailures()
	slices.SortStableFunc(others, func(a, b fitness) int { return cmp.Compare(len(a.unreachable), len(b.unreachable)) })
	var against []string
	for _, o := range others {
		if r.To != "" && r.To != o.node {
			continue
		}
		if self.refused() && o.refused() && slices.Compare(o.drawbacks(), self.drawbacks()) <= 0 {
			o.logIns = nil // not worse than this node, so do not refuse it for that
		}
		words := o.reason()
		switch {
		case words == nil:
			return o.node, nil
		case r.To != "":
			return "", api.Refusef("%s remains the leader, because %s is not suitable: %s. Fix the problem, or choose "+
				"another node", t.Config.Node, o.node, words)
		}
		against = append(against, o.node+": "+words.String())
	}
	return "", api.Refusef("%s remains the leader, because no other node is suitable (%s). See `remora "+
		"status`", t.Config.Node, strings.Join(against, "; "))
}
