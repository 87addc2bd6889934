// Package cloning replaces all data of a server, with MySQL's CLONE or with an operator's command.
package cloning

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader/hookrun"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

// Consensus is this node's part of Raft.
type Consensus interface{ State() *ledger.State }

// Commands runs an operator's commands.
type Commands interface {
	Run(ctx context.Context, c hooks.Command) hooks.Result
}

// Provisioner reads the progress of CLONE in bytes.
type Provisioner interface {
	CloneProgress(ctx context.Context, addr topology.Addr) (copied, total uint64, err error)
}

const (
	// readsWithdrawn is how long Remora waits until no proxy sends reads to a server that will be
	// cloned.
	readsWithdrawn = 30 * time.Second
	// clonePoll is the pause between attempts to commit that a clone has ended, and between readings
	// of its progress.
	clonePoll = time.Second
	// cloneKeep is how much of the output of a clone command is kept, in bytes.
	cloneKeep = 8 << 10
	// exitUnchanged is the exit code with which a clone command says that it has changed nothing. It
	// is EX_CONFIG of sysexits.h.
	exitUnchanged = 78
)

// progressLine is what a clone command can print: the bytes copied, and the total.
var progressLine = regexp.MustCompile(`(?m)^progress (\d{1,18}) (\d{1,18})\n?`)

// Cloner replaces all data of a server.
type Cloner struct {
	Cluster  string
	Config   *config.Config
	Log      *slog.Logger
	Proposer consensus.Proposer
	Raft     Consensus
	Commands Commands
	Servers  runner.Servers

	Refresher     *survey.Refresher
	ForgetDropped func(topology.Addr)
	Provisioner   Provisioner // nil: no progress is reported
	NoteCopy      func(a topology.Addr, copied, total uint64, began time.Time)
}

// Clone copies all data from another server. It commits the start and the end of the clone,
// because the server itself may report transactions whose data are already deleted. If a clone was
// refused before it changed anything, the earlier state stays valid.
func (d *Cloner) Clone(ctx context.Context, step model.Step) error {
	if why := WhyCloneCommandIsForbidden(d.Config.Current(), d.Raft.State().Spec(d.Cluster), step); why != nil {
		return fmt.Errorf("%s: nothing was changed, because %s", step, why)
	}
	brokenOff := d.cloneBegun(step.Target)
	if _, err := d.Proposer.Commit(ctx, ledger.Command{BeginClone: &ledger.BeginClone{Cluster: d.Cluster,
		Server: step.Target, Cloning: model.Cloning{Donor: step.Source}}}); err != nil {
		return fmt.Errorf("%s: Remora could not record the start of the clone, so nothing was changed: %w", step, err)
	}
	err := d.withdrawReads(ctx, step.Target)
	if err == nil {
		err = d.copyData(ctx, step)
	}
	if errors.Is(err, model.ErrDataGone) || (err != nil && brokenOff) {
		return err
	}
	if err == nil {
		d.ForgetDropped(step.Target) // the last test has seen the data before the clone
	}
	return errors.Join(err, d.endClone(ctx, step.Target, err != nil))
}

// WhyCloneCommandIsForbidden returns the reason why the clone command of the policy must not run
// for a step; nil if it may, or if there is none. The command copies all data and accounts, and may
// use passwords.
func WhyCloneCommandIsForbidden(cfg *config.Config, spec policy.Cluster, step model.Step) *reason.Reason {
	for _, a := range []topology.Addr{step.Target, step.Source} {
		if step.Kind == model.Clone && spec.Policy.Clone.Command != "" && !cfg.Lists(a) {
			return reason.Newf("the configuration file on %s does not list %s; add it to discovery.allow on each voter, and "+
				"run `remora config reload`", cfg.Node, a)
		}
	}
	return nil
}

// endClone commits that the data of a server are complete. It retries until ctx ends, because
// without this commit all data would have to be copied again.
func (d *Cloner) endClone(ctx context.Context, a topology.Addr, unchanged bool) error {
	for {
		res, err := d.Proposer.Commit(ctx, ledger.Command{EndClone: &ledger.EndClone{Cluster: d.Cluster, Server: a,
			Unchanged: unchanged}})
		if err == nil || res.IsRefused() {
			return err
		}
		if async.Sleep(ctx, clonePoll); ctx.Err() != nil {
			return fmt.Errorf("could not record that cloning to %s has ended: %w; see `remora status`", a, err)
		}
	}
}

// withdrawReads waits until no proxy sends reads to a server whose data will be replaced. The
// route has had other readers since the clone was committed. If the primary is lost meanwhile, the
// clone must not start because the server may be needed.
func (d *Cloner) withdrawReads(ctx context.Context, a topology.Addr) error {
	ctx, cancel := context.WithTimeout(ctx, readsWithdrawn)
	defer cancel()
	for {
		c := d.Refresher.InputOf(nil)
		nodes, _ := routing.NodesStillReading(&c.Snapshot, a)
		switch {
		case c.Intent != nil:
			return fmt.Errorf("%s %s is running, so nothing was changed; try again when it has finished", c.Intent.Kind,
				c.Intent.ID)
		case !c.Snapshot.Server(c.Snapshot.Route.Writer).Fresh():
			return fmt.Errorf("primary %s is no longer available, so nothing was changed", c.Snapshot.Route.Writer)
		case len(nodes) == 0, a == c.Snapshot.Route.Writer: // nothing can replace the only server of a standby
			return nil
		}
		if async.Sleep(ctx, survey.IdleCycle); ctx.Err() != nil {
			return fmt.Errorf("ProxySQL on %s may still send reads to %s, so nothing was changed. If a sidecar is down, "+
				"start it, or stop its ProxySQL and run `remora node confirm-fenced NODE`", strings.Join(nodes, ", "), a)
		}
	}
}

func (d *Cloner) cloneBegun(a topology.Addr) bool {
	return d.Raft.State().Clusters[d.Cluster].Records.Of(a).Cloning != nil
}

// copyData copies all data with the command of the policy, or with the clone function of the
// server.
func (d *Cloner) copyData(ctx context.Context, step model.Step) error {
	rules := d.Raft.State().Spec(d.Cluster).Policy
	if rules.Clone.Command == "" {
		defer d.watchClone(ctx, step.Target)()
		return d.Servers.Do(ctx, step)
	}
	o := policy.CloneOrder{
		Cluster: d.Cluster, Server: step.Target, Donor: step.Source,
		Primary: d.Raft.State().Clusters[d.Cluster].Route.Writer,
	}
	line, ok := d.Config.Current().Commands[rules.Clone.Command]
	if !ok {
		return hookrun.ErrUndefined(d.Config, rules.Clone.Command)
	}
	began := time.Now()
	out := d.Commands.Run(ctx, hooks.Command{
		Args: hooks.Shell(o.Expand(line)), Env: o.Environment(), Timeout: step.Limit(), Keep: cloneKeep, Name: "clone-" + d.Cluster,
		Watch: func(piece []byte) {
			for _, m := range progressLine.FindAllSubmatch(piece, -1) {
				copied, _ := strconv.ParseUint(string(m[1]), 10, 64)
				total, _ := strconv.ParseUint(string(m[2]), 10, 64)
				d.NoteCopy(step.Target, copied, total, began)
			}
		},
	})
	d.Log.Info("clone command ended", "server", step.Target, "donor", step.Source,
		"exit", out.Exit, "took", out.Took, "message", hooks.Message(out.Output))
	switch {
	case out.Err == nil:
		return nil
	case out.Exit == exitUnchanged:
		return fmt.Errorf("the clone command has changed nothing: %w", out.Failure())
	}
	return fmt.Errorf("%w, because the clone command failed: %w", model.ErrDataGone, out.Failure())
}

// watchClone reports the progress of MySQL's CLONE until end is called.
func (d *Cloner) watchClone(ctx context.Context, a topology.Addr) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for began := time.Now(); d.Provisioner != nil && async.Sleep(ctx, clonePoll); {
			if copied, total, err := d.Provisioner.CloneProgress(ctx, a); err == nil && total > 0 {
				d.NoteCopy(a, copied, total, began)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
