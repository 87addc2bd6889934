package topology

import (
	"fmt"
	"time"
)

// LongLimit is the shortest time limit of ProxySQL that is accepted where KILL ends the wait for a
// replica. ProxySQL has no way to turn these limits off.
const LongLimit = time.Hour

// TimeLimits are the settings after which ProxySQL sends KILL for a running statement. Times are in
// milliseconds, and 0 if they are not known.
type TimeLimits struct {
	// Statement is mysql-default_query_timeout.
	Statement int `json:"statement,omitempty"`
	// Transaction is mysql-max_transaction_time. It also limits a statement outside of a transaction.
	Transaction int `json:"transaction,omitempty"`
	// Hostgroups has default_query_timeout of hostgroup_settings, which replaces Statement.
	Hostgroups map[int]int `json:"hostgroups,omitempty"`
	// Rules has the first query rule with a timeout below an hour that can reach each hostgroup.
	Rules map[int]int `json:"rules,omitempty"`
}

// DescribeShort returns [Proxy.ShortLimit] for a writer hostgroup.
func (l TimeLimits) DescribeShort(writer int) string {
	isShort := func(ms int) bool { return ms > 0 && int64(ms) < LongLimit.Milliseconds() }
	own, hasOwn := l.Hostgroups[writer]
	rule, hasRule := l.Rules[writer]
	switch {
	case isShort(l.Transaction):
		return fmt.Sprintf("mysql-max_transaction_time is %d ms", l.Transaction)
	case isShort(own):
		return fmt.Sprintf("default_query_timeout in hostgroup_settings of writer hostgroup %d is %d ms", writer, own)
	case isShort(l.Statement) && !hasOwn:
		return fmt.Sprintf("mysql-default_query_timeout is %d ms", l.Statement)
	case hasRule:
		return fmt.Sprintf("query rule %d sets a `timeout` below an hour, and can reach writer hostgroup %d", rule, writer)
	}
	return ""
}
