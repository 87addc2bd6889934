package probe

import (
	"context"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// askLogFirst is the first time between two checks of a primary. It doubles up to askLogLast
	// while the position does not change. Replicas are always checked at askLogLast.
	askLogFirst = 5 * time.Second
	askLogLast  = time.Minute
	// askLogAgain is the time until the next check after an error while the filters are unknown. It
	// doubles up to askLogLast, because each query that times out can leave a thread on the server.
	askLogAgain = 500 * time.Millisecond
	// askLogWithin is how much longer than the reading the query may take: the server may wait for a
	// lock that a slow disk delays.
	askLogWithin = 100 * time.Millisecond
)

// logCheck reads the filters of the binary log, and detects servers that stopped writing it after
// an error, such as too many open files. MariaDB then continues without it, and so does MySQL with
// binlog_error_action=IGNORE_ERROR; log_bin remains ON. Only the GTID position no longer changes,
// so servers whose position changes are asked only until their filters are known.
type logCheck struct {
	boot     string // of the server; a restart can change the filters
	due      time.Time
	wait     time.Duration // between two checks of a primary
	retry    time.Duration // after an error
	executed gtid.Set
	answered bool
	closed   bool
	filters  string
}

// note adds the result to the state. It calls readEnd if a check is due.
func (c *logCheck) note(now time.Time, st *topology.State, readEnd func() (sqltext.Result, error)) {
	if st.Boot != c.boot {
		*c = logCheck{boot: st.Boot}
	}
	moved := !st.IsReplica() && !st.Executed.Equal(c.executed)
	c.executed = st.Executed
	if moved {
		c.wait = 0
	}
	switch {
	case !st.LogBin || (moved && c.answered):
		c.closed = false
	case !now.Before(c.due) && st.SemiSync.Waiting == 0: // MariaDB answers only after the acknowledgement
		c.ask(now, st, readEnd)
	}
	st.BinlogFilters = c.filters
	st.LogClosed = c.closed
	if c.closed {
		st.LogBin = false
	}
}

// readLogEnd reads the status of the binary log. `took` is the duration of the last reading, which
// reflects the network latency and the load of the server.
func readLogEnd(ctx context.Context, s *session.Session, took time.Duration) (sqltext.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, took+askLogWithin)
	defer cancel()
	return s.QueryOne(ctx, s.Dialect.Texts().BinlogEnd)
}

func (c *logCheck) ask(now time.Time, st *topology.State, readEnd func() (sqltext.Result, error)) {
	end, err := readEnd()
	switch {
	case err != nil && !c.answered:
		c.retry = min(max(askLogAgain, 2*c.retry), askLogLast)
		c.due = now.Add(c.retry)
		return
	case err != nil:
		c.due = now.Add(askLogLast)
		return
	case st.IsReplica():
		c.due = now.Add(askLogLast)
	default:
		c.wait = min(max(askLogFirst, 2*c.wait), askLogLast)
		c.due = now.Add(c.wait)
	}
	c.answered, c.closed, c.filters = true, len(end) == 0, binlogFilters(end.First())
}

// binlogFilters returns one text for the databases that the binary log includes or excludes.
func binlogFilters(line sqltext.Row) string {
	var set []string
	for _, name := range []string{"Binlog_Do_DB", "Binlog_Ignore_DB"} {
		if v := line[name]; v != "" {
			set = append(set, strings.ToLower(name)+"="+v)
		}
	}
	text := strings.Join(set, " ")
	return strings.Clone(text[:min(len(text), dialect.FiltersLimit)])
}
