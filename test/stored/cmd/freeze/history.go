package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Long timeouts keep node1 the leader on a busy machine. Only the leader saves transactions.
const patientConfig = `raft: {election_timeout: 3s}
policy:
  detection: {timeout: 2s, max_age: 3s}
`

// history is a fleet whose node1 collects the records of a sample.
type history struct {
	*fleet.Fleet
}

type step func(ctx context.Context) error

func start(ctx context.Context, l *lab.Lab, o options) (history, error) {
	var installErr error
	f, err := fleet.Start(ctx, l, fleet.Options{
		Binary:   o.program,
		Topology: lab.Spec{Servers: 4, Server: lab.ServerOptions{Flavor: lab.MariaDB, SemiSync: true}},
		Policy:   "anti_flap: 0s\n" + o.policy,
		Config:   patientConfig,
		LeaseTTL: 10 * time.Second,
		AdjustSidecar: func(i int, sidecar *lab.SidecarOptions) {
			if i == 0 {
				installErr = install(sidecar)
			}
		},
	})
	if err := errors.Join(installErr, err); err != nil {
		return history{}, err
	}
	_, err = l.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 1, Pace: 200 * time.Millisecond})
	return history{f}, err
}

func (h history) play(ctx context.Context, o options) error {
	db := h.DB.Servers
	steps := []step{
		h.lead,
		h.command("token", "create", "monitoring", "--role", "read"),
		h.command("switchover", fleet.Cluster, "--yes", "--reason", "kernel update"),
		h.failover,
		h.forcedFailover,
		h.command("recovery", "ack", fleet.Cluster, "--comment", "checked"),
		h.downtime(db[0], "2h"),
		h.command("pause", fleet.Cluster, "--for", "2h", "--reason", "network maintenance"),
		h.awaitSnapshot,
		h.command("resume", fleet.Cluster),
		h.command("server", "undrain", fleet.Cluster, db[0].Addr, "--downtime-only"),
		h.command("token", "create", "deploy", "--role", "admin"),
		h.failover,
		h.command("switchover", fleet.Cluster, "--yes", "--reason", "back to the first rack"),
		h.leaveRelaxed,
	}
	if o.hasOpenOperation {
		tomorrow := time.Now().Add(24 * time.Hour).Format(time.RFC3339)
		steps = append(steps, h.command("switchover", fleet.Cluster, "--yes", "--at", tomorrow, "--reason", "night window"))
	}
	steps = append(steps, h.downtime(db[1], "24h"), h.command("pause", fleet.Cluster, "--for", "24h", "--reason", "audit"),
		h.awaitRest)
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// remora runs a command on node1, and returns its standard output.
func (h history) remora(ctx context.Context, args ...string) ([]byte, error) {
	slog.Info("running remora", "arguments", strings.Join(args, " "))
	cmd := exec.CommandContext(ctx, h.Binary, args...)
	cmd.Env = slices.Concat(os.Environ(), h.Env(0), []string{"STATE_DIRECTORY=" + dataDir, "REMORA_CONFIG=" + configFile})
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("remora %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return out, nil
}

func (h history) command(args ...string) step {
	return func(ctx context.Context) error {
		_, err := h.remora(ctx, args...)
		return err
	}
}

func (h history) downtime(s *lab.Server, length string) step {
	return h.command("server", "drain", fleet.Cluster, s.Addr, "--downtime-only", "--for", length, "--reason", "new disk")
}

// await repeats a step until it succeeds.
func await(ctx context.Context, what string, try step) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return lab.Eventually(ctx, what, 500*time.Millisecond, func() (bool, string) {
		err := try(ctx)
		return err == nil, fmt.Sprint(err)
	})
}

func (h history) lead(ctx context.Context) error {
	if leader, err := h.Leader(ctx); err != nil || leader == h.Sidecars[0] {
		return err
	}
	return errors.Join(h.command("fleet", "transfer-leader", "node1")(ctx), h.Converged(ctx))
}

// ready waits until a failover would lose nothing, and returns the primary and a replica.
func (h history) ready(ctx context.Context) (primary, replica *lab.Server, err error) {
	if err := errors.Join(h.Converged(ctx), h.lead(ctx), await(ctx, "readiness", h.command("status"))); err != nil {
		return nil, nil, err
	}
	primary, err = h.Primary(ctx)
	return primary, h.DB.Servers[(slices.Index(h.DB.Servers, primary)+1)%len(h.DB.Servers)], err
}

func (h history) awaitSuccessor(ctx context.Context, old *lab.Server) error {
	return errors.Join(await(ctx, "another primary", func(ctx context.Context) error {
		if now, err := h.Primary(ctx); err != nil || now != old {
			return err
		}
		return fmt.Errorf("%s is still the primary", old.Name)
	}), h.Converged(ctx))
}

// failover kills the primary. It returns with an extra transaction, which Remora saves.
func (h history) failover(ctx context.Context) error {
	old, _, err := h.ready(ctx)
	if err != nil {
		return err
	}
	before, err := api.ListRescued.Send(ctx, h.Client(0))
	if err != nil {
		return err
	}
	if err := errors.Join(old.Kill(), h.awaitSuccessor(ctx, old)); err != nil {
		return err
	}
	err = errors.Join(
		h.command("pause", fleet.Cluster, "--for", "1h", "--reason", "inspect the old primary")(ctx),
		old.Start(ctx),
		old.Exec(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (900, %d)", len(before)+1)),
		h.command("resume", fleet.Cluster)(ctx),
	)
	if err != nil {
		return err
	}
	err = await(ctx, "a saved transaction", func(ctx context.Context) error {
		if now, err := api.ListRescued.Send(ctx, h.Client(0)); err != nil || len(now) > len(before) {
			return err
		}
		return errors.New("there is no new file")
	})
	if err != nil {
		return err
	}
	return errors.Join(await(ctx, "the rejoin", h.command("server", "rejoin", fleet.Cluster, old.Addr, "--discard", "--yes")),
		h.Converged(ctx))
}

// forcedFailover kills the primary together with a replica that may have acknowledged its writes.
func (h history) forcedFailover(ctx context.Context) error {
	old, replica, err := h.ready(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(replica.Kill(), old.Kill()); err != nil {
		return err
	}
	err = await(ctx, "the forced failover", h.command("failover", fleet.Cluster, "--yes", "--reason", "the rack has no power"))
	if err != nil {
		return err
	}
	for _, s := range []*lab.Server{replica, old} {
		if _, err := h.ReturnServer(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// awaitSnapshot fills the log until Raft takes a snapshot by itself. The renewal of a promotion
// rule is an entry without an event, so the earlier events remain.
func (h history) awaitSnapshot(ctx context.Context) error {
	const snapshotThreshold = 1024
	renewal := api.PropertiesRequest{Server: topology.Addr(h.DB.Servers[2].Addr), Tags: map[string]string{"rack": "b"},
		Promotion: "prefer", For: topology.Duration(time.Hour), By: "cron"}
	for range snapshotThreshold {
		if err := api.SetProperties.Send(ctx, h.Client(0), renewal, fleet.Cluster); err != nil {
			return err
		}
	}
	return await(ctx, "a snapshot", func(context.Context) error {
		if found, err := filepath.Glob(dataDir + "/snapshots/*[0-9]/state.bin"); err != nil || len(found) > 0 {
			return err
		}
		return errors.New("there is none")
	})
}

// leaveRelaxed leaves a change that Remora must undo. A switchover relaxes the syncing of its
// lagging target, which then dies.
func (h history) leaveRelaxed(ctx context.Context) error {
	primary, target, err := h.ready(ctx)
	if err != nil {
		return err
	}
	backlog := []string{"SET SESSION binlog_format = STATEMENT"}
	for n := range 100 {
		backlog = append(backlog, fmt.Sprintf("INSERT INTO lab.writes VALUES (901, %d + SLEEP(IF(@@port = %d, 0.3, 0)))",
			n, target.Port))
	}
	if err := primary.Exec(ctx, append(backlog, "SET SESSION binlog_format = ROW")...); err != nil {
		return err
	}
	err = await(ctx, "lag", func(ctx context.Context) error {
		status, err := api.GetCluster.Send(ctx, h.Client(0), fleet.Cluster)
		if err != nil || slices.ContainsFunc(status.Servers, isLagging) {
			return err
		}
		return errors.New("no server lags")
	})
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- h.command("switchover", fleet.Cluster, "--yes", "--to", target.Addr)(ctx) }()
	err = errors.Join(await(ctx, "relaxed syncing", isTrue(target, "SELECT @@sync_binlog <> 1")), target.Kill())
	slog.Info("interrupted switchover ended", "error", <-ended)
	return err
}

func isTrue(s *lab.Server, query string) step {
	return func(ctx context.Context) error {
		answer := false
		if err := s.DB().QueryRowContext(ctx, query).Scan(&answer); err != nil || answer {
			return err
		}
		return fmt.Errorf("%s is false on %s", query, s.Name)
	}
}

func isLagging(s api.ServerStatus) bool { return s.Lag != nil && s.Lag.D() > 3*time.Second }

// awaitRest waits until the log no longer grows, so that the answers describe all of it.
func (h history) awaitRest(ctx context.Context) error {
	const rest = 15 * time.Second
	index, since := uint64(0), time.Now()
	return await(ctx, "a log at rest", func(ctx context.Context) error {
		status, err := api.GetStatus.Send(ctx, h.Client(0))
		if status.Index != index {
			index, since = status.Index, time.Now()
		}
		if err != nil || time.Since(since) > rest {
			return err
		}
		return fmt.Errorf("the index is %d", index)
	})
}
