// Package membership decides how the members of Raft change, one member at a time.
//
// The ledger says which nodes should be members, and Raft's configuration says which are. A new
// node first receives the log without a vote. It gets its vote when it has caught up. No change is
// made after which the healthy voters would not be a majority. These are the rules of
// hashicorp/raft-autopilot.
//
// The package is pure: no I/O, no goroutine, no clock.
//
// A member has a random ID that is stored with its log. So a node with an empty disk is always a
// new member, and cannot vote twice in one term. A node without a leader greets all nodes that it
// knows: that is how it joins, reports a new address, or learns of its removal.
//
// Agents run the same lease and proxy components as voters. They get their routes from the leader
// instead of Raft.
package membership

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
)

// Member is a node that is in the ledger, in Raft's configuration, or in both. A node whose disk
// was replaced is two members with the same name.
type Member struct {
	Name, ID string
	// Addr is its Raft address in the ledger; empty if it is not in the ledger.
	Addr string
	// RaftAddr is its address in Raft's configuration; empty if it is not in there.
	RaftAddr   string
	Votes      bool // according to Raft's configuration
	IsRecorded bool // the ledger calls it a voter
	IsHealthy  bool // it answers Raft, reports to the leader, and its ledger has caught up
}

// Action is a kind of change.
type Action string

// The actions.
const (
	Add     Action = "add"     // add it without a vote, or change its address
	Promote Action = "promote" // give it a vote
	Record  Action = "record"  // record in the ledger that it votes
	Remove  Action = "remove"
)

// Next returns the next change. The action is empty if none is necessary or safe.
func Next(members []Member) (Action, Member) {
	for _, rule := range []struct {
		action Action
		isDue  func(Member) bool
	}{
		{Record, func(m Member) bool { return m.Addr != "" && m.Votes && !m.IsRecorded }},
		{Add, func(m Member) bool { return m.Addr != "" && m.Addr != m.RaftAddr }},
		{Remove, func(m Member) bool { return m.Addr == "" && RefuseRemoval(members, m.ID) == nil }},
		{Promote, func(m Member) bool { return m.Addr != "" && !m.Votes && m.IsHealthy }},
	} {
		if i := slices.IndexFunc(members, rule.isDue); i >= 0 {
			return rule.action, members[i]
		}
	}
	return "", Member{}
}

// Tolerance returns how many more voters can fail before the fleet loses its majority. It is
// negative if the healthy voters are no majority.
func Tolerance(members []Member) int {
	voters, healthy := 0, 0
	for _, m := range members {
		if m.Votes {
			voters++
		}
		if m.Votes && m.IsHealthy {
			healthy++
		}
	}
	return healthy - (voters/2 + 1)
}

// RefuseRemoval returns the reason why the removal of a member would endanger the majority; nil if
// it would not.
func RefuseRemoval(members []Member, id string) *reason.Reason {
	isRemoved := func(m Member) bool { return m.ID == id }
	if !slices.ContainsFunc(members, func(m Member) bool { return isRemoved(m) && m.Votes }) {
		return nil
	}
	rest := slices.DeleteFunc(slices.Clone(members), isRemoved)
	var unhealthy []string
	for _, m := range rest {
		if m.Votes && !m.IsHealthy {
			unhealthy = append(unhealthy, m.Name)
		}
	}
	switch {
	case Tolerance(rest) >= 0:
		return nil
	case len(unhealthy) == 0:
		return reason.New("it is the only voter")
	}
	return reason.Newf("the fleet would lose its majority; first repair or remove %s", phrase.List(unhealthy))
}
