package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (a *app) confirmDataCommand() *cobra.Command {
	return &cobra.Command{
		Use: "confirm-data CLUSTER HOST:PORT", Short: "Confirm that the data of a doubted server are correct",
		Long: `Ends the doubt about a server that has continued after a data error, or whose source or position
somebody has changed. Compare its rows first, for example with pt-table-checksum. Remora then
promotes the server like any other. The server itself is not changed.

Remora refuses while a replica still lacks tables. Copy them, or add them to optional_tables in the
policy.`, Args: takes("CLUSTER", "HOST:PORT"),
		Example: "  remora server confirm-data main db2:3306",
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			server, err := topology.ParseAddr(args[1])
			if err != nil {
				return err
			}
			f.timeout = max(f.timeout, slowRequest) // the leader first compares the tables
			r := api.ConfirmDataRequest{Server: server, By: a.user()}
			if err := f.ask(fmt.Sprintf("confirming the data on %s", server)).ConfirmData(ctx, args[0], r); err != nil {
				return err
			}
			return a.done("%s: confirmed the data on %s", args[0], server)
		}),
	}
}
