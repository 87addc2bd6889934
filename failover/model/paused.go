package model

import (
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
)

// Paused is a pause of all automatic actions of a cluster: failovers, rejoins and repairs.
type Paused struct {
	By     string `json:"by"`
	Reason string `json:"reason"`
	// At is when the pause began.
	At time.Time `json:"at"`
	// Until is the end of the pause. Without it, the pause lasts until somebody resumes.
	Until time.Time `json:"until,omitzero"`
	// Fleet is true if all clusters are paused together.
	Fleet bool `json:"fleet"`
	// Other is the pause that ends earlier if both the cluster and the fleet are paused. Automatic
	// actions start when both have ended. The ledger does not store this field.
	Other *Paused `json:"other,omitempty"`
}

// Lasts reports whether the pause is still in force at a time. It is false for nil.
func (p *Paused) Lasts(now time.Time) bool {
	return p != nil && (p.Until.IsZero() || p.Until.After(now))
}

// Current returns the pauses that have not ended at a time; nil: none.
func (p *Paused) Current(now time.Time) *Paused {
	if !p.Lasts(now) {
		return nil
	}
	current := *p
	current.Other = p.Other.Current(now)
	return &current
}

// All returns the pause and the one in Also.
func (p *Paused) All() (list []*Paused) {
	for ; p != nil; p = p.Other {
		list = append(list, p)
	}
	return list
}

// String describes the pause: "paused by ann until 2027-01-08 05:00:00 UTC: new switch".
func (p *Paused) String() string {
	words := "paused by " + p.By
	if !p.Until.IsZero() {
		words += " until " + p.Until.UTC().Format(time.DateTime) + " UTC"
	}
	words += phrase.Colon(p.Reason)
	switch {
	case p.Other == nil:
		return words
	case p.Other.Fleet:
		return words + "; the fleet is also " + p.Other.String()
	}
	return words + "; the cluster itself is also " + p.Other.String()
}

// Record describes the pause for the history, where it is read after its end.
func (p *Paused) Record(cluster string) string {
	words := fmt.Sprintf("%s was paused by %s from %s", p.Subject(cluster), p.By, p.At.UTC().Format(time.DateTime))
	if !p.Until.IsZero() {
		words += " until " + p.Until.UTC().Format(time.DateTime)
	}
	words += " UTC" + phrase.Colon(p.Reason)
	if p.Other != nil {
		words += "; " + p.Other.Record(cluster)
	}
	return words
}

// Subject names what is paused, as the subject of a sentence.
func (p *Paused) Subject(cluster string) string {
	if p.Fleet {
		return "the fleet"
	}
	return "cluster " + cluster
}

// Resume returns the command after which the cluster is no longer paused.
func (p *Paused) Resume(cluster string) string {
	var commands []string
	for _, x := range p.All() {
		target := cluster
		if x.Fleet {
			target = "--all"
		}
		commands = append(commands, "remora resume "+target)
	}
	return strings.Join(commands, " && ")
}

// Suppressed is what Remora would do now if the cluster were neither paused nor observed.
type Suppressed struct {
	Recovery *Intent `json:"recovery,omitempty"`
	Repairs  []Step  `json:"repairs,omitempty"`
}

// Actions describes each suppressed action: "failover from db1:3306 to db2:3306".
func (s *Suppressed) Actions() (list []string) {
	if s == nil {
		return nil
	}
	if in := s.Recovery; in != nil {
		list = append(list, fmt.Sprintf("%s from %s to %s", in.Kind, in.From, in.To))
	}
	for _, step := range s.Repairs {
		list = append(list, fmt.Sprintf("%s (%s)", step, step.Reason))
	}
	return list
}

// ManagePlan is what the end of the observe mode changes.
type ManagePlan struct {
	// Changes are the changes to proxies and servers.
	Changes []ManageChange `json:"changes"`
	// Refusals are the reasons why the request is refused.
	Refusals []Refusal `json:"refusals"`
	// Warnings describe consequences that the operator should know.
	Warnings []string `json:"warnings"`
}

// Add adds a reason why the request is refused, unless it is nil.
func (p *ManagePlan) Add(no *Refusal) {
	if no != nil {
		p.Refusals = append(p.Refusals, *no)
	}
}

// ManageChange is one change in a proxy or on a server.
type ManageChange struct {
	// Node is the sidecar of the proxy, or the server.
	Node string `json:"node"`
	// Description describes what changes.
	Description string `json:"description"`
}
