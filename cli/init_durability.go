package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
)

const (
	durabilityChoices = `What may a failover lose?
  semi_sync  Nothing that a client has seen committed. Each commit waits one round trip for a replica.
  async      The newest commits. Commits wait for nothing.`

	blockedChoices = `The cluster has two servers. What should happen while only one of them runs?
  degrade  It works alone, and Remora replaces a dead primary without a loss. The price: commits of
           a lone primary exist only once, and are lost if its disk is destroyed.
  wait     Writes stop until the other server returns. A failover and a drain need a person.`

	blockedUsage = "`MODE` while no replica is left, degrade lets the primary commit alone, and wait stops writes " +
		"(default: wait; with two servers, ask)"
)

// askForDurability returns the flag, or else the answer. Only a person chooses async.
func (a *app) askForDurability(ctx context.Context, flag string, found *setup.Cluster) (string, error) {
	const preset = string(policy.SemiSync)
	switch {
	case flag != "":
		return flag, checkDurability(flag)
	case !a.interactive:
		return preset, nil
	}
	_, _ = fmt.Fprintf(a.err, "%s\nWith %s, we recommend %s.\n", durabilityChoices,
		phrase.Count(found.WorkingReplicas(), "working replica"), preset)
	return a.askUntilValid(ctx, "durability", "Durability", preset, checkDurability)
}

func checkDurability(mode string) error {
	if mode != string(policy.SemiSync) && mode != string(policy.Async) {
		return fmt.Errorf("invalid durability %q: use semi_sync or async", mode)
	}
	return nil
}

// askForBlocked returns the flag, or else the answer for two servers under semi-sync. Otherwise it
// returns nothing. Both answers have a price, so a script must choose.
func (a *app) askForBlocked(ctx context.Context, flag string, isOpenQuestion bool) (string, error) {
	switch {
	case flag != "":
		return flag, checkBlocked(flag)
	case !isOpenQuestion:
		return "", nil
	case !a.interactive:
		return "", errors.New("--blocked is missing; nothing was changed\n" + blockedChoices +
			"\nWe recommend --blocked degrade")
	}
	_, _ = fmt.Fprintf(a.err, "%s\nWe recommend degrade.\n", blockedChoices)
	return a.askUntilValid(ctx, "blocked", "Without a replica", string(policy.BlockedDegrade), checkBlocked)
}

func checkBlocked(mode string) error {
	if mode != string(policy.BlockedDegrade) && mode != string(policy.BlockedWait) {
		return fmt.Errorf("invalid value %q for --blocked: use degrade or wait", mode)
	}
	return nil
}

func (a *app) askUntilValid(ctx context.Context, flag, question, preset string, check func(string) error) (string, error) {
	for {
		answer, err := a.askFor(ctx, flag, question, preset)
		if err != nil {
			return "", err
		}
		err = check(answer)
		if err == nil {
			return answer, nil
		}
		a.warn("%v", err)
	}
}

// chooseDurability asks both questions for `remora init`.
func (a *app) chooseDurability(ctx context.Context, o *initOptions, found *setup.Cluster) (err error) {
	found.ChosenDurability, err = a.askForDurability(ctx, o.durability, found)
	if err != nil {
		return err
	}
	waits := found.ChosenDurability == string(policy.SemiSync)
	if waits && found.WorkingReplicas() == 0 {
		a.warn("Remora will not manage the cluster yet: it has no working replica")
	}
	found.ChosenBlocked, err = a.askForBlocked(ctx, o.blocked, waits && found.WorkingReplicas() == 1 && !found.UsesSemiSync)
	return err
}
