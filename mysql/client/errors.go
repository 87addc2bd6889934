package client

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// ErrorNumber returns the number of the server error in err, 0 if err is not from a server.
func ErrorNumber(err error) int {
	var refused *mysqldriver.MySQLError
	var replication *gomysql.MyError
	switch {
	case errors.As(err, &refused):
		return int(refused.Number)
	case errors.As(err, &replication):
		return int(replication.Code)
	}
	return 0
}

// Error numbers of the servers.
const (
	TooManyConnections     = 1040
	databaseDenied         = 1044
	AccessDenied           = 1045
	NotReady               = 1047 // the server executes no statements yet
	NoSuchDatabase         = 1049
	ShuttingDown           = 1053
	NoSuchColumn           = 1054
	SyntaxError            = 1064
	NoSuchThread           = 1094
	KillDenied             = 1095
	hostBlocked            = 1129
	hostDenied             = 1130
	WrongValueCount        = 1136
	tableDenied            = 1142
	columnDenied           = 1143
	NoSuchTable            = 1146
	TooManyUserConnections = 1203
	LockWaitTimeout        = 1205
	ReplicaNotInitialized  = 1201
	RelayLogNotInitialized = 1872
	userLimitReached       = 1226
	privilegeMissing       = 1227
	NotSupported           = 1235
	ServerReadOnly         = 1290
	PluginNotLoaded        = 1524 // MySQL 8.4 also answers so to some users that do not exist
	AccessDeniedNoPassword = 1698
	PasswordExpired        = 1820
	PasswordExpiredLogin   = 1862
	offlineMode            = 3032
	AccountLocked          = 3118
	tlsRequired            = 3159
	LockedForBackup        = 3857
	TooManyWrongPasswords  = 3955
	BinlogInUse            = 4243 // MariaDB
)

// DependsOnClient reports whether a refused login may succeed from another host, or a moment later.
func DependsOnClient(err error) bool {
	switch ErrorNumber(err) {
	case hostBlocked, hostDenied, tlsRequired, TooManyConnections, TooManyUserConnections, userLimitReached, offlineMode,
		ShuttingDown, NotReady:
		return true
	}
	return false
}

// LacksPrivilege reports whether the server rejected a statement because the account lacks a
// privilege.
func LacksPrivilege(err error) bool {
	switch ErrorNumber(err) {
	case privilegeMissing, tableDenied, columnDenied, databaseDenied:
		return true
	}
	return false
}

// vague reports whether an error of the driver only means that the connection cannot be used. Other
// errors, such as those of certificates, are more useful than the reason why the connection ended.
func vague(err error) bool {
	for _, known := range []error{
		driver.ErrBadConn, mysqldriver.ErrInvalidConn, net.ErrClosed, io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe,
		context.Canceled, context.DeadlineExceeded,
	} {
		if errors.Is(err, known) {
			return true
		}
	}
	var operation *net.OpError
	return errors.As(err, &operation) && !isTLS(err)
}

// dialError is the error of an attempt to open a TCP connection.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// IsUnconnected reports whether an error arose before the host had accepted a TCP connection.
func IsUnconnected(err error) bool {
	_, isOfDial := errors.AsType[dialError](err)
	return isOfDial
}

func isTLS(err error) bool {
	return strings.Contains(err.Error(), "tls: ") || strings.Contains(err.Error(), "x509: ")
}

// Reach classifies the error of an attempt to read a server. It returns Unknown for errors that say
// nothing about the server: missing files, no free descriptors, a context that was cancelled.
func Reach(err error) topology.Reach {
	var (
		refused *mysqldriver.MySQLError
		ours    *ConfigError
		unknown *login.Refusal
		dns     *net.DNSError
		timeout net.Error
	)
	switch {
	case err == nil:
		return topology.Answered
	case errors.As(err, &ours):
		return topology.Unknown
	case errors.As(err, &unknown): // the client refused the login, so the server answers
		return topology.Denied
	case errors.As(err, &refused):
		return reachOfNumber(int(refused.Number))
	case errors.Is(err, errStalled), errors.Is(err, sqltext.ErrMalformed):
		return topology.InvalidAnswer
	case errors.Is(err, errHungUp), isErrno(err, syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EPIPE,
		syscall.ECONNABORTED):
		return topology.Refused
	case isErrno(err, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.ENETDOWN):
		return topology.TimedOut // a router answered, or there is no route
	case isErrno(err, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.ENOBUFS, syscall.ENOSPC,
		syscall.EADDRNOTAVAIL, syscall.EACCES, syscall.EPERM):
		return topology.Unknown
	case errors.Is(err, context.Canceled):
		return topology.Unknown
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &dns), errors.As(err, &timeout) && timeout.Timeout():
		return topology.TimedOut
	default:
		return reachOfDriver(err)
	}
}

// Classify returns what the error of a connection or a login proves; empty for nil. It is the only
// place that reads a cause from such an error.
func Classify(err error) topology.CauseKind {
	if err == nil {
		return ""
	}
	if _, isDNS := errors.AsType[*net.DNSError](err); isDNS {
		return topology.CauseNameResolution
	}
	if n := ErrorNumber(err); n != 0 {
		return classOfNumber(n)
	}
	switch reach := Reach(err); {
	case reach == topology.Refused:
		return topology.CauseConnectionRefused
	case reach == topology.TimedOut:
		return topology.CauseTimeout
	case isTLS(err), errors.Is(err, login.ErrNoTLS), errors.Is(err, mysqldriver.ErrNoTLS):
		return topology.CauseTLS
	case reach == topology.Denied: // client and server have no common method for the login
		return topology.CauseLoginRefused
	}
	return topology.CauseUnknown
}

func classOfNumber(n int) topology.CauseKind {
	switch n {
	case TooManyConnections, TooManyUserConnections, userLimitReached:
		return topology.CauseConnectionLimit
	case AccessDenied, AccessDeniedNoPassword, AccountLocked, PasswordExpired, PasswordExpiredLogin,
		TooManyWrongPasswords, hostDenied, hostBlocked, PluginNotLoaded:
		return topology.CauseLoginRefused
	case tlsRequired:
		return topology.CauseTLS
	}
	return topology.CauseUnknown
}

func reachOfNumber(n int) topology.Reach {
	switch n {
	case TooManyConnections, AccessDenied, AccessDeniedNoPassword, databaseDenied, hostBlocked, hostDenied,
		TooManyUserConnections, userLimitReached, privilegeMissing, tableDenied, columnDenied, AccountLocked, ShuttingDown,
		NotReady, PasswordExpired, PasswordExpiredLogin, offlineMode, tlsRequired, TooManyWrongPasswords, PluginNotLoaded:
		return topology.Denied
	}
	return topology.InvalidAnswer
}

// reachOfDriver classifies errors of the driver: Denied if client and server do not support the
// same login.
func reachOfDriver(err error) topology.Reach {
	for _, disagreement := range []error{
		login.ErrNoTLS, login.ErrPlugin, mysqldriver.ErrNoTLS, mysqldriver.ErrCleartextPassword,
		mysqldriver.ErrNativePassword,
		mysqldriver.ErrOldPassword, mysqldriver.ErrUnknownPlugin,
	} {
		if errors.Is(err, disagreement) {
			return topology.Denied
		}
	}
	if isTLS(err) {
		return topology.Denied
	}
	return topology.InvalidAnswer
}

func isErrno(err error, numbers ...syscall.Errno) bool {
	return slices.ContainsFunc(numbers, func(n syscall.Errno) bool { return errors.Is(err, n) })
}
