package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/lab"
)

// manyTables times the commands that read the servers, at one size and at ten times that size.
func manyTables(ctx context.Context, r *Run) error {
	for _, tables := range []int{1000, 10_000} {
		if err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error { return timeCommands(ctx, r, l, tables) }); err != nil {
			return err
		}
	}
	return nil
}

func timeCommands(ctx context.Context, r *Run, l *lab.Lab, tables int) error {
	opts := measured()
	opts.Topology.Server.ExtraArgs = []string{"--innodb-buffer-pool-size=512M", "--innodb-file-per-table=0"}
	opts.Prepare = func(ctx context.Context, db *lab.Topology) error { return serverSize{tables: tables}.build(ctx, r, db) }
	s, err := r.start(ctx, l, opts)
	if err != nil {
		return err
	}
	if err := cmp.Or(wait(ctx, 2*warm), s.f.Converged(ctx)); err != nil {
		return err
	}
	remora := applications.Remora{Fleet: s.f}
	for _, command := range []string{"status", "doctor", "switchover main --dry-run", "switchover main"} {
		for range r.N {
			took, err := remora.Command(ctx, strings.Fields(command)...)
			exit := new(exec.ExitError)
			if hasHints := command == "doctor" && errors.As(err, &exit); err != nil && !hasHints {
				return err
			}
			r.AddTime(fmt.Sprintf("%s, %d tables", command, tables), took)
		}
	}
	return timeAdoption(ctx, r, remora, tables)
}

// timeAdoption releases the cluster, because only an observed one has a plan.
func timeAdoption(ctx context.Context, r *Run, remora applications.Remora, tables int) error {
	if _, err := remora.Time(ctx, "cluster", "release", "main", "--yes"); err != nil {
		return err
	}
	for range r.N {
		took, err := remora.Time(ctx, "cluster", "manage", "main", "--dry-run")
		if err != nil {
			return err
		}
		r.AddTime(fmt.Sprintf("cluster manage main --dry-run, %d tables", tables), took)
	}
	return nil
}
