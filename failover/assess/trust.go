package assess

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// A GTID set is a claim. These functions find servers whose data contradict it.

// hasIDOfPrimary says that another instance has the server_id of the primary.
func (c *Cluster) hasIDOfPrimary(i *Server) bool {
	if i == c.Primary || !c.Primary.WasRead() || !i.WasRead() {
		return false
	}
	return hasSameServerID(i.state, c.Primary.state)
}

// hasSameServerID says that two servers have the same known server_id.
func hasSameServerID(a, b *topology.State) bool { return a.ServerID != 0 && a.ServerID == b.ServerID }

// WouldDisconnect says which replica would lose its connection if an instance connected to a
// source; nil if none would. A source keeps one connection for each ID. The two replicas would
// disconnect each other without end, and MariaDB can hang then.
func (c *Cluster) WouldDisconnect(i *Server, source topology.Addr) *reason.Reason {
	for _, r := range c.ReplicasOf(source) {
		if r != i && r.Fresh() && r.ChannelTo(source).IO != topology.ThreadNo && i.SharesID(r) {
			return reason.Newf("%s has the same server ID as replica %s, so the two servers would disconnect each other from "+
				"the source", i.Addr, r.Addr)
		}
	}
	return nil
}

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
		if !wasDropped || slices.Contains(here.Databases, name) {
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

// MissingDatabase names a database that `reference` had at its last test and that instance `a` lacks;
// empty if there is none. If the databases of the reference are unknown, those of all servers count.
// The difference may be intended, so it justifies no refusal.
func (c *Cluster) MissingDatabase(a, reference topology.Addr) string {
	if names, _ := c.missingDatabases(a, reference); len(names) > 0 {
		return names[0]
	}
	return ""
}

// DescribeMissingDatabases says which databases of the primary an instance lacks, by the rule of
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

// missingDatabases returns all names for [Cluster.MissingDatabase], and the instances that have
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
			if _, exists := slices.BinarySearch(here.Databases, name); !exists && !strings.HasPrefix(name, "#mysql50#") {
				names, holders = append(names, name), append(holders, t.Instance)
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
	if !s.RefusesChanges() || st.SemiSync.Waiting > 0 || hasSameServerID(source, st) {
		return gtid.Set{}
	}
	// On MariaDB only those after the server's position count: it may have the others from a backup.
	return keepOrigin(source.Executed, s).Union(st.Executed).Heads().Subtract(st.Executed)
}

// acceptsOwnTransactions says that a server does not skip transactions with its own server_id while
// it is a semi-sync replica. MariaDB does so since 10.6 in strict mode (MDEV-21117).
func acceptsOwnTransactions(st *topology.State) bool {
	major, minor := st.MajorVersion()
	isNewEnough := major > 10 || (major == 10 && minor >= 6)
	return st.Flavor == "mariadb" && st.GTIDStrict && isNewEnough
}

// skipsOwnTransactions says that a server would skip, or has skipped, its own lost transactions as
// a replica of a source. After it has skipped them, its position is past them and its log is not.
func skipsOwnTransactions(from, s *Server) bool {
	source, st := from.state, s.state
	if !ownTransactionsLost(from, s).Empty() {
		return !acceptsOwnTransactions(st)
	}
	logShowsGaps := st.Flavor == "mariadb" && st.GTIDStrict && st.LogReplicaUpdates
	if !logShowsGaps || !s.RefusesChanges() || hasSameServerID(source, st) {
		return false
	}
	return !keepOrigin(source.Executed, s).NewerThan(st.Executed).Empty()
}

// needsOwnTransactions says that an instance has to be a semi-sync replica to get its own lost
// transactions from another instance.
func (c *Cluster) needsOwnTransactions(i *Server) bool {
	if i == nil || i.state == nil || !acceptsOwnTransactions(i.state) {
		return false
	}
	return slices.ContainsFunc(c.Servers, func(o *Server) bool {
		return o != i && o.state != nil && !ownTransactionsLost(o, i).Empty()
	})
}

// hasReusedGTIDs says that a server without a source has written other transactions with the GTIDs
// of those that it has lost.
func hasReusedGTIDs(st *topology.State) bool {
	return !st.IsReplica() && !st.Lost.Intersect(st.Executed).Empty()
}

// LostByPrimary returns a replica with transactions that the primary wrote and has lost in its
// restart, and these transactions; nil if there is none. Such a primary is still read-only.
func (c *Cluster) LostByPrimary() (*Server, gtid.Set) {
	isReadOnlyPrimary := c.Primary.Fresh() && !c.Primary.TakesChanges() && !c.Primary.IsReplica()
	if c.Intent != nil || !isReadOnlyPrimary {
		return nil, gtid.Set{}
	}
	if c.SetReadOnlyManually() != nil && !hasReusedGTIDs(c.Primary.state) {
		return nil, gtid.Set{}
	}
	for _, i := range c.Under(c.PrimaryAddr) {
		// The primary may have been opened after its reading, and have written the newest ones then.
		lost := i.Below(c.Primary).Lost()
		if i.Fresh() && !lost.Empty() && (!i.ReadAt.After(c.Primary.ReadAt) || !i.state.Recent.Contains(lost)) {
			return i, lost
		}
	}
	return nil, gtid.Set{}
}

// aheadOfPrimary returns the transactions of the primary that a direct replica has and that the
// primary's last reading lacks. The replica may just have been read later. MySQL sends a
// transaction before it counts it as executed, so there the result is empty unless it exceeds the
// number of sessions.
func (c *Cluster) aheadOfPrimary(r *Server) gtid.Set {
	st := c.Primary.state
	if st.Flavor == "mariadb" { // it may remember a deleted domain, or have once used the primary's ID
		return keepOrigin(r.ChannelTo(c.PrimaryAddr).raw.Received.NewerThan(st.Executed), c.Primary)
	}
	ahead := keepOrigin(r.state.Received().Subtract(st.Executed), c.Primary)
	if st.Connections == 0 || ahead.Count() <= uint64(st.Connections) {
		return gtid.Set{}
	}
	return ahead
}

// CodePrimaryHistoryShortened is the finding about a primary that lacks GTIDs which it had.
const CodePrimaryHistoryShortened model.Code = "PrimaryHistoryShortened"

// confirmedLoss is [Cluster.LostUnobserved] after later readings have confirmed it. One reading is
// not enough, because a delayed report makes it seem newer than it is.
func (c *Cluster) confirmedLoss() gtid.Set {
	const confirmation = 2 * time.Second
	for _, x := range c.ActiveFindings {
		if x.Code == CodePrimaryHistoryShortened && x.Instance == c.PrimaryAddr && c.Primary != nil &&
			c.Primary.ReadAt.Sub(x.Since) >= confirmation {
			return c.LostUnobserved()
		}
	}
	return gtid.Set{}
}

// LostUnobserved returns the transactions that a writable primary seems to have lost while no
// sidecar was reading it, for example by `RESET MASTER`. All its readable replicas had them well
// before the primary was read without them. These replicas skip new transactions.
func (c *Cluster) LostUnobserved() (lost gtid.Set) {
	const longestReading = 2 * time.Second
	if c.Primary == nil || !c.Primary.TakesChanges() || !c.UsesGTID {
		return gtid.Set{}
	}
	for _, r := range c.DirectReplicas {
		if !r.Fresh() || r.IsDelayed() || c.hasIDOfPrimary(r) {
			continue
		}
		since := r.ReadAt.Add(-r.state.UnchangedFor.D())
		if r.state.UnchangedFor == 0 || c.Primary.ReadAt.Sub(since) < longestReading || c.aheadOfPrimary(r).Empty() {
			return gtid.Set{}
		}
		lost = lost.Union(c.aheadOfPrimary(r))
	}
	return lost
}

// CodePrimaryLostTransactions is the finding about a primary that has less than its replicas.
const CodePrimaryLostTransactions model.Code = "PrimaryLostTransactions"

// RefuseUnread refuses to replace a primary that has lost transactions while a replica cannot be
// read. The primary no longer shows whether that replica has more.
func (c *Cluster) RefuseUnread() (list []model.Refusal) {
	for _, i := range c.Under(c.PrimaryAddr) {
		if !i.Fresh() {
			list = append(list, model.Refusal{Rule: "known_loss", Subject: i.Addr, Overridable: true,
				Message: fmt.Sprintf("%s is unavailable and may have the only copy of some transactions that the primary lost",
					i.Addr),
				Remedy: fmt.Sprintf("start %s", i.Addr)})
		}
	}
	return list
}

// wasPrimary says that an instance has written a part of the history of the cluster.
func (c *Cluster) wasPrimary(i *Server) bool {
	h := i.Record.Handover
	return (h != nil && h.From == i.Addr) || !keepOrigin(c.Primary.state.Executed, i).Empty()
}

// trust is the only answer to whether a server lacks data that its history claims. The reasons that
// no operator can override come first.
func (c *Cluster) trust(s *Server, doubts []model.Doubt) Verdict {
	a, h, x := s.Addr, c.heartbeatOf(s.Addr), s.Record.Cloning
	switch doubt := c.doubtAbout(a, doubts); {
	case x != nil && x.IsOutdated:
		return verdict(No, Cloning, "%s still has its data from before the rebuild of the site", a)
	case x != nil:
		return verdict(No, Cloning, "the clone from %s to %s started %s and has not finished, so Remora treats the "+
			"cloned data as incomplete", x.Donor, a, c.Ago(x.Since))
	case s == c.Primary:
		return yes
	case s.IsReplica() && !s.Channel().raw.Forgotten.Empty():
		return verdict(No, Forgotten, "some transactions that %s applied are no longer in its GTID set. Either its GTID "+
			"history was reset or its data was deleted", a)
	case c.hasIDOfPrimary(s):
		return verdict(No, SameID, "%s has the same server_id as primary %s, so it skips the primary's transactions", a,
			c.PrimaryAddr)
	case doubt.Reason != "":
		return doubt
	case !s.WasRead():
		return Verdict{}
	case h != nil && h.Missing > 0:
		return verdict(No, Incomplete, "%s has skipped transactions. Its GTID set is complete, but its copy of Remora's "+
			"heartbeat table is missing %s", a, phrase.Plural(int(min(h.Missing, 1<<30)), "update", "updates"))
	}
	if words := c.describeDroppedDatabase(a); words != nil {
		return Verdict{No, Incomplete, words.String()}
	}
	return yes
}
