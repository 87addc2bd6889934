package explore

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/test/lab"
)

// kind is a set of kinds of components.
type kind int

const (
	server kind = 1 << iota
	sidecar
	proxy
)

func (k kind) String() string {
	var names []string
	for i, name := range []string{"server", "sidecar", "proxy"} {
		if k&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

// component is a process that a step can name.
type component struct {
	*lab.Process
	kind  kind
	index int // among the components of its kind; a sidecar and its proxy have the same
	host  *lab.Host
	disk  *lab.Disk   // nil without a disk of its own
	db    *lab.Server // only for a server
}

// roles are the numbers of the components that have a role now; -1 for none.
type roles struct{ primary, oldPrimary, leader int }

var numberedTarget = regexp.MustCompile(`^(db|replica|sidecar|proxy)(\d)$`)

// selectTargets returns the kind and the numbers of the components that a name means. The kind is 0
// if the environment has no such component.
func selectTargets(name string, env Environment, now roles) (kind, []int) {
	except := func(count, excluded int) (list []int) {
		for i := range count {
			if i != excluded {
				list = append(list, i)
			}
		}
		return list
	}
	servers, nodes := except(env.servers(), -1), except(env.nodes(), -1)
	replicas, followers := except(env.servers(), now.primary), except(env.nodes(), now.leader)
	type group struct {
		kind    kind
		members []int
	}
	groups := map[string]group{
		"servers": {server, servers}, "primary": {server, []int{now.primary}}, "replicas": {server, replicas},
		"old-primary": {server, slices.DeleteFunc([]int{now.oldPrimary}, func(i int) bool { return i < 0 })},
		"sidecars":    {sidecar, nodes}, "leader": {sidecar, []int{now.leader}}, "proxies": {proxy, nodes},
	}
	if len(followers) > 0 {
		groups["followers"], groups["follower"] = group{sidecar, followers}, group{sidecar, followers[:1]}
	}
	m := numberedTarget.FindStringSubmatch(name)
	if m == nil {
		return groups[name].kind, groups[name].members
	}
	g := groups[map[string]string{"db": "servers", "replica": "replicas", "sidecar": "sidecars",
		"proxy": "proxies"}[m[1]]]
	n, _ := strconv.Atoi(m[2])
	if m[1] != "db" { // only servers are numbered from 0
		n--
	}
	if n < 0 || n >= len(g.members) {
		return 0, nil
	}
	return g.kind, g.members[n : n+1]
}
