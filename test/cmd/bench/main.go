// Command bench runs the benchmarks and the long tests; `make bench` runs it.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/remora-ha/remora/test/bench"
	"github.com/remora-ha/remora/test/lab"
)

func main() {
	os.Exit(run())
}

func run() int {
	what := flag.String("what", "", "names of measurements, separated by commas; the outages by default")
	n := flag.Int("n", 0, "repetitions of each measurement; 0 for its default")
	flavors := flag.String("flavor", "",
		"mariadb, mysql or both, separated by commas; what REMORA_FLAVOR names by default, else mariadb")
	out := flag.String("out", "bench-report", "where the report is written, as .json and .svg")
	standIn := flag.Bool("stand-in", false, "use the stand-in even if ProxySQL is installed")
	compare := flag.Bool("compare-tls", false, "run each measurement with and without encryption between the sidecars")
	baseline := flag.String("baseline", "", "run each measurement with this remora `program` too")
	list := flag.Bool("list", false, "list the measurements")
	verbose := flag.Bool("v", false, "log the start and the end of every process")
	var opts bench.Options
	flag.BoolVar(&opts.Async, "async", false, "between hosts: replicate without semi-sync")
	flag.BoolVar(&opts.TLS, "server-tls", false, "between hosts: encrypt the connections to the servers")
	flag.IntVar(&opts.PeerFaults, "peer-faults", 0, "comparisons: the most rounds of each fault of a peer")
	longTestFlags(&opts)
	flag.Parse()
	if *list {
		for _, m := range bench.Measurements() {
			fmt.Printf("%-20s %s\n", m.Name, m.About)
		}
		return 0
	}
	opts.N, opts.StandIn, opts.Compare, opts.Baseline, opts.Out, opts.Name = *n, *standIn, *compare, *baseline, os.Stdout,
		*out
	var err error
	opts.What, err = bench.Select(words(*what))
	if err != nil {
		fmt.Fprintf(os.Stderr, "bench: %v\n", err)
		return 2
	}
	for _, f := range words(*flavors) {
		opts.Flavors = append(opts.Flavors, lab.Flavor(f))
	}
	if *verbose {
		opts.Logf = func(format string, args ...any) {
			fmt.Printf("%s "+format+"\n", append([]any{time.Now().Format("15:04:05.000")}, args...)...)
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	report, err := bench.RunAll(ctx, opts)
	fmt.Printf("%s\nReport: %s.json, %s.svg\n", report.Tables(), *out, *out)
	switch {
	case ctx.Err() != nil:
		fmt.Fprintln(os.Stderr, "bench: interrupted; all started processes were stopped")
		return 130
	case err != nil:
		fmt.Fprintf(os.Stderr, "bench: %v\n", err)
		return 1
	case !report.Passed():
		return 1
	default:
		return 0
	}
}

func words(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

func longTestFlags(o *bench.Options) {
	flag.DurationVar(&o.For, "for", 0, "how long hostile and observe (10m), steady (30m) and watch (30s) last")
	s := &o.Scale
	flag.IntVar(&s.Clusters, "clusters", 0, "watch, rack: clusters (3000; 100)")
	flag.IntVar(&s.Servers, "servers", 0, "watch, rack: servers of all clusters (10000; 3 in each cluster)")
	flag.IntVar(&s.Sidecars, "sidecars", 0, "watch, rack: sidecars (5)")
	flag.DurationVar(&s.Interval, "interval", 0, "watch, rack: time between two probes of a server (1s)")
	flag.DurationVar(&s.Timeout, "timeout", 0, "watch, rack: time limit of one probe (500ms)")
	flag.IntVar(&s.Kills, "detections", 0, "watch: kills whose detection is timed (20)")
	flag.BoolVar(&s.Idle, "idle", false, "watch: no cluster writes")
	flag.StringVar(&s.Policy, "policy", "", "watch, rack: YAML of the policy")
	flag.StringVar(&s.Binary, "binary", "", "watch, rack: the remora program; built when empty")
	flag.IntVar(&o.Applications.Kills, "kills", 5, "applications: killed primaries")
	flag.BoolVar(&o.Applications.IsStateless, "stateless", false, "applications: declare the user stateless")
	flag.DurationVar(&o.Wait, "wait", 0, "applications: how long a switchover waits for long transactions")
	flag.StringVar(&o.Orchestrator, "orchestrator", "", "the orchestrator `program` for comparisons")
	flag.Func("only", "applications: clients whose names contain one of these `words`", func(list string) error {
		o.Applications.Only = words(list)
		return nil
	})
}
