package model

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// SemiSyncPlan contains the semi-sync settings for a server.
type SemiSyncPlan struct {
	// Source enables semi-sync for the role of a source.
	Source bool `json:"source"`
	// Replica enables semi-sync for the role of a replica.
	Replica bool `json:"replica"`
	// WaitCount is the number of acknowledgements for a commit. Zero leaves it unchanged.
	WaitCount int `json:"wait_count,omitempty"`
	// Timeout of a source; 0 leaves it unchanged. With a timeout, commits also wait before other
	// sessions see them, and while too few replicas are attached. Otherwise it would be useless.
	Timeout policy.Duration `json:"timeout,omitempty"`
}

// String returns a short text: "replica", "wait for 2", "off".
func (p *SemiSyncPlan) String() string {
	switch {
	case p == nil:
		return "as it is"
	case p.Source:
		return fmt.Sprintf("wait for %d", p.WaitCount)
	case p.Replica:
		return "replica"
	default:
		return "off"
	}
}

// AfterSync is the wait point with which other sessions do not see a commit before it is
// acknowledged.
const AfterSync = "AFTER_SYNC"

// Unmet describes which settings differ from the plan; nil if none do or without a plan. MariaDB
// has no wait count.
func (p *SemiSyncPlan) Unmet(st *topology.State) *reason.Reason {
	if p == nil || st == nil {
		return nil
	}
	have, words := st.SemiSync, []string(nil)
	add := func(format string, args ...any) { words = append(words, fmt.Sprintf(format, args...)) }
	if have.SourceEnabled != p.Source {
		add("source-side semi-sync is %s", onOff(have.SourceEnabled))
	}
	if have.ReplicaEnabled != p.Replica {
		add("replica-side semi-sync is %s", onOff(have.ReplicaEnabled))
	}
	if p.IsOff() && !have.ReplicaEnabled && st.UsesSemiSync() {
		add("it acknowledges until its IO thread restarts")
	}
	if !p.Source {
		return reason.Join(words, ", ")
	}
	if p.WaitCount > 0 && st.Flavor != "mariadb" && have.WaitCount != p.WaitCount {
		add("the semi-sync wait count is %d instead of %d", have.WaitCount, p.WaitCount)
	}
	if p.Timeout == 0 {
		return reason.Join(words, ", ")
	}
	endless := p.Timeout == topology.Forever && have.Timeout.Endless()
	if have.Timeout != p.Timeout && !endless {
		add("the semi-sync timeout is %s instead of %s", policy.AckTimeout(have.Timeout), policy.AckTimeout(p.Timeout))
	}
	if have.WaitPoint != AfterSync {
		add("the semi-sync wait point is %s instead of %s", orWord(have.WaitPoint, "unknown"), AfterSync)
	}
	if !have.WaitsWithoutReplicas {
		add("commits do not wait for acknowledgements when too few replicas are connected")
	}
	return reason.Join(words, ", ")
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

func orWord(text, otherwise string) string {
	return cmp.Or(text, otherwise)
}

// Acknowledgements returns for how many replicas a commit waits.
func (p *SemiSyncPlan) Acknowledgements() int {
	if !p.Source {
		return 0
	}
	return max(1, p.WaitCount)
}

// IsOff reports whether the plan disables semi-sync for both roles.
func (p *SemiSyncPlan) IsOff() bool { return !p.Source && !p.Replica }
