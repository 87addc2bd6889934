package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/go-sql-driver/mysql"
)

// Class is the kind of a client error.
type Class string

const (
	// ConnectFailed: no connection could be made.
	ConnectFailed Class = "connect failed"
	// ConnectionLost: the connection broke during a write.
	ConnectionLost Class = "connection lost"
	// ServerError: the answer was an error. The connection stays open.
	ServerError Class = "SQL error"
	// TimedOut: no answer came in time.
	TimedOut Class = "timeout"
)

// Failure is an error that a client saw.
type Failure struct {
	At     time.Time
	Writer int
	// Seq is the row that was being written; 0 when connecting.
	Seq   int64
	Class Class
	Err   error
}

func (f Failure) String() string {
	if f.Seq == 0 {
		return fmt.Sprintf("writer %d, %s: %v", f.Writer, f.Class, f.Err)
	}
	return fmt.Sprintf("writer %d, row %d, %s: %v", f.Writer, f.Seq, f.Class, f.Err)
}

func isReadOnly(err error) bool {
	const optionPreventsStatement = 1290
	answer, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && answer.Number == optionPreventsStatement
}

// MostOfOneWriter returns the highest number of failures that one writer had.
func MostOfOneWriter(failures []Failure) (most int) {
	counts := map[int]int{}
	for _, f := range failures {
		counts[f.Writer]++
		most = max(most, counts[f.Writer])
	}
	return most
}

func classify(err error) Class {
	var answer *mysql.MySQLError
	var network net.Error
	switch {
	case errors.As(err, &answer):
		return ServerError
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded),
		errors.As(err, &network) && network.Timeout():
		return TimedOut
	default:
		return ConnectionLost
	}
}
