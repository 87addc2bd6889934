package leader

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/runner"
)

// WithLeaderState adds to an input what only the leader remembers, such as earlier attempts.
func (ctl *Controller) WithLeaderState(c model.Input) model.Input {
	if c.Shutdown == nil {
		c.Shutdown = ctl.unstoredShutdown.Load()
	}
	c = ctl.WithMeasurements(c)
	ctl.memory.Remember(&c, time.Now())
	c.Attempts = ctl.runner.Attempts.During(c.Intent)
	c.Reverts = ctl.errant.Running()
	c.Preparation, c.TableNames = ctl.catchUp.current(), ctl.tables.last()
	if failed := ctl.failedChecks.Load(); failed != nil && c.AwaitsChecks {
		c.FailedChecks = *failed
	}
	ctl.site.facts(&c)
	c.Operations = ctl.operations.withProgress(c.Operations)
	c.FirstSeen.Ended = ctl.RecoveryEnds.At(ctl.cluster, c.Last)
	c.PendingStatements = ctl.pendingReplicationStarts(&c)
	c.ServerTests, c.BlockingHooks = ctl.Tests.Of(&c.Snapshot), ctl.hooks.Blocking(&c.Policy.Hooks)
	c.Foreign, c.FailedQueries = ctl.discovery.ForeignFound(), ctl.queries.Failures(&c.Snapshot)
	if isUntrusted := ctl.Ports.IsUntrusted; isUntrusted != nil { // their repairs could only fail
		c.Untrusted = xslices.Filter(c.Snapshot.Route.Servers, func(a topology.Addr) bool {
			return c.Records.Of(a).HasOldPassword && isUntrusted(ctl.cluster, a)
		})
	}
	if ctl.Ports.LacksDNS != nil {
		c.WithoutDNS = xslices.Filter(c.Snapshot.Route.Servers, ctl.Ports.LacksDNS)
	}
	c.Pods = podsOf(ctl.Ports.Consensus.State(), &c.Snapshot)
	return c
}

// withNextSymptoms remembers the symptoms. A failover must rest on the present readings, so the
// cluster is assessed again if they change that verdict.
func (ctl *Controller) withNextSymptoms(c *assess.Cluster) *assess.Cluster {
	next := decision.NextSymptoms(c)
	ctl.memory.NoteSymptoms(next)
	if next.IsReplaceable == c.Symptoms.IsReplaceable && slices.Equal(next.FailedReaders, c.Symptoms.FailedReaders) {
		return c
	}
	return c.With(func(x *model.Input) { x.Symptoms = next })
}

// podsOf returns the pods of the voters and the proxies of a cluster, by node.
func podsOf(state *ledger.State, s *topology.Snapshot) map[string]topology.Pod {
	pods := map[string]topology.Pod{}
	add := func(node string) {
		if pod := state.Nodes[node].Pod; pod != "" {
			pods[node] = pod
		}
	}
	for _, node := range s.Observers {
		add(node)
	}
	for n := range s.Proxies {
		add(s.Proxies[n].Node)
	}
	return pods
}

// WithMeasurements adds to an input the heartbeats and the symptoms, which both show lag.
func (ctl *Controller) WithMeasurements(c model.Input) model.Input {
	c.Heartbeats, c.Symptoms = ctl.heartbeats.Measured(), ctl.memory.Symptoms()
	return c
}

// InputOf returns all data on which a decision about the cluster depends.
func (ctl *Controller) InputOf(r *model.Request) model.Input { return ctl.refresher.InputOf(r) }

// PendingSteps returns the steps of an open recovery that are not committed yet.
func (ctl *Controller) PendingSteps(id string) []model.StepResult {
	return ctl.recovery.PendingSteps(id)
}

// DisallowedServers returns the discovered servers that discovery.allow does not allow.
func (ctl *Controller) DisallowedServers() []topology.Addr { return ctl.discovery.KeptAway() }

// readAll makes all sidecars read the cluster now. It returns the case when no more answers are
// expected, or after the detection timeout. Then unread is a server that nobody has read yet.
func (ctl *Controller) readAll(ctx context.Context, r *model.Request) (c *assess.Cluster, unread topology.Addr) {
	news, stop := ctl.Evidence.Changed.Watch(ctl.cluster)
	defer stop()
	bound := ctl.Ports.Consensus.State().Spec(ctl.cluster).Policy.Detection.Timeout.D()
	inTerm, cancel := ctl.untilEnd(ctx)
	defer cancel()
	ctl.sessions.LockServers(inTerm, new(ctl.InputOf(nil)))
	ctl.survey.Ask(ctx, ctl.cluster, ctl.Observer.Servers(ctl.cluster), bound)
	timer := time.NewTimer(bound)
	defer timer.Stop()
	for {
		now := ctl.WithLeaderState(ctl.refresher.InputOf(r))
		unread = ctl.refresher.Unread(&now)
		if unread != "" {
			select {
			case <-news:
				continue
			case <-timer.C:
			case <-ctx.Done():
			}
		}
		return assess.Of(&now), unread
	}
}

// notRead is the refusal to decide before a server was read.
func notRead(a topology.Addr) model.Refusal {
	return *model.RefuseServer(a, "stale", "the status of %s is unknown: the sidecar that monitors it is down or cannot reach "+
		"it, and some of the other sidecars have not responded", a).Advising("try again in a few seconds")
}

// pendingReplicationStarts returns the servers that may still start to replicate from the primary,
// or may have done so until a moment ago. The cause is a cancelled repair, a step of an earlier
// recovery, a cancelled statement or a batch of a former leader. Call it after the views of the
// servers were collected. Otherwise a step could end between the two, and nobody would notice its
// effect.
func (ctl *Controller) pendingReplicationStarts(c *model.Input) (list []model.PendingStatement) {
	if ctl.adapters.Servers == nil { // this leader sends no statements
		return nil
	}
	primary := c.Snapshot.Route.Writer
	if c.Intent != nil {
		primary = c.Intent.From
	}
	for _, server := range c.Snapshot.Servers {
		of := func(s runner.Start) bool {
			return s.At == server.Addr && (s.Source == "" || c.Snapshot.Resolve(s.Source) == primary)
		}
		until, over := ctl.adapters.Servers.StatementsEnded(server.Addr)
		for _, t := range ctl.runner.Find(func(t *runner.Task) bool { return t.Step.Target == server.Addr }) {
			if s, ok := runner.StartOf(t.Step); ok && of(s) {
				over = false
			}
		}
		// Read this last: the executor notes the end of a step before the step leaves the runner.
		if at := ctl.executor.LastEnd(of); at.After(until) {
			until = at
		}
		switch {
		case !over || ctl.sessions.MayRunOldBatch(server.Addr):
			list = append(list, model.PendingStatement{Server: server.Addr})
		case until.After(c.FirstSeen.Intent): // earlier readings are ignored anyway
			list = append(list, model.PendingStatement{Server: server.Addr, Until: until})
		}
	}
	return list
}

// assessed returns the assessment of the cluster by the current readings.
func (ctl *Controller) assessed() *assess.Cluster {
	return assess.Of(new(ctl.WithLeaderState(ctl.InputOf(nil))))
}
