package guard

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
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
	message := fmt.Sprintf("deletes the relay log of the upstream channel on %s", s.Addr)
	lost := s.OnlyInUpstreamRelayLog()
	if k.opensSite() { // it will never fetch them again
		lost = unapplied
	}
	if lost.Empty() {
		return reason.Newf("%s, whose transactions exist elsewhere", message), nil
	}
	message += fmt.Sprintf(", which may have the only copy of %s", assess.ClipSet(lost))
	if k.AcceptsLoss || k.isFence() {
		return reason.New(message), nil
	}
	return reason.New(message), model.RefuseServer(k.step.Target, "last_copy",
		"%s has received %s from the upstream and has not applied that, so its relay log may have the only copy",
		k.step.Target, assess.ClipSet(lost)).Advising("%s", k.keepUpstreamLog(x))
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
		return "wait until it has applied these transactions"
	}
	keep := "correct any error of the SQL thread of that channel, and start only that thread"
	if x.GTID && k.server.StartDeletesRelayLogOf(x) {
		keep = "do not start that channel, because MariaDB would delete its relay log; " +
			"see docs/optional/standby.md#an-unapplied-relay-log"
	}
	if k.opensSite() {
		return fmt.Sprintf("%s. To give up these transactions, run `remora site takeover %s --force`", keep, k.Snapshot.Cluster)
	}
	return fmt.Sprintf("%s. To give up these transactions, stop the channel, and remove it with RESET REPLICA ALL", keep)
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
