package diagnosis

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// consequence lists findings, and the other findings that they explain.
type consequence struct {
	causes, effects []model.Code
	sameSubject     bool // only if both are about the same server or node
}

// consequences are ordered so that a cause is never the effect of a later row.
var consequences = []consequence{
	{[]model.Code{assess.CodePrimaryLostTransactions}, []model.Code{"NoWriteableMaster", "ReplicationBroken",
		"ErrantGTIDStructureWarning", "OldPrimaryDiverged", "AllMasterReplicasNotReplicating"}, false},
	{[]model.Code{"DuplicateServerID", "SourceHasPurged", "ReplicaIncomplete"}, []model.Code{"ReplicationBroken"}, true},
	{[]model.Code{"SourceHasPurged"}, []model.Code{"ConnectedToWrongPrimary", "ReplicaLagging"}, true},
	{[]model.Code{"ReplicationBroken", "ReplicationStopped", "ReplicaWaitsForAcknowledgement"},
		[]model.Code{"ReplicaLagging", "RepairFailing"}, true},
	{[]model.Code{"ReplicaDead"}, []model.Code{"DeadIntermediateMaster", "UnreachableIntermediateMaster"}, true},
	{[]model.Code{"ReplicaDead", "ReplicationBroken", "ReplicationStopped", "FirstTierReplicaFailingToConnectToMaster"},
		[]model.Code{"AllMasterReplicasNotReplicating", repair.BlockedCode, tooFewAcknowledgers}, false},
	{[]model.Code{"SidecarSilent"}, []model.Code{"ProxyBehind"}, true},
	{[]model.Code{"Observed"}, []model.Code{"ProxyConflict"}, false},
}

// findCauses sets the cause of each finding that another one explains.
func findCauses(list []model.Finding) {
	for _, row := range consequences {
		for n := range list {
			effect := &list[n]
			if effect.Cause != "" || !slices.Contains(row.effects, effect.Problem()) {
				continue
			}
			if i := slices.IndexFunc(list, func(x model.Finding) bool {
				return slices.Contains(row.causes, x.Code) && (!row.sameSubject || x.Subject() == effect.Subject())
			}); i >= 0 {
				effect.Cause = cmp.Or(list[i].Cause, list[i].Code)
			}
		}
	}
}

// addGroupTitles gives findings with the same code and cause a title for all of them.
func addGroupTitles(list []model.Finding) {
	type group struct{ code, cause model.Code }
	subjects := map[group][]string{}
	for _, x := range list {
		if g := (group{x.Code, x.Cause}); !slices.Contains(subjects[g], x.Subject()) {
			subjects[g] = append(subjects[g], x.Subject())
		}
	}
	for n, x := range list {
		if names := subjects[group{x.Code, x.Cause}]; len(names) > 1 {
			p, _ := Explain(x.Code)
			list[n].GroupTitle = phrase.Title(p.Title, names...)
		}
	}
}

// FindingGroup is one entry in a list for operators: findings with the same code, and what they
// cause.
type FindingGroup struct {
	Title        string
	Findings     []model.Finding
	Actions      []advice.Action // those of all its findings
	Consequences []string        // their titles
}

// GroupFindings groups sorted findings. A group has the position of its most urgent member.
func GroupFindings(list []model.Finding) (groups []*FindingGroup) {
	byCode := map[model.Code]*FindingGroup{}
	for _, x := range list {
		code, title := x.Code, cmp.Or(x.GroupTitle, x.Title)
		if slices.ContainsFunc(list, func(o model.Finding) bool { return o.Code == x.Cause }) {
			code = x.Cause
		}
		g := byCode[code]
		if g == nil {
			g = &FindingGroup{}
			byCode[code], groups = g, append(groups, g)
		}
		if code != x.Code {
			g.Consequences = appendNew(g.Consequences, title)
			continue
		}
		g.Title, g.Findings, g.Actions = title, append(g.Findings, x), append(g.Actions, x.Actions...)
	}
	return groups
}

func appendNew(list []string, s string) []string {
	if s == "" || slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}

// byProbes are the causes of a finding about a server that some sidecars cannot read.
func byProbes(c *assess.Cluster, h hit) []model.Cause {
	return c.ProbeFailures(c.Server(h.server))
}

// byTest is the cause of a finding about a failed login test.
func byTest(c *assess.Cluster, h hit) []model.Cause {
	return []model.Cause{c.LastTest(h.server).Cause}
}

// shows returns the causes of a finding that is itself the observation of one.
func shows(kind topology.CauseKind) func(*assess.Cluster, hit) []model.Cause {
	return func(c *assess.Cluster, h hit) []model.Cause {
		if h.node != "" {
			return []model.Cause{model.CauseAt(h.node, kind, c.Snapshot.TakenAt)}
		}
		return []model.Cause{seenOn(c.Server(h.server), kind)}
	}
}

// seenOn is a cause that the last reading of a server shows.
func seenOn(s *assess.Server, kind topology.CauseKind) model.Cause {
	return model.CauseOn(s.Addr, kind, s.ReadAt)
}

// proxyCauses returns what is observed of a proxy that may send no writes.
func proxyCauses(c *assess.Cluster, p topology.Proxy) []model.Cause {
	switch {
	case p.ProcessEnded:
		return []model.Cause{model.CauseAt(p.Node, topology.CauseProxyStopped, p.Seen)}
	case p.NeverReached:
		return []model.Cause{model.CauseAt(p.Node, topology.CauseConnectionRefused, p.Seen).Quoting(p.Error)}
	case p.Hung:
		return []model.Cause{model.CauseAt(p.Node, topology.CauseProxyUnanswering, p.Seen).Quoting(p.Error)}
	case p.LeaseExpired && p.SidecarProblem == "":
		return []model.Cause{model.CauseAt(p.Node, topology.CauseSidecarSilent, c.Snapshot.TakenAt)}
	}
	return nil
}

func hasUnresolvedName(list []model.Cause) bool {
	return slices.ContainsFunc(list, func(x model.Cause) bool { return x.Kind == topology.CauseNameResolution })
}

// byStall is the cause of a finding about a primary that does not commit.
func byStall(c *assess.Cluster, _ hit) []model.Cause {
	return []model.Cause{c.StoppedWrites().CauseOn(c.PrimaryAddr)}
}

// lockInTest returns the lock that the last test has found on the primary, if any.
func lockInTest(c *assess.Cluster) []model.Cause {
	if t := c.RecentTest(c.PrimaryAddr); t != nil && t.IsLocked {
		return []model.Cause{model.CauseOn(t.Server, topology.CauseLock, t.At)}
	}
	return nil
}

// restoreServer proposes what to do about a server that Remora cannot read.
func restoreServer(c *assess.Cluster, s *assess.Server) advice.Action {
	if s.AcceptsLogins() {
		return read(unreachablePage, s.Addr).Saying("check the free disk space of %s, and what its sessions wait for. "+
			"Do not restart it before that, because a server with a full disk cannot start", s.Addr)
	}
	if s.IsShownDown() && !hasUnresolvedName(c.ProbeFailures(s)) {
		return advice.StartServer.On(s.Addr)
	}
	return findUnreachable(s.Addr)
}
