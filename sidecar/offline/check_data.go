package offline

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// DataCheck is the answer to whether this program can start with the data_dir of a node. All fields
// are empty if it can.
type DataCheck struct {
	// Error is the reason why the sidecar must not be started or restarted, with the next step.
	Error string `json:"error,omitempty"`
	// Unchecked is the reason why the data were not read.
	Unchecked string `json:"unchecked,omitempty"`
	// Warning is what an operator must do before the start.
	Warning string `json:"warning,omitempty"`
}

// stopTogether is the step for the data of a release that cannot run beside this one.
func stopTogether(release string, isRunning bool) DataCheck {
	step := "the data are those of Remora " + release + ", which cannot run in one fleet with " +
		"this version. Stop the sidecars on all nodes before you start this version on any of them; see docs/start/upgrade.md"
	if isRunning {
		return DataCheck{Error: step}
	}
	return DataCheck{Warning: step}
}

// CheckData reads the data_dir of a node as a start would. It changes nothing, and also works while
// the sidecar runs.
func CheckData(cfg *config.Config) DataCheck {
	if cfg.DataDir == "" {
		return DataCheck{}
	}
	found, err := inspectData(cfg)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return DataCheck{Unchecked: fmt.Sprintf("this user cannot read %s; run the command with sudo", cfg.DataDir)}
	case errors.Is(err, consensus.ErrNotInspected):
		return DataCheck{Unchecked: err.Error()}
	case err != nil:
		return DataCheck{Error: err.Error()}
	case found.State.IsLegacy:
		return stopTogether(ledger.LegacyProgram, found.IsInUse)
	case found.IsFormat1:
		return stopTogether(ledger.Format1Program, found.IsInUse)
	}
	return DataCheck{}
}

func inspectData(cfg *config.Config) (found consensus.Inspection, err error) {
	found.State = ledger.NewState()
	if !cfg.IsAgent() {
		if found, err = consensus.Inspect(cfg.DataDir, cfg.Node); err != nil {
			return found, err
		}
	}
	if err := found.State.CheckFinished(); err != nil {
		return found, fmt.Errorf("%w\n%s", err, consensus.IfFinishedElsewhere)
	}
	_, err = proxy.OpenAcknowledged(cfg.DataDir)
	return found, err
}
