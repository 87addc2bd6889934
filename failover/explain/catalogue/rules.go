package catalogue

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Rules returns the subjects that a refusal can name, sorted by their rule.
func Rules() []Subject {
	list := xslices.Filter(Subjects(), func(s Subject) bool { return s.Rule != "" })
	slices.SortFunc(list, func(a, b Subject) int { return cmp.Compare(a.Rule, b.Rule) })
	return list
}

// WithNames replaces the placeholders CLUSTER and SERVER.
func WithNames(text, cluster string, server topology.Addr) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "CLUSTER", cluster), "SERVER", server.ShellWord())
}

// CompleteRefusals gives each refusal the title of its rule, and the command unless it has its own.
func CompleteRefusals(cluster string, list []model.Refusal) {
	for n := range list {
		r, rule := &list[n], OfRule(list[n].Rule)
		r.Title = phrase.Title(rule.RefusalTitle, cmp.Or(string(r.Subject), "The server"))
		if r.Command == "" && cluster != "" && (r.Subject != "" || !strings.Contains(rule.Command, "SERVER")) {
			r.Command = WithNames(rule.Command, cluster, r.Subject)
		}
	}
}
