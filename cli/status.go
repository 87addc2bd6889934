package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/xslices"
)

func (a *app) statusCommand() *cobra.Command {
	var watching bool
	var d detail
	c := &cobra.Command{
		Use: "status [CLUSTER]", Short: "Show whether clients can write, and what to do if they cannot",
		Long: `Shows for each cluster whether clients can write, the most urgent problem, what Remora is doing, and
the next step. With --verbose, it also shows the sidecars, all failover blockers, and each finding
with its evidence and its actions.

The exit code is 2 if some clients cannot write, if Remora cannot determine whether they can
write, if a failover is needed, or if two servers or sites accept writes. It is 7 if clients
can write, but a failover would not work. An observed cluster that no proxy routes is no fault.
With --watch, the exit code is always 0.`, Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			get := func(ctx context.Context) (api.Status, error) { return clusterStatus(ctx, f, args...) }
			if watching {
				return watch(ctx, a, get, func(p *page, s api.Status) { viewStatus(p, &s, d) })
			}
			s, err := get(ctx)
			if err != nil {
				return err
			}
			return errors.Join(a.give(s, func(p *page) { viewStatus(p, &s, d) }), statusCode(&s))
		}),
	}
	c.Flags().BoolVar(&watching, "watch", false, "update every second until Ctrl-C")
	a.orWithoutLeader(c, a.directStatus)
	c.Flags().BoolVar(&d.watchers, "observers", false, "show which sidecars monitor each server")
	c.Flags().BoolVarP(&d.evidence, "verbose", "v", false, "show all findings with their consequences and evidence")
	return c
}

// statusCode returns the exit code of a status.
func statusCode(s *api.Status) error {
	if unhealthy(s) {
		return exit(exitUnhealthy)
	}
	return exitIf(slices.ContainsFunc(s.Clusters, func(c api.ClusterStatus) bool {
		return c.Readiness.Level == model.NotReady
	}), exitNotReady)
}

// clusterStatus returns the status of the fleet. If a cluster is named, it omits the others.
func clusterStatus(ctx context.Context, f *fleet, name ...string) (api.Status, error) {
	s, err := statusOf(ctx, f, name...)
	if err == nil && len(name) > 0 && len(s.Clusters) == 0 { // the error lists the other clusters
		s, err = statusOf(ctx, f)
	}
	if err != nil || len(name) == 0 {
		return s, err
	}
	cluster := name[0]
	i := slices.IndexFunc(s.Clusters, func(c api.ClusterStatus) bool { return c.Name == cluster })
	if len(s.Clusters) == 0 {
		return s, errNoClusters
	}
	if i < 0 {
		return s, fmt.Errorf("cluster %q does not exist; use one of these clusters: %s", cluster,
			strings.Join(clusterNames(&s), ", "))
	}
	s.Clusters = s.Clusters[i : i+1]
	s.Availability = s.Clusters[0].Availability
	return s, nil
}

var errNoClusters = errors.New("the fleet has no clusters; add them with `remora cluster add` or `remora config apply`")

func clusterNames(s *api.Status) []string {
	return xslices.Map(s.Clusters, func(c api.ClusterStatus) string { return c.Name })
}

// clusterOf returns the cluster in the arguments, or else the only cluster of the fleet.
func clusterOf(ctx context.Context, f *fleet, args []string) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	s, err := statusOf(ctx, f)
	if err != nil {
		return "", err
	}
	if len(s.Clusters) == 0 {
		return "", errNoClusters
	}
	if names := clusterNames(&s); len(names) != 1 {
		return "", fmt.Errorf("there are %d clusters; specify one of them: %s", len(names), strings.Join(names, ", "))
	}
	return s.Clusters[0].Name, nil
}
