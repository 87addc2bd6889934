package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
)

// This is the one table of the conditions on which promises 1, 4, 15 and 16 of
// docs/internals/guarantees.md depend. The readiness, a failover, the doctor and `remora cluster
// manage` all take their answer from it.
//
// A risk never refuses a failover or a repair, and missing evidence is no risk. The doctor's
// check with the same code has the advice, because that needs the statements of each flavor.

// ConditionKind says who is responsible for a condition.
type ConditionKind string

// The kinds.
const (
	// Kept means that Remora sets it when it begins to manage a cluster, after each restart, and
	// before a promotion.
	Kept ConditionKind = "kept"
	// Checked means that only a person can correct it.
	Checked ConditionKind = "checked"
	// Unknowable means that neither the servers nor the proxies show it.
	Unknowable ConditionKind = "cannot be known"
)

// harm is what a failover can lose while a condition is not met.
type harm int

const (
	// harmless: it loses nothing.
	harmless harm = iota
	// endsGuarantee: the primary may confirm commits that no replica has. On a replica, it is like
	// [doubtsServer].
	endsGuarantee
	// doubtsServer: the new primary may lack rows, if the place is that server or the old primary.
	doubtsServer
	// doubtsAll: it may lack rows, wherever the place is.
	doubtsAll
)

// Condition is one row of the table.
type Condition struct {
	// Code names it in the policy, in the doctor and in the documentation.
	Code     string
	Promises []int
	Kind     ConditionKind
	// Danger is what can happen if it is not met. It is empty if Remora reports no risk of it.
	Danger string
	harm   harm
	// NeedsLeader is true if its evidence is in the probes and the records, which the doctor lacks.
	NeedsLeader bool
	// isRemembered is true if the ledger keeps its risks, because no probe reads the evidence.
	isRemembered bool
	// find returns the places where the evidence refutes it. It is nil if no evidence exists, or if
	// Remora restores the condition at once, whoever has changed it.
	find func(*Evidence) []model.Risk
	// names returns what an exception can name; nil for the server or the node.
	names func(model.Risk) []string
}

const (
	lostInCrash  = "a crash can lose acknowledged rows"
	notCopied    = "a new primary can lack acknowledged rows"
	strayWrites  = "writes can go to a server that is not the primary"
	otherResults = "clients get other results if that server is promoted"
	runTwice     = "a write can be executed twice"
)

// Conditions lists all conditions.
var Conditions = []Condition{
	{Code: "read_only", Promises: []int{1}, Kind: Kept},
	{Code: "semi_sync", Promises: []int{4}, Kind: Kept}, // [Cluster.Guarantee] reports it
	{Code: condition.Durability, Promises: []int{4}, Kind: Kept, Danger: lostInCrash, harm: endsGuarantee,
		find: onServers(unsynced)},
	{Code: "hostgroups", Promises: []int{1}, Kind: Kept},
	{Code: condition.ProxyRetries, Promises: []int{16}, Kind: Kept, Danger: runTwice, find: onProxies(retryingVariable)},
	{Code: condition.ProxyKills, Promises: []int{4}, Kind: Kept, Danger: notCopied, harm: endsGuarantee,
		find: onProxies(killing), isRemembered: true},

	{Code: condition.PrivilegedAccount, Promises: []int{1, 4}, Kind: Checked, Danger: strayWrites, harm: doubtsAll,
		find: onServers(privileged), names: accountNames, isRemembered: true},
	{Code: condition.ReadOnlyAtBoot, Promises: []int{1}, Kind: Checked, Danger: strayWrites, harm: doubtsAll,
		find: onServers(writableAtStart)},
	{Code: condition.TableEngine, Promises: []int{4}, Kind: Checked, Danger: lostInCrash, harm: doubtsServer,
		find: onServers(otherEngines), names: item, isRemembered: true},
	{Code: condition.FlushMethod, Promises: []int{4}, Kind: Checked, Danger: lostInCrash, harm: doubtsServer,
		find: onServers(skipsFlushes), isRemembered: true},
	{Code: condition.Doubted, Promises: []int{4}, Kind: Checked, Danger: notCopied, // see [Cluster.ExposureOf]
		find: onServers(doubted), NeedsLeader: true},
	{Code: condition.BinaryLog, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: doubtsServer,
		find: onServers(unlogged)},
	{Code: condition.BinlogFormat, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: doubtsServer,
		find: onServers(statementFormat)},
	{Code: condition.BinlogFilters, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: endsGuarantee,
		find: onServers(filtered), NeedsLeader: true},
	{Code: condition.BinlogEngine, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: endsGuarantee,
		find: onServers(logInInnoDB), isRemembered: true},
	{Code: condition.RelayLog, Promises: []int{4}, Kind: Checked, Danger: lostInCrash, harm: doubtsServer,
		find: onServers(discardingRelayLog), isRemembered: true},
	{Code: condition.SkippedErrors, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: doubtsServer,
		find: onServers(skipping), isRemembered: true},
	{Code: condition.ChannelFailover, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: doubtsAll,
		find: onServers(failingOver), isRemembered: true},
	{Code: condition.SemiSyncAtStart, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: doubtsAll,
		find: onServers(acknowledgingAtStart)},
	{Code: condition.Acknowledger, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: doubtsAll,
		find: onServers(foreignAcknowledgers), NeedsLeader: true},
	{Code: condition.EqualSettings, Promises: []int{15}, Kind: Checked, Danger: otherResults, find: onServers(otherSettings),
		names: item, isRemembered: true},
	{Code: condition.EqualDefinitions, Promises: []int{15}, Kind: Checked, Danger: otherResults,
		find: onServers(otherDefinitions), names: item, isRemembered: true, NeedsLeader: true},
	{Code: condition.ProxyTimeLimit, Promises: []int{4}, Kind: Checked, Danger: notCopied, harm: endsGuarantee,
		find: onProxies(limiting), isRemembered: true},
	{Code: condition.ProxyRetryRule, Promises: []int{16}, Kind: Checked, Danger: runTwice, find: onProxies(retryingRule)},
	{Code: condition.OtherHostgroup, Promises: []int{1}, Kind: Checked, Danger: strayWrites, harm: doubtsAll,
		find: onProxies(otherHostgroups), names: item, isRemembered: true},
	{Code: condition.ProxyConflict, Promises: []int{1}, Kind: Checked, Danger: strayWrites, harm: doubtsAll,
		find: onProxies(conflicting), isRemembered: true},

	{Code: "disks", Promises: []int{4}, Kind: Unknowable},
	{Code: "direct_clients", Promises: []int{1, 4}, Kind: Unknowable},
	{Code: "definers", Promises: []int{1, 4}, Kind: Unknowable},
	{Code: "equal_rows", Promises: []int{4}, Kind: Unknowable},
	{Code: "released_commits", Promises: []int{4}, Kind: Unknowable},
	{Code: "client_commands", Promises: []int{1, 16}, Kind: Unknowable},
	{Code: "proxy_fence", Promises: []int{1}, Kind: Unknowable},
}

// ConditionOf returns the row with a code; the zero value if there is none.
func ConditionOf(code string) Condition {
	row, _ := xslices.Find(Conditions, func(x Condition) bool { return x.Code == code })
	return row
}

// Risks returns each place where a condition is not met, also those that the policy accepts.
func (c *Cluster) Risks() []model.Risk {
	return c.risksOf(func(Condition) bool { return true })
}

// RisksIn is [Cluster.Risks] for the doctor. It leaves out the conditions that need the leader.
func RisksIn(e *Evidence) []model.Risk {
	return e.findRisks(func(row Condition) bool { return !row.NeedsLeader })
}

func (c *Cluster) risksOf(isWanted func(Condition) bool) []model.Risk {
	return c.evidence().findRisks(isWanted)
}

func (e *Evidence) findRisks(isWanted func(Condition) bool) (list []model.Risk) {
	for _, row := range Conditions {
		if row.find == nil || !isWanted(row) {
			continue
		}
		found := row.find(e)
		for _, r := range append(found, e.rememberedRisks(row.Code, found)...) {
			r.Condition = row.Code
			r.IsAccepted = e.Policy.Accepts(row.Code, row.namesOf(r)...)
			list = append(list, r)
		}
	}
	return list
}

// firstOfEachPlace keeps one risk for each condition and place, and none that the policy accepts.
func firstOfEachPlace(risks []model.Risk) (list []model.Risk) {
	for _, r := range risks {
		isListed := slices.ContainsFunc(list, func(o model.Risk) bool {
			return o.Condition == r.Condition && o.Server == r.Server && o.Node == r.Node
		})
		if !r.IsAccepted && !isListed {
			list = append(list, r)
		}
	}
	return list
}

// ExceptionFor returns the entry of the policy that would accept a risk. ok is false if none can.
func ExceptionFor(r model.Risk) (x policy.Exception, ok bool) {
	return policy.Exception{Condition: r.Condition, Name: ConditionOf(r.Condition).namesOf(r)[0]},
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
