package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
)

// StateOf computes the state of a cluster from its findings and whether clients can write.
func StateOf(c *assess.Cluster, findings []failover.Finding, possible failover.Possible) failover.State {
	switch in := c.Intent; {
	case in != nil && in.Kind == failover.KindSwitchover:
		return failover.StateSwitchingOver
	case in != nil:
		return failover.StateFailingOver
	case c.PrimaryAddr == "":
		return failover.StateUnadopted
	case c.Dead(c.PrimaryAddr):
		return failover.StateWriterDown
	}
	needsWork := func(x failover.Finding) bool { return x.Priority < Advice }
	switch {
	case possible == failover.WritesImpossible:
		return failover.StateWritesBlocked
	case possible == failover.WritesUnknown:
		return failover.StateUnknown
	case possible == failover.WritesPartly, slices.ContainsFunc(findings, needsWork):
		return failover.StateDegraded
	}
	return failover.StateHealthy
}

// Summary describes the situation of a cluster in a few words: why clients cannot write, or else
// the most urgent finding that needs work.
func Summary(state failover.State, w failover.Writes, findings []failover.Finding, open *failover.Intent) string {
	switch {
	case open != nil && open.Kind == failover.KindSwitchover:
		return fmt.Sprintf("Switching over from %s to %s", open.From, open.To)
	case open != nil:
		return fmt.Sprintf("Failing over from %s to %s", open.From, open.To)
	case w.Possible != failover.WritesPossible && w.Cause != "":
		first, _, _ := strings.Cut(w.Cause, ". ")
		return strings.TrimSuffix(first, ".")
	case len(findings) > 0 && findings[0].Priority < Advice:
		return cmp.Or(findings[0].GroupTitle, findings[0].Title)
	default:
		return string(state)
	}
}

// StoppedSince returns since when an answer is true; zero if that is not known.
func StoppedSince(c *assess.Cluster, p failover.Possible) time.Time {
	s := c.ObservedWriter.Writes.Next(p, c.Snapshot.TakenAt)
	switch in := c.Intent; {
	case p == failover.WritesUnknown:
		return s.Unknown
	case p == failover.WritesPartly:
		return s.Some
	case !s.All.IsZero():
		return s.All
	case in != nil && !c.Routed(): // an earlier leader began the recovery
		if held, _ := WriteInterruption(c); in.LastWritable.IsZero() {
			return held
		}
		return c.LocalTime(in.LastWritable)
	case c.Dead(c.PrimaryAddr) && c.Primary.Writable():
		return c.Primary.ReadAt
	}
	return time.Time{}
}

// Warnings returns what belongs on the first screen even if clients can write: losses that nobody
// has acknowledged, dead servers, and what prevents the next failover.
func Warnings(c *assess.Cluster, v *failover.Verdict) (list []string) {
	for n := range c.Losses {
		r := &c.Losses[n]
		if loss := r.Loss(); loss.HasLoss {
			what := "lost " + loss.Summary
			if r.KnownLoss() == 0 {
				what = "may have lost transactions"
			}
			list = append(list, fmt.Sprintf("%s %s in %s %s. See `remora recoveries %s`, then run `remora ack %s`.",
				c.Snapshot.Cluster, what, r.Intent.Kind, r.Intent.ID, r.Intent.ID, c.Snapshot.Cluster))
		}
	}
	for _, x := range v.Findings {
		if x.Code == "ReplicaDead" && c.Downtime(x.Instance) == nil {
			list = append(list, fmt.Sprintf("%s of %s is dead.", x.Instance, c.Snapshot.Cluster))
		}
	}
	if r := v.Readiness; r.Level == failover.NotReady && !NeedsFailover(c) {
		list = append(list, fmt.Sprintf("%s cannot fail over right now: %s.", c.Snapshot.Cluster,
			MainObstacle(r.Obstacles)))
	}
	for _, warning := range v.Readiness.Warnings {
		list = append(list, fmt.Sprintf("%s: %s.", c.Snapshot.Cluster, warning))
	}
	return list
}

// MainObstacle describes the most useful of the reasons against a failover.
func MainObstacle(list []failover.Refusal) string {
	if MainReason(list).Rule == "anti_flap" { // this follows every failover; the refusal has the details
		return "the last failover was too recent"
	}
	return MainReason(list).Message
}

// withRemedy returns the answer with an instruction.
func withRemedy(w failover.Writes, r assess.Instruction) failover.Writes {
	w.Remedy, w.Command, w.LastResort = r.Text, r.Command, r.LastResort
	return w
}
