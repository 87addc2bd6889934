package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
)

// unsyncedVariables returns the variables that did not sync at the last test.
func unsyncedVariables(s *Server) []string {
	return slices.DeleteFunc([]string{condition.SyncBinlog, condition.FlushLog}, func(name string) bool {
		value, isKnown := s.Setup().Variables[name]
		return !isKnown || condition.Syncs(name, value)
	})
}

func mustSync(c *Cluster, s *Server) bool {
	return promisesNoLoss(c) && s.MayLoseCommits && !s.IsRelaxed()
}

func unsynced(c *Cluster, s *Server, report reporter) {
	if !mustSync(c, s) {
		return
	}
	names := unsyncedVariables(s)
	for _, name := range names {
		report(name, "%s is %s", name, s.Setup().Variables[name])
	}
	if len(names) == 0 { // the probe is newer than the test
		report("", "%s or %s is not 1", condition.SyncBinlog, condition.FlushLog)
	}
}

// KeptSyncing returns the settings that Remora has to make on a server, if it has the consent. A
// value that a statement has set is a person's, and stays. Until a test has read the server, the
// list has both variables, and the step finds out which of them are from the start.
func (c *Cluster) KeptSyncing(s *Server) (list []model.Setting) {
	if !mustSync(c, s) || s.IsGroupMember() || c.Policy.Accepts(condition.Durability, string(s.Addr), s.Addr.Host()) {
		return nil
	}
	x, names := s.Setup(), []string{condition.SyncBinlog, condition.FlushLog}
	if len(x.Variables) > 0 {
		names = slices.DeleteFunc(unsyncedVariables(s), func(name string) bool {
			return x.FromStart[name] == "" || (name == condition.FlushLog && !x.MaySetFlushLog)
		})
	}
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
	SyncingIsKept = "set sync_binlog and innodb_flush_log_at_trx_commit to 1 after each start of a server, " +
		"while the policy has `durability: semi_sync`"
	SyncingStays = "The servers keep their present values of sync_binlog and innodb_flush_log_at_trx_commit. After " +
		"a restart, they use those of their option files."
)
