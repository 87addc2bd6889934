package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// TableQuestion returns which names of tables the leader compares now; nil if none. Names prove a
// difference only at equal GTIDs, and only on a replica that gets all changes.
func (c *Cluster) TableQuestion() *model.TableQuestion {
	if c.LacksDoubts || c.Intent != nil || !c.Primary.Fresh() || c.IsRewritingHistory() {
		return nil
	}
	q := &model.TableQuestion{Primary: c.PrimaryAddr, Optional: c.Policy.OptionalTables, Patience: c.Policy.Lag.Max.D(),
		Former: c.TableNames.FormerOf(c.PrimaryAddr)}
	for _, s := range c.Servers {
		for _, d := range s.Record.Doubts {
			if d.Kind == model.DoubtTablesMissing {
				q.Sought = append(q.Sought, d.Tables...)
			}
		}
		isCurrent := s.Replicates() && !s.IsDelayed() && s.Record.Cloning == nil
		if isCurrent && s != c.Primary && c.getsAllTables(s) && c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
			q.Replicas = append(q.Replicas, s.Addr)
		}
	}
	if len(q.Replicas)+len(q.Sought) == 0 {
		return nil
	}
	return q
}

// getsAllTables reports whether a replica has GTIDs, and no filter keeps changes from it.
func (c *Cluster) getsAllTables(s *Server) bool {
	hasFilters := c.DescribeOwnFilters(s) != nil || c.Primary.BinlogFilters != "" || c.isBelowFilter(s)
	return c.UsesGTID && !hasFilters
}

// tablesOf returns the last comparison of a server with the current primary; nil without one.
func (c *Cluster) tablesOf(s *Server) *model.ServerTables {
	if c.TableNames.Primary != c.PrimaryAddr {
		return nil
	}
	return xslices.FindPointer(c.TableNames.Servers, func(t *model.ServerTables) bool { return t.Server == s.Addr })
}

// WhyTablesAreUnknown returns the error that has kept Remora from comparing the names of a server's
// tables; nil if there was none. That is no doubt, and refuses nothing.
func (c *Cluster) WhyTablesAreUnknown(s *Server) *reason.Reason {
	if t := c.tablesOf(s); t != nil {
		return reason.Reported(t.Error)
	}
	return nil
}

// updateTableDoubts records the tables that a server lacks. A later primary may lack them too, so a
// doubt from an earlier one ends only when the server has its tables, or the policy accepts that.
func (c *Cluster) updateTableDoubts(s *Server) {
	r, t := s.Record, c.tablesOf(s)
	if t != nil && t.IsCompared && s != c.Primary && r.Cloning == nil {
		r.Doubts = r.Doubts.With(model.Doubt{Kind: model.DoubtTablesMissing, Since: c.Snapshot.TakenAt, Other: c.PrimaryAddr,
			Tables: t.Missing, HasMore: t.HasMore})
		c.noteMissingColumns(s, t)
	}
	if s == c.Primary && t != nil {
		c.noteLeftTables(s)
	}
	for _, d := range r.Doubts {
		isMissing := func(name string) bool {
			isFound := d.Kind == model.DoubtTablesMissing && t != nil && slices.Contains(t.Found, name)
			return !isFound && !c.Policy.OptionalTables.Match(name)
		}
		if missing := xslices.Filter(d.Tables, isMissing); len(missing) < len(d.Tables) {
			d.Tables = append([]string(nil), missing...)
			r.Doubts = r.Doubts.With(d)
		}
	}
	r.Doubts = r.Doubts.Without(func(d model.Doubt) bool {
		isComplete := len(d.Tables) == 0 && !d.HasMore
		isOfTables := d.Kind == model.DoubtTablesMissing || d.Kind == model.DoubtColumnsMissing
		return isOfTables && (isComplete || c.DescribeOwnFilters(s) != nil)
	})
}

// noteLeftTables doubts a primary that has lost tables between their last comparison and its
// promotion. One replica is enough as evidence.
func (c *Cluster) noteLeftTables(s *Server) {
	t, found := xslices.Find(c.TableNames.Servers, func(t model.ServerTables) bool { return len(t.Left) > 0 })
	if found && !s.Record.Doubts.Has(model.DoubtTablesMissing) {
		s.Record.Doubts = s.Record.Doubts.With(model.Doubt{Kind: model.DoubtTablesMissing, Since: c.Snapshot.TakenAt,
			Other: t.Server, Tables: t.Left})
	}
}

// DescribeMissingTables names the tables that a server is known to lack; nil if there are none.
func (c *Cluster) DescribeMissingTables(s *Server) *reason.Reason {
	d, found := xslices.Find(c.DoubtsAbout(s), func(d model.Doubt) bool { return d.Kind == model.DoubtTablesMissing })
	if !found {
		return nil
	}
	return reason.New(describeDoubt(s, &d))
}
