package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// eventsLimit is the number of events above which Remora does not manage them.
	eventsLimit = 100_000
	// These limit the names of idle events in a state: their number, and their bytes in JSON.
	idleEventsLimit, idleEventsSize = 1000, 48 << 10
)

// eventsQuery can take long, because MariaDB copies the body of each event. It never runs in the
// session of a probe or of a step.
var eventsQuery = "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER, STATUS, ORIGINATOR = @@GLOBAL.server_id," +
	" LAST_ALTERED > CREATED, FLOOR(UNIX_TIMESTAMP(LAST_ALTERED)), " + whileWritable +
	" FROM information_schema.EVENTS LIMIT " + strconv.Itoa(eventsLimit+1)

// scheduledEvent is an event on one server.
type scheduledEvent struct {
	db, name, definer string
	isEnabled         bool
	isWaiting         bool  // it is disabled because the server is, or was, not the primary
	isOwn             bool  // its last change was made on this server
	wasAltered        bool  // after its creation
	alteredAt         int64 // Unix time
	// isIdle is true if it does not run on the primary either. A waiting event that is the own one of
	// a read-only server ran until Remora disabled it.
	isIdle bool
}

func (e scheduledEvent) String() string { return e.db + "." + e.name }

// clause returns the name of an event for ALTER, with its definer: otherwise the event would run as
// the account that changes it.
func (e scheduledEvent) clause() string {
	name := "EVENT " + sqltext.QuoteName(e.db) + "." + sqltext.QuoteName(e.name)
	at := strings.LastIndex(e.definer, "@")
	if at < 0 {
		return name
	}
	if at == len(e.definer)-1 { // a role of MariaDB; with an empty host it would become an account
		return fmt.Sprintf("DEFINER=%s %s", sqltext.QuoteName(e.definer[:at]), name)
	}
	return fmt.Sprintf("DEFINER=%s@%s %s", sqltext.QuoteName(e.definer[:at]), sqltext.QuoteName(e.definer[at+1:]), name)
}

// listEvents reads all events. Without the privilege EVENT, the server returns none.
func (s *session) listEvents(ctx context.Context) ([]scheduledEvent, error) {
	const columns = 8
	rows, err := s.list(ctx, columns, eventsQuery)
	if err != nil {
		return nil, err
	}
	if len(rows) > eventsLimit {
		return nil, fmt.Errorf("the server has more than %d scheduled events", eventsLimit)
	}
	events := make([]scheduledEvent, len(rows))
	for n, row := range rows {
		e := scheduledEvent{db: row[0], name: row[1], definer: row[2], isEnabled: row[3] == "ENABLED",
			isWaiting: strings.HasSuffix(row[3], "SIDE_DISABLED"), isOwn: row[4] == "1", wasAltered: row[5] == "1"}
		e.alteredAt, _ = strconv.ParseInt(row[6], 10, 64) // 0 is no change
		wasStopped := e.isWaiting && e.isOwn && row[7] != "1"
		e.isIdle = !e.isEnabled && !wasStopped
		events[n] = e
	}
	return events, nil
}

// list sends a query with a large result, but not while the server runs an abandoned copy of it.
func (s *session) list(ctx context.Context, columns int, query string) (rows [][]string, err error) {
	err = s.request(ctx, query, 1, func() error {
		rows, err = s.Table(ctx, columns, s.limited(ctx, query))
		return err
	})
	return rows, err
}

// listEventsAt is [session.listEvents] in a session of its own.
func listEventsAt(ctx context.Context, addr topology.Addr, cfg *Config) ([]scheduledEvent, error) {
	s, err := dial(ctx, addr, cfg)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return s.listEvents(ctx)
}

// summarize returns what a state says about events. Its size has a limit.
func summarize(events []scheduledEvent, isReadOnly bool) *topology.Events {
	x, size := &topology.Events{ReadOnly: isReadOnly}, 0
	for _, e := range events {
		x.Enabled, x.AlteredAt = x.Enabled || e.isEnabled, max(x.AlteredAt, e.alteredAt)
		if !e.isIdle {
			continue
		}
		x.Idle, size = append(x.Idle, e.String()), size+encodedSize(e.String())
		if !e.isWaiting || isReadOnly {
			continue
		}
		x.Waiting = append(x.Waiting, e.String())
		x.WaitingCount++
		if e.isOwn {
			x.OwnWaitingCount++
		}
	}
	if len(x.Idle) > idleEventsLimit || size > idleEventsSize {
		x.Idle, x.Waiting, x.LacksNames = nil, nil, true
	}
	slices.Sort(x.Idle)
	slices.Sort(x.Waiting)
	return x
}
