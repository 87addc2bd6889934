package model

import (
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// EffectKind is something that a step destroys, or a setting of a person that it changes.
type EffectKind string

// The effects that destroy something.
const (
	DeletesRelayLog    EffectKind = "deletes_relay_log"
	DeletesUpstreamLog EffectKind = "deletes_upstream_log" // the relay log of the upstream channel
	DeletesBinaryLog   EffectKind = "deletes_binary_log"
	DeletesData        EffectKind = "deletes_data"
	RevertsRows        EffectKind = "reverts_rows"
	EndsSessions       EffectKind = "ends_sessions" // also their running statements
	Reconnects         EffectKind = "reconnects"    // ends a working connection of the receiver
)

// The effects that change a setting.
const (
	StartsReceiver  EffectKind = "starts_receiver"
	StartsApplier   EffectKind = "starts_applier" // which also removes an UNTIL condition
	RestartsApplier EffectKind = "restarts_applier"
	RelaxesSyncing  EffectKind = "relaxes_syncing"
	RemovesDelay    EffectKind = "removes_delay"
	SetsChannel     EffectKind = "sets_channel" // the account, the heartbeat period and the retries
	ChangesSemiSync EffectKind = "changes_semi_sync"
	EnablesWrites   EffectKind = "enables_writes" // turns off offline_mode and transaction_read_only
	// FencesProxies is the effect that the servers no longer confirm the route of a silent sidecar.
	FencesProxies EffectKind = "closes_proxies"
)

// Effect is what a step will do in the present state of its server.
type Effect struct {
	// Kind is the kind of effect, such as "deletes_relay_log".
	Kind EffectKind `json:"kind"`
	// Message describes the effect. It starts with a verb: "deletes the relay log of db2:3306".
	Message string `json:"message"`
}

// Limits are the guard's orders to the executor of a step. The zero value is for an outage.
type Limits struct {
	// IsChecked is true if the guard has allowed the step. The leader executes no other.
	IsChecked bool
	// NeedsEvidence is true if clients can write, or could without Remora. So a session is ended only
	// if it is known to block the step, and a statement only if the server can undo it.
	NeedsEvidence bool
	// KeepsClients is true if read_only is enough. Then sessions that do not write stay connected,
	// except for those of PrivilegedUsers, whom read_only does not stop, and for Attached, which
	// would get errors until their proxy ends them.
	KeepsClients    bool
	PrivilegedUsers []string
	Attached        []topology.Connection
	// FormerReplicas are the names of the servers that were read without the target as a source. If it
	// still lists one of them as its replica, that connection is dead.
	FormerReplicas []topology.Addr
	// Judged is what the target had executed when the guard allowed its revert.
	Judged gtid.Set
	// KeepsApplier is true if a stopped applier stays stopped.
	KeepsApplier bool
	// KeepsReceiver is true if a stopped receiver only gets its new source, and stays stopped.
	KeepsReceiver bool
	// LowersWait is true if the step lets a primary wait for fewer replicas than the policy asks for.
	// The leader records that first, and sends the statement only with its lock on the server.
	LowersWait bool
	// RoundTrip is that to the target. The time limits of the step grow with it.
	RoundTrip topology.Duration
	// Restart is what the assessment has concluded about the last start of the target.
	Restart Restart
	// KeptRelaxedIn is the boot ID of a later run of a relaxed target that has lost no commits.
	KeptRelaxedIn string
}

// Threads selects replication threads.
type Threads struct {
	// Receiver is the IO thread.
	Receiver bool `json:"receiver,omitempty"`
	// Applier is the SQL thread.
	Applier bool `json:"applier,omitempty"`
}

// Any reports whether at least one thread is selected.
func (t Threads) Any() bool { return t.Receiver || t.Applier }

// With returns the threads that t or o selects.
func (t Threads) With(o Threads) Threads {
	return Threads{Receiver: t.Receiver || o.Receiver, Applier: t.Applier || o.Applier}
}

// Among returns the threads that both select.
func (t Threads) Among(o Threads) Threads {
	return Threads{Receiver: t.Receiver && o.Receiver, Applier: t.Applier && o.Applier}
}

// Without returns the threads that only t selects.
func (t Threads) Without(o Threads) Threads {
	return Threads{Receiver: t.Receiver && !o.Receiver, Applier: t.Applier && !o.Applier}
}

// ManualSettings are the settings of a person on one server that a recovery may have to change.
type ManualSettings struct {
	// Stopped are the replication threads that the person has stopped.
	Stopped Threads `json:"stopped,omitzero"`
	// Delay is the replication delay.
	Delay topology.Duration `json:"delay,omitempty"`
	// SemiSync is true if commits wait for a replica, although the policy does not require it.
	SemiSync bool `json:"semi_sync,omitempty"`
	// AllowsAdminWrites is true if a MySQL replica has read_only without super_read_only.
	AllowsAdminWrites bool `json:"allows_admin_writes,omitempty"`
}

// ServerSettings are the [ManualSettings] of one server.
type ServerSettings struct {
	Server topology.Addr `json:"server"`
	// Settings are those from before the recovery.
	Settings ManualSettings `json:"settings"`
}

// SettingsOf returns what a person had set on a server when the recovery began.
func (i *Intent) SettingsOf(a topology.Addr) ManualSettings {
	s, _ := xslices.Find(i.Settings, func(s ServerSettings) bool { return s.Server == a })
	return s.Settings
}
