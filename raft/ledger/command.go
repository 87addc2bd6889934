package ledger

import (
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Command is one entry of the log: an ID, a time, and exactly one operation.
type Command struct {
	// ID is unique. A command that is sent again after an unknown outcome keeps its ID; a new attempt
	// after a refusal gets a new one.
	ID string    `json:"id"`
	At time.Time `json:"at"` // on the clock of the sender
	// By is the person who requested the command, for its event.
	By string `json:"by,omitempty"`
	// Legacy is set by [DecodeCommand].
	Legacy LegacyEntry `json:"-"`

	Found           *Found           `json:"found,omitempty" action:"start the fleet"`
	Configure       *Configure       `json:"configure,omitempty" action:"change the configuration"`
	RecordVoter     *RecordVoter     `json:"record_voter,omitempty" action:"record the voter"`
	SetPhase        *SetPhase        `json:"set_phase,omitempty" action:"drain the node"`
	RecordPassword  *RecordPassword  `json:"record_password,omitempty" action:"record the password"`
	RegisterNode    *RegisterNode    `json:"register_node,omitempty" action:"register the node"`
	ForgetNode      *ForgetNode      `json:"forget_node,omitempty" action:"remove the node"`
	Discover        *Discover        `json:"discover,omitempty" action:"add servers"`
	Forget          *Forget          `json:"forget,omitempty" action:"remove the server"`
	SetRoute        *SetRoute        `json:"set_route,omitempty" action:"set the route"`
	Begin           *Begin           `json:"begin,omitempty" action:"start the recovery"`
	Retarget        *Retarget        `json:"retarget,omitempty" action:"change the new primary"`
	Anchor          *Anchor          `json:"anchor,omitempty" action:"record the binlog position"`
	HoldWrites      *HoldWrites      `json:"hold_writes,omitempty" action:"hold writes"`
	Decline         *Decline         `json:"decline,omitempty" action:"cancel the recovery"`
	Abort           *Abort           `json:"abort,omitempty" action:"abort the recovery"`
	Reopen          *Reopen          `json:"reopen,omitempty" action:"change the direction of the failover"`
	Cancel          *Cancel          `json:"cancel,omitempty" action:"cancel the recovery"`
	CommitRoute     *CommitRoute     `json:"commit_route,omitempty" action:"commit the route"`
	Conclude        *Conclude        `json:"conclude,omitempty" action:"end the recovery"`
	Acknowledge     *Acknowledge     `json:"acknowledge,omitempty" action:"acknowledge"`
	SetDowntime     *SetDowntime     `json:"set_downtime,omitempty" action:"start the downtime"`
	EndDowntime     *EndDowntime     `json:"end_downtime,omitempty" action:"end the downtime"`
	BeginClone      *BeginClone      `json:"begin_clone,omitempty" action:"start the clone"`
	EndClone        *EndClone        `json:"end_clone,omitempty" action:"end the clone"`
	UpdateRecords   *UpdateRecords   `json:"update_records,omitempty" action:"update the server records"`
	NoteChange      *NoteChange      `json:"note_change,omitempty" action:"record the temporary change"`
	MayAcknowledge  *MayAcknowledge  `json:"may_acknowledge,omitempty" action:"record the semi-sync replica"`
	NoteCommit      *NoteCommit      `json:"note_commit,omitempty" action:"record the first commit"`
	NoteShutdown    *NoteShutdown    `json:"note_shutdown,omitzero" action:"record the shutdown" feature:"shutdown"`
	LowerWait       *LowerWait       `json:"lower_wait,omitzero" action:"lower the semi-sync wait" feature:"lone_primary"`
	ProveWait       *ProveWait       `json:"prove_wait,omitzero" action:"record the semi-sync wait" feature:"lone_primary"`
	CorrectLoss     *CorrectLoss     `json:"correct_loss,omitempty" action:"correct the loss"`
	Rescue          *RecordSaved     `json:"rescue,omitempty" action:"record saved transactions"`
	ExpireRescues   *ExpireSaved     `json:"expire_rescues,omitempty" action:"expire saved transactions"`
	RecordHook      *RecordHook      `json:"record_hook,omitempty" action:"record the hook"`
	NoteHookRun     *NoteHookRun     `json:"note_hook_run,omitempty" action:"record the run of the hook"`
	AddToken        *AddToken        `json:"add_token,omitempty" action:"create the token"`
	RevokeToken     *RevokeToken     `json:"revoke_token,omitempty" action:"revoke the token"`
	Trust           *Trust           `json:"trust,omitzero" action:"trust the servers" feature:"trusted_servers"`
	Distrust        *Distrust        `json:"distrust,omitzero" action:"end the trust" feature:"trusted_servers"`
	Identify        *Identify        `json:"identify,omitempty" action:"record the server IDs"`
	Pause           *Pause           `json:"pause,omitempty" action:"pause"`
	Resume          *Resume          `json:"resume,omitempty" action:"resume"`
	Manage          *Manage          `json:"manage,omitempty" action:"manage the cluster"`
	RecordEvents    *RecordEvents    `json:"record_events,omitempty" action:"record events"`
	Expire          *Expire          `json:"expire,omitempty" action:"expire pauses"`
	Settle          *Settle          `json:"settle,omitempty" action:"record the stored routes"`
	RecordOverride  *RecordOverride  `json:"record_override,omitempty" action:"record the change of a proxy"`
	Release         *Release         `json:"release,omitempty" action:"release the cluster"`
	BeginOperation  *BeginOperation  `json:"begin_operation,omitempty" action:"start the operation"`
	UpdateOperation *UpdateOperation `json:"update_operation,omitempty" action:"change the operation"`
	EndManual       *EndManual       `json:"end_manual,omitempty" action:"record running replicas"`
	ConfirmData     *ConfirmData     `json:"confirm_data,omitzero" action:"confirm the data" feature:"doubts"`
	SetProperties   *SetProperties   `json:"set_properties,omitempty" action:"change the properties"`
	SetSite         *SetSite         `json:"set_site,omitempty" action:"change the state of the site"`
	Upgrade         *Upgrade         `json:"upgrade,omitempty" action:"upgrade the fleet"`
}

// RegisterNode adds a sidecar or changes its data. With another ID it replaces the sidecar of that
// name.
type RegisterNode struct {
	Node Node `json:"node"` // the ledger sets Since and Phase, and keeps Role if the ID is the same
	// Epoch is the highest epoch that the sidecar has ever acknowledged, according to its own disk.
	// Later commands set only higher epochs. 0: the sidecar has acknowledged none.
	Epoch uint64 `json:"epoch,omitempty"`
	// SpecsVersion is the version of the configuration that the sidecar has stored.
	SpecsVersion uint64 `json:"specs_version,omitempty"`
}

// ForgetNode removes a sidecar.
type ForgetNode struct {
	Name string `json:"name"`
	// IsFenced is true if the sidecar has fenced its proxy for good.
	IsFenced bool `json:"is_fenced,omitempty"`
}

// Discover adds servers to a cluster. It creates the cluster if necessary.
type Discover struct {
	Cluster string          `json:"cluster"`
	Addrs   []topology.Addr `json:"addrs"`
	// Observe creates the cluster in observe mode. It has no effect on an existing cluster.
	Observe bool `json:"observe,omitempty"`
	// AwaitsChecks makes Observe last only until the cluster passes the checks.
	AwaitsChecks bool `json:"awaits_checks,omitzero" feature:"awaits_checks"`
}

// Identify records which servers answer at the addresses of a cluster.
type Identify struct {
	Cluster string         `json:"cluster"`
	Servers []model.Record `json:"servers"` // only Addr, Names and Identity count
}

// Forget removes a server from a cluster. The ledger refuses this if the server is in the
// route or in the open intent. A cluster without a route is removed with its last server.
type Forget struct {
	Cluster string        `json:"cluster"`
	Addr    topology.Addr `json:"addr"`
}

// SetRoute commits the first route of a cluster, or changes the readers. It never replaces a
// writer: only an intent can do that.
type SetRoute struct {
	Cluster string `json:"cluster"`
	// Expect is the epoch of the route on which the decision was based. If the current route has
	// another epoch, the ledger refuses the command.
	Expect  uint64            `json:"expect"`
	Writer  topology.Addr     `json:"writer,omitempty"`
	Readers []topology.Reader `json:"readers,omitempty"`
	// Replication and Rows are those of [topology.Route]. If they are nil, the route keeps its own.
	Replication []topology.ListedServer `json:"replication,omitempty"`
	Rows        []topology.Row          `json:"rows,omitzero"`
	// Site is the record with which a site begins. Only the first route has one.
	Site model.Site `json:"site,omitzero"`
}

// Settle records that every sidecar has stored the current route, so that all servers in it can be
// promoted. See [Cluster.Promotable].
type Settle struct {
	Cluster string `json:"cluster"`
	Epoch   uint64 `json:"epoch"`
}

// RecordOverride records an operator's change of a proxy. The sidecar then applies the route again.
type RecordOverride struct {
	Cluster  string            `json:"cluster"`
	Override topology.Override `json:"override"`
}

// Begin opens an intent. The ledger sets its Epoch. From then on [Cluster.Desired] blocks writes,
// unless the intent first moves replicas (see [model.Intent.Regroups]).
type Begin struct {
	Intent model.Intent `json:"intent"`
	Expect uint64       `json:"expect"` // as in [SetRoute]
	// Readers replace those of the route, so that a failed primary gets no reads; nil: they stay.
	Readers []topology.Reader `json:"readers,omitempty"`
	// Hooks are the results of the hooks that have run before the recovery.
	Hooks []model.HookResult `json:"hooks,omitempty"`
	// Appeared are findings that no event has announced yet, so that their events come before that of
	// the recovery.
	Appeared []Finding `json:"appeared,omitempty"`
}

// Decline records that a recovery was stopped before it started, by a hook or because the situation
// had changed. It only adds the recovery to the history.
type Decline struct {
	Intent       model.Intent       `json:"intent"`
	Error        string             `json:"error"` // a sentence with the reason
	Hooks        []model.HookResult `json:"hooks,omitempty"`
	PendingHooks policy.HookPoint   `json:"pending_hooks,omitempty"` // the hooks that must run now
	// Lost is what the primary lacks after an outage.
	Lost []model.LostPart `json:"lost,omitempty"`
	// Replaces is the ID of an earlier declined recovery, if this one is a new attempt. The earlier
	// one is removed from the history. Its PendingHooks and the results of its hooks for detection
	// and failure are copied to the new one, because these hooks run only once for all attempts.
	Replaces string `json:"replaces,omitempty"`
}

// Retarget changes the new primary of the open intent. It is possible until the route is committed.
// A recovery that was cancelled, or that reopens its old primary, continues with that target.
type Retarget struct {
	Cluster  string        `json:"cluster"`
	IntentID string        `json:"intent_id"`
	To       topology.Addr `json:"to"`
	// By is the operator who asked for the change. It is empty if Remora decided it. Chosen says that
	// the operator named To. With By, Waived replaces that of the intent.
	By     string       `json:"by,omitempty"`
	Chosen bool         `json:"chosen,omitempty"`
	Waived model.Waived `json:"waived,omitempty"`
	// LackingErrant replaces [model.Intent.LackingErrant].
	LackingErrant []topology.Addr `json:"lacking_errant,omitempty"`
}

// HoldWrites is the command after the open intent has moved its replicas (see
// [model.Intent.Regroup]). From now on all proxies must pause writes. The intent gets a new epoch
// for that.
type HoldWrites struct {
	Cluster  string `json:"cluster"`
	IntentID string `json:"intent_id"`
}

// Anchor records the binary log position of To from which the other replicas continue. The leader
// records it before To accepts writes, because without GTID nobody can find the position later.
type Anchor struct {
	Cluster  string       `json:"cluster"`
	IntentID string       `json:"intent_id"`
	Anchor   model.Anchor `json:"anchor"`
}

// Abort sets the deadline of the open switchover to now, because a step has failed. So the leader
// rolls the switchover back immediately. After the route is committed, this is refused.
type Abort struct {
	Cluster  string `json:"cluster"`
	IntentID string `json:"intent_id"`
	Reason   string `json:"reason"` // a sentence that says what failed
}

// CommitRoute sets the route to the new primary of the intent, so that all proxies send writes to
// it. After it, no rollback is possible. The leader can repeat it with other readers until
// Conclude.
type CommitRoute struct {
	Cluster     string                  `json:"cluster"`
	IntentID    string                  `json:"intent_id"`
	Writer      topology.Addr           `json:"writer"`
	Readers     []topology.Reader       `json:"readers,omitempty"`
	Steps       []model.StepResult      `json:"steps,omitempty"`   // executed steps that are not recorded yet
	BootID      string                  `json:"boot_id,omitempty"` // of the writer
	Replication []topology.ListedServer `json:"replication,omitempty"`
	// Executed are the transactions of Writer.
	Executed gtid.Set `json:"executed,omitzero"`
	// Guarantee is that of the promotion. It can only weaken that of the intent.
	Guarantee model.Guarantee `json:"guarantee,omitzero"`
}

// Conclude ends the open intent. The outcome must be Succeeded after CommitRoute, and RolledBack
// before it. RolledBack lets the proxies send writes to From again.
type Conclude struct {
	Cluster         string             `json:"cluster"`
	IntentID        string             `json:"intent_id"`
	Outcome         model.Outcome      `json:"outcome"`
	To              topology.Addr      `json:"to,omitempty"` // the primary now, for a check; may be empty
	Steps           []model.StepResult `json:"steps,omitempty"`
	Error           string             `json:"error,omitempty"`
	Lost            []model.LostPart   `json:"lost,omitempty"`
	MissingReplicas []topology.Addr    `json:"missing_replicas,omitempty"`
	PendingHooks    policy.HookPoint   `json:"pending_hooks,omitempty"` // the hooks that must run now
	// These fields are those of [model.Recovery].
	CommittedAt    time.Time `json:"committed_at,omitzero"`
	AwaitsCommit   bool      `json:"awaits_commit,omitempty"`
	WritesHeldAt   time.Time `json:"writes_held_at,omitzero"`
	WritesOpenedAt time.Time `json:"writes_opened_at,omitzero"`
}

// Acknowledge records that an operator has seen one or all ended recoveries.
type Acknowledge struct {
	Cluster    string                `json:"cluster"`
	RecoveryID string                `json:"recovery_id,omitempty"` // empty: all that are not acknowledged
	Ack        model.Acknowledgement `json:"ack"`                   // zero At: the time of the command
}

// SetDowntime starts the downtime of a server, or changes its end.
type SetDowntime struct {
	Cluster  string         `json:"cluster"`
	Downtime model.Downtime `json:"downtime"`
}

// EndDowntime ends the downtime of a server early.
type EndDowntime struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
}

// BeginClone records that Remora is going to replace the data of a server. The server cannot
// become the primary until EndClone. After an interrupted clone, another BeginClone is possible.
type BeginClone struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
	Cloning model.Cloning `json:"cloning"` // zero Since: the time of the command
}

// EndClone records that the data of a server are complete again.
type EndClone struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
	// Unchanged is true if the clone has not changed the data.
	Unchanged bool `json:"unchanged,omitempty"`
	// IsRestored is true if an operator has replaced the data, which may have changed the identity.
	IsRestored bool `json:"is_restored,omitempty"`
}

// RecordHook adds the result of a hook to an open or ended recovery. Done says that all due hooks
// have run. With Done, Result may be nil.
type RecordHook struct {
	Cluster    string            `json:"cluster"`
	RecoveryID string            `json:"recovery_id"`
	Result     *model.HookResult `json:"result,omitempty"`
	Done       bool              `json:"done,omitempty"`
}

// RecordSaved records that a sidecar has saved the errant transactions of a server as SQL.
type RecordSaved struct {
	Cluster string          `json:"cluster"`
	Rescued model.SavedFile `json:"rescued"` // zero At: the time of the command
	// BeforeCrash are the transactions that may all have been waiting for a replica when the server
	// crashed.
	BeforeCrash gtid.Set `json:"before_crash,omitzero"`
}

// ExpireSaved records that servers no longer have the transactions in some files.
type ExpireSaved struct {
	Cluster string   `json:"cluster"`
	Files   []string `json:"files"`
}

// maxCommand is the maximum size of a log entry in bytes. Every node keeps all entries in memory
// and on disk.
const maxCommand = 1 << 20

// maxSpecs replaces maxCommand for the configuration of the clusters. One cluster needs about 1.5
// KiB.
const maxSpecs = 24 << 20

// Encode returns the log entry for a command. It returns an error if the entry is larger than 1
// MiB, or if nodes could not decode it, for example because of an invalid address. Such an entry
// would stop every node.
func (c Command) Encode() ([]byte, error) {
	data, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode command %s: %w", c.ID, err)
	}
	limit := maxCommand
	if c.Found != nil || c.Configure != nil {
		limit = maxSpecs
	}
	if len(data) > limit {
		return nil, fmt.Errorf("the request is too large: it is %d bytes, but the limit is %d bytes; "+
			"shorten the text that you entered", len(data), limit)
	}
	if _, err := DecodeCommand(data); err != nil {
		return nil, err
	}
	return data, nil
}

// DecodeCommand decodes a log entry of any format up to [Version]. An unknown field is an error.
func DecodeCommand(data []byte) (Command, error) {
	var c Command
	err := decodeStrictly(data, &c)
	hasClusters := c.Found != nil || c.Configure != nil
	if !IsMarked(c.ID) && (err != nil || (hasClusters && configuresLegacy(data))) {
		if legacy := new(legacyCommand); decodeStrictly(data, legacy) == nil {
			c, err = legacy.current(), nil
		}
	}
	if err != nil {
		return Command{}, fmt.Errorf("decode command %s: %w", c.ID, err)
	}
	if _, _, err := c.operation(); err != nil {
		return Command{}, err
	}
	if c.Upgrade != nil && c.Upgrade.Version > Version {
		return Command{}, errNewer("the fleet", c.Upgrade.Version)
	}
	if c.Found != nil && c.Found.Format > Version {
		return Command{}, errNewer("the fleet", c.Found.Format)
	}
	topology.MakeTimesWritable(&c) // the state keeps these times, and snapshots must contain them
	return c, nil
}

// entry is the position and the time of a command.
type entry struct {
	epoch uint64 // the epoch for a route or an intent that the command sets
	at    time.Time
	by    string // who requested the command
}

// operation returns the one operation of a command, and what it does: "set downtime".
func (c Command) operation() (op any, action string, err error) {
	count := 0
	for field, value := range reflect.ValueOf(c).Fields() {
		if value.Kind() == reflect.Pointer && !value.IsNil() {
			op, action, count = value.Interface(), field.Tag.Get("action"), count+1
		}
	}
	if count != 1 {
		return nil, "", fmt.Errorf("command %q must contain exactly one supported operation, but it contains %d", c.ID, count)
	}
	return op, action, nil
}
