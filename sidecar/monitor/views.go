package monitor

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// viewChanged notifies Changed if the new view differs from the old one. The next heartbeat reports
// unchanged views.
func (o *Monitor) viewChanged(cluster string, before, after topology.View) {
	if after.RepeatsRefusal(before) {
		return
	}
	if before.Reach != after.Reach || before.Failures != after.Failures || differs(before.State, after.State) {
		o.Changed.Notify(cluster)
	}
}

// differs reports whether two readings differ in a value on which decisions depend.
func differs(a, b *topology.State) bool {
	if a == nil || b == nil {
		return a != b
	}
	if b.RestartedSince(a.BootID()) || a.Lost.Empty() != b.Lost.Empty() {
		return true
	}
	sameWritability := a.ReadOnly == b.ReadOnly && a.SuperReadOnly == b.SuperReadOnly &&
		(a.Obstacle() == nil) == (b.Obstacle() == nil)
	sameSemiSync := a.UsesSemiSync() == b.UsesSemiSync() && a.SemiSync.SourceActive == b.SemiSync.SourceActive
	sameTopology := (a.Upstream == nil) == (b.Upstream == nil) && a.Group == b.Group && slices.Equal(a.Replicas, b.Replicas)
	if !sameWritability || !sameSemiSync || !sameTopology {
		return true
	}
	return !slices.EqualFunc(a.Sources, b.Sources, func(x, y topology.Source) bool {
		sameThreads := x.IO == y.IO && x.SQL == y.SQL && x.IOError == y.IOError && x.SQLError == y.SQLError
		return x.Addr == y.Addr && sameThreads
	})
}

// Views returns the newest views of the given servers. It omits servers without a view.
func (o *Monitor) Views(addrs []topology.Addr) []topology.View {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	var views []topology.View
	for _, addr := range addrs {
		if w := o.watchers[addr]; w != nil {
			if v := w.last(); v.Reach != topology.Unknown {
				views = append(views, v)
			}
		}
	}
	return views
}

// All appends the newest views of all watched servers to a list. Urgent views are those of
// servers that the leader requested, and those of clusters with a recovery in progress.
func (o *Monitor) All(list []Reading) []Reading {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	now := time.Now()
	for addr, w := range o.watchers {
		if v := w.last(); v.Reach != topology.Unknown {
			list = append(list, Reading{v, o.Targets[addr].primaryChanging || now.Sub(w.requestedAt) < TemporaryProbeTime})
		}
	}
	return list
}

// Reaches reports whether the server answers. It is also true if this sidecar does not probe it.
func (o *Monitor) Reaches(a topology.Addr) bool {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	w := o.watchers[a]
	return w == nil || w.last().Alive()
}

// CountAnswered counts the servers that answered in a view that is not older than
// detection.max_age.
func (o *Monitor) CountAnswered(addrs []topology.Addr, now time.Time, fresh time.Duration) (n int) {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	for _, a := range addrs {
		if w := o.watchers[a]; w != nil && w.answered(now, fresh) {
			n++
		}
	}
	return n
}

// Reading is a view to be reported.
type Reading struct {
	topology.View
	Urgent bool // the leader needs it now: heartbeats contain the whole view
}
