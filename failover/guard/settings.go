package guard

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// refuseStoppedByPerson refuses a step that would start what a person has stopped.
func (k *check) refuseStoppedByPerson() *model.Refusal {
	return model.RefuseServer(k.step.Target, "stopped_manually", "replication on %s was stopped manually", k.step.Target).
		Advising("start replication on the replica when you no longer need its present data")
}

// receiver keeps a receiver stopped unless commits need it. A repair may still give it a new
// source. Otherwise it would fetch the lost transactions of an old primary when it is started.
func (k *check) receiver() (*reason.Reason, *model.Refusal) {
	if !k.server.Record.Held.Receiver {
		return nil, nil
	}
	message := fmt.Sprintf("starts the IO thread on %s, which was stopped manually", k.step.Target)
	switch {
	case k.IsPromotionOrCommand:
		return reason.New(message), nil
	case k.MayStartReceiver:
		return reason.Newf("%s; Remora stops it again when other replicas acknowledge the commits", message), nil
	case k.canRepointWhileStopped():
		k.step.Limits.KeepsReceiver = true
		return nil, nil
	}
	return reason.New(message), k.refuseStoppedByPerson()
}

// applier keeps an applier stopped, because the next transaction may be the one that destroys what
// the person wants to keep. A step that only concerns the receiver can still run.
func (k *check) applier() (*reason.Reason, *model.Refusal) {
	s := k.server
	switch {
	case !s.Record.Held.Applier:
		return nil, nil
	case k.IsPromotionOrCommand:
		return reason.Newf("starts the SQL thread on %s, which was stopped manually", s.Addr), nil
	}
	k.step.Limits.KeepsApplier = true
	runsUntil := s.Channel().SQL != topology.ThreadNo
	switch act := k.step.Kind; {
	case act == model.StopReceiving, k.step.OnlyWaits:
		return nil, nil
	case act == model.Repoint && runsUntil && k.MayStartReceiver:
		return reason.Newf("stops the SQL thread on %s before its UNTIL condition is met", s.Addr), nil
	case act == model.Repoint && !runsUntil, act == model.StartReplica && s.Channel().IO == topology.ThreadNo:
		return nil, nil
	}
	return nil, k.refuseStoppedByPerson()
}

func (k *check) delay() (*reason.Reason, *model.Refusal) {
	if !k.server.IsDelayed() || !k.step.BlocksWrites {
		return nil, nil
	}
	message := fmt.Sprintf("removes the replication delay of %s on %s", k.server.Channel().Delay, k.step.Target)
	if k.IsPromotionOrCommand {
		return reason.New(message), nil
	}
	return reason.New(message), model.RefuseServer(k.step.Target, "stopped_manually", "%s is a delayed replica", k.step.Target).
		Advising("remove the delay when you no longer need the present data")
}

func (k *check) channel() (*reason.Reason, *model.Refusal) {
	return reason.If(k.server.IsReplica(),
		"may set the replication account, the heartbeat period and the retry interval on %s to those in Remora's configuration",
		k.step.Target), nil
}

// semiSync reports a step after which commits wait for fewer replicas than before.
func (k *check) semiSync() (*reason.Reason, *model.Refusal) {
	s, plan := k.server, k.step.SemiSync
	waits := (s.Commits.IsEnabled && plan == nil) || (plan != nil && plan.Source)
	setsPrimary := k.step.Kind == model.Promote || (s == k.Primary && k.step.Kind == model.SetSemiSync)
	isLower := plan != nil && k.Policy.Durability == policy.SemiSync && plan.Acknowledgements() < k.WaitCount(s)
	k.step.Limits.LowersWait = isLower && !k.LacksLonePrimary &&
		(setsPrimary || k.step.Kind == model.SetWritable)
	switch {
	case k.step.Kind == model.Promote && !waits && k.Intent != nil && k.Intent.SettingsOf(k.Intent.From).SemiSync:
		return reason.Newf("opens %s without semi-sync; Remora enables it as soon as a replica can acknowledge", s.Addr), nil
	case setsPrimary && !waits && k.Policy.Durability == policy.SemiSync:
		return reason.Newf("lets %s commit without semi-sync until a replica can acknowledge", s.Addr), nil
	}
	return nil, nil
}

func (k *check) writes() (*reason.Reason, *model.Refusal) {
	message := reason.If(k.server.Obstacle != nil, "changes what prevents writes on %s: %s", k.step.Target, k.server.Obstacle)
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
	return reason.If(len(nodes) > 0, "makes ProxySQL on %s block writes until its sidecar reports again",
		phrase.Clip(phrase.List(nodes), 200)), nil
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
	message := reason.Newf("lets %s apply without syncing until it has caught up; if it restarts meanwhile, it needs a clone",
		k.step.Target)
	if k.MayRelax(k.server) {
		return message, nil
	}
	return message, model.RefuseServer(k.step.Target, "last_copy", "%s may have the only copy of acknowledged transactions",
		k.step.Target).Advising("wait until it has caught up")
}

// applierRestart allows one restart at a time, and only while the source could send the relay log
// again.
func (k *check) applierRestart() (*reason.Reason, *model.Refusal) {
	s := k.server
	message := reason.Newf("restarts the SQL thread on %s", s.Addr)
	other, isOtherStopped := xslices.Find(k.Servers, func(o *assess.Server) bool { return o.InterruptedChannel() != nil })
	switch {
	case s.Record.Held.Any():
		return message, k.refuseStoppedByPerson()
	case !k.Primary.Fresh() || !s.Replicates() || !s.Receives(k.SourceOf(s.Addr)):
		return message, model.RefuseServer(k.step.Target, "last_copy", "%s is not replicating from a running primary", k.step.Target).
			Advising("repair replication first")
	case isOtherStopped:
		return message, model.RefuseServer(k.step.Target, "request", "replication on %s is interrupted", other.Addr).
			Advising("try again when it replicates")
	case s.ApplyTime().WhyUnknown != nil && !s.IsDelayed():
		return message, model.RefuseServer(k.step.Target, "lag", "%s, and a restart would roll back its current transaction",
			s.ApplyTime().WhyUnknown).Advising("try again later")
	}
	return message, nil
}
