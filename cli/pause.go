package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (a *app) pauseCommand() *cobra.Command {
	var all bool
	var period time.Duration
	r := api.PauseRequest{}
	c := &cobra.Command{
		Use: "pause [CLUSTER]", Short: "Pause automatic failovers, rejoins and repairs",
		Long: `While a cluster is paused, Remora does not start automatic failovers, rejoins or repairs, but
it records what it would have done. Routing, fencing, switchovers and forced failovers still
work. A recovery that has already started runs to completion.`,
		Example: `  remora pause main --for 2h --reason 'network maintenance'
  remora pause --all --reason 'storage maintenance'`, Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			if r.Reason == "" {
				return errors.New("--reason is required; `remora status` shows the reason to other operators")
			}
			cluster, err := pausable(ctx, f, args, all)
			if err != nil {
				return err
			}
			r.For, r.By = topology.Duration(period), a.user()
			reply, err := f.ask("pausing "+phrase.ClusterOrAll(cluster)).Pause(ctx, cluster, r)
			if err != nil {
				return err
			}
			return a.give(reply, func(p *page) { viewPaused(p, cluster, period, &reply) })
		}),
	}
	c.Flags().BoolVar(&all, "all", false, "pause all clusters, including any that are added later")
	c.Flags().DurationVar(&period, "for", 0, "how long to pause; with 0, the pause lasts until you run 'remora resume'")
	c.Flags().StringVar(&r.Reason, "reason", "", "reason for the pause, shown by 'remora status'")
	return c
}

func viewPaused(p *page, cluster string, period time.Duration, reply *api.PauseReply) {
	until := "until you run `remora resume " + cmp.Or(cluster, "--all") + "`"
	if now := time.Now(); period > 0 {
		until = "until " + p.moment(now.Add(period), now)
	}
	p.say(0, plain, "Paused %s %s. Remora will not start automatic failovers, rejoins or repairs.",
		phrase.ClusterOrAll(cluster), until)
	if reply.Replaced != nil {
		p.say(0, warn, "This pause replaces an earlier one (%s).", reply.Replaced)
	}
	if len(reply.Running) > 0 {
		p.say(0, warn, "These recoveries have already started and will run to completion: "+
			"%s.", strings.Join(reply.Running, ", "))
	}
}

func (a *app) resumeCommand() *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "resume [CLUSTER]", Short: "End a pause",
		Long: `Ends the pause for one cluster. With --all, it ends the pause that was started with
` + "`remora pause --all`" + `; clusters that were paused individually stay paused.

Warning: if a primary is dead, this command can trigger a failover immediately.`, Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cluster, err := pausable(ctx, f, args, all)
			if err != nil {
				return err
			}
			err = f.ask("resuming "+phrase.ClusterOrAll(cluster)).Resume(ctx, cluster, api.ResumeRequest{By: a.user()})
			if err != nil {
				return err
			}
			if cluster != "" {
				s, err := api.GetCluster.Send(ctx, f.ask("reading its status"), cluster)
				if err == nil && s.Paused != nil {
					return a.done("Cluster %s is still paused. Its own pause has ended, but all clusters are %s. To end that "+
						"pause, run: %s", cluster, s.Paused, s.Paused.Resume(cluster))
				}
			}
			if still := pausedClusters(ctx, f, all); len(still) > 0 {
				return a.done("Resumed all clusters except those that are paused individually: %s. To end such a pause, "+
					"run: remora resume %s", strings.Join(still, ", "), still[0])
			}
			return a.done("Resumed %s", phrase.ClusterOrAll(cluster))
		}),
	}
	c.Flags().BoolVar(&all, "all", false, "end the pause that was started with 'remora pause --all'")
	return c
}

// pausedClusters names the clusters that are still paused after the end of a pause of all clusters.
func pausedClusters(ctx context.Context, f *fleet, all bool) (names []string) {
	if !all {
		return nil
	}
	s, _ := statusOf(ctx, f) // the pause has ended, even if the status cannot be read
	for i := range s.Clusters {
		if s.Clusters[i].Paused != nil {
			names = append(names, s.Clusters[i].Name)
		}
	}
	return names
}

// pausable returns the cluster to pause or to resume; empty: all clusters. Without arguments it is
// the only cluster of the fleet.
func pausable(ctx context.Context, f *fleet, args []string, all bool) (string, error) {
	if all && len(args) > 0 {
		return "", fmt.Errorf("use either %s or --all", args[0])
	} else if all {
		return "", nil
	}
	return clusterOf(ctx, f, args)
}
