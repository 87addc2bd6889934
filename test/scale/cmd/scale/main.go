// Command scale measures what large fleets cost; `make bench WHAT=watch` and `make
// bench WHAT=rack` run it.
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
	"time"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/scale"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

func run() error {
	var opts scale.Options
	what := flag.String("what", "watch,rack", "what to measure: watch, rack")
	n := flag.Int("n", 1, "how often each is measured")
	out := flag.String("out", "bench-report", "where the report is written, as .json")
	verbose := flag.Bool("v", false, "log the start and the end of every process")
	flag.IntVar(&opts.Clusters, "clusters", 0, "replication clusters (3000; for rack 100)")
	flag.IntVar(&opts.Instances, "instances", 0, "instances of all clusters (10000; for rack 3 a cluster)")
	flag.IntVar(&opts.Sidecars, "sidecars", 0, "sidecars (5)")
	flag.DurationVar(&opts.Interval, "interval", 0, "time between two probes of an instance (1s)")
	flag.DurationVar(&opts.Timeout, "timeout", 0, "time limit of one probe (500ms)")
	flag.DurationVar(&opts.For, "for", 0, "how long the idle cost is measured (30s)")
	flag.IntVar(&opts.Kills, "kills", 0, "number of kills whose detection is timed (20)")
	flag.BoolVar(&opts.Idle, "idle", false, "no cluster writes")
	flag.BoolVar(&opts.StandIn, "stand-in", false, "use the stand-in even if ProxySQL is installed")
	flag.StringVar(&opts.Policy, "policy", "", "YAML for the top level's policy")
	flag.StringVar(&opts.Binary, "binary", "", "the remora program; built when empty")
	flag.Parse()
	if *n < 1 {
		return fmt.Errorf("-n %d: each is measured once at least", *n)
	}
	opts.Out = os.Stdout
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	var reports []*scale.Report
	var lines, broken []string
	for name := range strings.SplitSeq(*what, ",") {
		var runs []*scale.Report
		for range *n {
			r, err := play(ctx, name, opts, *verbose)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			fmt.Printf("\n%s\n", r)
			runs, reports = append(runs, r), append(reports, r)
			if err := scale.Write(*out+".json", reports); err != nil {
				return err
			}
		}
		kept, not := scale.CheckLimits(runs)
		lines, broken = append(lines, kept...), append(broken, not...)
	}
	fmt.Printf("%s\nReport: %s.json\n", strings.Join(lines, "\n"), *out)
	if len(broken) > 0 {
		return fmt.Errorf("not kept:\n  %s", strings.Join(broken, "\n  "))
	}
	return nil
}

func play(ctx context.Context, name string, opts scale.Options, verbose bool) (r *scale.Report, err error) {
	measure, ok := map[string]func(context.Context, *lab.Lab, scale.Options) (*scale.Report, error){
		"watch": scale.MeasureIdle, "rack": scale.KillPrimaries,
	}[name]
	if !ok {
		return nil, errors.New("no such measurement; it can be watch or rack")
	}
	var labOpts lab.Options
	if verbose {
		labOpts.Logf = func(format string, args ...any) {
			fmt.Printf("%s  "+format+"\n", append([]any{time.Now().Format("15:04:05")}, args...)...)
		}
	}
	l, err := lab.New(ctx, labOpts)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	return measure(ctx, l, opts)
}
