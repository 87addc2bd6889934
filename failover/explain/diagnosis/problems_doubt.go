package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
)

const doubtPage = "docs/on-call/replication.md#a-doubted-server"

// doubtProblems concern servers whose tables may not contain all that their GTIDs claim.
var doubtProblems = []Problem{
	{
		Code: "DataInDoubt", Priority: broken, Title: "The data on SUBJECT may differ from those of other servers",
		propose: endDoubt,
		match: func(c *assess.Cluster) []hit {
			return each(c.Servers, func(s *assess.Server) (string, bool) {
				why := c.WhyDoubted(s)
				return why.String(), why != nil && s.Record.Cloning == nil
			})
		},
	},
}

func endDoubt(c *assess.Cluster, h hit) (list []advice.Action) {
	s := c.Server(h.server)
	if s.IsDetachedByHand() && s.Record.Manual.IsSuspended() {
		return []advice.Action{advice.AttachReplica.On(s.Addr)}
	}
	if s != c.Primary {
		list = append(list, advice.Clone.On(s.Addr))
	}
	if c.DoubtsAbout(s).Has(model.DoubtTablesMissing) {
		return append(list, read(doubtPage, s.Addr).Saying("copy the missing tables to %s. If no application needs them "+
			"after a failover, add them to optional_tables in the policy", s.Addr))
	}
	return append(list, advice.ConfirmData.On(s.Addr))
}
