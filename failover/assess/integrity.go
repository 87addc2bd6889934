package assess

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// A GTID set is a claim. These functions find servers whose data contradict it.

// hasIDOfPrimary reports whether a server other than the primary has the primary's server_id.
func (c *Cluster) hasIDOfPrimary(s *Server) bool {
	if s == c.Primary || !c.Primary.WasRead() || !s.WasRead() {
		return false
	}
	return hasSameServerID(s.state, c.Primary.state)
}

// hasSameServerID reports whether two servers have the same known server_id.
func hasSameServerID(a, b *topology.State) bool { return a.ServerID != 0 && a.ServerID == b.ServerID }

// relatedDrops is how long after a drop on the primary the same drop on a replica may be
// its result.
const relatedDrops = 10 * time.Minute

// describeDroppedDatabase names a database that has disappeared from a replica but not from the
// primary; nil if there is none. This happens when a restore is interrupted. Both servers must
// have been tested again since, so that a replicated DROP DATABASE does not count.
func (c *Cluster) describeDroppedDatabase(a topology.Addr) *reason.Reason {
	here, primary := c.LastTest(a), c.LastTest(c.PrimaryAddr)
	if here == nil || primary == nil {
		return nil
	}
	for _, name := range primary.Databases {
		at, wasDropped := here.Dropped[name]
		if !wasDropped || slices.Contains(here.Databases, name) || c.Policy.OptionalTables.MatchAllOf(name) {
			continue
		}
		mayBeReplicated := at.Sub(primary.Dropped[name]) <= relatedDrops
		wereBothListedSince := at.Before(here.ListedAt) && at.Before(primary.ListedAt)
		if wereBothListedSince && !mayBeReplicated {
			return reason.Newf("database %s was dropped on %s, but not on primary %s", phrase.Quote(name), a, c.PrimaryAddr)
		}
	}
	return nil
}

// MissingDatabase names a database that `reference` had at its last test and that server `a`
// lacks; empty if there is none. If the databases of the reference are unknown, those of all
// servers count. The difference may be intended, so it justifies no refusal.
func (c *Cluster) MissingDatabase(a, reference topology.Addr) string {
	if names, _ := c.missingDatabases(a, reference); len(names) > 0 {
		return names[0]
	}
	return ""
}

// DescribeMissingDatabases describes which databases of the primary a server lacks, by the rule of
// [Cluster.MissingDatabase]; nil if it lacks none.
func (c *Cluster) DescribeMissingDatabases(a topology.Addr) *reason.Reason {
	const most = 5
	names, holders := c.missingDatabases(a, c.PrimaryAddr)
	shown := xslices.Map(names[:min(len(names), most)], phrase.Quote)
	if len(names) > most {
		shown = append(shown, fmt.Sprintf("%d more", len(names)-most))
	}
	return reason.If(len(names) > 0, "%s lacks %s of the databases on %s", a, phrase.List(shown), phrase.List(holders))
}

// missingDatabases returns all names for [Cluster.MissingDatabase], and the servers that have
// some.
func (c *Cluster) missingDatabases(a, reference topology.Addr) (names []string, holders []topology.Addr) {
	here, references := c.LastTest(a), c.ServerTests
	if here == nil || len(here.Databases) == 0 {
		return nil, nil
	}
	if t := c.LastTest(reference); t != nil && len(t.Databases) > 0 {
		references = []model.ServerTest{*t}
	}
	for _, t := range references {
		for _, name := range t.Databases {
			// This prefix marks a directory that is no database, such as lost+found.
			isNeeded := !strings.HasPrefix(name, "#mysql50#") && !c.Policy.OptionalTables.MatchAllOf(name)
			if _, exists := slices.BinarySearch(here.Databases, name); !exists && isNeeded {
				names, holders = append(names, name), append(holders, t.Server)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), slices.Compact(holders)
}

// ownTransactionsLost returns the transactions that a read-only server once wrote, that a source
// has, and that the server has lost, for example in a power failure, and has not passed since.
func ownTransactionsLost(from, s *Server) gtid.Set {
	source, st := from.state, s.state
	if !s.IsFullyReadOnly() || st.SemiSync.Waiting > 0 || hasSameServerID(source, st) {
		return gtid.Set{}
	}
	// On MariaDB only those after the server's position count: it may have the others from a backup.
	lost := keepOrigin(source.Executed, s).Union(st.Executed).Heads().Subtract(st.Executed)
	if s.Traits.CanInject { // the primary has reserved these with its own server_id
		return lost.Subtract(s.cluster.Records.RemovedGTIDs())
	}
	return lost
}

// acceptsOwnTransactions reports whether a server does not skip transactions with its own server_id
// while it is a semi-sync replica. MariaDB does so since 10.6 in strict mode (MDEV-21117).
func acceptsOwnTransactions(st *topology.State) bool {
	major, minor := st.MajorVersion()
	isNewEnough := major > 10 || (major == 10 && minor >= 6)
	return st.Flavor == "mariadb" && st.GTIDStrict && isNewEnough
}

// skipsOwnTransactions reports whether a server would skip, or has skipped, its own lost
// transactions as a replica of a source. After it has skipped them, its position is past them and
// its log is not.
func skipsOwnTransactions(from, s *Server) bool {
	source, st := from.state, s.state
	if !ownTransactionsLost(from, s).Empty() {
		return !acceptsOwnTransactions(st)
	}
	logShowsGaps := st.Flavor == "mariadb" && st.GTIDStrict && st.LogReplicaUpdates
	if !logShowsGaps || !s.IsFullyReadOnly() || hasSameServerID(source, st) {
		return false
	}
	return !keepOrigin(source.Executed, s).NewerThan(st.Executed).Empty()
}

// needsOwnTransactions reports whether a server has to be a semi-sync replica to get its own lost
// transactions from another server.
func (c *Cluster) needsOwnTransactions(s *Server) bool {
	if s == nil || s.state == nil || !acceptsOwnTransactions(s.state) {
		return false
	}
	return slices.ContainsFunc(c.Servers, func(o *Server) bool {
		return o != s && o.state != nil && !ownTransactionsLost(o, s).Empty()
	})
}

// hasReusedGTIDs reports whether a server without a source has written other transactions with the
// GTIDs of those that it has lost.
func hasReusedGTIDs(st *topology.State) bool {
	return !st.IsReplica() && !st.Lost.Intersect(st.Executed).Empty()
}

// wasPrimary reports whether a server has written a part of the history of the cluster.
func (c *Cluster) wasPrimary(s *Server) bool {
	h := s.Record.PrimaryChange
	return (h != nil && h.From == s.Addr) || !keepOrigin(c.Primary.state.Executed, s).Empty()
}

// integrityOf is the only answer to whether a server lacks data that its history claims. The
// reasons that no operator can override come first.
func (c *Cluster) integrityOf(s *Server, taints []model.Taint) Verdict {
	a, h, x := s.Addr, c.heartbeatOf(s.Addr), s.Record.Cloning
	switch taint := c.taintOf(a, taints); {
	case x != nil && x.IsOutdated:
		return Verdict{No, Cloning, fmt.Sprintf("%s still has its data from before the rebuild of the site", a)}
	case x != nil:
		return Verdict{No, Cloning, fmt.Sprintf("the clone from %s to %s started %s and has not finished, "+
			"so Remora treats the cloned data as incomplete", x.Donor, a, c.Ago(x.Since))}
	case s == c.Primary:
		return yes
	case s.HasOpenRevert():
		return openRevert(s)
	case s.mayHaveLostRelaxedCommits(): // a taint follows
		return Verdict{Unknown, Incomplete, fmt.Sprintf("the rows on %s may differ from its GTIDs, because %s",
			a, model.RestartedWhileRelaxed)}
	case s.IsReplica() && !s.Channel().raw.Forgotten.Empty():
		return Verdict{No, Forgotten, fmt.Sprintf("some transactions that %s applied are no longer in its GTID set. "+
			"Either its GTID history was reset or its data was deleted", a)}
	case c.hasIDOfPrimary(s):
		return Verdict{No, SameID, fmt.Sprintf("%s has the same server_id as primary %s, so it skips the primary's transactions",
			a, c.PrimaryAddr)}
	case taint.Reason != "":
		return taint
	case !s.WasRead():
		return Verdict{}
	case !c.hiddenOn(s).Empty():
		return c.mayHaveRemovedRows(s)
	case h != nil && h.Missing > 0:
		return Verdict{No, Incomplete, fmt.Sprintf("%s has skipped transactions. Its GTID set is complete, "+
			"but its copy of Remora's heartbeat table is missing %s", a, phrase.Plural(int(min(h.Missing, 1<<30)), "update", "updates"))}
	}
	if words := c.describeDroppedDatabase(a); words != nil {
		return Verdict{No, Incomplete, words.String()}
	}
	return yes
}

// DescribeBinlogFilters describes the filters with which a server logs less than the primary; nil
// if it has none.
func (c *Cluster) DescribeBinlogFilters(s *Server) *reason.Reason {
	if s.state == nil {
		return nil
	}
	own := s.state.BinlogFilters
	same := c.Primary != nil && c.Primary.state != nil && c.Primary.state.BinlogFilters == own // it never received them
	return reason.If(own != "" && !same, "%s has binary log filters (%s), so its replicas would be missing data", s.Addr, own)
}

// DescribeOwnFilters describes the filters with which a replica skips changes of the cluster; nil
// if it has none. Remora cannot know whether applications read the data that it leaves out.
func (c *Cluster) DescribeOwnFilters(s *Server) *reason.Reason {
	for _, x := range s.Channels {
		if x.Filters != "" && c.Server(x.Source) != nil {
			return reason.Newf("%s replicates with filters%s", s.Addr, phrase.Colon(x.Filters))
		}
	}
	return nil
}

// ForgottenToRestore returns the GTIDs that a replica has applied and forgotten, if they would give
// it a history without gaps. With a gap, all other servers would look diverged.
func (c *Cluster) ForgottenToRestore(s *Server) gtid.Set {
	applied := s.Channel().raw.Forgotten
	restored := s.Executed.set.Union(applied)
	if missing := c.Primary.Executed.set.Subtract(restored); !missing.Equal(missing.NewerThan(restored)) {
		return gtid.Set{}
	}
	return applied
}

// MayDonate reports whether a replica is in service, and has the same rows as the primary.
func (c *Cluster) MayDonate(r *Server) bool {
	if !r.Replicates() || c.Downtime(r.Addr) != nil || r.IsDelayed() {
		return false
	}
	return !r.IsTainted() && r.Channel().Filters == "" && r.Errant.Empty() && c.WhyDoubted(r) == nil
}

// TrustsHistories reports whether a difference between GTID sets prevents a promotion or a move.
// With `gtid: declarative`, it is only reported.
func (c *Cluster) TrustsHistories() bool { return c.Policy.GTID != policy.GTIDDeclarative }
