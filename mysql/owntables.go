package mysql

import (
	"context"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// CompareTables finds the tables with rows that a server has and the primary lacks.
func (s *Servers) CompareTables(ctx context.Context, addr, primary topology.Addr) model.OwnTables {
	found, shared := model.OwnTables{Server: addr, Primary: primary}, map[listedTable]bool{}
	err := s.as(ctx, opExamine, primary, func(ctx context.Context, a *actor) error {
		tables, err := a.listTables(ctx, "")
		for _, t := range tables {
			shared[t] = true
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
func (a *actor) ownTables(ctx context.Context, shared map[listedTable]bool, found *model.OwnTables) error {
	tables, err := a.listTables(ctx, " AND TABLE_TYPE <> 'VIEW'")
	for _, t := range tables {
		if shared[t] {
			continue
		}
		query := "SELECT 1 FROM " + sqltext.QuoteName(t.database) + "." + sqltext.QuoteName(t.table) + " LIMIT 1"
		switch rows, err := a.session.QueryOne(ctx, a.session.Limited(ctx, query)); {
		case err != nil:
			return a.fail(sqltext.Plain("%s", query), err)
		case len(rows) == 0:
		case len(found.Names) == model.MaxOwnTables:
			found.HasMore = true
			return nil
		default:
			found.Names = append(found.Names, t.String())
		}
	}
	return err
}
