package assess

import (
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// BeforeClone is the work that an operation still does before it deletes data.
type BeforeClone struct {
	// Saves is true if it saves the extra transactions again, and stops if that fails.
	Saves bool
	// Compares is true if it compares the tables, and then asks [Cluster.WhyLastCopy] again.
	Compares bool
}

// WhyLastCopy is the only answer to whether a clone may delete the data of a member. It names all
// that may exist nowhere else; nil if there is nothing. What is unknown counts as such.
func (c *Cluster) WhyLastCopy(s *Server, before BeforeClone) *reason.Reason {
	extra := c.ExtraOf(s)
	purged := c.PurgedExtra(s)
	unsaved := c.WithoutExactCopy(s, extra.Subtract(purged))
	reasons := []*reason.Reason{
		reason.If(!purged.Empty(), "it has purged the errant transactions %s from its binary logs", ClipSet(purged)),
		reason.If(!unsaved.Empty() && !before.Saves, "no file has the exact events of %s", ClipSet(unsaved)),
	}
	// An interrupted clone has passed these checks, and has begun to delete the data.
	if x := s.Record.Cloning; x == nil || x.AwaitsOperator || x.IsUnchecked {
		reasons = append(reasons, c.WhyUnidentifiedRows(s), c.whyOwnTables(s, before), c.whyFilteredRows(s))
	}
	if s.Record.Cloning == nil {
		received := s.OnlyInRelayLog(c.Primary)
		reasons = append(reasons, reason.If(!received.Empty(), "only its relay log has %s", ClipSet(received)))
	}
	reasons = xslices.Filter(reasons, func(r *reason.Reason) bool { return r != nil })
	return reason.Join(xslices.Map(reasons, (*reason.Reason).String), "; ")
}

// WithoutExactCopy returns the transactions of a set whose events are not completely in a file.
func (c *Cluster) WithoutExactCopy(s *Server, set gtid.Set) gtid.Set {
	for n := range c.Rescued {
		if r := &c.Rescued[n]; r.Server == s.Addr && !r.Obsolete && r.IsComplete() && hasExactEvents(r) {
			set = set.Subtract(r.Set)
		}
	}
	return set
}

// hasExactEvents is false for the files of earlier releases. They have only SQL, which can lack
// changes.
func hasExactEvents(r *model.Rescued) bool { return strings.HasSuffix(r.File, ".binlog.sql") }

// whyOwnTables finds tables that were written without a binary log, or that the primary has lost.
func (c *Cluster) whyOwnTables(s *Server, before BeforeClone) *reason.Reason {
	x := c.OwnTables
	switch {
	case x == nil || x.Server != s.Addr || x.Primary != c.PrimaryAddr:
		return reason.If(!before.Compares, "its tables were not compared with those of primary %s, which a new "+
			"`remora server rejoin --clone` does", c.PrimaryAddr)
	case len(x.Names) > 0:
		return reason.Newf("it has rows in tables that primary %s lacks: %s%s", c.PrimaryAddr,
			xslices.Join(x.Names, ", ", phrase.Quote), phrase.When(x.HasMore || x.Error != "", ", and perhaps more"))
	}
	return reason.If(x.Error != "", "Remora could not compare its tables with those of the primary (%s), and "+
		"tries that again with each command", x.Error)
}

// whyFilteredRows finds filters. Those of a replica can keep rows that the primary has deleted, and
// those of a former primary have kept its writes from the replicas.
func (c *Cluster) whyFilteredRows(s *Server) *reason.Reason {
	if why := c.DescribeOwnFilters(s); why != nil {
		return why
	}
	return reason.If(s.BinlogFilters != "" && c.Primary.WasRead() && c.wasPrimary(s),
		"it was a primary, and its binary log has filters: %s", s.BinlogFilters)
}
