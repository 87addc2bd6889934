package model

import (
	"cmp"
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
}

// TemporaryStop is a stop of replication that Remora has to end.
type TemporaryStop struct {
	// Channel is the name of the channel.
	Channel string `json:"channel,omitempty"`
	// Threads are those that were running.
	Threads Threads `json:"threads"`
	// At is when the step has announced the stop.
	At time.Time `json:"at"`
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
	c.HasResumed = c.HasResumed && r.Interrupted.Threads.Any()
	if c.SyncedIn != "" && c.SyncedIn == step.Limits.KeptRelaxedIn {
		c.SyncedIn = r.Relaxed.BootID
	}
	_, restarts := step.Starts()
	var held Threads // by a reading from before the recovery
	if in == nil {
		c.RemovesDelay = 0
	} else {
		held = in.SettingsOf(step.Target).Stopped.With(r.Held).Without(r.Restore.Stopped).Without(r.Interrupted.Threads)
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
	if c.Stops.Any() {
		r.Interrupted = TemporaryStop{Channel: c.Channel, Threads: c.Stops.With(r.Interrupted.On(c.Channel)), At: now}
		r.Held = r.Held.Without(c.Stops)
	}
	if c.HasResumed {
		r.Interrupted = TemporaryStop{}
	}
	r.Restore.Stopped.Receiver = r.Restore.Stopped.Receiver || c.StartsReceiver
	r.Restore.Delay = cmp.Or(c.RemovesDelay, r.Restore.Delay)
	if c.Suspended != nil {
		r.Suspended = *c.Suspended
	}
	if c.Unconfirmed != nil {
		r.Unconfirmed = r.Unconfirmed.Union(*c.Unconfirmed)
	}
	r.Relaxed = cmp.Or(r.Relaxed, c.Relaxes)
	if c.SyncedIn != "" {
		r.endRelaxed(c.SyncedIn, now)
	}
}

// endRelaxed taints a server that has restarted before its commits were synced.
func (r *Record) endRelaxed(bootID string, now time.Time) {
	if r.Relaxed.IsSet() && r.Relaxed.BootID != bootID {
		r.Taints = append(slices.Clip(r.Taints), Taint{Server: r.Addr, Since: now, Reason: RestartedWhileRelaxed})
	}
	r.Relaxed = Relaxed{}
}

// On returns the threads of a channel that the stop concerns.
func (s TemporaryStop) On(channel string) Threads {
	if s.Channel != channel {
		return Threads{}
	}
	return s.Threads
}
