package model

import (
	"cmp"
	"time"

	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Code is the code of a problem in the catalogue. If orchestrator knows the problem, it is the same
// code.
type Code string

// Finding is a problem found in a snapshot.
type Finding struct {
	// Code is the kind of problem. `remora explain` describes each code.
	Code Code `json:"code"`
	// Situation is set if Code is one of orchestrator's variants of a problem. It is the code of that
	// problem, and stays the same while the variant changes.
	Situation Code          `json:"situation,omitempty"`
	Server    topology.Addr `json:"server,omitempty"`
	// Node is set instead of Server for a sidecar or its proxy.
	Node string `json:"node,omitempty"`
	// Priority is 1 for the most urgent findings.
	Priority int `json:"priority"`
	// Title is a summary of at most twelve words.
	Title string `json:"title"`
	// GroupTitle is the title for all findings with this code and cause; empty if there is only one.
	GroupTitle string `json:"group_title,omitempty"`
	// Cause is the finding of which this one is a consequence.
	Cause Code `json:"cause,omitempty"`
	// Message contains the details.
	Message string `json:"message"`
	// Causes are what Remora has observed of the reason.
	Causes []Cause `json:"causes,omitempty"`
	// Evidence lists the observations behind the finding.
	Evidence []string `json:"evidence,omitempty"`
	// Actions are what an operator can do about it. The first one is the next step.
	Actions []advice.Action `json:"actions,omitempty"`
	// IsPlanned is true if the problem is a part of planned work, and needs no repair.
	IsPlanned bool `json:"is_planned,omitempty"`
	// Recovery is what Remora starts because of the problem; empty: nothing.
	Recovery Kind `json:"recovery,omitempty"`
}

// Subject returns the server or node that the finding is about; empty: the cluster.
func (x *Finding) Subject() string { return cmp.Or(string(x.Server), x.Node) }

// Candidate is a server with the reasons for and against its promotion.
type Candidate struct {
	Addr topology.Addr `json:"addr"`
	// Eligible is true if the server can be promoted.
	Eligible bool `json:"eligible"`
	// Refusals are the reasons why it cannot be promoted.
	Refusals []Refusal `json:"refusals,omitempty"`
	// Rank lists the reasons for its rank.
	Rank []string `json:"rank,omitempty"`
}

// Decision describes what Remora does now, and why.
type Decision struct {
	// Message is a summary for operators.
	Message string `json:"message"`
	// Activity is what Remora does now, or waits for; empty: nothing.
	Activity string `json:"activity,omitempty"`
	// Intent is the intent to commit, without its epoch; nil if no recovery starts.
	Intent *Intent `json:"intent,omitempty"`
	// Preparation is set if the target of Intent has to catch up first, see [Request.MayCatchUp].
	Preparation *Preparation `json:"preparation,omitempty"`
	// Candidates are sorted with the best one first.
	Candidates []Candidate `json:"candidates,omitempty"`
	// Refusals are the reasons why there is no intent.
	Refusals []Refusal `json:"refusals,omitempty"`
	// Overridden are the refusals that the request overrides, each with its effect.
	Overridden []Refusal `json:"overridden,omitempty"`
	// Checks are the preconditions of a switchover, for a dry run.
	Checks []Check `json:"checks,omitempty"`
	// Loss describes what a failover would probably lose.
	Loss []string `json:"loss,omitempty"`
	// Wait is true if the decision may change without an operator, for example when a replica has
	// caught up.
	Wait bool `json:"wait,omitempty"`
	// IsIdle is true if no recovery is open, due or requested. Package explain then sets Message.
	IsIdle bool `json:"-"`
}

// Check is the result of one precondition.
type Check struct {
	// Name is the name of the precondition.
	Name string `json:"name"`
	// OK is true if the precondition is met.
	OK bool `json:"ok"`
	// Message describes the result.
	Message string `json:"message"`
}

// Examination is the result of [Examine].
type Examination struct {
	Cluster string `json:"cluster"`
	State   State  `json:"state"`
	Writes  Writes `json:"writes"`
	// Blockers are what would prevent an automatic failover if the primary died now.
	Blockers  []Refusal `json:"blockers,omitempty"`
	Readiness Readiness `json:"readiness"`
	Next      NextStep  `json:"next"`
	// Return describes the way back to a server that the policy prefers to the primary; empty if there
	// is none.
	Return string `json:"return,omitempty"`
	// AloneSince is since when the commits of the primary may exist only once; zero if they do not.
	AloneSince time.Time `json:"alone_since,omitzero"`
	// Site describes a cluster with an upstream.
	Site *SiteStatus `json:"site,omitempty"`
	// Warnings are what an operator must see at once, even if clients can write.
	Warnings []string  `json:"warnings,omitempty"`
	Findings []Finding `json:"findings"`
	Decision Decision  `json:"decision"`
	// Plan are the remaining steps of the open intent, or of the one in Decision.
	Plan []Stage `json:"plan,omitempty"`
	// Repairs are the steps of [Repairs].
	Repairs []Step `json:"repairs,omitempty"`
	// Suppressed is what Remora does not do because the cluster is paused or observed; nil:
	// nothing.
	Suppressed *Suppressed `json:"suppressed,omitempty"`
}

// State names the situation of a cluster. It is the same in the API, the commands and the log.
type State string

// The states.
const (
	StateHealthy       State = "Healthy"       // clients can write, and all components work
	StateNotReady      State = "NotReady"      // clients can write, and all components work, but a failover would not
	StateDegraded      State = "Degraded"      // clients can write, but a component does not work or some clients cannot
	StateMaintenance   State = "Maintenance"   // clients can write, and only planned work keeps a component from working
	StateSwitchingOver State = "SwitchingOver" // a switchover is in progress
	StateFailingOver   State = "FailingOver"   // a failover is in progress
	StateWriterDown    State = "WriterDown"    // the primary is dead, and no failover is in progress
	StateWritesBlocked State = "WritesBlocked" // the primary is not dead, but clients cannot write
	StateUnadopted     State = "Unadopted"     // Remora has not found the primary yet
	StateUnknown       State = "Unknown"       // it is not known whether clients can write
)

// Problem returns the code of the problem, whatever its variant is.
func (x *Finding) Problem() Code { return cmp.Or(x.Situation, x.Code) }
