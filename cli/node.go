package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
)

const (
	// drainPoll is the interval at which the CLI checks a node that is being drained.
	drainPoll = 200 * time.Millisecond
	// electionTime is how long the CLI waits for a new leader.
	electionTime = 10 * time.Second
)

func (a *app) nodeCommand() *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List the voters and the agents", Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			nodes, err := api.ListNodes.Send(ctx, f.ask("list the nodes"))
			if err == nil {
				return a.give(nodes, func(p *page) { viewNodes(p, nodes) })
			}
			s, statusErr := statusOf(ctx, f)
			if statusErr != nil || s.Leader != "" {
				return err
			}
			return errors.Join(a.give(api.NodeList{Nodes: s.Nodes}, func(p *page) { viewLeaderless(p, &s) }),
				exit(exitUnhealthy))
		}),
	}
	fenced := &cobra.Command{
		Use: "confirm-fenced NODE", Short: "Confirm that ProxySQL is stopped on a node that is not reporting",
		Long: `Tells Remora that ProxySQL on NODE is stopped, so that a failover no longer has to wait for that
node. Use this command if NODE's sidecar reported an unresponsive ProxySQL and then became
unreachable. Your confirmation remains valid until the sidecar reports again or the leader changes.

Warning: stop ProxySQL on NODE, or power off the host, before you run this command. Remora cannot
verify that you have done so. If ProxySQL is still running, clients may write to both the old and
the new primary.`, Args: takes("NODE"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			if err := api.ConfirmFenced.Send(ctx, f.ask("marking "+args[0]+" as fenced"), args[0]); err != nil {
				return err
			}
			return a.done("%s is marked as fenced until its sidecar reports again or the leader changes", args[0])
		}),
	}
	return group("node", "List, drain or remove sidecars", list, list, a.drainCommand(), a.removeNodeCommand(),
		a.resetCommand(), fenced)
}

func viewNodes(p *page, list api.NodeList) {
	t, count := &table{head: []string{"NODE", "MEMBER", "SIDECAR", "API", "VERSION", "PROXYSQL", "WRITES"}},
		map[string]int{}
	for _, n := range list.Nodes {
		count[n.Membership]++
		t.add(n.Name, n.Membership, cell{n.Role, roleTone(n.Role)}, n.API, n.Version, n.ProxyVersion, proxyWrites(&n))
	}
	tolerance := cell{"tolerates the failure of " + phrase.Plural(list.Tolerance, "voter", "voters"), good}
	if list.Tolerance == 0 {
		tolerance = cell{"failovers may become impossible if one more voter fails", warn}
	}
	p.row(0, cell{"Fleet " + list.Fleet + ":", bold}, phrase.Plural(count["voter"], "voter", "voters")+
		phrase.When(count["agent"] > 0, ", %s", phrase.Plural(count["agent"], "agent", "agents"))+" ·", tolerance)
	p.table(2, t)
	viewTroubles(p, list.Nodes)
}

func (a *app) drainCommand() *cobra.Command {
	var r api.DrainRequest
	c := &cobra.Command{
		Use: "drain NODE", Short: "Take a node's ProxySQL out of service",
		Long: `Takes NODE's ProxySQL out of service. First, the node's health check (/health/ready) starts to
fail, so that load balancers move clients to other nodes. After the period set by
proxysql.drain_time, the sidecar blocks writes through its ProxySQL. From then on, failovers and
switchovers do not wait for this node, even if it is powered off. A drained voter keeps its vote.`, Args: takes("NODE"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r.By = a.user()
			if r.Cancel {
				if err := api.DrainNode.Send(ctx, f.ask("return "+args[0]+" to service"), r, args[0]); err != nil {
					return err
				}
				return a.done("%s is back in service.", args[0])
			}
			if err := a.drain(ctx, f, args[0]); err != nil {
				return err
			}
			return a.done("%s is drained. To return it to service, run `remora node drain %[1]s --cancel`.", args[0])
		}),
	}
	c.Flags().BoolVar(&r.Cancel, "cancel", false, "return the node to service")
	return c
}

// drain drains a node and waits until it has fenced its proxy.
func (a *app) drain(ctx context.Context, f *fleet, name string) error {
	what := "drain " + name
	if err := api.DrainNode.Send(ctx, f.ask(what), api.DrainRequest{By: a.user()}, name); err != nil {
		return err
	}
	for isFirst, silentSince := true, time.Now(); ; isFirst = false {
		n, err := nodeNamed(ctx, f, name)
		switch {
		case err != nil || n.Phase == "drained":
			return err
		case n.Phase == "":
			return exitWith(exitRefused, fmt.Errorf("someone returned %s to service before the drain "+
				"finished", name))
		case n.Role != "silent" && n.ProxyFault != "not responding":
			silentSince = time.Now()
		case time.Since(silentSince) > electionTime:
			return exitWith(exitUnknown, fmt.Errorf("the sidecar or ProxySQL on %s is not responding; the drain "+
				"will finish when both respond again", name))
		}
		if isFirst {
			a.showOnStderr(func(p *page) {
				p.say(0, plain, "Draining %s; waiting for its proxysql.drain_time to "+
					"elapse.", name)
			})
		}
		async.Sleep(ctx, drainPoll)
	}
}

// nodeNamed returns the status of a node. It waits for the end of an election.
func nodeNamed(ctx context.Context, f *fleet, name string) (api.NodeStatus, error) {
	for began := time.Now(); ; {
		list, err := api.ListNodes.Send(ctx, f.ask("list the nodes"))
		if n, ok := xslices.Find(list.Nodes, func(n api.NodeStatus) bool { return n.Name == name }); ok {
			return n, nil
		}
		if err == nil {
			return api.NodeStatus{}, fmt.Errorf("node %q does not exist; see `remora node list`", name)
		}
		if final(err) || time.Since(began) > electionTime || !async.Sleep(ctx, drainPoll) {
			return api.NodeStatus{}, err
		}
	}
}

func (a *app) removeNodeCommand() *cobra.Command {
	var r api.RemoveRequest
	var yes bool
	c := &cobra.Command{
		Use: "remove NODE", Short: "Drain a node and remove it from the fleet",
		Long: `Drains NODE, transfers leadership if NODE is the leader, and removes NODE from the fleet. Stop its
sidecar afterwards. Remora refuses to remove the node if the remaining healthy voters would not
form a majority.

If the node is permanently lost, stop its ProxySQL or power off its host, and add --force.
Warning: if that ProxySQL is still running, its clients may write to an old primary after
a failover.`, Args: takes("NODE"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			name, what := args[0], "remove "+args[0]
			r.By, f.timeout = a.user(), max(f.timeout, electionTime)
			if err := api.RemoveNode.Send(ctx, f.ask(what), api.RemoveRequest{Force: r.Force, DryRun: true}, name); err != nil {
				return err
			}
			if r.DryRun {
				return a.done("%s can be removed. Nothing was changed.", name)
			}
			if !yes {
				if err := a.confirm(what, fmt.Sprintf("Clients will no longer be able to write through the ProxySQL on %s. "+
					"Remove the node? [y/N] ", name), "y", "yes"); err != nil {
					return err
				}
			}
			if err := a.prepareRemoval(ctx, f, name, r.Force); err != nil {
				return err
			}
			if err := api.RemoveNode.Send(ctx, f.askOnce(what, "see `remora node list`"), r, name); err != nil {
				return err
			}
			return a.done("Removed %s from the fleet. If the sidecar on that node is still running, stop it.", name)
		}),
	}
	c.Flags().BoolVar(&r.Force, "force", false, "remove a node that sends no reports; use only if its ProxySQL is "+
		"stopped")
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "check whether the node can be removed, without changing anything")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// prepareRemoval drains a running node, and moves the leadership to another one.
func (a *app) prepareRemoval(ctx context.Context, f *fleet, name string, force bool) error {
	n, err := nodeNamed(ctx, f, name)
	// A node that has just died counts as silent only after its lease.
	mayHaveJustDied := func() bool { return n.Role != "silent" && n.ReportAge != nil && n.ReportAge.D() > drainPoll }
	for force && err == nil && mayHaveJustDied() && async.Sleep(ctx, drainPoll) {
		n, err = nodeNamed(ctx, f, name)
	}
	if err == nil && n.Role != "silent" {
		err = a.drain(ctx, f, name)
	}
	if err == nil {
		n, err = nodeNamed(ctx, f, name)
	}
	if err != nil || n.Role != "leader" {
		return err
	}
	moved, err := api.TransferLeadership.Send(ctx, f.ask("move the leadership"), api.LeaderRequest{By: a.user()})
	if err != nil {
		return err
	}
	a.showOnStderr(func(p *page) { p.say(0, plain, "%s is now the leader.", moved.To) })
	// The new leader knows which voters are healthy only after their first reports.
	for began := time.Now(); time.Since(began) < electionTime/2 && async.Sleep(ctx, drainPoll); {
		if api.RemoveNode.Send(ctx, f.ask(""), api.RemoveRequest{DryRun: true}, name) == nil {
			break
		}
	}
	return nil
}

func (a *app) resetCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "reset", Short: "Reset a stopped node so that it can join the fleet again",
		Long: `Moves this host's Raft log to a subdirectory of data_dir. At its next start, the sidecar joins
the fleet as a new member. Use this command if the node was removed from the fleet, if you ran
` + "`remora fleet recover`" + ` on another node, or if this node's Raft log is damaged. The rest of the
fleet must be running and have a leader. Run the command as the sidecar's user, for example with
` + "`sudo -u remora`.", Args: takes(),
		RunE: func(*cobra.Command, []string) error {
			return a.onStoppedNode(func(cfg *config.Config, node *offline.StoppedNode) error {
				if !yes {
					if err := a.confirm("reset "+cfg.Node, fmt.Sprintf("%s will lose its vote and its copy of the fleet's data "+
						"until it joins the fleet again. Continue? [y/N] ", cfg.Node), "y", "yes"); err != nil {
						return err
					}
				}
				_, old, err := node.Reset(time.Now())
				if err != nil {
					return fmt.Errorf("cannot reset %s: %w", cfg.Node, err)
				}
				return a.done("Moved the Raft log of %s to %s. Start the sidecar, and it will join the fleet.", cfg.Node, old)
			})
		},
	}
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// onStoppedNode locks the data directory of this host's voter while `do` runs.
func (a *app) onStoppedNode(do func(*config.Config, *offline.StoppedNode) error) error {
	if a.configFile() == "" {
		return errNoConfig
	}
	cfg, err := a.usableConfig(a.configFile())
	if err != nil {
		return err
	}
	node, err := offline.OpenStoppedNode(&cfg)
	if refused := (*api.RefusedError)(nil); errors.As(err, &refused) {
		return exitWith(exitRefused, err)
	} else if err != nil {
		return err
	}
	return errors.Join(do(&cfg, node), node.Close())
}
