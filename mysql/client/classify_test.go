package client

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestWhatAnErrorProves(t *testing.T) {
	for want, err := range map[topology.CauseKind]error{
		topology.CauseNameResolution:    &net.OpError{Op: "dial", Err: &net.DNSError{IsTimeout: true}},
		topology.CauseConnectionRefused: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED},
		topology.CauseTimeout:           context.DeadlineExceeded,
		topology.CauseLoginRefused:      &mysqldriver.MySQLError{Number: 1045},
		topology.CauseConnectionLimit:   &mysqldriver.MySQLError{Number: 1040},
		topology.CauseTLS:               mysqldriver.ErrNoTLS,
		topology.CauseUnknown:           errors.New("something else"),
	} {
		if got := Classify(err); got != want {
			t.Errorf("%v: got %s, want %s", err, got, want)
		}
	}
}
