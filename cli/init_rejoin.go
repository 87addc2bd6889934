package cli

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/failover/model/policy"
)

const rejoinChoices = `What should Remora do with a server that cannot replicate again, such as an old primary with
changes that Remora cannot revert?
  auto   Leave it to you. Until then, the cluster has one replica less.
  clone  Save its extra transactions, DELETE ALL ITS DATA, and copy another server with CLONE.
         The server restarts, so it needs a supervisor such as systemd. Remora refuses if only
         that server has a table, but does not notice other rows written without a binary log.`

// cloneHint is for a script that could have chosen a clone.
const cloneHint = "Optional: set `rejoin: clone` in the cluster's policy on all nodes (`remora init --rejoin clone` " +
	"writes that). Remora then deletes all data of a server that cannot replicate again, and copies another " +
	"server. Otherwise such a server waits for you."

// askForRejoin returns the flag, or else the answer. It returns "" if nobody has chosen, because a
// clone deletes data.
func (a *app) askForRejoin(ctx context.Context, flag string, found *setup.Cluster) (string, error) {
	switch {
	case flag != "":
		return flag, checkRejoin(flag, found)
	case !a.interactive || found.WhyNoClone() != "":
		return "", nil
	}
	_, _ = fmt.Fprintln(a.err, rejoinChoices)
	check := func(mode string) error { return checkRejoin(mode, found) }
	return a.askUntilValid(ctx, "rejoin", "Rejoin", string(policy.RejoinAuto), check)
}

func checkRejoin(mode string, found *setup.Cluster) error {
	switch why := found.WhyNoClone(); {
	case mode == string(policy.RejoinAuto):
		return nil
	case mode != string(policy.RejoinClone):
		return fmt.Errorf("invalid rejoin %q: use auto or clone", mode)
	case why != "":
		return fmt.Errorf("cannot use --rejoin clone: %s; set `rejoin: clone` together with clone.command in the "+
			"configuration file", why)
	}
	return nil
}
