package doctor

import (
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
)

// policyChecks find entries of the policy that have no effect.
var policyChecks = []Check{{
	Name:    "unused_rule",
	Meaning: "A rule in policy.servers matches no server.",
	Why:     "The rule has no effect, so a failover can promote the server that it was meant for.",
	Remedy:  "Write `match` with a host as `remora server list` shows it, or remove the rule.",
	look:    unusedRules,
}}

// unusedRules leaves out rules with a tag, which wait for it, and rules that remove their servers.
// The clusters share the common rules, so a server of any cluster counts.
func unusedRules(f *Facts, found *hits) {
	isUsed := func(r policy.ServerRule) bool {
		return r.Tag != "" || r.Ignore || slices.ContainsFunc(f.Clusters, func(c Cluster) bool {
			return len(c.Servers) == 0 || slices.ContainsFunc(c.Servers, func(s Server) bool { return r.Matches(s.Addr) })
		})
	}
	hasAll := len(f.Clusters) >= len(f.Hostgroups)
	var reported []string
	for _, c := range f.Clusters {
		for _, r := range c.Policy.Servers {
			if isUsed(r) || slices.Contains(reported, r.Match) {
				continue
			}
			severity := diagnostics.Hint
			if hasAll && r.Promotion != "" {
				severity = diagnostics.Warning
			}
			found.at(c.Name, "policy.servers")(severity, "Write `match` with a host as `remora server list` shows it, or remove "+
				"the rule.", "the rule for %q matches no server%s", r.Match, phrase.When(!hasAll, " of this cluster"))
			reported = append(reported, r.Match)
		}
	}
}
