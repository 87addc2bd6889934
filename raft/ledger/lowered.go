package ledger

import (
	"fmt"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// FeatureLonePrimary names the [Feature] that records a [model.LoweredWait].
const FeatureLonePrimary = "lone_primary"

// LowerWait records that Remora is about to let a server confirm commits with fewer
// acknowledgements. During a recovery, it names the target, and takes effect with the promotion.
type LowerWait struct {
	Cluster   string        `json:"cluster"`
	Server    topology.Addr `json:"server"`
	WaitCount int           `json:"wait_count"`
}

func (l *LowerWait) cluster() string { return l.Cluster }

func (l *LowerWait) change(s *State, c *Cluster, e entry) Result {
	before := c.Records.Of(l.Server).Lowered
	isRecorded := before != nil && before.WaitCount <= l.WaitCount
	switch {
	case c.Observed:
		return refuse(RuleObserved, "cluster %s is in observe mode", c.Name)
	case c.Intent != nil && l.Server == c.Intent.To:
	case l.Server != c.Route.Writer:
		return refuse(RuleNotTheWriter, "%s is not the primary", orNone(l.Server))
	case c.Intent != nil && !isRecorded: // the durability fence relies on its semi-sync
		return c.refuseRunning()
	}
	c.Records = c.Records.With(l.Server, func(r *model.Record) { r.Lowered = before.To(l.WaitCount, e.at, e.epoch) })
	s.noteLowered(c, l.Server, before, e)
	return Result{}
}

// ProveWait records that the commits of the primary wait for more replicas again.
type ProveWait struct {
	Cluster string          `json:"cluster"`
	Server  topology.Addr   `json:"server"`
	Proof   model.WaitProof `json:"proof"`
}

func (p *ProveWait) cluster() string { return p.Cluster }

func (p *ProveWait) change(_ *State, c *Cluster, _ entry) Result {
	x := c.Records.Of(p.Server).Lowered
	if x == nil || x.Epoch != p.Proof.Epoch {
		return refuse(RuleStale, "the semi-sync wait of %s has changed", p.Server)
	}
	proved := *x
	proved.Proof = &p.Proof
	c.Records = c.Records.With(p.Server, func(r *model.Record) { r.Lowered = &proved })
	return Result{}
}

// refuseLonePrimary refuses the failover of a lone primary, unless an operator accepts the loss.
// The decision may be older than the record.
func (s *State) refuseLonePrimary(c *Cluster, in *model.Intent) Result {
	isAlone := c.Records.Of(in.From).Lowered.IsAlone() && s.Spec(c.Name).Policy.Durability == policy.SemiSync
	if isAlone && in.Kind == model.KindFailover && !in.Waived.Has(model.RuleDurability) {
		return refuse(RuleStale, "%s may have confirmed commits that no replica has", in.From)
	}
	return Result{}
}

// noteLowered adds an event if the recorded wait count of the primary has changed.
func (s *State) noteLowered(c *Cluster, a topology.Addr, before *model.LoweredWait, e entry) {
	x := event.Event{Kind: event.SemiSyncChanged, Cluster: c.Name, Server: a}
	switch now := c.Records.Of(a).Lowered; {
	case now.IsAlone() && !before.IsAlone():
		x.Title = fmt.Sprintf("%s is alone", a)
		x.Message = fmt.Sprintf("%s confirms commits without a replica, so they exist only once.", a)
	case now != nil && (before == nil || before.WaitCount != now.WaitCount):
		x.Title = fmt.Sprintf("%s waits for fewer replicas", a)
		x.Message = fmt.Sprintf("Commits on %s wait for only %s.", a, phrase.Count(now.WaitCount, "replica"))
	case now == nil && before != nil && a == c.Route.Writer && s.Spec(c.Name).Policy.Durability == policy.SemiSync:
		x.Title = fmt.Sprintf("Semi-sync protects the commits of %s again", a)
		x.Message = fmt.Sprintf("Enough replicas have all commits of %s again, after %s.", a,
			phrase.Duration(max(0, e.at.Sub(before.Since))))
	default:
		return
	}
	s.note(e, x)
}
