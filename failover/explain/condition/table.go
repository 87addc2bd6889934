// Package condition is the one table of the conditions on which promises 1, 4 and 16 of
// docs/internals/guarantees.md depend. The readiness, the doctor and `remora cluster manage` all
// take their answer from [Risks].
//
// A risk never refuses a failover or a repair, and missing evidence is no risk. The doctor adds the
// advice, because that needs the statements of each flavor.
package condition

import (
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
)

// Kind says who is responsible for a condition.
type Kind string

// The kinds.
const (
	// Kept means that Remora sets it when it begins to manage a cluster, and after each restart.
	Kept Kind = "kept"
	// Checked means that only a person can correct it.
	Checked Kind = "checked"
	// Unknowable means that neither the servers nor the proxies show it.
	Unknowable Kind = "cannot be known"
)

// Condition is one row of the table.
type Condition struct {
	// Code names it in the policy, in the doctor and in the documentation.
	Code     string
	Promises []int
	Kind     Kind
	// Danger is what can happen if it is not met. It is empty if Remora reports no risk of it.
	Danger string
	// find returns the places where the evidence refutes it. It is nil if no evidence exists, or if
	// Remora restores the condition at once, whoever has changed it.
	find func(*assess.Cluster) []model.Risk
	// names returns what an exception can name; nil for the server or the node.
	names func(model.Risk) []string
}

// The codes that other packages need.
const (
	Durability        = "durability"
	ReadOnlyAtBoot    = "read_only_at_boot"
	PrivilegedAccount = "privileged_account"
	TableEngine       = model.ConditionTableEngine
	BinaryLog         = "binary_log"
	BinlogFormat      = "binlog_format"
	BinlogFilters     = "binlog_filters"
	BinlogEngine      = "binlog_engine"
	RelayLog          = "relay_log"
	SkippedErrors     = "skipped_errors"
	ChannelFailover   = "channel_failover"
	SemiSyncAtStart   = "semi_sync_at_start"
	Doubted           = "doubted"
	Acknowledger      = "foreign_acknowledger"
	ProxyRetries      = "proxy_query_retries"
	ProxyKills        = "proxy_kills"
	ProxyRetryRule    = "proxy_retry_rule"
	OtherHostgroup    = "proxy_other_hostgroup"
	ProxyConflict     = "proxy_conflict"
)

const (
	lostInCrash = "a crash can lose acknowledged rows"
	notCopied   = "a new primary can lack acknowledged rows"
	strayWrites = "writes can go to a server that is not the primary"
	runTwice    = "a write can be executed twice"
)

// Table lists all conditions.
var Table = []Condition{
	{Code: "read_only", Promises: []int{1}, Kind: Kept},
	{Code: "semi_sync", Promises: []int{4}, Kind: Kept}, // [assess.Cluster.Guarantee] reports it
	{Code: Durability, Promises: []int{4}, Kind: Kept, Danger: lostInCrash, find: onServers(unsynced)},
	{Code: "hostgroups", Promises: []int{1}, Kind: Kept},
	{Code: ProxyRetries, Promises: []int{16}, Kind: Kept, Danger: runTwice, find: onProxies(retryingVariable)},
	{Code: ProxyKills, Promises: []int{4}, Kind: Kept, Danger: notCopied, find: onProxies(killing)},

	{Code: PrivilegedAccount, Promises: []int{1, 4}, Kind: Checked, Danger: strayWrites, find: onServers(privileged),
		names: accountNames},
	{Code: ReadOnlyAtBoot, Promises: []int{1}, Kind: Checked, Danger: strayWrites, find: onServers(writableAtStart)},
	{Code: TableEngine, Promises: []int{4}, Kind: Checked, Danger: lostInCrash, find: onServers(otherEngines), names: item},
	{Code: Doubted, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(doubted)},
	{Code: BinaryLog, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(unlogged)},
	{Code: BinlogFormat, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(statementFormat)},
	{Code: BinlogFilters, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(filtered)},
	{Code: BinlogEngine, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(logInInnoDB)},
	{Code: RelayLog, Promises: []int{4}, Kind: Checked, Danger: lostInCrash, find: onServers(discardingRelayLog)},
	{Code: SkippedErrors, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(skipping)},
	{Code: ChannelFailover, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(failingOver)},
	{Code: SemiSyncAtStart, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(acknowledgingAtStart)},
	{Code: Acknowledger, Promises: []int{4}, Kind: Checked, Danger: notCopied, find: onServers(foreignAcknowledgers)},
	{Code: ProxyRetryRule, Promises: []int{16}, Kind: Checked, Danger: runTwice, find: onProxies(retryingRule)},
	{Code: OtherHostgroup, Promises: []int{1}, Kind: Checked, Danger: strayWrites, find: onProxies(otherHostgroups), names: item},
	{Code: ProxyConflict, Promises: []int{1}, Kind: Checked, Danger: strayWrites, find: onProxies(conflicting)},

	{Code: "disks", Promises: []int{4}, Kind: Unknowable},
	{Code: "direct_clients", Promises: []int{1, 4}, Kind: Unknowable},
	{Code: "definers", Promises: []int{1, 4}, Kind: Unknowable},
	{Code: "equal_rows", Promises: []int{4}, Kind: Unknowable},
	{Code: "released_commits", Promises: []int{4}, Kind: Unknowable},
	{Code: "client_commands", Promises: []int{1, 16}, Kind: Unknowable},
	{Code: "proxy_fence", Promises: []int{1}, Kind: Unknowable},
}

// Of returns the row with a code; the zero value if there is none.
func Of(code string) Condition {
	row, _ := xslices.Find(Table, func(x Condition) bool { return x.Code == code })
	return row
}

// Risks returns each place where a condition is not met, also those that the policy accepts.
func Risks(c *assess.Cluster) (list []model.Risk) {
	for _, row := range Table {
		if row.find == nil {
			continue
		}
		for _, r := range row.find(c) {
			r.Condition = row.Code
			r.IsAccepted = c.Policy.Accepts(row.Code, row.namesOf(r)...)
			list = append(list, r)
		}
	}
	return list
}

// ExceptionFor returns the entry of the policy that would accept a risk. ok is false if none can.
func ExceptionFor(r model.Risk) (x policy.Exception, ok bool) {
	return policy.Exception{Condition: r.Condition, Name: Of(r.Condition).namesOf(r)[0]},
		slices.Contains(policy.AcceptableConditions, r.Condition)
}

func (row Condition) namesOf(r model.Risk) []string {
	switch {
	case row.names != nil:
		return row.names(r)
	case r.Node != "":
		return []string{r.Node}
	}
	return []string{string(r.Server), r.Server.Host()}
}

func item(r model.Risk) []string { return []string{r.Item} }
