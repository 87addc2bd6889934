package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/topology"
)

// Severity says how serious a finding is.
type Severity string

// The severities, the worst first.
const (
	Error   Severity = "error"   // a failover would fail, or lose acknowledged transactions
	Warning Severity = "warning" // a failover would be slower, or need an operator
	Unknown Severity = "unknown" // the check failed
	Hint    Severity = "advice"  // a possible improvement
)

var order = []Severity{Error, Warning, Unknown, Hint}

// Finding is what a check found in one place.
type Finding struct {
	Check    string   `json:"check"`
	Severity Severity `json:"severity"`
	Cluster  string   `json:"cluster,omitempty"` // empty: it concerns the whole fleet
	Where    string   `json:"where"`             // a server, or "NODE", "NODE's proxy", "NODE's consul east"
	Sentence string   `json:"sentence"`          // the problem
	Why      string   `json:"why"`               // why the problem matters
	Advice   Advice   `json:"advice,omitzero"`   // what an operator should do
	// Fix is what --fix would do; nil: only an operator can correct it.
	Fix *Fix `json:"fix,omitempty"`
}

// Report is the result of all checks.
type Report struct {
	Node     string   `json:"node"` // the sidecar that collected the facts
	Clusters []string `json:"clusters"`
	Servers  int      `json:"servers"` // number of examined servers
	Sidecars int      `json:"sidecars"`
	Checks   int      `json:"checks"` // number of checks in the catalogue
	// Ready says that each cluster has a replica that could be promoted now, as far as the leader
	// knows.
	Ready bool `json:"ready"`
	// Paused are the clusters in which Remora starts no failover, because somebody paused them.
	Paused   []string  `json:"paused,omitempty"`
	Findings []Finding `json:"findings"`
}

// Worst returns the highest severity of the findings; empty if there are none.
func (r Report) Worst() Severity {
	for _, s := range order {
		if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity == s }) {
			return s
		}
	}
	return ""
}

// Fixes returns everything that --fix can correct.
func (r Report) Fixes() []Fix {
	var list []Fix
	for _, f := range r.Findings {
		if f.Fix != nil {
			list = append(list, *f.Fix)
		}
	}
	return list
}

// Check is a row of the catalogue.
type Check struct {
	Name    string
	Area    string // what it checks, such as "ProxySQL"; set by [Catalogue]
	Meaning string // what it finds
	Why     string // why that matters, unless a finding has another reason
	Action  string // what an operator has to do; the advice of a finding has the details
	Fixable bool   // --fix can correct it, or a part of it
	look    func(*Facts) []hit
}

// hit is one place where a check found something.
type hit struct {
	severity Severity
	cluster  string
	where    string
	sentence string
	why      string // replaces the reason of the check
	advice   Advice
	fix      *Fix
}

// Catalogue lists every check.
func Catalogue() (list []Check) {
	for _, area := range []struct {
		name   string
		checks []Check
	}{
		{"Database servers", serverChecks}, {"Replication", replicationChecks}, {"Accounts", accountChecks},
		{"ProxySQL", proxyChecks}, {"Sidecars", nodeChecks}, {"Consul", storeChecks},
	} {
		for _, c := range area.checks {
			c.Area = area.name
			list = append(list, c)
		}
	}
	return list
}

// Examine runs all checks. The most severe findings come first. The same facts always give the same
// report.
func Examine(f *Facts) Report {
	r := Report{Node: f.Node, Clusters: []string{}, Sidecars: len(f.Members), Findings: []Finding{},
		Ready: len(f.Clusters) > 0}
	for _, c := range f.Clusters {
		r.Ready = r.Ready && c.Promotable
		r.Clusters = append(r.Clusters, c.Name)
		r.Servers += len(c.Servers)
		if c.Paused != nil {
			r.Paused = append(r.Paused, c.Name)
		}
	}
	checks := Catalogue()
	r.Checks = len(checks)
	for _, c := range checks {
		for _, h := range c.look(f) {
			r.Findings = append(r.Findings, Finding{
				Check: c.Name, Severity: h.severity, Cluster: h.cluster, Where: h.where, Sentence: h.sentence,
				Why: cmp.Or(h.why, c.Why), Advice: h.advice, Fix: f.allowed(h),
			})
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Compare(slices.Index(order, a.Severity), slices.Index(order, b.Severity))
	})
	return r
}

// allowed returns the fix of a hit if --fix may apply it, or nil.
func (f *Facts) allowed(h hit) *Fix {
	if h.fix == nil || h.fix.Refused() != "" {
		return nil
	}
	h.fix.Cluster = h.cluster
	return h.fix
}

// servers returns a check that calls look for every readable server.
func servers(look func(*Cluster, *Server, adder)) func(*Facts) []hit {
	return func(f *Facts) []hit {
		var hits []*hit
		for i := range f.Clusters {
			c := &f.Clusters[i]
			for j := range c.Servers {
				s := &c.Servers[j]
				if !s.read() {
					continue
				}
				look(c, s, func(severity Severity, advice, format string, args ...any) *hit {
					h := &hit{severity: severity, cluster: c.Name, where: string(s.Addr), sentence: fmt.Sprintf(format, args...),
						advice: Advice{Text: advice}}
					hits = append(hits, h)
					return h
				})
			}
		}
		return values(hits)
	}
}

func values(hits []*hit) []hit {
	list := make([]hit, len(hits))
	for i, h := range hits {
		list[i] = *h
	}
	return list
}

// onServer adds a fix for settings of a server, and shows its statements.
func (h *hit) onServer(a topology.Addr, s ...Setting) {
	h.fix = &Fix{Server: a, Settings: s}
	h.run(SetVariables, OnServer, h.fix.Statements()...)
}

// onProxy adds a fix for variables of a proxy.
func (h *hit) onProxy(node string, s ...Setting) {
	h.fix = &Fix{Proxy: node, Settings: s}
	h.run(SetProxy, OnProxy, h.fix.Statements()...)
}
