package bench

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// paceTrigger makes an update take 100 ms on the primary, and 20 ms on a replica. So 16 writers are
// faster than one applier on any machine, and the processors stay free. It needs statements in the
// binary log.
const paceTrigger = "CREATE TRIGGER lab.pace%d BEFORE UPDATE ON lab.sbtest%[1]d FOR EACH ROW " +
	"SET @x = SLEEP(IF(@@read_only, 0.02, 0.1))"

// throttledSwitchovers runs each round on new servers, because the other replica stays behind.
func throttledSwitchovers(ctx context.Context, r *Run) error {
	r.acceptsLoss = true // statements in the binary log can give a replica other rows
	spec := busySetup{}.servers(r.Flavor)
	spec.Server.Appliers = 0
	spec.Server.ExtraArgs = append(spec.Server.ExtraArgs, "--binlog-format=STATEMENT", "--loose-replica-parallel-workers=1")
	for range r.N {
		err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
			ctx, cancel := context.WithTimeout(ctx, 2*roundLimit)
			defer cancel()
			in, err := install(ctx, r, l, spec)
			if err != nil {
				return err
			}
			return cmp.Or(in.switchOverThrottled(ctx, r), in.verify(ctx))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// slowDownAppliers creates the tables and their triggers.
func (in *installation) slowDownAppliers(ctx context.Context) (sysbench, error) {
	writers, err := in.prepareWriters(ctx)
	for n := 1; n <= 4; n++ {
		err = cmp.Or(err, in.db.Primary().Exec(ctx, fmt.Sprintf(paceTrigger, n)))
	}
	for _, p := range in.proxies { // the trigger causes warnings, which would bind each session to its connection
		err = cmp.Or(err, p.Exec(ctx, "UPDATE global_variables SET variable_value = 0 WHERE variable_name = 'mysql-handle_warnings'",
			"LOAD MYSQL VARIABLES TO RUNTIME"))
	}
	return writers, err
}

func (in *installation) switchOverThrottled(ctx context.Context, r *Run) error {
	const warmUp = 5 * time.Second
	writers, err := in.slowDownAppliers(ctx)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	var ended sync.WaitGroup
	loads := [][]string{{"oltp_update_non_index"}, {"oltp_write_only", "--db-ps-mode=auto"}}
	outputs := make([]string, len(loads))
	for n, load := range loads {
		ended.Go(func() {
			outputs[n], _ = writers.run(running, load[0], slices.Concat(load[1:], []string{"--threads=8", "--time=0",
				"--rand-type=uniform", "--report-interval=1", "--percentile=100", "run"})...)
		})
	}
	err = wait(ctx, warmUp)
	pause, took, switchErr := in.switchOver(ctx, "--throttle")
	err = cmp.Or(err, switchErr, wait(ctx, time.Second))
	stop()
	ended.Wait()
	if err != nil {
		return err
	}
	all := strings.Join(outputs, "")
	before, _ := readIntervals(all, 1, warmUp)
	during, longest := readIntervals(all, warmUp, warmUp+took+time.Second)
	r.AddTime("command", took)
	r.AddTime("longest statement or transaction", max(longest, pause))
	r.Add("transactions a second before", "", before)
	r.Add("transactions a second meanwhile", "", during)
	r.Count("errors", strings.Count(all, "FATAL"))
	return nil
}

var interval = regexp.MustCompile(`\[ (\d+)s \] .* tps: ([\d.]+) .* lat \(ms,100%\): ([\d.]+)`)

// readIntervals returns the throughput and the longest latency that sysbench reports for a period.
func readIntervals(output string, from, to time.Duration) (perSecond float64, longest time.Duration) {
	seconds := map[string]bool{}
	for _, m := range interval.FindAllStringSubmatch(output, -1) {
		at, _ := time.ParseDuration(m[1] + "s") // the pattern admits only numbers
		rate, _ := strconv.ParseFloat(m[2], 64)
		latency, _ := time.ParseDuration(m[3] + "ms")
		if at > from && at <= to {
			seconds[m[1]], perSecond, longest = true, perSecond+rate, max(longest, latency)
		}
	}
	return perSecond / float64(max(1, len(seconds))), longest
}
