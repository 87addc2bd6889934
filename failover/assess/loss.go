package assess

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// LostTransactions describes the transactions that the new primary lacks at the end of a recovery.
// Writes of the old primary after its last reading are unknown. They are a possible loss unless the
// guarantee holds: then no client knows them to be committed.
func (c *Cluster) LostTransactions() []model.LostPart {
	if c.Intent == nil || c.Site.State == model.SiteStandby { // a standby gets them from its upstream again
		return nil
	}
	to := c.Server(c.Intent.To)
	isHandedOver := c.Intent.Kind == model.KindSwitchover && (!to.WasRead() || c.handedOver(to))
	var doubts []string
	if why := c.WhyDoubted(to); isHandedOver && why != nil {
		doubts = []string{why.String()}
	} else if !isHandedOver && to != nil {
		doubts = c.ExposureOf(to).Doubts
	}
	var lost []model.LostPart
	for _, doubt := range doubts {
		lost = append(lost, model.LostPart{Precision: model.LossPossible, Message: doubt, IsDoubt: true})
	}
	if c.Intent.Positions {
		return append(c.lossWithoutGTID(c.Intent), lost...)
	}
	if !to.WasRead() || isHandedOver {
		return lost
	}
	guarantee := c.Guarantee(to)
	for _, s := range c.Servers {
		if s.Addr == c.Intent.To || s.state == nil || s.state.Group != "" || s.Record.Cloning != nil {
			continue
		}
		rest := c.leftOn(s, to)
		if rest.Empty() {
			continue
		}
		sentence := fmt.Sprintf("%s on %s (last seen %s) that %s does not have: %s", phrase.Count(rest.Count(), "transaction"),
			s.Addr, c.Ago(s.ReadAt), c.Intent.To, ClipSet(rest))
		part := model.LostPart{Message: sentence, Server: s.Addr, Set: rest, Precision: model.LossEstimated}
		if s.Addr == c.Intent.From && guarantee.Holds {
			part.Message, part.IsUnacknowledged = fmt.Sprintf("%s; no replica had acknowledged any of these transactions", sentence), true
		}
		lost = append(lost, part)
	}
	lost = append(lost, c.discardedTransactions(to)...)
	if unknown := c.unknownLoss(c.Intent); !unknown.IsZero() {
		lost = append(lost, unknown)
	}
	return lost
}

// leftOn returns the writes of clients that a server has and the new primary lacks.
func (c *Cluster) leftOn(s, to *Server) gtid.Set {
	// A replica that was read later can have newer writes of the new primary. They are not lost.
	rest := dropOrigin(s.state.MissingFrom(s.state.Received(), to.state.Executed), to)
	if s.Addr != c.Intent.From && s.IsReplica() { // no client of the cluster wrote its errant transactions
		rest = rest.Subtract(keepOrigin(s.Errant, s).Subtract(c.stateOf(c.Intent.From).Received()))
	}
	// An earlier primary that has not rejoined: the recovery that replaced it has recorded this loss.
	if from := c.stateOf(c.Intent.From); s.Addr != c.Intent.From && !s.IsReplica() && from != nil {
		rest = rest.Subtract(keepOrigin(rest, s).Subtract(from.Received()))
	}
	return rest
}

// discardedTransactions names transactions that servers had received and have lost, and that
// neither the old nor the new primary is known to have.
func (c *Cluster) discardedTransactions(to *Server) []model.LostPart {
	from := c.stateOf(c.Intent.From)
	if from == nil {
		return nil
	}
	var lost []model.LostPart
	for _, s := range c.Servers {
		if s.Addr == c.Intent.From || s.state == nil || s.state.Group != "" || c.hasForgottenHistory(s) {
			continue
		}
		forgotten := keepOrigin(s.state.Lost, c.Server(c.Intent.From))
		if rest := forgotten.SubtractCertain(to.state.Executed.Union(from.Executed)); !rest.Empty() {
			lost = append(lost, model.LostPart{Set: rest, Precision: model.LossEstimated, Message: fmt.Sprintf(
				"the new primary %s is missing %s that %s received and later lost: %s", to.Addr, phrase.Count(rest.Count(), "transaction"),
				s.Addr, ClipSet(rest))})
		}
	}
	return lost
}

// hasForgottenHistory reports whether GTIDs disappeared from a running replica while the old
// primary still worked, as they do when a person deletes a domain. If they named rows, that primary
// would list them.
func (c *Cluster) hasForgottenHistory(s *Server) bool {
	from := c.Server(c.Intent.From)
	hasCrashed := s.state.LostInRestart || from.state.LostInRestart || from.RestartedSince(c.Intent.FromBootID)
	return !hasCrashed && s.state.LostFor > 0 && s.ReadAt.Add(-s.state.LostFor.D()).Before(from.ReadAt)
}

// LostDespiteRollback describes what may be lost although the old primary stays the primary: the
// commits that it had not flushed before a restart. What the replicas lack is no loss then.
func (c *Cluster) LostDespiteRollback() []model.LostPart {
	in, from := c.Intent, c.Server(c.Intent.From)
	if !from.Fresh() {
		return nil
	}
	if part := c.lossByRestart(from, in); !part.IsZero() {
		return []model.LostPart{part}
	}
	return nil
}

// unknownLoss describes the writes that the old primary may have accepted after its last reading.
// It returns the zero value if none of them can be lost.
func (c *Cluster) unknownLoss(in *model.Intent) model.LostPart {
	from := c.Server(in.From)
	switch {
	case c.Guarantee(c.Server(in.To)).Holds:
		return model.LostPart{}
	case from == nil || from.state == nil:
		return model.LostPart{Server: in.From, Precision: model.LossPossible,
			Message: fmt.Sprintf("%s may have committed writes that no replica received; Remora has never read its status", in.From)}
	case !from.Fresh():
		return model.LostPart{Server: in.From, Precision: model.LossPossible,
			Within: topology.Duration(c.lastPossibleWrite(in).Sub(from.ReadAt)),
			Message: fmt.Sprintf("%s was last seen %s before the %s started, and may have committed more writes after that",
				in.From, phrase.Duration(max(0, in.At.Sub(from.ReadAt))), in.Kind)}
	}
	return c.lossByRestart(from, in)
}

// lastPossibleWrite returns until when the old primary may have accepted writes. A server whose
// port has been closed for all sidecars accepts none, unless it is shutting down slowly.
func (c *Cluster) lastPossibleWrite(in *model.Intent) time.Time {
	end, from := c.writesEndedAt(in), c.Server(in.From)
	mayRun := func(v topology.View) bool { return v.Reach != topology.Refused || v.IsShuttingDown }
	if slices.ContainsFunc(from.Views, mayRun) || c.Shutdown != nil {
		return end
	}
	for _, v := range from.Views {
		if v.RefusedSince.After(from.ReadAt) && v.RefusedSince.Before(end) {
			end = v.RefusedSince
		}
	}
	return end
}

// writesEndedAt returns when the last proxy stopped sending writes to the old primary. If one has
// not reported that, or if there is none, clients may have reached it until the new route.
func (c *Cluster) writesEndedAt(in *model.Intent) time.Time {
	routed, fenced := cmp.Or(c.FirstSeen.Route, c.Snapshot.TakenAt), in.At
	for _, p := range c.Snapshot.Proxies {
		if !p.WritesHeldAt.After(in.At) && !p.RoutesNothing() {
			return routed
		}
		if p.WritesHeldAt.After(fenced) {
			fenced = p.WritesHeldAt
		}
	}
	if !fenced.After(in.At) || !fenced.After(c.Server(in.From).ReadAt) {
		return routed
	}
	return fenced
}

// lossByRestart describes the commits that the old primary may have lost in a restart. It returns
// the zero value if it has lost none.
func (c *Cluster) lossByRestart(from *Server, in *model.Intent) model.LostPart {
	wasUnsynced := in.WasUnsynced || from.state.MayLoseCommits
	mayHaveLostCache := c.restartedOrLostData(from) && !from.state.HasKeptCommitsOf(in.FromBootID)
	if (wasUnsynced && mayHaveLostCache) || !from.state.Lost.Empty() {
		return model.LostPart{Precision: model.LossPossible, Message: fmt.Sprintf(
			"%s restarted and may have lost acknowledged transactions that were not flushed to disk", in.From)}
	}
	return model.LostPart{}
}

// handedOver reports whether the new primary of a switchover lacks nothing: the old primary answers
// and has not restarted, or it was read-only at its last reading and the new one has everything
// from it. Otherwise the failure of the old primary makes it a failover.
func (c *Cluster) handedOver(to *Server) bool {
	from := c.Server(c.Intent.From)
	if from.Fresh() {
		return !c.restartedOrLostData(from)
	}
	return from != nil && from.IsFullyReadOnly() && to.state.Executed.Contains(from.state.Executed)
}

// Comparisons returns what Remora has found on old primaries that have returned, as soon as it has
// tried to save their extra transactions.
func (c *Cluster) Comparisons() (list []model.Comparison) {
	if c.Intent != nil {
		return nil
	}
	for _, s := range xslices.Filter(c.Servers, c.IsComparable) {
		h := s.Record.PrimaryChange
		hasFinalHistory := s.Fresh() && s.IsFullyReadOnly() && s.Record.Cloning == nil
		if h == nil || !h.AwaitsComparison || !hasFinalHistory {
			continue
		}
		x := model.Comparison{Recovery: h.Recovery, Server: s.Addr, IsComplete: c.hasWholeHistory(s)}
		for _, r := range c.Rescued {
			if r.Server != s.Addr || r.IsCopy || r.At.Before(h.EndedAt) {
				continue
			}
			x.Extra = x.Extra.Union(r.Set)
			if !c.Primary.hasAsItsOwn(r.Set) { // a former top server can get those through the other site
				x.Lost = append(x.Lost, savedParts(r, s.logsEveryCommit())...)
			}
		}
		unsaved := c.ExtraOf(s).Subtract(x.Extra)
		if !unsaved.Empty() && c.Policy.Repair.SaveErrant {
			continue
		}
		x.Extra = x.Extra.Union(unsaved)
		x.Unreplicated = x.Extra
		if !unsaved.Empty() {
			x.Lost = append(x.Lost, model.LostPart{Set: unsaved, Precision: model.LossEstimated,
				Message: fmt.Sprintf("%s of %s are not on the primary", ClipSet(unsaved), s.Addr)})
		}
		list = append(list, x)
	}
	return list
}

// hasAsItsOwn reports whether the server has written all transactions of a set, and has lost none.
func (s *Server) hasAsItsOwn(set gtid.Set) bool {
	return s.WasRead() && s.state.Lost.Empty() && filterSet(set, s.hasWritten).Equal(set)
}

// logsEveryCommit reports whether the binary log of an old primary has each transaction that
// succeeded. It has neither restarted nor given up its log.
func (s *Server) logsEveryCommit() bool {
	h := s.Record.PrimaryChange
	return h.FromBootID != "" && !s.RestartedSince(h.FromBootID) && !s.LogClosed
}

// savedParts returns the loss that a file shows, if any. MariaDB uses up the GTID of a commit that
// fails on a full disk, so a GTID that a whole log lacks is no loss.
func savedParts(r model.SavedFile, isLogWhole bool) (parts []model.LostPart) {
	message := fmt.Sprintf("%s of %s were %s", ClipSet(r.Set), r.Server, r)
	if r.Transactions > 0 {
		data := r.Data
		if data.Empty() { // too large for the ledger
			data = r.Set
		}
		parts = append(parts, model.LostPart{Set: data, Precision: model.LossExact, Message: message})
		message = "the rest of them may change data too"
	}
	hasFoundAll := r.IsComplete() || (r.LacksOnlyUnlogged && isLogWhole)
	if rest := r.Set.Subtract(r.Data); !hasFoundAll && !rest.Empty() {
		parts = append(parts, model.LostPart{Set: rest, Precision: model.LossEstimated, Message: message})
	}
	return parts
}

// LostInTakeover returns what the saved files show about the transactions of the primary that the
// other site has taken over without.
func (c *Cluster) LostInTakeover() (parts []model.LostPart) {
	for _, r := range c.SavingsOf(c.PrimaryAddr, c.AheadOfUpstream()).files {
		parts = append(parts, savedParts(*r, false)...)
	}
	return parts
}

// hasWholeHistory reports whether the GTID set of an old primary shows everything that it has
// committed. It does not after a crash of its host without synced commits, or after its data were
// replaced.
func (c *Cluster) hasWholeHistory(s *Server) bool {
	st, h := s.state, s.Record.PrimaryChange
	if s == c.Primary || st.GTIDMode != "ON" || st.IsReplica() || st.Executed.Empty() {
		return false
	}
	mayHaveLostTail := c.wasUnsynced(s) && !st.HasKeptCommitsOf(h.FromBootID) && !s.logsEveryCommit()
	hasShrunk := !st.Lost.Empty() || !st.Executed.Contains(s.Identity.History)
	isCopy := !keepOrigin(st.Executed.Subtract(s.Identity.History), c.Primary).Empty()
	return !mayHaveLostTail && !hasShrunk && !isCopy && len(s.Record.Taints) == 0
}

// DescribeLacking describes which transactions that clients may know of a candidate lacks, by the
// last reading of the primary; nil: none. `final` is its history at the promotion. With semi-sync,
// MariaDB logs a transaction before it is acknowledged, so the newest ones do not count there.
func (c *Cluster) DescribeLacking(best *Server, final History) *reason.Reason {
	if !c.Primary.WasRead() {
		return reason.If(!c.Policy.Server(c.PrimaryAddr).Ignore,
			"no running sidecar has read primary %s, so Remora cannot tell whether its commits waited for a replica", c.PrimaryAddr)
	}
	st, ref := c.Primary.state, c.primaryReading()
	waits := ref != nil && c.Primary.Commits.Wait
	told := st.Received()
	if (waits && st.Flavor == "mariadb") || c.Primary.Fresh() {
		told = st.ReceivedEarlier()
	}
	if !c.Primary.Fresh() {
		told = told.Union(st.Released)
	}
	known := c.history(st, told)
	switch has := final.Contains(known); {
	case has == Yes || !c.TrustsHistories():
		return nil
	case has == Unknown:
		return reason.If(ref != nil && !waits, "semi-sync was off when primary %s was last seen (%s). Without GTID, "+
			"Remora cannot tell which transactions the primary had executed", c.PrimaryAddr, c.Ago(c.Primary.ReadAt))
	// Two servers are never read at the same instant: a living primary sends what it executes.
	case c.Primary.Fresh() && waits && best.Receives(c.PrimaryAddr), c.lacksOnlyUnacknowledged(final):
		return nil
	}
	rest := final.Missing(known)
	return reason.Newf("%s is missing %s that primary %s (last seen %s) had executed: %s%s", best.Addr, rest.Amount(),
		c.PrimaryAddr, c.Ago(c.Primary.ReadAt), rest, phrase.When(ref != nil && !waits, "; semi-sync was off on the primary"))
}

// lacksOnlyUnacknowledged reports whether a history has what the primary had when its commits began
// to wait for the present replicas. Later transactions that none of them has were never
// acknowledged, however large they are. It is false if a replica may have lost something since, or
// if no commit was waiting.
func (c *Cluster) lacksOnlyUnacknowledged(final History) bool {
	st := c.Primary.state
	wereCommitsWaiting := st.GuardedFor > 0 && st.SemiSync.Waiting > 0 && st.SemiSync.WaitPoint == model.AfterSync
	if !wereCommitsWaiting || final.Contains(c.history(st, st.Unguarded.Union(st.Released))) != Yes {
		return false
	}
	mayHaveHadMore := func(r *Server) bool { return !r.Fresh() || c.mayHaveDiscarded(r) }
	return !slices.ContainsFunc(c.DirectReplicas, mayHaveHadMore)
}

// DescribeMissingRows returns the reason why the promotion of a server may lose rows of a primary
// that its GTIDs do not show; nil if nothing suggests that.
func (c *Cluster) DescribeMissingRows(a, primary topology.Addr) *reason.Reason {
	if x := c.mayLackRowsOf(a, primary); x != nil {
		return reason.Newf("%s may be missing more rows than the GTID sets show: %s", x.Server, x.Reason)
	}
	return nil
}

// LostByPrimary returns a replica with transactions that the primary wrote and has lost in its
// restart, and these transactions; nil if there is none. Such a primary is still read-only.
func (c *Cluster) LostByPrimary() (*Server, gtid.Set) {
	isReadOnlyPrimary := c.Primary.Fresh() && !c.Primary.IsWritableOrTop() && !c.Primary.IsReplica()
	if c.Intent != nil || !isReadOnlyPrimary {
		return nil, gtid.Set{}
	}
	if c.WhyReadOnlyOnPurpose() != nil && !hasReusedGTIDs(c.Primary.state) {
		return nil, gtid.Set{}
	}
	for _, s := range c.Under(c.PrimaryAddr) {
		// The primary may have been opened after its reading, and have written the newest ones then.
		lost := s.Below(c.Primary).Lost()
		if s.Fresh() && !lost.Empty() && (!s.ReadAt.After(c.Primary.ReadAt) || !s.state.Recent.Contains(lost)) {
			return s, lost
		}
	}
	return nil, gtid.Set{}
}

// NeedsFailover reports whether the primary is dead, cannot commit, or has lost transactions.
func (c *Cluster) NeedsFailover() bool {
	holder, _ := c.LostByPrimary()
	return c.IsDead(c.PrimaryAddr) || c.CannotCommit() || holder != nil
}

// LostUnobserved returns the transactions that a writable primary seems to have lost while no
// sidecar was reading it, for example by `RESET MASTER`. All its readable replicas had them well
// before the primary was read without them. These replicas skip new transactions.
func (c *Cluster) LostUnobserved() (lost gtid.Set) {
	const longestReading = 2 * time.Second
	if c.Primary == nil || !c.Primary.IsWritableOrTop() || !c.UsesGTID {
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

// HasLostData returns whether the old primary of the open recovery has returned read-only without
// transactions that another server has.
func (c *Cluster) HasLostData() Verdict {
	switch {
	case !c.HasReturned() || c.Primary.IsWritableOrTop():
		return Verdict{Answer: No}
	case !c.UsesGTID:
		return Verdict{Unknown, Incomplete, fmt.Sprintf(
			"%s has restarted, and without GTID Remora cannot tell whether it lost transactions", c.PrimaryAddr)}
	}
	if s := c.holderOfLost(); s != nil {
		return Verdict{Yes, Incomplete, fmt.Sprintf("%s has lost transactions that %s still has", c.PrimaryAddr, s.Addr)}
	}
	return Verdict{Answer: No}
}

// HasLostTransactions reports whether a server has transactions that the primary has lost. It would
// skip new transactions with the same numbers.
func (c *Cluster) HasLostTransactions(s *Server) bool { return !c.lostOn(s).Empty() }

// RefuseUnread refuses to replace a primary that has lost transactions while a replica cannot be
// read. The primary no longer shows whether that replica has more.
func (c *Cluster) RefuseUnread() (list []model.Refusal) {
	for _, s := range c.Under(c.PrimaryAddr) {
		if !s.Fresh() {
			list = append(list, *model.RefuseServer(s.Addr, "known_loss",
				"%s is unavailable and may have the only copy of some transactions that the primary lost", s.Addr).
				Advising("start %s", s.Addr).Waivable())
		}
	}
	return list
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
		if x.Code == CodePrimaryHistoryShortened && x.Server == c.PrimaryAddr && c.Primary != nil &&
			c.Primary.ReadAt.Sub(x.Since) >= confirmation {
			return c.LostUnobserved()
		}
	}
	return gtid.Set{}
}

// CodePrimaryLostTransactions is the finding about a primary that has less than its replicas.
const CodePrimaryLostTransactions model.Code = "PrimaryLostTransactions"

// holderOfLost returns a server with transactions that the read-only primary wrote and no longer
// has, by its last reading; nil if there is none.
func (c *Cluster) holderOfLost() *Server {
	s, _ := xslices.Find(c.Servers, func(s *Server) bool {
		return s != c.Primary && s.WasRead() && !s.Below(c.Primary).Lost().Empty()
	})
	return s
}

// MissingHistory returns the transactions that the primary once had, if no failover can restore
// them.
func (c *Cluster) MissingHistory() gtid.Set {
	if holder, _ := c.LostByPrimary(); !c.Primary.Fresh() || holder != nil || c.IsResetHarmless() ||
		c.IsRewritingHistory() {
		return gtid.Set{}
	}
	return c.Primary.Shortened().Union(c.LostUnobserved())
}
