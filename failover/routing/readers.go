package routing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// ReadersOf returns the instances that should get reads now, sorted by address. A replica gets no
// new reads if one of the repairs will stop its replication, unless no other reader remains.
func ReadersOf(c *failover.Case, repairs ...failover.Step) []topology.Reader {
	f := facts.FactsOf(c)
	var stopped []topology.Addr
	if m := c.Moves.Current(); m != nil {
		stopped = append(stopped, m.Instance)
	}
	for _, s := range repairs {
		if interruptsReplica(f, s) {
			stopped = append(stopped, s.Target)
		}
	}
	return uninterruptedReaders(f, f.PrimaryAddr, stopped...)
}

// uninterruptedReaders sends no new reads to the replicas that will be stopped, or to those that
// were withdrawn and have not reconnected yet. It uses them anyway if no other reader remains.
func uninterruptedReaders(f *facts.Facts, writer topology.Addr, stopped ...topology.Addr) []topology.Reader {
	var connecting []topology.Addr
	for _, r := range f.Snapshot.Route.Readers {
		src := f.Snapshot.State(r.Addr).Source()
		if r.Leaving && src != nil && src.IO != topology.ThreadYes && !f.Dead(writer) {
			connecting = append(connecting, r.Addr)
		}
	}
	for _, withdrawn := range [][]topology.Addr{slices.Concat(connecting, stopped), connecting} {
		if list := eligibleReaders(f, writer, withdrawn...); slices.ContainsFunc(list, isServing) {
			return list
		}
	}
	return eligibleReaders(f, writer)
}

func isServing(r topology.Reader) bool { return !r.Leaving }

// interruptsReplica says that a repair stops replication on a working replica for a moment.
// ProxySQL would shun it then, and end the reads that are running there.
func interruptsReplica(f *facts.Facts, s failover.Step) bool {
	st := f.Snapshot.State(s.Target)
	return s.Undo != "" || s.Act == failover.StopReplica ||
		s.Act == failover.SetSemiSync && s.SemiSync != nil && s.Target != f.PrimaryAddr && st != nil &&
			(s.SemiSync.Replica != st.SemiSync.ReplicaActive || s.SemiSync.Replica && !st.SemiSync.ReplicaEnabled)
}

// WithdrawalWait is how long a repair waits for the proxies to stop sending reads to its target.
const WithdrawalWait = time.Second

// MustWithdrawReads says that the route has to change to [ReadersOf] before a repair can start.
func MustWithdrawReads(c *failover.Case, repair failover.Step) bool {
	return interruptsReplica(facts.FactsOf(c), repair) && c.Snapshot.Route.Serves(repair.Target) &&
		!(topology.Route{Readers: ReadersOf(c, repair)}).Serves(repair.Target)
}

// AwaitsWithdrawal says that a repair cannot start yet, because its target may still get new reads.
func AwaitsWithdrawal(c *failover.Case, repair failover.Step) bool {
	s := &c.Snapshot
	return MustWithdrawReads(c, repair) || interruptsReplica(facts.FactsOf(c), repair) && !s.Route.Serves(repair.Target) &&
		s.TakenAt.Sub(c.FirstSeen.Route) < WithdrawalWait &&
		slices.ContainsFunc(s.Proxies, func(p topology.Proxy) bool {
			return !p.LeaseExpired && !p.IsSilentAgent() && p.Epoch < s.Route.Epoch
		})
}

// RouteTo returns the route with an open writer that CommitRoute and RollBack commit. The ledger
// sets its epoch.
func RouteTo(c *failover.Case, writer topology.Addr) topology.Route {
	f := facts.FactsOf(c)
	known := xslices.Map(f.Snapshot.Instances, func(i topology.Instance) topology.Addr { return i.Addr })
	return topology.Route{
		Cluster: f.Snapshot.Cluster, Writer: writer, Mode: topology.Open, Readers: uninterruptedReaders(f, writer),
		Replication: ReplicationOf(c, writer), Instances: topology.SortAddrs(known), At: f.Snapshot.TakenAt,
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

// NodesStillReading names the nodes whose proxies may still send reads to an instance. A node that
// has not reported for the duration of its lease does not count: nobody can inform it.
func NodesStillReading(s *topology.Snapshot, a topology.Addr) []string {
	var nodes []string
	for _, p := range s.Proxies {
		if !p.LeaseExpired && !p.RoutesNothing() && (s.Route.Reads(a) || max(p.Epoch, p.LastReadEpoch) < s.Route.Epoch) {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

func eligibleReaders(f *facts.Facts, writer topology.Addr, stopped ...topology.Addr) []topology.Reader {
	if writer == "" {
		return nil
	}
	var list []topology.Reader
	var serving []topology.Addr
	for _, i := range f.Members() {
		if i.Addr == writer {
			continue
		}
		leaving := slices.Contains(stopped, i.Addr) || isWithdrawn(f, i)
		if !isUsable(f, i, writer) || leaving && !isReader(f, i) {
			continue
		}
		r := topology.Reader{Addr: i.Addr, Weight: f.Policy.Server(i.Addr).Weight, Stale: isStale(f, i)}
		if r.Stale && !f.Snapshot.Route.Serves(i.Addr) {
			continue // running reads could end while it was leaving
		}
		if r.Leaving = leaving || r.Stale; !r.Leaving {
			serving = append(serving, i.Addr)
		}
		list = append(list, r)
	}
	if f.Policy.Readers.Writer == policy.WriterAlways || f.Policy.Readers.Writer == policy.WriterFallback &&
		!canAllRead(f, serving) {
		list = append(list, topology.Reader{Addr: writer, Weight: f.Policy.Server(writer).Weight})
	}
	slices.SortFunc(list, func(a, b topology.Reader) int { return cmp.Compare(a.Addr, b.Addr) })
	return list
}

// isReader says that an instance is a reader that may stay. A stale one is judged like a new one.
func isReader(f *facts.Facts, i *topology.Instance) bool {
	return slices.ContainsFunc(f.Snapshot.Route.Readers, func(r topology.Reader) bool {
		return r.Addr == i.Addr && !r.Stale
	})
}

// isWithdrawn says that an instance gets no new reads, but that running ones can end at any time.
func isWithdrawn(f *facts.Facts, i *topology.Instance) bool {
	in := f.Case.Intent
	return f.Downtime(i.Addr) != nil || hasStoppedSource(f, i) ||
		in != nil && in.Kind == failover.KindSwitchover && i.Addr == in.From
}

// isUsable says that an instance is a replica of the writer that can answer reads. A reader that a
// new leader has not heard of yet stays. During a recovery only a dead one is removed.
func isUsable(f *facts.Facts, i *topology.Instance, writer topology.Addr) bool {
	serves := isReader(f, i)
	switch {
	case i.Reach == topology.Down, wouldFailReads(f, i, writer):
		return false
	case f.Case.Intent != nil && serves:
		return i.Addr != f.Case.Intent.From || f.Case.Intent.Kind == failover.KindSwitchover
	case i.State == nil:
		return serves
	}
	return i.State.IsReplica() && (f.Snapshot.ReplicatesFrom(i.Addr, writer) || f.Related(i.Addr)) &&
		!facts.MayBeForeignPrimary(f, i)
}

// isStale says that the data of a usable replica are too old, or are no longer updated.
//
// A replica that serves reads stays until it lags by more than max_lag, or stops. A new one must
// lag by at most half of that, with both threads running. So a lag around the limit does not change
// the route all the time.
//
// A replica without a source continues to serve while the primary is dead. While the primary is
// alive, it serves until its data are older than max_lag.
func isStale(f *facts.Facts, i *topology.Instance) bool {
	serves := isReader(f, i)
	if i.State == nil || f.Case.Intent != nil && f.Snapshot.Route.Serves(i.Addr) {
		return false
	}
	src := i.State.Source()
	if src == nil { // the open recovery has detached it
		return false
	}
	lag, known := facts.Staleness(f, i)
	limit := f.Policy.Readers.MaxLag.D()
	lag = max(lag, src.Delay.D())       // a delayed replica reaches its delay only after some time
	if serves && f.Case.Intent != nil { // the recovery stops its threads, and starts them again
		return src.SQLErrno != 0 || lag > limit
	}
	if serves {
		return src.IO == topology.ThreadNo || src.SQL == topology.ThreadNo || lag > limit
	}
	return !i.Fresh() || src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes || !known || lag > limit/2
}

// wouldFailReads says that an instance lacks data or refuses applications.
func wouldFailReads(f *facts.Facts, i *topology.Instance, writer topology.Addr) bool {
	return f.UnfinishedClone(i.Addr) != nil || i.State != nil && i.State.OfflineMode ||
		facts.DescribeMissingData(f, i.Addr)+DescribeOwnFilters(f, i) != "" ||
		i != f.Primary && facts.CompareAccounts(f, i.Addr, cmp.Or(f.PrimaryAddr, writer)) != ""
}

// DescribeOwnFilters says that a replica has filters although another one has none. If all have
// filters, the operator probably leaves out data that nobody reads.
func DescribeOwnFilters(f *facts.Facts, i *topology.Instance) string {
	src := i.State.Source()
	if src == nil || src.Filters == "" || i.State.MultiSource() ||
		!slices.ContainsFunc(f.Members(), func(o *topology.Instance) bool {
			return o.State.IsReplica() && o.State.Source().Filters == ""
		}) {
		return ""
	}
	return fmt.Sprintf("%s replicates with filters%s", i.Addr, phrase.Colon(src.Filters))
}

// hasStoppedSource says that replication is stopped on an instance between the primary and a
// replica.
func hasStoppedSource(f *facts.Facts, i *topology.Instance) bool {
	for range f.Snapshot.Instances { // a ring has no end
		if i = f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr)); i == nil || i == f.Primary || !i.State.IsReplica() {
			return false
		}
		if src, _ := facts.StoppedChannel(i); src != nil {
			return true
		}
	}
	return false
}

// canAllRead says that every proxy can use one of the readers. ProxySQL shuns a server by its own
// rules, such as max_replication_lag.
func canAllRead(f *facts.Facts, readers []topology.Addr) bool {
	return len(readers) > 0 && !slices.ContainsFunc(f.Snapshot.Proxies, func(p topology.Proxy) bool {
		return !p.Silent && !slices.ContainsFunc(readers, func(a topology.Addr) bool {
			return !slices.ContainsFunc(p.Failures, func(x topology.ServerFailure) bool {
				return x.Server == a && !x.Writer && (x.Shunned || x.Lagged)
			})
		})
	})
}
