package leader

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// overrides recognizes the repairs that undo what somebody else has done. It remembers the state
// of each server since Remora or a restart last had a reason to change it. Only the cycle uses it.
type overrides map[topology.Addr]knownState

// knownState is what the leader has seen during one run of a server, under one primary.
type knownState struct {
	boot    string
	primary topology.Addr

	source                               topology.Addr
	wasWritable, replicated, hadSemiSync bool
}

// note remembers the present state of all servers.
func (o overrides) note(c *assess.Cluster) {
	for _, s := range c.Servers {
		isChangedByRemora := c.Intent != nil || c.OperationOn(s.Addr) != nil || c.IsMoving(s.Addr) || s.Record.Cloning != nil
		if isChangedByRemora {
			delete(o, s.Addr)
			continue
		}
		if !s.Fresh() {
			continue
		}
		known := o[s.Addr]
		if known.boot != s.BootID() || known.primary != c.PrimaryAddr {
			known = knownState{boot: s.BootID(), primary: c.PrimaryAddr}
		}
		if s.Replicates() && c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
			known.source, known.replicated = c.SourceOf(s.Addr), true
		}
		known.wasWritable = known.wasWritable || s.IsOpen()
		known.hadSemiSync = (known.hadSemiSync || hasSemiSync(c, s)) && !s.IsDelayed() // Remora disables it there
		o[s.Addr] = known
	}
}

func hasSemiSync(c *assess.Cluster, s *assess.Server) bool {
	if s == c.Primary {
		return s.Commits.IsEnabled
	}
	return s.IsSemiSyncReplica()
}

// describe returns what a repair undoes, and which command has the intended effect. It is empty if
// the leader has not seen that somebody else made the change.
func (o overrides) describe(c *assess.Cluster, step model.Step) string {
	s, known, cluster := c.Server(step.Target), o[step.Target], c.Snapshot.Cluster
	if !s.Fresh() {
		return ""
	}
	switch step.Kind {
	case model.SetReadOnly:
		if repair.WasOpenedByHand(c, s) {
			return fmt.Sprintf("%s was writable, and Remora has set it read-only, because the primary is %s. To change "+
				"the primary, use `remora switchover`.", s.Addr, c.PrimaryAddr)
		}
	case model.SetWritable:
		if known.wasWritable {
			return fmt.Sprintf("Primary %s was set read-only, and Remora has made it writable again. To keep it read-only, "+
				"run `remora pause %s --reason maintenance` first.", s.Addr, cluster)
		}
	case model.StartReplica:
		if known.replicated && s.Channel().IsStoppedManually() && !s.IsInterrupted(s.Channel()) {
			return fmt.Sprintf("Replication was stopped on %s, and Remora has started it again. To keep it stopped, use "+
				"`remora replica stop`.", s.Addr)
		}
	case model.Repoint:
		if known.replicated && c.SourceOf(s.Addr) != known.source {
			return fmt.Sprintf("The source of %s was changed or removed, and Remora has pointed it to %s. To take it out "+
				"of replication, use `remora replica detach`.", s.Addr, step.Source)
		}
	case model.SetSemiSync:
		mayHaveDegraded := s == c.Primary && (c.Degrades() || c.Lowered() != nil)
		if known.hadSemiSync && !hasSemiSync(c, s) && !mayHaveDegraded {
			return fmt.Sprintf("Semi-sync was disabled on %s, and Remora has enabled it again, as the policy requires. To "+
				"keep it off, run `remora pause %s --reason maintenance` first.", s.Addr, cluster)
		}
	case model.Detach:
		if c.RingPartner() != nil && !c.HasSourceAgain() {
			return fmt.Sprintf("Primary %s replicated from its own replica, and Remora has removed that source. To keep a "+
				"ring, change repair.ring in the policy.", s.Addr)
		}
	default:
	}
	return ""
}
