// Command suites runs one of the three test suites of docs/internals/testing.md, from the root of
// the module:
//
//	suites [FLAG...] test|test-all|test-long
//
// It runs each stage of the suite once, and prints a summary.
// Exit codes: 0 passed, 1 failed, 2 wrong usage.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// options are the command line.
type options struct {
	suite                  string
	only, packages, filter string
	except                 string
	seed                   uint64
	times                  string
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "run only these stages, separated by commas")
	flag.StringVar(&o.except, "except", "", "leave out these stages, separated by commas")
	flag.StringVar(&o.packages, "pkg", "", "run the tests of these packages instead of the stages")
	flag.StringVar(&o.filter, "run", "", "run only the tests that match this regular expression")
	flag.Uint64Var(&o.seed, "seed", 0, "the seed of all random choices; by default 1, and random in the long tests")
	flag.StringVar(&o.times, "times", "", "append the result and the seconds of each stage to this `file`")
	list := flag.Bool("list", false, "print the stages, and run nothing")
	flag.Parse()
	o.suite = flag.Arg(0)
	if o.seed == 0 {
		o.seed = defaultSeed(o.suite)
	}
	stages, err := o.stages()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if *list {
		fmt.Print(describe(stages))
		return
	}
	if !o.run(stages) {
		os.Exit(1)
	}
}

func defaultSeed(suite string) uint64 {
	if suite == longSuite {
		return 1 + rand.Uint64N(1e9)
	}
	return 1
}

// stages returns the stages that the command line selects.
func (o *options) stages() ([]stage, error) {
	packages, err := testedPackages(".")
	if err != nil {
		return nil, err
	}
	all := stagesOf(o.suite, packages, o.seed)
	switch {
	case all == nil:
		return nil, errors.New("usage: suites [FLAG...] test|test-all|test-long")
	case o.packages != "" && o.only != "":
		return nil, errors.New("use either PKG or ONLY")
	case o.packages != "":
		return []stage{chosenPackages(o.suite, strings.Fields(o.packages))}, nil
	case o.only == "":
		return slices.DeleteFunc(all, func(s stage) bool { return slices.Contains(strings.Split(o.except, ","), s.name) }), nil
	}
	var chosen []stage
	for name := range strings.SplitSeq(o.only, ",") {
		i := slices.IndexFunc(all, func(s stage) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("`make %s` has no stage %q. Its stages are:\n%s", o.suite, name, describe(all))
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// testedPackages lists the packages with tests of the module in a directory, such as "./proxysql".
func testedPackages(root string) ([]string, error) {
	cmd := exec.Command("go", "list", "-e", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}", "./...")
	cmd.Dir, cmd.Stderr = root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	return strings.Fields(strings.ReplaceAll(string(out), module, "./")), nil
}

func describe(stages []stage) string {
	var text strings.Builder
	for _, s := range stages {
		fmt.Fprintf(&text, "%-20s %s\n", s.name, s.about)
	}
	return text.String()
}

// run runs stages, also after one has failed, and reports whether the suite has passed.
func (o *options) run(stages []stage) bool {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	began := time.Now()
	results, finish := make([]*result, len(stages)), make([]func() *result, len(stages))
	var background sync.WaitGroup
	defer background.Wait()
	for i, s := range stages {
		finish[i] = func() *result { return o.runStage(ctx, &s, os.Stdout) }
		if s.inBackground && i > 0 {
			finish[i] = o.startStage(ctx, &s, &background)
		}
	}
	for i, s := range stages {
		fmt.Printf("\n[%d/%d] %s: %s\n", i+1, len(stages), s.name, s.about)
		if o.suite == longSuite {
			fmt.Printf("  %s\n", o.commandFor(s.name))
		}
		turn := time.Now()
		results[i] = finish[i]()
		results[i].took = time.Since(turn)
		if ctx.Err() != nil {
			fmt.Printf("\nmake %s was interrupted.\n", o.suite)
			return false
		}
		if err := o.noteTime(results[i]); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	return o.summarize(os.Stdout, results, time.Since(began))
}

// startStage starts a stage before its turn. The returned function waits for it, and prints its
// output.
func (o *options) startStage(ctx context.Context, s *stage, running *sync.WaitGroup) func() *result {
	var out strings.Builder
	done := make(chan *result, 1)
	running.Go(func() { done <- o.runStage(ctx, s, &out) })
	return func() *result {
		r := <-done
		fmt.Print(out.String())
		return r
	}
}

// noteTime writes a row of the table that .ci/run prints.
func (o *options) noteTime(r *result) error {
	if o.times == "" {
		return nil
	}
	file, err := os.OpenFile(o.times, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "  %s\t%s\t%.0f\n", r.stage, r.verdict(), r.took.Seconds())
	return errors.Join(err, file.Close())
}
