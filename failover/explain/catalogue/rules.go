package catalogue

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/replication/promotion"
)

// Rules returns the problems that a refusal can name, sorted by their rule.
func Rules() []model.Problem {
	list := slices.Concat(promotion.Problems(), refusals)
	slices.SortFunc(list, func(a, b model.Problem) int { return cmp.Compare(a.Rule, b.Rule) })
	return list
}

// CompleteRefusals gives each refusal the title of its rule, and the command unless it has its own.
func CompleteRefusals(cluster string, list []model.Refusal) {
	for n := range list {
		r, rule := &list[n], OfRule(list[n].Rule)
		r.Title = cmp.Or(r.Title, phrase.Title(rule.RefusalTitle, cmp.Or(string(r.Subject), "The server")))
		hasNames := cluster != "" && (r.Subject != "" || !strings.Contains(rule.Command, "SERVER"))
		if r.Command == "" && hasNames && isAdvisedBy(r.Remedy, rule.Command) {
			r.Command = model.WithNames(rule.Command, cluster, r.Subject)
		}
	}
}

// isAdvisedBy reports whether the command of a rule belongs to the remedy of one refusal. A rule
// has many reasons, and a command that changes a server fits only those whose remedy names it.
func isAdvisedBy(remedy, command string) bool {
	name, _, _ := strings.Cut(command, " CLUSTER")
	if remedy == "" || !strings.HasPrefix(name, "remora server") {
		return true
	}
	if _, flag, hasFlag := strings.Cut(command, "SERVER "); hasFlag {
		return strings.Contains(remedy, strings.Fields(flag)[0])
	}
	return strings.Contains(remedy, strings.Join(strings.Fields(name)[1:3], " "))
}
