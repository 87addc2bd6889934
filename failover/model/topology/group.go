package topology

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
)

// The values of [State.ManagedBy].
const (
	Galera           = "galera"
	GroupReplication = "group_replication"
)

// Member is what a server of Galera or Group Replication says about its group.
type Member struct {
	// Group is wsrep_cluster_state_uuid or group_replication_group_name.
	Group string `json:"group"`
	// State is synced, donor, desynced, catching up, maintenance, rejecting, joining or outside.
	State MemberState `json:"state"`
	// View increases with each change of the membership.
	View uint64 `json:"view,omitempty"`
	// Size is the number of members in that view.
	Size int `json:"size,omitempty"`
	// Arbitrators is how many of them have no data (garbd).
	Arbitrators int `json:"arbitrators,omitempty"`
	// Peers are the addresses that these members report for their clients.
	Peers []Addr `json:"peers,omitempty"`
	// Primary is the server_uuid of the member that Group Replication has elected.
	Primary string `json:"primary,omitempty"`
	// IsMultiPrimary says that Group Replication is not in single-primary mode.
	IsMultiPrimary bool `json:"is_multi_primary,omitempty"`
	// LocalAddress is group_replication_local_address.
	LocalAddress string `json:"local_address,omitempty"`
	// SharesGTIDs says that a transaction has the same GTID on all members with this property.
	SharesGTIDs bool `json:"shares_gtids,omitempty"`
	// Applied is wsrep_last_committed. In Group Replication it counts only since the member has
	// joined.
	Applied uint64 `json:"applied,omitempty"`
	// Queue is the number of transactions that the member has received and not applied.
	Queue uint64 `json:"queue,omitempty"`
	// Lag is about how long these transactions wait.
	Lag Duration `json:"lag,omitempty"`
	// IsThrottled says that Galera's flow control holds commits.
	IsThrottled bool `json:"is_throttled,omitempty"`
	// OwnCommits is wsrep_local_commits.
	OwnCommits uint64 `json:"own_commits,omitempty"`
	// IsWriting says that clients of this Galera node have committed several times in the last three
	// seconds.
	IsWriting bool `json:"is_writing,omitempty"`
	// Stalled is how long it has been throttled or a donor without any commit, in whole seconds.
	Stalled Duration `json:"stalled,omitempty"`
}

// Servers is the number of database servers in the view.
func (m *Member) Servers() int { return m.Size - m.Arbitrators }

// HasMostOf says that the view has most of a number of servers and of its own arbitrators.
func (m *Member) HasMostOf(servers int) bool { return 2*m.Size > servers+m.Arbitrators }

// WhyLeave says why a synced member would be a better writer; nil if it would not. A global read
// lock also makes a node a donor. An incremental state transfer blocks no commit, and is no reason.
func (m *Member) WhyLeave() *reason.Reason {
	switch {
	case m.State == Maintenance:
		return reason.New("is in maintenance mode")
	case m.State == Desynced:
		return reason.New("is desynced")
	case m.State == Donor && m.Stalled >= LongStall && !m.IsThrottled:
		return reason.Newf("is a donor or locked, and has committed nothing for %s", phrase.Duration(m.Stalled.D()))
	}
	return nil
}

// MemberState says what a member can do.
type MemberState string

// The states.
const (
	Synced      MemberState = "synced"
	Donor       MemberState = "donor"       // it sends its data to another member
	Desynced    MemberState = "desynced"    // flow control does not wait for it, as during a backup
	CatchingUp  MemberState = "catching up" // it was a donor or desynced
	Maintenance MemberState = "maintenance" // pxc_maint_mode asks proxies to leave
	Rejecting   MemberState = "rejecting"   // wsrep_reject_queries, or a donor that answers no queries
	Joining     MemberState = "joining"
	Outside     MemberState = "outside" // it is not part of a majority
)

// Answers says that a member in this state executes the statements of applications.
func (s MemberState) Answers() bool { return s != Rejecting && s != Joining && s != Outside }

// WhyNoWriter says why a server cannot take the writes of a group, by its own words. It is nil if
// it can. The result continues a sentence that begins with the address.
func (s *State) WhyNoWriter(group string) *reason.Reason {
	switch m := s.Member; {
	case m == nil:
		return reason.New("has left the group")
	case m.State == Outside:
		return reason.New("is not part of a majority")
	case m.Group != group:
		return reason.Newf("belongs to another group (%s)", m.Group)
	case m.State == Rejecting:
		return reason.Newf("is %s queries", m.State)
	case !m.State.Answers():
		return reason.Newf("is %s", m.State)
	case s.ManagedBy == GroupReplication && m.Primary != s.ServerUUID:
		return reason.New("is not the elected primary")
	case !s.Writable():
		return reason.New("is read-only")
	case s.OfflineMode:
		return reason.New("is in offline_mode")
	}
	return nil
}

// LongStall is how long a member may commit nothing before Remora reports that.
const LongStall = Duration(3 * time.Second)

// Backlog sets [Member.Lag], [Member.Stalled] and [Member.IsWriting] from consecutive readings of
// one server.
type Backlog struct {
	goal, applied       uint64 // goal is what the member had received at goalAt
	goalAt, committedAt time.Time
	took                time.Duration // to reach the last goal
	ownCommits          uint64
	wroteAt             [2]time.Time // the last two readings with new commits of its own, the older one first
}

// Note adds a reading; m may be nil.
func (b *Backlog) Note(at time.Time, m *Member) {
	if m == nil {
		*b = Backlog{}
		return
	}
	if m.OwnCommits > b.ownCommits && !b.goalAt.IsZero() {
		b.wroteAt = [2]time.Time{b.wroteAt[1], at}
	}
	b.ownCommits, m.IsWriting = m.OwnCommits, at.Sub(b.wroteAt[0]) < LongStall.D()
	mayBlock := m.IsThrottled || m.State == Donor
	if !mayBlock || m.Applied != b.applied || b.committedAt.IsZero() {
		b.committedAt = at
	}
	if m.Queue == 0 || b.goalAt.IsZero() || m.Applied < b.applied {
		b.goal, b.goalAt, b.took = 0, at, 0
	}
	if m.Applied >= b.goal {
		b.goal, b.goalAt, b.took = m.Applied+m.Queue, at, at.Sub(b.goalAt)
	}
	b.applied = m.Applied
	m.Lag, m.Stalled = Duration(max(b.took, at.Sub(b.goalAt))), Duration(at.Sub(b.committedAt).Truncate(time.Second))
}

// Neighbors returns the replicas of a server, and the members of its group if it has no source.
func (s *State) Neighbors() []Addr {
	if s.Member == nil || s.IsReplica() {
		return s.Replicas
	}
	return slices.Concat(s.Replicas, s.Member.Peers)
}
