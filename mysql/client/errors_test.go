package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestReachOfAnError(t *testing.T) {
	dial := func(n syscall.Errno) error {
		return &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", n)}
	}
	for _, c := range []struct {
		err  error
		want topology.Reach
	}{
		{nil, topology.Answered},
		{dial(syscall.ECONNREFUSED), topology.Refused},
		{dial(syscall.ECONNRESET), topology.Refused},
		{errHungUp, topology.Refused},
		{dial(syscall.EHOSTUNREACH), topology.TimedOut},
		{dial(syscall.ENETUNREACH), topology.TimedOut},
		{dial(syscall.ETIMEDOUT), topology.TimedOut},
		{context.DeadlineExceeded, topology.TimedOut},
		{&net.DNSError{Err: "no such host", Name: "db1", IsNotFound: true}, topology.TimedOut},
		{context.Canceled, topology.Unknown},
		{dial(syscall.EMFILE), topology.Unknown},
		{dial(syscall.EADDRNOTAVAIL), topology.Unknown},
		{&mysqldriver.MySQLError{Number: 1040}, topology.Denied},
		{&mysqldriver.MySQLError{Number: 1045}, topology.Denied},
		{&mysqldriver.MySQLError{Number: 1129}, topology.Denied},
		{&mysqldriver.MySQLError{Number: 1203}, topology.Denied},
		{&mysqldriver.MySQLError{Number: 1226}, topology.Denied},
		{&mysqldriver.MySQLError{Number: 1820}, topology.Denied}, // the password has expired
		{&mysqldriver.MySQLError{Number: 3032}, topology.Denied}, // offline_mode
		{&mysqldriver.MySQLError{Number: 3159}, topology.Denied}, // require_secure_transport
		{&mysqldriver.MySQLError{Number: 1047}, topology.Denied}, // WSREP has not yet prepared node for application use
		{&mysqldriver.MySQLError{Number: 1064}, topology.InvalidAnswer},
		{mysqldriver.ErrNoTLS, topology.Denied},
		{mysqldriver.ErrMalformPkt, topology.InvalidAnswer},
		{fmt.Errorf("%w: %w", errStalled, context.DeadlineExceeded), topology.InvalidAnswer},
		{errors.New("something else"), topology.InvalidAnswer},
	} {
		if got := Reach(c.err); got != c.want {
			t.Errorf("%v: %s, want %s", c.err, got, c.want)
		}
	}
}
