package failover

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
)

// consequence says which findings explain which others.
type consequence struct {
	causes, effects []Code
	sameSubject     bool // only if both are about the same server or node
}

var semiSyncEffects = []Code{"PrimarySemiSyncBlocked", "LockedSemiSyncMaster", "LockedSemiSyncMasterHypothesis",
	"NotEnoughValidSemiSyncReplicasStructureWarning"}

// consequences are ordered so that a cause is never the effect of a later row.
var consequences = []consequence{
	{[]Code{"DuplicateServerID", "SourceHasPurged", "ReplicaIncomplete"}, []Code{"ReplicationBroken"}, true},
	{[]Code{"ReplicationBroken", "ReplicationStopped", "ReplicaWaitsForAcknowledgement"},
		[]Code{"ReplicaLagging", "RepairFailing"}, true},
	{[]Code{"ReplicaDead"}, []Code{"DeadIntermediateMaster", "DeadIntermediateMasterWithSingleReplica",
		"DeadIntermediateMasterWithSingleReplicaFailingToConnect", "DeadIntermediateMasterAndSomeReplicas",
		"DeadIntermediateMasterAndReplicas", "UnreachableIntermediateMaster"}, true},
	{[]Code{"ReplicaDead"}, append([]Code{"MasterSingleReplicaDead", "AllMasterReplicasNotReplicatingOrDead"},
		semiSyncEffects...), false},
	{[]Code{"ReplicationBroken", "ReplicationStopped", "FirstTierReplicaFailingToConnectToMaster"},
		append([]Code{"MasterSingleReplicaNotReplicating", "AllMasterReplicasNotReplicating"}, semiSyncEffects...), false},
	{semiSyncEffects[:1], semiSyncEffects[1:], false},
	{[]Code{"SidecarAlone"}, []Code{"LeaderCannotSee"}, true},
	{[]Code{"SidecarSilent"}, []Code{"ProxyBehind"}, true},
	{[]Code{"Observed"}, []Code{"ProxyConflict"}, false},
}

// findCauses sets the cause of each finding that another one explains.
func findCauses(list []Finding) {
	for _, row := range consequences {
		for n := range list {
			effect := &list[n]
			if effect.Cause != "" || !slices.Contains(row.effects, effect.Code) {
				continue
			}
			if i := slices.IndexFunc(list, func(x Finding) bool {
				return slices.Contains(row.causes, x.Code) && (!row.sameSubject || x.Subject() == effect.Subject())
			}); i >= 0 {
				effect.Cause = cmp.Or(list[i].Cause, list[i].Code)
			}
		}
	}
}

// addGroupTitles gives findings with the same code and cause a title for all of them.
func addGroupTitles(list []Finding) {
	type group struct{ code, cause Code }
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
	Title    string
	Findings []Finding
	// Details are the messages of the findings. Those that differ only in their subject appear once.
	Details      []string
	Commands     []string
	Consequences []string // their titles
}

// GroupFindings groups sorted findings. A group has the position of its most urgent member.
func GroupFindings(list []Finding) (groups []*FindingGroup) {
	byCode := map[Code]*FindingGroup{}
	for _, x := range list {
		code, title := x.Code, cmp.Or(x.GroupTitle, x.Title)
		if slices.ContainsFunc(list, func(o Finding) bool { return o.Code == x.Cause }) {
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
		if !slices.ContainsFunc(g.Findings, func(o Finding) bool {
			return strings.ReplaceAll(o.Message, o.Subject(), x.Subject()) == x.Message
		}) {
			g.Details = append(g.Details, x.Message)
		}
		g.Title, g.Findings, g.Commands = title, append(g.Findings, x), appendNew(g.Commands, x.Command)
	}
	return groups
}

func appendNew(list []string, s string) []string {
	if s == "" || slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}
