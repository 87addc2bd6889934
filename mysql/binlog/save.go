package binlog

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// Files receive saved transactions.
type Files struct {
	// Events gets a binary log with the unchanged events, which is the exact copy. SQL gets statements
	// for people. The limits are in bytes.
	Events, SQL           io.Writer
	EventsLimit, SQLLimit int
	// TempDir gets a temporary file with the SQL of one transaction.
	TempDir string
}

// Saved is the result of [Logs.Save].
type Saved struct {
	Search
	Transactions, Changes int // without those in Heartbeats and Idle
	// Heartbeats counts Remora's heartbeats, and Idle the transactions that change no data.
	Heartbeats, Idle int
	// Irreversible is the part of Transactions that has an obstacle. Obstacle is the first one.
	Irreversible int
	Obstacle     *Obstacle
	// LacksKeys is true if a changed table has no primary key.
	LacksKeys bool
	// Data are the GTIDs of the transactions that Transactions counts.
	Data gtid.Set
	// Truncated is true if the events have reached their limit, so that the rest is missing. HasGap is
	// true if the server itself has not logged some changes.
	Truncated, HasGap bool
	// Comments counts the places at which the SQL lacks a change, is not exact, or would repeat one.
	// Why describes the first of them.
	Comments int
	Why      string
}

// saver copies the wanted transactions.
type saver struct {
	Saved
	events      limitedWriter
	format      []byte // the last one that was copied
	sql         *script
	definitions definitions
	heartbeats  string
	now         savedTransaction
}

// savedTransaction is what is known of the transaction that is being read.
type savedTransaction struct {
	changes, heartbeats, idle int
	obstacle                  *Obstacle
}

// Save copies transactions. heartbeats is the quoted name of Remora's own table.
func (l *Logs) Save(ctx context.Context, want gtid.Set, to Files, heartbeats string) (Saved, error) {
	s := &saver{events: limitedWriter{to: to.Events, left: to.EventsLimit}, definitions: l.definitions(),
		heartbeats: heartbeats}
	sql, err := newScript(to, &s.Saved)
	if err != nil {
		return Saved{}, err
	}
	s.sql = sql
	defer sql.close()
	if _, err := to.Events.Write(replication.BinLogFileHeader); err != nil {
		return Saved{}, err
	}
	s.Search, err = l.read(ctx, &transactionReader{consumer: s, want: want}, func(gtid.Set) {})
	if errors.Is(err, errFull) {
		s.Truncated, err = true, nil
	}
	return s.Saved, err
}

var errFull = errors.New("the file has reached its limit")

type limitedWriter struct {
	to   io.Writer
	left int
}

// Write implements io.Writer.
func (w *limitedWriter) Write(b []byte) (int, error) {
	w.left -= len(b)
	if w.left < 0 {
		return 0, errFull
	}
	return w.to.Write(b)
}

func (s *saver) begin(t *transaction, from *stream) (reads bool, err error) {
	from.copies = nil
	if !t.isWanted {
		return false, nil
	}
	from.copies = func(kind replication.EventType) io.Writer {
		if beginsTransaction(kind) || isBetweenTransactions(kind) {
			return nil
		}
		return &s.events
	}
	start := from.first
	if !slices.Equal(s.format, from.format) {
		s.format, start = from.format, slices.Concat(from.format, from.first)
	}
	s.now = savedTransaction{}
	s.sql.begin(t)
	_, err = s.events.Write(start)
	return true, err
}

func (s *saver) add(ctx context.Context, t *transaction, c *change) error {
	no, err := s.definitions.examine(ctx, c)
	if err != nil {
		return err
	}
	if no != nil && s.now.obstacle == nil {
		s.now.obstacle = no.in(t)
	}
	s.HasGap = s.HasGap || c.isGap
	s.count(c)
	return s.sql.add(ctx, &s.definitions, c)
}

func (s *saver) count(c *change) {
	switch {
	case c.rows != nil:
		n := max(1, c.rows.count())
		s.now.changes += n
		if c.rows.table.name == s.heartbeats {
			s.now.heartbeats += n
		}
		s.LacksKeys = s.LacksKeys || !c.rows.table.hasKey
	case c.statement != nil && c.statement.kind == setsSavepoint:
	case c.statement != nil && c.statement.kind == isIdle:
		s.now.changes++
		s.now.idle++
	default:
		s.now.changes++
	}
}

func (s *saver) end(t *transaction) error {
	now := s.now
	if t.isOpen && now.obstacle == nil {
		now.obstacle = uncommitted.in(t)
	}
	switch {
	case now.changes > 0 && now.heartbeats == now.changes:
		s.Heartbeats++
		return s.sql.drop()
	case now.changes > 0 && now.idle == now.changes:
		s.Idle++
		return s.sql.drop()
	case now.obstacle != nil && s.Irreversible == 0:
		s.Irreversible, s.Obstacle = 1, now.obstacle
	case now.obstacle != nil:
		s.Irreversible++
	}
	s.Transactions, s.Changes, s.Data = s.Transactions+1, s.Changes+now.changes, s.Data.Union(t.id)
	return s.sql.end(t)
}
