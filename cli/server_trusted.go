package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (a *app) trustedCommand() *cobra.Command {
	return &cobra.Command{
		Use: "trusted", Short: "List the servers and keys that commands have trusted", Args: takes(),
		Long: "Lists what `remora server add` and `remora cluster add` have trusted. The configuration files can\n" +
			"allow more, with discovery.allow and mysql.public_keys.",
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			servers, err := api.ListTrusted.Send(ctx, f.ask("list the trusted servers"))
			if err != nil {
				return err
			}
			return a.give(servers, func(p *page) { viewTrusted(p, servers) })
		}),
	}
}

func (a *app) distrustCommand() *cobra.Command {
	var r api.DistrustRequest
	remove := &cobra.Command{
		Use: "distrust HOST:PORT", Short: "Remove a trusted server, or one of its keys", Args: takes("HOST:PORT"),
		Long: "Undoes the trust of `remora server add` or `remora cluster add`. Remora may then be unable to log\n" +
			"in to that server. `remora server forget` and `remora cluster remove` do this by themselves.",
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) (err error) {
			r.By = a.user()
			r.Server, err = topology.ParseAddr(args[0])
			if err == nil {
				err = api.DistrustServer.Send(ctx, f.askOnce("end the trust", "check `remora server trusted`"), r)
			}
			if err != nil {
				return err
			}
			return a.done("Removed %s%s from the trusted servers.", phrase.When(r.Fingerprint != "", "that key of "), r.Server)
		}),
	}
	remove.Flags().StringVar(&r.Fingerprint, "fingerprint", "", "remove only the key with the SHA-256 sum `HEX`")
	return remove
}

func viewTrusted(p *page, servers []policy.TrustedServer) {
	if len(servers) == 0 {
		p.say(0, plain, "No command has trusted a server.")
	}
	for _, s := range servers {
		p.row(0, cell{string(s.Server), bold}, phrase.When(len(s.Keys) == 0, "(only the address)"))
		for _, k := range s.Keys {
			p.row(2, k.Fingerprint)
		}
	}
}
