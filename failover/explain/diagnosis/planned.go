package diagnosis

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// isOutOfService reports whether Remora or an operator has taken a replica out of service on
// purpose.
func isOutOfService(c *assess.Cluster, a topology.Addr) bool {
	if a == "" || a == c.PrimaryAddr {
		return false
	}
	op := c.OperationOn(a)
	isWorkedOn := op != nil && op.Current() != nil && op.Current().Server == a && !op.IsResting()
	return isWorkedOn || awaitsCopy(c, a) || c.Downtime(a) != nil
}

// awaitsCopy reports whether a running rebuild has given up the data of a server.
func awaitsCopy(c *assess.Cluster, a topology.Addr) bool {
	op := c.ActiveRejoin(a)
	return op != nil && op.Kind == model.SiteRebuild && !op.IsResting()
}

// isLeaving reports whether a proxy closes on purpose, and nothing keeps it from doing so.
func isLeaving(p topology.Proxy) bool { return p.IsLeaving && !p.Hung && !p.LeaseExpired }

// expected are the findings that a stop and a start of a replica cause. A writable or damaged
// server is a problem during planned work too.
var expected = []model.Code{"ReplicaDead", "ReplicaUnreadable", "ReplicationStopped", "ReplicaLagging",
	"SidecarAlone", "NewConnectionsFail", "PolicyMismatch", "ReplicaNotAcknowledging",
	assess.CodeCannotConnectToPrimary}

// markPlanned marks the findings that planned work explains, and replaces their actions.
func markPlanned(c *assess.Cluster, list []model.Finding) {
	for n := range list {
		x := &list[n]
		isExpected := slices.Contains(expected, x.Problem()) && isOutOfService(c, x.Server)
		lacksReplicas := (x.Problem() == "AllMasterReplicasNotReplicating" || x.Problem() == primaryAlone) &&
			lacksOnlyPlanned(c)
		endsWithCopy := awaitsCopy(c, x.Server) && x.Priority > Urgent && x.Problem() != "LogInRefused"
		if isExpected || lacksReplicas || endsWithCopy {
			x.IsPlanned, x.Actions = true, []advice.Action{awaitWork(c)}
		}
	}
}

// lacksOnlyPlanned reports whether a server is out of service, and all others work.
func lacksOnlyPlanned(c *assess.Cluster) bool {
	inService := xslices.Filter(c.Others(), func(s *assess.Server) bool { return !isOutOfService(c, s.Addr) })
	return len(inService) < len(c.Others()) && !slices.ContainsFunc(inService, func(s *assess.Server) bool {
		return !s.Fresh() || (s.IsReplica() && !s.Replicates())
	})
}

// isPlannedObstacle reports whether a failover lacks only the servers that are out of service.
func isPlannedObstacle(c *assess.Cluster, no model.Refusal) bool {
	if no.Rule == model.RuleTooFewReplicas && len(c.Others()) <= c.Policy.WaitCount {
		return false // it has too few replicas even with all of them
	}
	isForLonePrimary := no.Rule == model.RuleAntiFlap && c.WhyAlone() != nil
	lacksServers := no.Rule == model.RuleNoCandidate || isOfSemiSync(no) || isForLonePrimary
	return isOutOfService(c, no.Subject) || (lacksServers && lacksOnlyPlanned(c))
}

// unplannedObstacles returns the reasons against a failover that somebody has to remove.
func unplannedObstacles(c *assess.Cluster, r model.Readiness) []model.Refusal {
	return xslices.Filter(r.Obstacles, func(no model.Refusal) bool { return !isPlannedObstacle(c, no) })
}

// awaitWork returns the action that ends the planned work, or waits for it.
func awaitWork(c *assess.Cluster) advice.Action {
	for _, s := range c.Others() {
		d, op := c.Downtime(s.Addr), c.OperationOn(s.Addr)
		if op != nil && op.Kind == model.UndrainServer && s.IsShownDown() {
			return advice.StartServer.On(s.Addr).Saying("its undrain waits for that")
		}
		if d == nil || op != nil {
			continue
		}
		if d.IsDrain() {
			return advice.Wait.On(s.Addr).Saying("when the work on %s is done, run `remora server undrain %s %s`", s.Addr,
				c.Snapshot.Cluster, s.Addr.ShellWord())
		}
		return advice.Wait.On(s.Addr).Saying("when the work on %s is done, run `remora server undrain --downtime-only %s %s`", s.Addr,
			c.Snapshot.Cluster, s.Addr.ShellWord())
	}
	return advice.Wait.Now().Saying("Remora returns the server to service by itself")
}

// describeWork describes in a few words what is going on on purpose.
func describeWork(c *assess.Cluster) string {
	var list []string
	for n := range c.Operations {
		if op := &c.Operations[n]; op.State == model.OperationRunning {
			list = append(list, op.String()+" is running")
		}
	}
	for _, s := range c.Servers {
		d := c.Downtime(s.Addr)
		if d == nil || c.OperationOn(s.Addr) != nil {
			continue
		}
		if d.IsDrain() {
			list = append(list, fmt.Sprintf("%s is drained", s.Addr))
		} else {
			list = append(list, fmt.Sprintf("%s is in downtime", s.Addr))
		}
	}
	if n := len(xslices.Filter(c.Snapshot.Proxies, topology.Proxy.IsStartingAgent)); n > 0 && !c.Observed {
		list = append(list, phrase.Plural(n, "proxy is starting", "proxies are starting"))
	}
	if n := len(xslices.Filter(c.Snapshot.Proxies, isLeaving)); n > 0 {
		list = append(list, phrase.Plural(n, "proxy is leaving", "proxies are leaving"))
	}
	if len(list) == 0 {
		return ""
	}
	return list[0] + phrase.When(len(list) > 1, ", and %d more", len(list)-1)
}
