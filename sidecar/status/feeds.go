package status

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/leader"
)

// clusterInterval is the minimum interval between two events about the same cluster.
const clusterInterval = 200 * time.Millisecond

// agesInterval is the interval between two events if only ages and positions have changed.
const agesInterval = 2 * time.Second

// FollowFleet returns the changes of the overview.
func (s *Reporter) FollowFleet() (server.Feed, error) {
	t := s.Leading()
	if t == nil {
		return nil, s.FollowerError("provide the overview")
	}
	return t.Overview.Follow(), nil
}

// FollowCluster returns the changes of the status of a cluster.
func (s *Reporter) FollowCluster(cluster string) (server.Feed, error) {
	t, err := s.TermFor(cluster)
	if err != nil {
		return nil, err
	}
	ctl, err := s.Controller(cluster)
	if err != nil {
		return nil, err
	}
	examined, stop := ctl.Examined.Watch()
	return &clusterFeed{view: s.views.of(t, cluster, func() api.ClusterStatus {
		return s.clusterDetails(cluster, t)
	}), examined: examined, stop: stop, ended: t.Ended(), recent: true}, nil
}

// clusterViews contains the last event about each cluster that somebody follows, so that all
// streams use the same one.
type clusterViews struct {
	mu   sync.Mutex
	term *leader.Term
	all  map[string]*clusterView
}

func (v *clusterViews) of(t *leader.Term, cluster string, status func() api.ClusterStatus) *clusterView {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.term != t {
		v.term, v.all = t, map[string]*clusterView{}
	}
	if v.all[cluster] == nil {
		v.all[cluster] = &clusterView{status: status}
	}
	return v.all[cluster]
}

// clusterView is the last event about a cluster.
type clusterView struct {
	status func() api.ClusterStatus

	mu      sync.Mutex
	at      time.Time // when the status was last read
	changed time.Time // when the message was last changed
	stable  api.ClusterStatus
	message server.Message
}

// refresh returns the last event. It first reads the status if that was long enough ago.
func (v *clusterView) refresh() (server.Message, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.at) < clusterInterval {
		return v.message, nil
	}
	now := v.status()
	v.at = time.Now()
	stable := withoutAges(now)
	if v.at.Sub(v.changed) < agesInterval && reflect.DeepEqual(stable, v.stable) {
		return v.message, nil
	}
	raw, err := json.Marshal(now)
	v.changed = v.at
	v.stable, v.message = stable, server.Message{Event: "cluster", Data: raw, Version: v.message.Version + 1}
	return v.message, err
}

// next is when the status may be read again.
func (v *clusterView) next() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return clusterInterval - time.Since(v.at)
}

// clusterFeed is the stream of one client.
type clusterFeed struct {
	view     *clusterView
	examined <-chan struct{}
	stop     func()
	ended    <-chan struct{}
	// recent is true if the first event may be older than the last change.
	recent bool
}

// Next implements [api.Feed].
func (f *clusterFeed) Next(ctx context.Context, after uint64) (server.Message, error) {
	for {
		m, err := f.view.refresh()
		if err != nil || m.Version > after {
			return m, err
		}
		if !f.recent {
			select {
			case <-f.examined:
			case <-f.ended:
				return server.Message{}, api.ErrNotLeader
			case <-ctx.Done():
				return server.Message{}, ctx.Err()
			}
		}
		f.recent = !async.Sleep(ctx, f.view.next())
		if f.recent { // the next call reads the change
			return server.Message{}, ctx.Err()
		}
	}
}

// Close implements [api.Feed].
func (f *clusterFeed) Close() { f.stop() }

// withoutAges returns a status without the values that change all the time.
func withoutAges(c api.ClusterStatus) api.ClusterStatus {
	text := phrase.WithoutMeasurements
	c.Message, c.Activity, c.Writes.Cause, c.Next.Cause = text(c.Message), text(c.Activity), "", text(c.Next.Cause)
	c.Availability.Cause, c.Availability.Activity = text(c.Availability.Cause), ""
	c.Writes.Actions, c.Availability.Actions, c.Next.Actions = nil, nil, slices.Clone(c.Next.Actions)
	for n := range c.Next.Actions {
		c.Next.Actions[n].Text, c.Next.Actions[n].Progress = text(c.Next.Actions[n].Text), nil
	}
	c.Servers, c.Findings, c.Proxies = slices.Clone(c.Servers), slices.Clone(c.Findings), slices.Clone(c.Proxies)
	for n := range c.Proxies {
		c.Proxies[n].Seen, c.Proxies[n].Error = time.Time{}, text(c.Proxies[n].Error)
	}
	for n := range c.Servers {
		i := &c.Servers[n]
		i.ReadingAge, i.Executed, i.Unapplied, i.Observers = nil, "", 0, slices.Clone(i.Observers)
		for w := range i.Observers {
			i.Observers[w].Age = 0
		}
	}
	for n := range c.Findings {
		c.Findings[n].Message, c.Findings[n].Evidence, c.Findings[n].Actions = text(c.Findings[n].Message), nil, nil
	}
	refusals := func(list []model.Refusal) []model.Refusal {
		list = slices.Clone(list)
		for n := range list {
			list[n].Message, list[n].Remedy = text(list[n].Message), text(list[n].Remedy)
		}
		return list
	}
	c.Refusals, c.FailoverBlockers = refusals(c.Refusals), refusals(c.FailoverBlockers)
	return c
}
