package cli

import (
	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover/model"
)

func (a *app) addServerCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "add CLUSTER HOST:PORT", Short: "Turn a new server into a replica that serves reads",
		Long: `Copies the data of a healthy server to an empty one, starts replication, and returns when the
new replica serves reads. MySQL uses CLONE, and MariaDB needs clone.command in the policy.
A server that was restored from a backup of the cluster is attached without a copy. A replica
that the status reports as outside of the cluster becomes a member with its data and its source.

An empty server does not have Remora's account yet. Name an account with all privileges with
--user. Its password comes from --password-file or from $REMORA_SERVER_PASSWORD. Remora uses it
for this request only.

For a member with a renewed certificate, the command only accepts the new key.`,
		Example: "  remora server add main db4:3306 --user root --password-file /run/secrets/db4",
		Args:    takes("CLUSTER", "HOST:PORT"),
	}, model.AddServer, &o)
	o.trust.addTo(c)
	f := c.Flags()
	f.StringVar(&o.from, "from", "", "copy the server at `HOST:PORT` (default: a replica, or else the primary)")
	f.StringVar(&o.user, "user", "", "log in to the empty server as `NAME`")
	f.StringVar(&o.passwordFile, "password-file", "", "read the password of --user from `FILE`")
	f.BoolVar(&o.Clone, "clone", false, "copy even if the server has data, which deletes them")
	f.BoolVar(&o.yes, "yes", false, "with --clone: do not ask for confirmation")
	return c
}
