package guard

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// refuseHeld refuses a step that would start what a person has stopped.
func (k *check) refuseHeld() *model.Refusal {
	return refuse.StoppedByPerson(k.step.Target)
}

// receiver keeps a receiver stopped unless commits need it. A repair may still give it a new
// source. Otherwise it would fetch the lost transactions of an old primary when it is started.
func (k *check) receiver() (*reason.Reason, *model.Refusal) {
	if !k.server.Record.Held.Receiver {
		return nil, nil
	}
	message := say.StartsHeldReceiver(k.step.Target)
	switch {
	case k.IsPromotionOrCommand:
		return reason.New(message), nil
	case k.MayStartReceiver:
		return say.StopsReceiverLater.Reason(message), nil
	case k.canRepointWhileStopped():
		k.step.Limits.KeepsReceiver = true
		return nil, nil
	}
	return reason.New(message), k.refuseHeld()
}

// applier keeps an applier stopped, because the next transaction may be the one that destroys what
// the person wants to keep. A step that only concerns the receiver can still run.
func (k *check) applier() (*reason.Reason, *model.Refusal) {
	s := k.server
	switch {
	case !s.Record.Held.Applier:
		return nil, nil
	case k.IsPromotionOrCommand:
		return say.StartsHeldApplier.Reason(s.Addr), nil
	}
	k.step.Limits.KeepsApplier = true
	runsUntil := s.Channel().SQL != topology.ThreadNo
	switch act := k.step.Kind; {
	case act == model.StopReceiving, k.step.OnlyWaits:
		return nil, nil
	case act == model.Repoint && runsUntil && k.MayStartReceiver:
		return say.StopsApplierEarly.Reason(s.Addr), nil
	case act == model.Repoint && !runsUntil, act == model.StartReplica && s.Channel().IO == topology.ThreadNo:
		return nil, nil
	}
	return nil, k.refuseHeld()
}

func (k *check) delay() (*reason.Reason, *model.Refusal) {
	if !k.server.IsDelayed() || !k.step.BlocksWrites {
		return nil, nil
	}
	message := say.RemovesDelay(k.server.Channel().Delay, k.step.Target)
	if k.IsPromotionOrCommand {
		return reason.New(message), nil
	}
	return reason.New(message), refuse.DelayedOnPurpose(k.step.Target)
}

func (k *check) channel() (*reason.Reason, *model.Refusal) {
	return say.SetsChannel.If(k.server.IsReplica(), k.step.Target), nil
}

// semiSync reports a step after which commits wait for fewer replicas than before.
func (k *check) semiSync() (*reason.Reason, *model.Refusal) {
	s, plan := k.server, k.step.SemiSync
	waits := (s.Commits.IsEnabled && plan == nil) || (plan != nil && plan.Source)
	setsPrimary := k.step.Kind == model.Promote || (s == k.Primary && k.step.Kind == model.SetSemiSync)
	switch {
	case k.step.Kind == model.Promote && !waits && k.Intent != nil && k.Intent.SettingsOf(k.Intent.From).SemiSync:
		return say.OpensWithoutSemiSync.Reason(s.Addr), nil
	case setsPrimary && !waits && k.Policy.Durability == policy.SemiSync:
		return say.CommitsWithoutSemiSync.Reason(s.Addr), nil
	}
	return nil, nil
}

func (k *check) writes() (*reason.Reason, *model.Refusal) {
	message := say.RemovesObstacle.If(k.server.Obstacle != nil, k.step.Target, k.server.Obstacle)
	if k.step.Kind == model.Promote {
		return message, RefuseWritable(k.Cluster, Promotion)
	}
	return message, nil
}

// proxies reports a step after which the servers no longer confirm the route of a silent sidecar.
func (k *check) proxies() (*reason.Reason, *model.Refusal) {
	isPromoted, source := k.step.Kind == model.Promote, k.step.Source
	if k.Intent != nil && !isPromoted {
		return nil, nil // the promotion reports it for the whole recovery
	}
	if k.step.Kind != model.Repoint {
		source = ""
	}
	nodes := k.ProxiesFencedBy(k.server, source, isPromoted)
	return say.FencesSilentProxies.If(len(nodes) > 0, phrase.Clip(phrase.List(nodes), 200)), nil
}

// canRepointWhileStopped reports whether a repair only changes the source, and deletes no relay
// log.
func (k *check) canRepointWhileStopped() bool {
	isPlainRepoint := k.Intent == nil && k.step.Kind == model.Repoint && k.step.Replaces == ""
	if !isPlainRepoint || !k.UsesGTID {
		return false
	}
	return k.server.HasAppliedAll() && k.SourceOf(k.step.Target) != k.Resolve(k.step.Source)
}

// syncing refuses to put the last copy of an acknowledged transaction at risk.
func (k *check) syncing() (*reason.Reason, *model.Refusal) {
	message := say.RelaxesSyncing.Reason(k.step.Target)
	if k.MayRelax(k.server) {
		return message, nil
	}
	return message, refuse.RelaxingLastCopy(k.step.Target)
}

// applierRestart allows one restart at a time, and only while the source could send the relay log
// again.
func (k *check) applierRestart() (*reason.Reason, *model.Refusal) {
	s := k.server
	message := say.RestartsApplier.Reason(s.Addr)
	other, isOtherStopped := xslices.Find(k.Servers, func(o *assess.Server) bool { return o.InterruptedChannel() != nil })
	switch {
	case s.Record.Held.Any():
		return message, k.refuseHeld()
	case !k.Primary.Fresh() || !s.Replicates() || !s.Receives(k.SourceOf(s.Addr)):
		return message, refuse.RestartWithoutSource(k.step.Target)
	case isOtherStopped:
		return message, refuse.SecondApplierRestart(k.step.Target, other.Addr)
	case s.ApplyTime().WhyUnknown != nil && !s.IsDelayed():
		return message, refuse.RestartDuringTransaction(k.step.Target, s.ApplyTime().WhyUnknown)
	}
	return message, nil
}
