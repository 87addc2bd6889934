package ledger

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Maximum lengths of the lists in a state. If a list is full, its oldest entry is removed.
const (
	KeptRecoveries = 100 // ended recoveries of a cluster
	KeptSteps      = 256 // step results of a recovery
	KeptHooks      = 32  // hook results of a recovery
	KeptSaved      = 50  // saved transactions of a cluster
	KeptOperations = 20  // ended long operations of a cluster
	KeptCommands   = 512 // results of commands, to recognise repeated commands
)

// State is everything that the sidecars have agreed on. Create one with [NewState], and change it
// only with [State.Apply].
type State struct {
	Version int    `json:"version"` // the format version of the fleet, from [Found] or [Upgrade]
	Index   uint64 `json:"index"`   // Raft index of the last applied command
	// Base is the difference between an epoch and its Raft index. It is 0 unless all nodes have lost
	// their logs. Then the indexes start at 1 again, but the nodes have already acknowledged higher
	// epochs. When such a node registers, the ledger increases Base, so that the next epoch is
	// higher.
	Base uint64 `json:"base,omitempty"`
	// Fleet is the random ID of the fleet; empty before [Found].
	Fleet string `json:"fleet,omitempty"`
	// Retired are the IDs of removed voters and of the fleets that this one replaces, the newest last.
	Retired  []string           `json:"retired,omitempty"`
	Specs    *Specs             `json:"specs"`
	Nodes    map[string]Node    `json:"nodes"`    // by name
	Clusters map[string]Cluster `json:"clusters"` // by name
	// Paused is the pause of all clusters, also later ones; nil: none. It may have ended.
	Paused *model.Paused `json:"paused,omitempty"`
	// SiteLinks are those of the clusters with a paired upstream, by cluster.
	SiteLinks map[string]policy.SiteLink `json:"site_links,omitempty"`
	// Tokens are the API tokens, sorted by name; at most [MaxTokens].
	Tokens []Token `json:"tokens,omitempty"`
	Events *Events `json:"events,omitempty"`
	// Recent are the results of the last commands, the newest last. With them, Apply recognises a
	// repeated command.
	Recent []Answer `json:"recent,omitempty"`
	// IsLegacy is true while the commands come from the release that wrote the legacy format. Such a
	// state must not be stored, because the next commands depend on this field.
	IsLegacy bool `json:"-"`
}

// Cluster is one replication cluster.
type Cluster struct {
	Name    string          `json:"name"`
	Servers []topology.Addr `json:"servers"` // every server, sorted
	// Route is the committed route; epoch 0: none. Proxies do not apply it, but [Cluster.Desired].
	Route topology.Route `json:"route"`
	// HookRuns are the last runs of the hooks that can stop a failover, the newest last.
	HookRuns []HookRun `json:"hook_runs,omitempty"`
	// Promotable are the servers that every route lists which a proxy may still hold, sorted. Each
	// new route can only shorten the list, until [Settle].
	Promotable []topology.Addr `json:"promotable,omitempty"`
	// EverListed are the servers that any of these routes lists, sorted.
	EverListed []topology.Addr `json:"ever_listed,omitempty"`
	// Overrides are the last recorded override of each node.
	Overrides []topology.Override `json:"overrides,omitempty"`
	// Intent is the open intent, or nil. Recovery is the record of its steps so far.
	Intent   *model.Intent   `json:"intent,omitempty"`
	Recovery *model.Recovery `json:"recovery,omitempty"`
	// Shutdown is the shutdown of the writer; nil: none.
	Shutdown *model.Shutdown `json:"shutdown,omitzero" since:"3"`
	// Recoveries are the ended ones, the newest last; at most [KeptRecoveries].
	Recoveries []model.Recovery  `json:"recoveries,omitempty"`
	Downtimes  []model.Downtime  `json:"downtimes,omitempty"` // sorted by server
	Rescued    []model.SavedFile `json:"rescued,omitempty"`   // newest last; at most [KeptSaved]
	// Records has one record for each server.
	Records model.Records `json:"records,omitempty"`
	// PasswordDigest identifies the replication account.
	PasswordDigest string              `json:"password_digest,omitempty"`
	Properties     []policy.Properties `json:"properties,omitempty"` // sorted by server
	// Operations are the open long operations and the last ended ones. OperationCount counts all.
	Operations     model.Operations `json:"operations,omitempty"`
	OperationCount uint64           `json:"operation_count,omitempty"`
	// SkippedRecoveries is the highest number that a lost ledger may have given to a recovery.
	SkippedRecoveries int `json:"skipped_recoveries,omitempty"`
	// Observed is true if Remora only monitors the cluster. Another tool controls it, and the route
	// follows what that tool does. [Manage] ends this, and [Release] starts it again.
	Observed bool `json:"observed,omitempty"`
	// AwaitsChecks is true if the leader ends the observe mode as soon as the cluster passes the
	// checks. That concerns only a new cluster: [Manage] and [Release] both end it.
	AwaitsChecks bool `json:"awaits_checks,omitzero" since:"2"`
	// KeepsSettings is true if a person has agreed that Remora sets the syncing of the servers. A
	// cluster that an earlier release has begun to manage does not have it.
	KeepsSettings bool `json:"keeps_settings,omitzero" since:"2"`
	// Site is the record of a cluster with an upstream; nil: none.
	Site *model.Site `json:"site,omitempty"`
	// Paused is the pause of this cluster; nil: none. It may have ended. See [State.PauseOf].
	Paused *model.Paused `json:"paused,omitempty"`
	// IsLegacyGroup is true in a legacy state if the servers use Galera or Group Replication.
	IsLegacyGroup bool `json:"-"`
}

// Answer is the result of an applied command.
type Answer struct {
	ID     string `json:"id"` // of the command
	Result Result `json:"result"`
}

// NewState returns the state before the first command.
func NewState() *State {
	return &State{Version: 1, Nodes: map[string]Node{}, Clusters: map[string]Cluster{}, Events: &Events{},
		Specs: &Specs{}}
}

// Clone returns an independent copy. Both use the same lists, because Apply never changes a list.
func (s *State) Clone() *State {
	c := *s
	c.Nodes, c.Clusters = maps.Clone(s.Nodes), maps.Clone(s.Clusters)
	return &c
}

// ClusterNames returns the sorted names of the clusters.
func (s *State) ClusterNames() []string { return slices.Sorted(maps.Keys(s.Clusters)) }

// NodeNames returns the sorted names of the registered sidecars.
func (s *State) NodeNames() []string { return slices.Sorted(maps.Keys(s.Nodes)) }

// Desired returns the route that every proxy must apply now. Usually this is the committed route.
// While an intent blocks writes, it is the same route with the epoch of the intent and the mode
// Paused or Fenced. A shutdown of the writer fences it too. The mode Observed means that nothing
// must be applied. Epoch 0 means that there is no route yet.
func (c Cluster) Desired() topology.Route {
	r := c.Route
	r.Cluster, r.Servers = c.Name, c.Servers
	if c.Observed && r.Epoch > 0 {
		r.Mode = topology.Observed
		return r
	}
	if c.Intent != nil && !c.Intent.Regroups() && r.Epoch < c.Intent.Epoch {
		r.Epoch, r.Mode, r.At = c.Intent.Epoch, c.Intent.Mode(), c.Intent.At
	}
	if c.isFencedForShutdown() {
		r.Epoch, r.Mode = max(r.Epoch, c.Shutdown.Epoch), topology.Fenced
	}
	return r
}

// Routed reports whether the route of the open intent is committed. That is later than its point of
// no return.
func (c Cluster) Routed() bool { return c.Intent != nil && c.Route.Epoch > c.Intent.Epoch }

// Last returns the last ended recovery that was not stopped before its start; nil without one.
func (c Cluster) Last() *model.Recovery {
	for i := len(c.Recoveries) - 1; i >= 0; i-- {
		if r := c.Recoveries[i]; r.Outcome != model.Aborted && r.Intent.Kind != model.KindTakeover {
			return &r
		}
	}
	return nil
}

// Stopped returns the newest failover after Last that was stopped before its start; nil
// without one.
func (c Cluster) Stopped() *model.Recovery {
	for i := len(c.Recoveries) - 1; i >= 0 && c.Recoveries[i].Outcome == model.Aborted; i-- {
		if r := c.Recoveries[i]; r.Intent.Kind == model.KindFailover {
			return &r
		}
	}
	return nil
}

// NextID returns the ID of the next recovery: the name of the cluster and the next number, such as
// "main-12". An open recovery counts from its route on, because only then can another one follow.
func (c Cluster) NextID() string {
	for n := c.lastNumber() + 1; ; n++ {
		if id := fmt.Sprintf("%s-%d", c.Name, n); c.Ended(id) == nil { // a client may have given this ID to a request
			return id
		}
	}
}

func (c Cluster) lastNumber() int {
	last := c.SkippedRecoveries
	count := func(id string) {
		if n, err := strconv.Atoi(strings.TrimPrefix(id, c.Name+"-")); err == nil {
			last = max(last, n)
		}
	}
	for i := range c.Recoveries {
		count(c.Recoveries[i].Intent.ID)
	}
	if c.Intent != nil && c.Route.Epoch > c.Intent.Epoch {
		count(c.Intent.ID)
	}
	return last
}

// knows reports whether an address belongs to a known server of the cluster.
func (c Cluster) knows(a topology.Addr) bool {
	_, ok := slices.BinarySearch(c.Servers, a)
	return ok
}

// keepNewest returns a copy of the list with more elements at its end. It drops the oldest ones if
// there are more than limit. The old list stays unchanged, because readers may use it.
func keepNewest[T any](limit int, list []T, more ...T) []T {
	if drop := len(list) + len(more) - limit; drop > 0 {
		list = list[min(drop, len(list)):]
	}
	return slices.Concat(list, more[max(0, len(more)-limit):])
}
