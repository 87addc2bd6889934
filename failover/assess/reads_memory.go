package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// keptCheckpoints cover twice readers.max_lag.
	keptCheckpoints = 32
	// firstReaderDelay is how long a failed reader gets no reads. It is longer than a proxy reports
	// an old failure, and doubles up to readerDoublings times.
	firstReaderDelay, readerDoublings = 15 * time.Second, 4
	// readerTrial is how long it must then work before Remora relies on it.
	readerTrial = 10 * time.Second
	// readerRetest is the time between two tests of a sidecar with a new session.
	readerRetest = 5 * time.Second
	// readerForgivenAfter is when a reader that has worked since starts with the first delay again.
	readerForgivenAfter = 10 * time.Minute
)

// NextCheckpoints returns the checkpoints after the present reading of the primary.
func (c *Cluster) NextCheckpoints() []model.Checkpoint {
	list := c.Symptoms.Checkpoints
	spacing := max(time.Second, 2*c.Policy.Readers.MaxLag.D()/keptCheckpoints)
	isDue := len(list) == 0 || (c.Primary.Fresh() && c.Primary.ReadAt.Sub(list[len(list)-1].At) >= spacing)
	if !isDue || !c.Primary.Fresh() || !c.UsesGTID {
		return list
	}
	isNeeded := func(x model.Checkpoint) bool {
		return slices.ContainsFunc(c.Others(), func(s *Server) bool { return c.lacks(s, x) })
	}
	for len(list) >= keptCheckpoints || (len(list) > 1 && !isNeeded(list[1])) {
		list = list[1:]
	}
	return append(slices.Clip(list), model.Checkpoint{At: c.Primary.ReadAt, Executed: c.Primary.state.Executed})
}

func (c *Cluster) lacks(s *Server, x model.Checkpoint) bool {
	return s.WasRead() && c.CountMissing(s.Received, x.Executed) > 0
}

// ReceiveLag returns for how long the primary has had a transaction that a replica has yet to
// receive; if false, it is at least that. Seconds_Behind_Source does not count such transactions.
func (c *Cluster) ReceiveLag(s *Server) (lag time.Duration, isKnown bool) {
	list := c.Symptoms.Checkpoints
	if !c.Primary.WasRead() || s == c.Primary {
		return 0, true
	}
	n := slices.IndexFunc(list, func(x model.Checkpoint) bool { return c.lacks(s, x) })
	if n < 0 {
		return 0, true
	}
	// The data of a replica do not age after the death of the primary.
	lag = min(s.ReadAt.Sub(list[n].At), c.Primary.ReadAt.Sub(list[n].At))
	if lag < time.Second { // the readings of two servers are never of the same moment
		return 0, true
	}
	return lag, n > 0
}

// NextFailedReaders returns the failed readers after the present reports of the proxies. Agents do
// not count, because all proxies get the route.
func (c *Cluster) NextFailedReaders() []model.FailedReader {
	now := c.Snapshot.TakenAt
	list := xslices.Filter(c.Symptoms.FailedReaders, func(x model.FailedReader) bool {
		return now.Sub(x.Until) < readerForgivenAfter
	})
	if c.Intent != nil || c.Observed {
		return list
	}
	for n, x := range list {
		if left := x.Until.Sub(now); left > 0 && left < readerRetest && c.failsTestOf(x.Node, x.Server) {
			list[n].Until = now.Add(readerRetest)
		}
	}
	for _, s := range c.Others() {
		p, fails := xslices.Find(c.Snapshot.Proxies, func(p topology.Proxy) bool {
			return !p.Agent && p.AlwaysFails(s.Addr, false) && !p.FailureAt(s.Addr, false).Lagged
		})
		if !fails || !s.Fresh() || !c.Snapshot.Route.Serves(s.Addr) || c.IsSuspendedReader(s.Addr) {
			continue
		}
		isOwn := func(x model.FailedReader) bool { return x.Server == s.Addr }
		last, _ := xslices.Find(list, isOwn)
		list = append(slices.DeleteFunc(list, isOwn), model.FailedReader{Server: s.Addr, Node: p.Node,
			Count: last.Count + 1, Until: now.Add(firstReaderDelay << min(last.Count, readerDoublings))})
	}
	return list
}

// failsTestOf reports whether the sidecar beside a proxy cannot read a server, or cannot open a new
// session there.
func (c *Cluster) failsTestOf(node string, a topology.Addr) bool {
	s := c.Server(a)
	isUnreached := s != nil && slices.ContainsFunc(s.Views, func(v topology.View) bool {
		return v.Observer == node && v.Reach != topology.Answered && v.Reach != topology.Unknown
	})
	return isUnreached || slices.ContainsFunc(c.Snapshot.Sidecars, func(x topology.Sidecar) bool {
		return x.Node == node && x.LoginFailures != nil && x.LoginFailures.Servers.First == a
	})
}

// IsSuspendedReader reports whether a replica should get no reads for now, because a proxy has
// failed there.
func (c *Cluster) IsSuspendedReader(a topology.Addr) bool {
	x := c.FailedReader(a)
	return x != nil && x.Until.After(c.Snapshot.TakenAt)
}

// FailedReader returns the failure of a replica that is suspended, or gets reads on trial; nil if
// there is none.
func (c *Cluster) FailedReader(a topology.Addr) *model.FailedReader {
	return xslices.FindPointer(c.Symptoms.FailedReaders, func(x *model.FailedReader) bool {
		return x.Server == a && c.Snapshot.TakenAt.Sub(x.Until) < readerTrial
	})
}
