package scene

import (
	"cmp"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
)

func delayOf(st *topology.State) topology.Duration {
	return cmp.Or(st.Source(), &topology.Source{}).Delay
}

// Effect applies the effect of a step to the simulated cluster.
func (b *Builder) Effect(s model.Step) {
	i := b.Case.Snapshot.Server(s.Target)
	if i != nil && s.Kind != model.CommitRoute && s.Kind != model.Retarget && s.Kind != model.HoldWrites &&
		s.Kind != model.Conclude && s.Kind != model.RollBack {
		b.Case.Snapshot.TakenAt = b.Case.Snapshot.TakenAt.Add(time.Millisecond)
		i.Reach, i.ReadAt = topology.Up, b.Case.Snapshot.TakenAt // the step succeeded, so the server answers
	}
	if i != nil && refuses(i.State, s.SemiSync) {
		return
	}
	switch s.Kind {
	case model.FenceProxies:
		for n := range b.Case.Snapshot.Proxies {
			p := &b.Case.Snapshot.Proxies[n]
			p.Epoch, p.Mode = max(p.Epoch, b.Case.Intent.Epoch), s.Mode
		}
	case model.SetReadOnly:
		i.State.ReadOnly, i.State.SuperReadOnly = true, i.State.Flavor == "mysql"
	case model.StopReceiving:
		for n := range i.State.Sources {
			if i.State.Sources[n].Addr == s.Source {
				i.State.Sources[n].IO = topology.ThreadNo
			}
		}
	case model.SetSemiSync:
		SetSemiSync(i.State, s.SemiSync)
	case model.SetWritable:
		i.State.ReadOnly, i.State.SuperReadOnly = false, false
	case model.Detach:
		i.State.Sources = nil
	case model.CatchUp:
		b.catchUp(i, s)
	case model.ApplyRelayLog:
		i.State.Executed = i.State.Received()
		for n := range i.State.Sources {
			src := &i.State.Sources[n]
			src.IO, src.GTID = topology.ThreadNo, true
			if s.BlocksWrites {
				src.Delay = 0
			}
		}
	case model.RelaxSyncing:
		b.Ledger(s.Target, func(r *model.Record) {
			r.Note(model.Change{Relaxes: model.Relaxed{BootID: i.State.BootID(), SyncBinlog: 1}}, Noon)
		})
	case model.RestoreSyncing:
		b.Ledger(s.Target, func(r *model.Record) { r.Note(model.Change{SyncedIn: i.State.BootID()}, Noon) })
	case model.Retarget:
		b.Case.Intent.To = s.Target
	case model.HoldWrites:
		b.Case.Intent.Regroup, b.Case.Intent.Epoch = nil, b.Case.Intent.Epoch+1
	case model.Promote:
		i.State.Sources, i.State.ReadOnly, i.State.SuperReadOnly = nil, false, false
		SetSemiSync(i.State, s.SemiSync)
	case model.Repoint:
		b.repoint(i, s)
	case model.Locate:
		b.locate(i, s)
	case model.StartReplica:
		for n := range i.State.Sources {
			i.State.Sources[n].IO, i.State.Sources[n].SQL = topology.ThreadYes, topology.ThreadYes
		}
	case model.CommitRoute, model.RollBack:
		epoch := b.Case.Snapshot.Route.Epoch
		b.Case.Intent.Guarantee = b.Assessed().Guarantee(b.Assessed().Server(s.Target))
		b.Case.Snapshot.Route = routing.RouteTo(b.Assessed(), s.Target)
		b.Case.Snapshot.Route.Epoch = max(epoch, b.Case.Intent.Epoch) + 1
		for n := range b.Case.Snapshot.Proxies {
			p := &b.Case.Snapshot.Proxies[n]
			p.Epoch, p.Writer, p.Mode = b.Case.Snapshot.Route.Epoch, s.Target, topology.Open
		}
		if s.Kind == model.RollBack {
			b.Case.Intent = nil
		}
	case model.Conclude:
		b.Case.Intent = nil
	}
}

func (b *Builder) catchUp(i *topology.Server, s model.Step) {
	if !s.Position.IsZero() {
		if Source(i).IO == topology.ThreadYes && b.Reaches(Source(i).Addr) {
			Source(i).ReadTo = LogEnd
		}
		if Source(i).ReceivedPosition().Compare(s.Position) != gtid.Behind {
			Source(i).AppliedTo = s.Position
		}
		return
	}
	until := s.Until
	if until.Empty() {
		until = b.Case.Snapshot.State(b.Case.Intent.From).Executed
	}
	if src := i.State.Source(); src != nil && src.IO == topology.ThreadNo && !src.Received.Contains(until) {
		return // it receives nothing more
	}
	i.State.Executed = i.State.Executed.Union(until)
	for n := range i.State.Sources {
		i.State.Sources[n].Received = i.State.Sources[n].Received.Union(until)
	}
}

func (b *Builder) repoint(i *topology.Server, s model.Step) {
	if !s.Position.IsZero() {
		b.pointAt(i, s)
		return
	}
	i.State.Sources = []topology.Source{{
		Addr: s.Source, IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true, Received: i.State.Executed,
		Lag:   new(topology.Duration(0)),
		Delay: delayOf(i.State),
	}}
	if s.BlocksWrites {
		i.State.Sources[0].Delay = 0
	}
	SetSemiSync(i.State, s.SemiSync)
}

// refuses reports whether a server does not support the semi-sync settings. Then the step changes
// nothing.
func refuses(st *topology.State, plan *model.SemiSyncPlan) bool {
	return plan.Unmet(st) != nil && ((plan.Source && st.SemiSync.NoSource) || (plan.Replica && st.SemiSync.NoReplica))
}

// SetSemiSync applies the semi-sync settings of a step to a reading.
func SetSemiSync(st *topology.State, plan *model.SemiSyncPlan) {
	if plan != nil {
		st.SemiSync = topology.SemiSync{
			NoSource: st.SemiSync.NoSource, NoReplica: st.SemiSync.NoReplica,
			SourceEnabled: plan.Source, SourceActive: plan.Source, ReplicaEnabled: plan.Replica, ReplicaActive: plan.Replica,
			WaitCount: plan.WaitCount, Timeout: plan.Timeout, WaitPoint: model.AfterSync, WaitsWithoutReplicas: true,
		}
	}
}

// Perform applies all steps of a stage.
func (b *Builder) Perform(stage model.Stage) {
	for _, s := range stage {
		b.Effect(s)
	}
}

// Reaches reports whether a server is up.
func (b *Builder) Reaches(a topology.Addr) bool {
	i := b.Case.Snapshot.Server(a)
	return i != nil && i.Reach == topology.Up
}

// locate has the effect of the act Locate: everything is applied, replication stops, the anchor is
// committed.
func (b *Builder) locate(i *topology.Server, s model.Step) {
	src := Source(i)
	if s.Source != "" {
		src.ReadTo = LogEnd
	}
	src.IO, src.SQL, src.AppliedTo = topology.ThreadNo, topology.ThreadNo, src.ReceivedPosition()
	in := *b.Case.Intent
	in.Anchor = &model.Anchor{Target: i.Addr, Source: src.AppliedTo,
		At:       topology.Coordinates{File: "own.000001", Pos: 5},
		Complete: s.Source != ""}
	b.Case.Intent = &in
}

// pointAt has the effect of a repoint by position. It changes nothing if the act would refuse it.
func (b *Builder) pointAt(i *topology.Server, s model.Step) {
	src := i.State.Source()
	if (src != nil && src.AppliedTo != s.CurrentPosition) || (src == nil && i.Addr == At("a") && s.CurrentPosition != LogEnd) {
		return
	}
	i.State.Sources = []topology.Source{{
		Addr: s.Source, IO: topology.ThreadYes, SQL: topology.ThreadYes, ReadTo: s.Position, AppliedTo: s.Position,
		Lag:   new(topology.Duration(0)),
		Delay: delayOf(i.State),
	}}
	SetSemiSync(i.State, s.SemiSync)
}
