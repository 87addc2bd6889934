package ledger

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Each type here embeds a current type. It adds the retired fields, and hides the fields that
// contain such a type. So the decoder still refuses unknown fields. A retired field that `current`
// does not use has only served groups, unless its comment says something else.

type legacyCommand struct {
	Command
	Found *struct {
		Found
		Clusters legacySpecs `json:"clusters"`
	} `json:"found"`
	Configure *struct {
		Configure
		Put legacySpecs `json:"put"`
	} `json:"configure"`
	SetRoute *struct {
		SetRoute
		Replication legacyListed `json:"replication"`
	} `json:"set_route"`
	CommitRoute *struct {
		CommitRoute
		Replication legacyListed `json:"replication"`
	} `json:"commit_route"`
	Begin *struct {
		Begin
		Intent legacyIntent `json:"intent"`
	} `json:"begin"`
	Decline *struct {
		Decline
		Intent legacyIntent `json:"intent"`
	} `json:"decline"`
	Retarget *struct {
		Retarget
		legacyForce
	} `json:"retarget"`
	HoldWrites *struct {
		HoldWrites
		Fences bool `json:"fences"`
	} `json:"hold_writes"`
	Identify *struct {
		Identify
		Servers []legacyRecord `json:"servers"`
	} `json:"identify"`
	UpdateRecords *struct {
		UpdateRecords
		Records []legacyRecord `json:"records"`
	} `json:"update_records"`
}

func (l legacyCommand) current() Command {
	c := l.Command
	c.Legacy.IsLegacy = true
	if x := l.Found; x != nil {
		c.Found = &x.Found
		c.Found.Clusters = x.Clusters.current()
	}
	if x := l.Configure; x != nil {
		c.Configure = &x.Configure
		c.Configure.Put = x.Put.current()
	}
	if x := l.SetRoute; x != nil {
		c.SetRoute, c.Legacy.ListsGroup = &x.SetRoute, x.Replication.isGroup()
		c.SetRoute.Replication = currentList(x.Replication)
	}
	if x := l.CommitRoute; x != nil {
		c.CommitRoute, c.Legacy.ListsGroup = &x.CommitRoute, x.Replication.isGroup()
		c.CommitRoute.Replication = currentList(x.Replication)
	}
	if x := l.Begin; x != nil {
		c.Begin = &x.Begin
		c.Begin.Intent = x.Intent.current()
	}
	if x := l.Decline; x != nil {
		c.Decline = &x.Decline
		c.Decline.Intent = x.Intent.current()
	}
	if x := l.Retarget; x != nil {
		c.Retarget, c.Legacy.IsForced = &x.Retarget, x.Forced
		c.Retarget.Waived = x.waived()
	}
	if x := l.HoldWrites; x != nil {
		c.HoldWrites = &x.HoldWrites
	}
	if x := l.Identify; x != nil {
		c.Identify = &x.Identify
		c.Identify.Servers = currentList(x.Servers)
	}
	if x := l.UpdateRecords; x != nil {
		c.UpdateRecords = &x.UpdateRecords
		c.UpdateRecords.Records = currentList(x.Records)
	}
	return c
}

// currentList translates a list. A nil list stays nil.
func currentList[Current any, Legacy interface{ current() Current }](list []Legacy) []Current {
	return xslices.Map(list, Legacy.current)
}

type legacyState struct {
	*State
	Specs *struct {
		Specs
		Clusters legacySpecs `json:"clusters"`
	} `json:"specs"`
	Clusters map[string]legacyCluster `json:"clusters"`
}

func (l legacyState) current() *State {
	s := l.State
	s.IsLegacy = true
	if l.Specs != nil {
		s.Specs = &Specs{Version: l.Specs.Version, Clusters: l.Specs.Clusters.current()}
	}
	for name, c := range l.Clusters {
		s.Clusters[name] = c.current()
	}
	return s
}

type legacyCluster struct {
	Cluster
	Route struct {
		topology.Route
		Replication legacyListed `json:"replication"`
	} `json:"route"`
	Intent     *legacyIntent    `json:"intent"`
	Recovery   *legacyRecovery  `json:"recovery"`
	Recoveries []legacyRecovery `json:"recoveries"`
	Records    []legacyRecord   `json:"records"`
}

func (l legacyCluster) current() Cluster {
	c := l.Cluster
	c.Route, c.IsLegacyGroup = l.Route.Route, l.Route.Replication.isGroup()
	c.Route.Replication = currentList(l.Route.Replication)
	if slices.ContainsFunc(l.Route.Replication, func(x legacyListedServer) bool { return x.CommitsAlone }) {
		c.Route.Mode = topology.Open // as after a replay; no proxy gets it, because a group can only be observed
		c.Route = c.Site.ApplyToRoute(c.Route)
	}
	c.Recoveries, c.Records = currentList(l.Recoveries), currentList(l.Records)
	if l.Intent != nil {
		c.Intent = new(l.Intent.current())
	}
	if l.Recovery != nil {
		c.Recovery = new(l.Recovery.current())
	}
	return c
}

type legacySpecs map[string]struct {
	policy.Cluster
	Policy struct {
		policy.Policy
		Readers struct {
			policy.Readers
			MaxQueue uint32 `json:"max_queue"`
		} `json:"readers"`
	} `json:"policy"`
}

func (l legacySpecs) current() map[string]policy.Cluster {
	if l == nil {
		return nil
	}
	clusters := map[string]policy.Cluster{}
	for name, x := range l {
		c := x.Cluster
		c.Policy = x.Policy.Policy
		c.Policy.Readers = x.Policy.Readers.Readers
		clusters[name] = c
	}
	return clusters
}

type legacyListed []legacyListedServer

func (l legacyListed) isGroup() bool {
	return slices.ContainsFunc(l, func(x legacyListedServer) bool { return x.GroupKind != "" })
}

type legacyListedServer struct {
	topology.ListedServer
	GroupKind    string `json:"group_kind"`
	Group        string `json:"group"`
	IsExcluded   bool   `json:"is_excluded"`
	CommitsAlone bool   `json:"commits_alone"`
}

func (l legacyListedServer) current() topology.ListedServer { return l.ListedServer }

type legacyForce struct {
	Forced     bool     `json:"forced"`
	Overridden []string `json:"overridden"`
}

func (l legacyForce) waived() model.Waived {
	if l.Forced && len(l.Overridden) == 0 {
		return model.Waived{model.AllRules}
	}
	return l.Overridden
}

// forcedGuarantee is that of each forced recovery of the legacy format. Force changed more there
// than the rules that it listed.
var forcedGuarantee = model.Guarantee{Reason: "an operator has forced the recovery"}

type legacyIntent struct {
	model.Intent
	legacyForce
	Durability policy.Durability `json:"durability"`
	// HasHostSurvived could only rule out a loss. Without it, that loss counts as possible.
	HasHostSurvived bool `json:"has_host_survived"`
	IsInGroup       bool `json:"is_in_group"`
	IsFenced        bool `json:"is_fenced"`
}

func (l legacyIntent) current() model.Intent {
	in := l.Intent
	in.Waived = l.waived()
	switch {
	case l.Forced:
		in.Guarantee = forcedGuarantee
	case l.Durability == policy.SemiSync:
		in.Guarantee = model.Guarantee{Holds: true}
	case l.Durability == policy.Async:
		in.Guarantee = model.Guarantee{Reason: "durability is async"}
	}
	return in
}

type legacyRecovery struct {
	model.Recovery
	Intent legacyIntent `json:"intent"`
}

func (l legacyRecovery) current() model.Recovery {
	r := l.Recovery
	r.Intent = l.Intent.current()
	return r
}

type legacyRecord struct {
	model.Record
	Identity struct {
		topology.Identity
		Group string `json:"group"`
	} `json:"identity"`
	PrimaryChange *struct {
		model.PrimaryChange
		Forced          bool `json:"forced"`
		HasHostSurvived bool `json:"has_host_survived"` // as in legacyIntent
	} `json:"primary_change"`
	IsSeparated bool `json:"is_separated"`

	// These are the changes that Remora has to undo.
	StoppedBy   string `json:"stopped_by"`
	Interrupted struct {
		Channel string        `json:"channel"`
		Threads model.Threads `json:"threads"`
		At      time.Time     `json:"at"`
	} `json:"interrupted"`
	Suspended          model.Suspended      `json:"suspended"`
	Relaxed            model.Relaxed        `json:"relaxed"`
	NeedsSuperReadOnly bool                 `json:"needs_super_read_only"`
	Restore            model.ManualSettings `json:"restore"`
	SetReadOnlyBy      string               `json:"set_read_only_by"`
}

func (l legacyRecord) current() model.Record {
	r := l.Record
	r.Identity, r.Undo = l.Identity.Identity, l.undoList()
	if x := l.PrimaryChange; x != nil {
		r.PrimaryChange = &x.PrimaryChange
		r.PrimaryChange.Waived = legacyForce{Forced: x.Forced}.waived()
	}
	return r
}

func (l legacyRecord) undoList() (list model.UndoList) {
	add := func(isPending bool, u model.Undo) {
		if isPending {
			list = list.With(u)
		}
	}
	stop := l.Interrupted
	add(stop.Threads.Any(), model.Undo{Kind: model.StoppedThreads, At: stop.At,
		Earlier: model.EarlierState{Channel: stop.Channel, Running: stop.Threads}})
	add(l.StoppedBy != "", model.Undo{Kind: model.StoppedInRecovery, By: l.StoppedBy})
	add(l.SetReadOnlyBy != "", model.Undo{Kind: model.LateReadOnly, By: l.SetReadOnlyBy})
	add(l.NeedsSuperReadOnly, model.Undo{Kind: model.AllowedAdminWrites})
	add(l.Suspended != model.Suspended{},
		model.Undo{Kind: model.SuspendedSettings, Earlier: model.EarlierState{Suspended: l.Suspended}})
	add(l.Relaxed.IsSet(), model.Undo{Kind: model.RelaxedSyncing, Earlier: model.EarlierState{Syncing: l.Relaxed}})
	add(l.Restore.Stopped.Receiver, model.Undo{Kind: model.StartedReceiver})
	add(l.Restore.Delay != 0, model.Undo{Kind: model.RemovedDelay, Earlier: model.EarlierState{Delay: l.Restore.Delay}})
	add(l.Restore.SemiSync, model.Undo{Kind: model.DisabledSemiSync})
	return list
}
