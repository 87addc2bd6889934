package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/scale"
)

// Options configure the measurements.
type Options struct {
	What     []Measurement
	N        int          // repetitions; 0 for the default of each measurement
	Flavors  []lab.Flavor // of the database servers; none for the default one
	StandIn  bool         // use the stand-in even if ProxySQL is installed
	Compare  bool         // play each measurement with and without encryption between the sidecars
	Baseline string       // another remora program with which each measurement is played too
	Out      io.Writer    // receives progress messages
	Name     string       // of the files that the report is written to, without .json and .svg
	Logf     func(format string, args ...any)

	PeerFaults int // the most rounds of each fault of a peer; 0 for as many as Remora has

	Async, TLS bool // between hosts: without semi-sync, and with encrypted connections to the servers

	For          time.Duration // how long a long test lasts; 0 for its default
	Scale        scale.Options
	Applications applications.Options
	Wait         time.Duration // applications: how long a switchover waits for long transactions
	Orchestrator string        // applications: the program for a comparison; empty: none
}

// ofBaseline ends the name of a result of [Options.Baseline].
const ofBaseline = " of the baseline"

// Run is a measurement in progress.
type Run struct {
	*Result
	N           int
	Flavor      lab.Flavor
	StandIn     bool
	Unencrypted bool   // the sidecars speak without encryption
	Binary      string // the remora program; empty: it is built

	opts        Options
	size        string // ends the names of figures, if a measurement has several sizes
	hasReads    bool   // a long read runs on each server
	acceptsLoss bool   // the measurement has a setting with which a failover can lose transactions
}

// Progress prints a progress message.
func (r *Run) Progress(format string, args ...any) {
	fmt.Fprintf(r.opts.Out, time.Now().Format("15:04:05")+" "+r.Name+": "+format+"\n", args...)
}

// RunAll plays measurements one after the other, and writes the report after each. A failed
// measurement does not prevent the next. An error says that ctx has ended, or that no report could
// be written.
func RunAll(ctx context.Context, opts Options) (*Report, error) {
	report := &Report{Machine: machine(), Began: time.Now()}
	if len(opts.Flavors) == 0 {
		opts.Flavors = []lab.Flavor{lab.DefaultFlavor()}
	}
	for i, flavor := range opts.Flavors {
		for _, m := range opts.What {
			if m.IsOnce && i > 0 {
				continue
			}
			if ctx.Err() != nil {
				return report, context.Cause(ctx)
			}
			report.Results = append(report.Results, playOne(ctx, opts, m, flavor, false, ""))
			if opts.Compare && !m.IsOnce {
				report.Results = append(report.Results, playOne(ctx, opts, m, flavor, true, ""))
			}
			if opts.Baseline != "" && !m.IsOnce {
				report.Results = append(report.Results, playOne(ctx, opts, m, flavor, false, opts.Baseline))
			}
			report.Ended = time.Now()
			if err := report.Write(opts.Name); err != nil {
				return report, err
			}
		}
	}
	return report, nil
}

func playOne(ctx context.Context, opts Options, m Measurement, flavor lab.Flavor, plain bool, binary string) *Result {
	run := &Run{
		Result: &Result{Name: m.Name, About: m.About, Began: time.Now(), Load: loadAverage()},
		N:      m.Times, Flavor: flavor, StandIn: opts.StandIn, Unencrypted: plain, Binary: binary, opts: opts,
	}
	if plain {
		run.Name += " without TLS"
	}
	if binary != "" {
		run.Name += ofBaseline
	}
	if opts.N > 0 {
		run.N = opts.N
	}
	err := m.Run(ctx, run)
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	if err != nil {
		run.Error = err.Error()
	}
	run.end()
	fmt.Fprintln(opts.Out, run.Result)
	return run.Result
}

// InLab runs something in a lab of its own.
func (r *Run) InLab(ctx context.Context, do func(context.Context, *lab.Lab) error) (err error) {
	l, err := lab.New(ctx, lab.Options{Logf: r.opts.Logf})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if err = do(ctx, l); err != nil && ctx.Err() == nil {
		if dir, keepErr := l.KeepLogs(lab.FailureDir(), "bench", nil); keepErr == nil {
			err = fmt.Errorf("%w\nall logs are in %s", err, dir)
		}
	}
	return err
}
