package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
)

func (a *app) topologyCommand() *cobra.Command {
	var watching bool
	c := &cobra.Command{
		Use: "topology [CLUSTER]", Short: "Show a cluster's replication tree", Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cluster, err := clusterOf(ctx, f, args)
			if err != nil {
				return err
			}
			get := func(ctx context.Context) (api.TopologyReply, error) {
				return api.GetTopology.Send(ctx, f.ask("topology of "+cluster), cluster)
			}
			if watching {
				return watch(ctx, a, get, func(p *page, t api.TopologyReply) { viewTopology(p, &t) })
			}
			t, err := get(ctx)
			if err != nil {
				return err
			}
			return a.give(t, func(p *page) { viewTopology(p, &t) })
		}),
	}
	c.Flags().BoolVar(&watching, "watch", false, "update every second until Ctrl-C")
	a.orWithoutLeader(c, a.directTopology)
	return c
}
