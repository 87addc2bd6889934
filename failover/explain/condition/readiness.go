package condition

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// Readiness returns the readiness of a failover that would promote a server. It names the first
// risk, or else what is accepted or not known.
func Readiness(c *assess.Cluster, risks []model.Risk, to *assess.Server) model.Readiness {
	if why := c.WhyDoubted(to); why != nil {
		return model.NewReadiness(model.ReadyWithLoss, why.String())
	}
	if g := c.Guarantee(to); !g.Holds {
		return model.NewReadiness(model.ReadyWithLoss, g.Reason)
	}
	// Other doubted servers rank behind it.
	open := xslices.Filter(risks, func(r model.Risk) bool { return !r.IsAccepted && r.Condition != Doubted })
	if len(open) == 0 {
		return model.NewReadiness(model.ReadyWithoutLoss, reservations(c, risks))
	}
	r, danger := open[0], Of(open[0].Condition).Danger
	text := fmt.Sprintf("on %s, %s", r.Location(), r.Message)
	more := phrase.When(len(open) > 1, " (`remora doctor` lists more)")
	if danger == runTwice {
		return model.Readiness{Level: model.ReadyWithLoss,
			Message: fmt.Sprintf("ready, but can repeat writes: in the proxy on %s, %s%s", r.Node, r.Message, more)}
	}
	return model.NewReadiness(model.ReadyWithLoss, text+"; "+danger+more)
}

// aboutRows are the conditions without which a server can lack acknowledged rows, although its
// history has each acknowledged transaction.
var aboutRows = []string{PrivilegedAccount, TableEngine, SkippedErrors}

// PossibleLoss describes why a server that a failover promotes may lack rows in spite of the
// guarantee. Like a doubt, that changes the statement, and neither the revert nor `anti_flap`.
func PossibleLoss(c *assess.Cluster, to *assess.Server) []model.LostPart {
	r, found := xslices.Find(Risks(c), func(r model.Risk) bool {
		isOfOtherReplica := r.Condition != PrivilegedAccount && r.Server != to.Addr && r.Server != c.PrimaryAddr
		return slices.Contains(aboutRows, r.Condition) && !r.IsAccepted && !isOfOtherReplica
	})
	if !found || !promisesNoLoss(c) {
		return nil
	}
	return []model.LostPart{{Precision: model.LossPossible, IsDoubt: true,
		Message: fmt.Sprintf("on %s, %s, so %s may lack rows", r.Server, r.Message, to.Addr)}}
}

// reservations names what the words "without loss" do not cover.
func reservations(c *assess.Cluster, risks []model.Risk) string {
	const longest = 200
	var exceptions, unread, parts []string
	for _, r := range risks {
		if x, _ := ExceptionFor(r); r.IsAccepted {
			exceptions = append(exceptions, x.Name+" ("+x.Condition+")")
		}
	}
	for _, s := range c.Servers {
		unread = append(unread, s.Setup().Unread...)
		if c.WhyTablesAreUnknown(s) != nil {
			unread = append(unread, "the names of the tables")
		}
	}
	list := func(words []string) string {
		return phrase.Clip(phrase.List(slices.Compact(slices.Sorted(slices.Values(words)))), longest)
	}
	if len(exceptions) > 0 {
		parts = append(parts, "the policy accepts the risk of "+list(exceptions))
	}
	if len(unread) > 0 {
		parts = append(parts, "Remora could not check "+list(unread))
	}
	return strings.Join(parts, "; ")
}
