package mysql

import (
	"context"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/mysql/dialect"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

const (
	// askLogFirst is the first time between two checks of a primary. It doubles up to askLogLast
	// while the position does not change. Replicas are always checked at askLogLast.
	askLogFirst = 5 * time.Second
	askLogLast  = time.Minute
	// askLogAgain is the time until the next check after an error.
	askLogAgain = time.Minute
	// askLogWithin limits the query: the server may wait for a lock that a slow disk delays.
	askLogWithin = 100 * time.Millisecond
)

// logCheck reads the filters of the binary log, and detects servers that stopped writing it after
// an error, such as too many open files. MariaDB then continues without it, and so does MySQL with
// binlog_error_action=IGNORE_ERROR; log_bin remains ON. Only the GTID position no longer changes,
// so servers whose position changes are not asked.
type logCheck struct {
	boot     string // of the server; a restart can change the filters
	due      time.Time
	wait     time.Duration // between two checks of a primary
	executed gtid.Set
	closed   bool
	filters  string
}

// note adds the result to the state.
func (c *logCheck) note(ctx context.Context, s *session, now time.Time, st *topology.State) {
	if st.Boot != c.boot {
		*c = logCheck{boot: st.Boot}
	}
	moved := !st.IsReplica() && !st.Executed.Equal(c.executed)
	c.executed = st.Executed
	if moved {
		c.wait = 0
	}
	switch {
	case !st.LogBin || moved && !c.due.IsZero():
		c.closed = false
	case !now.Before(c.due) && st.SemiSync.Waiting == 0: // MariaDB answers only after the acknowledgement
		c.ask(ctx, s, now, st)
	}
	st.BinlogFilters = c.filters
	if st.LogClosed = c.closed; c.closed {
		st.LogBin = false
	}
}

func (c *logCheck) ask(ctx context.Context, s *session, now time.Time, st *topology.State) {
	ctx, cancel := context.WithTimeout(ctx, askLogWithin)
	defer cancel()
	end, err := s.QueryOne(ctx, s.dialect.Texts().BinlogEnd)
	switch {
	case err != nil:
		c.due = now.Add(askLogAgain)
		return
	case st.IsReplica():
		c.due = now.Add(askLogLast)
	default:
		c.wait = min(max(askLogFirst, 2*c.wait), askLogLast)
		c.due = now.Add(c.wait)
	}
	c.closed, c.filters = len(end) == 0, binlogFilters(end.First())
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
