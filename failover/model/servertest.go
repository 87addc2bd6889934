package model

import (
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// ServerTest is the result of the leader's tests with new sessions of what a recovery needs. The
// connection for readings may be days old, and does not notice a changed password.
type ServerTest struct {
	Server topology.Addr `json:"server"`
	// At is the time of the test.
	At time.Time `json:"at"`
	// Login is the reason why the server refuses a login of Remora's account. Empty: it accepts the
	// login.
	Login string `json:"login,omitempty"`
	// Failure is why a new session failed in any other way, such as an expired certificate. It never
	// prevents a recovery.
	Failure string `json:"failure,omitempty"`
	// Cause classifies Login or Failure.
	Cause Cause `json:"cause,omitzero"`
	// Preflight is the part of the test that runs at the interval of preflights.
	Preflight Preflight `json:"preflight,omitzero"`
	// Setup is the evidence for the conditions of the promises.
	Setup ServerSetup `json:"setup,omitzero"`
	// Replication is the reason why it refuses a login of the replication account.
	Replication string `json:"replication,omitempty"`
	// Untested is the reason why the leader could not test the replication account.
	Untested string `json:"untested,omitempty"`
	// GetsNoPassword is true if the file of the leader does not allow the server to receive
	// passwords.
	GetsNoPassword bool `json:"gets_no_password,omitempty"`
	// Write is the reason why writes would fail although the server is not read-only: a lock.
	Write string `json:"write,omitempty"`
	// LockHolder is a session of another account that has the named lock of the leader.
	LockHolder *ServerSession `json:"lock_holder,omitempty"`
	// IsLocked is true if the cause of Write is the lock of a session.
	IsLocked bool `json:"is_locked,omitempty"`
	// Accounts are the names of the users that can log in, sorted. Empty: they were not read.
	Accounts []string `json:"accounts,omitempty"`
	// TLSAccounts are those users who can log in only with TLS.
	TLSAccounts []string `json:"tls_accounts,omitempty"`
	// WrongPasswords reach the decisions as a part of [topology.LoginFailures]. Nil: not compared.
	WrongPasswords []topology.WrongPassword `json:"-"`
	// HasDirectClients reports whether a writable MySQL server has sessions of applications that do
	// not come from the proxy of a voter. Nil: it is unknown.
	HasDirectClients *bool `json:"has_direct_clients,omitempty"`
	// HasOldAccounts is true if this test could not read the accounts, so they are from an earlier
	// one.
	HasOldAccounts bool `json:"has_old_accounts,omitempty"`
	// Databases are the names of the databases at ListedAt, sorted. Empty: they were never read.
	Databases []string `json:"databases,omitempty"`
	// HasTables reports whether the server has tables of users. It is read only on a read-only server
	// without a source, or with a replication error. Nil: it was not read.
	HasTables *bool `json:"has_tables,omitempty"`
	// ListedAt is when the databases were listed.
	ListedAt time.Time `json:"listed_at,omitzero"`
	// Dropped has the last time at which a test first missed a database that the test before had.
	Dropped map[string]time.Time `json:"dropped,omitempty"`
	// Purged is the GTID position after which the binary logs of a MariaDB server have no gap. It is
	// read only while the server is read-only.
	Purged gtid.Set `json:"purged,omitzero"`
	// HasReadLogs is true if Purged is from this test, and not from an earlier one.
	HasReadLogs bool `json:"has_read_logs,omitempty"`
	// Privileged are the sessions on a primary that read_only would not stop.
	Privileged []PrivilegedSession `json:"privileged,omitempty"`
	// HasOldSessions is true if this test could not read those sessions, so Privileged is from an
	// earlier one.
	HasOldSessions bool `json:"has_old_sessions,omitempty"`
}

// MaxDatabases is the largest number of databases that tests compare.
const MaxDatabases = 1000

// CompareDatabases sets ListedAt and Dropped for a test that ended at the given time. If this test
// has not read the databases, the list of the test before stays valid.
func (t *ServerTest) CompareDatabases(before *ServerTest, ended time.Time) {
	if t.Databases == nil {
		t.Databases, t.ListedAt, t.Dropped = before.Databases, before.ListedAt, before.Dropped
		return
	}
	t.ListedAt, t.Dropped = t.At, map[string]time.Time{}
	if len(before.Dropped) < MaxDatabases {
		maps.Copy(t.Dropped, before.Dropped)
	}
	for _, name := range before.Databases {
		if _, exists := slices.BinarySearch(t.Databases, name); !exists {
			t.Dropped[name] = ended
		}
	}
}

// HasProblem reports whether a test has failed.
func (t *ServerTest) HasProblem() bool {
	return t.Login+t.Failure+t.Replication+t.Untested+t.Write != "" || len(t.Preflight.Obstacles) > 0
}

// Preflight is what a preflight has found on one server.
type Preflight struct {
	// At is when it began.
	At time.Time `json:"at"`
	// Obstacles are the reasons why a step would fail on the server.
	Obstacles []Refusal `json:"obstacles,omitempty"`
	// GainsMostByRelaxing is true if MariaDB has one applier, and Remora may relax InnoDB's log too.
	GainsMostByRelaxing bool `json:"gains_most_by_relaxing,omitempty"`
	// Appliers is the number of threads that apply transactions there; 0: unknown.
	Appliers int `json:"appliers,omitempty"`
	// Expiries are the certificates and passwords with a limited lifetime.
	Expiries []Expiry `json:"expiries,omitempty"`
	// Rights has a checksum of the hosts, the unsalted passwords and the write privileges of each
	// user. It has 16 bits, so that it does not reveal a password.
	Rights map[string]uint16 `json:"rights,omitempty"`
	// Replication is what the replication account demands of replicas.
	Replication ReplicationRules `json:"replication,omitzero"`
	// Clients are those who use a read-only server. It has one entry for each account and host.
	Clients []ServerClient `json:"clients,omitempty"`
	// HasReadClients is false if they could not be read.
	HasReadClients bool `json:"has_read_clients,omitempty"`
}

// ServerClient is a program with a session on a server.
type ServerClient struct {
	// Description names the session and what it does, without the text of its statement.
	Description string `json:"description"`
	// IsWorking is true if a stop of the server would break work that has begun, such as a backup.
	IsWorking bool `json:"is_working,omitempty"`
}

// ReplicationRules are the conditions of the replication account on one server.
type ReplicationRules struct {
	// Hosts is a checksum of the hosts that it allows; 0: unknown.
	Hosts uint32 `json:"hosts,omitempty"`
	// NeedsTLS is true if it or the server requires TLS, and Remora's configuration does not turn that
	// on.
	NeedsTLS bool `json:"needs_tls,omitempty"`
	// NeedsCertificate is true if it requires a certificate, and that configuration names none.
	NeedsCertificate bool `json:"needs_certificate,omitempty"`
}

// Expiry is the end of a certificate or a password.
type Expiry struct {
	// Subject names it, as in "the password of repl".
	Subject string `json:"subject"`
	// At is when it expires.
	At time.Time `json:"at"`
}

// PrivilegedSession stands for the sessions of one user from one host.
type PrivilegedSession struct {
	// User is the name of the account.
	User string `json:"user"`
	// Host is the host of the client.
	Host string `json:"host"`
	// Active is true if one of the sessions has sent a statement in the last seconds. Sessions of
	// root count only if they have selected a database of an application.
	Active bool `json:"active,omitempty"`
}

// String returns "USER@HOST".
func (s PrivilegedSession) String() string {
	return s.User + "@" + s.Host
}

// AdvisedAppliers is the number of applier threads beyond which 32 busy writers gained little.
const AdvisedAppliers = 32
