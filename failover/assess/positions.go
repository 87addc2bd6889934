package assess

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// WithoutGTIDPositioning reports whether no replica of the cluster uses GTID positioning. For an
// open recovery, the intent says what was true at its start.
func (c *Cluster) WithoutGTIDPositioning() bool {
	if c.Intent != nil {
		return c.Intent.Positions
	}
	replicas := 0
	for _, s := range c.Servers {
		if src := s.state.Source(); src != nil && !c.mayLackGTIDAfterRecovery(s, src) {
			if src.GTID {
				return false
			}
			replicas++
		}
	}
	switch h := c.Record(c.PrimaryAddr).PrimaryChange; {
	case replicas > 0:
		return true
	case h != nil && h.Positions:
		return true
	default:
		return c.Primary != nil && c.Primary.state != nil && c.Primary.state.GTIDMode == "OFF"
	}
}

// mayLackGTIDAfterRecovery reports whether a channel may lack GTID positioning only because a
// recovery has applied its relay log. On MariaDB, that disables GTID until the next repoint.
func (c *Cluster) mayLackGTIDAfterRecovery(s *Server, src *topology.Source) bool {
	h := s.Record.PrimaryChange
	wasInGTIDRecovery := h != nil && !h.Positions
	isStoppedWithoutGTID := !src.GTID && src.IO == topology.ThreadNo
	return wasInGTIDRecovery && isStoppedWithoutGTID && s.state.Flavor == "mariadb"
}

// heldLog is how much of the primary's binary log a server has received; zero if that is
// unknown. A target whose promotion was interrupted has no source any more. Its position is that of
// the anchor.
func (c *Cluster) heldLog(s *Server) topology.Coordinates {
	in := c.Intent
	isTarget := in != nil && in.Anchor != nil && in.From == c.PrimaryAddr && in.Anchor.Target == s.Addr
	if isTarget && s.state != nil && !s.IsReplica() {
		return in.Anchor.Source
	}
	if src := c.channelByPosition(s, c.PrimaryAddr); src != nil && c.sameSource(src, c.PrimaryAddr) {
		return src.ReceivedPosition()
	}
	return topology.Coordinates{}
}

// sameSource reports whether a replica has received from this server, as far as is known. Another
// server may have taken over the address.
func (c *Cluster) sameSource(src *topology.Source, source topology.Addr) bool {
	st := c.stateOf(source)
	return src.SourceID == "" || st == nil || src.SourceID == st.ID()
}

// RepointAt is a repoint without GTID to position `at` in the log of the source. The target must be
// at position `stands`.
func (c *Cluster) RepointAt(a, source topology.Addr, at, stands topology.Coordinates) model.Step {
	return model.Step{
		Kind: model.Repoint, Target: a, Source: source, Position: at, CurrentPosition: stands,
		SemiSync: c.ReplicaSemiSync(c.Server(a)), Optional: true,
		Reason: fmt.Sprintf("the replication position of %s corresponds to %s in the binary log of %s", a, at, source),
	}
}

// DescribeMissedAnchor returns the reason why a replica that is at a position in the binary log of
// its source cannot follow another server. It would have to be at the position `required`.
func DescribeMissedAnchor(source topology.Addr, position, required topology.Coordinates) string {
	return fmt.Sprintf("the replica is at position %s in the binary log of %s. Without GTID, a replica can be repointed only if "+
		"it has stopped exactly at position %s. Rebuild the replica from a backup of the primary", position, source, required)
}

// ErrWorkersStopped is the error that MySQL reports if a SQL thread with parallel workers was
// killed. After a start, replication continues at the same position.
const ErrWorkersStopped = 1756

// stoppedInTransaction reports whether the SQL thread of a server reports an error only because it
// was stopped within an incomplete transaction. That is no error of the data.
func (c *Cluster) stoppedInTransaction(s *Server) bool {
	src, in := c.channelByPosition(s, c.PrimaryAddr), c.Intent
	if src == nil {
		return false
	}
	located := in != nil && in.Anchor != nil && in.Anchor.Target == s.Addr && src.AppliedTo == in.Anchor.Source
	return located || src.SQLErrno == ErrWorkersStopped
}

// lossWithoutGTID describes which transactions the new primary lacks, as far as is known, and which
// replicas cannot follow it.
func (c *Cluster) lossWithoutGTID(in *model.Intent) (lost []model.LostPart) {
	for _, message := range c.replicasLeftOut(in) {
		lost = append(lost, model.LostPart{Message: message, Precision: model.LossPossible})
	}
	if unknown := c.unknownLoss(in); !unknown.IsZero() && (in.Anchor == nil || !in.Anchor.Complete) {
		lost = append(lost, unknown)
	}
	return lost
}

// replicasLeftOut describes each replica that cannot follow the target from its position.
func (c *Cluster) replicasLeftOut(in *model.Intent) []string {
	an := in.Anchor
	if an == nil {
		return nil
	}
	var list []string
	for _, s := range c.Servers {
		src := c.channelByPosition(s, in.From)
		if src == nil || s.Addr == an.Target {
			continue
		}
		held := src.ReceivedPosition()
		switch {
		case held.Compare(an.Source) == gtid.Ahead:
			list = append(list, fmt.Sprintf("%s is missing transactions that %s (last seen %s) received: "+
				"positions %s to %s in the binary log of %s", an.Target, s.Addr, c.Ago(s.ReadAt), an.Source, held, in.From))
		case src.AppliedTo != an.Source:
			list = append(list, fmt.Sprintf("%s cannot follow %s: %s", s.Addr, an.Target, DescribeMissedAnchor(in.From, src.AppliedTo,
				in.Anchor.Source)))
		}
	}
	return list
}

// lastAnchor is the last recovery in which the primary took part, if that has an anchor in its log;
// otherwise nil.
func (c *Cluster) lastAnchor() *model.PrimaryChange {
	h := c.Record(c.PrimaryAddr).PrimaryChange
	if h == nil || h.Anchor == nil || (c.PrimaryAddr != h.Anchor.Target && c.PrimaryAddr != h.From) {
		return nil
	}
	return h
}

// JoinAtAnchor repoints a server that is at the anchor of the last recovery. Otherwise it says
// why that is impossible. Both are empty if the server is where it belongs. For a server
// without a source, the executor checks the position in the binary log.
func (c *Cluster) JoinAtAnchor(s *Server) (step model.Step, why *reason.Reason) {
	if c.ReplicatesFrom(s.Addr, c.PrimaryAddr) && !c.LeftBehind(s.Addr, c.SourceOf(s.Addr)) {
		return model.Step{}, nil
	}
	in := c.lastAnchor()
	if in == nil {
		return model.Step{}, reason.New("the replica does not use GTID positioning, and Remora does not know the binary log " +
			"position from which to resume replication")
	}
	an := in.Anchor
	other, at, stands := in.From, an.At, an.Source
	if c.PrimaryAddr == in.From {
		other, at, stands = an.Target, an.Source, an.At
	}
	src := s.state.Source()
	switch {
	case (src == nil && s.Addr != other) || (src != nil && c.SourceOf(s.Addr) != other):
		return model.Step{}, reason.Newf("the replica does not use GTID and is not at position %s in the binary log of %s, "+
			"so the matching position on primary %s is unknown", stands, other, c.PrimaryAddr)
	case src != nil && src.AppliedTo != stands:
		return model.Step{}, reason.New(DescribeMissedAnchor(other, src.AppliedTo, stands))
	case !s.Below(c.Primary).CanMove():
		return model.Step{}, reason.Newf("the replica has transactions that primary %s does not have", c.PrimaryAddr)
	}
	return c.RepointAt(s.Addr, c.PrimaryAddr, at, stands), nil
}

// channelByPosition is the channel by which a server replicates directly from another one
// without GTID; nil without one.
func (c *Cluster) channelByPosition(s *Server, source topology.Addr) *topology.Source {
	if x := s.ChannelTo(source); x != nil && !x.GTID && !x.LacksGTID {
		return x.raw
	}
	return nil
}

// Position is the place of a replica without GTID in the binary log of its source.
type Position struct {
	Received, Applied topology.Coordinates
	// IsSameSource is false if another server has taken over the address of the source.
	IsSameSource bool
}

// PositionIn returns the place of a replica in the log of its source; nil if it does not replicate
// from there by position.
func (s *Server) PositionIn(source topology.Addr) *Position {
	if x := s.ChannelTo(source); x != nil && !x.GTID && !x.LacksGTID {
		return &Position{x.raw.ReceivedPosition(), x.raw.AppliedTo, s.cluster.sameSource(x.raw, source)}
	}
	return nil
}

// DescribeIncomparable returns the reason why the position of a readable replica cannot be compared
// with those of others; nil if it can.
func (c *Cluster) DescribeIncomparable(s *Server) *reason.Reason {
	p := s.PositionIn(c.PrimaryAddr)
	if c.UsesGTID {
		return nil
	}
	switch {
	case !s.IsReplica():
		return reason.If(c.MayBeTarget(s.Addr) && c.heldLog(s).IsZero(),
			"%s no longer has a replication source, and its position in the binary log of %s is unknown", s.Addr, c.PrimaryAddr)
	case p == nil:
		return reason.Newf("%s replicates from %s instead of primary %s, so its position cannot be compared without GTID",
			s.Addr, c.SourceOf(s.Addr), c.PrimaryAddr)
	case !p.IsSameSource:
		return reason.Newf("%s last replicated from server ID %s, but primary %s has server ID %s. Without GTID, "+
			"the positions cannot be compared", s.Addr, s.ChannelTo(c.PrimaryAddr).raw.SourceID, c.PrimaryAddr, c.Primary.state.ID())
	case p.Received.Compare(p.Received) != gtid.Equal:
		return reason.Newf("%s does not use GTID and does not report its position in the binary log of %s", s.Addr, c.PrimaryAddr)
	}
	return nil
}

// DescribeBehind returns a reason if the replica certainly lacks events that the source has
// applied, and cannot fetch them without GTID; nil if it does not.
func (p Link) DescribeBehind() *reason.Reason {
	c := p.replica.cluster
	at := p.source.PositionIn(c.PrimaryAddr)
	if at == nil || c.heldLog(p.replica).Compare(at.Applied) != gtid.Behind {
		return nil
	}
	return reason.Newf("%s has received events only up to %s, but %s has applied them up to %s. Without GTID, "+
		"the missing events cannot be fetched", p.replica.Addr, p.replica.Progress(), p.source.Addr, at.Applied)
}

// MayHaveDisabledGTID reports whether a step of the open recovery may have disabled GTID
// positioning on a replica, which MariaDB needs to apply a relay log without a source. The replica
// applies everything before it is promoted, so its position is known by then.
func (c *Cluster) MayHaveDisabledGTID(s *Server) bool {
	in, src := c.Intent, s.state.Source()
	isInGTIDRecovery := in != nil && !in.Positions && slices.Contains(in.Replicas, s.Addr)
	return isInGTIDRecovery && src != nil && src.IO == topology.ThreadNo
}
