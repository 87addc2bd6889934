package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/xslices"
)

// completionTime limits the requests of one completion, so that a shell never hangs.
const completionTime = 2 * time.Second

// shellSafe matches what a completion may offer. Servers choose their own names, and some shells
// evaluate the words.
var shellSafe = regexp.MustCompile(`^\w[\w.:-]*$`)

// addCompletion completes the arguments of all commands by their names in the usage line.
func (a *app) addCompletion(c *cobra.Command) {
	if names := argumentNames(c); len(names) > 0 {
		c.ValidArgsFunction = func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(args) >= len(names) {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.complete(c, names[len(args)], args, typed)
		}
	}
	for flag, name := range map[string]string{"to": "REPLICA", "from": "HOST:PORT", "below": "HOST:PORT",
		"primary": "HOST:PORT", "replicas-of": "HOST:PORT", "cluster": "CLUSTER", "like": "CLUSTER"} {
		if c.Flags().Lookup(flag) == nil {
			continue
		}
		_ = c.RegisterFlagCompletionFunc(flag, // the flag exists
			func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
				return a.complete(c, name, args, typed)
			})
	}
	for _, sub := range c.Commands() {
		a.addCompletion(sub)
	}
}

// argumentNames returns the names of the positional arguments, such as CLUSTER or ID|CLUSTER.
func argumentNames(c *cobra.Command) []string {
	positional, _, _ := strings.Cut(strings.ReplaceAll(c.Use, " | ", "|"), "--")
	return strings.Fields(strings.NewReplacer("[", "", "]", "", "...", "").Replace(positional))[1:]
}

func (a *app) complete(c *cobra.Command, name string, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if slices.Contains([]string{"FILE", "FILE|-", "DIRECTORY", "ORCHESTRATOR.CONF.JSON"}, name) {
		return nil, cobra.ShellCompDirectiveDefault
	}
	ctx, cancel := context.WithTimeout(c.Context(), completionTime)
	defer cancel()
	var words []string
	for kind := range strings.SplitSeq(name, "|") {
		words = append(words, a.valuesOf(ctx, c.Parent().Name(), kind, args)...)
	}
	words = xslices.Filter(words, func(w string) bool { return strings.HasPrefix(w, typed) && shellSafe.MatchString(w) })
	slices.Sort(words)
	return slices.Compact(words), cobra.ShellCompDirectiveNoFileComp
}

// valuesOf returns the values of one kind of argument. It returns none if no sidecar answers.
func (a *app) valuesOf(ctx context.Context, noun, kind string, args []string) []string {
	if kind == "CODE" {
		return xslices.Map(slices.Concat(findingEntries(), checkEntries(), refusalEntries()),
			func(e entry) string { return e.Code })
	}
	f, err := a.fleet()
	if err != nil {
		return nil
	}
	if kind == "ID" && noun == "recovery" {
		list, _ := f.ask("recoveries").Recoveries(ctx)
		return xslices.Map(list, func(r model.Recovery) string { return r.Intent.ID })
	}
	status, _ := statusOf(ctx, f)
	switch kind {
	case "CLUSTER":
		return xslices.Map(status.Clusters, func(c api.ClusterStatus) string { return c.Name })
	case "NODE":
		return xslices.Map(status.Nodes, func(n api.NodeStatus) string { return n.Name })
	case "HOST:PORT", "SERVER":
		return serverNames(status.Clusters, args)
	case "REPLICA":
		primaries := xslices.Map(status.Clusters, func(c api.ClusterStatus) string { return string(c.Primary) })
		return slices.DeleteFunc(serverNames(status.Clusters, args), func(name string) bool { return slices.Contains(primaries, name) })
	}
	return nil
}

// serverNames returns the servers of the cluster in the arguments, or else of all clusters.
func serverNames(clusters []api.ClusterStatus, args []string) (names []string) {
	if named := xslices.Filter(clusters, func(c api.ClusterStatus) bool { return slices.Contains(args, c.Name) }); len(named) > 0 {
		clusters = named
	}
	for _, c := range clusters {
		for _, s := range c.Servers {
			names = append(names, string(s.Addr))
		}
	}
	return names
}
