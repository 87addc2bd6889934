package model

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Record is what the ledger knows about one server. Each fact is recorded when it happens, so that
// no decision has to infer it from uptimes or from the history of recoveries.
type Record struct {
	// Addr is the address that Remora uses for the server.
	Addr topology.Addr `json:"addr"`
	// Names are other known addresses of the same server, sorted.
	Names []topology.Addr `json:"names,omitempty"`
	// Identity is that of the server that answered at these addresses. It is omitted if none has.
	Identity topology.Identity `json:"identity,omitzero"`
	// Version counts the changes of the record.
	Version uint64 `json:"version,omitempty"`

	// BootID is the boot ID of the server that Remora knows. Another one means a restart. For the
	// primary it is the last run in which the server accepted writes.
	BootID string `json:"boot_id,omitempty"`
	// RestartedAsPrimary is true if the primary has restarted since it got this role.
	RestartedAsPrimary bool `json:"restarted_as_primary,omitempty"`
	// Acks records whether the server may have the only other copy of acknowledged commits.
	Acks Acks `json:"acks,omitzero"`

	// Strangers are the acknowledgements that the primary may have got from its strangers.
	Strangers OutsideAcks `json:"strangers,omitzero"`
	// Excluded are those from servers that a person has ignored or forgotten. A failover does not wait
	// for them, but has no guarantee without their transactions.
	Excluded OutsideAcks `json:"excluded,omitzero"`
	// Lowered is set if the primary may have confirmed commits with too few acknowledgements.
	Lowered *LoweredWait `json:"lowered,omitzero" feature:"lone_primary"`
	// HasManagedSemiSync is true if the primary has its semi-sync from the policy, and not from a
	// person.
	HasManagedSemiSync bool `json:"has_managed_semi_sync,omitzero" feature:"lone_primary"`
	// WasDetached is true if a promotion has removed the sources of the primary. A server does not
	// sync that to disk, so a source can return after a power failure.
	WasDetached bool `json:"was_detached,omitempty"`
	// PrimaryChange is the last recovery in which the server took part.
	PrimaryChange *PrimaryChange `json:"primary_change,omitempty"`
	// Unconfirmed are the transactions that were not committed yet when a fence ended their sessions.
	// It is kept until the server is compared with the primary, or is the primary.
	Unconfirmed gtid.Set `json:"unconfirmed,omitzero"`
	// Source is the source that the server should have, because a recovery could not move it there.
	Source topology.Addr `json:"source,omitempty"`
	// Undo are the changes that Remora has made on the server for a while.
	Undo UndoList `json:"undo,omitempty"`
	// Held are the replication threads that a person has stopped. An applier with an UNTIL condition
	// counts as stopped.
	Held Threads `json:"held,omitzero"`
	// StartedIdle is true if the server has started without replication, so nobody has stopped it.
	StartedIdle bool `json:"started_idle,omitempty"`
	// UnsafeStart is set if the present run of the server began with unsafe settings.
	UnsafeStart UnsafeStart `json:"unsafe_start,omitzero" feature:"kept_settings"`
	// Risks are the conditions that the server did not meet at its last test.
	Risks []Risk `json:"risks,omitzero" feature:"risks"`
	// Manual is what an operator's last move has left.
	Manual ManualState `json:"manual,omitzero"`
	// HasOldPassword is true if the server may still use an earlier replication password.
	HasOldPassword bool `json:"has_old_password,omitempty"`
	// TLS is how the server encrypted its replication when it was last a replica.
	TLS topology.ChannelTLS `json:"tls,omitzero" feature:"replication_tls"`
	// EventsDue is set from a change of the primary until the scheduled events fit the server's role.
	EventsDue *EventsDue `json:"events_due,omitempty"`

	// Cloning is a clone to the server that has not ended.
	Cloning *Cloning `json:"cloning,omitempty"`
	// Taints are the reasons why its rows may differ from what its GTID set claims.
	Taints []Taint `json:"taints,omitempty"`
	// Doubts are the weaker signs of that, which do not keep the server from any work.
	Doubts Doubts `json:"doubts,omitzero" feature:"doubts"`
	// Watch lets Remora recognize what a person changes on a replica.
	Watch Watch `json:"watch,omitzero" feature:"doubts"`
	// Errant are transactions that claim to be from the primary, and that the primary did not write.
	Errant gtid.Set `json:"errant,omitzero"`
	// Revert is set from the proof of a revert until the server has a source again.
	Revert *ProvedRevert `json:"revert,omitzero" feature:"revert_records"`
	// Extra are the transactions of members that the primary lacked, and that the server has or had.
	Extra ExtraGTIDs `json:"extra,omitzero" feature:"revert_records"`
	// WasUnsynced is true if the server failed as a primary that did not sync its commits to disk.
	WasUnsynced bool `json:"was_unsynced,omitempty"`
}

// EventsDue records that scheduled events may remain to be enabled on a new primary, or to be
// disabled on an old one.
type EventsDue struct {
	// From is the last server on which all events ran. It is empty after a switch of sites.
	From topology.Addr `json:"from,omitempty"`
}

// Restart is a start of a server whose effect on acknowledged commits is known.
type Restart struct {
	// BootID identifies the process, as in [Record.BootID].
	BootID string `json:"boot_id,omitempty"`
	// Discarded is what the start may have removed from the relay log; nil: nothing.
	Discarded *Bound `json:"discarded,omitempty"`
}

// Acks records the semi-sync acknowledgements of one server.
type Acks struct {
	// May is true if the server may acknowledge commits, or may have done so. Remora sets it before
	// it lets the server acknowledge, and clears it when other servers have all these commits.
	May bool `json:"may,omitempty"`
	// Until is set when the server has stopped. It has acknowledged at most these transactions.
	Until *Bound `json:"until,omitempty"`
	// Discarded is what a restart may have removed from its relay log.
	Discarded *Bound `json:"discarded,omitempty"`
	// BootID is a later process than that of the record. Discarded already accounts for its start.
	BootID string `json:"boot_id,omitempty"`
}

// OutsideAcks records the semi-sync acknowledgements of replicas that are not members.
type OutsideAcks struct {
	// Count is how many of them may have acknowledged commits that too few members have.
	Count int `json:"count,omitempty"`
	// Until is set when all of them have left. They have acknowledged at most these transactions.
	Until *Bound `json:"until,omitempty"`
}

// With returns the record while n of these replicas may acknowledge.
func (a OutsideAcks) With(n int) OutsideAcks { return OutsideAcks{Count: max(a.Count, n)} }

// Bound is an upper limit for the transactions that a server has acknowledged.
type Bound struct {
	// Set contains the GTIDs of the transactions.
	Set gtid.Set `json:"set"`
	// InFlight is how many further commits may have had a part of their acknowledgements.
	InFlight int `json:"in_flight,omitempty"`
}

// IsIn reports whether a history contains everything within the bound.
func (b *Bound) IsIn(history gtid.Set) bool {
	return b != nil && b.InFlight == 0 && history.Contains(b.Set)
}

// PrimaryChange is what a recovery has left for the servers that took part in it.
type PrimaryChange struct {
	// Recovery is the ID of the recovery.
	Recovery string `json:"recovery"`
	// Kind is the kind of recovery, such as "failover" or "switchover".
	Kind Kind `json:"kind"`
	// Code is the finding that caused the recovery.
	Code Code `json:"code,omitempty"`
	// Epoch is the epoch from which proxies send no writes to From.
	Epoch uint64 `json:"epoch"`
	// From is the old primary.
	From topology.Addr `json:"from"`
	// To is the server that was to be promoted.
	To topology.Addr `json:"to"`
	// EndedAt is when the recovery ended.
	EndedAt time.Time `json:"ended_at,omitzero"`
	// Waived are the rules that the promotion of To has waived.
	Waived Waived `json:"waived,omitempty"`
	// TargetDied is true if To died before the replicas had been moved to it.
	TargetDied bool `json:"target_died,omitempty"`
	// Positions is true if the replicas used file and offset instead of GTID.
	Positions bool `json:"positions,omitempty"`
	// Anchor is the position at which replicas without GTID can change between From and To.
	Anchor *Anchor `json:"anchor,omitempty"`
	// FromBootID is the last known boot ID of From.
	FromBootID string `json:"from_boot_id,omitempty"`
	// AwaitsComparison is true if this server is From, and Remora has not yet compared it with the
	// primary to correct the recorded loss.
	AwaitsComparison bool `json:"awaits_comparison,omitempty"`
	// HasSurvived is true if this server is From, and Remora has found it fenced before any restart.
	// A later crash proves nothing about its transactions, because a person may have written there.
	HasSurvived bool `json:"has_survived,omitempty"`
}

// Records are the records of a cluster, sorted by address. No method changes the list, because
// readers of the ledger share it.
type Records []Record

func (l Records) index(a topology.Addr) int {
	for n := range l {
		if l[n].Addr == a || slices.Contains(l[n].Names, a) {
			return n
		}
	}
	return -1
}

// Of returns the record of the server with an address or name. Without one, only Addr is set.
func (l Records) Of(a topology.Addr) Record {
	if n := l.index(a); n >= 0 {
		return l[n]
	}
	return Record{Addr: a}
}

// With returns a list in which the record of a server is changed. An empty record is removed.
func (l Records) With(a topology.Addr, change func(*Record)) Records {
	before := l.Of(a)
	r := before
	if change(&r); reflect.DeepEqual(r, before) {
		return l
	}
	list := slices.DeleteFunc(slices.Clone(l), func(o Record) bool { return o.Addr == before.Addr })
	if !reflect.DeepEqual(r, Record{Addr: r.Addr, Version: r.Version}) {
		r.Version = before.Version + 1
		list = append(list, r)
	}
	slices.SortFunc(list, func(x, y Record) int { return cmp.Compare(x.Addr, y.Addr) })
	return append(Records(nil), list...)
}

// WithAll applies a change to every record.
func (l Records) WithAll(change func(*Record)) Records {
	for _, r := range l {
		l = l.With(r.Addr, change)
	}
	return l
}

// Taints lists the taints about all servers.
func (l Records) Taints() (list []Taint) {
	for n := range l {
		for _, x := range l[n].Taints {
			x.Server = l[n].Addr // the server may have another address by now
			list = append(list, x)
		}
	}
	return list
}

// WithTaints replaces the taints about all servers.
func (l Records) WithTaints(list []Taint) Records {
	for _, x := range slices.Concat(l.Taints(), list) {
		own := xslices.Filter(list, func(o Taint) bool { return l.Of(o.Server).Addr == l.Of(x.Server).Addr })
		l = l.With(x.Server, func(r *Record) { r.Taints = own })
	}
	return l
}

// AfterRecovery returns the records with what an ended recovery has left.
func (l Records) AfterRecovery(rec *Recovery) Records {
	in := &rec.Intent
	h := PrimaryChange{Recovery: in.ID, Kind: in.Kind, Code: in.Code, Epoch: in.Epoch, From: in.From, To: in.To,
		EndedAt: rec.EndedAt, TargetDied: rec.NewPrimaryDied(),
		Positions: in.Positions, Anchor: in.Anchor}
	if rec.Outcome.HasPromoted() {
		h.Waived = in.Waived
	}
	l = l.WithAll(func(r *Record) {
		r.Watch = Watch{}
		if r.Source != "" {
			r.Source = rec.To
		}
	})
	l = l.withEventsDue(rec)
	var drained []topology.Addr
	for _, s := range rec.Steps {
		if s.Step.Kind == ApplyRelayLog {
			drained = append(drained, s.Step.Target)
		}
	}
	for _, a := range slices.Concat(in.Replicas, drained, []topology.Addr{in.From, in.To}) {
		l = l.With(a, func(r *Record) {
			r.PrimaryChange, r.Source, r.Undo = new(h), "", r.Undo.Without(LateReadOnly)
			if slices.Contains(rec.MissingReplicas, a) {
				r.Source = rec.To
			}
			if slices.Contains(drained, a) || !slices.Contains(in.Stopped, a) {
				r.Undo = r.Undo.With(Undo{Kind: StoppedInRecovery, By: in.ID})
			}
		})
	}
	for _, s := range in.Settings { // the next reading shows which of them have changed
		l = l.With(s.Server, func(r *Record) { r.Held = s.Settings.Stopped })
	}
	if rec.Outcome == RolledBack && !in.SettingsOf(in.To).AllowsAdminWrites {
		l = l.With(in.To, func(r *Record) { r.Undo = r.Undo.With(Undo{Kind: AllowedAdminWrites, By: in.ID}) })
	}
	l = l.With(rec.To, func(r *Record) {
		r.Unconfirmed, r.Held = gtid.Set{}, Threads{}
		r.Undo = r.Undo.Without(StoppedInRecovery, StartedReceiver, RemovedDelay, DisabledSemiSync)
		if in.SettingsOf(in.From).SemiSync {
			r.Undo = r.Undo.With(Undo{Kind: DisabledSemiSync, By: in.ID})
		}
	})
	return l.With(in.From, func(r *Record) {
		own := h
		own.FromBootID = in.FromBootID
		own.AwaitsComparison = rec.Outcome.HasPromoted() && (in.Kind == KindFailover || len(rec.Lost) > 0)
		r.PrimaryChange, r.WasUnsynced = &own, r.WasUnsynced || in.WasUnsynced
		if rec.Outcome == RolledBack {
			r.Undo = r.Undo.With(Undo{Kind: LateReadOnly, By: in.ID})
		}
	})
}

// withEventsDue marks the servers whose scheduled events a recovery has begun to change.
func (l Records) withEventsDue(rec *Recovery) Records {
	in := &rec.Intent
	if in.IsInStandby || rec.To == "" {
		return l
	}
	wasReopened := slices.ContainsFunc(rec.Steps, func(s StepResult) bool { return s.Step.Kind == SetWritable })
	if rec.To == in.From && !wasReopened {
		return l
	}
	due := cmp.Or(l.Of(in.From).EventsDue, &EventsDue{From: in.From})
	mark := func(r *Record) { r.EventsDue = due }
	return l.With(in.From, mark).With(rec.To, mark)
}

// KnownRestart returns the recorded boot ID, and what that restart may have discarded.
func (r *Record) KnownRestart() Restart {
	return Restart{BootID: r.BootID, Discarded: r.Acks.Discarded}
}

// MarkAsAcknowledger notes that the server may acknowledge commits since a start.
func (r *Record) MarkAsAcknowledger(in Restart) {
	r.Acks.May, r.Acks.Until = true, nil
	if in.BootID != "" && in.BootID != r.BootID {
		r.Acks.BootID, r.Acks.Discarded = in.BootID, cmp.Or(in.Discarded, r.Acks.Discarded)
	}
}
