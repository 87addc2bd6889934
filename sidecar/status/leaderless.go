package status

import (
	"cmp"
	"context"
	"fmt"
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
)

// writesWithoutLeader adds what the proxy of this node does to the answer for the primary alone.
func (s *Reporter) writesWithoutLeader(status *api.ClusterStatus) model.Writes {
	cluster, w := status.Name, status.PrimaryWrites
	voters := len(slices.DeleteFunc(s.Ports.Consensus.Peers(), func(p consensus.Peer) bool { return p.NonVoter }))
	voters = cmp.Or(voters, len(s.Settings.Nodes))
	w.Cause = strings.TrimSpace(w.Cause + " " + s.Settings.Node + " cannot reach a leader. No failover is possible.")
	w.Actions = advice.Describe(cluster, "", advice.Read.Now().Seeing("docs/on-call/emergency.md#no-leader").Saying(
		"make sure that at least %d of the %d voters are running and can reach each other", voters/2+1, voters))
	paths := model.ProxyPaths{Unknown: []string{"the other nodes"}}
	if p := s.Local.States.Of(cluster); p.Mode != "" && !p.Hung && w.Possible != model.WritesElsewhere {
		if p.Mode == topology.Open {
			paths.Open = []string{s.Settings.Node}
			w.Cause += fmt.Sprintf(" ProxySQL on %s still sends writes to %s.", s.Settings.Node, p.Writer)
		} else {
			paths.Blocked = []string{s.Settings.Node}
			w.Cause += fmt.Sprintf(" ProxySQL on %s is blocking writes.", s.Settings.Node)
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

// WatchCommits updates s.commits each second, until ctx ends.
func (s *Reporter) WatchCommits(ctx context.Context) {
	for async.Sleep(ctx, time.Second) {
		next := map[string]model.SeenCommits{}
		if s.Lease.Left() <= 0 {
			for _, name := range s.Specs().Names() {
				commits := s.commits.of(name)
				commits.Note(&topology.Snapshot{Servers: s.seen(name, time.Now()), Route: s.Local.Acknowledged.Route(name)},
					&model.Heartbeats{})
				next[name] = commits
			}
		}
		s.commits.seen.Store(&next)
	}
}
