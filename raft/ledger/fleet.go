package ledger

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Found is the first command of a fleet. It has no effect later.
type Found struct {
	Fleet    string                    `json:"fleet"` // a new random ID
	Nodes    []Node                    `json:"nodes"`
	Clusters map[string]policy.Cluster `json:"clusters,omitempty"`
	// Format is the format version with which the fleet starts. Zero means format 1.
	Format int `json:"format,omitzero" since:"2"`
}

func (f *Found) apply(s *State, e entry) Result {
	switch {
	case f.Fleet == "":
		return refuse(RuleCommand, "the fleet has no ID")
	case s.Fleet != "":
		return refuse(RuleDone, "fleet %s already exists", s.Fleet)
	}
	s.Fleet, s.Specs = f.Fleet, &Specs{Version: 1, Clusters: f.Clusters}
	s.Version = max(s.Version, f.Format)
	for _, n := range f.Nodes {
		n.Since = e.at
		s.Nodes[n.Name] = n
	}
	return Result{}
}

// epochGap is how far a recovered fleet raises its epochs. If a sidecar has a still higher one,
// its registration raises them again.
const epochGap = 1_000_000

// Recovery describes how a fleet is rebuilt from an old copy of its ledger.
type Recovery struct {
	Fleet  string // a new random ID
	Node   Node   // the only voter
	Source string // where the ledger came from, for the event
	By     string
	At     time.Time
	// Revoked names the API tokens that the new fleet does not accept.
	Revoked []string
}

// recoveryGap keeps the IDs of a recovered fleet apart from those that hooks have already seen.
const recoveryGap = 1000

// Recovered returns the first state of a new fleet that continues this one. This state may be
// older than the last failover. So the new fleet is paused, has no routes, and has higher epochs.
// The other voters stay in the ledger without a vote, because their proxies may still route writes.
func (s *State) Recovered(r Recovery) *State {
	if s.IsLegacy {
		s = s.Clone()
		s.endLegacy()
	}
	next := s.Clone()
	next.Fleet, next.Base, next.Recent = r.Fleet, s.Base+epochGap, nil
	next.retire(s.Fleet)
	for _, name := range s.NodeNames() {
		n := s.Nodes[name]
		if n.Role != Agent {
			next.retire(n.ID)
			n.ID, n.Role = "", Absent
		}
		n.Phase, n.PhaseIndex = "", s.Index // a drained proxy may have returned to service since
		next.Nodes[name] = n
	}
	self := next.Nodes[r.Node.Name]
	self.Name, self.ID, self.Raft, self.API, self.Role = r.Node.Name, r.Node.ID, r.Node.Raft, r.Node.API, Voter
	self.Proxy = self.Proxy || r.Node.Proxy
	next.Nodes[self.Name] = self
	for name, c := range maps.All(s.Clusters) {
		if c.Recovery != nil {
			rec := *c.Recovery
			rec.Outcome, rec.EndedAt, rec.Error = model.Aborted, r.At, "the result is unknown, because the fleet's "+
				"state was restored from a copy made before this operation finished"
			c.Recoveries = withRecovery(c.Recoveries, rec)
		}
		c.Route, c.Promotable, c.EverListed, c.Intent, c.Recovery = topology.Route{}, nil, nil, nil, nil
		c.SkippedRecoveries = c.lastNumber() + recoveryGap
		c.Site = s.restoredSite(&c)
		// What was still to be done may have been done or reverted since.
		c.Operations = xslices.Filter(c.Operations, func(op model.Operation) bool { return op.Kind != model.MoveReplicas })
		c.Records = c.Records.WithAll(func(r *model.Record) { r.Watch = model.Watch{} })
		c.Recoveries = slices.Clone(c.Recoveries)
		for n := range c.Recoveries {
			c.Recoveries[n].PendingHooks = ""
		}
		next.Clusters[name] = c
	}
	next.Paused = &model.Paused{By: r.By, At: r.At, Fleet: true, Reason: "the fleet was recovered from " + r.Source}
	e := entry{epoch: next.Base + next.Index, at: r.At, by: r.By}
	for _, name := range r.Revoked {
		(&RevokeToken{Name: name}).apply(next, e)
	}
	next.note(e, event.Event{Kind: event.FleetRecovered,
		Message: fmt.Sprintf("Recovered the fleet on node %s from %s. All clusters are paused.", self.Name, r.Source),
		Details: map[string]string{"fleet": r.Fleet, "replaces": s.Fleet}})
	return next
}

// keptRetired limits [State.Retired].
const keptRetired = 200

func (s *State) retire(id string) {
	if id != "" {
		s.Retired = keepNewest(keptRetired, s.Retired, id)
	}
}

// IsRetired reports whether an ID belongs to a removed voter or to a fleet that this one replaces.
func (s *State) IsRetired(id string) bool { return slices.Contains(s.Retired, id) }
