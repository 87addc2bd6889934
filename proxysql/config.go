package proxysql

import (
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// DefaultTimeout bounds one admin statement where Config does not.
const DefaultTimeout = time.Second

// Config contains the address of ProxySQL's admin interface and how to log in.
type Config struct {
	Addr     string // host:port of the admin interface; the user "admin" can log in only from the same host
	User     string
	Password string
	// LatestLogin replaces User and Password for each login, so that they can change; nil:
	// they do not.
	LatestLogin func() (user, password string)
	TLS         *tls.Config // nil: the connection is not encrypted
	// Timeout bounds one statement, and making a connection; 0: DefaultTimeout.
	Timeout time.Duration
	// Rules returns the current choices for Remora's query rules. Only a sidecar sets it. Without it,
	// the Admin leaves these rules alone, and ends a temporary change only on request.
	Rules func() Rules
	// OpenFiles returns how many files ProxySQL may open; nil or 0: that is unknown.
	OpenFiles func() int
}

// Rules says which query rules Remora keeps.
type Rules struct {
	// CountsStatements keeps a rule for each user that counts the statements which are not stateless.
	CountsStatements bool
	// StatelessUsers are those whose sessions may lose their connection between two statements.
	StatelessUsers []string
}

// Hostgroups are the hostgroups of one cluster.
type Hostgroups = topology.Hostgroups

// The errors of an Admin's methods; test with errors.Is.
var (
	// ErrStaleEpoch: ProxySQL already has a newer epoch. Nothing was changed.
	ErrStaleEpoch = errors.New("the proxy already has a route with a newer epoch")
	// ErrConflict: something else would move servers between the hostgroups, and
	// Hostgroups.RemoveConflicts is not set. Nothing was changed.
	ErrConflict = errors.New("a ProxySQL setting conflicts with Remora")
	// ErrUnreachable: the admin interface refused or closed the connection, or did not answer in
	// time. It may have executed a running statement.
	ErrUnreachable = errors.New("the admin interface did not respond")
	// ErrBusy comes with ErrUnreachable if the caller's context ended while ProxySQL was answering
	// other requests of this Admin. It comes alone if [Admin.Status] was postponed.
	ErrBusy = errors.New("the admin interface is busy with other requests of this sidecar")
	// ErrOnlyOutdated means that a Save has failed, and that the disk has only fenced writers.
	ErrOnlyOutdated = errors.New("the copy on disk has no writer")
	// ErrNotReadBack: ProxySQL accepted all statements, but runtime does not show the wanted state.
	ErrNotReadBack = errors.New("the change did not take effect")
	// ErrRefused: the admin interface answered a statement with an error.
	ErrRefused = errors.New("ProxySQL returned an error")
	// ErrLoginRefused: the admin interface rejected the user or the password. It is also ErrRefused.
	ErrLoginRefused = fmt.Errorf("%w", ErrRefused)
)
