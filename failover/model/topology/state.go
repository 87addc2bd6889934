package topology

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// State is one complete reading of a server.
type State struct {
	// Flavor is "mariadb" or "mysql".
	Flavor string `json:"flavor"`
	// Version is the version as the server prints it.
	Version string `json:"version"`
	// ServerID is the server_id.
	ServerID uint32 `json:"server_id"`
	// ServerUUID is the server_uuid. Only MySQL has one.
	ServerUUID string `json:"server_uuid,omitempty"`
	// Machine identifies the host by a network card, together with the port of the server. Boot
	// changes with each start of the server. If both are equal, two addresses lead to the same
	// server.
	Machine string `json:"machine,omitempty"`
	// Boot changes with each start of the server, and when its clock is set back.
	Boot string `json:"boot,omitempty"`

	// ReportedAs is the address that the server reports to its source (report_host, report_port).
	// Empty: not configured.
	ReportedAs Addr `json:"reported_as,omitempty"`

	// ReadOnly is the value of read_only.
	ReadOnly bool `json:"read_only"`
	// SuperReadOnly is the value of super_read_only on MySQL.
	SuperReadOnly bool `json:"super_read_only"`

	// TxReadOnly is true if new sessions start with read-only transactions (transaction_read_only,
	// tx_read_only). OfflineMode is true if applications cannot log in (MySQL's offline_mode).
	TxReadOnly bool `json:"tx_read_only,omitempty"`
	// OfflineMode is the value of offline_mode on MySQL.
	OfflineMode bool `json:"offline_mode,omitempty"`

	// LogBin is true if the binary log is enabled.
	LogBin bool `json:"log_bin"`
	// LogClosed is true if the server has closed its binary log after an error, and continues without
	// it.
	LogClosed bool `json:"log_closed,omitempty"`
	// LogReplicaUpdates is true if replicated transactions are written to the binary log.
	LogReplicaUpdates bool `json:"log_replica_updates"`
	// BinlogFormat is ROW, MIXED or STATEMENT.
	BinlogFormat string `json:"binlog_format,omitempty"`
	// BinlogFilters are binlog_do_db and binlog_ignore_db as one text. Replicas never receive what
	// they exclude.
	BinlogFilters string `json:"binlog_filters,omitempty"`
	// MayLoseCommits is true if commits are not synced to disk: sync_binlog or
	// innodb_flush_log_at_trx_commit is not 1.
	MayLoseCommits bool `json:"may_lose_commits,omitempty"`
	// BuffersCommits is true if even a crash of the process loses commits:
	// innodb_flush_log_at_trx_commit is 0.
	BuffersCommits bool `json:"buffers_commits,omitempty"`
	// KeptCommitsOf is the boot ID of the previous run, if its unsynced commits have survived the
	// restart. See [History.NoteReach].
	KeptCommitsOf string `json:"kept_commits_of,omitempty"`
	// GTIDMode is gtid_mode of MySQL. It is "ON" on MariaDB, which always writes GTIDs.
	GTIDMode string `json:"gtid_mode,omitempty"`
	// GTIDStrict is the value of gtid_strict_mode on MariaDB. It is always true on MySQL.
	GTIDStrict bool `json:"gtid_strict,omitempty"`

	// Executed are all transactions that the server has executed: gtid_executed on MySQL;
	// gtid_binlog_state and gtid_slave_pos on MariaDB.
	Executed gtid.Set `json:"executed"`
	// Purged is the part of Executed that the binary logs do not contain any more (MySQL's
	// gtid_purged). Empty on MariaDB.
	Purged gtid.Set `json:"purged"`
	// LogGap are transactions that a MariaDB server has applied without writing them to its binary
	// log, as far as the sidecar has seen that. A replica that needs them would skip them.
	LogGap gtid.Set `json:"log_gap,omitzero"`
	// Unlogged is the part of MariaDB's gtid_slave_pos that the binary log does not continue. It is
	// not in Executed, because it usually dates from before a RESET MASTER.
	Unlogged gtid.Set `json:"unlogged,omitzero"`
	// LogTruncated is true if Unlogged was in Executed before the last restart. So a crash has
	// removed transactions from the binary log that the tables still contain.
	LogTruncated bool `json:"log_truncated,omitempty"`
	// LostTail are the last transactions of a MariaDB primary that did not sync its commits, if its
	// binary log lacks them after a restart. Its tables may still contain their rows. MySQL restores
	// such GTIDs from InnoDB.
	LostTail gtid.Set `json:"lost_tail,omitzero"`
	// LogEmpty is true if the binary logs contain no transaction, as after RESET MASTER. On MariaDB
	// they have not contained one since then.
	LogEmpty bool `json:"log_empty,omitempty"`
	// Lost are transactions that the server had at an earlier reading and does not have now. Recent
	// are transactions that it did not have some readings ago. The sidecar finds both by comparison
	// with earlier readings, see [History].
	Lost gtid.Set `json:"lost,omitzero"`
	// Recent are the transactions that the server did not have some readings ago.
	Recent gtid.Set `json:"recent,omitzero"`
	// UnchangedFor is how long a replica has received no transaction. 0: unknown.
	UnchangedFor Duration `json:"unchanged_for,omitempty"`
	// Waits are MariaDB's counters of the waits for acknowledgements. They stay in the sidecar.
	Waits WaitCounters `json:"-"`
	// Released are the transactions that the server had when a commit may last have returned without
	// an acknowledgement: after a KILL, or while semi-sync was off.
	Released gtid.Set `json:"released,omitzero" since:"3"`
	// Unguarded are the transactions that the server had GuardedFor ago. Since then each commit has
	// waited for acknowledgements, from the same replicas. GuardedFor is 0 if commits do not wait.
	Unguarded gtid.Set `json:"unguarded,omitzero"`
	// GuardedFor is how long each commit has waited for the same replicas. It is 0 if commits do not
	// wait.
	GuardedFor Duration `json:"guarded_for,omitempty"`
	// RestartGap is set if the server has restarted and did not replicate at the last reading before
	// that. Then Lost contains everything that the restart discarded. The value is the time between
	// that reading and this one.
	RestartGap Duration `json:"restart_gap,omitempty"`
	// FormerBootID is the boot ID of the server at that last reading. It is set together with
	// RestartGap.
	FormerBootID string `json:"former_boot_id,omitempty"`
	// LostFor is the time since Lost last grew.
	LostFor Duration `json:"lost_for,omitempty"`
	// LostInRestart is true if a restart has removed a part of Lost. So its rows may be gone too.
	LostInRestart bool `json:"lost_in_restart,omitempty"`
	// ObservedUptime is the time between the first reading after the start of the server and this
	// one. It is more exact than Uptime, which is in whole seconds. 0: unknown.
	ObservedUptime Duration `json:"observed_uptime,omitempty"`

	// Sources contains one entry for each replication channel. A primary has none.
	Sources []Source `json:"sources,omitempty"`
	// Applier is the speed of the default channel, or else of Upstream, while that is behind.
	Applier Applier `json:"applier,omitzero"`
	// Upstream is the channel [UpstreamChannel], which is not in Sources. Nil: there is none.
	Upstream *Source `json:"upstream,omitempty"`
	// HasUnprovedRevert is true from the commit of a revert until Remora has proved its result, and
	// has deleted the binary logs. The other fields omit the GTID of that commit.
	HasUnprovedRevert bool `json:"has_unproved_revert,omitzero" since:"2"`
	// Replicas are the connected replicas, by their report_host.
	Replicas []Addr `json:"replicas,omitempty"`
	// UnnamedReplicas counts the further replicas, which report no address, or that of another one.
	UnnamedReplicas int      `json:"unnamed_replicas,omitempty"`
	SemiSync        SemiSync `json:"semi_sync"`

	// Uptime is the time since the server started.
	Uptime Duration `json:"uptime"`
	// Connections is the value of Threads_connected.
	Connections int `json:"connections,omitempty"`
	// MaxConnections is the value of max_connections. It is 0 if that was not read.
	MaxConnections int `json:"max_connections,omitempty"`
	// FullStatementLimit is max_prepared_stmt_count while the server has reached it, and otherwise 0.
	FullStatementLimit int `json:"full_statement_limit,omitzero" since:"2"`
	// AccountChanges counts the statements since the start that may have changed an account. Only the
	// sidecar that has read the state knows it.
	AccountChanges int `json:"-"`

	// PersistedWritable are variables that were set with SET PERSIST (MySQL), and that make the
	// server writable after its next start. They override the option file.
	PersistedWritable []string `json:"persisted_writable,omitempty"`

	// Events describes the scheduled events. Nil: not read.
	Events *Events `json:"events,omitempty"`
	// EventsError describes which limit the last listing of the events has exceeded.
	EventsError string `json:"events_error,omitempty"`

	// Unread describes which optional parts of this reading are missing, with the errors of the
	// server.
	Unread string `json:"unread,omitempty"`
	// Group is "galera" or "group_replication" if the server is a member of such a cluster.
	Group GroupKind `json:"group,omitempty"`
}

// Events are the scheduled events of a server.
type Events struct {
	// Idle are the events that do not run although the server is the primary, as "database.event".
	Idle []string `json:"idle,omitempty"`
	// Enabled is true if the server has enabled events.
	Enabled bool `json:"enabled,omitempty"`
	// AlteredAt is the Unix time of the last change of any event; 0 if there is none.
	AlteredAt int64 `json:"altered_at,omitempty"`
	// ReadOnly is true if the server was read-only when the events were listed.
	ReadOnly bool `json:"read_only,omitempty"`
	// Waiting are the idle events of a writable server that are still disabled as on a replica.
	Waiting []string `json:"waiting,omitempty"`
	// WaitingCount is the number of the waiting events.
	WaitingCount int `json:"waiting_count,omitempty"`
	// OwnWaitingCount is how many of them were disabled on this server, and not by replication.
	OwnWaitingCount int `json:"own_waiting_count,omitempty"`
	// LacksNames is true if the lists are empty because too many events are idle.
	LacksNames bool `json:"lacks_names,omitempty"`
}

// HasNames reports whether the idle events are known; x may be nil.
func (x *Events) HasNames() bool { return x != nil && !x.LacksNames }

// Equal compares two listings, which may be nil.
func (x *Events) Equal(y *Events) bool { return x == y || reflect.DeepEqual(x, y) }

// UpstreamChannel is the name of the channel on which a primary replicates from its upstream.
const UpstreamChannel = "remora_upstream"

// AccessDenied is the [Source.IOErrno] after a wrong password.
const AccessDenied = 1045

// Source is one replication channel of a replica.
type Source struct {
	// Channel is the name of the channel. It is empty for the default channel.
	Channel string `json:"channel,omitempty"`
	// Addr is the address of the source, as the replica has it.
	Addr Addr `json:"addr"`
	// IO is the state of the thread that receives from the source.
	IO Thread `json:"io"`
	// SQL is the state of the thread that applies the relay log.
	SQL Thread `json:"sql"`

	// IOError is the last error of the IO thread.
	IOError string `json:"io_error,omitempty"`
	// SQLError is the last error of the SQL thread.
	SQLError string `json:"sql_error,omitempty"`
	// IOErrno and SQLErrno are the error numbers of the server; 0: no error.
	IOErrno int `json:"io_errno,omitempty"`
	// SQLErrno is the number of that error.
	SQLErrno int `json:"sql_errno,omitempty"`

	// HasUntil is true if replication was started with an UNTIL condition.
	HasUntil bool `json:"has_until,omitempty"`
	// WillSkip is true if somebody has told the applier to skip the next events (Skip_Counter).
	WillSkip bool `json:"will_skip,omitzero" since:"2"`
	// NeverConnected is true if the replica has not connected since its source was changed. So
	// replication was not started after the change.
	NeverConnected bool `json:"never_connected,omitempty"`

	// Received are the transactions that the replica has received, applied or not: Retrieved_Gtid_Set
	// on MySQL, Gtid_IO_Pos on MariaDB.
	Received gtid.Set `json:"received"`

	// HasOldPosition reports whether the source has refused a gtid_slave_pos that is behind the
	// replica's own binary log (MariaDB). A primary does not update that position.
	HasOldPosition bool `json:"has_old_position,omitempty"`

	// Forgotten are transactions that the replica applied but no longer counts as executed (MySQL).
	Forgotten gtid.Set `json:"forgotten,omitzero"`

	// Lag is Seconds_Behind_Source (Seconds_Behind_Master). Nil: the server does not know it.
	Lag *Duration `json:"lag,omitempty"`
	// LastLag is the last lag that the replica reported while both threads were running. Nil: both
	// are running now, or it is unknown.
	LastLag *PastLag `json:"last_lag,omitempty"`
	// Delay is the configured delay (MASTER_DELAY or SOURCE_DELAY).
	Delay Duration `json:"delay,omitempty"`
	// GTID is true if GTID positioning is on.
	GTID bool `json:"gtid"`
	// Filters describes the replication filters of the channel.
	Filters string `json:"filters,omitempty"`
	// TLS defines how the channel encrypts its connection.
	TLS ChannelTLS `json:"tls,omitzero" since:"2"`

	// ReadTo and AppliedTo are the positions in the binary log of the source up to which the replica
	// has received and applied it. Only set without GTID positioning.
	ReadTo Coordinates `json:"read_to,omitzero"`
	// AppliedTo is the position in the source's log up to which the replica has applied it.
	AppliedTo Coordinates `json:"applied_to,omitzero"`
	// AppliedOffset is the offset of AppliedTo. It is also set with GTID positioning.
	AppliedOffset uint64 `json:"applied_offset,omitempty"`
	// UnappliedBytes is the size of the events that wait. It is 0 if they are from several files.
	UnappliedBytes uint64 `json:"unapplied_bytes,omitempty"`
	// SourceID identifies the server to which the replica was last connected: its server_uuid, or its
	// server_id on MariaDB. Empty before the first connection.
	SourceID string `json:"source_id,omitempty"`

	// HeartbeatPeriod is the interval at which an idle source sends heartbeats. 0: none or unknown.
	// Then Silence does not show that the source has failed.
	HeartbeatPeriod Duration `json:"heartbeat_period,omitempty"`
	// GivesUp is true if the replica stops after a few failed attempts to connect, as MySQL does by
	// default.
	GivesUp bool `json:"gives_up,omitzero" since:"3"`
	// Silence is the time since the last event or heartbeat from the source. Nil: the sidecar does
	// not know it yet.
	Silence *Duration `json:"silence,omitempty"`
	// PartialTransaction is true if the replica has received only a part of a transaction. Until the
	// next event of this transaction, the source sends no heartbeats. MariaDB does not report this.
	PartialTransaction bool `json:"partial_transaction,omitempty"`
}

// Thread is the state of a replication thread.
type Thread string

// The states of a replication thread. A zero Thread is unknown.
const (
	ThreadYes        Thread = "yes"
	ThreadNo         Thread = "no"
	ThreadConnecting Thread = "connecting" // the IO thread has no connection and tries again
)

// SemiSync is the state of semi-synchronous replication, for the roles source and replica.
type SemiSync struct {
	// SourceEnabled is true if semi-sync is enabled for the role of a source.
	SourceEnabled bool `json:"source_enabled"`
	// SourceActive is true if commits wait for acknowledgements now.
	SourceActive bool `json:"source_active"`
	// Timeout is how long a commit waits before the source continues without acknowledgements.
	Timeout Duration `json:"timeout,omitempty"`
	// WaitCount is the number of acknowledgements that a commit needs. It is 1 on MariaDB.
	WaitCount int `json:"wait_count,omitempty"`
	// WaitPoint is AFTER_COMMIT, or AFTER_SYNC, with which other sessions see no waiting commit.
	WaitPoint string `json:"wait_point,omitempty"`
	// WaitsWithoutReplicas is true if commits also wait if too few replicas are connected.
	WaitsWithoutReplicas bool `json:"waits_without_replicas,omitempty"`
	// Clients is the number of connected semi-sync replicas.
	Clients int `json:"clients"`
	// Waiting is the number of sessions that are waiting for an acknowledgement.
	Waiting int `json:"waiting,omitempty"`
	// Unlisted is how many of Clients have not registered as replicas, such as binary log consumers.
	Unlisted int `json:"unlisted,omitempty"`
	// Stalled is the time in which sessions waited and nothing was committed, in whole seconds. See
	// [Stall].
	Stalled Duration `json:"stalled,omitempty"`
	// ReplicaEnabled is true if semi-sync is enabled for the role of a replica.
	ReplicaEnabled bool `json:"replica_enabled"`
	// ReplicaActive is true if the replica acknowledges transactions now.
	ReplicaActive bool `json:"replica_active"`

	// StartsAsReplica is true if MariaDB has started with init-rpl-role=SLAVE.
	StartsAsReplica bool `json:"starts_as_replica,omitzero" since:"3"`
	// NoSource is true if MySQL has not loaded the semi-sync plugin for sources.
	NoSource bool `json:"no_source,omitempty"`
	// NoReplica is true if MySQL has not loaded the plugin for replicas.
	NoReplica bool `json:"no_replica,omitempty"`
}

// WaitCounters show that a commit has stopped waiting without an acknowledgement.
type WaitCounters struct {
	// Fallbacks are Rpl_semi_sync_master_no_times and Rpl_semi_sync_master_no_tx. The second counts
	// a wait that KILL has ended.
	Fallbacks int
	// Ended is Rpl_semi_sync_master_yes_tx, in which older releases count that wait.
	Ended int
	// Acks is Rpl_semi_sync_master_get_ack. IsQuiet is true if the reading before had the same value.
	Acks    int
	IsQuiet bool
}

// WaitsWithoutLimit reports whether every commit waits for the acknowledgements without a time
// limit.
func (s SemiSync) WaitsWithoutLimit() bool {
	return s.SourceEnabled && s.SourceActive && s.WaitsWithoutReplicas && s.Timeout.Endless()
}

// IsReplica reports whether a source is configured, even if replication is stopped.
func (s *State) IsReplica() bool { return s != nil && len(s.Sources) > 0 }

// MultiSource reports whether the server has several sources, each with its own channel.
func (s *State) MultiSource() bool { return s != nil && len(s.Sources) > 1 }

// IsUnmanaged reports whether Remora must not change the replication of the server, because it has
// several sources or is a member of a group.
func (s *State) IsUnmanaged() bool { return s.MultiSource() || (s != nil && s.Group != "") }

// Writable reports whether the server is not read-only. SuperReadOnly alone does not count:
// MySQL shows super_read_only=ON while SET GLOBAL still waits for commits.
func (s *State) Writable() bool { return s != nil && !s.ReadOnly }

// Obstacle returns the reason why applications cannot write although the server is not read-only.
// It is nil if no such reason is known.
func (s *State) Obstacle() *reason.Reason {
	switch {
	case s == nil:
		return nil
	case s.OfflineMode:
		return reason.New("offline_mode is on")
	case s.TxReadOnly:
		return reason.New("transaction_read_only (or tx_read_only) is on")
	case s.HasTooManyConnections():
		return reason.Newf("%d of %d connections (max_connections) are in use", s.Connections, s.MaxConnections)
	}
	return nil
}

// HasTooManyConnections reports whether the server has reached its maximum number of connections.
func (s *State) HasTooManyConnections() bool {
	return s != nil && s.MaxConnections > 0 && s.Connections >= s.MaxConnections
}

// Source returns the source of the default channel, or else of the first one; nil if there is none.
func (s *State) Source() *Source {
	if s == nil || len(s.Sources) == 0 {
		return nil
	}
	return cmp.Or(xslices.FindPointer(s.Sources, func(src *Source) bool { return src.Channel == "" }), &s.Sources[0])
}

// Received returns all transactions that the server has received, also those that are only in
// relay logs. The choice of a new primary uses it, because a server can apply its relay logs
// without its source.
func (s *State) Received() gtid.Set {
	if s == nil {
		return gtid.Set{}
	}
	set := s.Executed
	for _, src := range s.Sources {
		set = set.Union(src.Received)
	}
	return set
}

// Unapplied returns how many transactions are only in the relay logs. It is 0 without GTID.
func (s *State) Unapplied() uint64 {
	if s == nil {
		return 0
	}
	return s.MissingFrom(s.Received(), s.Executed).Count()
}

// HasApplied reports whether s has executed all transactions of a set that s or another replica has
// received.
func (s *State) HasApplied(set gtid.Set) bool { return s.Executed.Contains(set.Heads()) }

// MissingFrom returns the transactions of a set that are not in `known`. The set must be from s,
// because the comparison depends on its strict mode.
func (s *State) MissingFrom(set, known gtid.Set) gtid.Set {
	if s.GTIDStrict {
		return set.SubtractLinear(known)
	}
	return set.SubtractCertain(known)
}

// position is the part of a set that implies the rest.
func (s *State) position(set gtid.Set) gtid.Set {
	if s.GTIDStrict {
		return set.Heads()
	}
	return set
}

// MajorVersion returns the first two numbers of the version, such as 10 and 11, or 8 and 4.
func (s *State) MajorVersion() (major, minor int) {
	parts := strings.SplitN(s.Version, ".", 3)
	if len(parts) < 2 {
		return 0, 0
	}
	major, _ = strconv.Atoi(parts[0])
	minor, _ = strconv.Atoi(parts[1])
	return major, minor
}

// TruncatesAsSemiSyncReplica reports whether this release of MariaDB drops unacknowledged commits
// in a crash recovery if it starts with rpl_semi_sync_slave_enabled (MDEV-33465).
func (s *State) TruncatesAsSemiSyncReplica() bool {
	var v [3]int
	_, _ = fmt.Sscanf(s.Version, "%d.%d.%d", &v[0], &v[1], &v[2]) // missing parts are 0
	corrected := map[[2]int]int{{10, 6}: 19, {10, 11}: 9, {11, 1}: 6, {11, 2}: 5, {11, 4}: 3, {11, 5}: 2}
	if patch, isListed := corrected[[2]int(v[:2])]; isListed {
		return v[2] < patch
	}
	return slices.Compare(v[:2], []int{10, 6}) > 0 && slices.Compare(v[:2], []int{11, 5}) < 0
}

// OutOfOrderGTID is the error with which MariaDB stops an SQL thread because of gtid_strict_mode.
const OutOfOrderGTID = 1950

// IsPastStrictError reports whether strict mode has stopped an SQL thread, and has been turned off
// since.
func (s *State) IsPastStrictError(src *Source) bool {
	return src.SQLErrno == OutOfOrderGTID && !s.GTIDStrict
}

// BootID changes with each start of the server. It is the end of Boot: the start time that the
// server keeps, which neither a client nor a change of its clock affects. It is empty if that is
// unknown.
func (s *State) BootID() string { return s.Boot[strings.LastIndexByte(s.Boot, '-')+1:] }

// RestartedSince is the only definition of a restart: the reading has another boot ID than the
// known one. It is false if no run is known.
func (s *State) RestartedSince(run string) bool { return s != nil && run != "" && s.BootID() != run }

// HasKeptCommitsOf is the only answer to whether the unsynced commits of an earlier run have
// survived the restart. It is false if that is unknown.
func (s *State) HasKeptCommitsOf(run string) bool { return run != "" && s.KeptCommitsOf == run }

// UsesSemiSync reports whether a replica acknowledges what it receives, or will when it connects. A
// running IO thread keeps the setting with which it started (MySQL's semisync_replica.cc).
func (s *State) UsesSemiSync() bool {
	return s.SemiSync.ReplicaEnabled || (s.SemiSync.ReplicaActive &&
		slices.ContainsFunc(s.Sources, func(src Source) bool { return src.IO != ThreadNo }))
}
