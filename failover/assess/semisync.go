package assess

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// SourceSemiSync is the setting of a primary that waits for n acknowledgements.
func (c *Cluster) SourceSemiSync(n int) *model.SemiSyncPlan {
	plan := &model.SemiSyncPlan{Source: true, WaitCount: n}
	if c.Policy.SemiSync.Manage {
		plan.Timeout = policy.Duration(c.Policy.SemiSync.Timeout)
	}
	return plan
}

// WaitingFor is [Cluster.SourceSemiSync] for a number that can be 0.
func (c *Cluster) WaitingFor(n int) *model.SemiSyncPlan {
	if n == 0 {
		return &model.SemiSyncPlan{}
	}
	return c.SourceSemiSync(n)
}

// ReplicaSemiSync is the semi-sync setting of a replica. It acknowledges if
// [Server.CanAcknowledge]. With durability: async, only a setting is changed that could stop
// replication: a replica must not wait for acknowledgements itself.
func (c *Cluster) ReplicaSemiSync(s *Server) *model.SemiSyncPlan {
	if c.needsOwnTransactions(s) {
		return &model.SemiSyncPlan{Replica: true}
	}
	if c.Policy.Durability != policy.SemiSync {
		if s == nil || s.state == nil || !s.state.SemiSync.SourceEnabled {
			return nil
		}
		return s.WithoutWaiting()
	}
	return &model.SemiSyncPlan{Replica: !s.WasRead() || s.CanAcknowledge()}
}

// Unacknowledged returns the replicas that already have the transactions of the blocked commits, if
// there are enough of them. They will not acknowledge these transactions any more.
func (c *Cluster) Unacknowledged() []topology.Addr {
	if c.Primary.CanCommit().Reason != Stalled {
		return nil
	}
	// Errant transactions from before the promotion are older than any waiting commit.
	recent := xslices.Filter(c.taints, func(x model.Taint) bool { return x.Reason != model.ErrantWasPromoted })
	have := Addrs(xslices.Filter(c.Acknowledgers(c.PrimaryAddr), func(r *Server) bool {
		return c.hasWaiting(r) && c.integrityOf(r, recent).Answer == Yes
	}))
	if len(have) < c.Primary.Commits.Required {
		return nil
	}
	return have
}

// hasWaiting reports whether a replica has the transactions that wait for acknowledgements. On
// MySQL the primary does not count them as executed if it waits after the sync. A replica that is
// further ahead has other transactions with the same GTIDs.
func (c *Cluster) hasWaiting(r *Server) bool {
	if !c.Primary.Below(r).Extra().Empty() || !c.aheadOfPrimary(r).Empty() {
		return false
	}
	primary := c.Primary.state
	omitsWaiting := primary.Flavor == "mysql" && primary.SemiSync.WaitPoint == model.AfterSync
	if omitsWaiting {
		return !primary.Executed.Contains(r.state.Received())
	}
	return true
}

// IsFirstCatchUp reports whether the primary never had enough replicas that acknowledge: there are
// too few, they have never used semi-sync, or they still receive old transactions. That may last
// for hours, and waiting would make no commit safer. After a restart of the primary this is
// unknown, and false.
func (c *Cluster) IsFirstCatchUp(want int) bool {
	filled := 0
	for _, s := range c.Servers {
		mayHaveAcknowledged := !s.WasRead() || s.Record.Acks.May || s.IsSemiSyncReplica()
		if s.Addr != c.PrimaryAddr && s.Record.Cloning == nil && mayHaveAcknowledged && c.hasCaughtUpOnce(s) {
			filled++
		}
	}
	return filled < want && !c.Record(c.PrimaryAddr).RestartedAsPrimary
}

// filledWithin is how many transactions may be missing on a replica that once had all.
const filledWithin = 10_000

// hasCaughtUpOnce reports whether a server has received everything once, or may have done so before
// it was lost.
func (c *Cluster) hasCaughtUpOnce(s *Server) bool {
	if s.state == nil {
		return s.Reach == topology.Down // otherwise it was just discovered, and will be read soon
	}
	received := s.Progress()
	lacks := received.Missing(c.history(c.Primary.state, c.Primary.state.ReceivedEarlier())).set.Count()
	return lacks == 0 || (!s.Receives(c.PrimaryAddr) && !received.Empty() && lacks <= filledWithin)
}

// Commits describes how the commits of a server wait for semi-sync acknowledgements.
type Commits struct {
	// IsEnabled is true if semi-sync is on for the role of a source, and Wait if it is in effect.
	// WaitForever is true if only acknowledgements end the wait.
	IsEnabled, Wait, WaitForever bool
	HasNoPlugin                  bool
	// Required is the number of acknowledgements for a commit, Clients that of connected semi-sync
	// replicas, and Waiting that of waiting sessions.
	Required, Clients, Waiting int
	// Stalled is the time in which sessions waited and nothing was committed.
	Stalled time.Duration
}

func commitsOf(s topology.SemiSync) Commits {
	return Commits{IsEnabled: s.SourceEnabled, Wait: s.SourceEnabled && s.SourceActive, WaitForever: s.WaitsWithoutLimit(),
		HasNoPlugin: s.NoSource, Required: s.WaitCount, Clients: s.Clients, Waiting: s.Waiting, Stalled: s.Stalled.D()}
}

// LackReplicas reports whether too few semi-sync replicas are connected for a commit.
func (x Commits) LackReplicas() bool { return x.Wait && x.Clients < max(x.Required, 1) }

// StalledFor is how long commits may be blocked although enough semi-sync replicas are connected.
const StalledFor = 2 * time.Second

// CanCommit returns whether semi-sync lets the commits of a server succeed.
//
// A source counts only new confirmations. If a replica received a transaction from another server,
// or its confirmation was lost, it reconnects after that position, and the session stalls.
func (s *Server) CanCommit() Verdict {
	if !s.Fresh() {
		return Verdict{Reason: Unreadable}
	}
	x, receivers := s.Commits, len(s.cluster.Receivers(s.Addr))
	waiting := func() string {
		return phrase.Plural(x.Waiting, "session is waiting", "sessions are waiting") + " for " +
			phrase.Count(x.Required, "acknowledgement")
	}
	clients := func() string { return phrase.Plural(x.Clients, "semi-sync replica is", "semi-sync replicas are") }
	if !x.Wait {
		return yes
	}
	switch {
	case x.Waiting > 0 && (x.LackReplicas() || (receivers == 0 && !s.mayHaveUnseenReceivers())):
		return Verdict{No, Blocked,
			fmt.Sprintf("commits on primary %s are blocked: %s. Currently, %s connected, and %s transactions",
				s.Addr, waiting(), clients(), phrase.Plural(receivers, "replica is receiving", "replicas are receiving"))}
	case x.LackReplicas():
		v := Verdict{Unknown, WillBlock, fmt.Sprintf("the next commit on primary %s will wait for a semi-sync replica "+
			"(acknowledgements required: %d, semi-sync replicas connected: %d)", s.Addr, x.Required, x.Clients)}
		if x.WaitForever {
			v.Answer = No
		}
		return v
	case x.Stalled >= StalledFor:
		return Verdict{No, Stalled, fmt.Sprintf("commits on primary %s have been stalled for %s: %s, although %s connected",
			s.Addr, phrase.Duration(x.Stalled), waiting(), clients())}
	}
	return yes
}

// mayHaveUnseenReceivers reports whether commits still succeed, as far as that is measured, and a
// replica that Remora cannot read may acknowledge them.
func (s *Server) mayHaveUnseenReceivers() bool {
	isMeasured := s.GTIDMode == "ON" // see [topology.Stall]
	return s.Commits.Stalled == 0 && slices.ContainsFunc(s.cluster.ReplicasOf(s.Addr), func(r *Server) bool {
		return !r.Fresh() && (isMeasured || r.Reach != topology.Down)
	})
}

// HasEnoughAcknowledgers reports whether a server is a semi-sync primary, and as many replicas are
// connected as its commits wait for.
func (s *Server) HasEnoughAcknowledgers() bool {
	return s.Fresh() && s.IsWritableOrTop() && s.Commits.IsEnabled && s.Commits.Clients >= max(1, s.Commits.Required)
}

// Acknowledges returns whether a server acknowledges the commits of a source. Yes means that Remora
// can rely on it. Unknown means that it may acknowledge some.
func (s *Server) Acknowledges(source topology.Addr) Verdict {
	switch x := s.ChannelTo(source); {
	case x == nil || x.IO == topology.ThreadNo || !s.state.UsesSemiSync():
		return Verdict{Answer: No}
	case s.IsDelayed():
		return Verdict{Reason: Delayed}
	case s.Record.Cloning != nil:
		return Verdict{Reason: Cloning}
	case !s.Fresh():
		return Verdict{Reason: Unreadable}
	case !s.Receives(source):
		return Verdict{Reason: NotReceiving}
	case s.state.SemiSync.ReplicaEnabled != s.state.SemiSync.ReplicaActive:
		return Verdict{Reason: Inactive}
	}
	return yes
}

// Acknowledgers returns the replicas that certainly acknowledge the commits of a source.
func (c *Cluster) Acknowledgers(source topology.Addr) []*Server {
	return xslices.Filter(c.Servers, func(s *Server) bool { return s.Acknowledges(source).Answer == Yes })
}

// CanAcknowledge reports whether Remora may let a replica acknowledge. It needs the plugin, and
// must have no unfinished clone. A delayed replica does not count, because others could not get its
// transactions before the delay is over.
func (s *Server) CanAcknowledge() bool {
	return s.WasRead() && !s.IsDelayed() && !s.LacksReplicaPlugin() && s.Record.Cloning == nil
}

// LacksReplicaPlugin reports whether MySQL has not loaded the semi-sync plugin for replicas.
func (s *Server) LacksReplicaPlugin() bool { return s.state.SemiSync.NoReplica }

// IsSemiSyncReplica reports whether a server would acknowledge if it received from a source.
func (s *Server) IsSemiSyncReplica() bool { return s.WasRead() && s.state.UsesSemiSync() }

// Unmet describes which semi-sync settings of a server differ from a plan; nil if none do.
func (s *Server) Unmet(plan *model.SemiSyncPlan) *reason.Reason {
	if s == nil {
		return nil
	}
	return plan.Unmet(s.state)
}

// MustReconnectFor reports whether a replica has to restart its receiver to use a semi-sync
// setting.
func (s *Server) MustReconnectFor(plan *model.SemiSyncPlan) bool {
	return plan != nil && s.WasRead() &&
		(plan.Replica != s.state.SemiSync.ReplicaActive || plan.Replica != s.state.SemiSync.ReplicaEnabled)
}

// WithoutWaiting is the setting that keeps a server from waiting for acknowledgements, and changes
// nothing else.
func (s *Server) WithoutWaiting() *model.SemiSyncPlan {
	return &model.SemiSyncPlan{Replica: s.state.SemiSync.ReplicaEnabled}
}

// HasWaitingCommits reports whether sessions wait for acknowledgements that do not arrive.
func (s *Server) HasWaitingCommits() bool {
	why := s.CanCommit().Reason
	return why == Blocked || why == Stalled
}

// WaitCount is how many acknowledgements a commit on a server waits for. On MariaDB it is always
// one.
func (c *Cluster) WaitCount(s *Server) int {
	if s.WasRead() && !s.Traits.HasWaitCount {
		return 1
	}
	return max(c.Policy.WaitCount, 1)
}
