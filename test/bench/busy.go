package bench

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/lab"
)

// busyTime is how long the load runs before the fault or the switchover.
const busyTime = 10 * time.Second

// busySetup is a way to configure the servers. All of them sync each commit, and use semi-sync.
type busySetup struct {
	isAdvised bool // as after `remora doctor --fix`
	hasSuper  bool // Remora's account has SUPER on MariaDB
	// hasBacklog replaces the saturating load by a fixed rate, and blocks the appliers meanwhile.
	hasBacklog bool
}

func busyMeasurements() []Measurement {
	const load = " under a saturating sysbench load, "
	advised := busySetup{isAdvised: true}
	return []Measurement{
		{Name: "idle", About: "the CPU time of sidecars and an agent with one idle cluster", Times: 3, Run: idleCost},
		{Name: "busy-kill", About: "SIGKILL to the primary" + load + "with the default appliers", Times: 5, Run: busySetup{}.kills},
		{Name: "busy-kill-super", About: "the same with the privilege SUPER on MariaDB", Times: 5, Run: busySetup{hasSuper: true}.kills},
		{Name: "busy-kill-advised", About: "the same with the advised appliers", Times: 5, Run: advised.kills},
		{Name: "busy-switchover", About: "a switchover" + load + "with the default appliers", Times: 5, Run: busySetup{}.switchovers},
		{Name: "busy-switchover-super", About: "the same with the privilege SUPER on MariaDB", Times: 5,
			Run: busySetup{hasSuper: true}.switchovers},
		{Name: "busy-switchover-advised", About: "the same with the advised appliers", Times: 5, Run: advised.switchovers},
		{Name: "backlog-kill", About: "SIGKILL to the primary while the replicas have a backlog, and the processors are free",
			Times: 5, Run: busySetup{hasBacklog: true}.kills},
		{Name: "throttled-switchover", About: "a switchover with --throttle under a load that no applier can follow", Times: 5,
			Run: throttledSwitchovers},
	}
}

func (b busySetup) servers(flavor lab.Flavor) lab.Spec {
	spec := measured().Topology
	spec.Server.Flavor, spec.Server.Appliers = flavor, 0
	spec.Server.ExtraArgs = slices.Concat(busy, []string{"--innodb-buffer-pool-size=256M",
		"--loose-slave-parallel-mode=optimistic"})
	switch {
	case b.isAdvised:
		spec.Server.Appliers = model.AdvisedAppliers
	case flavor == lab.MySQL:
		spec.Server.Appliers = 4
	}
	return spec
}

// withRemora plays on new servers under load. isRunning says whether sysbench has had no error.
func (b busySetup) withRemora(ctx context.Context, r *Run,
	play func(ctx context.Context, in *installation, isRunning func() bool) error) error {
	return r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		ctx, cancel := context.WithTimeout(ctx, 2*roundLimit)
		defer cancel()
		in, err := install(ctx, r, l, b.servers(r.Flavor), b.grants(r.Flavor)...)
		if err != nil {
			return err
		}
		return b.underLoad(ctx, in, func(isRunning func() bool) error {
			return cmp.Or(play(ctx, in, isRunning), in.verify(ctx))
		})
	})
}

func (b busySetup) grants(flavor lab.Flavor) []string {
	if !b.hasSuper || flavor == lab.MySQL {
		return nil
	}
	return []string{"GRANT SUPER ON *.* TO " + lab.RemoraUser.Name}
}

// prepareWriters creates the tables of sysbench through the first proxy.
func (in *installation) prepareWriters(ctx context.Context) (sysbench, error) {
	if _, err := in.load.AwaitWrites(ctx, time.Now()); err != nil {
		return sysbench{}, err
	}
	host, port, _ := strings.Cut(in.proxies[0].ClientAddr, ":")
	writers := sysbench{args: []string{"--db-driver=mysql", "--mysql-host=" + host, "--mysql-port=" + port, "--mysql-db=lab",
		"--mysql-user=" + lab.AppUser.Name, "--mysql-password=" + lab.AppUser.Password, "--tables=4", "--table-size=10000",
		"--db-ps-mode=disable", "--auto-inc=off"}}
	if out, err := writers.run(ctx, "oltp_update_non_index", "prepare"); err != nil {
		return writers, fmt.Errorf("sysbench prepare: %w\n%s", err, out)
	}
	return writers, nil
}

// blockAppliers locks the replicas, once they have applied everything.
func (in *installation) blockAppliers(ctx context.Context) (release func(), err error) {
	var sessions []*sql.Conn
	release = func() {
		for _, s := range sessions {
			_, _ = s.ExecContext(ctx, "UNLOCK TABLES") // the measurement shows a lock that has stayed
			_ = s.Close()
		}
		sessions = nil
	}
	position, err := in.db.Primary().Position(ctx)
	if err != nil {
		return release, err
	}
	for _, replica := range in.db.Replicas() {
		if err := replica.Applied(ctx, position); err != nil {
			return release, err
		}
		s, err := replica.DB().Conn(ctx)
		if err != nil {
			return release, err
		}
		sessions = append(sessions, s)
		if _, err := s.ExecContext(ctx, "LOCK TABLES lab.sbtest1 READ"); err != nil {
			return release, err
		}
	}
	return release, nil
}

// underLoad calls play after 32 writers have run for busyTime. They end at their first error.
func (b busySetup) underLoad(ctx context.Context, in *installation, play func(isRunning func() bool) error) error {
	writers, err := in.prepareWriters(ctx)
	if err != nil {
		return err
	}
	rate, release := "--rate=0", func() {}
	if b.hasBacklog {
		rate = "--rate=400"
		release, err = in.blockAppliers(ctx)
		defer release()
		if err != nil {
			return err
		}
	}
	running, stop := context.WithCancel(ctx)
	var ended sync.WaitGroup
	defer ended.Wait()
	defer stop()
	ended.Go(func() {
		defer stop()
		_, _ = writers.run(running, "oltp_update_non_index", "--threads=32", "--time=0", rate, "run")
	})
	if err := wait(running, busyTime); err != nil {
		return fmt.Errorf("sysbench has ended: %w", err)
	}
	release()
	return play(func() bool { return running.Err() == nil })
}

func (b busySetup) kills(ctx context.Context, r *Run) error {
	hasOrchestrator := r.orchestrator() != "" && r.Binary == "" && !b.hasSuper
	for round := range r.N {
		err := b.withRemora(ctx, r, func(ctx context.Context, in *installation, _ func() bool) error {
			status, err := in.remora.Status(ctx)
			if err != nil {
				return err
			}
			outage, err := timeKill(ctx, r, in, "Remora")
			if err == nil && !b.hasBacklog { // no estimate is possible behind a lock
				compareEstimate(r, status.Clusters[0].Readiness, outage)
			}
			return err
		})
		if err != nil {
			return err
		}
		if !hasOrchestrator {
			continue
		}
		if err := b.killWithOrchestrator(ctx, r); err != nil { // it gives up on a lagging MariaDB
			r.Note("orchestrator has failed in round %d, and is not measured further: %v", round+1, err)
			hasOrchestrator = false
		}
	}
	return nil
}

func timeKill(ctx context.Context, r *Run, in *installation, name string) (time.Duration, error) {
	outage, err := in.killPrimary(ctx)
	if err == nil {
		r.AddTime("time without writes, "+name, outage)
		r.Progress("%s: %s without writes", name, phrase.Duration(outage))
	}
	return outage, err
}

func compareEstimate(r *Run, readiness model.Readiness, outage time.Duration) {
	e := readiness.Outage
	r.Progress("%s; %s", readiness.Message, e.Message)
	ratio := e.Expected.D().Seconds() / outage.Seconds()
	r.Add("estimate divided by the outage", "%", 100*ratio)
	isClose := max(ratio, 1/ratio) <= 1.5 || (e.Expected.D()-outage).Abs() <= time.Second/2
	if e.IsKnown && isClose {
		r.Count("estimates within a factor of 1.5, or 0.5 s", 1)
	}
	if e.Least.D() <= outage && outage <= e.Most.D() {
		r.Count("outages within the estimated range", 1)
	}
}

func (b busySetup) killWithOrchestrator(ctx context.Context, r *Run) error {
	return r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		ctx, cancel := context.WithTimeout(ctx, roundLimit)
		defer cancel()
		opts := applications.PeerOptions{Program: r.orchestrator(), Servers: b.servers(r.Flavor)}
		o, err := applications.StartOrchestrator(ctx, l, opts, map[string]any{"RecoveryPeriodBlockSeconds": 300})
		if err != nil {
			return err
		}
		in := &installation{db: o.Servers(), proxies: o.Proxies()}
		if err := in.startClients(ctx, l); err != nil {
			return err
		}
		return b.underLoad(ctx, in, func(func() bool) error {
			ctx, cancel := context.WithTimeout(ctx, 4*busyTime)
			defer cancel()
			_, err := timeKill(ctx, r, in, "orchestrator")
			return err
		})
	})
}

// switchovers runs all rounds on one fleet, under a load that never ends. The first refusal ends
// them, because the lag only grows after it.
func (b busySetup) switchovers(ctx context.Context, r *Run) error {
	return b.withRemora(ctx, r, func(ctx context.Context, in *installation, isRunning func() bool) error {
		for range r.N {
			pause, took, err := in.switchOver(ctx)
			if exit := new(exec.ExitError); errors.As(err, &exit) {
				r.AddTime("refusal", took)
				r.Note("%v", err)
				return nil
			}
			if err != nil || !isRunning() {
				return cmp.Or(err, errors.New("sysbench got an error"))
			}
			r.AddTime("pause", pause)
			r.AddTime("command", took)
			if err := wait(ctx, busyTime/2); err != nil {
				return err
			}
		}
		return nil
	})
}

// verify requires that the primary has all acknowledged rows, and that all servers sync.
func (in *installation) verify(ctx context.Context) error {
	in.load.Stop()
	for _, s := range xslices.Filter(in.db.Servers, (*lab.Server).Running) {
		err := lab.Eventually(ctx, s.Name+" syncs", pace, func() (bool, string) {
			row, err := s.Row(ctx, "SELECT @@sync_binlog = 1 AND @@innodb_flush_log_at_trx_commit = 1 AS syncs")
			return row["syncs"] == "1", fmt.Sprint(err)
		})
		isReadOnly, readErr := s.Closed(ctx)
		if err := cmp.Or(err, readErr); err != nil {
			return err
		}
		if isReadOnly {
			continue
		}
		if v, err := in.load.Verify(ctx, s.DB()); err != nil || len(v.Lost) > 0 {
			return cmp.Or(err, fmt.Errorf("acknowledged writes were lost: %s", v))
		}
	}
	return nil
}
