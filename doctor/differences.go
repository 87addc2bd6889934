package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// differenceKind is what differs between proxies.
type differenceKind int

const (
	missingUser differenceKind = iota
	otherPassword
	saltedPassword // the fingerprints differ, but the passwords may be equal
	otherSettings
	otherRule
)

// difference is one user or one rule that differs between the proxies of a group.
type difference struct {
	kind     differenceKind
	name     string   // of the user, or the ID of the rule
	clusters []string // those that it concerns; empty if it belongs to none
	// nodes lack the user or the rule, or else differ from most others.
	nodes    []string
	sentence string
	// isException is true if the nodes that lack something are not the majority.
	isException bool
}

// comparison compares the proxies of one group.
type comparison struct {
	proxies   []NodeSetup
	clusterOf map[int]string // by hostgroup
	found     []difference
}

// compareProxies returns the differences that nobody has declared. It leaves out proxies whose
// setup is unknown.
func compareProxies(proxies []NodeSetup, hostgroups map[string]topology.Hostgroups) (found []difference) {
	clusterOf, groups := map[int]string{}, map[string][]NodeSetup{}
	for name, hg := range hostgroups {
		clusterOf[hg.Writer], clusterOf[hg.Reader] = name, name
	}
	for _, p := range proxies {
		if p.Setup != nil {
			groups[p.Declared.Group] = append(groups[p.Declared.Group], p)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		c := comparison{proxies: groups[name], clusterOf: clusterOf}
		c.compareUsers()
		c.compareRules()
		found = append(found, c.found...)
	}
	return found
}

// MissingUsers are the sorted users that proxies lack although another one has them.
type MissingUsers struct {
	// Of has them by cluster and node.
	Of map[string]map[string][]string
	// Expected has, by node, those that at least half of the proxies have. A user on a minority of
	// the proxies may just be new.
	Expected map[string][]string
	// HasCompleteProxy is true if a proxy lacks no expected user, so that clients can move there.
	HasCompleteProxy bool
}

// FindMissingUsers leaves out the users that belong to no cluster.
func FindMissingUsers(proxies []NodeSetup, hostgroups map[string]topology.Hostgroups) MissingUsers {
	missing := MissingUsers{Of: map[string]map[string][]string{}, Expected: map[string][]string{}}
	for _, d := range compareProxies(proxies, hostgroups) {
		if d.kind != missingUser || len(d.clusters) == 0 {
			continue
		}
		for _, node := range d.nodes {
			missing.add(node, d)
		}
	}
	missing.HasCompleteProxy = slices.ContainsFunc(proxies, func(p NodeSetup) bool {
		return p.Setup != nil && missing.Expected[p.Node] == nil
	})
	return missing
}

func (m MissingUsers) add(node string, d difference) {
	for _, cluster := range d.clusters {
		if m.Of[cluster] == nil {
			m.Of[cluster] = map[string][]string{}
		}
		m.Of[cluster][node] = append(m.Of[cluster][node], d.name)
	}
	if d.isException {
		m.Expected[node] = append(m.Expected[node], d.name)
	}
}

// entry is a user or a rule in the setups that have it. Thousands of agents share few setups.
type entry[T any] struct {
	in       map[*Setup]*T
	clusters map[string]bool
}

func note[K comparable, T any](all map[K]*entry[T], key K, s *Setup, value *T, clusters []string) {
	if all[key] == nil {
		all[key] = &entry[T]{in: map[*Setup]*T{}, clusters: map[string]bool{}}
	}
	all[key].in[s] = value
	for _, name := range clusters {
		all[key].clusters[name] = true
	}
}

// setups returns each setup once.
func (c *comparison) setups() []*Setup {
	distinct := map[*Setup]bool{}
	for _, p := range c.proxies {
		distinct[p.Setup] = true
	}
	return slices.Collect(maps.Keys(distinct))
}

func (c *comparison) clustersAt(hostgroup *int) []string {
	if hostgroup == nil || c.clusterOf[*hostgroup] == "" {
		return nil
	}
	return []string{c.clusterOf[*hostgroup]}
}

// concerned returns the proxies that must have something for one of some clusters.
func (c *comparison) concerned(clusters []string, isLocal func(*Declared) bool) []NodeSetup {
	return xslices.Filter(c.proxies, func(p NodeSetup) bool {
		return !isLocal(&p.Declared) && (p.Serves == nil || len(clusters) == 0 || slices.ContainsFunc(clusters, p.Serves))
	})
}

func (c *comparison) compareUsers() {
	users := map[string]*entry[SetupUser]{}
	for _, s := range c.setups() {
		var byRules []string // for users whose default hostgroup belongs to no cluster
		for _, r := range s.Rules {
			byRules = append(byRules, c.clustersAt(r.Group)...)
		}
		byRules = slices.Compact(slices.Sorted(slices.Values(byRules)))
		for n := range s.Users {
			u := &s.Users[n]
			clusters := c.clustersAt(&u.Group)
			if clusters == nil {
				clusters = byRules
			}
			if !matchesAny(s.Declared.LocalUsers, u.Name) {
				note(users, u.Name, s, u, clusters)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		c.compareUser(name, users[name])
	}
}

func (c *comparison) compareUser(name string, e *entry[SetupUser]) {
	d := difference{name: name, clusters: slices.Sorted(maps.Keys(e.clusters))}
	proxies := c.concerned(d.clusters, func(x *Declared) bool { return matchesAny(x.LocalUsers, name) })
	having := c.compareExistence(d, missingUser, "user "+name, proxies, func(s *Setup) bool { return e.in[s] != nil })
	by := func(value func(*SetupUser) string) [][]string {
		return variants(having, func(s *Setup) string { return value(e.in[s]) })
	}
	plain := by(func(u *SetupUser) string { return phrase.When(!u.IsSalted, "%s", u.Password) })
	if all := by(func(u *SetupUser) string { return u.Password }); len(plain) > 1 {
		c.add(d, otherPassword, plain, "the password of user "+name+" differs")
	} else {
		c.add(d, saltedPassword, all, "the password of user "+name+" cannot be compared, because its salted hash differs")
	}
	c.add(d, otherSettings, by(func(u *SetupUser) string { return strconv.Itoa(u.Group) }),
		"the default_hostgroup of user "+name+" differs")
	c.add(d, otherSettings, by(func(u *SetupUser) string { return u.Options }),
		fmt.Sprintf("one of the columns %s of user %s differs", strings.Join(UserOptions, ", "), name))
	c.add(d, otherSettings, by(func(u *SetupUser) string { return u.Attributes }), "the attributes of user "+name+" differ")
}

func (c *comparison) compareRules() {
	rules, sequences := map[int]*entry[SetupRule]{}, map[string]bool{}
	for _, s := range c.setups() {
		var sequence strings.Builder
		for n := range s.Rules {
			if r := &s.Rules[n]; !slices.Contains(s.Declared.LocalRules, r.ID) {
				note(rules, r.ID, s, r, c.clustersAt(r.Group))
				sequence.WriteString(r.Sum + " ")
			}
		}
		sequences[sequence.String()] = true
	}
	if len(sequences) == 1 { // the same rules in the same order, perhaps with other IDs
		return
	}
	for _, id := range slices.Sorted(maps.Keys(rules)) {
		e, what := rules[id], fmt.Sprintf("query rule %d", id)
		d := difference{name: strconv.Itoa(id), clusters: slices.Sorted(maps.Keys(e.clusters))}
		proxies := c.concerned(d.clusters, func(x *Declared) bool { return slices.Contains(x.LocalRules, id) })
		having := c.compareExistence(d, otherRule, what, proxies, func(s *Setup) bool { return e.in[s] != nil })
		c.add(d, otherRule, variants(having, func(s *Setup) string { return e.in[s].Sum }), what+" differs")
	}
}

// compareExistence reports the proxies that lack something, and returns the others.
func (c *comparison) compareExistence(d difference, kind differenceKind, what string, proxies []NodeSetup,
	has func(*Setup) bool) (having []NodeSetup) {
	for _, p := range proxies {
		if has(p.Setup) {
			having = append(having, p)
		} else {
			d.nodes = append(d.nodes, p.Node)
		}
	}
	if len(having) > 0 && len(d.nodes) > 0 {
		// Whoever has the token of the agents can register many, so they cannot outvote the voters.
		d.isException = 2*len(having) >= len(proxies) && 2*countVoters(having) >= countVoters(proxies)
		d.kind, d.sentence = kind, fmt.Sprintf("%s is missing on %s, but exists on %s", what, someNodes(d.nodes),
			someNodes(xslices.Map(having, func(p NodeSetup) string { return p.Node })))
		c.found = append(c.found, d)
	}
	return having
}

func countVoters(proxies []NodeSetup) int {
	return len(xslices.Filter(proxies, func(p NodeSetup) bool { return !p.IsAgent }))
}

// variants groups the nodes by a value, the largest group first. An empty value is unknown.
func variants(proxies []NodeSetup, value func(*Setup) string) (groups [][]string) {
	index := map[string]int{"": -1}
	for _, p := range proxies {
		v := value(p.Setup)
		if _, isKnown := index[v]; !isKnown {
			index[v], groups = len(groups), append(groups, nil)
		}
		if n := index[v]; n >= 0 {
			groups[n] = append(groups[n], p.Node)
		}
	}
	slices.SortStableFunc(groups, func(a, b []string) int { return len(b) - len(a) })
	return groups
}

// add reports a difference if there are several variants. It cannot know which one is right.
func (c *comparison) add(d difference, kind differenceKind, groups [][]string, sentence string) {
	if len(groups) < 2 {
		return
	}
	d.kind, d.nodes = kind, slices.Concat(groups[1:]...)
	d.sentence = fmt.Sprintf("%s between %s on one side, and %s on the other", sentence, someNodes(groups[0]), someNodes(d.nodes))
	c.found = append(c.found, d)
}

func someNodes(nodes []string) string {
	const most = 5
	if len(nodes) <= most {
		return phrase.List(nodes)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(nodes[:most], ", "), len(nodes)-most)
}
