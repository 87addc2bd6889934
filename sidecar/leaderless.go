package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/consensus"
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

// writesWithoutLeader says what this node knows without a leader: what its own proxy does.
func (s *Sidecar) writesWithoutLeader(cluster string) failover.Writes {
	voters := len(slices.DeleteFunc(s.ports.Consensus.Peers(), func(p consensus.Peer) bool { return p.NonVoter }))
	voters = cmp.Or(voters, len(s.cfg.Nodes))
	w := failover.Writes{
		Possible: failover.WritesUnknown,
		Cause:    s.cfg.Node + " cannot reach a leader. Without a leader, Remora cannot fail over.",
		Actions: advice.Describe(cluster, "", advice.Investigate.Now().Saying("make sure that at least %d of the %d voters "+
			"are running and can reach each other. See docs/how-to/emergency.md", voters/2+1, voters)),
	}
	switch p := s.local.States.Of(cluster); {
	case p.Mode == "" || p.Hung:
	case p.Mode == topology.Open:
		w.Cause += fmt.Sprintf(" ProxySQL on %s still sends writes to %s.", s.cfg.Node, p.Writer)
	default:
		w.Possible, w.Affected = failover.WritesPartly, "At least the clients that use the proxy on "+s.cfg.Node
		w.Cause += fmt.Sprintf(" ProxySQL on %s is blocking writes.", s.cfg.Node)
	}
	return w
}

// withStalledCommits corrects an answer without a leader if this node's own readings of the primary
// show that nothing commits. Only a leader writes heartbeats, so the primary may just be idle.
func withStalledCommits(w failover.Writes, primary *topology.Instance, idle time.Duration) failover.Writes {
	const usualPause = 4 * time.Second
	switch {
	case primary.Fresh() && primary.State.SemiSync.Stalled.D() >= 2*time.Second:
		w.Possible, w.Affected = failover.WritesImpossible, "All clients"
		w.Cause = fmt.Sprintf("Commits on %s are waiting for a semi-sync acknowledgement; check its replicas.", primary.Addr)
	case idle >= usualPause && primary != nil && w.Possible == failover.WritesUnknown:
		w.Affected = "Perhaps all clients"
		w.Cause = fmt.Sprintf("Remora has seen no commit on primary %s for %s. If applications are writing, check its "+
			"disk and its locks.", primary.Addr, phrase.Duration(idle))
	}
	return w
}

// commitWatch knows since when the primaries have committed nothing. It is empty while there is a
// leader.
type commitWatch struct {
	last atomic.Pointer[map[string]lastCommit] // by cluster
}

type lastCommit struct {
	executed gtid.Set
	seenAt   time.Time
}

// note records the executed transactions of the primaries by cluster, and forgets other clusters.
func (w *commitWatch) note(now time.Time, executed map[string]gtid.Set) {
	before, next := w.last.Load(), make(map[string]lastCommit, len(executed))
	for cluster, set := range executed {
		next[cluster] = lastCommit{set, now}
		if before == nil {
			continue
		}
		if last, ok := (*before)[cluster]; ok && last.executed.Equal(set) {
			next[cluster] = last
		}
	}
	w.last.Store(&next)
}

// idleFor returns for how long no commit was seen in a cluster; 0 if that is not known.
func (w *commitWatch) idleFor(cluster string, now time.Time) time.Duration {
	if all := w.last.Load(); all != nil {
		if last, ok := (*all)[cluster]; ok {
			return now.Sub(last.seenAt)
		}
	}
	return 0
}

// watchCommits updates s.commits each second, until ctx ends. It needs GTIDs.
func (s *Sidecar) watchCommits(ctx context.Context) {
	for async.Sleep(ctx, time.Second) {
		now, executed := time.Now(), map[string]gtid.Set{}
		if s.lease.Left() <= 0 {
			for _, name := range s.Specs().Names() {
				seen := topology.Snapshot{Instances: s.seen(name, now)}
				if st := seen.State(s.local.Acknowledged.Route(name).Writer); st != nil && st.GTIDMode == "ON" {
					executed[name] = st.Executed
				}
			}
		}
		s.commits.note(now, executed)
	}
}
