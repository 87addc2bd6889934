package ledger

import (
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// The names of the features that store doubts.
const (
	FeatureDoubts       = "doubts"
	FeatureColumnDoubts = "column_doubts"
)

// ConfirmData ends the doubts about a server, because an operator has checked its data.
type ConfirmData struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
}

func (x *ConfirmData) cluster() string { return x.Cluster }

func (x *ConfirmData) change(s *State, c *Cluster, e entry) Result {
	switch {
	case !c.knows(x.Server):
		return c.refuseUnknown(x.Server)
	case len(c.Records.Of(x.Server).Doubts) == 0:
		return refuse(RuleDone, "Remora has no doubt about the data on %s", x.Server)
	}
	c.Records = c.Records.With(x.Server, func(r *model.Record) { r.Doubts = nil })
	s.note(e, changed(event.ServerChanged, c.Name, x.Server, e.by, "Confirmed the data on %s.", x.Server))
	return Result{}
}

// doubtsAfterCopy returns the doubts about a server whose data were replaced. A copy has those of
// its donor. `clone` is nil if an operator has restored the data.
func (c Cluster) doubtsAfterCopy(clone *model.Cloning) (list model.Doubts) {
	if clone == nil || clone.Donor == "" {
		return nil
	}
	for _, d := range c.Records.Of(clone.Donor).Doubts {
		if d.Kind != model.DoubtTablesMissing {
			d = model.Doubt{Kind: model.DoubtInherited, Since: clone.Since, Other: clone.Donor}
		}
		list = list.With(d)
	}
	return list
}
