package cli

import (
	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover/model"
)

func (a *app) rollingRestartCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "rolling-restart CLUSTER", Short: "Restart or upgrade all servers of a cluster, one at a time",
		Long: `Drains one server, runs a command that restarts it, and returns it to service. It begins with
the replicas, then switches over once, and ends with the old primary. It stops at the first
failure, and a failover pauses it.

--command names an entry of ` + "`commands`" + ` in the configuration file. The leader runs it for each
server, with the placeholders {server}, {serverHost} and {serverPort}.`,
		Example: `  remora cluster rolling-restart main --command patch --dry-run
  remora cluster rolling-restart main --command upgrade --upgrade-to 8.4 --pause-before-switchover
  remora cluster rolling-restart main --command patch --at 03:00`, Args: takes("CLUSTER"),
	}, model.RollingRestart, &o)
	f := c.Flags()
	f.StringVar(&o.Command, "command", "", "`NAME` of the command that restarts one server (required)")
	f.StringVar(&o.Series, "upgrade-to", "", "release `SERIES` that the command installs, such as 8.4 or 11.8; "+
		"Remora first checks what would break")
	f.BoolVar(&o.Force, "force", false, "upgrade in spite of obstacles that the command removes")
	f.BoolVar(&o.PauseBeforeSwitchover, "pause-before-switchover", false, "wait for a confirmation before the switchover")
	f.StringVar(&o.at, "at", "", atHelp)
	return c
}
