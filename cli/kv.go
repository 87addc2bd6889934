package cli

import (
	"context"
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

func (a *app) kvCommand() *cobra.Command {
	show := &cobra.Command{
		Use: "show [CLUSTER]", Short: "Check whether the addresses in Consul or ZooKeeper are up to date",
		Long: "Reads the published server addresses from every configured key-value store, and lists the keys\n" +
			"that are out of date. If you omit CLUSTER, the command checks all clusters. The exit code is 2\n" +
			"if a key is out of date, or if Consul or ZooKeeper is not responding.",
		Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error { return a.kv(ctx, f, args, false) }),
	}
	submit := &cobra.Command{
		Use: "submit [CLUSTER]", Short: "Write the current addresses to Consul or ZooKeeper",
		Long: `Writes the server addresses to every configured key-value store. If you omit CLUSTER, the
command writes the addresses of all clusters. The leader normally does this automatically, so you
need this command only after repairing Consul or ZooKeeper. Remora never overwrites newer data.`,
		Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error { return a.kv(ctx, f, args, true) }),
	}
	return group("kv", "Show, update or render the server addresses in Consul or ZooKeeper", show,
		show, submit, a.renderCommand())
}

// kv shows the routes in all stores. If submit is true, the leader first writes them again.
func (a *app) kv(ctx context.Context, f *fleet, args []string, submit bool) error {
	clusters := args
	if len(clusters) == 0 {
		s, err := api.GetStatus.Send(ctx, f.ask("status"))
		if err != nil {
			return err
		}
		// Nothing is published for a cluster in observe mode. That is an error only if all are.
		managed := s
		managed.Clusters = xslices.Filter(s.Clusters, func(c api.ClusterStatus) bool { return !c.Observed })
		clusters = clusterNames(&managed)
		if len(clusters) == 0 {
			clusters = clusterNames(&s)
		}
	}
	list := []api.KVReply{}
	for _, cluster := range clusters {
		r, err := f.ask("published addresses of "+cluster).KV(ctx, cluster, submit)
		if err != nil {
			return err
		}
		list = append(list, r)
	}
	return errors.Join(a.give(list, func(p *page) { viewKV(p, list) }), kvCode(list))
}

// kvCode returns exitUnhealthy if a store differs or does not answer.
func kvCode(list []api.KVReply) error {
	for _, r := range list {
		for _, s := range r.Stores {
			if s.Error != "" || len(s.Changes) > 0 {
				return exit(exitUnhealthy)
			}
		}
	}
	return nil
}

func viewKV(p *page, list []api.KVReply) {
	t := &table{head: []string{"CLUSTER", "STORE", "EPOCH", "MODE", "WRITER", "READERS", "STATE"}}
	for _, r := range list {
		for _, s := range r.Stores {
			state, epoch, mode, writer, readers := cell{"OK", good}, phrase.When(s.Epoch > 0, "%d", s.Epoch), "", "", ""
			if d := s.Document; d != nil {
				mode, readers = string(d.Mode), strconv.Itoa(len(d.Readers))
				if d.Writer != nil {
					writer = string(d.Writer.Address)
				}
			}
			switch {
			case s.Error != "":
				state = cell{"error", bad}
			case len(s.Changes) > 0:
				state = cell{"differs in " + phrase.Count(len(s.Changes), "key"), warn}
			}
			t.add(r.Cluster, s.Store, epoch, mode, writer, readers, state)
		}
	}
	p.table(0, t)
	for _, r := range list {
		for _, s := range r.Stores {
			if s.Error != "" {
				p.say(0, bad, "%s: %s", s.Store, s.Error)
			}
			for _, c := range s.Changes {
				p.say(0, warn, "%s: %s", s.Store, c)
			}
		}
	}
}
