package model

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Change is a temporary change that a step is about to make on its server, or the end of one. The
// adapter derives it from its own reading, and the leader commits it before the statement is sent.
// So the next leader can undo it, and nothing is restored from an older reading.
type Change struct {
	// Stops are the running threads of Channel that the step stops.
	Stops   Threads `json:"stops,omitzero"`
	Channel string  `json:"channel,omitempty"`
	// HasResumed is true if the step has started the stopped threads again.
	HasResumed bool `json:"has_resumed,omitempty"`
	// StartsReceiver is true if the step starts a receiver that it has found stopped.
	StartsReceiver bool `json:"starts_receiver,omitempty"`
	// RemovesDelay is the replication delay that the step removes.
	RemovesDelay topology.Duration `json:"removes_delay,omitempty"`
	// Suspended replaces that of the record.
	Suspended *Suspended `json:"suspended,omitempty"`
	// Relaxes contains the earlier settings if the step is about to turn syncing off.
	Relaxes Relaxed `json:"relaxes,omitzero"`
	// SyncedIn is the boot ID with which the server has its own sync settings again.
	SyncedIn string `json:"synced_in,omitempty"`
	// Unconfirmed is added to that of the record.
	Unconfirmed *gtid.Set `json:"unconfirmed,omitempty"`
	// Revert replaces that of the record.
	Revert *ProvedRevert `json:"revert,omitzero" feature:"revert_records"`
}

// Suspended are the settings that Remora has turned off until a server has applied its relay log.
type Suspended struct {
	// Workers is the number of parallel appliers.
	Workers int `json:"workers,omitempty"`
	// AckWait is true if the server was a semi-sync source.
	AckWait bool `json:"ack_wait,omitempty"`
}

// RunningThreads returns the threads of a channel that are not stopped.
func RunningThreads(src *topology.Source) Threads {
	return Threads{Receiver: src.IO != topology.ThreadNo, Applier: src.SQL != topology.ThreadNo}
}

// ToRecord returns the part of a change that the ledger needs. `in` is the open recovery, or nil.
// Its intent already says that Remora stops replicas, so a usual failover needs no further commit.
func (c Change) ToRecord(step *Step, r *Record, in *Intent) Change {
	c.HasResumed = c.HasResumed && r.Undo.Has(StoppedThreads)
	if c.SyncedIn != "" && c.SyncedIn == step.Limits.KeptRelaxedIn {
		c.SyncedIn = r.Undo.Earlier(RelaxedSyncing).Syncing.BootID
	}
	_, restarts := step.Starts()
	var held Threads // by a reading from before the recovery
	if in == nil {
		c.RemovesDelay = 0
	} else {
		known := r.Undo.ManualSettings().Stopped.With(r.Undo.Earlier(StoppedThreads).Running)
		held = in.SettingsOf(step.Target).Stopped.With(r.Held).Without(known)
	}
	c.StartsReceiver = c.StartsReceiver && held.Receiver
	if c.Channel != topology.UpstreamChannel && step.Kind != FollowUpstream {
		if in != nil {
			c.Stops = c.Stops.Among(held) // a person has started them since that reading
		} else if !restarts {
			c.Stops = Threads{}
		}
	}
	if !c.Stops.Any() {
		c.Channel = ""
	}
	return c
}

// Note adds the result of [Change.ToRecord] to a record.
func (r *Record) Note(c Change, now time.Time) {
	add := func(kind UndoKind, earlier EarlierState) {
		r.Undo = r.Undo.With(Undo{Kind: kind, Earlier: earlier, At: now})
	}
	if c.Stops.Any() {
		add(StoppedThreads, EarlierState{Channel: c.Channel, Running: c.Stops.With(r.Undo.StoppedOn(c.Channel))})
		r.Held = r.Held.Without(c.Stops)
	}
	if c.HasResumed {
		r.Undo = r.Undo.Without(StoppedThreads)
	}
	if c.StartsReceiver {
		add(StartedReceiver, EarlierState{})
	}
	if c.RemovesDelay != 0 {
		add(RemovedDelay, EarlierState{Delay: c.RemovesDelay})
	}
	if c.Suspended != nil {
		r.Undo = r.Undo.Without(SuspendedSettings)
		if *c.Suspended != (Suspended{}) {
			add(SuspendedSettings, EarlierState{Suspended: *c.Suspended})
		}
	}
	if c.Unconfirmed != nil {
		r.Unconfirmed = r.Unconfirmed.Union(*c.Unconfirmed)
	}
	if c.Revert != nil {
		r.Revert = c.Revert
		r.Extra.Remove(c.Revert.Set)
	}
	if c.Relaxes.IsSet() && !r.Undo.Has(RelaxedSyncing) {
		add(RelaxedSyncing, EarlierState{Syncing: c.Relaxes})
	}
	if c.SyncedIn != "" {
		r.endRelaxed(c.SyncedIn, now)
	}
}

// endRelaxed taints a server that has restarted before its commits were synced.
func (r *Record) endRelaxed(bootID string, now time.Time) {
	if relaxed := r.Undo.Earlier(RelaxedSyncing).Syncing; relaxed.IsSet() && relaxed.BootID != bootID {
		r.Taints = append(slices.Clip(r.Taints), Taint{Server: r.Addr, Since: now, Reason: RestartedWhileRelaxed})
	}
	r.Undo = r.Undo.Without(RelaxedSyncing)
}
