package lab

import (
	"context"
	"database/sql/driver"
	"fmt"
	"sort"
	"sync"
	"time"
)

// writer is one client of a load. It uses the driver's connection directly, because a pool would
// reconnect and repeat a statement unnoticed.
type writer struct {
	load       *Load
	id         int
	connector  driver.Connector
	patience   time.Duration // time limit for one answer
	hasWritten bool

	mu      sync.Mutex
	acked   []ack
	unknown []int64
}

// ack is an acknowledged write. Times are relative to the start of the load.
type ack struct {
	seq      int64
	sent, at time.Duration
}

func (w *writer) run(ctx context.Context, offset time.Duration) {
	var conn driver.Conn
	defer func() { drop(conn) }()
	next := time.Now().Add(offset)
	for seq := int64(1); w.wait(ctx, next); {
		next = time.Now().Add(w.load.opts.Pace)
		if conn == nil {
			var err error
			if conn, err = w.connect(ctx); err != nil {
				w.failed(ctx, 0, ConnectFailed, err)
				next = time.Now().Add(retryPause)
				continue
			}
		}
		sent := time.Since(w.load.begin)
		err := w.write(ctx, conn, seq)
		if err == nil {
			w.mu.Lock()
			w.acked = append(w.acked, ack{seq: seq, sent: sent, at: time.Since(w.load.begin)})
			w.mu.Unlock()
		} else {
			class := classify(err)
			w.failed(ctx, seq, class, err)
			if class != ServerError || (w.load.opts.RejectsReadOnly && isReadOnly(err)) {
				drop(conn)
				conn = nil
			}
		}
		seq++
	}
}

// request is [writer.run] for [LoadOptions.Request].
func (w *writer) request(ctx context.Context, client int, offset time.Duration) {
	var running sync.WaitGroup
	defer running.Wait()
	for pause := offset; w.wait(ctx, time.Now().Add(pause)); pause = w.load.opts.Pace {
		done := make(chan struct{})
		running.Go(func() {
			defer close(done)
			w.load.opts.Request(ctx, client)
		})
		select {
		case <-done:
		case <-time.After(w.patience):
		}
	}
}

// wait sleeps until the given time and reports whether the load is still running.
func (w *writer) wait(ctx context.Context, until time.Time) bool {
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-w.load.stop:
		return false
	case <-ctx.Done():
		return false
	case <-timer.C:
	}
	select {
	case <-w.load.stop: // it may have been closed with the timer due already
		return false
	default:
		return ctx.Err() == nil
	}
}

func (w *writer) connect(ctx context.Context) (driver.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, w.patience)
	defer cancel()
	return w.connector.Connect(ctx)
}

func (w *writer) write(ctx context.Context, conn driver.Conn, seq int64) error {
	ctx, cancel := context.WithTimeout(ctx, w.patience)
	defer cancel()
	// A second execution makes the number negative. The client sees no error, as with most statements.
	const insert = "INSERT INTO lab.writes (writer, seq) VALUES (%v, %v) ON DUPLICATE KEY UPDATE seq = -seq"
	if w.load.opts.Prepares && w.hasWritten {
		return execPrepared(ctx, conn, fmt.Sprintf(insert, w.id, "?"), seq)
	}
	_, err := conn.(driver.ExecerContext).ExecContext(ctx, fmt.Sprintf(insert, w.id, seq), nil)
	w.hasWritten = true
	return err
}

func execPrepared(ctx context.Context, conn driver.Conn, query string, value int64) error {
	statement, err := conn.(driver.ConnPrepareContext).PrepareContext(ctx, query)
	if err != nil {
		return err
	}
	defer func() { _ = statement.Close() }() // its connection may be broken
	_, err = statement.(driver.StmtExecContext).ExecContext(ctx, []driver.NamedValue{{Ordinal: 1, Value: value}})
	return err
}

// failed records an error, unless the end of the load caused it.
func (w *writer) failed(ctx context.Context, seq int64, class Class, err error) {
	if seq > 0 {
		w.mu.Lock()
		w.unknown = append(w.unknown, seq)
		w.mu.Unlock()
	}
	if ctx.Err() == nil {
		w.load.fail(w, seq, class, err)
	}
}

// firstSentAfter finds the first acknowledgement of a write sent after an instant.
func (w *writer) firstSentAfter(from time.Duration) (at time.Duration, found bool) {
	acked := w.snapshot().acked
	i := sort.Search(len(acked), func(i int) bool { return acked[i].sent > from })
	if i == len(acked) {
		return 0, false
	}
	return acked[i].at, true
}

// records are the results of a writer. Both slices only grow, so they may be read while it
// continues.
type records struct {
	acked   []ack
	unknown []int64
}

func (w *writer) snapshot() records {
	w.mu.Lock()
	defer w.mu.Unlock()
	return records{acked: w.acked, unknown: w.unknown}
}

func drop(conn driver.Conn) {
	if conn != nil {
		_ = conn.Close() // it is broken, or no longer wanted
	}
}
