package scale

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/endpoints"
	"github.com/remora-ha/remora/test/lab"
)

// lookEvery is the time between two requests to each proxy. A request needs about 5 ms of CPU time
// with 600 rows, on the machine that runs the measured processes.
const lookEvery = 200 * time.Millisecond

// KillPrimaries kills the primaries of all clusters at once and measures the time until every proxy
// routes each cluster's writes to a writable server.
func KillPrimaries(ctx context.Context, l *lab.Lab, opts Options) (r *Report, err error) {
	opts = opts.withDefaults(100, 0)
	in, err := start(ctx, l, opts, true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, in.close()) }()
	r = newReport(opts)
	r.Proxies = in.proxies[0].Kind()
	if err := pause(ctx, settling); err != nil {
		return nil, err
	}
	before, err := in.mark(ctx)
	if err != nil {
		return nil, err
	}
	struck := time.Now()
	back, err := in.killPrimaries(ctx)
	if err != nil {
		return nil, err
	}
	if err := in.phases(ctx, r, struck); err != nil {
		return nil, err
	}
	r.addTimes("a cluster routed again by every proxy", back)
	r.Limits["a cluster routed again by every proxy"] = 5000
	after, err := in.mark(ctx)
	if err != nil {
		return nil, err
	}
	cpu := time.Duration(0)
	for i := range before.each {
		cpu += after.each[i].CPU - before.each[i].CPU
	}
	r.add("CPU of all sidecars per failover", cpu.Seconds()*1000/float64(opts.Clusters), "ms")
	r.add("raft entries per failover", float64(after.index-before.index)/float64(opts.Clusters), "")
	r.add("logins per failover", float64(after.counts.Logins-before.counts.Logins)/float64(opts.Clusters), "")
	r.add("readings per failover",
		float64(after.counts.Readings-before.counts.Readings)/float64(opts.Clusters), "")
	r.Unknown = in.db.Unknown()
	return r, nil
}

func (in *install) killPrimaries(ctx context.Context) ([]time.Duration, error) {
	in.opts.say("killing the primaries of all %d clusters", in.opts.Clusters)
	struck := time.Now()
	var kills sync.WaitGroup
	for _, c := range in.db.Clusters() {
		kills.Go(c.Instances[0].Kill)
	}
	kills.Wait()
	back, err := in.routedAgain(ctx, struck)
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, in.sidecars[0].LogTail(20))
	}
	return back, nil
}

// phases reports when the recoveries reached each phase, according to their records.
func (in *install) phases(ctx context.Context, r *Report, struck time.Time) error {
	_, leader, err := in.settledStatus(ctx)
	if err != nil {
		return err
	}
	list, err := in.clients[leader].Recoveries(ctx)
	if err != nil {
		return fmt.Errorf("read the recoveries: %w", err)
	}
	var decided, closed, opened, routed []time.Duration
	for _, rec := range list {
		decided, routed = append(decided, rec.Intent.At.Sub(struck)), append(routed, rec.RoutedAt.Sub(struck))
		for _, step := range rec.Steps {
			switch end := step.Started.Add(step.Took.D()).Sub(struck); step.Step.Kind {
			case model.FenceProxies:
				closed = append(closed, end)
			case model.Promote:
				opened = append(opened, end)
			}
		}
	}
	r.addTimes("a failover decided", decided)
	r.addTimes("its old primary closed at every proxy", closed)
	r.addTimes("its new primary open", opened)
	r.addTimes("its route committed", routed)
	return nil
}

// routedAgain asks all proxies until each routes each cluster's writes to a server that takes them.
func (in *install) routedAgain(ctx context.Context, struck time.Time) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	last := make([]time.Duration, in.opts.Clusters) // by cluster, at the slowest proxy
	var mu sync.Mutex
	var looks sync.WaitGroup
	errs := make([]error, len(in.proxies))
	for i, p := range in.proxies {
		looks.Go(func() {
			errs[i] = in.look(ctx, p, func(cluster int) {
				mu.Lock()
				defer mu.Unlock()
				last[cluster] = max(last[cluster], time.Since(struck))
			})
		})
	}
	looks.Wait()
	return last, errors.Join(errs...)
}

// look polls one proxy until it has shown a live writer for each cluster.
func (in *install) look(ctx context.Context, p *lab.Proxy, routed func(cluster int)) error {
	done := make([]bool, in.opts.Clusters)
	left := len(done)
	return lab.Eventually(ctx, p.Name+" routes all clusters", lookEvery, func() (bool, string) {
		writers, err := writersOf(ctx, p.Admin())
		if err != nil {
			return false, err.Error()
		}
		for i, c := range in.db.Clusters() {
			if !done[i] && writable(c, writers[writerHostgroup(i)]) {
				done[i] = true
				left--
				routed(i)
			}
		}
		return left == 0, fmt.Sprintf("%d of %d clusters have no writer that is alive", left, in.opts.Clusters)
	})
}

func writable(c *endpoints.Cluster, writer string) bool {
	for _, inst := range c.Instances {
		if inst.Addr == writer {
			return inst.Writable()
		}
	}
	return false
}

// writersOf are the servers that are online in each hostgroup.
func writersOf(ctx context.Context, admin *sql.DB) (map[int]string, error) {
	rows, err := admin.QueryContext(ctx,
		"SELECT hostgroup_id, hostname, port FROM runtime_mysql_servers WHERE status='ONLINE'")
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	writers := map[int]string{}
	for rows.Next() {
		var hostgroup, port int
		var host string
		if err := rows.Scan(&hostgroup, &host, &port); err != nil {
			return nil, err
		}
		writers[hostgroup] = net.JoinHostPort(host, strconv.Itoa(port))
	}
	return writers, rows.Err()
}
