package ledger

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// SetProperties changes the properties of a server. Missing fields stay as they are.
type SetProperties struct {
	Cluster string            `json:"cluster"`
	Server  topology.Addr     `json:"server"`
	Tags    map[string]string `json:"tags,omitempty"`
	Untag   []string          `json:"untag,omitempty"`
	// Promotion is valid until PromotionUntil. If that is not in the future, the rule is removed.
	Promotion      policy.Promotion `json:"promotion,omitempty"`
	PromotionUntil time.Time        `json:"promotion_until,omitzero"`
	Queried        *policy.Queried  `json:"queried,omitempty"`
}

// PropertiesOf returns the stored properties of a server.
func (c Cluster) PropertiesOf(a topology.Addr) policy.Properties {
	if n := slices.IndexFunc(c.Properties, func(p policy.Properties) bool { return p.Server == a }); n >= 0 {
		return c.Properties[n]
	}
	return policy.Properties{Server: a}
}

// PolicyOf returns the policy of a cluster with the properties of its servers.
func (s *State) PolicyOf(cluster string, now time.Time) policy.Policy {
	return s.Spec(cluster).Policy.WithProperties(s.Clusters[cluster].Properties, now)
}

func (x *SetProperties) cluster() string { return x.Cluster }

func (x *SetProperties) change(s *State, c *Cluster, e entry) Result {
	if !c.knows(x.Server) {
		return c.refuseUnknown(x.Server)
	}
	p := c.PropertiesOf(x.Server)
	words := x.changeTags(&p)
	if len(p.Tags) > policy.MaxTags {
		return refuse(RuleCommand, "a server can have at most %d tags", policy.MaxTags)
	}
	if wasValid := p.PromotionUntil.After(e.at); x.Promotion != "" {
		if !x.PromotionUntil.After(e.at) {
			p.Promotion, p.PromotionUntil = "", (time.Time{})
			if wasValid {
				words = append(words, "removed the promotion rule")
			}
		} else {
			if !wasValid || p.Promotion != x.Promotion { // cron jobs renew a rule every minute
				words = append(words, "registered the promotion rule "+string(x.Promotion)+" until "+formatTime(x.PromotionUntil))
			}
			p.Promotion, p.PromotionUntil = x.Promotion, x.PromotionUntil
		}
	}
	if x.Queried != nil {
		p.Queried = *x.Queried
	}
	c.Properties = withoutProperties(c.Properties, x.Server)
	if !reflect.DeepEqual(p, policy.Properties{Server: x.Server}) {
		c.Properties = append(c.Properties, p)
		slices.SortFunc(c.Properties, func(a, b policy.Properties) int { return compareAddr(a.Server, b.Server) })
	}
	if len(words) > 0 {
		s.note(e, changed(event.ServerChanged, c.Name, x.Server, "", "Changed %s: %s.", x.Server,
			strings.Join(words, "; ")))
	}
	return Result{}
}

// changeTags replaces the tags, and says what has changed.
func (x *SetProperties) changeTags(p *policy.Properties) (words []string) {
	tags := map[string]string{}
	maps.Copy(tags, p.Tags)
	for _, name := range x.Untag {
		if _, ok := tags[name]; ok {
			delete(tags, name)
			words = append(words, "removed the tag "+name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(x.Tags)) {
		if old, ok := tags[name]; !ok || old != x.Tags[name] {
			tags[name] = x.Tags[name]
			words = append(words, "set the tag "+strings.TrimSuffix(name+"="+x.Tags[name], "="))
		}
	}
	p.Tags = tags
	if len(tags) == 0 {
		p.Tags = nil
	}
	return words
}

func withoutProperties(list []policy.Properties, a topology.Addr) []policy.Properties {
	return filtered(list, func(p policy.Properties) bool { return p.Server == a })
}
