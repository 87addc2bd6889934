package assess

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// MayBeDraining says that a step of the open recovery may have disabled GTID positioning on a
// replica, which MariaDB needs to apply a relay log without a source. The replica applies
// everything before it is promoted, so its position is known by then.
func (c *Cluster) MayBeDraining(i *Server) bool {
	in, src := c.Intent, i.state.Source()
	isInGTIDRecovery := in != nil && !in.Positions && slices.Contains(in.Replicas, i.Addr)
	return isInGTIDRecovery && src != nil && src.IO == topology.ThreadNo
}

// HasLeft says that an instance was read after the intent, did not receive from the old primary,
// under any address, and cannot be started by an earlier statement.
func (c *Cluster) HasLeft(i *Server) bool {
	in := c.Intent
	if in == nil || i.state == nil || !i.ReadAt.After(c.RecoveryStart()) || c.IsUnsettled(i) {
		return false
	}
	for _, src := range i.state.Sources {
		source := c.Resolve(src.Addr)
		if src.IO != topology.ThreadNo && (source == in.From || c.Server(source) == nil) {
			return false
		}
	}
	return true
}

// ForeignSourcesNote names the replicas whose source is not in this cluster. An operator may have
// made that source the primary.
func (c *Cluster) ForeignSourcesNote() string {
	var words strings.Builder
	for _, i := range c.Servers {
		if source := c.SourceOf(i.Addr); i.Fresh() && source != "" && c.Server(source) == nil {
			fmt.Fprintf(&words, "; %s replicates from %s, which is not a known instance", i.Addr, source)
		}
	}
	return words.String()
}

// ActiveRejoin returns the operation that is making an instance a replica; nil if there is none.
func (c *Cluster) ActiveRejoin(a topology.Addr) *model.Operation {
	for n := range c.Operations {
		if op := &c.Operations[n]; slices.Contains(op.Replaces(), a) {
			return op
		}
	}
	return nil
}

// OperationOn returns the open operation that uses an instance; nil if there is none.
func (c *Cluster) OperationOn(a topology.Addr) *model.Operation {
	for n := range c.Operations {
		if op := &c.Operations[n]; op.Uses(a) {
			return op
		}
	}
	return nil
}

// OutsideSources returns the sources of the primary that are not part of the cluster, by its last
// reading.
func (c *Cluster) OutsideSources() (list []topology.Addr) {
	if c.Primary == nil || c.Primary.state == nil {
		return nil
	}
	for _, src := range c.Primary.state.Sources {
		if c.Server(c.Resolve(src.Addr)) == nil {
			list = append(list, src.Addr)
		}
	}
	return list
}

// UnreachableBySidecar returns for each sidecar the instances that it cannot reach although other
// sidecars reach them. Sidecars without such instances are not in the map.
func (c *Cluster) UnreachableBySidecar() map[string][]topology.Addr {
	blind := map[string][]topology.Addr{}
	for _, i := range c.Servers {
		for _, name := range c.SidecarsCutOff(i) {
			blind[name] = append(blind[name], i.Addr)
		}
	}
	return blind
}

// SidecarsCutOff names the sidecars that cannot reach an instance which others reach. A probe from
// before the start of the server says nothing about the network.
func (c *Cluster) SidecarsCutOff(i *Server) []string {
	if i.Reach != topology.Up && i.Reach != topology.Stuck {
		return nil
	}
	var firstRead time.Time
	if i.WasRead() && i.state.Boot != "" { // otherwise each reading counts as the first
		_, firstRead = i.Running()
	}
	return slices.DeleteFunc(c.ObserversOfFailure(i), func(node string) bool {
		v, _ := xslices.Find(i.Views, func(v topology.View) bool { return v.Observer == node })
		return v.At.Before(firstRead)
	})
}

// LeaderSidecar returns the name of the leader; empty if the case does not contain it.
func (c *Cluster) LeaderSidecar() string {
	for _, s := range c.Snapshot.Sidecars {
		if s.Leads {
			return s.Node
		}
	}
	return ""
}

// ReplicatesFromOutside says that an instance replicates only from sources that the configuration
// excludes from this cluster.
func (c *Cluster) ReplicatesFromOutside(a topology.Addr) bool {
	return !slices.ContainsFunc(c.stateOf(a).Sources, func(src topology.Source) bool {
		return !c.Policy.Server(src.Addr).Ignore && !slices.Contains(c.Foreign, src.Addr)
	})
}

// MayBeForeignPrimary says that a replica is probably the primary of another cluster, though no
// configuration says so: it is writable, has transactions of its own, and has replicas that are
// unknown here. Setting it read-only could end all writes there.
func (c *Cluster) MayBeForeignPrimary(i *Server) bool {
	isWritableReplica := i.Fresh() && i.TakesChanges() && i.IsReplica()
	if !isWritableReplica || i.Addr == c.PrimaryAddr || c.Snapshot.Route.Reads(i.Addr) {
		return false
	}
	if h := i.Record.Handover; h != nil && (h.From == i.Addr || h.To == i.Addr) {
		return false
	}
	stranger := func(a topology.Addr) bool { return c.Server(c.Resolve(a)) == nil }
	return slices.ContainsFunc(i.state.Replicas, stranger) && !keepOrigin(i.Errant, i).Empty()
}

// lostConnectionAfter is how long a replica may wait for a source that does not list it.
const lostConnectionAfter = 5 * time.Second

// HasLostConnection says that a replica still waits on a connection that its source has closed. The
// replica notices this only after replica_net_timeout, which is 60 s by default. Silence alone
// proves nothing, because the source may be sending a large event. The source's list alone proves
// nothing either: it omits replicas without report_host, and is empty if a privilege is missing.
func (c *Cluster) HasLostConnection(i *Server) bool {
	x, source := i.Channel(), c.Server(c.SourceOf(i.Addr))
	seemsConnected := i.Fresh() && x != nil && x.IO == topology.ThreadYes
	if !seemsConnected || x.raw.PartialTransaction {
		return false
	}
	isSilent := x.Silence != nil && x.SilenceLimit != 0 && x.Silence.D() >= max(x.SilenceLimit, lostConnectionAfter)
	wouldBeListed := source.Fresh() && i.state.ReportedAs != ""
	if !isSilent || !wouldBeListed {
		return false
	}
	return !slices.ContainsFunc(source.state.Replicas, func(a topology.Addr) bool {
		listed := c.Server(c.Resolve(a))
		return a == i.state.ReportedAs || listed == nil || listed == i // an unknown name may be its own
	})
}

// The findings that report a replica which is not connected to its source.
const (
	CodeCannotConnectToPrimary model.Code = "FirstTierReplicaFailingToConnectToMaster"
	CodeCannotConnectToSource  model.Code = "ReplicaFailingToConnect"
	CodeGroupReplicaStopped    model.Code = "GroupReplicaStopped"
	CodeUpstreamStopped        model.Code = "UpstreamStopped"
)

// connectTime is how long a replica gets to connect to its source without help.
const connectTime = 3 * time.Second

// KeepsConnecting says that a receiver has had time to connect, and that a new attempt could
// succeed. An attempt at a former address of the source lasts for replica_net_timeout.
func (c *Cluster) KeepsConnecting(i *Server, x *Channel) bool {
	if x == nil || x.IO != topology.ThreadConnecting || x.IOErrno == topology.AccessDenied {
		return false
	}
	codes := []model.Code{CodeCannotConnectToPrimary, CodeCannotConnectToSource, CodeGroupReplicaStopped,
		CodeUpstreamStopped}
	return i.Fresh() && slices.ContainsFunc(c.ActiveFindings, func(f model.ActiveFinding) bool {
		return f.Instance == i.Addr && slices.Contains(codes, f.Code) && i.ReadAt.Sub(f.Since) >= connectTime
	})
}

// CannotApply says that an error keeps a replica from applying its relay log. A stop within an
// incomplete transaction is no such error, nor is one of a strict mode that is off now.
func (s *Server) CannotApply() bool {
	x := s.Channel()
	hasApplierFailed := x != nil && x.SQL == topology.ThreadNo && x.SQLError != ""
	if !hasApplierFailed || s.HasAppliedAll() {
		return false
	}
	return !s.cluster.stoppedInTransaction(s) && !s.state.IsPastStrictError(x.raw)
}

// WithNewServer assesses the cluster as it is after the ledger has recorded an addition.
func (c *Cluster) WithNewServer(i topology.Instance, isCopied bool) *Cluster {
	return c.With(func(x *model.Case) {
		x.Snapshot.Instances = append(xslices.Filter(x.Snapshot.Instances, func(o topology.Instance) bool {
			return o.Addr != i.Addr
		}), i)
		if isCopied {
			x.Records = x.Records.With(i.Addr, func(r *model.Record) { r.Cloning = &model.Cloning{Since: i.ReadAt} })
		}
	})
}
