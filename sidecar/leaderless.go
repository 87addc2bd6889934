package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/lease"
)

// leaderlessFile is the file in data_dir that says since when the sidecar has had no leader.
const leaderlessFile = "leaderless.json"

// leaderless knows when a leader last granted this sidecar a lease, also after a restart.
type leaderless struct {
	// before is that time for the previous process; zero: unknown.
	before  time.Time
	started time.Time
}

// load reads when the previous process last had a leader. If it had one until its end, that is the
// time of its last test of the disk.
func (l *leaderless) load(disk diskFile) {
	if disk.Load(leaderlessFile, &l.before) != nil || l.before.IsZero() {
		if info, err := os.Stat(disk.testPath()); err == nil {
			l.before = info.ModTime().Add(diskTestInterval)
		}
	}
}

// duration returns for how long the sidecar has had no leader, at least.
func (l *leaderless) duration(holder *lease.Holder) time.Duration {
	if _, ttl := holder.Expiry(); ttl > 0 {
		return ttl - holder.Left()
	}
	if !l.before.IsZero() && l.before.Before(l.started) {
		return time.Since(l.before)
	}
	return time.Since(l.started)
}

// keep saves the start and the end of each time without a leader, until ctx ends.
func (l *leaderless) keep(ctx context.Context, holder *lease.Holder, disk Disk) {
	for wasLed, isSaved := false, false; async.Sleep(ctx, time.Second); {
		isLed, since := holder.Left() > 0, time.Time{}
		if !isLed {
			since = time.Now().Add(-l.duration(holder))
		}
		if isLed != wasLed || !isSaved {
			saved := make(chan error, 1)
			go func() { saved <- disk.Save(leaderlessFile, since) }()
			select {
			case err := <-saved:
				wasLed, isSaved = isLed, err == nil
			case <-ctx.Done():
			}
		}
	}
}

// writesWithoutLeader adds what the proxy of this node does to the answer for the primary alone.
func (s *Sidecar) writesWithoutLeader(status *api.ClusterStatus) model.Writes {
	cluster, w := status.Name, status.PrimaryWrites
	voters := len(slices.DeleteFunc(s.ports.Consensus.Peers(), func(p consensus.Peer) bool { return p.NonVoter }))
	voters = cmp.Or(voters, len(s.cfg.Nodes))
	w.Cause = strings.TrimSpace(w.Cause + " " + s.cfg.Node + " cannot reach a leader. No failover is possible.")
	w.Actions = advice.Describe(cluster, "", advice.Read.Now().Seeing("docs/on-call/emergency.md#no-leader").Saying(
		"make sure that at least %d of the %d voters are running and can reach each other", voters/2+1, voters))
	paths := model.ProxyPaths{Unknown: []string{"the other nodes"}}
	if p := s.local.States.Of(cluster); p.Mode != "" && !p.Hung && w.Possible != model.WritesElsewhere {
		if p.Mode == topology.Open {
			paths.Open = []string{s.cfg.Node}
			w.Cause += fmt.Sprintf(" ProxySQL on %s still sends writes to %s.", s.cfg.Node, p.Writer)
		} else {
			paths.Blocked = []string{s.cfg.Node}
			w.Cause += fmt.Sprintf(" ProxySQL on %s is blocking writes.", s.cfg.Node)
		}
	}
	return w.Through(paths).At(time.Now())
}

// commitWatch contains the commits that this node has seen while it had no leader, by cluster.
type commitWatch struct {
	seen atomic.Pointer[map[string]model.SeenCommits]
}

func (w *commitWatch) of(cluster string) model.SeenCommits {
	if all := w.seen.Load(); all != nil {
		return (*all)[cluster]
	}
	return model.SeenCommits{}
}

// watchCommits updates s.commits each second, until ctx ends.
func (s *Sidecar) watchCommits(ctx context.Context) {
	for async.Sleep(ctx, time.Second) {
		next := map[string]model.SeenCommits{}
		if s.lease.Left() <= 0 {
			for _, name := range s.Specs().Names() {
				commits := s.commits.of(name)
				commits.Note(&topology.Snapshot{Servers: s.seen(name, time.Now()), Route: s.local.Acknowledged.Route(name)},
					&model.Heartbeats{})
				next[name] = commits
			}
		}
		s.commits.seen.Store(&next)
	}
}
