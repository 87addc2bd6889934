// Freeze makes a sample of stored data for test/stored/testdata. It runs a fleet of the given
// program on MariaDB through failovers and the work of an operator, and keeps the files and the
// last answers of node1. It needs root.
//
//	go run ./test/stored/cmd/freeze [-open-operation] [-policy YAML] PROGRAM NEW_DIRECTORY
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

const timeLimit = 15 * time.Minute

type options struct {
	program, output  string
	policy           string
	hasOpenOperation bool
}

func main() {
	var o options
	flag.BoolVar(&o.hasOpenOperation, "open-operation", false, "leave a scheduled switchover open")
	flag.StringVar(&o.policy, "policy", "", "add `YAML` to the policy of the cluster")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: freeze [-open-operation] [-policy YAML] PROGRAM NEW_DIRECTORY")
		os.Exit(2)
	}
	o.program, o.output = flag.Arg(0), flag.Arg(1)
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(o options) (err error) {
	if _, err := os.Lstat(o.output); err == nil {
		return fmt.Errorf("%s exists, and a frozen sample is never replaced", o.output)
	}
	if !isIsolated() {
		return runIsolated()
	}
	o.program, err = filepath.Abs(o.program)
	if err != nil {
		return err
	}
	if err := prepareHost(); err != nil {
		return fmt.Errorf("prepare the namespaces: %w", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, timeLimit)
	defer cancel()
	l, err := lab.New(ctx, lab.Options{Logf: slog.NewLogLogger(slog.Default().Handler(), slog.LevelInfo).Printf})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	h, err := start(ctx, l, o)
	if err != nil {
		return err
	}
	if err := h.play(ctx, o); err != nil {
		return err
	}
	return h.save(ctx, o.output)
}
