package model

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Refusal is a reason why Remora does not do something.
type Refusal struct {
	// Rule is the code of the rule, such as "anti_flap".
	Rule string `json:"rule"`
	// Subject is the server that the refusal concerns.
	Subject topology.Addr `json:"subject,omitempty"`
	// Title is a summary of at most twelve words.
	Title string `json:"title"`
	// Message describes what is refused and why, with the evidence.
	Message string `json:"message"`
	// Causes are what Remora has observed of the reason.
	Causes []Cause `json:"causes,omitempty"`
	// Remedy describes what an operator can do about it.
	Remedy string `json:"remedy"`
	// Command is a shell command for Remedy.
	Command string `json:"command,omitempty"`
	// Overridable is true if a forced request overrides this refusal.
	Overridable bool `json:"overridable,omitempty"`
	// Effect describes what happens because the refusal is overridden. Other refusals do not have it.
	Effect string `json:"effect,omitempty"`
	// Action is Remedy as an action, if it has a kind of its own. Only the leader uses it.
	Action *advice.Action `json:"-"`
	// Step and Page are the two parts of a Remedy that refers to the manual. Only the leader uses
	// them.
	Step, Page string `json:"-"`
	// AdvisesCommand is true if Remedy advises the command that the rule has for a server. Only the
	// leader uses it.
	AdvisesCommand bool `json:"-"`
}

// Refuse returns a refusal that concerns no single server. The rule is a code of the catalogue.
func Refuse(rule, format string, args ...any) *Refusal {
	return &Refusal{Rule: rule, Message: fmt.Sprintf(format, args...)}
}

// RefuseServer returns a refusal that concerns a server.
func RefuseServer(server topology.Addr, rule, format string, args ...any) *Refusal {
	return &Refusal{Rule: rule, Subject: server, Message: fmt.Sprintf(format, args...)}
}

// Advising sets the remedy of the refusal, and returns the refusal.
func (r *Refusal) Advising(format string, args ...any) *Refusal {
	r.Remedy = fmt.Sprintf(format, args...)
	return r
}

// Seeing appends a page of the manual to the remedy, unless it is empty, and returns the refusal.
func (r *Refusal) Seeing(page string) *Refusal {
	if page != "" {
		r.Step, r.Page = r.Remedy+".", page
		r.Remedy = r.Step + " See " + page
	}
	return r
}

// WithCommand sets [Refusal.AdvisesCommand], and returns the refusal.
func (r *Refusal) WithCommand() *Refusal {
	r.AdvisesCommand = true
	return r
}

// Waivable lets a forced request override the refusal, and returns the refusal.
func (r *Refusal) Waivable() *Refusal {
	r.Overridable = true
	return r
}

func (r Refusal) String() string { return r.Message + "; " + r.Remedy }

// Proposing sets the action of the refusal, and returns the refusal.
func (r *Refusal) Proposing(a advice.Action) *Refusal {
	r.Action = &a
	return r
}
