package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// located is a server with its cluster.
type located struct {
	cluster *api.ClusterStatus
	api.ServerStatus
}

// locate finds servers by their address or alias. All must be in one cluster.
func locate(ctx context.Context, f *fleet, names ...string) (list []located, _ error) {
	s, err := leaderStatus(ctx, f)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		found := serversNamed(&s, name)
		switch {
		case len(found) == 0:
			return nil, fmt.Errorf("server %q is not in any cluster\n"+
				"use an address shown by `remora status`", name)
		case len(found) > 1:
			return nil, fmt.Errorf("the alias %q is ambiguous: it matches both %s and %s; use the server's address "+
				"instead", name, found[0].Addr, found[1].Addr)
		case len(list) > 0 && list[0].cluster != found[0].cluster:
			return nil, exitWith(exitRefused, fmt.Errorf("%s is in cluster %s, but %s is in cluster %s; choose a source "+
				"in the same cluster as the replica", list[0].Addr,
				list[0].cluster.Name, found[0].Addr, found[0].cluster.Name))
		}
		list = append(list, found[0])
	}
	return list, nil
}

func serversNamed(s *api.Status, name string) (found []located) {
	addr, _ := topology.ParseAddr(name) // an alias need not be an address
	for n := range s.Clusters {
		for _, i := range s.Clusters[n].Servers {
			if i.Addr == addr { // a server chooses its alias, so an alias must not hide an address
				return []located{{&s.Clusters[n], i}}
			}
			if i.Alias == name && name != "" {
				found = append(found, located{&s.Clusters[n], i})
			}
		}
	}
	return found
}

// leaderStatus returns the status of the fleet. Only that of the leader lists all servers.
func leaderStatus(ctx context.Context, f *fleet) (api.Status, error) {
	for began := time.Now(); ; {
		s, err := statusOf(ctx, f)
		if err != nil || s.Leader == s.Node {
			return s, err
		}
		if !f.awaitElection(ctx, began) {
			return s, errors.New("no leader is responding; try again, or run `remora status`")
		}
	}
}

func (a *app) relocateCommand() *cobra.Command {
	var flags orderOptions
	var below, replicasOf string
	c := &cobra.Command{
		Use: "relocate [REPLICA] --below SOURCE", Short: "Point a replica to a different source",
		Long: `Points a replica, or all replicas of a server, to a different source in the same cluster.
The command requires GTID replication. It never changes the primary, and does not pause writes.

Remora refuses a move that would create a replication loop or leave too few replicas to
acknowledge commits. It also refuses if either server has errant transactions, or if the new source
runs an incompatible version or has purged binary logs that the replica needs. A refused move
changes nothing. See docs/operate/servers.md#move-a-replica.`,
		Example: "  remora replica relocate db3:3306 --below db2:3306 --dry-run\n" +
			"  remora replica relocate --replicas-of db2:3306 --below db1:3306",
		Args: takes("[REPLICA]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			if below == "" || (len(args) == 1) == (replicasOf != "") {
				return errors.New("relocate requires `--below SOURCE`, and either a replica or `--replicas-of SERVER`")
			}
			found, err := locate(ctx, f, append(args, replicasOf)[0], below)
			if err != nil {
				return err
			}
			from, to, moved := found[0], found[1].Addr, []api.ServerStatus{found[0].ServerStatus}
			if replicasOf != "" {
				moved = xslices.Filter(from.cluster.Servers, func(i api.ServerStatus) bool {
					return i.Source == from.Addr && i.Addr != to && i.Addr != from.cluster.Primary
				})
			}
			if len(moved) == 0 {
				return a.done("%s: %s has no replicas to move", from.cluster.Name, from.Addr)
			}
			return a.move(ctx, f, from.cluster.Name, &flags, xslices.Map(moved, func(i api.ServerStatus) model.Move {
				return model.Move{Server: i.Addr, Action: model.MoveRelocate, Source: to}
			}))
		}),
	}
	c.Flags().StringVar(&below, "below", "", "replicate from the server at `HOST:PORT`")
	c.Flags().StringVar(&replicasOf, "replicas-of", "", "move all direct replicas of `SERVER`")
	return flags.addTo(c)
}

func (a *app) replicaCommand() *cobra.Command {
	member := func(action model.MoveAction, short string) *cobra.Command {
		var flags orderOptions
		return flags.addTo(&cobra.Command{
			Use: string(action) + " HOST:PORT", Short: short, Args: takes("HOST:PORT"),
			RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
				found, err := locate(ctx, f, args[0])
				if err != nil {
					return err
				}
				return a.move(ctx, f, found[0].cluster.Name, &flags, []model.Move{{Server: found[0].Addr, Action: action}})
			}),
		})
	}
	return group("replica", "Start, stop, relocate, detach or attach a replica", nil, a.relocateCommand(),
		member(model.MoveStart, "Start replication"),
		member(model.MoveStop, "Stop replication; Remora will not restart it automatically"),
		member(model.MoveDetach, "Detach a replica from its source; the replica stays read-only"),
		member(model.MoveAttach, "Reattach a replica to its old source if possible, otherwise to the primary"))
}

func (a *app) move(ctx context.Context, f *fleet, cluster string, o *orderOptions, list []model.Move) error {
	o.Kind, o.Moves = model.MoveReplicas, list
	return a.order(ctx, f, []string{cluster}, o)
}

func viewMoves(p *page, plan *model.Operation, isDryRun bool) {
	cluster := plan.Cluster
	what := xslices.Join(plan.Moves, ", ", model.Move.String)
	switch {
	case len(plan.Plan) == 0:
		p.row(0, cell{cluster + ":", bold}, "nothing to do; the requested change ("+what+") is already in effect")
	case isDryRun:
		p.row(0, cell{cluster + ":", bold}, "it is possible to", what+". Nothing was changed.")
	default:
		p.row(0, cell{cluster + ":", bold}, what)
	}
	viewPlan(p, xslices.Map(plan.Plan, func(s model.Step) model.Stage { return model.Stage{s} }))
}
