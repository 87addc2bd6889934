package topology

import (
	"fmt"
	"strings"
)

const retryingRule = "query rule "

// DescribeRetryingRule returns [Proxy.RepeatsWrites] for a query rule.
func DescribeRetryingRule(id, hostgroup int) string {
	return fmt.Sprintf("%s%d sets `retries`, and can reach writer hostgroup %d", retryingRule, id, hostgroup)
}

// RepeatsByRule reports whether [Proxy.RepeatsWrites] names a query rule, and not a variable. The
// prefix is part of the reports between nodes, and must not change.
func (p *Proxy) RepeatsByRule() bool { return strings.HasPrefix(p.RepeatsWrites, retryingRule) }
