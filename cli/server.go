package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func (a *app) serverCommand() *cobra.Command {
	list := &cobra.Command{
		Use: "list [NAME[=VALUE]]", Short: "List servers with their tags, promotion rules and downtimes; a tag filters them",
		Args: takes("[NAME[=VALUE]]"), RunE: a.online(a.listServers),
	}
	tag := &cobra.Command{
		Use: "tag CLUSTER HOST:PORT NAME[=VALUE]...", Short: "Add or change tags", Args: takesTags,
		Example: "  remora server tag main db3:3306 role=backup",
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r := api.PropertiesRequest{Tags: map[string]string{}}
			for _, text := range args[2:] {
				name, value, _ := strings.Cut(text, "=")
				if _, err := topology.ParseAddr(name); err == nil && strings.Contains(name, ":") {
					return fmt.Errorf("%s is an address, not the name of a tag; tag one server at a time", name)
				}
				r.Tags[name] = value
			}
			return a.setProperties(ctx, f, args, r, "is tagged with "+strings.Join(args[2:], ", "))
		}),
	}
	untag := &cobra.Command{
		Use: "untag CLUSTER HOST:PORT NAME...", Short: "Remove tags", Args: takesTags,
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			return a.setProperties(ctx, f, args, api.PropertiesRequest{Untag: args[2:]},
				"is no longer tagged with "+strings.Join(args[2:], ", "))
		}),
	}
	var period time.Duration
	promotion := &cobra.Command{
		Use: "promotion CLUSTER HOST:PORT RULE", Short: "Set a temporary promotion rule for a server",
		Args: takes("CLUSTER", "HOST:PORT", "RULE"),
		Long: `Sets a temporary promotion rule for a server: must, prefer, neutral, prefer_not or must_not.
Until the temporary rule expires, it overrides the policy, unless the policy sets must_not for
the server. To remove the temporary rule, use ` + "`--for 0s`" + `.`,
		Example: "  remora server promotion main db2:3306 prefer --for 2h",
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			result := fmt.Sprintf("has the promotion rule %s until %s", args[2],
				a.page().instant(time.Now().Add(period)))
			if period == 0 {
				result = "no longer has a temporary promotion rule"
			}
			return a.setProperties(ctx, f, args, api.PropertiesRequest{Promotion: policy.Promotion(args[2]),
				For: topology.Duration(period)}, result)
		}),
	}
	promotion.Flags().DurationVar(&period, "for", time.Hour, "how long the rule applies")
	return group("server", "List, add, drain, rejoin, tag or forget servers", list,
		list, a.rejoinCommand(), a.confirmDataCommand(), a.forgetCommand(), a.addServerCommand(), a.drainServerCommand(),
		a.undrainServerCommand(), tag, untag, promotion, a.trustedCommand(), a.distrustCommand())
}

// setProperties changes the tags or the promotion rule of a server. args begin with its cluster and
// its address.
func (a *app) setProperties(ctx context.Context, f *fleet, args []string, r api.PropertiesRequest, result string) error {
	cluster := args[0]
	found, err := locate(ctx, f, args[1])
	if err != nil {
		return err
	}
	if actual := found[0].cluster.Name; actual != cluster {
		return fmt.Errorf("%s is in cluster %s, not in %s", found[0].Addr, actual, cluster)
	}
	for _, tag := range r.Untag {
		if _, ok := found[0].Tags[tag]; !ok {
			return fmt.Errorf("%s has no tag %q; `remora server list` shows its tags", found[0].Addr, tag)
		}
	}
	r.Server, r.By = found[0].Addr, a.user()
	if err := api.SetProperties.Send(ctx, f.ask("change "+string(r.Server)), r, cluster); err != nil {
		return err
	}
	return a.done("%s: %s %s", cluster, r.Server, result)
}

// takesTags accepts a cluster, a server, and one tag or more.
func takesTags(c *cobra.Command, args []string) error {
	return takes("CLUSTER", "HOST:PORT", "NAME")(c, args[:min(len(args), 3)])
}

// clusterServer is a server with the name of its cluster.
type clusterServer struct {
	Cluster string `json:"cluster"`
	api.ServerStatus
	Downtime *model.Downtime `json:"downtime,omitempty"`
}

func (a *app) listServers(ctx context.Context, f *fleet, args []string) error {
	s, err := leaderStatus(ctx, f)
	if err != nil {
		return err
	}
	list := []clusterServer{}
	for _, c := range s.Clusters {
		for _, i := range c.Servers {
			if len(args) == 0 || policy.HasTag(i.Tags, args[0]) {
				list = append(list, clusterServer{c.Name, i, downtimeOf(&c, i.Addr)})
			}
		}
	}
	return a.give(list, func(p *page) {
		if len(list) == 0 {
			p.say(0, plain, "No server matches.")
		}
		t := &table{head: []string{"CLUSTER", "SERVER", "ALIAS", "DATA CENTER", "REGION", "PROMOTION", "TAGS", "DOWNTIME"}}
		for _, i := range list {
			t.add(i.Cluster, i.Addr, i.Alias, i.DataCenter, i.Region, string(cmp.Or(i.Promotion, policy.Neutral))+
				phrase.When(!i.PromotionUntil.IsZero(), " until %s", p.clock(i.PromotionUntil, s.TakenAt)),
				xslices.Join(slices.Sorted(maps.Keys(i.Tags)), ", ", func(name string) string {
					return strings.TrimSuffix(name+"="+i.Tags[name], "=")
				}), describeDowntime(p, i.Downtime, s.TakenAt))
		}
		p.table(0, t)
	})
}

func (a *app) forgetCommand() *cobra.Command {
	return &cobra.Command{
		Use: "forget CLUSTER HOST:PORT", Short: "Forget a server that no longer exists",
		Long: `Removes a server from Remora's list of servers. The server itself is not changed.
If it still replicates and discovery.allow lists it, it becomes a member again.
If it is one of the cluster's seeds, also remove it there with ` + "`remora config apply`" + `.
To exclude it permanently, add a rule with ` + "`ignore: true`" + ` to policy.servers.`, Args: takes("CLUSTER", "HOST:PORT"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			server, err := topology.ParseAddr(args[1])
			if err != nil {
				return err
			}
			f.timeout = max(f.timeout, slowRequest) // the leader first ends the reads on the server
			if err := api.ForgetServer.Send(ctx, f.ask(fmt.Sprintf("removing %s from %s", server, args[0])), args[0],
				string(server)); err != nil {
				return err
			}
			return a.done("%s: removed %s", args[0], server)
		}),
	}
}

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
			if err := api.ConfirmData.Send(ctx, f.ask(fmt.Sprintf("confirming the data on %s", server)), r, args[0]); err != nil {
				return err
			}
			return a.done("%s: confirmed the data on %s", args[0], server)
		}),
	}
}
