package model

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// UndoKind names a change that Remora makes on a server for a while. Package assess decides from
// the readings when each kind no longer needs to be undone.
type UndoKind string

// The kinds.
const (
	// StoppedThreads means that a step has announced to stop threads, and has not started them again.
	StoppedThreads UndoKind = "stopped_threads"
	// StoppedInRecovery means that a recovery may have left replication stopped.
	StoppedInRecovery UndoKind = "stopped_in_recovery"
	// StartedReceiver means that a recovery has started a receiver that a person had stopped.
	StartedReceiver UndoKind = "started_receiver"
	// RemovedDelay means that a recovery has removed the replication delay.
	RemovedDelay UndoKind = "removed_delay"
	// DisabledSemiSync means that a recovery has turned off the semi-sync that a person had enabled.
	DisabledSemiSync UndoKind = "disabled_semi_sync"
	// SuspendedSettings means that settings are off until the server has applied its relay log.
	SuspendedSettings UndoKind = "suspended_settings"
	// RelaxedSyncing lasts from before Remora relaxes the syncing until all commits are on the disk.
	RelaxedSyncing UndoKind = "relaxed_syncing"
	// AllowedAdminWrites means that an abandoned promotion may have left super_read_only off.
	AllowedAdminWrites UndoKind = "allowed_admin_writes"
	// LateReadOnly means that a delayed statement of a rolled back recovery may set the primary
	// read-only.
	LateReadOnly UndoKind = "late_read_only"
)

// Undo is a change that Remora has made on a server, or may have made, and has to undo.
type Undo struct {
	// Kind is what has changed.
	Kind UndoKind `json:"kind"`
	// Earlier is the state before the change.
	Earlier EarlierState `json:"earlier,omitzero"`
	// By is the ID of the recovery that has left the change at its end. It is empty if a step has
	// announced the change.
	By string `json:"by,omitempty"`
	// At is when a step has announced the change.
	At time.Time `json:"at,omitzero"`
}

// EarlierState contains the values that an [Undo] restores. Each kind uses only its own fields.
type EarlierState struct {
	// Channel is the name of the channel, for stopped_threads.
	Channel string `json:"channel,omitempty"`
	// Running are the threads that were running, for stopped_threads.
	Running Threads `json:"running,omitzero"`
	// Delay is the replication delay, for removed_delay.
	Delay topology.Duration `json:"delay,omitempty"`
	// Suspended are the settings, for suspended_settings.
	Suspended Suspended `json:"suspended,omitzero"`
	// Syncing are the sync settings, for relaxed_syncing.
	Syncing Relaxed `json:"syncing,omitzero"`
}

// UndoList has at most one change of each kind, sorted by kind. No method changes the list, because
// readers of the ledger share it. An empty list is nil.
type UndoList []Undo

// Has reports whether the list contains a change of one of the kinds.
func (l UndoList) Has(kinds ...UndoKind) bool {
	return slices.ContainsFunc(l, func(u Undo) bool { return slices.Contains(kinds, u.Kind) })
}

// Earlier returns the state before a change; the zero value if there is no such change.
func (l UndoList) Earlier(kind UndoKind) EarlierState {
	u, _ := xslices.Find(l, func(u Undo) bool { return u.Kind == kind })
	return u.Earlier
}

// With returns the list with further changes, which replace those of the same kind.
func (l UndoList) With(changes ...Undo) UndoList {
	for _, u := range changes {
		l = append(l.Without(u.Kind), u)
		slices.SortFunc(l, func(a, b Undo) int { return cmp.Compare(a.Kind, b.Kind) })
	}
	return l
}

// Without returns the list without the changes of some kinds.
func (l UndoList) Without(kinds ...UndoKind) UndoList {
	return xslices.Filter(l, func(u Undo) bool { return !slices.Contains(kinds, u.Kind) })
}

// StoppedOn returns the threads of a channel that a step has announced to stop.
func (l UndoList) StoppedOn(channel string) Threads {
	if earlier := l.Earlier(StoppedThreads); earlier.Channel == channel {
		return earlier.Running
	}
	return Threads{}
}

// ManualSettings returns the settings of a person that Remora has to restore.
func (l UndoList) ManualSettings() ManualSettings {
	return ManualSettings{
		Stopped: Threads{Receiver: l.Has(StartedReceiver)}, Delay: l.Earlier(RemovedDelay).Delay,
		SemiSync: l.Has(DisabledSemiSync),
	}
}
