package mysql

import (
	"context"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/dialect"
)

// surveyTime limits each query for the tables that rule out a revert, and the time in which the
// next one may begin.
const surveyTime = time.Second

// irreversibleTables reads only a server without a source, because replicas have the same tables.
func (e *examiner) irreversibleTables(ctx context.Context, r *dialect.Reading) error {
	if r.DefaultChannel() != nil {
		return nil
	}
	queries := xslices.Map(binlog.SurveyQueries(doctor.OfApplications), func(query string) string {
		return e.session.Dialect.Limited(query, surveyTime)
	})
	logs := binlog.Logs{Server: e.session, Flavor: gtid.Flavor(r.State.Flavor)}
	list, isComplete, _ := logs.Survey(ctx, queries, time.Now().Add(surveyTime)) // after an error, it is incomplete
	found := &e.found.Irreversible
	found.IsIncomplete = !isComplete
	for _, t := range list {
		if t.Reason == "" {
			found.Parents = append(found.Parents, t.Table)
		} else {
			found.Reasons = append(found.Reasons, t.Reason)
		}
	}
	return nil
}
