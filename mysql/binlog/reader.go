package binlog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Logs are the binary logs of a server.
type Logs struct {
	User   string
	Login  login.Options // Login.Server is the address
	Flavor gtid.Flavor
	Server querier
}

// querier sends one or more statements to the server and returns their results.
type querier interface {
	Query(ctx context.Context, statements string) ([]sqltext.Result, error)
}

// Visitor receives transactions in their order in the binary logs.
type Visitor struct {
	// Start receives the set of transactions before the first binary log that is read. It may be
	// nil.
	Start func(gtid.Set)
	// Wanted receives the transactions that were requested.
	Wanted func(*Transaction) error
	// Other receives the IDs of other transactions. It may be nil.
	Other func(id gtid.Set)
	// BeforeCrash receives, at the end, the wanted transactions that may all have been waiting for a
	// replica when the server crashed. It may be nil.
	BeforeCrash func(gtid.Set)
	// Revert requests the statements that revert rows, instead of those that repeat them.
	Revert bool
}

// Error is a failure to read a binary log.
type Error struct {
	What string // a statement, or a description
	Err  error
}

// Error implements error.
func (e *Error) Error() string { return e.What + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

var (
	// ErrTooLarge is returned if an event, a transaction or the output exceeds its size limit.
	ErrTooLarge = errors.New("the size limit was exceeded")
	// errNoBinlogs is returned for a server without binary logs.
	errNoBinlogs = errors.New("the server has no binary logs")
)

// Read reads the transactions in a set. It returns those that are purged, which the visitor does
// not receive. Errors of the visitor are returned within an [Error].
func (l *Logs) Read(ctx context.Context, want gtid.Set, v Visitor) (purged gtid.Set, err error) {
	file, before, err := l.firstFileWith(ctx, want)
	if err != nil {
		return purged, err
	}
	if v.Start != nil {
		v.Start(before)
	}
	return want.Intersect(before), l.readFrom(ctx, file, want, v)
}

func (l *Logs) readFrom(ctx context.Context, file string, want gtid.Set, v Visitor) error {
	s, err := l.open(ctx, file)
	if err != nil {
		return failedFrom(ctx, file, err)
	}
	defer s.close()
	r := &transactionReader{server: l.Server, want: want, Visitor: v, tables: map[string]*table{}}
	for {
		event, err := s.next(r.needs)
		if errors.Is(err, errLogsEnd) {
			if v.BeforeCrash != nil {
				v.BeforeCrash(r.last.found)
			}
			return r.end()
		}
		if err == nil {
			err = r.add(ctx, event)
		}
		if err != nil {
			return failedFrom(ctx, file, err)
		}
	}
}

// failedFrom adds the first file to an error that does not say what was read.
func failedFrom(ctx context.Context, file string, err error) error {
	var known *Error
	switch {
	case errors.As(err, &known):
		return err
	case ctx.Err() != nil:
		err = ctx.Err()
	}
	return &Error{"binary logs from " + file + " on", err}
}

// firstFileWith finds the newest binary log that begins before all wanted transactions, or the
// oldest one. It also returns the set of transactions before that file.
func (l *Logs) firstFileWith(ctx context.Context, want gtid.Set) (file string, before gtid.Set, err error) {
	const list = "SHOW BINARY LOGS"
	results, err := l.Server.Query(ctx, list)
	if err == nil && len(results) != 1 {
		err = fmt.Errorf("%w: expected 1 result set but received %d", sqltext.ErrMalformed, len(results))
	}
	if err != nil {
		return "", before, &Error{list, err}
	}
	if len(results[0]) == 0 {
		return "", before, errNoBinlogs
	}
	for n := len(results[0]) - 1; n >= 0; n-- {
		file = results[0][n]["Log_name"]
		if before, err = l.startOf(ctx, file); err != nil {
			return "", before, failedFrom(ctx, file, err)
		}
		if want.Intersect(before).Empty() {
			break
		}
	}
	return file, before, nil
}

func (l *Logs) startOf(ctx context.Context, file string) (gtid.Set, error) {
	s, err := l.open(ctx, file)
	if err != nil {
		return gtid.Set{}, err
	}
	defer s.close()
	return s.start()
}

// transactionReader combines events to transactions.
type transactionReader struct {
	Visitor
	server querier
	want   gtid.Set
	tables map[string]*table
	now    *Transaction // the wanted transaction whose events are read; nil between such transactions
	note   string       // for the next change
	last   lastCommits
	size   int // of the changes of this transaction, in bytes
}

// TransactionLimit limits the SQL of one transaction in bytes. A transaction is kept in memory
// until it ends.
const TransactionLimit = 64 << 20

// needs reports whether an event has to be parsed.
func (r *transactionReader) needs(t replication.EventType) bool {
	switch t {
	case replication.GTID_EVENT, replication.ANONYMOUS_GTID_EVENT, replication.GTID_TAGGED_LOG_EVENT,
		replication.MARIADB_GTID_EVENT, replication.FORMAT_DESCRIPTION_EVENT, replication.STOP_EVENT:
		return true
	case replication.ROTATE_EVENT, replication.HEARTBEAT_EVENT, replication.HEARTBEAT_LOG_EVENT_V2:
		return false
	}
	return r.now != nil
}

// add reads an event, which may start the next transaction.
func (r *transactionReader) add(ctx context.Context, event *replication.BinlogEvent) error {
	id, begins, err := transactionID(event)
	if err != nil {
		return fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	if !begins {
		r.last.add(event, r.now)
		if r.now == nil {
			return nil
		}
		return r.addEvent(ctx, event)
	}
	if err := r.end(); err != nil {
		return err
	}
	isWanted := !id.Empty() && r.want.Contains(id)
	r.last.begin(event, id, isWanted)
	if !isWanted {
		if r.Other != nil {
			r.Other(id)
		}
		return nil
	}
	r.size = 0
	r.now = &Transaction{ID: id, at: time.Unix(int64(event.Header.Timestamp), 0).UTC(), server: event.Header.ServerID}
	return nil
}

// end passes the transaction to the visitor.
func (r *transactionReader) end() error {
	t := r.now
	r.now, r.note = nil, ""
	if t == nil {
		return nil
	}
	return r.Wanted(t)
}

func (r *transactionReader) addEvent(ctx context.Context, event *replication.BinlogEvent) error {
	switch e := event.Event.(type) {
	case *replication.QueryEvent:
		return r.addStatement(ctx, e, event.Header.Timestamp)
	case *replication.RowsQueryEvent:
		r.note = "from: " + string(e.Query)
	case *replication.MariadbAnnotateRowsEvent:
		r.note = "from: " + string(e.Query)
	case *replication.IntVarEvent:
		name, ok := map[replication.IntVarEventType]string{
			replication.LAST_INSERT_ID: "LAST_INSERT_ID", replication.INSERT_ID: "INSERT_ID",
		}[e.Type]
		if !ok {
			return fmt.Errorf("%w: unknown variable type %d", sqltext.ErrMalformed, e.Type)
		}
		return r.append(Change{do: fmt.Sprintf("SET %s=%d", name, e.Value), Fixed: "it was logged as a statement"})
	case *replication.RowsEvent:
		return r.addRows(ctx, e, event.RawData)
	case *replication.GenericEvent:
		if what := unsaved[event.Header.EventType]; what != "" {
			return r.append(Change{note: what, Fixed: what})
		}
	}
	return nil
}

// unsaved contains the events that cannot be written as SQL, and what is missing without them.
var unsaved = map[replication.EventType]string{
	replication.RAND_EVENT:     "the next statement uses RAND() or a user variable, and that value was not saved",
	replication.USER_VAR_EVENT: "the next statement uses RAND() or a user variable, and that value was not saved",
	replication.INCIDENT_EVENT: "the binary log contains an incident event, so changes may be missing",
	replication.PARTIAL_UPDATE_ROWS_EVENT: "binlog_row_value_options is set, so the binary log has only partial JSON " +
		"updates instead of complete values",
}

// append adds a change to the transaction.
func (r *transactionReader) append(c Change) error {
	r.size += c.size()
	if r.size > TransactionLimit {
		return ErrTooLarge
	}
	r.now.Changes = append(r.now.Changes, c)
	return nil
}
