// Package judge compares what Remora has said in a test with what has really happened. The
// simulation and the exploration share it. It reads only typed values, and never a sentence.
//
// A known statement that the truth contradicts is false. Any other certainty counts as unknown and
// never fails a test, so the [Report] also says how often a single fault was named.
package judge

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Run is one test with faults, clients and a reader of the status.
type Run struct {
	Start, End time.Time
	// Delay is how long Remora may take to notice a change.
	Delay time.Duration
	// Retry is how long clients may take to notice that writes work again.
	Retry time.Duration
	// Noise are the causes that a busy machine can produce without a fault.
	Noise   []topology.CauseKind
	Faults  []Fault
	Writes  []Write
	Samples []Sample
	Records []model.Recovery
	// OtherRecords are those of the other site.
	OtherRecords []model.Recovery

	report Report
}

// Fault is something that the test has done, with the causes that are true for it.
type Fault struct {
	Name       string
	Begin, End time.Time // End is zero while it lasts
	// Subjects are the addresses of the servers and the names of the nodes on which it shows. Without
	// any, it can show everywhere.
	Subjects []string
	// Causes are those that Remora should name. Effects are further ones that can be true on any
	// subject, such as commits that wait for a stopped replica.
	Causes, Effects []topology.CauseKind
	// KillsPrimary is true if it tests the readiness.
	KillsPrimary bool
	// KeepsPrimary is true if no automatic failover may follow from it.
	KeepsPrimary bool
	// ShiftsClock is true if times in the status and the records cannot be compared.
	ShiftsClock bool
}

func (f *Fault) overlaps(from, to time.Time) bool {
	return !f.Begin.After(to) && (f.End.IsZero() || !f.End.Before(from))
}

// Write is one attempt of a client.
type Write struct {
	Node string
	// Sent is its start. Done is when the client saw it succeed; zero if it did not.
	Sent, Done time.Time
	// IsMissing is true if a server may have committed it, and the primary lacks it at the end.
	IsMissing bool
	// IsOfOtherSite is true if the client has used a proxy of the other site. Only its loss is
	// judged.
	IsOfOtherSite bool
	// IsExcused is true if no reading can show its loss, or a person has accepted the loss.
	IsExcused bool
}

// Sample is one answer of the status.
type Sample struct {
	At time.Time
	api.ClusterStatus
	// Unused are the nodes that are out of service, or have been removed from the fleet.
	Unused []string
}

// Judge compares all statements except the advice, which only an operator can test.
func (r *Run) Judge() Report {
	r.report = Report{}
	r.judgeLosses()
	r.Writes = slices.DeleteFunc(r.Writes, func(w Write) bool { return w.IsOfOtherSite })
	for n := range r.Samples {
		r.judgeWrites(&r.Samples[n])
		r.judgeCauses(&r.Samples[n])
	}
	for n := range r.Records {
		r.judgeOutage(&r.Records[n])
	}
	r.judgeReadiness()
	r.judgeSingleFault()
	return r.report
}

func (r *Run) clock(t time.Time) string { return fmt.Sprintf("%.1f s", t.Sub(r.Start).Seconds()) }

func (r *Run) hasShiftedClock() bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.ShiftsClock })
}

// faultsDuring returns the faults that were in force at some time of a period.
func (r *Run) faultsDuring(from, to time.Time) []Fault {
	return slices.DeleteFunc(slices.Clone(r.Faults), func(f Fault) bool { return !f.overlaps(from, to) })
}

func isBetween(t, from, to time.Time) bool { return !t.Before(from) && !t.After(to) }
