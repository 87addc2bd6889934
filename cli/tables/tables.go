// Package tables loads the answers of the API into an embedded SQLite database. Only the command
// line uses it, so that a query costs the leader no more than `remora status`.
// docs/reference/api.md#sql describes the tables.
package tables

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Data is the content of the tables.
type Data struct {
	Clusters   []api.ClusterStatus
	Recoveries []model.Recovery
	Events     []event.Event
}

// Table is one table with the definitions of its columns.
type Table struct {
	Name, Columns string
	rows          func(d *Data, add func(...any))
}

// All are the tables.
var All = []Table{
	{"clusters", "name TEXT PRIMARY KEY, state TEXT, primary_server TEXT, epoch INT, writes TEXT, failover TEXT, " +
		"durability TEXT, observed INT, paused INT, failover_blockers INT, readiness TEXT", clusters},
	{"servers", "cluster TEXT, server TEXT, host TEXT, port INT, alias TEXT, role TEXT, reach TEXT, read_only INT, " +
		"source TEXT, io_thread TEXT, sql_thread TEXT, lag_seconds REAL, serves_reads INT, version TEXT, " +
		"data_center TEXT, region TEXT, promotion TEXT, promotion_until TEXT, hold TEXT, downtime_until TEXT, " +
		"downtime_reason TEXT, executed TEXT", servers},
	{"tags", "cluster TEXT, server TEXT, name TEXT, value TEXT", tags},
	{"findings", "cluster TEXT, code TEXT, priority INT, server TEXT, node TEXT, title TEXT, message TEXT, " +
		"remedy TEXT, command TEXT", findings},
	{"recoveries", "id TEXT, cluster TEXT, kind TEXT, outcome TEXT, old_primary TEXT, new_primary TEXT, code TEXT, " +
		"reason TEXT, requested_by TEXT, started_at TEXT, ended_at TEXT, interruption_seconds REAL, " +
		"lost_transactions INT, may_have_lost INT, acknowledged INT, error TEXT", recoveries},
	{"events", "id INT, at TEXT, kind TEXT, cluster TEXT, server TEXT, code TEXT, recovery TEXT, requested_by TEXT, " +
		"title TEXT, message TEXT", events},
}

func clusters(d *Data, add func(...any)) {
	for _, c := range d.Clusters {
		add(c.Name, text(c.State), text(c.Primary), c.Epoch, text(c.Writes.Possible), text(c.Failover),
			text(c.Durability), c.Observed, c.Paused != nil, len(c.FailoverBlockers), text(c.Readiness.Level))
	}
}

func servers(d *Data, add func(...any)) {
	for _, c := range d.Clusters {
		for _, i := range c.Servers {
			down, _ := xslices.Find(c.Downtimes, func(x model.Downtime) bool { return x.Server == i.Addr })
			if i.Reach != topology.Up {
				i.Lag = nil // an old value
			}
			add(c.Name, text(i.Addr), i.Addr.Host(), i.Addr.Port(), text(i.Alias), i.Role, text(i.Reach), i.ReadOnly,
				text(i.Source), text(i.IO), text(i.SQL), seconds(i.Lag), i.ServesReads, text(i.Version), text(i.DataCenter),
				text(i.Region), text(cmp.Or(i.Promotion, policy.Neutral)), instant(i.PromotionUntil), text(i.Hold),
				instant(down.Until), text(down.Reason), text(i.Executed))
		}
	}
}

func tags(d *Data, add func(...any)) {
	for _, c := range d.Clusters {
		for _, i := range c.Servers {
			for _, name := range slices.Sorted(maps.Keys(i.Tags)) {
				add(c.Name, text(i.Addr), name, i.Tags[name])
			}
		}
	}
}

func findings(d *Data, add func(...any)) {
	for _, c := range d.Clusters {
		for _, f := range c.Findings {
			first := append(slices.Clip(f.Actions), advice.Action{})[0]
			add(c.Name, text(f.Code), f.Priority, text(f.Server), text(f.Node), f.Title, f.Message, text(first.Text),
				text(first.Command))
		}
	}
}

func recoveries(d *Data, add func(...any)) {
	for _, r := range d.Recoveries {
		var took *topology.Duration
		if x := r.Interruption(); x != nil {
			took = &x.Took
		}
		in, lost := &r.Intent, r.KnownLoss()
		add(in.ID, in.Cluster, text(in.Kind), text(r.Outcome), text(in.From), text(r.To), text(in.Code), in.Reason,
			text(in.By), instant(in.At), instant(r.EndedAt), seconds(took), min(lost, math.MaxInt64), r.Loss().HasLoss,
			r.Acknowledged != nil, text(r.Error))
	}
}

func events(d *Data, add func(...any)) {
	for _, e := range d.Events {
		add(e.ID, instant(e.At), text(e.Kind), text(e.Cluster), text(e.Server), text(e.Code), text(e.Recovery),
			text(e.By), e.Title, e.Message)
	}
}

// text returns NULL for an empty text.
func text[T ~string](s T) any {
	if s == "" {
		return nil
	}
	return string(s)
}

// instant returns a time in UTC, in the format of SQLite's datetime function.
func instant(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC().Format("2006-01-02 15:04:05.000")
}

func seconds(d *topology.Duration) any {
	if d == nil {
		return nil
	}
	return d.D().Seconds()
}

// DB is a read-only database in memory.
type DB struct {
	db        *sql.DB
	queryTime time.Duration
}

// Load returns a database with all tables. The caller closes it.
func Load(ctx context.Context, d *Data) (*DB, error) {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1) // each connection has its own database
	for _, t := range All {
		if err := t.load(ctx, db, d); err != nil {
			return nil, errors.Join(fmt.Errorf("load table %s: %w", t.Name, err), db.Close())
		}
	}
	return &DB{db: db, queryTime: maxTime}, nil
}

func (t *Table) load(ctx context.Context, db *sql.DB, d *Data) error {
	if _, err := db.ExecContext(ctx, fmt.Sprintf("BEGIN; CREATE TABLE %s (%s)", t.Name, t.Columns)); err != nil {
		return err
	}
	marks := strings.Repeat("?, ", strings.Count(t.Columns, ","))
	statement := fmt.Sprintf("INSERT INTO %s VALUES (%s?)", t.Name, marks) //nolint:gosec // constants
	insert, err := db.PrepareContext(ctx, statement)                       //nolint:sqlclosecheck // it is closed below
	if err != nil {
		return err
	}
	defer insert.Close() //nolint:errcheck // the result of COMMIT counts
	// With a context that can end, the driver starts a goroutine for each row.
	endless := context.WithoutCancel(ctx)
	t.rows(d, func(values ...any) {
		if err == nil {
			_, err = insert.ExecContext(endless, values...)
		}
	})
	if err == nil {
		_, err = db.ExecContext(ctx, "COMMIT")
	}
	return err
}

// Close frees the memory.
func (d *DB) Close() { _ = d.db.Close() } // it has no file

// Save writes the database to a file, which must be empty or missing.
func (d *DB) Save(ctx context.Context, file string) error {
	_, err := d.db.ExecContext(ctx, "PRAGMA query_only = OFF; VACUUM INTO ?", file)
	return err
}
