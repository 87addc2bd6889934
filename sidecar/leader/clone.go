package leader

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
)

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

// dataCloner replaces all data of a server.
type dataCloner struct {
	cluster  string
	cfg      *config.Config
	log      *slog.Logger
	proposer consensus.Proposer
	raft     Consensus
	commands Commands
	servers  Servers

	refresher     *refresher
	forgetDropped func(topology.Addr)
	provisioner   Provisioner
	noteCopy      func(a topology.Addr, copied, total uint64, began time.Time)
}

// clone copies all data from another server. It commits the start and the end of the clone,
// because the server itself may report transactions whose data are already deleted. If a clone was
// refused before it changed anything, the earlier state stays valid.
func (d *dataCloner) clone(ctx context.Context, step model.Step) error {
	if why := whyCloneCommandIsForbidden(d.cfg.Current(), d.raft.State().Spec(d.cluster), step); why != nil {
		return fmt.Errorf("%s: nothing was changed, because %s", step, why)
	}
	brokenOff := d.cloneBegun(step.Target)
	if _, err := d.proposer.Commit(ctx, ledger.Command{BeginClone: &ledger.BeginClone{Cluster: d.cluster,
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
		d.forgetDropped(step.Target) // the last test has seen the data before the clone
	}
	return errors.Join(err, d.endClone(ctx, step.Target, err != nil))
}

// whyCloneCommandIsForbidden returns the reason why the clone command of the policy must not run
// for a step; nil if it may, or if there is none. The command copies all data and accounts, and may
// use passwords.
func whyCloneCommandIsForbidden(cfg *config.Config, spec policy.Cluster, step model.Step) *reason.Reason {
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
func (d *dataCloner) endClone(ctx context.Context, a topology.Addr, unchanged bool) error {
	for {
		res, err := d.proposer.Commit(ctx, ledger.Command{EndClone: &ledger.EndClone{Cluster: d.cluster, Server: a,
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
func (d *dataCloner) withdrawReads(ctx context.Context, a topology.Addr) error {
	ctx, cancel := context.WithTimeout(ctx, readsWithdrawn)
	defer cancel()
	for {
		c := d.refresher.inputOf(nil)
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
		if async.Sleep(ctx, IdleCycle); ctx.Err() != nil {
			return fmt.Errorf("ProxySQL on %s may still send reads to %s, so nothing was changed. If a sidecar is down, "+
				"start it, or stop its ProxySQL and run `remora node confirm-fenced NODE`", strings.Join(nodes, ", "), a)
		}
	}
}

func (d *dataCloner) cloneBegun(a topology.Addr) bool {
	return d.raft.State().Clusters[d.cluster].Records.Of(a).Cloning != nil
}

// copyData copies all data with the command of the policy, or with the clone function of the
// server.
func (d *dataCloner) copyData(ctx context.Context, step model.Step) error {
	rules := d.raft.State().Spec(d.cluster).Policy
	if rules.Clone.Command == "" {
		defer d.watchClone(ctx, step.Target)()
		return d.servers.Do(ctx, step)
	}
	o := policy.CloneOrder{
		Cluster: d.cluster, Server: step.Target, Donor: step.Source,
		Primary: d.raft.State().Clusters[d.cluster].Route.Writer,
	}
	line, ok := d.cfg.Current().Commands[rules.Clone.Command]
	if !ok {
		return errUndefined(d.cfg, rules.Clone.Command)
	}
	began := time.Now()
	out := d.commands.Run(ctx, hooks.Command{
		Args: hooks.Shell(o.Expand(line)), Env: o.Environment(), Timeout: step.Limit(), Keep: cloneKeep,
		Watch: func(piece []byte) {
			for _, m := range progressLine.FindAllSubmatch(piece, -1) {
				copied, _ := strconv.ParseUint(string(m[1]), 10, 64)
				total, _ := strconv.ParseUint(string(m[2]), 10, 64)
				d.noteCopy(step.Target, copied, total, began)
			}
		},
	})
	out.Output = progressLine.ReplaceAllString(out.Output, "")
	d.log.Info("clone command ended", "server", step.Target, "donor", step.Source,
		"exit", out.Exit, "took", out.Took, "output", out.Output)
	switch {
	case out.Err == nil:
		return nil
	case out.Exit == exitUnchanged:
		return fmt.Errorf("the clone command has changed nothing: %w", commandError(out))
	}
	return fmt.Errorf("%w, because the clone command failed: %w", model.ErrDataGone, commandError(out))
}

// watchClone reports the progress of MySQL's CLONE until end is called.
func (d *dataCloner) watchClone(ctx context.Context, a topology.Addr) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for began := time.Now(); d.provisioner != nil && async.Sleep(ctx, clonePoll); {
			if copied, total, err := d.provisioner.CloneProgress(ctx, a); err == nil && total > 0 {
				d.noteCopy(a, copied, total, began)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
