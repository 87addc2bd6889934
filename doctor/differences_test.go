package doctor

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

var twoClusters = map[string]topology.Hostgroups{"main": {Writer: 10, Reader: 20}, "shop": {Writer: 30, Reader: 40}}

func usualSetup() *Setup {
	return &Setup{
		Users: []SetupUser{{Name: "app", Group: 10, Password: "p", Attributes: "a", Options: "o"},
			{Name: "cart", Group: 30, Password: "p", Attributes: "a", Options: "o"}},
		Rules: []SetupRule{{ID: 1, Group: new(20), Sum: "r"}, {ID: 2, Group: new(40), Sum: "s"}},
	}
}

// onThird gives the fleet three equal proxies, and changes the last one.
func onThird(change func(*NodeSetup)) func(*Facts) {
	return func(f *Facts) {
		f.Hostgroups = twoClusters
		f.Setups = []NodeSetup{{Node: "n1", Setup: usualSetup()}, {Node: "n2", Setup: usualSetup()},
			{Node: "web", IsAgent: true, Setup: usualSetup()}}
		change(&f.Setups[2])
	}
}

const insert = Reads << 1

// sends sets the destinations of the user app.
func sends(to ...Destination) func(*NodeSetup) {
	return func(p *NodeSetup) { p.Users[0].Destinations = to }
}

var setupSicknesses = []sick{
	{"proxy_users_differ", diagnostics.Warning, "web's proxy", "user app is missing on web, but exists on n1 and n2", "",
		onThird(func(p *NodeSetup) { p.Users = p.Users[1:] })},
	{"proxy_users_differ", diagnostics.Warning, "web's proxy", "the password of user app differs", "",
		onThird(func(p *NodeSetup) { p.Users[0].Password = "q" })},
	{"proxy_users_differ", diagnostics.Hint, "web's proxy", "cannot be compared", "",
		onThird(func(p *NodeSetup) { p.Users[0].Password, p.Users[0].IsSalted = "q", true })},
	{"proxy_rules_differ", diagnostics.Warning, "web's proxy", "query rule 2 differs", "",
		onThird(func(p *NodeSetup) { p.Rules[1].Sum = "t" })},
	{"proxy_not_compared", diagnostics.Hint, "web's proxy", "were not compared: gone", "",
		onThird(func(p *NodeSetup) { p.Setup, p.Error = nil, "gone" })},
	{"proxy_not_compared", diagnostics.Hint, "web's proxy", "the passwords were not compared", "",
		onThird(func(p *NodeSetup) { p.Users[0].Password = "" })},
	{"proxy_writes", diagnostics.Warning, "web's proxy", "query rule 1 sends INSERT statements to hostgroup 20", "",
		onThird(sends(Destination{Verbs: Reads | insert, Group: 20, Rule: new(1)}))},
	{"proxy_writes", diagnostics.Warning, "web's proxy", "sends some INSERT statements to hostgroup 20", "",
		onThird(sends(Destination{Verbs: insert, Group: 20, Rule: new(1), IsSpecific: true}))},
	{"proxy_writes", diagnostics.Warning, "web's proxy", "hostgroup 7, which has no servers", "",
		onThird(sends(Destination{Verbs: insert, Group: 7, IsEmpty: true}))},
	{"proxy_writes", diagnostics.Warning, "web's proxy", "sends SELECT statements to hostgroup 40 of cluster shop", "",
		onThird(sends(Destination{Verbs: Reads, Group: 40, Rule: new(2), NamesUser: true}, Destination{Verbs: insert, Group: 10}))},
	{"proxy_writes", diagnostics.Warning, "web's proxy", "SELECT and INSERT statements to hostgroup 30 of cluster shop", "",
		onThird(sends(Destination{Verbs: Reads | insert, Group: 30, Rule: new(2)}))},
	{"reader_weights", diagnostics.Warning, "b:3306", "has the reader weight 1 on n1", "", func(f *Facts) {
		f.Clusters[0].LowWeights = []model.LowWeight{{Server: "b:3306", Weight: 1,
			Other: "c:3306", OtherWeight: 9, Nodes: []string{"n1"}}}
	}},
}

func TestIntendedDifferencesAreNoFindings(t *testing.T) {
	for name, change := range map[string]func(*NodeSetup){
		"none":          func(*NodeSetup) {},
		"another group": func(p *NodeSetup) { p.Setup = &Setup{Declared: Declared{Group: "billing"}} },
		"another cluster": func(p *NodeSetup) {
			p.Users, p.Rules, p.Serves = p.Users[:1], p.Rules[:1], func(c string) bool { return c == "main" }
		},
		"other IDs": func(p *NodeSetup) { p.Rules[0].ID, p.Rules[1].ID = 100, 200 },
		"local ones": func(p *NodeSetup) {
			p.Users[0].Name, p.Rules[0].ID = "appendix", 0
			p.Rules[0].Sum, p.Declared = "t", Declared{LocalUsers: []string{"app*"}, LocalRules: []int{0, 1}}
		},
		"a user that only reads": func(p *NodeSetup) {
			sends(Destination{Verbs: Reads | insert, Group: 20, Rule: new(1)})(p)
			p.Declared.ReadOnlyUsers = []string{"app"}
		},
		"a split of reads":             sends(Destination{Verbs: Reads, Group: 20, Rule: new(1)}, Destination{Verbs: insert, Group: 10}),
		"a table in another cluster":   sends(Destination{Verbs: insert, Group: 30, Rule: new(2), IsSpecific: true}),
		"own rules to another cluster": sends(Destination{Verbs: Reads | insert, Group: 30, Rule: new(2), NamesUser: true}),
		"a declared rule": func(p *NodeSetup) {
			sends(Destination{Verbs: Reads, Group: 40, Rule: new(2)})(p)
			p.Declared.LocalRules = []int{2}
		},
	} {
		f := well()
		onThird(change)(f)
		if r := Examine(f); len(r.Findings) > 0 {
			t.Errorf("%s: %+v", name, r.Findings)
		}
	}
}

// The check is independent of the comparison: proxies differ exactly if their setups are not equal.
func TestEachDifferenceIsFound(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var proxies []NodeSetup
		for n := range 2 + random.IntN(3) {
			s := usualSetup()
			i := random.IntN(2)
			if changes := []func(){
				func() { s.Users = slices.Delete(s.Users, i, i+1) }, func() { s.Rules = slices.Delete(s.Rules, i, i+1) },
				func() { s.Users[i].Password = "q" }, func() { s.Users[i].Options = "q" }, func() { s.Users[i].Attributes = "q" },
				func() { s.Users[i].Group++ }, func() { s.Rules[i].Sum = "q" },
				func() { s.Rules[0].Sum, s.Rules[1].Sum = s.Rules[1].Sum, s.Rules[0].Sum },
			}; random.IntN(2) == 0 {
				changes[random.IntN(len(changes))]()
			}
			proxies = append(proxies, NodeSetup{Node: fmt.Sprint("n", n), Setup: s})
		}
		differ := slices.ContainsFunc(proxies, func(p NodeSetup) bool { return !reflect.DeepEqual(p.Setup, proxies[0].Setup) })
		if found := compareProxies(proxies, twoClusters); (len(found) > 0) != differ {
			t.Fatalf("seed %d: they differ: %t, but found %+v", seed, differ, found)
		}
		hasApp := func(p NodeSetup) bool { return p.Users[0].Name == "app" }
		for _, p := range proxies {
			isReported := slices.Contains(FindMissingUsers(proxies, twoClusters).Of["main"][p.Node], "app")
			if isReported != (!hasApp(p) && slices.ContainsFunc(proxies, hasApp)) {
				t.Fatalf("seed %d: app is reported as missing on %s: %t", seed, p.Node, isReported)
			}
			lacking := len(slices.DeleteFunc(slices.Clone(proxies), hasApp))
			isExpected := slices.Contains(FindMissingUsers(proxies, twoClusters).Expected[p.Node], "app")
			if isExpected != (isReported && lacking <= len(proxies)/2) {
				t.Fatalf("seed %d: %d of %d proxies lack app, and %s must have it: %t", seed, lacking, len(proxies), p.Node, isExpected)
			}
		}
	}
}

func TestAgentsCannotMakeAVoterAnException(t *testing.T) {
	invented := &Setup{Users: []SetupUser{{Name: "app", Group: twoClusters["main"].Writer}}}
	proxies := []NodeSetup{{Node: "voter", Setup: &Setup{}},
		{Node: "x", IsAgent: true, Setup: invented}, {Node: "y", IsAgent: true, Setup: invented}}
	if missing := FindMissingUsers(proxies, twoClusters); len(missing.Of["main"]) != 1 || len(missing.Expected) > 0 {
		t.Errorf("%+v", missing)
	}
}
