package heartbeat

import (
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
)

const trendInterval, trendLength = 15 * time.Second, time.Hour

// trend keeps the highest lag and commit time of each interval of the last hour, in memory.
type trend struct {
	mu      sync.Mutex
	samples []trendSample // the oldest first
}

type trendSample struct {
	at     int64 // seconds since 1970
	commit float32
	lags   []replicaLag
}

type replicaLag struct {
	addr    topology.Addr
	seconds float32
}

// current returns the sample of a time, and forgets old ones. The caller holds t.mu.
func (t *trend) current(now time.Time) *trendSample {
	at := now.Truncate(trendInterval).Unix()
	if n := len(t.samples); n == 0 || t.samples[n-1].at < at {
		t.samples = append(slices.DeleteFunc(t.samples, func(s trendSample) bool {
			return s.at <= now.Add(-trendLength).Unix()
		}), trendSample{at: at})
	}
	return &t.samples[len(t.samples)-1]
}

func (t *trend) noteCommit(now time.Time, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.current(now)
	s.commit = max(s.commit, float32(took.Seconds()))
}

func (t *trend) noteLags(now time.Time, c *assess.Cluster) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.current(now)
	for _, server := range c.Others() {
		lag := c.LagOf(c.Snapshot.Server(server.Addr))
		if lag == nil || !server.Fresh() {
			continue
		}
		if n := slices.IndexFunc(s.lags, func(l replicaLag) bool { return l.addr == server.Addr }); n >= 0 {
			s.lags[n].seconds = max(s.lags[n].seconds, float32(lag.D().Seconds()))
		} else {
			s.lags = append(s.lags, replicaLag{server.Addr, float32(lag.D().Seconds())})
		}
	}
}

func (t *trend) LastHour(now time.Time) api.Trend {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current(now)
	out := api.Trend{Commit: make([]*float32, len(t.samples)), Lags: map[topology.Addr][]*float32{}}
	for n, s := range t.samples {
		out.Times = append(out.Times, s.at)
		if s.commit > 0 {
			out.Commit[n] = &s.commit
		}
		for _, l := range s.lags {
			if out.Lags[l.addr] == nil {
				out.Lags[l.addr] = make([]*float32, len(t.samples))
			}
			out.Lags[l.addr][n] = &l.seconds
		}
	}
	return out
}
