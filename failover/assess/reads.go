package assess

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// IsReader reports whether the route lists a server as a reader, and not as one whose data are too
// old.
func (c *Cluster) IsReader(s *Server) bool {
	return slices.ContainsFunc(c.Snapshot.Route.Readers, func(r topology.Reader) bool {
		return r.Addr == s.Addr && !r.Stale
	})
}

// isWithdrawn reports whether a server must get no new reads: it is the old primary of a
// switchover, is in a downtime, or has a stopped source. Running reads may continue.
func (c *Cluster) isWithdrawn(s *Server) bool {
	in := c.Intent
	isSteppingDown := in != nil && in.Kind == model.KindSwitchover && s.Addr == in.From
	return isSteppingDown || c.Downtime(s.Addr) != nil || c.hasStoppedSource(s)
}

// isUsable reports whether a server is a replica of the writer that can answer reads. A reader that
// a new leader has not heard of yet stays. During a recovery only a dead one is removed.
func (c *Cluster) isUsable(s *Server, writer topology.Addr) bool {
	serves := c.IsReader(s)
	switch {
	case s.Reach == topology.Down, c.wouldFailReads(s, writer):
		return false
	case c.Intent != nil && serves:
		return s.Addr != c.Intent.From || c.Intent.Kind == model.KindSwitchover
	case s.state == nil:
		return serves
	}
	return s.IsReplica() && (c.ReplicatesFrom(s.Addr, writer) || c.Related(s.Addr)) &&
		!c.MayBeForeignPrimary(s)
}

// isStale reports whether the data of a usable replica are too old, or are no longer updated.
//
// A replica that serves reads stays until it lags by more than max_lag, or stops. A new one must
// lag by at most half of that, with both threads running. So a lag around the limit does not change
// the route all the time.
//
// A replica without a source continues to serve while the primary is dead. While the primary is
// alive, it serves until its data are older than max_lag.
func (c *Cluster) isStale(s *Server) bool {
	serves := c.IsReader(s)
	if s.state == nil || (c.Intent != nil && c.Snapshot.Route.Serves(s.Addr)) {
		return false
	}
	src := s.state.Source()
	if src == nil { // the open recovery has detached it
		return false
	}
	lag, known := c.staleness(s)
	limit := c.Policy.Readers.MaxLag.D()
	lag = max(lag, src.Delay.D())  // a delayed replica reaches its delay only after some time
	if serves && c.Intent != nil { // the recovery stops its threads, and starts them again
		return src.SQLErrno != 0 || lag > limit
	}
	if serves {
		return src.IO == topology.ThreadNo || src.SQL == topology.ThreadNo || lag > limit
	}
	isReplicating := s.Fresh() && src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes
	return !isReplicating || !known || lag > limit/2
}

// wouldFailReads reports whether a server lacks data or refuses applications.
func (c *Cluster) wouldFailReads(s *Server, writer topology.Addr) bool {
	if s.IsTainted() || c.DescribeOwnFilters(s) != nil {
		return true
	}
	if s.WasRead() && s.state.OfflineMode {
		return true
	}
	// The report of an agent must not change the readers of other proxies.
	ofVoters := xslices.Filter(c.Snapshot.Proxies, func(p topology.Proxy) bool { return !p.Agent })
	return s != c.Primary && c.compareAccounts(s.Addr, cmp.Or(c.PrimaryAddr, writer), ofVoters) != nil
}

// hasStoppedSource reports whether replication is stopped on a server between the primary and a
// replica.
func (c *Cluster) hasStoppedSource(server *Server) bool {
	return slices.ContainsFunc(c.Between(server), func(s *Server) bool { x, _ := s.StoppedChannel(); return x != nil })
}

// Serves returns whether a server can answer the reads of a route to a writer. It is unknown if the
// server gets no new reads, but may finish the running ones.
func (c *Cluster) Serves(s *Server, writer topology.Addr) Verdict {
	switch isWithdrawn := c.isWithdrawn(s); {
	case !c.isUsable(s, writer), isWithdrawn && !c.IsReader(s):
		return Verdict{Answer: No}
	case !c.isStale(s) && isWithdrawn:
		return Verdict{Reason: Withdrawn}
	case !c.isStale(s):
		return yes
	case c.Snapshot.Route.Serves(s.Addr):
		return Verdict{Reason: Stale}
	}
	return Verdict{Answer: No, Reason: Stale} // running reads could end while it was leaving
}

// MeasuredLag returns the lag that the heartbeats or the lag query show; 0 if it was not measured.
func (c *Cluster) MeasuredLag(a topology.Addr) time.Duration {
	if r := c.heartbeatOf(a); r != nil && c.Snapshot.TakenAt.Sub(r.At) < c.Policy.Heartbeat.Interval.D()+measuredFor {
		return r.Lag.D()
	}
	return 0
}

// CanWriterServe reports whether the writer of a route can answer reads: it is not dead, and has
// not lost transactions that a replica has.
func (c *Cluster) CanWriterServe(writer topology.Addr) bool {
	if c.IsDead(writer) {
		return false
	}
	isReadOnlyPrimary := writer == c.PrimaryAddr && c.Primary.WasRead() && !c.Primary.IsWritableOrTop()
	mayHaveLost := isReadOnlyPrimary && (c.Primary.Restarted || !c.Primary.state.Lost.Empty())
	return !mayHaveLost || c.holderOfLost() == nil
}

// IsSecondChoice reports whether a replica gets reads only if no other server can answer them.
func (c *Cluster) IsSecondChoice(s *Server) bool {
	return c.IsSuspendedReader(s.Addr) || len(c.DoubtsAbout(s)) > 0
}

// LastResort returns the running replicas whose data are trusted, however old they are. They get
// the reads that a writer should serve and cannot.
func (c *Cluster) LastResort(writer topology.Addr) []*Server {
	all := xslices.Filter(c.Servers, func(s *Server) bool {
		isInService := s.Fresh() && s.Addr != writer && !c.isWithdrawn(s) && !s.IsDelayed()
		return isInService && c.isUsable(s, writer) && !s.CannotApply() && !s.Record.Held.Applier
	})
	if better := slices.DeleteFunc(slices.Clone(all), c.IsSecondChoice); len(better) > 0 {
		return better
	}
	return all
}

// AgeOfData returns a lower bound for the age of a replica's data while the primary cannot serve.
func (c *Cluster) AgeOfData(s *Server) time.Duration {
	lag, _ := s.ApplyLag()
	return max(lag, s.state.UnchangedFor.D())
}
