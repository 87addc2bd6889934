package proxysql

import (
	"crypto/tls"
	"errors"
	"fmt"
	"time"
)

// DefaultTimeout bounds one admin statement where Config does not.
const DefaultTimeout = time.Second

// Config contains the address of ProxySQL's admin interface and how to log in.
type Config struct {
	Addr     string // host:port of the admin interface; the user "admin" can log in only from the same host
	User     string
	Password string
	TLS      *tls.Config // nil: the connection is not encrypted
	// Timeout bounds one statement, and making a connection; 0: DefaultTimeout.
	Timeout time.Duration
	// QueryRule adds a query rule with which sessions that read system variables can share
	// connections.
	QueryRule bool
}

// Hostgroups are the two hostgroups of a cluster in ProxySQL.
type Hostgroups struct {
	Writer int `json:"writer" yaml:"writer"`
	Reader int `json:"reader" yaml:"reader"`
	// RemoveConflicts lets Remora remove what would change the same hostgroups: rows of
	// mysql_replication_hostgroups and similar tables, and the synchronisation of servers by ProxySQL
	// Cluster. Without it Remora does not change such a proxy.
	RemoveConflicts bool `json:"remove_conflicts,omitempty" yaml:"remove_conflicts"`
}

// Validate returns an error if the hostgroups are invalid.
func (h Hostgroups) Validate() error {
	switch {
	case h.Writer < 0 || h.Reader < 0:
		return fmt.Errorf("hostgroups %d (writer) and %d (reader) must not be negative", h.Writer, h.Reader)
	case h.Writer == h.Reader:
		return fmt.Errorf("the writer and reader hostgroups are both %d, but they must be different", h.Writer)
	}
	return nil
}

// The errors of an Admin's methods; test with errors.Is.
var (
	// ErrStaleEpoch: ProxySQL already has a newer epoch. Nothing was changed.
	ErrStaleEpoch = errors.New("the proxy has newer routing")
	// ErrConflict: something else would move servers between the hostgroups, and
	// Hostgroups.RemoveConflicts is not set. Nothing was changed.
	ErrConflict = errors.New("another tool manages the hostgroups")
	// ErrUnreachable: the admin interface refused or closed the connection, or did not answer in
	// time. It may have executed a running statement.
	ErrUnreachable = errors.New("the admin interface did not respond")
	// ErrNotReadBack: ProxySQL accepted all statements, but runtime does not show the wanted state.
	ErrNotReadBack = errors.New("the change did not take effect")
	// ErrRefused: the admin interface answered a statement with an error.
	ErrRefused = errors.New("ProxySQL returned an error")
)
