package session

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// EventsLimit is the number of events above which Remora does not manage them.
	EventsLimit = 100_000
	// These limit the names of idle events in a state: their number, and their bytes in JSON.
	idleEventsLimit, idleEventsSize = 1000, 48 << 10
)

// eventsQuery can take long, because MariaDB copies the body of each event. It never runs in the
// session of a probe or of a step.
var eventsQuery = "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER, STATUS, ORIGINATOR = @@GLOBAL.server_id," +
	" LAST_ALTERED > CREATED, FLOOR(UNIX_TIMESTAMP(LAST_ALTERED)), " + dialect.WhileWritable +
	" FROM information_schema.EVENTS LIMIT " + strconv.Itoa(EventsLimit+1)

// ScheduledEvent is an event on one server.
type ScheduledEvent struct {
	Database, name, Definer string
	IsEnabled               bool
	IsWaiting               bool  // it is disabled because the server is, or was, not the primary
	IsOwn                   bool  // its last change was made on this server
	WasAltered              bool  // after its creation
	AlteredAt               int64 // Unix time
	// isIdle is true if it does not run on the primary either. A waiting event that is the own one of
	// a read-only server ran until Remora disabled it.
	isIdle bool
}

// String returns "DATABASE.NAME".
func (e ScheduledEvent) String() string { return e.Database + "." + e.name }

// Clause returns the name of an event for ALTER, with its definer: otherwise the event would run as
// the account that changes it.
func (e ScheduledEvent) Clause() string {
	name := "EVENT " + sqltext.QuoteName(e.Database) + "." + sqltext.QuoteName(e.name)
	user, host, hasDefiner := strings.CutLast(e.Definer, "@")
	if !hasDefiner {
		return name
	}
	if host == "" { // a role of MariaDB; with an empty host it would become an account
		return fmt.Sprintf("DEFINER=%s %s", sqltext.QuoteName(user), name)
	}
	return fmt.Sprintf("DEFINER=%s@%s %s", sqltext.QuoteName(user), sqltext.QuoteName(host), name)
}

// ListEvents reads all events. Without the privilege EVENT, the server returns none.
func (s *Session) ListEvents(ctx context.Context) ([]ScheduledEvent, error) {
	const columns = 8
	rows, err := s.List(ctx, columns, eventsQuery)
	if err != nil {
		return nil, err
	}
	if len(rows) > EventsLimit {
		return nil, fmt.Errorf("the server has more than %d scheduled events", EventsLimit)
	}
	events := make([]ScheduledEvent, len(rows))
	for n, row := range rows {
		e := ScheduledEvent{Database: row[0], name: row[1], Definer: row[2], IsEnabled: row[3] == "ENABLED",
			IsWaiting: strings.HasSuffix(row[3], "SIDE_DISABLED"), IsOwn: row[4] == "1", WasAltered: row[5] == "1"}
		e.AlteredAt, _ = strconv.ParseInt(row[6], 10, 64) // 0 is no change
		wasStopped := e.IsWaiting && e.IsOwn && row[7] != "1"
		e.isIdle = !e.IsEnabled && !wasStopped
		events[n] = e
	}
	return events, nil
}

// List sends a query with a large result, but not while the server runs an abandoned copy of it.
func (s *Session) List(ctx context.Context, columns int, query string) (rows [][]string, err error) {
	err = s.request(ctx, query, 1, func() error {
		rows, err = s.Table(ctx, columns, s.Limited(ctx, query))
		return err
	})
	return rows, err
}

// ListEventsAt is [Session.ListEvents] in a session of its own.
func ListEventsAt(ctx context.Context, addr topology.Addr, cfg *Config) ([]ScheduledEvent, error) {
	s, err := Dial(ctx, addr, cfg)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return s.ListEvents(ctx)
}

// SummarizeEvents returns what a state says about events. Its size has a limit.
func SummarizeEvents(events []ScheduledEvent, isReadOnly bool) *topology.Events {
	x, size := &topology.Events{ReadOnly: isReadOnly}, 0
	for _, e := range events {
		x.Enabled, x.AlteredAt = x.Enabled || e.IsEnabled, max(x.AlteredAt, e.AlteredAt)
		if !e.isIdle {
			continue
		}
		x.Idle, size = append(x.Idle, e.String()), size+encodedSize(e.String())
		if !e.IsWaiting || isReadOnly {
			continue
		}
		x.Waiting = append(x.Waiting, e.String())
		x.WaitingCount++
		if e.IsOwn {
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
