package failover

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
)

// Paused is a pause of all automatic actions of a cluster: failovers, rejoins and repairs.
type Paused struct {
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
	Until  time.Time `json:"until,omitzero"` // zero: until somebody resumes the cluster
	Fleet  bool      `json:"fleet"`          // all clusters are paused together
	// Other is the pause that ends earlier if both the cluster and the fleet are paused. Automatic
	// actions start when both have ended. The ledger does not store this field.
	Other *Paused `json:"other,omitempty"`
}

// Lasts says that a pause has not ended at a time. It is false without a pause.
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

// record describes the pause for the history, where it is read after its end.
func (p *Paused) record(cluster string) string {
	words := fmt.Sprintf("%s was paused by %s from %s", p.subject(cluster), p.By, p.At.UTC().Format(time.DateTime))
	if !p.Until.IsZero() {
		words += " until " + p.Until.UTC().Format(time.DateTime)
	}
	words += " UTC" + phrase.Colon(p.Reason)
	if p.Other != nil {
		words += "; " + p.Other.record(cluster)
	}
	return words
}

func (p *Paused) subject(cluster string) string {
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

// refuseInactive says why Remora does nothing on its own in this cluster; nil if it may. A recovery that
// has started is always completed.
func refuseInactive(f *facts) *Refusal {
	p := f.Case.Paused
	if f.Case.Observed {
		r := refuseObserved(f)
		return &r
	}
	if f.Case.Intent != nil || !p.Lasts(f.Snapshot.TakenAt) {
		return nil
	}
	resume := p.Resume(f.Snapshot.Cluster)
	ofFleet := slices.ContainsFunc(p.All(), func(p *Paused) bool { return p.Fleet })
	change, command := "", resume
	switch {
	case !f.dead(f.PrimaryAddr): // `remora failover` would replace a primary that works
		change = fmt.Sprintf("when the work is done, run `%s`", resume)
	case ofFleet:
		command = "remora failover " + f.Snapshot.Cluster
		change = fmt.Sprintf("run `remora failover %s`. Or run `%s`, which also resumes all other clusters", f.Snapshot.Cluster,
			resume)
	default:
		change = fmt.Sprintf("run `%s`, or `remora failover %s`", resume, f.Snapshot.Cluster)
	}
	return &Refusal{
		Rule: "paused", Subject: f.PrimaryAddr, Message: fmt.Sprintf("%s is %s", p.subject(f.Snapshot.Cluster), p),
		Overridable: true, Remedy: change, Command: command,
	}
}

// fences says that a repair sets an instance read-only that accepts writes next to the primary. A
// pause does not prevent that, because there must be one writer.
func fences(f *facts, s Step) bool {
	i := f.Snapshot.Instance(s.Target)
	return s.Act == SetReadOnly && i.State.Writable() && !i.State.IsReplica()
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

// suppressedActions decides again as if nothing prevented automatic actions. It is nil if that makes no
// difference.
func suppressedActions(c *Case, v *Verdict) *Suppressed {
	if refuseInactive(factsOf(c)) == nil {
		return nil
	}
	active := *c
	active.Paused, active.Observed, active.Request = nil, false, nil
	s := Suppressed{Recovery: Decide(&active, v.Findings).Intent}
	if s.Recovery == nil {
		s.Repairs = slices.DeleteFunc(Repairs(&active), func(step Step) bool {
			return slices.ContainsFunc(v.Repairs, func(x Step) bool { return x.String() == step.String() })
		})
	}
	if s.Recovery == nil && len(s.Repairs) == 0 {
		return nil
	}
	return &s
}

// SuppressedIn describes a suppressed failover for the history. `why` is the reason. It is nil if
// Remora would start none.
func SuppressedIn(c *Case, v *Verdict) (in *Intent, why string) {
	if v.Suppressed == nil || v.Suppressed.Recovery == nil {
		return nil, ""
	}
	would := *v.Suppressed.Recovery
	would.Kind = KindSuppressed
	return &would, recordOf(c, *refuseInactive(factsOf(c)))
}

// recordOf returns the sentence of a refusal for the history.
func recordOf(c *Case, r Refusal) string {
	if r.Rule == "paused" {
		return c.Paused.record(c.Snapshot.Cluster)
	}
	return r.Message
}

// pauseProblems concern clusters in which Remora does nothing on its own.
var pauseProblems = []Problem{{
	Code: "Paused", Priority: advice,
	Title: "Automatic failover is paused",
	Meaning: "An operator has paused the cluster. Remora starts no failover, no rejoin and no repair. Routing, fencing " +
		"and switchovers work.",
	Remedy: "When the work is done, run `remora resume CLUSTER`, or `remora resume --all` for a pause of all clusters.",
	match: func(f *facts) []hit {
		r := refuseInactive(f)
		return hits(r != nil && !f.Case.Observed, func() hit { return hitAt("", r.Message) })
	},
}, {
	Code: "Observed", Priority: advice,
	Title:   "Remora only observes this cluster",
	Command: "remora manage CLUSTER --dry-run",
	Meaning: "Another tool controls the cluster. Remora monitors it and says what it would do, but changes nothing on " +
		"servers, proxies and external stores.",
	Remedy: "To let Remora manage it, stop the other tool first.",
	match: func(f *facts) []hit {
		return hits(f.Case.Observed, func() hit { return hitAt("", refuseObserved(f).Message) })
	},
}}
