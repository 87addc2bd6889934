package guard

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// upstreamLog is [check.relayLog] for the channel from the upstream, as the server reports it.
func (k *check) upstreamLog() (*reason.Reason, *model.Refusal) {
	s, x := k.server, k.server.UpstreamChannel()
	unapplied := s.UnappliedFromUpstream()
	if unapplied.Empty() || k.keepsUpstreamLog(x) {
		return nil, nil
	}
	message := say.DeletesUpstreamLog(s.Addr)
	lost := s.OnlyInUpstreamRelayLog()
	if k.opensSite() { // it will never fetch them again
		lost = unapplied
	}
	if lost.Empty() {
		return say.ExistsElsewhere.Reason(message), nil
	}
	message += say.MayBeLastCopy(assess.ClipSet(lost))
	if k.AcceptsLoss || k.isFence() {
		return reason.New(message), nil
	}
	return reason.New(message), refuse.LastCopyInUpstreamLog(k.step.Target, assess.ClipSet(lost), k.keepUpstreamLog(x))
}

func (k *check) keepsUpstreamLog(x *assess.Channel) bool {
	switch k.step.Kind {
	case model.StopUpstream:
		return x.SQL == topology.ThreadYes || !k.server.Traits.DropsRelayLog
	case model.Promote: // a standby keeps the channel of its top server
		return !k.Site.State.MayWrite()
	case model.Detach: // it removes only a channel that a person has created
		return x.Name == topology.UpstreamChannel
	default:
		return false
	}
}

func (k *check) opensSite() bool {
	return k.Site.State == model.SiteOpening && k.server == k.Primary && k.Intent == nil
}

// isFence reports whether the step makes a server read-only so urgently that it cannot wait until
// that server has applied its relay log.
func (k *check) isFence() bool {
	if k.step.Kind != model.SetReadOnly {
		return false
	}
	if in := k.Intent; in != nil {
		return in.Waived.Has(model.RuleAlive, model.RuleSources, model.RuleDurability) || k.isOutage()
	}
	return !k.server.IsReadOnly()
}

// keepUpstreamLog describes how to apply the relay log, and how to give it up.
func (k *check) keepUpstreamLog(x *assess.Channel) string {
	if x.SQL == topology.ThreadYes {
		return say.AwaitApplied
	}
	keep := say.FixUpstreamApplier
	if x.GTID && k.server.StartDeletesRelayLogOf(x) {
		keep = say.KeepChannelStopped
	}
	if k.opensSite() {
		return say.OrForceTakeover(keep, k.Snapshot.Cluster)
	}
	return say.OrRemoveChannel(keep)
}

// RefuseOpening returns the reason why the guard will not let the top server become the primary of
// an active site. It is nil while that server is applying its relay log.
func RefuseOpening(c *assess.Cluster) *model.Refusal {
	if x := c.Primary.UpstreamChannel(); x == nil || x.SQL == topology.ThreadYes {
		return nil
	}
	site := c.Site
	site.State = model.SiteOpening
	opening := c.With(func(x *model.Input) { x.Site = &site })
	_, no := Check(opening, model.Step{Kind: model.Promote, Target: c.PrimaryAddr}, Consent{IsPromotionOrCommand: true})
	return no
}
