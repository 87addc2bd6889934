package assess

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// upstreamValidFor is how long a reading of the upstream or a report of the other site is current.
const upstreamValidFor = 3 * time.Second

// FollowsUpstream reports whether the primary must replicate from the upstream.
func (c *Cluster) FollowsUpstream() bool {
	return c.Upstream.IsSet() && (c.Upstream.Role == policy.RoleWritable || c.Site.State == model.SiteStandby)
}

// IsChangingRole reports whether the site is between its roles, so that its primary gets no writes.
func (c *Cluster) IsChangingRole() bool {
	return c.Site.State != "" && c.Site.State != model.SiteActive && c.Site.State != model.SiteStandby
}

// isOfOtherSite reports whether a server is the top server of a standby of this cluster.
func (c *Cluster) isOfOtherSite(st *topology.State) bool {
	if st == nil || st.Upstream == nil {
		return false
	}
	source := c.Snapshot.Server(c.Snapshot.Resolve(st.Upstream.Addr))
	return source != nil && !c.Policy.Server(source.Addr).Ignore
}

// withSiteFacts completes a reading with what only the ledger knows: that a person's channel comes
// from the upstream, and that missing transactions were removed on purpose.
func (c *Cluster) withSiteFacts(read *topology.State) *topology.State {
	if read == nil || !c.Upstream.IsSet() {
		return read
	}
	st := *read
	if n := slices.IndexFunc(st.Sources, func(s topology.Source) bool { return c.Upstream.Has(s.Addr) }); n >= 0 {
		st.Upstream, st.Sources = &st.Sources[n], slices.Concat(st.Sources[:n], st.Sources[n+1:])
	}
	st.Lost = st.Lost.Subtract(c.Site.Reverting).Subtract(c.Site.Reverted)
	return &st
}

func (c *Cluster) isTopServer(s *Server) bool {
	writer, hasChannel := c.Snapshot.Route.Writer, s.state.Upstream != nil
	switch {
	case writer == "":
		return !s.IsReplica() && !c.Site.State.MayWrite()
	case c.Intent != nil || s.Addr != writer:
		return hasChannel
	case c.Site.State.MayWrite():
		return false
	}
	return hasChannel || (c.Site.State == model.SiteStandby && !s.IsReplica())
}

// relaysUpstream reports whether the transactions of the upstream enter the cluster at a server.
func (c *Cluster) relaysUpstream(s *Server) bool {
	leads := s.Addr == c.Snapshot.Route.Writer || (c.IsBeingPromoted(s.Addr) && !s.IsReplica())
	return leads && (c.FollowsUpstream() || c.Site.State == model.SiteOpening)
}

// originsExcept returns the IDs of the other servers. The list is never nil.
func (c *Cluster) originsExcept(a topology.Addr) []string {
	ids := []string{}
	for _, s := range c.snapshot.Servers {
		if id := s.Identity.ID(); s.Addr != a && s.State != nil {
			ids = append(ids, strings.ToLower(s.State.ID()))
		} else if s.Addr != a {
			ids = append(ids, strings.ToLower(id))
		}
	}
	return ids
}

// originOf returns the server_uuid or the server_id in an entry of a set.
func originOf(entry string) string {
	if uuid, _, isMySQL := strings.Cut(entry, ":"); isMySQL {
		return uuid
	}
	_, rest, _ := strings.Cut(entry, "-")
	id, _, _ := strings.Cut(rest, "-")
	return id
}

// withoutRelayed removes the transactions that the primary can get from its upstream.
func (c *Cluster) withoutRelayed(set gtid.Set) gtid.Set {
	if !c.FollowsUpstream() {
		return set
	}
	local := c.originsExcept("")
	return filterSet(set, func(entry string) bool { return slices.Contains(local, originOf(entry)) })
}

// IsReadOnly reports whether a current reading shows that clients cannot write to a server.
func (s *Server) IsReadOnly() bool { return s.Fresh() && isFullyReadOnly(s.state) }

// IsOpen reports whether a current reading shows that clients can write to a server.
func (s *Server) IsOpen() bool { return s.Fresh() && s.state.Writable() }

// UpstreamChannel returns the channel from the upstream; nil if there is none.
func (s *Server) UpstreamChannel() *Channel {
	if !s.WasRead() || s.state.Upstream == nil {
		return nil
	}
	x := s.cluster.newChannel(s.state.Upstream)
	x.Received = whole(x.raw.Received)
	return x
}

// UpstreamLag is the lag that the server reports for its channel from the upstream.
func (s *Server) UpstreamLag() time.Duration {
	if x := s.UpstreamChannel(); x != nil && x.raw.Lag != nil {
		return x.raw.Lag.D()
	}
	return 0
}

// Has reports whether the history contains the newest transaction of each origin in a set.
func (h History) Has(set gtid.Set) bool { return h.Contains(whole(set.Heads())) == Yes }

// OtherSite returns the current report of the other site; nil if there is none.
func (c *Cluster) OtherSite() *model.SiteReport {
	if c.Upstream.Site == "" || c.Snapshot.TakenAt.Sub(c.Upstream.HeardAt) > upstreamValidFor {
		return nil
	}
	return c.Upstream.Report
}

// ReadableUpstream returns the current readings of the upstream that have succeeded.
func (c *Cluster) ReadableUpstream() []model.UpstreamReading {
	return xslices.Filter(c.Upstream.Readings, func(r model.UpstreamReading) bool {
		return r.Error == "" && c.Upstream.Has(r.Addr) && c.Snapshot.TakenAt.Sub(r.At) <= upstreamValidFor
	})
}

// UpstreamSource returns the server that the primary must follow. That is the primary of the other
// site, or else the only writable server, or else the present source. Without one, it says why.
func (c *Cluster) UpstreamSource() (_ *model.UpstreamReading, why *reason.Reason) {
	readable, present := c.ReadableUpstream(), c.Site.Source
	if x := c.Primary.UpstreamChannel(); x != nil {
		present = x.Addr
	}
	wanted := present
	writable := xslices.Filter(readable, func(r model.UpstreamReading) bool { return !r.ReadOnly })
	switch other := c.OtherSite(); {
	case other != nil && other.Primary != "":
		wanted = other.Primary
	case len(writable) == 1:
		wanted = writable[0].Addr
	case len(c.Upstream.Addresses) == 1:
		wanted = c.Upstream.Addresses[0]
	}
	if r, ok := xslices.Find(readable, func(r model.UpstreamReading) bool { return r.Addr == wanted }); ok {
		return &r, nil
	}
	return nil, reason.New(c.whyNoSource(wanted, len(writable)))
}

func (c *Cluster) whyNoSource(wanted topology.Addr, writable int) string {
	failed, hasFailed := xslices.Find(c.Upstream.Readings, func(r model.UpstreamReading) bool {
		return r.Error != "" && (r.Addr == wanted || wanted == "")
	})
	switch {
	case wanted != "" && !c.Upstream.Has(wanted):
		return fmt.Sprintf("upstream.addresses does not contain %s", wanted)
	case writable > 1:
		return "several servers of the upstream are writable"
	case hasFailed:
		return fmt.Sprintf("the leader cannot read %s: %s", failed.Addr, failed.Error)
	}
	return "the leader has found no writable server in the upstream"
}

// AheadOfUpstream returns the transactions that the primary must lose before it can follow its
// source. Those that were written at a standby count only if they may have stopped the channel, or
// if an operator gives them up.
func (c *Cluster) AheadOfUpstream() gtid.Set {
	x := c.Primary.UpstreamChannel()
	hasFailed := x != nil && (x.SQLErrno != 0 || x.isRefused())
	if hasFailed || c.OpenOperation(model.SiteRejoin) != nil {
		return c.OnlyAtThisSite()
	}
	return c.lostByUpstream()
}

// OnlyAtThisSite returns all transactions of the primary that its source lacks.
func (c *Cluster) OnlyAtThisSite() gtid.Set {
	source, _ := c.UpstreamSource()
	if source == nil || !c.IsStandby() || !c.Primary.Fresh() {
		return c.lostByUpstream()
	}
	if !source.At.After(c.LocalTime(c.Site.Since)) { // it may not show the last writes before a switch
		return c.lostByUpstream()
	}
	return c.lostByUpstream().Union(c.withoutRelayed(c.Primary.state.Executed.SubtractLinear(source.Executed)))
}

// lostByUpstream returns the transactions of the primary that its source has lost, or without which
// that has taken over.
func (c *Cluster) lostByUpstream() gtid.Set {
	source, _ := c.UpstreamSource()
	x := c.Primary.UpstreamChannel()
	if !c.FollowsUpstream() || source == nil || !c.Primary.Fresh() {
		return gtid.Set{}
	}
	// A running channel delivers what is newer than the reading of the source. After a release, it
	// stays with a former primary.
	if isReceiving := x != nil && x.IO == topology.ThreadYes; isReceiving && (x.Addr == source.Addr || c.Observed) {
		return gtid.Set{}
	}
	has := c.Primary.state.Executed
	if x != nil && x.SQL == topology.ThreadYes {
		has = has.Union(x.raw.Received)
	}
	known, local := xslices.Map(strings.Split(source.Executed.String(), ","), originOf), c.originsExcept("")
	return filterSet(has.SubtractLinear(source.Executed), func(entry string) bool {
		origin := originOf(entry)
		return c.Site.WasReplaced || slices.Contains(known, origin) ||
			(c.Site.State == model.SiteStandby && !slices.Contains(local, origin))
	})
}

// OnlyAtOtherSite returns the transactions that the other site reports and the primary lacks. Those
// that an open primary has written do not count, because the report may be newer than its reading.
func (c *Cluster) OnlyAtOtherSite() gtid.Set {
	other := c.OtherSite()
	if other == nil || !c.Primary.WasRead() {
		return gtid.Set{}
	}
	extra := other.Executed.SubtractLinear(c.Primary.state.Executed)
	if c.Primary.IsReadOnly() && !c.Site.State.MayWrite() {
		return extra
	}
	return dropOrigin(extra, c.Primary)
}

// sharedDomain returns the last transactions that a writable MariaDB primary has written in the
// GTID domains of its source. Both would then use the same sequence numbers.
func (c *Cluster) sharedDomain(source *model.UpstreamReading) gtid.Set {
	own := filterSet(c.Primary.state.Executed.Heads(), c.Primary.hasWritten)
	if c.Upstream.Role != policy.RoleWritable || own.Flavor() != gtid.MariaDB {
		return gtid.Set{}
	}
	return own.Subtract(own.OutsideDomainsOf(source.Executed)).Subtract(source.Executed)
}

// isUpstreamStopped reports whether a person has stopped the primary's channel from the upstream.
func (c *Cluster) isUpstreamStopped(x *Channel) bool {
	hasRun := !x.NeverConnected && c.Site.ChannelBoot == c.Primary.AddrAndBootID()
	return hasRun && x.IsStoppedManually() && !c.Primary.IsInterrupted(x)
}

// WhyNotFollow returns the reason why Remora does not point the channel of the readable primary to
// the right source; nil if it may.
func (c *Cluster) WhyNotFollow() *reason.Reason {
	source, why := c.UpstreamSource()
	x := c.Primary.UpstreamChannel()
	switch {
	case c.Primary.IsTainted():
		return reason.New(c.Primary.Integrity.Message)
	case x != nil && x.SQLErrno != 0:
		return reason.Newf("its SQL thread has stopped with error %d: %s", x.SQLErrno, x.SQLError)
	case x != nil && c.isUpstreamStopped(x):
		return reason.New("somebody has stopped it")
	case source == nil:
		return why
	case !c.sharedDomain(source).Empty():
		return reason.Newf("it writes in the GTID domain of %s; give this cluster another gtid_domain_id", source.Addr)
	case !c.AheadOfUpstream().Empty():
		return reason.Newf("it has transactions that %s lacks", source.Addr)
	}
	return c.WhyNotReplaceChannel()
}

// WhyNotReplaceChannel returns the reason why a new channel would apply other transactions than the
// present one, or than the last one that has run; nil if it would not.
func (c *Cluster) WhyNotReplaceChannel() *reason.Reason {
	switch x := c.Primary.UpstreamChannel(); {
	case x == nil:
		return reason.Reported(c.Site.Obstacle)
	case x.Name != topology.UpstreamChannel && (!x.GTID || x.Filters != "" || x.Delay > 0):
		return reason.New("the channel from the upstream has had a filter or a delay, or no GTIDs, which Remora cannot carry")
	case unknownToSource.MatchString(x.IOError):
		return reason.New("its source has lost transactions that it has, and may have reused their GTIDs")
	case x.Runs():
		return nil
	}
	return reason.Reported(c.Site.Obstacle)
}

// UnappliedFromUpstream returns what a server has received from the upstream and has not applied.
func (s *Server) UnappliedFromUpstream() gtid.Set {
	x := s.UpstreamChannel()
	if x == nil {
		return gtid.Set{}
	}
	return x.raw.Received.SubtractLinear(s.state.Executed)
}

// OnlyInUpstreamRelayLog returns the part of [Server.UnappliedFromUpstream] that neither the
// primary nor a readable server of the upstream has.
func (s *Server) OnlyInUpstreamRelayLog() gtid.Set {
	only := s.UnappliedFromUpstream()
	if only.Empty() {
		return only
	}
	c, x := s.cluster, s.UpstreamChannel()
	for _, r := range c.ReadableUpstream() {
		if r.Addr == x.Addr && x.IO == topology.ThreadYes { // the reading may be older than what it has sent
			return gtid.Set{}
		}
		only = only.SubtractLinear(r.Executed)
	}
	if c.Primary.Fresh() {
		only = only.SubtractLinear(c.Primary.state.Executed)
	}
	return only
}

// AddrAndBootID identifies a server until its next restart, see [model.Site.ChannelBoot].
func (s *Server) AddrAndBootID() string { return fmt.Sprint(s.Addr, " ", s.BootID()) }

// CodeStandbyDiverged is the finding for [Cluster.AheadOfUpstream].
const CodeStandbyDiverged model.Code = "UpstreamDiverged"

// HasDiverged reports whether the primary has been ahead of its upstream for so long that the order
// of the readings cannot explain it.
func (c *Cluster) HasDiverged() bool {
	return !c.AheadOfUpstream().Empty() && slices.ContainsFunc(c.ActiveFindings, func(x model.ActiveFinding) bool {
		return x.Code == CodeStandbyDiverged && c.Snapshot.TakenAt.Sub(x.Since) > upstreamValidFor
	})
}

// WhyNotRevert returns the reason why transactions of the primary cannot be reverted; nil if
// nothing is known against it.
func (c *Cluster) WhyNotRevert(extra gtid.Set) *reason.Reason {
	saved := c.SavingsOf(c.PrimaryAddr, extra)
	if saved.HasGaps() {
		return reason.New("Remora could not save all of them")
	}
	for _, r := range saved.files {
		if r.Irreversible > 0 {
			return reason.Newf("%d of them cannot be undone from the binary log, as is the case for DDL", r.Irreversible)
		}
	}
	return nil
}

// NeedsNewCopy reports whether the channel from the upstream will not run again with the present
// data.
func (c *Cluster) NeedsNewCopy() bool {
	x := c.Primary.UpstreamChannel()
	isRefused := x != nil && x.isRefused()
	return c.IsStandby() && (isRefused || c.Site.Obstacle != "" || c.Primary.IsTainted())
}

// isRefused reports whether the source cannot continue at the position of the channel.
func (x *Channel) isRefused() bool {
	const cannotSendLog, cannotSendLogMySQL = 1236, 13114
	return x.IOErrno == cannotSendLog || x.IOErrno == cannotSendLogMySQL
}
