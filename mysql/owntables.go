package mysql

import (
	"context"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// listTables leaves out Remora's own tables.
const listTables = "SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.TABLES WHERE " +
	doctor.OfApplications + " AND TABLE_SCHEMA <> 'remora'"

// CompareTables finds the tables with rows that a server has and the primary lacks.
func (s *Servers) CompareTables(ctx context.Context, addr, primary topology.Addr) model.OwnTables {
	found, shared := model.OwnTables{Server: addr, Primary: primary}, map[[2]string]bool{}
	err := s.as(ctx, opExamine, primary, func(ctx context.Context, a *actor) error {
		rows, err := a.allTables(ctx, listTables) // without the type, MariaDB opens no file
		for _, row := range rows {
			shared[[2]string{row["db"], row["name"]}] = true
		}
		return err
	})
	if err == nil {
		err = s.as(ctx, opExamine, addr, func(ctx context.Context, a *actor) error { return a.ownTables(ctx, shared, &found) })
	}
	if err != nil {
		found.Error = topology.ErrorText(err)
	}
	return found
}

// ownTables adds the tables that are not shared and have rows.
func (a *actor) ownTables(ctx context.Context, shared map[[2]string]bool, found *model.OwnTables) error {
	tables, err := a.allTables(ctx, listTables+" AND TABLE_TYPE <> 'VIEW' ORDER BY 1, 2")
	for _, t := range tables {
		if shared[[2]string{t["db"], t["name"]}] {
			continue
		}
		query := "SELECT 1 FROM " + sqltext.QuoteName(t["db"]) + "." + sqltext.QuoteName(t["name"]) + " LIMIT 1"
		switch rows, err := a.session.QueryOne(ctx, a.session.Limited(ctx, query)); {
		case err != nil:
			return a.fail(sqltext.Plain("%s", query), err)
		case len(rows) == 0:
		case len(found.Names) == model.MaxOwnTables:
			found.HasMore = true
			return nil
		default:
			found.Names = append(found.Names, t["db"]+"."+t["name"])
		}
	}
	return err
}

// allTables runs a query on information_schema.TABLES. That hides tables without an error, unless
// the account may read all of them.
func (a *actor) allTables(ctx context.Context, query string) (sqltext.Result, error) {
	grants, err := a.session.QueryOne(ctx, "SHOW GRANTS")
	if err != nil {
		return nil, a.fail(sqltext.Plain("SHOW GRANTS"), err)
	}
	if !accounts.ParseGrants(grants).Has("SELECT") {
		return nil, a.failed("the account %s needs SELECT ON *.* to see all tables", a.cfg.User)
	}
	rows, err := a.session.QueryOne(ctx, a.session.Limited(ctx, query))
	return rows, a.fail(sqltext.Plain("list of tables"), err)
}
