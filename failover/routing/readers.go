package routing

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// ReadersOf returns the servers that should get reads now, sorted by address. A replica gets no
// new reads if one of the repairs will stop its replication, unless no other reader remains.
func ReadersOf(c *assess.Cluster, repairs ...model.Step) []topology.Reader {
	var stopped []topology.Addr
	if m := c.Operations.CurrentMove(); m != nil {
		stopped = append(stopped, m.Server)
	}
	for _, s := range repairs {
		if interruptsReplica(c, s) {
			stopped = append(stopped, s.Target)
		}
	}
	return uninterruptedReaders(c, c.PrimaryAddr, stopped...)
}

// InsteadOfWriter returns the readers that replace a primary which gets reads and cannot serve
// them; nil if there is no need, or no replica.
func InsteadOfWriter(c *assess.Cluster) []topology.Reader {
	if !c.Snapshot.Route.Serves(c.PrimaryAddr) || c.CanWriterServe(c.PrimaryAddr) {
		return nil
	}
	readers := ReadersOf(c)
	if !slices.ContainsFunc(readers, isServing) {
		return nil
	}
	return readers
}

// uninterruptedReaders sends no new reads to the replicas that will be stopped, or to those that
// were withdrawn and have not reconnected yet, or to a second choice. It uses them anyway if no
// other reader remains.
func uninterruptedReaders(c *assess.Cluster, writer topology.Addr, stopped ...topology.Addr) []topology.Reader {
	var connecting []topology.Addr
	for _, r := range c.Snapshot.Route.Readers {
		src := c.Server(r.Addr).Channel()
		if r.Leaving && src != nil && src.IO != topology.ThreadYes && !c.IsDead(writer) {
			connecting = append(connecting, r.Addr)
		}
	}
	worse := assess.Addrs(xslices.Filter(c.Servers, c.IsSecondChoice))
	for _, withdrawn := range [][]topology.Addr{
		slices.Concat(worse, connecting, stopped), slices.Concat(worse, connecting), worse, connecting,
	} {
		if list := eligibleReaders(c, writer, withdrawn...); slices.ContainsFunc(list, isServing) {
			return list
		}
	}
	return eligibleReaders(c, writer)
}

func isServing(r topology.Reader) bool { return !r.Leaving }

// interruptsReplica reports whether a repair stops replication on a working replica for a moment.
// ProxySQL would shun it then, and end the reads that are running there.
func interruptsReplica(c *assess.Cluster, s model.Step) bool {
	if s.ReturnsTo != "" || s.Kind == model.StopReplica {
		return true
	}
	return s.Kind == model.SetSemiSync && s.Target != c.PrimaryAddr && c.Server(s.Target).MustReconnectFor(s.SemiSync)
}

// WithdrawalWait is how long a repair waits for the proxies to stop sending reads to its target.
const WithdrawalWait = time.Second

// MustWithdrawReads reports whether the route has to change to [ReadersOf] before a repair can
// start.
func MustWithdrawReads(c *assess.Cluster, repair model.Step) bool {
	return interruptsReplica(c, repair) && c.Snapshot.Route.Serves(repair.Target) &&
		!(topology.Route{Readers: ReadersOf(c, repair)}).Serves(repair.Target)
}

// AwaitsWithdrawal reports whether a repair cannot start yet, because its target may still get new
// reads.
func AwaitsWithdrawal(c *assess.Cluster, repair model.Step) bool {
	s := &c.Snapshot
	if MustWithdrawReads(c, repair) {
		return true
	}
	if !interruptsReplica(c, repair) || s.Route.Serves(repair.Target) {
		return false
	}
	isRouteNew := s.TakenAt.Sub(c.FirstSeen.Route) < WithdrawalWait
	isStillApplying := func(p topology.Proxy) bool { return !p.LeaseExpired && !p.IsSilentAgent() && p.Epoch < s.Route.Epoch }
	return isRouteNew && slices.ContainsFunc(s.Proxies, isStillApplying)
}

// RouteTo returns the route with an open writer that CommitRoute and RollBack commit. The ledger
// sets its epoch.
func RouteTo(c *assess.Cluster, writer topology.Addr) topology.Route {
	return topology.Route{
		Cluster: c.Snapshot.Cluster, Writer: writer, Mode: topology.Open, Readers: uninterruptedReaders(c, writer),
		Replication: ReplicationOf(c, writer), Servers: c.Addresses(), At: c.Snapshot.TakenAt,
	}
}

// ReadersWithout returns the readers of a route after some of them get no new reads, because Remora
// will stop their replication. If no other reader remains, they keep their reads.
func ReadersWithout(route topology.Route, stopped []topology.Addr) []topology.Reader {
	readers := slices.Clone(route.Readers)
	for n := range readers {
		readers[n].Leaving = readers[n].Leaving || slices.Contains(stopped, readers[n].Addr)
	}
	if !slices.ContainsFunc(readers, isServing) {
		return route.Readers
	}
	return readers
}

// NodesStillReading names the nodes whose proxies may still send reads to a server. Unless
// hasNewReads is true, these are only from sessions that keep their connection. A node that has not
// reported for the duration of its lease does not count: nobody can inform it.
func NodesStillReading(s *topology.Snapshot, a topology.Addr) (nodes []string, hasNewReads bool) {
	for _, p := range s.Proxies {
		if p.LeaseExpired || p.RoutesNothing() {
			continue
		}
		isRouted := s.Route.Serves(a) || max(p.Epoch, p.LastReadEpoch) < s.Route.Epoch
		hasNewReads = hasNewReads || isRouted
		if isRouted || (s.Route.Reads(a) && !slices.Contains(p.Unused, a)) {
			nodes = append(nodes, p.Node)
		}
	}
	if s.Route.Serves(a) && len(nodes) == 0 { // load balancers use the route too
		return []string{"all nodes"}, true
	}
	return nodes, hasNewReads
}

// AllSendReads reports whether every proxy that reports sends reads to a server.
func AllSendReads(s *topology.Snapshot, a topology.Addr) bool {
	return s.Route.Serves(a) && !slices.ContainsFunc(s.Proxies, func(p topology.Proxy) bool {
		return !p.LeaseExpired && !p.IsSilentAgent() && !p.RoutesNothing() && p.Epoch < s.Route.Epoch
	})
}

func eligibleReaders(c *assess.Cluster, writer topology.Addr, stopped ...topology.Addr) []topology.Reader {
	if writer == "" {
		return nil
	}
	var list []topology.Reader
	var serving []topology.Addr
	for _, s := range c.Servers {
		v := c.Serves(s, writer)
		isStopped := slices.Contains(stopped, s.Addr)
		if s.Addr == writer || v.Answer == assess.No || (isStopped && !c.IsReader(s)) {
			continue
		}
		r := topology.Reader{Addr: s.Addr, Weight: c.Policy.Server(s.Addr).Weight, Stale: v.Reason == assess.Stale,
			Leaving: isStopped || v.Answer != assess.Yes}
		if !r.Leaving {
			serving = append(serving, s.Addr)
		}
		list = append(list, r)
	}
	needsWriter := c.Policy.Readers.Writer == policy.WriterAlways ||
		(c.Policy.Readers.Writer == policy.WriterFallback && !canAllRead(c, serving))
	switch {
	case needsWriter && c.CanWriterServe(writer):
		list = append(list, topology.Reader{Addr: writer, Weight: c.Policy.Server(writer).Weight})
	case needsWriter && len(serving) == 0:
		for _, s := range c.LastResort(writer) {
			list = slices.DeleteFunc(list, func(r topology.Reader) bool { return r.Addr == s.Addr })
			list = append(list, topology.Reader{Addr: s.Addr, Weight: c.Policy.Server(s.Addr).Weight})
		}
	}
	slices.SortFunc(list, func(a, b topology.Reader) int { return cmp.Compare(a.Addr, b.Addr) })
	return list
}

// canAllRead reports whether every proxy can use one of the readers. ProxySQL shuns a server by its
// own rules, such as max_replication_lag. Agents do not count, because all proxies get the route.
func canAllRead(c *assess.Cluster, readers []topology.Addr) bool {
	readers = xslices.Filter(readers, func(a topology.Addr) bool { return c.FailedReader(a) == nil })
	return len(readers) > 0 && !slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		return !p.Agent && !slices.ContainsFunc(readers, func(a topology.Addr) bool {
			x := p.FailureAt(a, false)
			return x == nil || (x.IsIntermittent && !x.Shunned)
		})
	})
}
