package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// upgrade is a fleet under load in which each node has its own installation of Remora.
type upgrade struct {
	t         *testing.T
	ctx       context.Context
	f         *fleet.Fleet
	load      *lab.Load
	watchdogs []*lab.Process

	// release is the commit of the old program.
	release  string
	old, new string
	// reader is the program that prints the records. It must know no field that the other one lacks.
	reader string
	// serial makes names and rows unique.
	serial int
}

func startRelease(t *testing.T, release string) *upgrade {
	l := newLab(t, lab.Options{})
	old, err := lab.BuildCommit(t.Context(), release)
	must(t, err)
	current, err := l.BuildTool(t.Context(), "github.com/remora-ha/remora/cmd/remora")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	t.Cleanup(cancel)
	u := &upgrade{t: t, ctx: ctx, release: release, old: old, new: current}
	installations := t.TempDir()
	u.f, err = fleet.Start(ctx, l, fleet.Options{
		Binary:   old,
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true}},
		Policy:   "anti_flap: 0s\nswitchover: {max_lag: 1m}",
		// 2909f6cf cannot set these in ProxySQL 3.0.14, and tells its user to do so.
		Variables: map[string]string{"mysql-query_retries_on_failure": "0",
			"mysql-kill_backend_connection_when_disconnect": "false"},
		AdjustSidecar: func(_ int, o *lab.SidecarOptions) {
			o.Binary = filepath.Join(installations, o.Name)
			must(t, os.Symlink(old, o.Binary))
		},
	})
	must(t, err)
	t.Logf("lab: proxies: %s", u.f.ProxyKind())
	u.watchdogs, err = u.f.StartWatchdogs(ctx)
	must(t, err)
	u.load, err = l.Load(ctx, lab.LoadOptions{Addrs: u.f.ClientAddrs(), Writers: 6, Pace: 50 * time.Millisecond})
	must(t, err)
	return u
}

// remora runs a command with the program that is installed on a node.
func (u *upgrade) remora(node int, args ...string) output {
	u.t.Helper()
	return runOn(u.t, u.ctx, u.f, node, "", u.f.Sidecars[node].Program(), args...)
}

// link replaces the program of a node, without a restart.
func (u *upgrade) link(node int, program string) {
	installed := u.f.Sidecars[node].Program()
	must(u.t, errors.Join(os.Remove(installed), os.Symlink(program, installed)))
}

func (u *upgrade) isOld(node int) bool {
	program, err := os.Readlink(u.f.Sidecars[node].Program())
	must(u.t, err)
	return program == u.old
}

func (u *upgrade) countOld() (n int) {
	for node := range u.f.Sidecars {
		if u.isOld(node) {
			n++
		}
	}
	return n
}

// install does on one node what docs/start/install.md says.
func (u *upgrade) install(node int, program string) {
	if u.leader() == node {
		u.lead((node + 1) % len(u.f.Sidecars))
	}
	u.link(node, program)
	u.remora(node, "config", "check").want(u.t, 0)
	must(u.t, u.f.Sidecars[node].Restart(u.ctx))
	must(u.t, u.watchdogs[node].Restart(u.ctx))
	u.awaitOpenProxy(node)
}

// awaitOpenProxy waits until the installed program of a node reports an open proxy and no problem.
func (u *upgrade) awaitOpenProxy(node int) {
	name, isOld := u.f.Sidecars[node].Name, u.isOld(node)
	eventually(u.t, u.ctx, "the open proxy of "+name, func() (bool, string) {
		status, err := u.f.Status(u.ctx)
		return slices.ContainsFunc(status.Nodes, func(n api.NodeStatus) bool {
			return n.Name == name &&
				n.Version != "" &&
				(n.Version == u.release) == isOld &&
				n.Leased &&
				n.WriterModes[fleet.Cluster] == topology.Open &&
				len(n.Problems) == 0
		}), fmt.Sprintf("%+v %v", status.Nodes, err)
	})
	must(u.t, u.f.Converged(u.ctx))
}

func (u *upgrade) leader() int {
	leader, err := u.f.Leader(u.ctx)
	must(u.t, err)
	return slices.Index(u.f.Sidecars, leader)
}

func (u *upgrade) lead(node int) {
	if leader := u.leader(); leader != node {
		u.remora(leader, "fleet", "transfer-leader", u.f.Sidecars[node].Name).want(u.t, 0)
	}
	must(u.t, u.f.Converged(u.ctx))
	if now := u.leader(); now != node {
		u.t.Fatalf("node%d leads instead of node%d", now+1, node+1)
	}
}

// addTokenAndDowntime returns the function that ends the downtime.
func (u *upgrade) addTokenAndDowntime() (end func()) {
	u.serial++
	node := u.leader()
	others, err := replicas(u.ctx, u.f)
	must(u.t, err)
	u.remora(node, "token", "create", fmt.Sprint("token", u.serial), "--role", "read").want(u.t, 0)
	u.remora(node, "server", "drain", fleet.Cluster, others[0].Addr, "--downtime-only", "--for", "1h", "--reason", "new disk").
		want(u.t, 0)
	return func() {
		u.remora(u.leader(), "server", "undrain", fleet.Cluster, others[0].Addr, "--downtime-only").want(u.t, 0)
	}
}

// leaveWorkOpen also schedules a switchover. It returns the function that ends both.
func (u *upgrade) leaveWorkOpen() (end func()) {
	later := time.Now().Add(time.Hour).Format(time.RFC3339)
	u.remora(u.leader(), "switchover", fleet.Cluster, "--at", later, "--yes").want(u.t, 0)
	endDowntime := u.addTokenAndDowntime()
	return func() {
		u.remora(u.leader(), "operation", "cancel", fleet.Cluster).want(u.t, 0)
		endDowntime()
	}
}

// killAndRejoin kills the primary, and makes it a replica after the failover.
func (u *upgrade) killAndRejoin(node int, diverges bool) fleet.Result {
	t := u.t
	awaitUptime(t, u.ctx, u.f)
	eventually(t, u.ctx, "the readiness for a failover", func() (bool, string) {
		c, err := state(u.ctx, u.f)
		return err == nil && c.Readiness.Level == model.ReadyWithoutLoss, fmt.Sprintf("%+v %v", c.Readiness, err)
	})
	r, err := u.f.ApplyFault(u.ctx, u.load, "kill", (*lab.Server).Kill, nil)
	must(t, err)
	t.Log(r)
	if r.To == r.From {
		t.Fatalf("%s was killed and is still the primary", r.From.Name)
	}
	if diverges {
		u.rejoinWithOwnRow(node, r.From)
	} else {
		_, err = u.f.ReturnServer(u.ctx, r.From)
		must(t, err)
	}
	must(t, u.f.CaughtUp(u.ctx))
	return r
}

func (u *upgrade) rejoinWithOwnRow(node int, old *lab.Server) {
	t := u.t
	u.serial++
	row := fmt.Sprintf("VALUES (900, %d)", u.serial)
	u.remora(node, "pause", fleet.Cluster, "--for", "1h", "--reason", "inspect the old primary").want(t, 0)
	must(t, old.Start(u.ctx))
	must(t, old.Exec(u.ctx, "INSERT INTO lab.writes "+row))
	u.remora(node, "resume", fleet.Cluster).want(t, 0)
	eventually(t, u.ctx, "the saved row", func() (bool, string) {
		files, err := api.ListRescued.Send(u.ctx, u.f.Client(node))
		if err != nil || len(files) == 0 {
			return false, fmt.Sprint(files, err)
		}
		saved := u.remora(node, "rescued", "show", files[0].ID)
		return mentions(saved.stdout, row), saved.stdout + saved.stderr
	})
	u.remora(node, "server", "rejoin", fleet.Cluster, old.Addr, "--discard", "--yes").want(t, 0)
	must(t, u.f.Converged(u.ctx))
}

// awaitSnapshots fills the log until every node has written a snapshot that contains all of the
// present records. The renewal of a promotion rule is an entry without an event.
func (u *upgrade) awaitSnapshots() {
	const snapshotThreshold = 1024
	client := u.f.Client(u.leader())
	status, err := api.GetStatus.Send(u.ctx, client)
	must(u.t, err)
	renewal := api.PropertiesRequest{Server: topology.Addr(u.f.DB.Servers[0].Addr), Promotion: "neutral",
		For: topology.Duration(time.Hour)}
	for range snapshotThreshold {
		must(u.t, api.SetProperties.Send(u.ctx, client, renewal, fleet.Cluster))
	}
	ctx, cancel := context.WithTimeout(u.ctx, 3*time.Minute) // Raft looks every 30 to 60 s
	defer cancel()
	for node, p := range u.f.Sidecars {
		must(u.t, lab.Eventually(ctx, "a snapshot on "+p.Name, 200*time.Millisecond, func() (bool, string) {
			index := u.snapshotIndex(node)
			return index > status.Index, fmt.Sprintf("the newest has the index %d, not more than %d", index, status.Index)
		}))
	}
}
