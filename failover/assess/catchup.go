package assess

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// measuredAfter is how long an applier must have been behind before its rates count.
	measuredAfter = time.Second
	// stalledAfter is how long one transaction may take before the rates say nothing about the rest.
	stalledAfter = time.Second
	// longestEstimate keeps an estimate from overflowing.
	longestEstimate = 1000 * time.Hour
)

// ApplyTime is how long a replica needs to apply what it has received, at its present speed.
type ApplyTime struct {
	topology.Applier
	// Usual assumes that the waiting transactions are like the last ones.
	Usual time.Duration
	// Longest is longer if the waiting transactions are larger. Limits are compared with it.
	Longest time.Duration
	// IsMeasured is true if both times come from rates. Otherwise Longest is the lag.
	IsMeasured bool
	// WhyUnknown is the reason why the times are no estimate; nil if they are one.
	WhyUnknown *reason.Reason
}

// IsStalled reports whether a large transaction, a schema change or a lock occupies the applier.
func (t ApplyTime) IsStalled() bool { return t.StalledFor.D() >= stalledAfter }

// ApplyTime is the only answer to "when will this replica have applied its relay log?". The lag in
// seconds does not answer that, because a replica can be much slower or faster than its source.
func (s *Server) ApplyTime() ApplyTime {
	lag, isLagKnown := s.ApplyLag()
	if !s.IsReplica() || s.HasAppliedAll() {
		return ApplyTime{Longest: lag}
	}
	return s.applyTimeOf(s.Channel(), s.Unapplied(), lag, isLagKnown)
}

// TimeToReachUpstream is how long the primary needs for all that its upstream has: at its measured
// speed, or else its lag.
func (c *Cluster) TimeToReachUpstream() time.Duration {
	s, lag := c.Primary, c.Upstream.Least().D()
	if s.IsReplica() || s.UpstreamChannel() == nil {
		return lag
	}
	goal := s.UnappliedFromUpstream()
	for _, r := range c.Upstream.Readings {
		goal = goal.Union(r.Executed)
	}
	missing := goal.SubtractLinear(s.Executed.set).Count()
	return s.applyTimeOf(s.UpstreamChannel(), missing, lag, c.Upstream.Behind != nil).Longest
}

// TimeToCatchUp is how long a replica needs until it has all that the primary has now, without a
// configured delay; if false, it is at least that.
func (s *Server) TimeToCatchUp() (time.Duration, bool) {
	if t := s.ApplyTime(); t.IsMeasured && !s.IsDelayed() {
		var missing uint64 // also what it has not received yet
		if primary := s.cluster.Primary; primary.Fresh() {
			missing = s.Executed.Missing(primary.Executed).set.Count()
		}
		return max(t.Longest, timeFor(missing, t.ApplyRate), s.Disconnected()), s.Channel().IO == topology.ThreadYes
	}
	lag, isKnown := s.Lag()
	if x := s.Channel(); x != nil {
		lag -= x.Delay.D()
	}
	return max(0, lag), isKnown
}

func (s *Server) applyTimeOf(x *Channel, unapplied uint64, lag time.Duration, isLagKnown bool) ApplyTime {
	t := ApplyTime{Applier: s.state.Applier, Longest: lag}
	byCount, bySize := timeFor(unapplied, t.ApplyRate), timeFor(x.raw.UnappliedBytes, t.ByteRate)
	switch {
	case x.SQL != topology.ThreadYes:
		t.WhyUnknown = reason.Newf("the SQL thread on %s is stopped", s.Addr)
	case t.IsStalled():
		t.WhyUnknown = reason.Newf("%s has completed no transaction for %s", s.Addr, phrase.Duration(t.StalledFor.D()))
	case t.BehindFor.D() >= measuredAfter && max(byCount, bySize) > 0:
		t.Usual, t.Longest, t.IsMeasured = cmp.Or(byCount, bySize), max(byCount, bySize), true
	case !isLagKnown || lag > time.Second: // the servers count whole seconds
		t.WhyUnknown = reason.Newf("%s is behind, and its speed has not been measured", s.Addr)
	}
	return t
}

// timeFor returns 0 without a rate.
func timeFor(amount uint64, perSecond float64) time.Duration {
	if perSecond <= 0 {
		return 0
	}
	return time.Duration(min(float64(amount)/perSecond, longestEstimate.Seconds()) * float64(time.Second))
}

// IsRelaxed reports whether the server may not sync its commits because of Remora. It accepts nil.
func (s *Server) IsRelaxed() bool { return s != nil && s.Record.Undo.Has(model.RelaxedSyncing) }

// HasRestartedWhileRelaxed reports whether the server has restarted while Remora had turned its
// syncing off. Its tables and its binary log may then each lack other commits.
func (s *Server) HasRestartedWhileRelaxed() bool {
	isRecorded := func(x model.Taint) bool { return x.Reason == model.RestartedWhileRelaxed && !x.IsEnded }
	return s.mayHaveLostRelaxedCommits() || slices.ContainsFunc(s.Record.Taints, isRecorded)
}

// mayHaveLostRelaxedCommits reports whether a restart may have lost what the server applied while
// it was relaxed. InnoDB's relaxed setting keeps commits in the memory of the process.
func (s *Server) mayHaveLostRelaxedCommits() bool {
	relaxed := s.Record.Undo.Earlier(model.RelaxedSyncing).Syncing
	if !s.RestartedSince(relaxed.BootID) {
		return false
	}
	return relaxed.FlushLog != 0 || !s.state.HasKeptCommitsOf(relaxed.BootID)
}

// MayRelax reports whether a replica may apply without syncing to disk. That needs another server
// with all its transactions, so that a power failure loses none.
func (c *Cluster) MayRelax(s *Server) bool { return len(c.SpareCopies(s)) > 0 }

// SpareCopies returns the servers because of which [Cluster.MayRelax] is true.
func (c *Cluster) SpareCopies(s *Server) []*Server {
	isPlainReplica := s.Fresh() && s.IsReplica() && !s.IsWritableOrTop() && !s.IsLeftAlone()
	if !isPlainReplica || !c.UsesGTID || s.HasRestartedWhileRelaxed() {
		return nil
	}
	return xslices.Filter(c.Servers, func(o *Server) bool { return o != s && o.IsDurableCopy() && c.hasAllReceived(o) })
}

// IsDurableCopy reports whether a running server has the data of the cluster, and can be trusted to
// keep them. It may be behind.
func (s *Server) IsDurableCopy() bool {
	if !s.Fresh() || s.IsRelaxed() || s.IsTainted() {
		return false
	}
	if s == s.cluster.Primary {
		return !s.Restarted && s.state.Lost.Empty()
	}
	return s.IsReplica() && !s.CannotApply() && s.Channel().Filters == ""
}

// hasAllReceived reports whether a server has every transaction that any replica has received. It
// must be a [Server.IsDurableCopy].
func (c *Cluster) hasAllReceived(s *Server) bool {
	if s == c.Primary {
		return true
	}
	if q := c.QuorumFor(s, nil); c.Policy.Durability == policy.SemiSync && len(q.Known) < q.Needed {
		return false
	}
	return !slices.ContainsFunc(c.Servers, func(o *Server) bool {
		return o != c.Primary && o.WasRead() && s.Received.Contains(o.ProgressWithoutErrant()) != Yes
	})
}
