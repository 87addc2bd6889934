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

func (a *app) recoveryCommand() *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List current and past failovers and switchovers",
		Long: `Lists failovers and switchovers, newest first. It also lists primary outages that ended without
a failover.`, Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			list, err := f.ask("recoveries").Recoveries(ctx)
			if err != nil {
				return err
			}
			return a.give(append([]model.Recovery{}, list...), func(p *page) { viewRecoveries(p, list) })
		}),
	}
	return group("recovery", "List, show, cancel or acknowledge failovers and switchovers", list,
		list, a.showRecoveryCommand(), a.cancelCommand(), a.ackCommand())
}

func (a *app) showRecoveryCommand() *cobra.Command {
	var (
		verbose bool
		format  string
	)
	c := &cobra.Command{
		Use: "show ID", Short: "Show a failover or a switchover",
		Long: `Shows the cause of a recovery, the length of the outage, any lost transactions and the next
steps. Give its ID, such as main-16, or a prefix of the ID.`,
		Example: `  remora recovery show main-16 --report > incident.md
  remora recovery show main-16 --report html > incident.html`,
		Args: func(c *cobra.Command, args []string) error {
			if format != "" {
				return takes("ID", "[markdown|html]")(c, args)
			}
			return takes("ID")(c, args)
		},
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r, err := findRecovery(ctx, f, args[0])
			if err != nil {
				return err
			}
			if format != "" {
				return a.reportRecovery(ctx, f, r.Intent.ID, append(args[1:], format)[0])
			}
			var cluster *api.ClusterStatus
			if s, err := clusterStatus(ctx, f, r.Intent.Cluster); err == nil {
				cluster = &s.Clusters[0]
			}
			sum := summarize(&r, cluster)
			return a.give(recoveryOutput{r, sum}, func(p *page) { viewRecovery(p, &r, sum, verbose) })
		}),
	}
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "show the recovery's evidence and steps")
	c.Flags().StringVar(&format, "report", "", "print an incident report in markdown or html")
	c.Flags().Lookup("report").NoOptDefVal = "markdown"
	return c
}

// reportRecovery prints the report about a recovery.
func (a *app) reportRecovery(ctx context.Context, f *fleet, id, format string) error {
	text, err := f.ask("report "+id).Report(ctx, id, format)
	if err != nil {
		return err
	}
	_, err = a.out.Write(text)
	return err
}

// recoveryOutput is the JSON output for a recovery.
type recoveryOutput struct {
	model.Recovery
	Summary recoverySummary `json:"summary"`
}

// findRecovery returns the recovery with an ID. It accepts the ID of the recovery, the start of
// this ID if it is unique, or the ID of the request.
func findRecovery(ctx context.Context, f *fleet, id string) (model.Recovery, error) {
	list, err := f.ask("recoveries").Recoveries(ctx)
	if err != nil {
		return model.Recovery{}, err
	}
	var found []model.Recovery
	for _, r := range list {
		if r.Intent.Is(id) {
			return r, nil
		}
		if strings.HasPrefix(strings.ToLower(r.Intent.ID), strings.ToLower(id)) {
			found = append(found, r)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return model.Recovery{}, fmt.Errorf("recovery %q does not exist\nrun `remora recovery list` for a list", id)
	}
	ids := xslices.Map(found[:min(len(found), 10)], func(r model.Recovery) string { return r.Intent.ID })
	slices.Sort(ids)
	return model.Recovery{}, errors.New("several recovery IDs start with " + id + ": " + strings.Join(ids, ", "))
}

func (a *app) ackCommand() *cobra.Command {
	var comment string
	c := &cobra.Command{
		Use: "ack CLUSTER [ID]", Short: "Acknowledge past failovers to allow automatic failover again",
		Long: `Within the period of policy.anti_flap (default: 10m), Remora starts no second failover that could
lose transactions, and no fourth failover. Acknowledging the failover lifts this block and clears any
related warning about lost transactions. Specify an ID to acknowledge a single failover,
or omit it to acknowledge all of the cluster's past failovers.

Warning: if the current primary is dead, this command can trigger a failover immediately.`,
		Args: takes("CLUSTER", "[ID]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r, which := api.AcknowledgeRequest{By: a.user(), Comment: comment}, "all recoveries"
			if len(args) == 2 {
				rec, err := findRecovery(ctx, f, args[1])
				if err != nil {
					return err
				}
				r.Recovery, which = rec.Intent.ID, "recovery "+rec.Intent.ID
			}
			if err := api.Acknowledge.Send(ctx, f.ask("acknowledging "+which+" of "+args[0]), r, args[0]); err != nil {
				return err
			}
			return a.done("%s: %s acknowledged by %s", args[0], which, r.By)
		}),
	}
	c.Flags().StringVar(&comment, "comment", "", "comment to save in the history, such as the root cause")
	return c
}
