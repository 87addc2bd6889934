package policy

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Cluster is the configuration of one replication cluster, with all defaults. The fleet stores it.
// It contains no secrets and no commands, only their names.
type Cluster struct {
	Seeds []topology.Addr `yaml:"seeds" json:"seeds"`
	// Hostgroups are missing if clients use no ProxySQL.
	Hostgroups topology.Hostgroups `yaml:"hostgroups,omitempty" json:"hostgroups"`
	// Account names an entry of mysql.accounts in each node's file. Empty: the accounts of mysql.
	Account string `yaml:"account,omitempty" json:"account,omitempty"`
	// Upstream is missing unless the cluster replicates from outside, or has a standby.
	Upstream Upstream `yaml:"upstream,omitempty" json:"upstream,omitzero"`
	// Mode applies until the cluster is first discovered. Then `manage` and `release` change it.
	Mode   Mode   `yaml:"mode" json:"mode"`
	Policy Policy `yaml:"policy" json:"policy"`
}

// UsesProxy reports whether the cluster has hostgroups in ProxySQL.
func (c Cluster) UsesProxy() bool { return c.Hostgroups != topology.Hostgroups{} }

// Mode specifies what Remora does with a new cluster.
type Mode string

// The modes.
const (
	Manage  Mode = "manage"  // manage it as soon as it passes the checks of `remora cluster manage`
	Observe Mode = "observe" // monitor it and change nothing, until `remora cluster manage`
)

// commands visits the name of each command in a policy. It first copies the lists of hooks.
func (p *Policy) commands(visit func(key string, command *string)) {
	if p.Clone.Command != "" {
		visit("clone.command", &p.Clone.Command)
	}
	for i, list := range p.Hooks.lists() {
		*list = slices.Clone(*list)
		for n := range *list {
			visit(fmt.Sprintf("hooks.%s[%d].command", HookPoints[i], n), &(*list)[n].Command)
		}
	}
}

// WithCommands returns a copy of the policy in which each name of a command is replaced by the
// result of `line`. `key` is the path of the name in the policy.
func (p Policy) WithCommands(line func(key, name string) string) Policy {
	p.commands(func(key string, command *string) { *command = line(key, *command) })
	return p
}

// Difference is one setting of a cluster that differs between two configurations.
type Difference struct {
	Cluster string `json:"cluster"`
	// Action is "add" or "remove" for a whole cluster, otherwise "change".
	Action Action `json:"action"`
	// Key is the name of the setting, such as policy.lag.max.
	Key string `json:"key,omitempty"`
	// From and To are the values as JSON, except that texts have no quotes.
	From string `json:"from,omitempty"`
	// To is the new value.
	To string `json:"to,omitempty"`
}

// Action is the kind of a [Difference].
type Action string

// The actions.
const (
	Add    Action = "add"
	Change Action = "change"
	Remove Action = "remove"
)

// Compare returns what must change so that `from` equals `to`, sorted by cluster. It ignores the
// mode of a cluster that both contain.
func Compare(from, to map[string]Cluster) []Difference {
	list := []Difference{}
	names := slices.AppendSeq(slices.Collect(maps.Keys(from)), maps.Keys(to))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		old, had := from[name]
		next, has := to[name]
		next.Mode = old.Mode
		switch {
		case !had:
			list = append(list, Difference{Cluster: name, Action: Add})
		case !has:
			list = append(list, Difference{Cluster: name, Action: Remove})
		default:
			compareValues("", reflect.ValueOf(old), reflect.ValueOf(next), func(key, from, to string) {
				list = append(list, Difference{Cluster: name, Action: Change, Key: key, From: from, To: to})
			})
		}
	}
	return list
}

func compareValues(key string, a, b reflect.Value, differ func(key, from, to string)) {
	switch {
	case a.Kind() == reflect.Struct:
		for field, value := range a.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			compareValues(strings.TrimPrefix(key+"."+name, "."), value, b.FieldByIndex(field.Index), differ)
		}
	case a.Kind() == reflect.Slice && a.Len()+b.Len() == 0:
		return
	case !reflect.DeepEqual(a.Interface(), b.Interface()):
		differ(key, valueText(a), valueText(b))
	}
}

func valueText(v reflect.Value) string {
	raw, _ := json.Marshal(v.Interface()) // all settings can be encoded
	var text string
	switch {
	case v.Kind() == reflect.Slice && v.Len() == 0:
		return "[]"
	case json.Unmarshal(raw, &text) == nil && text != "":
		return text
	}
	return string(raw)
}
