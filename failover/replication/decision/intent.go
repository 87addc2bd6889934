package decision

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// newIntent returns the intent to commit. The ledger sets its epoch.
func newIntent(c *assess.Cluster, kind model.Kind, ch *promotion.Choice, reason string) *model.Intent {
	in := &model.Intent{
		ID: newID(c), Cluster: c.Snapshot.Cluster, Kind: kind, From: c.PrimaryAddr, To: ch.Best.Addr,
		Reason: reason, At: c.Snapshot.TakenAt, Guarantee: c.Guarantee(ch.Best.Server),
		Course: model.Course{LackingErrant: c.LackingErrant(ch.Best.Addr)},
		Origin: model.Origin{Replicas: assess.Addrs(c.ReplicasOf(c.PrimaryAddr)), Stopped: stoppedReplicas(c),
			Positions: !c.UsesGTID, IsInStandby: c.Site.State == model.SiteStandby,
			OutsideSources: c.OutsideSources(), Settings: manualSettings(c), Strangers: c.StrangersOf(c.Primary),
			Risks: c.RisksToRecord()},
	}
	if req := c.Request; req != nil {
		in.Request, in.By, in.Chosen = req.ID, byWhom(req), req.To != ""
	}
	if kind == model.KindFailover {
		in.LastWritable, in.WasUnsynced = lastWritable(c), c.Primary.WasRead() && c.Primary.MayLoseCommits
		in.WasDead, in.FromBootID = c.IsDead(c.PrimaryAddr), c.Primary.BootID()
	}
	if kind == model.KindSwitchover {
		in.Deadline = c.Snapshot.TakenAt.Add(plan.SwitchoverTimeout(c).D())
		// A throttled target falls behind again in each opening, so the pause must begin at once.
		isThrottled := c.Preparation != nil && c.Preparation.IsThrottled
		if len(ch.Overridden) == 0 && !isThrottled {
			in.Regroup = plan.Regroup(c, ch.Best.Server)
		}
	}
	return in
}

// newID returns the ID of the next recovery.
func newID(c *assess.Cluster) string {
	return cmp.Or(c.NextID, fmt.Sprintf("%s-%d", c.Snapshot.Cluster, c.Snapshot.Route.Epoch))
}

// RecoveryForFinding is the recovery that a finding would start, for hooks and the history.
func RecoveryForFinding(c *assess.Cluster, x model.Finding) model.Recovery {
	return model.Recovery{Intent: model.Intent{
		ID: newID(c), Cluster: c.Snapshot.Cluster, Kind: x.Recovery, From: x.Server, Reason: x.Message,
		At:      c.Snapshot.TakenAt,
		Failure: model.Failure{Code: x.Code, Evidence: x.Evidence},
		Origin:  model.Origin{Replicas: assess.Addrs(c.ReplicasOf(x.Server))},
	}}
}

// lastWritable returns the last time at which clients could certainly write before the present
// outage. It is zero if they still can, or if the outage began before this leader could see it.
func lastWritable(c *assess.Cluster) time.Time { return unlessFenced(c, primaryLastWritable(c)) }

func primaryLastWritable(c *assess.Cluster) time.Time {
	stopped, lastCommit := c.ObservedWriter.Writes.All, c.SeenCommits().Last
	hasWorked := !stopped.IsZero() || c.ObservedWriter.Writes.Last.IsNormal()
	isDead := c.IsDead(c.PrimaryAddr) && c.Primary.IsWritableOrTop()
	isMeasured := c.Heartbeats.Primary == c.PrimaryAddr && !c.Heartbeats.CommittedAt.IsZero()
	switch {
	case !isDead && !c.Primary.Fresh() && c.StoppedWrites() != nil:
		return c.StoppedWrites().Since
	case !isDead && c.StallOf() == nil && stopped.IsZero():
		return time.Time{}
	case isDead && !wasBlocked(c, isMeasured):
		return c.Primary.ReadAt
	case isMeasured:
		return earliest(lastCommit, stopped)
	case c.StallOf() != nil && hasWorked: // an idle primary has no recent commit
		return c.StallOf().Since.Add(-c.Policy.Heartbeat.Interval.D())
	}
	return stopped
}

// wasBlocked reports whether writes had already stopped at the last reading of the primary.
func wasBlocked(c *assess.Cluster, hasHeartbeats bool) bool {
	stopped, commits := c.ObservedWriter.Writes.All, c.Primary.Commits
	wasReported := !stopped.IsZero() && stopped.Before(c.Primary.ReadAt)
	missedHeartbeat := hasHeartbeats && c.Primary.ReadAt.Sub(c.SeenCommits().Last) > 2*c.Policy.Heartbeat.Interval.D()
	return wasReported || missedHeartbeat || commits.Stalled > 0 || commits.LackReplicas()
}

// earliest ignores a second time that is zero.
func earliest(t, other time.Time) time.Time {
	if !other.IsZero() && other.Before(t) {
		return other
	}
	return t
}

// RequestReason describes who has asked for a recovery, and why.
func RequestReason(c *assess.Cluster, isForced bool) string {
	req := c.Request
	words := fmt.Sprintf("%s asked for a %s", byWhom(req), req.Kind)
	if isForced {
		words = fmt.Sprintf("%s forced a %s", byWhom(req), req.Kind)
	}
	return words + phrase.Colon(req.Reason)
}

func byWhom(req *model.Request) string {
	return cmp.Or(req.By, "an operator")
}

// stoppedReplicas lists the replicas of the primary that are unreadable or have a stopped thread.
func stoppedReplicas(c *assess.Cluster) []topology.Addr {
	return assess.Addrs(xslices.Filter(c.DirectReplicas, func(r *assess.Server) bool {
		src, _ := r.StoppedChannel()
		return !r.Record.Undo.Has(model.StoppedInRecovery) && (!r.Fresh() || src != nil)
	}))
}

// manualSettings returns what a person has set, and a recovery might change.
func manualSettings(c *assess.Cluster) (list []model.ServerSettings) {
	for _, server := range c.Servers {
		s := server.Record.Undo.ManualSettings()
		s.Stopped = model.Threads{Receiver: s.Stopped.Receiver || server.Record.Held.Receiver, Applier: server.Record.Held.Applier}
		s.SemiSync = server == c.Primary && usesOwnSemiSync(c)
		s.AllowsAdminWrites = server.IsReplica() && !server.IsWritableOrTop() && !server.IsFullyReadOnly()
		if s != (model.ManualSettings{}) {
			list = append(list, model.ServerSettings{Server: server.Addr, Settings: s})
		}
	}
	return list
}

// Forecast returns the plan of a proposed intent.
func Forecast(c *assess.Cluster, in model.Intent) []model.Stage {
	return plan.Remaining(Proposing(c, &in))
}

// Proposing assesses the cluster as if an intent were committed now, with an epoch that no proxy
// has applied yet. It returns c for nil.
func Proposing(c *assess.Cluster, proposed *model.Intent) *assess.Cluster {
	if proposed == nil {
		return c
	}
	in := *proposed
	if c.Intent == nil {
		in.Epoch = c.Snapshot.Route.Epoch + 1
		for _, p := range c.Snapshot.Proxies {
			in.Epoch = max(in.Epoch, p.Epoch+1)
		}
	}
	return c.With(func(x *model.Input) { x.Intent, x.Request = &in, nil })
}
