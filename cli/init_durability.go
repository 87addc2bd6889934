package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/failover/model/phrase"
)

const durabilityChoices = `What may a failover lose?
  semi_sync  Nothing that a client has seen committed. Each commit waits one round trip for a
             replica, and writes stop if no replica is left. A failover needs two working replicas.
  async      The newest commits. Commits wait for nothing, and one replica is enough.`

// askForDurability returns the flag, or else the answer. Only a person chooses async.
func (a *app) askForDurability(ctx context.Context, flag string, found *setup.Cluster) (string, error) {
	const preset = "semi_sync"
	switch tooFew := checkDurability(preset, found); {
	case flag != "":
		return flag, checkDurability(flag, found)
	case !a.interactive && tooFew != nil:
		a.warn("Remora will not manage the cluster yet: %v", tooFew)
		return preset, nil
	case !a.interactive:
		return preset, nil
	case tooFew != nil:
		_, _ = fmt.Fprintf(a.err, "%s\nWith %s, only async permits a failover.\n", durabilityChoices,
			phrase.Count(found.WorkingReplicas(), "working replica"))
	default:
		_, _ = fmt.Fprintf(a.err, "%s\nWith %s, we recommend %s.\n", durabilityChoices,
			phrase.Count(found.WorkingReplicas(), "working replica"), preset)
	}
	for {
		answer, err := a.askFor(ctx, "durability", "Durability", preset)
		if err != nil {
			return "", err
		}
		err = checkDurability(answer, found)
		if err == nil {
			return answer, nil
		}
		a.warn("%v", err)
	}
}

func checkDurability(mode string, found *setup.Cluster) error {
	switch {
	case mode != "semi_sync" && mode != "async":
		return fmt.Errorf("invalid durability %q: use semi_sync or async", mode)
	case mode == "semi_sync" && found.WorkingReplicas() < 2 && !found.UsesSemiSync:
		return errors.New("with fewer than two working replicas, semi_sync permits no failover; add a replica, or use async")
	}
	return nil
}
