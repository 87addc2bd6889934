package cli

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// recoverySummary answers the usual questions about a recovery: why it started, how long writes
// were impossible, what was lost, and what to do now.
type recoverySummary struct {
	Cause  string              `json:"cause"`
	Writes *model.Interruption `json:"writes,omitempty"`
	Lost   string              `json:"lost"`
	// Published names the transactions that only a reader of the old primary's binary log may have.
	Published string   `json:"published,omitempty"`
	Now       []string `json:"now,omitempty"`
	some      bool     // Lost names transactions that are lost, or may be
}

// summarize returns the summary of a recovery. The status of the cluster may be nil.
func summarize(r *model.Recovery, c *api.ClusterStatus) recoverySummary {
	return recoverySummary{Cause: phrase.Sentence(r.Intent.Reason), Writes: r.Interruption(), Lost: r.DescribeLoss(),
		Published: r.DescribePublished(), Now: nowWords(r, c), some: r.Loss().HasLoss}
}

// nowWords describe what remains to be done after the last recovery of a cluster.
func nowWords(r *model.Recovery, c *api.ClusterStatus) (list []string) {
	if c == nil || c.Last == nil || c.Last.Intent.ID != r.Intent.ID || r.To == r.Intent.From {
		return nil
	}
	old := r.Intent.From
	if i := slices.IndexFunc(c.Servers, func(i api.ServerStatus) bool { return i.Addr == old }); i >= 0 &&
		old != c.Primary {
		list = append(list, oldPrimaryWords(&c.Servers[i], c))
	}
	for _, h := range c.FailoverBlockers {
		if h.Rule == model.RuleAntiFlap {
			list = append(list, phrase.Sentence(h.Message)+" To lift this block, run `remora recovery ack "+c.Name+"`.")
		}
	}
	return list
}

func oldPrimaryWords(i *api.ServerStatus, c *api.ClusterStatus) string {
	for _, f := range c.Findings {
		if f.Server == i.Addr && slices.Contains([]model.Code{"OldPrimaryDiverged", "RejoinFailed", "RejoinWaits",
			"RejoinUnderWay"}, f.Code) {
			return phrase.Sentence(f.Message)
		}
	}
	switch {
	case i.Reach == topology.Down:
		return fmt.Sprintf("%s is down. After you start it, Remora will rejoin it as a replica, unless it "+
			"has errant transactions or the policy does not allow rejoins.", i.Addr)
	case i.Reach == topology.Up && i.Source != "":
		return fmt.Sprintf("%s is a replica of %s.", i.Addr, i.Source)
	case i.Reach == topology.Up:
		return fmt.Sprintf("%s is not a replica yet.", i.Addr)
	default:
		return fmt.Sprintf("It is not known whether %s replicates.", i.Addr)
	}
}

// impossibleFor describes how long writes were impossible; empty if that is not known.
func impossibleFor(r *model.Recovery) string {
	w := r.Interruption()
	if w == nil {
		return ""
	}
	return w.String()
}

// writesImpossible continues a sentence about a recovery: ", writes impossible for 120 ms".
func writesImpossible(r *model.Recovery) string {
	if r.Intent.IsUnconfirmed {
		return ", not known whether clients could write"
	}
	if took := impossibleFor(r); took != "" {
		return ", writes impossible for " + took
	}
	return ""
}

// writesWords describe whether a recovery made writes impossible, for how long, and when.
func writesWords(p *page, r *model.Recovery) string {
	w := r.Interruption()
	switch {
	case r.Intent.IsUnconfirmed:
		return fmt.Sprintf("not known. The sidecars got no answer from the primary for at most %s, but it did not "+
			"restart, and "+
			"no proxy reported an error", phrase.UpperBound(r.EndedAt.Sub(cmp.Or(r.Intent.LastWritable, r.Intent.At))))
	case w != nil:
		from, to := w.From.In(p.zone), w.To.In(p.zone)
		return fmt.Sprintf("impossible for %s, from %s to %s", w.Describe(), from.Format("15:04:05.0"),
			to.Format("15:04:05.0 MST"))
	case r.Outcome == model.InProgress:
		return "not possible until the new primary is writable"
	case r.Outcome == model.Aborted && r.Intent.Kind == model.KindFailover && !r.Intent.LastWritable.IsZero():
		return fmt.Sprintf("impossible since %s; this failover did not restore them",
			r.Intent.LastWritable.In(p.zone).Format("15:04:05.0 MST"))
	case r.Outcome == model.Aborted && r.Intent.Kind != model.KindSuppressed:
		return "not interrupted"
	default:
		return ""
	}
}
