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
		// A rule has many reasons, and a command that changes a server does not fit the remedy of each.
		fitsServer := r.Subject != "" && (r.Remedy == "" || r.AdvisesCommand)
		isForServer := strings.Contains(rule.Command, "SERVER")
		if r.Command == "" && cluster != "" && (!isForServer || fitsServer) {
			r.Command = model.WithNames(rule.Command, cluster, r.Subject)
		}
	}
}
