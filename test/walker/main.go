// Command walker is a sidecar that can kill itself during a recovery, for tests that interrupt
// every step. It is the real sidecar, and only counts the calls to its dependencies.
//
//	walker run --config FILE
//
// REMORA_WALK names a file with an order, "after 3" or "during 3". The leader that begins the next
// recovery removes the file and kills itself after the third step, or while it runs. With "before
// 3" it stops itself with SIGSTOP before the third step, and executes the step when it continues. A
// step may also have a name, as in "after commit route". The leader writes what it did to the same
// file name with ".steps" added, one step in a line: with "stopped" and "awake", and "end" if the
// recovery had no such step.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/remora-ha/remora/sidecar"
	"github.com/remora-ha/remora/sidecar/config"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "walker:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 || args[0] != "run" || args[1] != "--config" {
		return fmt.Errorf("usage: walker run --config FILE, not %q", args)
	}
	cfg, err := config.Load(args[2])
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	w := &walk{order: os.Getenv("REMORA_WALK")}
	return sidecar.Serve(ctx, cfg, cfg.Logger(os.Stderr), "walker", w.watch)
}
