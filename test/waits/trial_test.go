package waits

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A link is what keeps the replicas from acknowledging.
type link string

const (
	cut  link = "cut"
	slow link = "slow"
)

// trial is a fleet with one proxy, in which one plan is played.
type trial struct {
	*fleet.Fleet
	t           *testing.T
	ctx         context.Context
	primary     *lab.Server
	proxy       *lab.Proxy
	app         *sql.DB
	killsBefore int
}

func startTrial(t *testing.T) *trial {
	lab.NetworkForTest(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	f, err := fleet.Start(ctx, lab.ForTest(t, lab.Options{}), fleet.Options{
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true}}, Nodes: 1, Hosts: true, DefaultTimeouts: true,
		Binary: os.Getenv("REMORA"), // the absolute path of another program to test
		Prepare: func(ctx context.Context, db *lab.Topology) error {
			lab.Must(t, db.Primary().Exec(ctx, "CREATE TABLE lab.commits (id BIGINT PRIMARY KEY, filler BLOB)"))
			return db.CaughtUp(ctx)
		}})
	lab.Must(t, err)
	x := &trial{Fleet: f, t: t, ctx: ctx, primary: f.DB.Primary(), proxy: f.Proxies[0]}
	x.app, err = f.Nodes[0].Connect(x.proxy.ClientAddr, lab.AppUser)
	lab.Must(t, err)
	x.app.SetMaxIdleConns(2 * clientCount)
	t.Cleanup(func() { x.note(x.app.Close()) })
	x.await("a failover is ready without loss", x.isReadyWithoutLoss)
	return x
}

func (x *trial) status() (c api.ClusterStatus) {
	if s, err := x.Status(x.ctx); err == nil && len(s.Clusters) > 0 {
		return s.Clusters[0]
	}
	return c
}

func (x *trial) isReadyWithoutLoss() bool {
	return x.status().Readiness.Level == model.ReadyWithoutLoss
}

// within reports whether something became true in time.
func (x *trial) within(d time.Duration, isTrue func() bool) bool {
	ctx, cancel := context.WithTimeout(x.ctx, d)
	defer cancel()
	return lab.Eventually(ctx, "", 10*time.Millisecond, func() (bool, string) { return isTrue(), "" }) == nil
}

func (x *trial) await(what string, isTrue func() bool) {
	x.t.Helper()
	if !x.within(time.Minute, isTrue) {
		x.t.Fatalf("waited in vain until %s: %+v", what, x.status().Readiness)
	}
}

// pass lets a time of the plan go by.
func (x *trial) pass(d time.Duration) {
	select {
	case <-time.After(d):
	case <-x.ctx.Done():
	}
}

func (x *trial) note(err error) {
	if err != nil {
		x.t.Log(err)
	}
}

func (x *trial) admin(statements ...string) { lab.Must(x.t, x.proxy.Exec(x.ctx, statements...)) }

// kills counts the KILL statements on the primary since the commits began to wait.
func (x *trial) kills() int {
	row, err := x.primary.Row(x.ctx, "SHOW GLOBAL STATUS LIKE 'Com_kill'")
	lab.Must(x.t, err)
	n, _ := strconv.Atoi(row["Value"])
	return n - x.killsBefore
}

// waiting returns the session that waits for a replica; the zero value if there is none.
func (x *trial) waiting() (s session) {
	_ = x.primary.DB().QueryRowContext(x.ctx, "SELECT ID, COALESCE(INFO, '') FROM information_schema.PROCESSLIST "+
		"WHERE STATE LIKE 'Waiting for semi-sync ACK%'").Scan(&s.id, &s.statement)
	return s
}

// inProxy returns the proxy's ID of a session; empty if the session is Remora's own.
func (x *trial) inProxy(s session) (id string) {
	x.note(x.proxy.Admin().QueryRowContext(x.ctx,
		"SELECT SessionID FROM stats_mysql_processlist WHERE info = '"+strings.ReplaceAll(s.statement, "'", "''")+"'").Scan(&id))
	return id
}

// letCommitsWait returns when a commit waits that no replica will acknowledge soon.
func (x *trial) letCommitsWait(l link, c *clients) {
	servers := x.Network.Others(x.Nodes...)
	x.killsBefore = x.kills()
	if l == cut {
		lab.Must(x.t, x.Network.Cut(x.ctx, lab.Partition(servers[:1], servers[1:])...))
	} else {
		x.slowDown(servers[0], servers[1:])
		c.startLargeCommit()
		x.await("the large commit is in the binary log", x.hasLargeLog)
	}
	x.await("a commit waits", func() bool { return x.waiting().id != "" })
}

// slowDown limits what a host sends to each of the others to 1 MB/s.
func (x *trial) slowDown(from *lab.Host, to []*lab.Host) {
	commands := "qdisc add dev eth0 root handle 1: htb\n"
	for n, h := range to {
		commands += fmt.Sprintf("class add dev eth0 parent 1: classid 1:%d htb rate 1mbps\n"+
			"filter add dev eth0 parent 1: protocol ip u32 match ip dst %s flowid 1:%[1]d\n", n+1, h.IP)
	}
	tc := exec.CommandContext(x.ctx, "tc", "-batch", "-")
	tc.Stdin = strings.NewReader(commands)
	if out, err := from.Output(tc); err != nil {
		x.t.Fatalf("tc: %v: %s", err, out)
	}
}

func (x *trial) hasLargeLog() bool {
	files, _ := filepath.Glob(filepath.Join(x.primary.DataDir(), "*.0000*"))
	return slices.ContainsFunc(files, func(name string) bool {
		info, err := os.Stat(name)
		return err == nil && info.Size() > 900*32000
	})
}

// promotion returns the record of the recovery that has promoted another server.
func (x *trial) promotion() (r model.Recovery, exists bool) {
	list, _ := x.Recoveries(x.ctx)
	n := slices.IndexFunc(list, func(r model.Recovery) bool { return r.Outcome.HasPromoted() })
	if n < 0 {
		return r, false
	}
	return list[n], true
}

// awaitPromotion gives Remora some seconds after the end of the primary, and more for a recovery
// that has begun. A shutdown that hangs is ended as systemd would, but sooner.
func (x *trial) awaitPromotion() (model.Recovery, bool) {
	isPromoted := func() bool {
		_, exists := x.promotion()
		return exists
	}
	if !x.within(25*time.Second, func() bool { return !x.primary.Running() || x.primary.Frozen() || isPromoted() }) {
		lab.Must(x.t, x.primary.Kill())
	}
	if !x.within(10*time.Second, isPromoted) {
		x.within(20*time.Second, func() bool { return isPromoted() || x.status().Recovery == nil })
	}
	return x.promotion()
}
