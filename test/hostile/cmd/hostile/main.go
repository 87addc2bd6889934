// Command hostile sends hostile traffic to a fleet while clients write; `make hostile` runs it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/hostile"
	"github.com/remora-ha/remora/test/lab"
)

func main() {
	var opts hostile.Options
	flag.DurationVar(&opts.T, "t", 10*time.Minute, "how long the traffic lasts")
	flag.IntVar(&opts.Connections, "connections", 10_000, "connections that are open at the same time")
	flag.BoolVar(&opts.Forge, "forge", true, "send complete raft messages too")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := play(ctx, opts)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "hostile: %v\n", err)
		os.Exit(1)
	}
}

func play(ctx context.Context, opts hostile.Options) (err error) {
	l, err := lab.New(ctx, lab.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	f, err := fleet.Start(ctx, l, fleet.Options{})
	if err != nil {
		return err
	}
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 16, Pace: 10 * time.Millisecond})
	if err != nil {
		return err
	}
	report, err := hostile.Run(ctx, f, load, opts)
	if err != nil {
		return err
	}
	fmt.Print(report)
	if !report.Passed() {
		return errors.New(
			"the traffic disturbed the fleet: want no lost lease, no client error and at most 256 MB more memory")
	}
	return nil
}
