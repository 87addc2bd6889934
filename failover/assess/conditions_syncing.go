package assess

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/reason"
)

// unsyncedVariables returns the variables that did not sync at the last test.
func unsyncedVariables(s ServerEvidence) []string {
	return slices.DeleteFunc([]string{condition.SyncBinlog, condition.FlushLog}, func(name string) bool {
		value, isKnown := s.Setup.Variables[name]
		return !isKnown || condition.Syncs(name, value)
	})
}

func mustSync(s ServerEvidence) bool {
	return s.cluster.promisesNoLoss() && s.MayLoseCommits && !s.IsRelaxed
}

func unsynced(_ *Evidence, s ServerEvidence, report reporter) {
	if !mustSync(s) {
		return
	}
	names := unsyncedVariables(s)
	for _, name := range names {
		report(name, "%s is %s", name, s.Setup.Variables[name])
	}
	if len(names) == 0 { // the probe is newer than the test
		report("", "%s or %s is not 1", condition.SyncBinlog, condition.FlushLog)
	}
}

// skipsFlushes finds the values of innodb_flush_method that exist only for benchmarks.
func skipsFlushes(e *Evidence, s ServerEvidence, report reporter) {
	name, value := either(s, "innodb_flush_method")
	if e.promisesNoLoss() && slices.Contains([]string{"nosync", "littlesync"}, strings.ToLower(value)) {
		report(name, "%s is %s, so InnoDB does not sync all its files", name, value)
	}
}

// KeptSyncing is [ServerEvidence.KeptSyncing] with the last test of a server.
func (c *Cluster) KeptSyncing(s *Server) []model.Setting { return s.evidence().KeptSyncing() }

// KeptSyncing returns the settings that Remora has to make on a server, if it has the consent. A
// value that a statement has set is a person's, and stays until a promotion. Until a test has read
// the server, the list has both variables, and the step finds out which of them are from the start.
func (s ServerEvidence) KeptSyncing() []model.Setting {
	if !mustSync(s) || s.IsGroupMember() || s.cluster.acceptsUnsynced(s.Server) {
		return nil
	}
	if len(s.Setup.Variables) == 0 {
		return syncedSettings(condition.SyncBinlog, condition.FlushLog)
	}
	return syncedSettings(slices.DeleteFunc(unsyncedVariables(s), func(name string) bool {
		return s.Setup.FromStart[name] == "" || !maySet(s.Setup, name)
	})...)
}

// SyncingForPromotion returns the settings that a promotion makes on a server, whoever has changed
// them, and whatever has kept the repair from running.
func (c *Cluster) SyncingForPromotion(s *Server) []model.Setting {
	if !c.promisesNoLoss() || !c.KeepsSettings || !s.WasRead() {
		return nil
	}
	if !s.MayLoseCommits || c.acceptsUnsynced(s) {
		return nil
	}
	return syncedSettings(condition.SyncBinlog, condition.FlushLog)
}

// WhyNotKept returns the kept condition that would not be met after the promotion of a server; nil
// if there is none.
func (c *Cluster) WhyNotKept(to *Server) *reason.Reason {
	for _, r := range c.risksOf(func(row Condition) bool { return row.Kind == Kept }) {
		willBeSet := r.Server == to.Addr && c.SyncingForPromotion(to) != nil && maySet(to.Setup(), r.Item)
		if !r.IsAccepted && (r.Node != "" || r.Server == to.Addr) && !willBeSet {
			return reason.New(DescribeRisk(r))
		}
	}
	return nil
}

func (c *Cluster) acceptsUnsynced(s *Server) bool {
	return c.Policy.Accepts(condition.Durability, string(s.Addr), s.Addr.Host())
}

// maySet reports whether Remora's account is known to have the privilege for a variable. An empty
// name stands for both.
func maySet(x *model.ServerSetup, name string) bool {
	return name == condition.SyncBinlog || x.MaySetFlushLog
}

func syncedSettings(names ...string) (list []model.Setting) {
	for _, name := range names {
		list = append(list, model.Setting{Method: model.SetGlobal, Name: name, Value: "1"})
	}
	return list
}

// WhySyncing is the reason of the step that makes these settings.
func WhySyncing(s *Server) string {
	return string(s.Addr) + " does not sync each commit to disk, and semi-sync needs that"
}

// SyncingIsKept tells a person what Remora will do from now on, or what stays when it stops.
const (
	SyncingIsKept = "set sync_binlog and innodb_flush_log_at_trx_commit to 1 after each start of a server " +
		"and before its promotion, while the policy has `durability: semi_sync`"
	SyncingStays = "The servers keep their present values of sync_binlog and innodb_flush_log_at_trx_commit. After " +
		"a restart, they use those of their option files."
)
