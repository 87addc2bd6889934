package policy

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Exception accepts that one thing does not meet a condition of the promises.
type Exception struct {
	// Condition is the code of the condition, such as "table_engine".
	Condition string `yaml:"condition" json:"condition"`
	// Name is a shell pattern for the table, variable, account, hostgroup, server or node.
	Name string `yaml:"name" json:"name"`
}

// AcceptableConditions are the codes that an [Exception] may name.
var AcceptableConditions = []string{
	"binary_log", "binlog_filters", "binlog_format", "channel_failover", "durability", "equal_definitions", "equal_settings",
	"flush_method", "privileged_account", "proxy_other_hostgroup", "proxy_retry_rule", "read_only_at_boot", "relay_log",
	"semi_sync_at_start", "skipped_errors", "table_engine",
}

// Accepts reports whether an exception for a condition matches one of the names.
func (p *Policy) Accepts(condition string, names ...string) bool {
	return slices.ContainsFunc(p.Exceptions, func(x Exception) bool {
		return x.Condition == condition && slices.ContainsFunc(names, func(name string) bool {
			matches, _ := path.Match(x.Name, name)
			return name != "" && (matches || name == x.Name) // the brackets of an IPv6 address are no pattern
		})
	})
}

func (p *Policy) validateExceptions(bad func(key string, value any, allowed string)) {
	for i, x := range p.Exceptions {
		key := fmt.Sprintf("exceptions[%d].", i)
		if !slices.Contains(AcceptableConditions, x.Condition) {
			bad(key+"condition", fmt.Sprintf("%q", x.Condition), "one of "+strings.Join(AcceptableConditions, ", "))
		}
		if _, err := path.Match(x.Name, ""); err != nil || x.Name == "" {
			bad(key+"name", fmt.Sprintf("%q", x.Name), "a name or a shell pattern, as `remora doctor` prints it")
		}
	}
}
