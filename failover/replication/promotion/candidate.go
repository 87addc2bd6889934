package promotion

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Criteria contains the conditions for the selection of a new primary.
type Criteria struct {
	Kind   model.Kind
	Force  bool          // a new request, which may waive every rule that can be waived
	Target topology.Addr // only this server may be chosen; empty: the best one
	Open   bool          // an intent is open: conditions for starting a recovery do not count any more
	// MayCatchUp is true if a switchover waits for a lagging target that makes progress.
	MayCatchUp bool
	// waived are the rules that the open intent has waived.
	waived model.Waived
}

// mayWaive reports whether the request is forced, or its recovery has waived a rule.
func (q Criteria) mayWaive(rule string) bool { return q.Force || q.waived.Has(rule) }

func (q Criteria) mayWaiveAny() bool { return q.Force || len(q.waived) > 0 }

// CurrentRequest returns the criteria of the open intent, or else of the operator's request.
func CurrentRequest(c *assess.Cluster) Criteria {
	switch in, req := c.Intent, c.Request; {
	case in != nil:
		q := Criteria{Kind: in.Kind, Open: true, waived: in.Waived}
		if in.Chosen {
			q.Target = in.To
		}
		return q
	case req != nil:
		return Criteria{Kind: req.Kind, Force: req.Force, Target: req.To,
			MayCatchUp: req.MayCatchUp && req.Kind == model.KindSwitchover && !req.Force}
	default:
		return Criteria{Kind: model.KindFailover}
	}
}

// Candidate is a server with the reasons for and against its promotion.
type Candidate struct {
	*assess.Server
	rule policy.Server

	Counted   assess.History // its progress, without errant transactions if these are tolerated
	lag       time.Duration  // in applying what has arrived
	lagKnown  bool
	applyTime assess.ApplyTime
	direct    bool // replicates directly from the primary
	hasFault  bool
	resort    int    // 1: is in another data center, 2: in another region, as the last resort
	lacks     string // a database of the primary that it does not have
	// Doubt is the reason why its tables may lack what its history has; nil if there is none.
	Doubt *reason.Reason
	// otherResults is the reason why clients would get other results from it; nil if there is none.
	otherResults *reason.Reason

	Refusals []model.Refusal
	// MustBeNamed is true if it has errant transactions, and no operator has named it. They would
	// replicate to all servers, so force alone does not promote it.
	MustBeNamed bool
	comparison
}

// comparison is the result of comparing a candidate with the others.
type comparison struct {
	donor            *Candidate      // can send the transactions that only others received; nil if none can or is needed
	fetch            uint64          // transactions to fetch from the donor
	serversAhead     int             // how many others received transactions that this one will lack, also with its donor
	Late             bool            // it lags, and another one does not
	Yields           bool            // it is doubted, and another one can be promoted with as many transactions
	excessiveCatchUp time.Duration   // its time to catch up if that is too long; otherwise 0
	lost             []topology.Addr // replicas that could not follow it
}

// Fits reports whether no rule forbids the promotion of a candidate, except those that may be
// waived.
func (s *selection) Fits(x *Candidate) bool {
	applies := func(r model.Refusal) bool { return !r.Overridable || !s.Request.mayWaive(r.Rule) }
	return !x.MustBeNamed && !slices.ContainsFunc(x.Refusals, applies)
}

// Refused reports whether a rule forbids its promotion.
func (x *Candidate) Refused(rule string) bool {
	return slices.ContainsFunc(x.Refusals, func(r model.Refusal) bool { return r.Rule == rule })
}

// foreign reports whether the transactions of the candidate are not from this cluster.
func (x *Candidate) foreign() bool {
	return x.Refused(model.RuleNoReplica) || x.Refused(model.RuleMember) || x.Refused(model.RuleFlavor)
}

// newSelection evaluates every server but the primary.
func newSelection(c *assess.Cluster, q Criteria) *selection {
	s := &selection{Cluster: c, Request: q}
	for _, server := range c.Servers {
		if server.Addr != c.PrimaryAddr {
			s.All = append(s.All, s.candidate(server))
		}
	}
	for _, x := range s.All {
		x.lost = s.cannotFollow(x)
	}
	for _, x := range s.All {
		x.Refusals = s.refusalsOf(x, eligibility)
		x.MustBeNamed = x.Refused(model.RuleErrant) && !s.isNamed(x)
	}
	return s
}

// canBeMoved reports whether a server can be made a replica of a new primary.
func canBeMoved(c *assess.Cluster, x *Candidate) bool {
	return x.Fresh() && x.IsReplica() && c.Related(x.Addr) && x.Record.Cloning == nil
}

func (s *selection) candidate(server *assess.Server) *Candidate {
	x := &Candidate{Server: server, rule: s.Policy.Server(server.Addr), Counted: server.Progress()}
	if s.Request.mayWaive(model.RuleErrant) || s.Policy.ToleratesErrant() {
		x.Counted = server.ProgressWithoutErrant()
	}
	x.lag, x.lagKnown = server.ApplyLag()
	x.applyTime, x.Doubt = server.ApplyTime(), s.WhyDoubted(server)
	x.hasFault, x.otherResults = s.HasFault(server), s.WhyResultsChange(server)
	x.direct = server.ChannelTo(s.PrimaryAddr) != nil
	// A place that the policy allows only as the last resort lowers the rank.
	home := s.Policy.Server(s.PrimaryAddr)
	if Crosses(home.DataCenter, x.rule.DataCenter) && s.Policy.DataCenter.Cross == policy.LastResort {
		x.resort = 1
	}
	if Crosses(home.Region, x.rule.Region) && s.Policy.DataCenter.CrossRegion == policy.LastResort {
		x.resort = 2
	}
	return x
}

// cannotFollow lists the readable replicas that could not replicate from x, or that lack
// transactions which x has purged. Without GTID, they lack transactions that x has executed.
func (s *selection) cannotFollow(x *Candidate) []topology.Addr {
	var lost []topology.Addr
	for _, o := range s.All {
		if o != x && canBeMoved(s.Cluster, o) && x.Fresh() && s.whyLost(o, x) != nil {
			lost = append(lost, o.Addr)
		}
	}
	return lost
}

// describe lists what determines the rank of a candidate.
func (s *selection) describe(x *Candidate) model.Candidate {
	c := model.Candidate{Addr: x.Addr, Eligible: s.Fits(x), Refusals: x.Refusals}
	if !c.Eligible {
		return c
	}
	if x.Doubt != nil {
		c.Rank = append(c.Rank, "doubted, because "+x.Doubt.String())
	}
	if x.otherResults != nil {
		c.Rank = append(c.Rank, "results would change, because "+x.otherResults.String())
	}
	if s.Request.Kind != model.KindSwitchover {
		switch {
		case x.donor != nil:
			c.Rank = append(c.Rank, fmt.Sprintf("will fetch its missing transactions from %s", x.donor.Addr))
		case x.serversAhead == 0 && slices.ContainsFunc(s.Others(), func(o *assess.Server) bool { return !o.Fresh() }):
			c.Rank = append(c.Rank, "no server that Remora can read has received more transactions")
		case x.serversAhead == 0:
			c.Rank = append(c.Rank, "no other server has received more transactions")
		default:
			c.Rank = append(c.Rank, fmt.Sprintf("%s received more", phrase.Count(x.serversAhead, "server")))
		}
	}
	c.Rank = append(c.Rank, fmt.Sprintf("promotion rule %s", x.rule.Promotion))
	if x.rule.DataCenter != "" {
		words := fmt.Sprintf("data center %s", x.rule.DataCenter)
		if s.Policy.Server(s.PrimaryAddr).DataCenter == x.rule.DataCenter {
			words += ", the primary's"
		}
		c.Rank = append(c.Rank, words)
	}
	c.Rank = append(c.Rank, "version "+x.Version)
	if x.lacks != "" {
		c.Rank = append(c.Rank, fmt.Sprintf("lacks database %s", phrase.Quote(x.lacks)))
	}
	if len(x.lost) > 0 {
		c.Rank = append(c.Rank, fmt.Sprintf("%s would not be able to replicate from this candidate", topology.JoinAddrs(x.lost)))
	}
	if x.lagKnown {
		c.Rank = append(c.Rank, "lag "+phrase.Duration(x.lag))
	} else {
		c.Rank = append(c.Rank, "lag unknown")
	}
	if x.Backlog() > 0 {
		c.Rank = append(c.Rank, fmt.Sprintf("%d still to apply%s", x.Backlog(), phrase.When(x.applyTime.IsMeasured, ", in about %s",
			phrase.Duration(x.applyTime.Longest))))
	}
	return c
}

// whyLost returns the reason why Remora cannot rely on a replica to follow a candidate; nil if it
// can. In a switchover, all replicas catch up first.
func (s *selection) whyLost(o, x *Candidate) *reason.Reason {
	p := o.Below(x.Server)
	if v := p.Follows(); v.Answer != assess.Yes || s.Request.Kind == model.KindSwitchover {
		return v.WhyNot()
	}
	return p.DescribeBehind()
}
