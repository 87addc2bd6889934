package repair

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
)

// RejoinObstacles returns all refusals of a rejoin that are known before its steps are planned.
func RejoinObstacles(c *assess.Cluster, r model.RejoinRequest) (list []model.Refusal) {
	c = trustingRestored(c, r)
	s := c.Server(r.Server)
	if no := refuseAnyRejoin(c, s, r); no != nil {
		return []model.Refusal{*no}
	}
	found := []*model.Refusal{refuseServerID(c, s)}
	if r.Clone {
		found = append(found, refuseCloneFromPrimary(c, s), refuseDeletion(c, model.Clone, r))
	} else {
		found = append(found, refuseKeepingData(c, s, r))
	}
	for _, no := range found {
		if no != nil {
			list = append(list, *no)
		}
	}
	return list
}

func trustingRestored(c *assess.Cluster, r model.RejoinRequest) *assess.Cluster {
	if r.Restored {
		return c.Trusting(r.Server)
	}
	return c
}

func consentOf(r model.RejoinRequest) guard.Consent {
	return guard.Consent{IsPromotionOrCommand: true, AcceptsLoss: r.AllowDataLoss, ComparesTablesLater: true}
}

func refuseServerID(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if s.HasIDOfPrimary() {
		return model.RefuseServer(s.Addr, "server_id", "%s", s.Integrity.Message).
			Advising("first give the server a unique server_id, both at runtime and in its option file")
	}
	if why := c.WouldDisconnect(s, c.PrimaryAddr); why != nil {
		return model.RefuseServer(s.Addr, "server_id", "%s", why.String()).
			Advising("give one of the two servers a unique server_id in its option file. On MySQL, also delete its auto.cnf. " +
				"Then restart that server")
	}
	return nil
}

// refuseDeletion asks the guard early, because the last copy of data matters more than other
// obstacles of the steps.
func refuseDeletion(c *assess.Cluster, kind model.StepKind, r model.RejoinRequest) *model.Refusal {
	_, no := guard.Check(c, model.Step{Kind: kind, Target: c.Server(r.Server).Addr, Source: c.PrimaryAddr}, consentOf(r))
	return no
}

// refuseKeepingData refuses a rejoin without a clone.
func refuseKeepingData(c *assess.Cluster, s *assess.Server, r model.RejoinRequest) *model.Refusal {
	if s.Integrity.Reason == assess.Cloning {
		return model.RefuseServer(s.Addr, "clone", "%s", s.Integrity.Message).
			Advising("run the rejoin with --clone to copy the data again. If you restored the data yourself, use --restored").
			WithCommand()
	}
	if r.Discard {
		if no := refuseDeletion(c, model.Revert, r); no != nil {
			return no
		}
	}
	completesRevert := r.Discard && s.Integrity.Reason == assess.Unproved
	if s.IsTainted() && !completesRevert && !s.HasIDOfPrimary() {
		return model.RefuseServer(s.Addr, "incomplete", "%s", s.Integrity.Message).
			Advising("rebuild the server with --clone. If you know that no data is missing, use --restored").WithCommand()
	}
	return nil
}
