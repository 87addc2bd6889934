package ledger

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
)

// The legacy format is that of commit 51d0e16a. It also calls itself format 1, so only its content
// identifies it. The files legacy*.go are the only code that knows it:
//
//   - legacy_types.go translates its log entries and snapshots when they are decoded.
//   - legacy_apply.go applies its log entries by the rules under which they were committed.
//
// Files are never rewritten. The next snapshot has the current format.

// LegacyProgram names the release that wrote the legacy format.
const LegacyProgram = "51d0e16a"

// LegacyEntry is what a log entry of the legacy format says beyond its translation.
type LegacyEntry struct {
	// IsLegacy is true if no later release can have written the entry. Many entries are the same in
	// both formats.
	IsLegacy bool
	// IsForced is true if the entry makes the open recovery a forced one.
	IsForced bool
	// ListsGroup is true if its route lists members of Galera or Group Replication.
	ListsGroup bool
}

// policyProbe finds out which release has written the configuration of a cluster. Only the legacy
// format lacks the key throttle.
type policyProbe struct {
	Policy struct {
		Switchover *struct {
			Throttle *bool `json:"throttle"`
		} `json:"switchover"`
	} `json:"policy"`
}

type policyProbes map[string]policyProbe

func (clusters policyProbes) areLegacy() bool {
	for _, c := range clusters {
		if c.Policy.Switchover != nil && c.Policy.Switchover.Throttle == nil {
			return true
		}
	}
	return false
}

// configuresLegacy reports whether a log entry contains clusters in the legacy format.
func configuresLegacy(data []byte) bool {
	var entry struct {
		Found struct {
			Clusters policyProbes `json:"clusters"`
		} `json:"found"`
		Configure struct {
			Put policyProbes `json:"put"`
		} `json:"configure"`
	}
	return json.Unmarshal(data, &entry) == nil && (entry.Found.Clusters.areLegacy() || entry.Configure.Put.areLegacy())
}

// LegacyClusters returns the JSON of a configuration of clusters as the legacy format wrote it, for
// the comparison with a stored digest.
func LegacyClusters(current []byte) []byte {
	return bytes.ReplaceAll(current, []byte(`"throttle":false,`), nil)
}

// endsLegacy reports whether only a later release can have written a command. Format 1 does not
// mark its commands, but its recoveries and its configuration show it.
func (c Command) endsLegacy() bool {
	switch {
	case c.Legacy.IsLegacy:
		return false
	case c.Begin != nil:
		return c.Begin.Intent.Guarantee != model.Guarantee{}
	case c.Configure != nil && len(c.Configure.Put) > 0:
		return true
	}
	return IsMarked(c.ID) || c.UpdateRecords.hasExcluded()
}

func (u *UpdateRecords) hasExcluded() bool {
	return u != nil && slices.ContainsFunc(u.Records, func(r model.Record) bool { return r.Excluded.Count > 0 })
}

// endLegacy prepares a state for the commands of later releases.
func (s *State) endLegacy() {
	s.IsLegacy = false
	for name, c := range s.Clusters {
		// The legacy format did not record what the new primary had at its promotion, or whether the old
		// one was found fenced. So a crash must not count as a proof that allows an automatic revert.
		c.Records = c.Records.WithAll(func(r *model.Record) {
			if r.PrimaryChange != nil && r.PrimaryChange.AwaitsComparison {
				r.PrimaryChange = new(*r.PrimaryChange)
				r.PrimaryChange.HasSurvived = true
			}
		})
		c.IsLegacyGroup = false
		s.Clusters[name] = c
	}
}

// ErrUnfinished reports that data of the legacy format contain work that only their own release can
// finish.
var ErrUnfinished = errors.New("this version cannot continue the work of Remora " + LegacyProgram)

// CheckFinished returns an [ErrUnfinished] with a line for each step that an operator has to take
// with the old program, or nil if this release can continue the state.
func (s *State) CheckFinished() error {
	if !s.IsLegacy {
		return nil
	}
	var steps []string
	for _, name := range s.ClusterNames() {
		steps = append(steps, s.Clusters[name].unfinished()...)
	}
	if len(steps) == 0 {
		return nil
	}
	return fmt.Errorf("%w. Take these steps with that version:\n- %s", ErrUnfinished, strings.Join(steps, "\n- "))
}

func (c Cluster) unfinished() (steps []string) {
	if in := c.Intent; in != nil {
		steps = append(steps, fmt.Sprintf("%s %s is open: wait until it has ended, or run `remora recovery cancel %s`",
			in.Kind, in.ID, c.Name))
	}
	for _, op := range c.Operations {
		if op.IsOpen() {
			steps = append(steps, fmt.Sprintf("operation %s (%s) is %s: wait until it has ended, or run "+
				"`remora operation cancel %s`", op.ID, op.String(), op.State, op.ID))
		}
	}
	if c.IsLegacyGroup && !c.Observed {
		steps = append(steps, fmt.Sprintf("cluster %s uses Galera or Group Replication, which Remora no longer manages: "+
			"run `remora cluster release %[1]s` and `remora cluster remove %[1]s`", c.Name))
	}
	return steps
}
