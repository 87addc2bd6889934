// Command explore runs generated or written scenarios against the remora program. See
// docs/internals/exploration.md.
//
// Exit codes: 0 no unexpected failure, 1 a scenario failed, 2 wrong usage or no run was possible,
// 130 interrupted.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/remora-ha/remora/test/explore"
	"github.com/remora-ha/remora/test/lab"
)

var (
	count   = flag.Uint64("n", 20, "the number of generated scenarios")
	seed    = flag.Uint64("seed", 1, "the seed of the first generated scenario")
	flavor  = flag.String("flavor", "", "skip the seeds of the other flavor than this one: mariadb or mysql")
	jobs    = flag.Int("jobs", 2, "how many scenarios run at the same time")
	binary  = flag.String("remora", "bin/remora", "the `program` to test")
	logs    = flag.String("logs", lab.FailureDir(), "the `directory` for the logs of failed scenarios")
	known   = flag.String("known", "", "the `file` that lists the known failures")
	reduce  = flag.Bool("reduce", false, "reduce each failed scenario to its necessary steps")
	verbose = flag.Bool("v", false, "print each event, and run one scenario at a time")
	asJSON  = flag.Bool("json", false, "print the results as JSON, and the progress on stderr")
	show    = flag.Bool("print", false, "print the scenarios instead of running them")
	soak    = flag.Duration("soak", 0, "run one fleet through everyday events for this time")
	servers = flag.Int("servers", 3, "the number of servers in a soak")
	list    = flag.Bool("list", false, "list the actions")

	symptoms   = flag.Bool("symptoms", false, "generate faults of single connections, threads and files, and keep all logs")
	repeatable = flag.Bool("repeatable", false, "use long timeouts and deadlines, so that a busy machine fails no check")
)

func main() {
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "Usage: explore [flags] [FILE, DIRECTORY or LIST.txt of scenarios...]")
		flag.PrintDefaults()
	}
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	passed, err := run(ctx)
	interrupted := ctx.Err() != nil
	stop()
	switch {
	case interrupted:
		os.Exit(130)
	case err != nil:
		fmt.Fprintln(os.Stderr, "explore:", err)
		os.Exit(2)
	case !passed:
		os.Exit(1)
	}
}

func run(ctx context.Context) (passed bool, err error) {
	if *list {
		explore.ListActions(os.Stdout)
		return true, nil
	}
	scenarios, err := selectScenarios()
	if err != nil {
		return false, err
	}
	if *show {
		for _, s := range scenarios {
			fmt.Printf("--- # %s\n%s", s.Name, s)
		}
		return true, nil
	}
	batch, err := newBatch(ctx)
	if err != nil {
		return false, err
	}
	began := time.Now()
	outcomes := batch.Play(ctx, scenarios)
	passed = explore.Summarize(batch.Out, outcomes, time.Since(began))
	if flag.NArg() == 0 && *soak == 0 && *flavor == "" && !*symptoms {
		next := 0
		for next < len(outcomes) && outcomes[next].Name == scenarios[next].Name {
			next++
		}
		fmt.Fprintf(batch.Out, "To continue: make explore SEED=%d\n", *seed+uint64(next))
	}
	if *asJSON {
		err = json.NewEncoder(os.Stdout).Encode(outcomes)
	}
	return passed, err
}

func selectScenarios() (scenarios []explore.Scenario, err error) {
	if *soak > 0 {
		return []explore.Scenario{explore.Soak(*seed, *soak, *servers)}, nil
	}
	if flag.NArg() == 0 {
		if *count < 1 || *count > 1e6 {
			return nil, errors.New("-n must be between 1 and 1,000,000")
		}
		if *symptoms && *flavor != "" {
			return nil, errors.New("-symptoms takes its flavor from FLAVOR, and not from -flavor")
		}
		if *flavor != "" && *flavor != string(lab.MariaDB) && *flavor != string(lab.MySQL) {
			return nil, errors.New("-flavor must be mariadb or mysql")
		}
		generate := explore.Generate
		if *symptoms {
			generate = explore.Symptoms
		}
		for next := *seed; uint64(len(scenarios)) < *count; next++ {
			if s := generate(next); *flavor == "" || *flavor == string(s.Environment.Version.Flavor()) {
				scenarios = append(scenarios, s)
			}
		}
	}
	for _, path := range flag.Args() {
		loaded, err := explore.LoadAll(path)
		if err != nil {
			return nil, err
		}
		scenarios = append(scenarios, loaded...)
	}
	return scenarios, nil
}

// makeVariables returns the settings with which `make explore` runs scenarios as this process does.
func makeVariables() []string {
	variables := []string{"FLAVOR=" + string(lab.DefaultFlavor())}
	if *repeatable {
		variables = append(variables, "ARGS=-repeatable")
	}
	for _, name := range []string{"MYSQLD", "PROXYSQL_BIN"} {
		if path := os.Getenv(name); path != "" {
			variables = append(variables, name+"="+path)
		}
	}
	return variables
}

func newBatch(ctx context.Context) (b explore.Batch, err error) {
	b = explore.Batch{Machine: explore.ThisMachine(ctx), Jobs: *jobs, Written: flag.NArg() > 0, Reduce: *reduce,
		Variables: makeVariables(), Out: map[bool]io.Writer{false: os.Stdout, true: os.Stderr}[*asJSON]}
	if *jobs < 1 {
		return b, errors.New("-jobs must be at least 1")
	}
	if *known != "" {
		text, err := os.ReadFile(*known)
		if err != nil {
			return b, err
		}
		b.Known, err = explore.ParseKnownFailures(string(text))
		if err != nil {
			return b, fmt.Errorf("read %s: %w", *known, err)
		}
	}
	runner := explore.Runner{Machine: b.Machine, Logs: *logs, KeepsAll: *symptoms, Repeatable: *repeatable}
	runner.Binary, err = exec.LookPath(*binary)
	if err != nil {
		return b, err
	}
	runner.Binary, err = filepath.Abs(runner.Binary)
	if err != nil {
		return b, err
	}
	if *verbose {
		b.Jobs, runner.Timeline = 1, func(line string) { fmt.Fprintln(b.Out, line) }
	}
	b.Run = func(ctx context.Context, s explore.Scenario, keepLogs bool) explore.Result {
		r := runner
		if !keepLogs {
			r.Logs, r.Timeline = "", nil
		}
		return r.Run(ctx, s)
	}
	_, proxy, err := lab.ProxySQL(ctx)
	if proxy == "" {
		proxy = "the simulator, because PROXYSQL_BIN is not set"
	}
	fmt.Fprintf(b.Out, "Testing %s, %d at a time. ProxySQL: %s.\n", *binary, b.Jobs, proxy)
	return b, err
}
