package leader

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/metric"
	"github.com/remora-ha/remora/sidecar/publish"
)

var (
	clusterWrites = metric.Gauge("cluster_writes",
		"Whether clients can write to the cluster: 1 for the label value that currently applies (yes, partly, no, "+
			"unknown or standby), otherwise 0.",
		"cluster", "possible")
	clusterState = metric.Gauge("cluster_state",
		"Always 1. The state label contains the current state of the cluster.", "cluster", "state")
	siteState = metric.Gauge("cluster_site_state",
		"Always 1 for a cluster with an upstream. The state label contains the state of this site.", "cluster", "state")
	upstreamLag = metric.Gauge("cluster_upstream_lag_seconds",
		"How far the primary is behind its upstream. Absent if it follows none, or if that is unknown.", "cluster")
	clusterPaused = metric.Gauge("cluster_paused",
		"1 if the cluster is paused with `remora pause`, otherwise 0.", "cluster")
	clusterObserved = metric.Gauge("cluster_observed", "1 if the cluster is in observe mode, otherwise 0.", "cluster")
	primaryAlone    = metric.Gauge("cluster_primary_alone_since_timestamp_seconds",
		"Since when the commits of the primary may exist only once. Absent unless the primary is alone.", "cluster")
	clusterFindings = metric.Gauge("cluster_findings",
		"Number of current findings by code, priority (1 is the most urgent) and subject, which is a server or a node. "+
			"The label maintenance is downtime, drain or pause if that explains the finding, and otherwise empty. "+
			"The label title is the finding in words.",
		"cluster", "code", "priority", "subject", "maintenance", "title")
	clusterDowntimes = metric.Gauge("cluster_downtimes", "Number of servers that are in downtime.", "cluster")
	primaryDowntime  = metric.Gauge("cluster_primary_downtime", "1 if the primary is in downtime, otherwise 0.", "cluster")
	failoverBlocked  = metric.Gauge("cluster_failover_blocked",
		"1 if a rule would block a failover right now. `remora help refusals` explains the rules.", "cluster", "rule")
	readiness = metric.Gauge("cluster_readiness",
		"1 for the result of the last preflight of a failover, 0 for the other levels.", "cluster", "level")
	failoverEstimate = metric.Gauge("cluster_failover_estimate_seconds",
		"How long a failover would stop writes now. The label bound is least, expected or most. The metric is absent "+
			"if the time is unknown.", "cluster", "bound")
	readinessWarnings = metric.Gauge("cluster_readiness_warnings",
		"Number of warnings of the preflight, such as a certificate that expires within two weeks.", "cluster")
	lastRecovery = metric.Gauge("cluster_last_recovery_timestamp_seconds",
		"End time of the last failover, switchover or outage, by kind.", "cluster", "kind")
	lostTransactions = metric.Gauge("cluster_lost_transactions",
		"Number of transactions that are known to have been lost during recoveries. `remora recovery ack` resets this number.", "cluster")
	losses = metric.Gauge("cluster_losses",
		"Number of recoveries with a known or possible loss. `remora recovery ack` resets this number.", "cluster")

	serverUp = metric.Gauge("server_up",
		"1 if the sidecars can query the database server, otherwise 0.", "cluster", "address")
	voterTolerance = metric.Gauge("fleet_failure_tolerance",
		"Number of voters that can fail before failovers become impossible.")
	agentsTotal   = metric.Gauge("fleet_agents", "Number of registered agents. Absent if there are none.")
	agentsCurrent = metric.Gauge("fleet_agents_up_to_date", "Number of agents that are sending reports and have "+
		"the latest routes.")
	serverPrimary = metric.Gauge("server_primary", "1 for the primary of the cluster.", "cluster", "address")
	serverLag     = metric.Gauge("server_lag_seconds",
		"Replication lag. Absent if the lag is unknown.", "cluster", "address")
	serverProbe = metric.Gauge("server_probe_seconds",
		"Duration of the last successful probe on the slowest sidecar.", "cluster", "address")
)

// Metrics returns the metrics that only the leader has. current returns its term, and nil on a
// follower.
func Metrics(current func() *Term) metric.Collector {
	return metric.Collector{
		Metrics: append([]*metric.Metric{clusterWrites, clusterState, clusterPaused, clusterObserved, clusterFindings,
			clusterDowntimes, primaryDowntime, primaryAlone, siteState, upstreamLag,
			failoverBlocked, lastRecovery, lostTransactions, serverUp, serverPrimary, serverLag, serverProbe,
			losses, readiness, failoverEstimate, readinessWarnings, voterTolerance, agentsTotal, agentsCurrent},
			publish.StoreMetrics...),
		Values: func(send metric.Send) {
			t := current()
			if t == nil {
				return
			}
			ledger := t.Ports.Consensus.State()
			send(voterTolerance, float64(t.Tolerance()))
			if _, agents := t.NotableNodes(); agents != nil {
				send(agentsTotal, float64(agents.Total))
				send(agentsCurrent, float64(agents.UpToDate))
			}
			controllers := t.controllers()
			for _, name := range slices.Sorted(maps.Keys(controllers)) {
				controllers[name].sendMetrics(send, ledger.Clusters[name].Recoveries)
			}
			for _, store := range t.Stores {
				store.SendMetrics(send)
			}
		},
	}
}

// sendMetrics sends the state of a cluster. The answers are those of the last cycle, as in the
// status.
func (ctl *Controller) sendMetrics(send metric.Send, history []model.Recovery) {
	v, c := ctl.LastExamination(), ctl.InputOf(nil)
	sendRecoveries(send, ctl.cluster, history)
	for _, p := range diagnosis.Possibilities {
		send(clusterWrites, metric.Bool(p == v.Writes.Possible), ctl.cluster, string(p))
	}
	send(clusterState, 1, ctl.cluster, string(v.State))
	if v.Site != nil {
		if send(siteState, 1, ctl.cluster, string(v.Site.State)); v.Site.Behind != nil {
			send(upstreamLag, v.Site.Behind.D().Seconds(), ctl.cluster)
		}
	}
	send(clusterPaused, metric.Bool(c.Paused.Lasts(c.Snapshot.TakenAt)), ctl.cluster)
	send(clusterObserved, metric.Bool(c.Observed), ctl.cluster)
	if !v.AloneSince.IsZero() {
		send(primaryAlone, float64(v.AloneSince.UnixMilli())/1000, ctl.cluster)
	}
	for _, level := range model.ReadinessLevels {
		send(readiness, metric.Bool(level == v.Readiness.Level), ctl.cluster, string(level))
	}
	if outage := v.Readiness.Outage; outage.IsKnown {
		send(failoverEstimate, outage.Least.D().Seconds(), ctl.cluster, "least")
		send(failoverEstimate, outage.Expected.D().Seconds(), ctl.cluster, "expected")
		send(failoverEstimate, outage.Most.D().Seconds(), ctl.cluster, "most")
	}
	send(readinessWarnings, float64(len(v.Readiness.Warnings)), ctl.cluster)
	if len(v.Blockers) > 0 {
		send(failoverBlocked, 1, ctl.cluster, v.Blockers[0].Rule)
	}
	count, inDowntime := map[[5]string]int{}, map[topology.Addr]bool{}
	for _, d := range c.Downtime {
		if d.Lasts(c.Snapshot.TakenAt) {
			inDowntime[d.Server] = true
		}
	}
	send(clusterDowntimes, float64(len(inDowntime)), ctl.cluster)
	send(primaryDowntime, metric.Bool(inDowntime[c.Snapshot.Route.Writer]), ctl.cluster)
	for _, f := range v.Findings {
		maintenance := ""
		switch {
		case inDowntime[f.Server]:
			maintenance = "downtime"
		case ctl.Ports.Consensus.State().Nodes[f.Node].Phase != "", f.IsPlanned:
			maintenance = "drain"
		case c.Paused.Lasts(c.Snapshot.TakenAt):
			maintenance = "pause"
		}
		count[[5]string{string(f.Code), strconv.Itoa(f.Priority), f.Subject(), maintenance, f.Title}]++
	}
	for labels, n := range count {
		send(clusterFindings, float64(n), append([]string{ctl.cluster}, labels[:]...)...)
	}
	if ctl.Config.Metrics.Servers {
		for n := range c.Snapshot.Servers {
			sendServer(send, &c.Snapshot, &c.Snapshot.Servers[n])
		}
	}
}

func sendServer(send metric.Send, s *topology.Snapshot, server *topology.Server) {
	cluster, addr := s.Cluster, string(server.Addr)
	send(serverUp, metric.Bool(server.Fresh()), cluster, addr)
	if server.Addr == s.Route.Writer {
		send(serverPrimary, 1, cluster, addr)
	}
	if !server.Fresh() {
		return
	}
	if src := server.State.Source(); src != nil && src.Lag != nil {
		send(serverLag, src.Lag.D().Seconds(), cluster, addr)
	}
	slowest := time.Duration(0)
	for _, v := range server.Views {
		if v.Reach == topology.Answered {
			slowest = max(slowest, v.Took.D())
		}
	}
	if slowest > 0 {
		send(serverProbe, slowest.Seconds(), cluster, addr)
	}
}

// sendRecoveries sends what the history of a cluster contains.
func sendRecoveries(send metric.Send, cluster string, history []model.Recovery) {
	last, lost, lossy := map[model.Kind]time.Time{}, uint64(0), 0
	for n := range history {
		r := &history[n]
		if r.Outcome != model.Aborted || r.Intent.Kind == model.KindOutage {
			last[r.Intent.Kind] = r.EndedAt
		}
		if r.NeedsReview() {
			lost, lossy = lost+r.KnownLoss(), lossy+1
		}
	}
	for kind, at := range last {
		send(lastRecovery, float64(at.UnixMilli())/1000, cluster, string(kind))
	}
	send(lostTransactions, float64(lost), cluster)
	send(losses, float64(lossy), cluster)
}
