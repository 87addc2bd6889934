package dialect

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Dialect defines the statements for one kind of server and reads their results. It has no state.
type Dialect interface {
	// Texts returns the statements and properties that need no arguments.
	Texts() *Texts
	// Parts returns the statements that read the state of a server, in the order in which they are
	// sent.
	Parts() []Part
	// Parse converts the results of the parts, by their names. Parts that were denied are absent.
	Parse(results map[string]sqltext.Result) (*Reading, error)

	// Limited returns a SELECT that the server ends after a time.
	Limited(query string, limit time.Duration) string

	IsReadOnly(*topology.State) bool
	SetReadOnly(on bool) sqltext.Statement
	Kill(id uint64) sqltext.Statement
	// OpenTransactions returns a query for the sessions that have an open transaction now, and a
	// function that reads its result. information_schema.INNODB_TRX may be 100 ms old.
	OpenTransactions() (query string, sessions func(sqltext.Result) map[uint64]bool)

	Stop(channel string) sqltext.Statement          // both threads
	StopReceiver(channel string) sqltext.Statement  // the IO thread
	StopApplier(channel string) sqltext.Statement   // the SQL thread
	Start(channel string) sqltext.Statement         // both threads
	StartReceiver(channel string) sqltext.Statement // the IO thread
	StartApplier(channel string) sqltext.Statement  // the SQL thread
	ResetChannel(channel string) sqltext.Statement  // removes the source and its account
	ResetRelayLog(channel string) sqltext.Statement // deletes the relay log and keeps the source
	// KeepRelayLog returns the statements that have to be sent before StartApplier if both threads
	// are stopped, so that the server does not delete its relay log. They turn off the parallel
	// workers, which [SetWorkers] restores when the relay log is applied.
	KeepRelayLog(*Reading, Channel) (before []sqltext.Statement, err error)
	// UseGTID reverts the change of KeepRelayLog to a channel whose relay log is applied.
	UseGTID(Channel) []sqltext.Statement
	// RemoveDelay stops the applier of a delayed channel, and removes the delay unless KeepRelayLog
	// does.
	RemoveDelay(Channel) []sqltext.Statement
	// WaitFor returns a query that ends when the server has executed a set, or after the time
	// limit. ok is false if the server has no such query.
	WaitFor(set gtid.Set, limit time.Duration) (query string, ok bool)
	// IsBusyWorker reports whether a row of the process list is a parallel worker that applies
	// something.
	IsBusyWorker(sqltext.Row) bool
	// FirstWorkerError returns a query for the number and message of the error that stopped the
	// first parallel worker. ok is false unless the channel shows a consequence of that error.
	FirstWorkerError(Channel) (query string, ok bool)
	// KillReceiver returns a statement that kills the IO thread if it is the only one, and waits up
	// to a limit for its end. It never fails. It is empty unless STOP would otherwise wait for an
	// unreachable source.
	KillReceiver(r *Reading, limit time.Duration) sqltext.Statement
	// KillDumpThreads returns a statement that ends the threads that send the binary log to an
	// account. It never fails. It is empty unless such a thread could block a later promotion.
	KillDumpThreads(r *Reading, user string) sqltext.Statement

	// SetSource changes the source of a channel, or without a source in the options only the
	// heartbeat period and the retries.
	SetSource(SourceOptions) sqltext.Statement
	// SetSemiSync returns an empty statement if there is nothing to set.
	SetSemiSync(*Reading, SemiSyncOptions) (sqltext.Statement, error)
	// SwitchAckWait returns statements that disable and enable the wait for acknowledgements. ok is
	// false if a session stops waiting when it is killed.
	SwitchAckWait(*Reading) (off, on sqltext.Statement, ok bool)

	// ReplicateFromExecuted sets the replication position of a server without a source to the end
	// of all that it executed.
	ReplicateFromExecuted(*Reading) ([]sqltext.Statement, error)
	// RevertSession returns the statements around those that revert rows on a read-only server. They
	// log complete rows, in one transaction with the GTID of [RevertID].
	RevertSession(*Reading) Revert
	// ApplierSettings returns a query for the settings that affect BINLOG statements: `packet`, and
	// where they matter `mode` and `triggers`.
	ApplierSettings() string
	// SetSourceUser changes the account of a stopped MySQL replica, and deletes its relay log. Without
	// an account, it cannot connect. The statement is empty for other servers.
	SetSourceUser(r *Reading, user string) sqltext.Statement
	// ResetBinlogs deletes the binary logs and sets the position without them. The server has no
	// valid position in between, so both are in one request.
	ResetBinlogs(r *Reading, position gtid.Set) sqltext.Statement
}

// Texts are the parts of a dialect that need no arguments.
type Texts struct {
	ReadOnly  string // query: whether the server is read-only, as "closed"
	ServerID  string // query: the ID that replicas see, as "id"
	BinlogEnd string // query: the end of the binary log, as "File" and "Position"
	// query: the process list; "Since": milliseconds since a session started or ended its last
	// statement
	Sessions       string
	UsableAccounts string // query: the users that can log in, as "name"
	// query: the accounts that can write to a server that Remora has set read-only, as "grantee";
	// empty if none can
	PrivilegedUsers string
	// IgnoreReadOnly selects `grantee` and `privilege` of the accounts that read_only does not stop.
	// IgnoreReadOnlyByRole selects `name`, `host` and the role `via` of those that a role exempts.
	IgnoreReadOnly, IgnoreReadOnlyByRole string
	// Credentials is a query with a placeholder for a list of users. For each account it returns
	// "name", "plugin", and the "hash" in hexadecimal. The plugin is empty if a second way to log in
	// exists.
	Credentials string
	// Passwords is a query with a placeholder for a list of users. For each account it returns "name",
	// the Unix time at which its password "expires" (0: never), the "most" wrong passwords that it
	// tolerates (0: any number), and a "version" that changes with the account.
	Passwords    string
	AnyEvent     string // query: one row if the server has a scheduled event
	DisableEvent string // the clause of ALTER EVENT for an event that runs on the primary only
	NoChange     string // a statement that is logged and changes no data; empty if commits that wait prevent it
	// ChangesRunning is true if the source can be changed while the SQL thread runs.
	ChangesRunning bool
}

// StatementStart is how many characters Remora reads of the statement of a session.
const StatementStart = "512"

// hasActivePlugin is the condition for an account whose authentication plugin is loaded.
const hasActivePlugin = "(plugin = '' OR CAST(plugin AS BINARY) IN (SELECT CAST(PLUGIN_NAME AS BINARY)" +
	" FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE'))"

// Part is one of the statements that read the state of a server.
type Part struct {
	Name, SQL string
	Privilege string // for the message if it is denied
	Essential bool   // without it there is no state
	Rare      bool   // it hardly changes: probers read it once a minute
}

// SemiSyncOptions are the settings of semi-sync replication.
type SemiSyncOptions struct {
	Source, Replica bool
	WaitCount       int
	Timeout         string // milliseconds; empty: keep the timeout and what belongs to it
}

// EndlessTimeout is a timeout in milliseconds that never ends. Servers can add it to a time
// without an overflow.
const EndlessTimeout = "1000000000000000000"

// SourceOptions are the options of CHANGE REPLICATION SOURCE.
type SourceOptions struct {
	Channel         string
	Source          topology.Addr        // empty: set only heartbeat and retry
	User, Password  string               // empty user: keep the account
	At              topology.Coordinates // the position in the source's binary log; zero: use GTID
	HeartbeatPeriod time.Duration
	Retry           time.Duration
	TLS             *topology.ChannelTLS // nil: keep the options
	RequestKey      bool                 // the connection is not encrypted, so the replica needs the public key of the source
	Delay           *time.Duration       // nil: keep the delay
	Checks          ApplierChecks        // of a new channel (MySQL)
	Running         bool                 // the SQL thread runs: only options of the receiver can be changed

	RemovesCertificate bool // the replica no longer presents one, and keeps its other TLS options
}

// errTooOld is returned for a server before the first supported release.
var errTooOld = errors.New("the server runs version")

var versionPattern = regexp.MustCompile(`^(?:5\.5\.5-)?(\d+)\.(\d+)\.(\d+)`)

// Of chooses the dialect by the version in the greeting. Some series of MariaDB begin it with
// "5.5.5-".
func Of(version string) (Dialect, error) {
	n, ok := releaseOf(version)
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: it reports version %q", sqltext.ErrMalformed, version)
	case strings.Contains(version, "MariaDB"):
		return mariadb{hasNewNames: n >= 110101, hasReadOnlyLevels: n >= 120000}, nil
	case n < 80000:
		return nil, fmt.Errorf("%w %s, but MySQL 8.0 is the oldest supported version", errTooOld, version)
	case n >= 80200:
		return mysql84, nil
	default:
		return mysql80, nil
	}
}

// releaseOf converts a version to a number: 80016 for 8.0.16.
func releaseOf(version string) (n int, ok bool) {
	m := versionPattern.FindStringSubmatch(version)
	if m == nil {
		return 0, false
	}
	major, _ := strconv.Atoi(m[1])
	minor, _ := strconv.Atoi(m[2])
	patch, _ := strconv.Atoi(m[3])
	return major*10000 + minor*100 + patch, true
}

// setGlobals sets variables in one statement, from left to right.
func setGlobals(assignments ...string) sqltext.Statement {
	if len(assignments) == 0 {
		return sqltext.Statement{}
	}
	return sqltext.Plain("SET GLOBAL %s", strings.Join(assignments, ", GLOBAL "))
}

func number(on bool) int {
	if on {
		return 1
	}
	return 0
}
