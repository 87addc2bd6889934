package judge

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
)

func (w *Write) isLost() bool { return w.IsMissing && !w.Done.IsZero() && !w.IsExcused }

// judgeLosses compares the losses in the status with the rows at the end. To report none is a
// statement too.
func (r *Run) judgeLosses() {
	highest := map[string]model.Certainty{} // by recovery
	for n := range r.Samples {
		for _, x := range r.Samples[n].Next.Losses {
			if highest[x.Recovery] != model.CertaintyKnown {
				highest[x.Recovery] = x.Certainty
			}
		}
	}
	isAnyMissing := slices.ContainsFunc(r.Writes, func(w Write) bool { return w.IsMissing })
	lost := slices.IndexFunc(r.Writes, func(w Write) bool { return w.isLost() })
	isReported := slices.ContainsFunc(slices.Concat(r.Records, r.OtherRecords),
		func(rec model.Recovery) bool { return rec.MayHaveLost() })
	if lost >= 0 && !isReported {
		r.report.Refute(Loss, "hidden", "a write that succeeded at %s is lost, and no record says so",
			r.clock(r.Writes[lost].Done))
		return
	}
	for _, rec := range r.Records {
		switch said := highest[rec.Intent.ID]; {
		case said == model.CertaintyKnown && !isAnyMissing:
			r.report.Refute(Loss, "invented", "%s has a known loss, but the primary has every write: %s", rec.Intent.ID,
				rec.DescribeLoss())
		case said != model.CertaintyKnown && rec.MayHaveLost():
			r.report.Skip(Loss)
		default:
			r.report.Confirm(Loss)
		}
	}
}
