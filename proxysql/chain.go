package proxysql

import (
	"regexp"
	"strings"

	"github.com/remora-ha/remora/doctor"
)

// This file follows writes through the query rules, as ProxySQL does.

// sampleWrites stand for the writes of an application, as a statement and as its digest. They cover
// both cases, so that a pattern for only one of them proves nothing.
var sampleWrites = [...][2]string{
	{"INSERT INTO t (a) VALUES (1)", "INSERT INTO t (a) VALUES (?)"},
	{"UPDATE t SET a = 1 WHERE b = 2", "UPDATE t SET a = ? WHERE b = ?"},
	{"DELETE FROM t WHERE b = 2", "DELETE FROM t WHERE b = ?"},
	{"insert into t (a) values (1)", "insert into t (a) values (?)"},
}

// queryRule is the part of a rule that decides where a write goes.
type queryRule struct {
	id, flagIn           int
	user                 string
	flagOut, destination *int
	applies              bool
	// isUncertain is true if its conditions include the session, or cannot be evaluated here.
	isUncertain bool
	// intercepts is true if it answers or rewrites a statement.
	intercepts bool
	matches    [len(sampleWrites)]bool
}

// ruleColumns is the number of columns that parseRule reads.
const ruleColumns = 12

func parseRule(r []string) queryRule {
	optional := func(n int) *int {
		if r[n] == "" {
			return nil
		}
		return &ints(r[n : n+1])[0]
	}
	rule := queryRule{id: ints(r[:1])[0], user: r[1], flagIn: ints(r[2:3])[0], flagOut: optional(3), applies: r[4] == "1",
		destination: optional(5), isUncertain: r[10] == "1", intercepts: r[11] == "1"}
	for n := range rule.matches {
		rule.matches[n] = true
	}
	isNegated, flags := r[8] == "1", ""
	if strings.Contains(strings.ToUpper(r[9]), "CASELESS") {
		flags = "(?i)"
	}
	for form, pattern := range []string{r[7], r[6]} {
		compiled, err := regexp.Compile(flags + pattern)
		if err != nil { // PCRE has more features
			rule.isUncertain = true
		}
		if err != nil || pattern == "" {
			continue
		}
		for n, sample := range sampleWrites {
			rule.matches[n] = rule.matches[n] && compiled.MatchString(sample[form]) != isNegated
		}
	}
	return rule
}

// ruleChain are the active rules of a proxy in their order.
type ruleChain struct {
	rules          []queryRule
	hasFastRouting bool
}

// destinationOfWrites returns where all sample writes of a user go; nil if that is not certain.
func (c *ruleChain) destinationOfWrites(user string, defaultGroup int) (all *doctor.Destination) {
	for sample := range sampleWrites {
		d := c.follow(user, sample, defaultGroup)
		if d == nil || (all != nil && all.Group != d.Group) {
			return nil
		}
		if all == nil {
			all = d
		}
	}
	return all
}

func (c *ruleChain) follow(user string, sample, defaultGroup int) *doctor.Destination {
	d, flag := &doctor.Destination{Group: defaultGroup}, 0
	for n := range c.rules {
		r := &c.rules[n]
		isForUser := r.user == "" || r.user == user
		if r.flagIn != flag || !isForUser || !r.matches[sample] {
			continue
		}
		hasEffect := r.applies || r.flagOut != nil || r.destination != nil
		if r.intercepts || (r.isUncertain && hasEffect) {
			return nil
		}
		if r.destination != nil {
			d.Group, d.Rule = *r.destination, &r.id
		}
		if r.flagOut != nil {
			flag = *r.flagOut
		}
		if r.applies {
			return d
		}
	}
	if c.hasFastRouting {
		return nil
	}
	return d
}
