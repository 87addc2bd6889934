package proxysql

import (
	"regexp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/doctor"
)

// This file follows statements through the query rules, as ProxySQL does.

// queryRule is the part of a rule that decides where a statement goes.
type queryRule struct {
	id, flagIn           int
	user                 string
	flagOut, destination *int
	applies              bool
	// isUncertain is true if its conditions include the session, or cannot be evaluated here.
	isUncertain bool
	// intercepts is true if it answers or rewrites a statement.
	intercepts bool
	// patterns are those for the text and for the digest; nil: the rule has none.
	patterns  [2]*regexp.Regexp
	isNegated bool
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
	rule.isNegated = r[8] == "1"
	flags := ""
	if strings.Contains(strings.ToUpper(r[9]), "CASELESS") {
		flags = "(?i)"
	}
	for form, pattern := range []string{r[7], r[6]} {
		compiled, err := regexp.Compile(flags + pattern)
		if err != nil { // PCRE has more features
			rule.isUncertain = true
		} else if pattern != "" {
			rule.patterns[form] = compiled
		}
	}
	return rule
}

func (r *queryRule) matches(s *sample) bool {
	for form, pattern := range r.patterns {
		if pattern != nil && pattern.MatchString(s.forms[form]) == r.isNegated {
			return false
		}
	}
	return true
}

// ruleChain are the active rules of a proxy in their order.
type ruleChain struct {
	samples        []sample
	matching       [][]*queryRule // for each sample
	hasFastRouting bool
}

func newRuleChain(rules []queryRule, hasFastRouting bool) *ruleChain {
	c := &ruleChain{samples: samplesFor(rules), hasFastRouting: hasFastRouting}
	c.matching = make([][]*queryRule, len(c.samples))
	for n := range c.samples {
		for i := range rules {
			if rules[i].matches(&c.samples[n]) {
				c.matching[n] = append(c.matching[n], &rules[i])
			}
		}
	}
	return c
}

// destinations returns where the statements of a user certainly go, once for each rule.
func (c *ruleChain) destinations(user string, defaultGroup int) (list []doctor.Destination) {
	for n, s := range c.samples {
		d, isCertain := c.follow(c.matching[n], user, defaultGroup)
		if !isCertain {
			continue
		}
		known := slices.IndexFunc(list, func(o doctor.Destination) bool { return o.Rule == d.Rule })
		switch {
		case known < 0 && (d.Rule != nil || !s.isSpecific):
			d.Verbs, d.IsSpecific = s.verb, s.isSpecific
			list = append(list, d)
		case known >= 0 && list[known].IsSpecific == s.isSpecific:
			list[known].Verbs |= s.verb
		}
	}
	return list
}

func (c *ruleChain) follow(matching []*queryRule, user string, defaultGroup int) (d doctor.Destination, isCertain bool) {
	d.Group = defaultGroup
	flag := 0
	for _, r := range matching {
		if isForUser := r.user == "" || r.user == user; r.flagIn != flag || !isForUser {
			continue
		}
		hasEffect := r.applies || r.flagOut != nil || r.destination != nil
		if r.intercepts || (r.isUncertain && hasEffect) {
			return d, false
		}
		if r.destination != nil {
			d.Group, d.Rule, d.NamesUser = *r.destination, &r.id, r.user != ""
		}
		if r.flagOut != nil {
			flag = *r.flagOut
		}
		if r.applies {
			return d, true
		}
	}
	return d, !c.hasFastRouting
}
