package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/cli/tables"
	"github.com/remora-ha/remora/internal/xslices"
)

func (a *app) sqlCommand() *cobra.Command {
	var asCSV bool
	var output string
	c := &cobra.Command{
		Use: "sql [QUERY]", Short: "Query clusters, servers, findings, recoveries, events and tags with SQL",
		Long: `Loads the current state into a local SQLite database, and runs a query on it.
The query never runs on a sidecar or a database server. If QUERY is "-", it is read from stdin.
Times are in UTC. For examples and the meaning of the columns, see docs/reference/api.md#sql.

Tables:` + xslices.Join(tables.All, "", func(t tables.Table) string {
			return "\n  " + t.Name + ": " + xslices.Join(strings.Split(t.Columns, ", "), ", ", func(column string) string {
				return strings.Fields(column)[0]
			})
		}),
		Example: `  remora sql "SELECT cluster, server, lag_seconds FROM servers WHERE lag_seconds > 5"
  remora sql --output fleet.db`,
		Args: takes("[QUERY]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			query := strings.TrimSpace(strings.Join(args, ""))
			if query == "-" {
				var err error
				if query, err = tables.ReadQuery(a.in); err != nil {
					return err
				}
			}
			switch {
			case query == "" && output == "":
				return errors.New("`remora sql` requires a query or --output; `remora sql --help` lists the tables")
			case asCSV && a.flags.json:
				return errors.New("use either --csv or --json")
			}
			db, err := loadTables(ctx, f, strings.ToLower(query), output != "")
			if err != nil {
				return err
			}
			defer db.Close()
			if query == "" {
				if err := saveTables(ctx, db, output); err != nil {
					return err
				}
				return a.done("saved %d tables in %s", len(tables.All), output)
			}
			res, err := db.Query(ctx, query)
			if errors.Is(err, tables.ErrLimit) {
				return err
			}
			if err != nil {
				return fmt.Errorf("%w\n`remora sql --help` lists the tables", err)
			}
			if err := saveTables(ctx, db, output); err != nil {
				return err
			}
			return a.printRows(res, asCSV)
		}),
	}
	c.Flags().BoolVar(&asCSV, "csv", false, "print CSV with a header")
	c.Flags().StringVar(&output, "output", "", "save all tables to `FILE` as a new SQLite database")
	return c
}

// loadTables loads the history only if it is needed, because it can be large.
func loadTables(ctx context.Context, f *fleet, query string, all bool) (*tables.DB, error) {
	s, err := leaderStatus(ctx, f)
	d := &tables.Data{Clusters: s.Clusters}
	if err == nil && (all || strings.Contains(query, "recoveries")) {
		d.Recoveries, err = f.ask("recoveries").Recoveries(ctx)
	}
	if err == nil && (all || strings.Contains(query, "events")) {
		var reply api.EventsReply
		reply, err = f.ask("events").Events(ctx, api.EventQuery{Limit: math.MaxInt32})
		d.Events = reply.Events
	}
	if err != nil {
		return nil, err
	}
	return tables.Load(ctx, d)
}

// saveTables does nothing without a file name.
func saveTables(ctx context.Context, db *tables.DB, file string) error {
	if file == "" {
		return nil
	}
	return createFile(file, func(f *os.File) error {
		name, err := filepath.Abs(f.Name()) // SQLite gives some relative names a special meaning
		if err != nil {
			return err
		}
		return db.Save(ctx, name)
	})
}

// createFile writes a new file that only its owner can read. After an error, it removes it.
func createFile(name string, write func(*os.File) error) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; remove it, or choose another file with --output", name)
	}
	if err != nil {
		return err
	}
	if err = errors.Join(write(f), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("cannot write %s: %w", name, err), os.Remove(name))
	}
	return nil
}

// jsonRow is a JSON object whose keys have the order of the columns.
type jsonRow struct {
	columns []string
	values  []any
}

// MarshalJSON implements [json.Marshaler].
func (r jsonRow) MarshalJSON() ([]byte, error) {
	fields := make([]string, len(r.columns))
	for n, name := range r.columns {
		field, err := json.Marshal(map[string]any{name: r.values[n]})
		if err != nil {
			return nil, err
		}
		fields[n] = string(field[1 : len(field)-1])
	}
	return []byte("{" + strings.Join(fields, ",") + "}"), nil
}

func (a *app) printRows(res tables.Result, asCSV bool) error {
	switch {
	case asCSV && a.live:
		return res.WriteCSV(a.out, clean)
	case asCSV:
		return res.WriteCSV(a.out, func(text string) string { return text })
	case a.flags.json:
		return a.printObjects(res)
	}
	if err := res.CheckAligned(); err != nil {
		return err
	}
	return a.show(func(p *page) {
		t := &table{head: xslices.Map(res.Columns, clean)}
		for _, row := range res.Rows {
			t.add(xslices.Map(row, func(v any) any { return tables.Format(v) })...)
		}
		if p.table(0, t); len(res.Rows) == 0 {
			p.say(0, plain, "No rows.")
		}
	})
}

func (a *app) printObjects(res tables.Result) error {
	if len(slices.Compact(slices.Sorted(slices.Values(res.Columns)))) < len(res.Columns) {
		return errors.New("with --json, column names must be unique; rename the duplicate columns with AS")
	}
	objects := []jsonRow{}
	for _, row := range res.Rows {
		objects = append(objects, jsonRow{res.Columns, row})
	}
	return a.printJSON(objects)
}
