package binlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// transaction is a transaction in the binary logs.
type transaction struct {
	id       gtid.Set // one GTID
	at       time.Time
	server   uint32
	isWanted bool
	// isOpen is true from a change of rows until its commit.
	isOpen bool
}

// change is an event that may change data. At most one of rows and statement is set.
type change struct {
	rows      *rows
	statement *statement
	// unknown describes any other event.
	unknown string
	// text is the statement that has changed the rows, or the part of a file that an event contains.
	text string
	// isGap is true if the server says that its log lacks changes.
	isGap bool
}

// transactionReader combines events to transactions, and passes their changes on.
type transactionReader struct {
	consumer consumer
	want     gtid.Set

	// coming are the files that have not begun yet, and seen is everything up to the current
	// transaction.
	coming []logFile
	seen   gtid.Set
	// hasCommitted is true from the commit of a transaction to the next one. isTorn is true if that
	// was never committed.
	hasCommitted, isTorn bool
	hasFormat            bool // the current stream has begun a file

	found  gtid.Set
	last   lastCommits
	now    *transaction // whose events are read; nil while a transaction is skipped
	origin string       // the statement of the next rows
	// maps are the table map events of the current statement, in their order.
	maps []*replication.BinlogEvent
}

func (r *transactionReader) readAll(ctx context.Context, s *stream) error {
	for r.hasFormat = false; ; {
		event, err := s.next(r.needs)
		undecoded, isUndecoded := errors.AsType[undecodedError](err)
		switch {
		case errors.Is(err, errLogsEnd):
			return r.end()
		case r.isTornEnd(err):
			return cmp.Or(r.end(), errTornEnd)
		case isUndecoded && r.now != nil:
			err = r.consumer.add(ctx, r.now, &change{unknown: "an event that Remora cannot decode (" + undecoded.Error() + ")"})
		case err == nil:
			err = r.add(ctx, event, s)
		}
		if err != nil {
			return err
		}
	}
}

// isTornEnd reports whether an error is at the end of a file, after all that the server has
// recovered from it. MariaDB leaves the last write before a crash as it is.
func (r *transactionReader) isTornEnd(err error) bool {
	refused, isAnswer := errors.AsType[*gomysql.MyError](err)
	if !isAnswer || refused.Code != gomysql.ER_MASTER_FATAL_ERROR_READING_BINLOG || len(r.coming) == 0 {
		return false
	}
	return r.hasFormat && (r.now == nil || r.hasCommitted) && r.seen.Contains(r.coming[0].before.Ends())
}

// isBetweenTransactions reports whether a kind of event only describes the binary log itself.
func isBetweenTransactions(kind replication.EventType) bool {
	switch kind {
	case replication.FORMAT_DESCRIPTION_EVENT, replication.STOP_EVENT, replication.ROTATE_EVENT,
		replication.HEARTBEAT_EVENT, replication.HEARTBEAT_LOG_EVENT_V2, replication.PREVIOUS_GTIDS_EVENT,
		replication.MARIADB_GTID_LIST_EVENT, replication.MARIADB_BINLOG_CHECKPOINT_EVENT,
		replication.MARIADB_START_ENCRYPTION_EVENT:
		return true
	}
	return false
}

// needs reports whether an event has to be parsed.
func (r *transactionReader) needs(kind replication.EventType) bool {
	return beginsTransaction(kind) || kind == replication.STOP_EVENT || (r.now != nil && !isBetweenTransactions(kind))
}

// add reads an event, which may start the next transaction.
func (r *transactionReader) add(ctx context.Context, event *replication.BinlogEvent, s *stream) error {
	id, begins, err := transactionID(event)
	if err != nil {
		return fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	if begins {
		return r.begin(event, id, s)
	}
	if event.Header.EventType == replication.FORMAT_DESCRIPTION_EVENT {
		r.coming, r.hasFormat, r.isTorn = r.coming[min(1, len(r.coming)):], true, false
	}
	if r.now == nil || !r.now.isWanted {
		r.last.add(event, nil)
	} else {
		r.last.add(event, r.now)
	}
	if r.now == nil || isBetweenTransactions(event.Header.EventType) {
		return nil
	}
	if c := r.changeOf(event); c != nil {
		return r.consumer.add(ctx, r.now, c)
	}
	return nil
}

func (r *transactionReader) begin(event *replication.BinlogEvent, id gtid.Set, s *stream) error {
	if err := r.end(); err != nil {
		return err
	}
	if r.isTorn {
		return fmt.Errorf("%w: %s follows a transaction that the next binary log does not list", sqltext.ErrMalformed, id)
	}
	r.isTorn, r.hasCommitted = len(r.coming) > 0 && !r.coming[0].before.Contains(id), false
	if r.isTorn {
		s.copies = nil
		return nil
	}
	r.seen = r.seen.Union(id)
	t := &transaction{id: id, at: time.Unix(int64(event.Header.Timestamp), 0).UTC(), server: event.Header.ServerID,
		isWanted: !id.Empty() && r.want.Contains(id)}
	r.last.begin(event, id, t.isWanted)
	if t.isWanted {
		r.found = r.found.Union(id)
	}
	reads, err := r.consumer.begin(t, s)
	if reads {
		r.now = t
	}
	return err
}

func (r *transactionReader) end() error {
	t := r.now
	r.now, r.origin, r.maps = nil, "", nil
	if t == nil {
		return nil
	}
	return r.consumer.end(t)
}

// changeOf returns nil for the events of which it is known that they change no data.
func (r *transactionReader) changeOf(event *replication.BinlogEvent) *change {
	switch e := event.Event.(type) {
	case *replication.XIDEvent:
		r.now.isOpen, r.hasCommitted = false, true
	case *replication.RowsQueryEvent:
		r.origin = string(e.Query)
	case *replication.MariadbAnnotateRowsEvent:
		r.origin = string(e.Query)
	case *replication.TableMapEvent:
		r.maps = append(r.maps, event)
	case *replication.RowsEvent:
		return r.rowsChange(event, e)
	case *replication.QueryEvent:
		return r.statementChange(newStatement(e, event.Header.Timestamp))
	case *replication.IntVarEvent:
		return intVarChange(e)
	case *replication.BeginLoadQueryEvent:
		return &change{unknown: "the file of a LOAD DATA statement", text: string(e.BlockData)}
	default:
		return otherChange(event)
	}
	return nil
}

func (r *transactionReader) statementChange(s *statement) *change {
	switch s.kind {
	case begins:
		return nil
	case commits:
		r.now.isOpen, r.hasCommitted = false, true
		return nil
	case rollsBack:
		r.now.isOpen = false
	}
	return &change{statement: s}
}

func (r *transactionReader) rowsChange(event *replication.BinlogEvent, e *replication.RowsEvent) *change {
	c := &change{rows: newRows(event, e, r.maps), text: r.origin}
	r.now.isOpen, r.origin = true, ""
	if e.Flags&endsStatement != 0 {
		r.maps = nil
	}
	if c.rows == nil {
		return otherChange(event)
	}
	return c
}

func intVarChange(e *replication.IntVarEvent) *change {
	name, isKnown := map[replication.IntVarEventType]string{
		replication.LAST_INSERT_ID: "LAST_INSERT_ID", replication.INSERT_ID: "INSERT_ID",
	}[e.Type]
	if !isKnown {
		return &change{unknown: fmt.Sprintf("a variable of the unknown type %d", e.Type)}
	}
	text := fmt.Sprintf("SET %s=%d", name, e.Value)
	return &change{statement: &statement{text: text, words: wordsOf(text)}}
}

// otherChange describes an event that Remora does not interpret.
func otherChange(event *replication.BinlogEvent) *change {
	switch kind := event.Header.EventType; kind {
	case replication.INCIDENT_EVENT:
		return &change{unknown: "an incident event, so the binary log may lack changes", isGap: true}
	case replication.RAND_EVENT, replication.USER_VAR_EVENT:
		return &change{unknown: "the value of RAND() or of a user variable for a statement"}
	case replication.PARTIAL_UPDATE_ROWS_EVENT:
		return &change{unknown: "a partial update of a JSON value (binlog_row_value_options)"}
	case replication.EXECUTE_LOAD_QUERY_EVENT:
		return &change{unknown: "a LOAD DATA statement"}
	case replication.XA_PREPARE_LOG_EVENT:
		return &change{unknown: "an XA PREPARE"}
	default:
		return &change{unknown: fmt.Sprintf("an event of type %d (%s)", kind, kind)}
	}
}
