package assess

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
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
	name := func(set gtid.Set) string { return phrase.When(!set.Empty(), "%s", ClipSet(set)) }
	purged := c.PurgedExtra(s)
	x := model.LastCopy{Purged: name(purged)}
	if !before.Saves {
		x.Unsaved = name(c.WithoutExactCopy(s, c.ExtraOf(s).Subtract(purged)))
	}
	switch clone := s.Record.Cloning; {
	case clone == nil:
		x.InRelayLog = name(s.OnlyInRelayLog(c.Primary))
	case !clone.AwaitsOperator && !clone.IsUnchecked: // it has passed this check, and was interrupted
		return x.Reason()
	}
	// The filters of a replica can keep rows that the primary has deleted.
	x.Rows, x.Filters = c.WhyUnidentifiedRows(s), c.DescribeOwnFilters(s)
	if c.Primary.WasRead() && c.wasPrimary(s) {
		x.LogFilters = s.BinlogFilters
	}
	if t := c.OwnTables; t != nil && t.Server == s.Addr && t.Primary == c.PrimaryAddr {
		x.Tables = *t
	} else {
		x.LacksComparison = !before.Compares
	}
	return x.Reason()
}

// WithoutExactCopy returns the transactions of a set whose events are not completely in a file.
// The files of earlier releases have only SQL, which can lack changes.
func (c *Cluster) WithoutExactCopy(s *Server, set gtid.Set) gtid.Set {
	for n := range c.Rescued {
		if r := &c.Rescued[n]; r.Server == s.Addr && !r.Obsolete && r.IsComplete() && r.EventsFile() != "" {
			set = set.Subtract(r.Set)
		}
	}
	return set
}
