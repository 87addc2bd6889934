package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Exposure is what the promotion of a server can lose, beyond the transactions that it is seen to
// lack. The readiness, the dry run and the record of a failover all state this.
type Exposure struct {
	// Guarantee indicates whether its history has every acknowledged transaction.
	Guarantee model.Guarantee
	// Doubts are the reasons why its tables may lack rows in spite of that. They change the
	// statement, and neither the revert nor `anti_flap`.
	Doubts []string
	// Others are the risks that this promotion does not lose anything by.
	Others []model.Risk
}

// IsLossless reports whether the promotion keeps all that clients have seen succeed.
func (e Exposure) IsLossless() bool { return e.Guarantee.Holds && len(e.Doubts) == 0 }

// ExposureOf is the only answer to what a failover to a server can lose, if it passes all rules.
func (c *Cluster) ExposureOf(to *Server) Exposure {
	from := c.PrimaryAddr
	if c.Intent != nil {
		from = c.Intent.From
	}
	e := Exposure{Guarantee: c.Guarantee(to), Doubts: c.doubtsAboutRows(to.Addr, from)}
	for _, r := range c.openRisks() {
		row := ConditionOf(r.Condition)
		isInvolved := row.harm == doubtsAll || r.Node != "" || r.Server == to.Addr || r.Server == from
		switch {
		case r.Condition == condition.Doubted, row.endsGuaranteeOf(from, r) && !e.Guarantee.Holds: // already said
		case row.harm != harmless && isInvolved:
			e.Doubts = append(e.Doubts, DescribeRisk(r))
		default:
			e.Others = append(e.Others, r)
		}
	}
	return e
}

// doubtsAboutRows returns the signs that the tables of a server differ from those of the primary.
func (c *Cluster) doubtsAboutRows(to, from topology.Addr) (list []string) {
	for _, why := range []*reason.Reason{
		c.WhyDoubted(c.Server(to)), c.DescribeMissingDatabases(to), c.DescribeMissingRows(to, from),
	} {
		if why != nil {
			list = append(list, why.String())
		}
	}
	return list
}

// openRisks returns one risk for each condition and place that the policy does not accept. During a
// recovery, it includes those of its start, because the evidence is gone with the old primary.
func (c *Cluster) openRisks() []model.Risk {
	risks := c.Risks()
	if in := c.Intent; in != nil {
		risks = append(risks, xslices.Filter(in.Risks, func(r model.Risk) bool {
			return r.Condition != condition.Durability // the recovery establishes it, or the guarantee says so
		})...)
	}
	return firstOfEachPlace(risks)
}

// RisksToRecord returns the open risks, and the first accepted one by which a failover can lose
// rows.
func (c *Cluster) RisksToRecord() []model.Risk {
	accepted, found := xslices.Find(c.Risks(), func(r model.Risk) bool {
		return r.IsAccepted && ConditionOf(r.Condition).harm != harmless
	})
	if found {
		return append(c.openRisks(), accepted)
	}
	return c.openRisks()
}

// endsGuaranteeOf reports whether a risk lets a primary confirm commits that no replica has.
func (row Condition) endsGuaranteeOf(primary topology.Addr, r model.Risk) bool {
	return row.harm == endsGuarantee && !r.IsAccepted && (r.Node != "" || r.Server == primary)
}

// DescribeRisk names the place of a risk, what was found there, and what can happen.
func DescribeRisk(r model.Risk) string {
	return fmt.Sprintf("on %s, %s; %s", r.Location(), r.Message, ConditionOf(r.Condition).Danger)
}

// Readiness returns the readiness of a failover that would promote a server. It names the first
// risk, or else what is accepted or not known. A risk of another replica counts too, because the
// failover may have to take that one.
func (c *Cluster) Readiness(to *Server) model.Readiness {
	e := c.ExposureOf(to)
	more := phrase.When(len(e.Doubts)+len(e.Others) > 1, " (`remora doctor` lists more)")
	loss, canLose := xslices.Find(e.Others, func(r model.Risk) bool { return ConditionOf(r.Condition).harm != harmless })
	switch {
	case !e.Guarantee.Holds && c.WhyDoubted(to) == nil:
		return model.NewReadiness(model.ReadyWithLoss, e.Guarantee.Reason)
	case len(e.Doubts) > 0:
		return model.NewReadiness(model.ReadyWithLoss, e.Doubts[0]+more)
	case canLose:
		return model.NewReadiness(model.ReadyWithLoss, DescribeRisk(loss)+" if that server is promoted"+more)
	case len(e.Others) > 0 && ConditionOf(e.Others[0].Condition).changesResults():
		return model.Readiness{Level: model.ReadyWithLoss, Message: "ready, but can change results: " +
			c.WhyResultsChange(c.Server(e.Others[0].Server)).String() + more}
	case len(e.Others) > 0:
		return model.Readiness{Level: model.ReadyWithLoss, Message: fmt.Sprintf(
			"ready, but can repeat writes: in the proxy on %s, %s%s", e.Others[0].Node, e.Others[0].Message, more)}
	}
	return model.NewReadiness(model.ReadyWithoutLoss, c.Reservations())
}

// Reservations names what the words "without loss" do not cover.
func (c *Cluster) Reservations() string {
	const longest = 200
	var exceptions, unread, parts []string
	for _, r := range c.Risks() {
		if x, _ := ExceptionFor(r); r.IsAccepted {
			exceptions = append(exceptions, x.Name+" ("+x.Condition+")")
		}
	}
	for _, s := range c.Servers {
		for _, code := range s.Setup().Unread {
			unread = append(unread, "the condition "+code)
		}
		if c.WhyTablesAreUnknown(s) != nil {
			unread = append(unread, "the tables")
		}
	}
	if c.TableNames.DefinitionsError != "" {
		unread = append(unread, "the definitions of the tables")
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
