package orchestrator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// selector returns the tag in the query, or in the arguments from n, as name or name=value.
func (c *call) selector(n int) string {
	return cmp.Or(strings.TrimSpace(c.query.Get("tag")), strings.Join(c.args[min(n, len(c.args)):], "="))
}

func (c *call) set(i *Instance, r api.PropertiesRequest) error {
	r.Server, r.By = i.addr, by
	return c.withLeader(func() error { return api.SetProperties.Send(c.ctx, c.client, r, i.SuggestedClusterAlias) })
}

func (c *call) tags() (any, error) {
	_, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	if c.name == "tags" {
		return i.tagTexts(), nil
	}
	if value, ok := i.tags[c.selector(2)]; ok {
		return value, nil
	}
	return nil, fmt.Errorf("%s has no tag %.70s", i.addr, c.selector(2))
}

// tagged lists the instances that match all selectors. ~ or ! before a selector negates it.
func (c *call) tagged() (any, error) {
	clusters, err := c.loadAll()
	selectors := strings.Split(c.query.Get("tag"), ",")
	return keysOf(filter(clusters, func(i *Instance) bool {
		return !slices.ContainsFunc(selectors, func(text string) bool {
			text = strings.TrimSpace(text)
			selector := strings.TrimLeft(text, "~!")
			name, _, hasValue := strings.Cut(selector, "=")
			if selector == text {
				return !policy.HasTag(i.tags, selector)
			}
			return policy.HasTag(i.tags, selector) || (hasValue && !policy.HasTag(i.tags, name)) // ~a=1: another value
		})
	})), err
}

func (c *call) tag() (any, error) {
	_, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	name, value, _ := strings.Cut(c.selector(2), "=")
	return ok(i.Key, "Tagged %s", i.addr), c.set(i, api.PropertiesRequest{Tags: map[string]string{name: value}})
}

func (c *call) untag() (any, error) {
	selector, list := c.selector(0), []*Instance{nil}
	var err error
	if c.name == "untag" {
		selector = c.selector(2)
		_, list[0], err = c.subject()
	} else {
		var all []*cluster
		all, err = c.loadAll()
		list = filter(all, func(*Instance) bool { return true })
	}
	name, _, _ := strings.Cut(selector, "=")
	if err = cmp.Or(err, policy.ValidateTag(name, "")); err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, func(i *Instance) bool { return !policy.HasTag(i.tags, selector) })
	for _, i := range list {
		if err := c.set(i, api.PropertiesRequest{Untag: []string{name}}); err != nil {
			return nil, err
		}
	}
	return ok(keysOf(list), "Removed the tag from %s", phrase.Count(len(list), "instance")), nil
}

// poolTag and the name of a pool are the tag of its instances.
const poolTag = "pool/"

func (c *call) submitPool() (any, error) {
	tag := poolTag + c.arg(0)
	all, err := c.loadAll()
	if err = cmp.Or(err, policy.ValidateTag(tag, "")); err != nil {
		return nil, err
	}
	isMember := map[topology.Addr]bool{}
	for text := range strings.FieldsFuncSeq(c.query.Get("instances"), func(r rune) bool { return r == ',' || r <= ' ' }) {
		if !strings.Contains(text, ":") {
			text += ":3306"
		}
		if err := topology.CheckAddrLength(text); err != nil {
			return nil, err
		}
		_, i, err := c.locate(topology.Addr(text))
		if err != nil {
			return nil, err
		}
		isMember[i.addr] = true
	}
	for _, i := range filter(all, func(i *Instance) bool { return policy.HasTag(i.tags, tag) != isMember[i.addr] }) {
		r := api.PropertiesRequest{Untag: []string{tag}}
		if isMember[i.addr] {
			r = api.PropertiesRequest{Tags: map[string]string{tag: ""}}
		}
		if err := c.set(i, r); err != nil {
			return nil, err
		}
	}
	return ok(c.arg(0), "The pool has %d instances", len(isMember)), nil
}

// pool lists the reachable instances of one pool, or of all.
func (c *call) pool() (any, error) {
	cl, err := c.hinted(1)
	if err != nil {
		return nil, err
	}
	return ok(filter([]*cluster{cl}, func(i *Instance) bool {
		return i.IsLastCheckValid && slices.ContainsFunc(i.tagTexts(), func(tag string) bool {
			return tag == poolTag+c.arg(1)+"=" || (c.arg(1) == "" && strings.HasPrefix(tag, poolTag))
		})
	}), "Pool instances of %s", cl.name), nil
}

func (c *call) registerCandidate() (any, error) {
	_, i, err := c.subject()
	if err == nil && c.arg(2) == "" {
		err = errors.New("register-candidate requires a promotion rule")
	}
	if err != nil {
		return nil, err
	}
	return ok(i.Key, "Registered %s for an hour", i.addr),
		c.set(i, api.PropertiesRequest{Promotion: policy.Promotion(c.arg(2)), For: topology.Duration(time.Hour)})
}

// A maintenance is a downtime whose reason has this prefix. It lasts 10 minutes.
const (
	maintenancePrefix = "maintenance: "
	defaultDowntime   = "10m"
)

func (c *call) beginDowntime() (any, error) {
	cl, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	r := api.DowntimeRequest{Server: i.addr, By: cmp.Or(c.arg(2), by), Reason: c.arg(3)}
	if c.name == "begin-maintenance" {
		if i.IsDowntimed && !isInMaintenance(i) { // its end would also end the downtime
			return nil, fmt.Errorf("%s is already in downtime until %s", i.addr, i.DowntimeEndTimestamp)
		}
		r.Reason = maintenancePrefix + r.Reason
	}
	r.For, err = parseDuration(cmp.Or(c.arg(4), defaultDowntime))
	if err != nil {
		return nil, err
	}
	return ok(i.Key, "Downtime begun: %s", i.addr), api.SetDowntime.Send(c.ctx, c.client, r, cl.name)
}

// parseDuration reads one number with the unit s, m, h, d or w.
func parseDuration(text string) (topology.Duration, error) {
	const day, longest = 24 * time.Hour, 100 * 365 * 24 * time.Hour
	unit := map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': day,
		'w': 7 * day}[text[len(text)-1]]
	n, err := strconv.ParseInt(text[:len(text)-1], 10, 64)
	if err != nil || unit == 0 || n <= 0 || n > int64(longest/unit) {
		return 0, fmt.Errorf("invalid duration %.20s; expected a positive integer followed by s, m, h, d or w "+
			"(at most %d days)", text, longest/day)
	}
	return topology.Duration(time.Duration(n) * unit), nil
}

func (c *call) endDowntime() (any, error) {
	cl, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	if i.IsDowntimed && (c.name == "end-downtime" || isInMaintenance(i)) {
		err = api.SetDowntime.Send(c.ctx, c.client, api.DowntimeRequest{Server: i.addr, By: by}, cl.name)
	}
	return ok(i.Key, "Downtime ended: %s", i.addr), err
}

func isInMaintenance(i *Instance) bool { return strings.HasPrefix(i.DowntimeReason, maintenancePrefix) }

func (c *call) maintenance() (any, error) {
	if c.name == "in-maintenance" {
		_, i, err := c.subject()
		if err != nil {
			return nil, err
		}
		return ok(i.Key, "%t", isInMaintenance(i)), nil
	}
	all, err := c.loadAll()
	list := []map[string]any{}
	for _, i := range filter(all, isInMaintenance) {
		list = append(list, map[string]any{"Key": i.Key, "IsActive": true, "Owner": i.DowntimeOwner,
			"Reason": strings.TrimPrefix(i.DowntimeReason, maintenancePrefix)})
	}
	return list, err
}
