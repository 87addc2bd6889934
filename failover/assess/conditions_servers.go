package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// reporter adds a risk. The format and its arguments give the message.
type reporter = func(item, format string, args ...any)

// onServers examines the last reading of each server.
func onServers(look func(*Evidence, ServerEvidence, reporter)) func(*Evidence) []model.Risk {
	return func(e *Evidence) (list []model.Risk) {
		for _, s := range e.Setups {
			if s.WasRead() && !s.IsGroupMember() {
				look(e, s, func(item, format string, args ...any) {
					list = append(list, model.Risk{Server: s.Addr, Item: item, Message: fmt.Sprintf(format, args...)})
				})
			}
		}
		return list
	}
}

// promisesNoLoss is false if a person has chosen `async`, which is an exception for all that only
// semi-sync needs.
func (c *Cluster) promisesNoLoss() bool { return c.Policy.Durability == policy.SemiSync }

// either returns the first of the variables that exists on a server.
func either(s ServerEvidence, names ...string) (name, value string) {
	for _, name := range names {
		if value, exists := s.Setup.Variables[name]; exists {
			return name, value
		}
	}
	return "", ""
}

func privileged(e *Evidence, s ServerEvidence, report reporter) {
	if s.HasSuperReadOnly() && (s.Writable() || s.SuperReadOnly) { // Remora closes MySQL with super_read_only
		return
	}
	for _, a := range s.Setup.Privileged {
		if !isUsedByProxy(e, a) || isOnlyLocal(s, a.Host) {
			continue
		}
		report(a.String(), "ProxySQL uses the account %s, which can write in spite of read_only (%s%s)", a, a.Privilege,
			phrase.When(a.Role != "", "role %s", a.Role))
	}
}

func isUsedByProxy(e *Evidence, a model.PrivilegedAccount) bool {
	return slices.ContainsFunc(e.Proxies, func(p topology.Proxy) bool {
		isForAll := a.IsPublic() && len(p.Users)+len(p.RuleUsers) > 0
		return isForAll || slices.Contains(p.Users, a.User) || slices.Contains(p.RuleUsers, a.User)
	})
}

// isOnlyLocal reports whether the host of an account admits no connection to the server's address.
func isOnlyLocal(s ServerEvidence, host string) bool {
	isLoopback := func(host string) bool {
		return host == "localhost" || host == "::1" || strings.HasPrefix(host, "127.")
	}
	isOnlySocket := host == "localhost" && !condition.IsOff(s.Setup.Variables["skip_name_resolve"])
	return isOnlySocket || (isLoopback(host) && !isLoopback(s.Addr.Host()))
}

// accountNames lets an exception name one account, or all accounts of a user.
func accountNames(r model.Risk) []string {
	return []string{r.Item, r.Item[:max(0, strings.LastIndexByte(r.Item, '@'))]}
}

func writableAtStart(_ *Evidence, s ServerEvidence, report reporter) {
	x, isDecided := s.Setup, false
	for _, name := range []string{"read_only", "super_read_only"} {
		value, isPersisted := x.Persisted[name]
		if isPersisted && condition.IsOff(value) {
			report(name, "this server may accept writes at startup, because `%s = OFF` is persisted", name)
		}
		isDecided = isDecided || isPersisted
	}
	if !isDecided && slices.Contains(s.UnsafeStart.Variables, "read_only") {
		origin := x.FromStart["read_only"]
		report("", "this server is writable at startup, because read_only is OFF%s",
			phrase.When(origin != "", " (variable source: %s)", origin))
	}
}

func acknowledgingAtStart(e *Evidence, s ServerEvidence, report reporter) {
	if !e.promisesNoLoss() || !e.Policy.SemiSync.Manage {
		return
	}
	for _, name := range condition.SemiSyncReplica {
		value, isPersisted := s.Setup.Persisted[name]
		if !condition.IsOff(value) || (!isPersisted && slices.Contains(s.UnsafeStart.Variables, name)) {
			report(name, "%s is ON at startup, so this server acknowledges commits before Remora has checked its source", name)
		}
	}
}

func otherEngines(e *Evidence, s ServerEvidence, report reporter) {
	if !e.promisesNoLoss() {
		return
	}
	primary, hasPrimary := xslices.Find(e.Setups, func(o ServerEvidence) bool { return o.Server == e.Primary })
	for _, t := range s.Setup.OtherTables {
		isOnPrimary := s.Server != e.Primary && hasPrimary && slices.Contains(primary.Setup.OtherTables, t)
		if !isOnPrimary {
			report(t.String(), "table %s uses %s instead of InnoDB", t, t.Engine)
		}
	}
}

func doubted(e *Evidence, s ServerEvidence, report reporter) {
	if why := e.WhyDoubted(s.Server); why != nil {
		report("", "%s", why)
	}
}

func unlogged(_ *Evidence, s ServerEvidence, report reporter) {
	if !s.LogBin {
		report("log_bin", "log_bin is off")
	} else if !s.LogsReplicated {
		report("log_slave_updates", "this server does not write replicated transactions to its binary log")
	}
}

// statementFormat leaves out MIXED, which logs the rows of a statement that is not deterministic.
func statementFormat(_ *Evidence, s ServerEvidence, report reporter) {
	if s.LogBin && s.BinlogFormat == "STATEMENT" {
		report("binlog_format", "binlog_format is STATEMENT")
	}
}

// filtered examines only the primary, because a rule keeps other such servers from this role.
func filtered(e *Evidence, s ServerEvidence, report reporter) {
	if e.promisesNoLoss() && s.Server == e.Primary && s.BinlogFilters != "" {
		report("", "the binary log of the primary has filters (%s)", s.BinlogFilters)
	}
}

func logInInnoDB(e *Evidence, s ServerEvidence, report reporter) {
	if name, value := either(s, "binlog_storage_engine"); e.promisesNoLoss() && strings.EqualFold(value, "innodb") {
		report(name, "this server keeps its binary log in InnoDB, which does not support semi-sync")
	}
}

func discardingRelayLog(e *Evidence, s ServerEvidence, report reporter) {
	name, value := either(s, "relay_log_recovery")
	if e.promisesNoLoss() && !s.Traits.DropsRelayLog && !condition.IsOff(value) {
		report(name, "relay_log_recovery is ON, so a restart discards transactions that this replica has acknowledged "+
			"but not applied")
	}
}

func skipping(_ *Evidence, s ServerEvidence, report reporter) {
	if name, value := either(s, "replica_skip_errors", "slave_skip_errors"); !condition.IsOff(value) {
		report(name, "%s is %s", name, value)
	}
	if name, value := either(s, "replica_exec_mode", "slave_exec_mode"); strings.EqualFold(value, "IDEMPOTENT") {
		report(name, "%s is IDEMPOTENT, which suppresses duplicate-key and row-not-found errors", name)
	}
}

func failingOver(_ *Evidence, s ServerEvidence, report reporter) {
	for _, channel := range s.Setup.FailingOver {
		report(channel, "%sthe replica can change its source automatically (SOURCE_CONNECTION_AUTO_FAILOVER)",
			phrase.When(channel != "", "channel %s: ", channel))
	}
}

func foreignAcknowledgers(e *Evidence, s ServerEvidence, report reporter) {
	if !e.promisesNoLoss() || s.Server != e.Primary || e.Intent != nil {
		return
	}
	if n := e.AcknowledgingStrangers(); n > 0 {
		report("", "commits can be acknowledged by %s outside of the cluster", phrase.Count(n, "semi-sync client"))
	}
}
