package policy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Queries are SELECT statements that read properties from each server. Each returns one value, or
// no row. The rules in `servers` have priority.
type Queries struct {
	DataCenter string `yaml:"data_center" json:"data_center,omitempty"`
	Region     string `yaml:"region" json:"region,omitempty"`
	Promotion  string `yaml:"promotion" json:"promotion,omitempty"`
	Alias      string `yaml:"alias" json:"alias,omitempty"`
}

// Statements returns all SQL that the policy makes Remora run, by its key.
func (p *Policy) Statements() map[string]string {
	return map[string]string{"heartbeat.lag_query": p.Heartbeat.LagQuery, "queries.data_center": p.Queries.DataCenter,
		"queries.region": p.Queries.Region, "queries.promotion": p.Queries.Promotion, "queries.alias": p.Queries.Alias}
}

// Queried are the last results of the [Queries] on one server.
type Queried struct {
	// DataCenter is the result of queries.data_center.
	DataCenter string `json:"data_center,omitempty"`
	// Region is the result of queries.region.
	Region string `json:"region,omitempty"`
	// Promotion is the result of queries.promotion.
	Promotion Promotion `json:"promotion,omitempty"`
	// Alias is the result of queries.alias.
	Alias string `json:"alias,omitempty"`
}

// Properties are what the fleet stores about a server, in addition to the policy.
type Properties struct {
	Server topology.Addr `json:"server"`
	// Tags are set by operators. A value may be empty.
	Tags map[string]string `json:"tags,omitempty"`
	// Promotion is a rule that an operator has registered. It is valid until PromotionUntil.
	Promotion Promotion `json:"promotion,omitempty"`
	// PromotionUntil is when the temporary promotion rule expires.
	PromotionUntil time.Time `json:"promotion_until,omitzero"`
	Queried        Queried   `json:"queried,omitzero"`
}

// Promotions are all promotion rules, best first.
var Promotions = []Promotion{Must, Prefer, Neutral, PreferNot, MustNot}

// MaxTags limits the tags of one server.
const MaxTags = 50

var (
	tagName  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_./:-]{0,62}$`)
	propText = regexp.MustCompile(`^[^\pC,]*$`) // with a limit of the length it would need 5 MB
)

// ValidateTag returns an error if the name or the value of a tag is invalid.
func ValidateTag(name, value string) error {
	if !tagName.MatchString(name) {
		return fmt.Errorf("invalid tag name %.70q; a name must start with a letter or digit, and can have up to 63 "+
			"characters (letters, digits and _ . / : -)", name)
	}
	if utf8.RuneCountInString(value) > 128 || !propText.MatchString(value) {
		return fmt.Errorf("invalid tag value %.70q; use up to 128 printable characters and no commas", value)
	}
	return nil
}

// HasTag reports whether tags match a selector: `name` or `name=value`.
func HasTag(tags map[string]string, selector string) bool {
	name, value, needsValue := strings.Cut(selector, "=")
	have, ok := tags[name]
	return ok && (!needsValue || have == value)
}

// WithProperties returns a policy in which [Policy.Server] includes the stored properties. From the
// lowest priority to the highest, these are: the results of queries, the rules in their order, and
// registered promotion rules. A registered rule never overrides must_not of the policy.
func (p Policy) WithProperties(list []Properties, now time.Time) Policy {
	if len(list) == 0 {
		return p
	}
	var queried, rules, registered []ServerRule
	for _, r := range p.Servers {
		if r.Tag == "" {
			rules = append(rules, r)
			continue
		}
		for _, x := range list {
			own := r
			own.Tag = ""
			if HasTag(x.Tags, r.Tag) && (r.Match == "" || own.Matches(x.Server)) {
				own.Match = exactly(x.Server)
				rules = append(rules, own)
			}
		}
	}
	p.Servers = rules
	for _, x := range list {
		if q := x.Queried; q != (Queried{}) {
			queried = append(queried, ServerRule{Match: exactly(x.Server), Promotion: q.Promotion,
				DataCenter: q.DataCenter, Region: q.Region, Alias: q.Alias})
		}
		if x.PromotionUntil.After(now) && p.Server(x.Server).Promotion != MustNot {
			registered = append(registered, ServerRule{Match: exactly(x.Server), Promotion: x.Promotion})
		}
	}
	p.Servers = slices.Concat(queried, rules, registered)
	return p
}

// exactly returns a pattern that matches only one address. IPv6 addresses contain brackets.
func exactly(a topology.Addr) string { return strings.ReplaceAll(string(a), "[", `\[`) }
