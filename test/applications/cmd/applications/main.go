// Command applications runs real client libraries through switchovers and failures;
// `make applications` runs it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

func main() {
	var opts applications.Options
	flag.IntVar(&opts.Switchovers, "n", 20, "planned switchovers")
	flag.IntVar(&opts.Kills, "kills", 5, "killed primaries")
	wait := flag.Duration("wait", 0, "how long a switchover waits for long transactions before it begins")
	other := flag.String("orchestrator", "", "orchestrator binary for a comparison run afterwards")
	only := flag.String("only", "", "clients whose names contain one of these words, separated by commas")
	flag.Parse()
	if *only != "" {
		opts.Only = strings.Split(*only, ",")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := play(ctx, opts, func(ctx context.Context, l *lab.Lab) (applications.Manager, error) {
		f, err := fleet.Start(ctx, l, fleet.Options{Variables: applications.Defaults, Policy: "anti_flap: 0s",
			Topology: servers})
		if err != nil {
			return nil, err
		}
		f.RenewDiverged = true
		fmt.Printf("Remora, %s, proxy: %s\n\n", lab.DefaultFlavor(), f.ProxyKind())
		return applications.Remora{Fleet: f, Wait: *wait}, nil
	})
	if err == nil && *other != "" {
		err = play(ctx, opts, func(ctx context.Context, l *lab.Lab) (applications.Manager, error) {
			fmt.Printf("orchestrator with hooks, without semi-sync\n\n")
			plain := servers
			plain.Server.SemiSync = false
			return applications.StartOrchestrator(ctx, l, *other, plain)
		})
	}
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "applications: %v\n", err)
		os.Exit(1)
	}
}

var servers = lab.Spec{Server: lab.ServerOptions{SemiSync: true, Appliers: 8}}

func play(ctx context.Context, opts applications.Options,
	start func(context.Context, *lab.Lab) (applications.Manager, error)) (err error) {
	l, err := lab.New(ctx, lab.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	m, err := start(ctx, l)
	if err != nil {
		return err
	}
	reports, err := applications.Run(ctx, l, m, opts)
	for _, r := range reports {
		fmt.Println(r)
	}
	return err
}
