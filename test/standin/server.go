package standin

import (
	"net"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/remora-ha/remora/test/standin/wire"
)

// status is the state of a server in a hostgroup, numbered as ProxySQL does.
type status int

const (
	online status = iota
	shunned
	offlineSoft
	offlineHard
)

var statusNames = [...]string{"ONLINE", "SHUNNED", "OFFLINE_SOFT", "OFFLINE_HARD"}

func (s status) String() string { return statusNames[s] }

func parseStatus(text string) status {
	for i, name := range statusNames {
		if strings.EqualFold(name, text) {
			return status(i)
		}
	}
	return offlineHard // like ProxySQL, use the safest status for an unknown one
}

// serverID is the primary key of mysql_servers. It never changes, so that it may be
// read without a lock.
type serverID struct {
	hostgroup int
	host      string
	port      int
}

func (id serverID) address() string { return net.JoinHostPort(id.host, strconv.Itoa(id.port)) }

// attributes are the other columns of mysql_servers.
type attributes struct {
	gtidPort          int
	status            status
	weight            int
	compression       int
	maxConnections    int
	maxReplicationLag int
	useSSL            int
	maxLatency        int
	comment           string
}

// serverRow is a row of mysql_servers.
type serverRow struct {
	serverID
	attributes
}

// server is a server in a hostgroup with its connections. The lock of the hostgroups guards its
// fields, except the ID and the atomic ones.
type server struct {
	serverRow

	// offline is set while replies of the server must be ignored: with OFFLINE_HARD, or with too many
	// online in its group.
	offline atomic.Bool

	used map[*backend]struct{}
	free []*backend

	// autoShunned distinguishes a server that is SHUNNED after errors, and may return by itself, from
	// one that was loaded as SHUNNED.
	autoShunned  bool
	lastError    int64
	errorsAtLast int

	connectOK, connectErr, maxUsed int
	queries, sent, received        atomic.Uint64
}

// profile contains the settings that are fixed when a connection is opened. Only sessions with the
// same profile can share it.
type profile struct {
	user         string
	collation    byte
	capabilities wire.Capability
}

// backend is one connection to a server, free or used by a session. A used one
// belongs to its session alone.
type backend struct {
	server  *server
	profile profile
	conn    *wire.Conn                  // nil until it is dialled
	local   atomic.Pointer[net.TCPAddr] // of conn, for the process list
	flags   atomic.Int64                // of pinned, for the process list
	details atomic.Pointer[connDetails] // for the extended process list

	schema     string
	variables  string
	autocommit bool
	status     uint16
	statements map[string]uint32

	// pinned is the reason why the connection cannot go back to the pool.
	pinned pin
	// token counts the statements for which an insert with a generated key keeps the connection.
	token    int
	warnings bool
	prepared bool
}

// pin is a set of reasons to keep a connection for one session.
type pin uint8

const (
	pinUserVariable pin = 1 << iota
	pinTemporaryTable
	pinLock
	pinTables
	pinPrepared
	pinFoundRows
	pinSavepoint
	pinRule
)

// statusFlags are the bits by which the process list shows the reasons.
var statusFlags = map[pin]int64{
	pinUserVariable: 0x4, pinPrepared: 0x8, pinTables: 0x10, pinTemporaryTable: 0x20, pinLock: 0x40, pinRule: 0x80,
	pinFoundRows: 0x200, pinSavepoint: 0x800,
}

func (p pin) flags() (flags int64) {
	for reason, flag := range statusFlags {
		if p&reason != 0 {
			flags |= flag
		}
	}
	return flags
}

func (b *backend) inTransaction() bool { return b.status&wire.StatusInTrans != 0 }

// shareable reports whether nothing of the session remains on the connection.
func (b *backend) shareable() bool { return b.pinned == 0 && !b.warnings && !b.inTransaction() }

func (b *backend) close() {
	if b.conn != nil {
		_ = b.conn.Close()
	}
}
