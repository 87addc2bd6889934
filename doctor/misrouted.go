package doctor

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// misrouting describes statements of a user that go to a wrong hostgroup.
type misrouting struct{ cluster, sentence, advice string }

// misrouted reports writes that go to readers, and statements that go to no server or to another
// cluster than that of their user.
func misrouted(f *Facts, found *hits) {
	var list []misrouting
	nodes, owners := map[misrouting][]string{}, map[int]string{}
	for name, hg := range f.Hostgroups {
		if hg.Writer != hg.Reader { // it has proxies
			owners[hg.Writer], owners[hg.Reader] = name, name
		}
	}
	for _, p := range f.Setups {
		if p.Setup == nil {
			continue
		}
		for _, u := range p.Users {
			for _, x := range (userRoutes{f, owners, p, u}).problems() {
				if nodes[x] == nil {
					list = append(list, x)
				}
				nodes[x] = append(nodes[x], p.Node)
			}
		}
	}
	for _, x := range list[:min(len(list), maxSetupFindings)] {
		found.at(x.cluster, proxiesOf(nodes[x]))(diagnostics.Warning, x.advice, "%s%s", x.sentence,
			phrase.When(len(nodes[x]) > 1, " (on %s)", someNodes(nodes[x])))
	}
}

// userRoutes judges the destinations of one user on one proxy.
type userRoutes struct {
	*Facts
	owners map[int]string // the cluster of each hostgroup
	proxy  NodeSetup
	user   SetupUser
}

func (r userRoutes) problems() (list []misrouting) {
	home := r.home()
	for _, d := range r.user.Destinations {
		if d.Rule == nil && !r.proxy.IsAgent { // see proxy_users
			continue
		}
		if matchesAny(r.proxy.Declared.ReadOnlyUsers, r.user.Name) {
			d.Verbs &= Reads
		}
		if x := r.judge(d, home); x != nil && (x.cluster == "" || r.has(x.cluster)) {
			list = append(list, *x)
		}
	}
	return list
}

// home returns the cluster of the user's default hostgroup, unless rules for this user send all its
// statements to one other cluster.
func (r userRoutes) home() string {
	all := r.user.Destinations
	isElsewhere := func(d Destination) bool { return !d.NamesUser || r.owners[d.Group] != r.owners[all[0].Group] }
	if len(all) == 0 || slices.ContainsFunc(all, isElsewhere) {
		return r.owners[r.user.Group]
	}
	return r.owners[all[0].Group]
}

// judge returns nil for a correct destination. A rule for one table may choose any cluster.
func (r userRoutes) judge(d Destination, home string) *misrouting {
	const onlyReads = " If this user never writes, list it in proxysql.compare.read_only_users."
	owner, name, writes := r.owners[d.Group], r.user.Name, d.Verbs&^Reads
	isIntended := d.IsSpecific || (d.Rule != nil && slices.Contains(r.proxy.Declared.LocalRules, *d.Rule))
	isForeign := owner != "" && home != "" && owner != home
	switch {
	case d.Verbs == 0:
		return nil
	case isForeign && !isIntended:
		own := r.Hostgroups[home]
		return &misrouting{home,
			fmt.Sprintf("user %s belongs to cluster %s, but %s of cluster %s", name, home, d.describe(d.Verbs), owner),
			fmt.Sprintf("Set `username` in that rule to a user of %s. Give %s its own rules, with hostgroup %d for writes and "+
				"%d for reads. If the rule is intended, list it in proxysql.compare.local_rules.", owner, name, own.Writer, own.Reader)}
	case owner != "" && writes != 0 && d.Group == r.Hostgroups[owner].Reader:
		return &misrouting{owner,
			fmt.Sprintf("the writes of user %s cannot reach the primary: %s, which has the readers", name, d.describe(writes)),
			"Send only reads there, for example with match_digest = '^SELECT'." + onlyReads}
	case owner == "" && d.IsEmpty:
		return &misrouting{"",
			fmt.Sprintf("statements of user %s cannot reach a server: %s, which has no servers", name, d.describe(d.Verbs)),
			"Send them to a hostgroup of their cluster." + phrase.When(writes == d.Verbs, onlyReads)}
	}
	return nil
}

func (d Destination) describe(verbs VerbSet) string {
	by := "its default_hostgroup"
	if d.Rule != nil {
		by = fmt.Sprintf("query rule %d", *d.Rule)
	}
	return fmt.Sprintf("%s sends %s%s statements to hostgroup %d", by, phrase.When(d.IsSpecific, "some "), verbs, d.Group)
}
