package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover/model"
)

func (a *app) siteCommand() *cobra.Command {
	c := &cobra.Command{Use: "site", Short: "Pair two sites, and change which one accepts writes",
		Long: "A standby cluster follows the active site, and serves reads. `remora status` shows the role of\n" +
			"this site, and how far it is behind. See docs/optional/standby.md."}
	c.AddCommand(a.siteInviteCommand(), a.siteJoinCommand(), a.siteUnpairCommand(), a.siteSwitchCommand(),
		a.siteTakeoverCommand(), a.siteRejoinCommand(), a.siteRebuildCommand())
	return c
}

func (a *app) siteSwitchCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "switch CLUSTER", Short: "Move the writes to the other site without losing any",
		Long: `Run this at the active site. Remora checks both sites, holds writes, and seals this site. The
standby opens when it has all transactions, and this site then follows it.

If no fleet manages the upstream, run this at the standby. It opens when you have made the
upstream read-only.`,
		Example: "  remora site switch main --dry-run\n  remora site switch main --hold --switch-timeout 8s",
		Args:    takes("CLUSTER"),
	}, model.SiteSwitch, &o)
	c.Flags().BoolVar(&o.Holds, "hold", false, "without a fleet at the upstream: hold the writes of this site's proxies")
	c.Flags().DurationVar((*time.Duration)(&o.SwitchoverTimeout), "switch-timeout", 0,
		"give up if writes are held for longer (default: switchover.timeout)")
	return c
}

func (a *app) siteTakeoverCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "takeover CLUSTER", Short: "Make this site active, because the other one is lost",
		Long: `Run this at the site that must accept writes. It shows which writes may be lost, and asks for a
confirmation. It also opens a site that waits for an answer of the other one.

If the other site is only cut off, it accepts writes until it learns of the takeover. Then it saves
the transactions that this site lacks as SQL, reverts them, and becomes the standby.`,
		Args: takes("CLUSTER"),
	}, model.SiteTakeover, &o)
	c.Flags().BoolVar(&o.Force, "force", false,
		"take over although the other site accepts writes, or data are missing (needs the admin role)")
	c.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	return c
}

func (a *app) siteRejoinCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "rejoin CLUSTER", Short: "Revert the transactions of a standby that its upstream lacks",
		Long: `A standby can have transactions that its upstream has lost, or that somebody has written at the
standby. Remora saves them as SQL. This command reverts them on all servers of the standby, which
then follows the upstream again. It needs no copy, but cannot undo DDL.`,
		Args: takes("CLUSTER"),
	}, model.SiteRejoin, &o)
	c.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	return c
}

func (a *app) siteRebuildCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "rebuild CLUSTER", Short: "Replace the data of a standby with a copy of the active site",
		Long: `Run this at a standby that can no longer follow the active site. One of its servers gets a copy
from there, and becomes the top server. The others then get a copy of that one. Reads and forwarded
writes continue meanwhile. The copy uses MySQL's CLONE, or clone.command of the policy.`,
		Example: "  remora site rebuild main --dry-run\n  remora site rebuild main --from db3.east:3306",
		Args:    takes("CLUSTER"),
	}, model.SiteRebuild, &o)
	c.Flags().StringVar(&o.from, "from", "", "copy the server at `HOST:PORT` (default: the primary of the active site)")
	c.Flags().BoolVar(&o.AllowDataLoss, "allow-data-loss", false, "also delete data that Remora cannot save")
	c.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	return c
}

// plannedSiteSteps describes an operation of a site.
var plannedSiteSteps = map[model.OperationKind]string{
	model.SiteSwitch:   "wait until the active site is read-only and the standby has caught up, open the standby",
	model.SiteTakeover: "apply the relay log, stop following the upstream, accept writes",
	model.SiteRejoin:   "revert the saved transactions, follow the upstream",
}
