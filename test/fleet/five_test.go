package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// The roles in fiveServers.
const (
	oldPrimary = iota
	direct
	intermediate
	below
	delayed
)

// fiveServers replicate asynchronously; the last one an hour late.
var fiveServers = fleet.Options{
	Topology: lab.Spec{
		Servers: 5, Chain: map[int]int{below: intermediate}, Delayed: map[int]int{delayed: 3600},
		Server: lab.ServerOptions{Appliers: 4},
	},
	Policy: "anti_flap: 0s",
}

// TestFiveServers: a primary has a replica, a chain and a delayed replica. It dies with a write
// that only the delayed replica received. That replica has the most transactions, but is not a
// candidate.
func TestFiveServers(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, fiveServers, lab.LoadOptions{Writers: 3, Pace: 10 * time.Millisecond})
	nothingLost(t, ctx, f, load)
	before := snapshot(t, ctx, f)
	old := f.DB.Servers[oldPrimary]
	only := writeUnsent(t, ctx, f, old)
	must(t, old.Kill())
	must(t, each(ctx, f.DB.Servers[direct:delayed], (*lab.Server).StartReceiver))

	var promoted *lab.Server
	t.Run("a direct replica is promoted and the others follow", func(t *testing.T) {
		eventually(t, ctx, "another primary", func() (bool, string) {
			p, err := f.Primary(ctx)
			promoted = p
			return err == nil && p != old, fmt.Sprint(err)
		})
		if i := slices.Index(f.DB.Servers, promoted); i != direct && i != intermediate {
			t.Errorf("%s was promoted, which is neither of the direct replicas in time", promoted.Name)
		}
		// The relay log of the delayed replica has the last copy of a write, so an operator decides.
		late := f.DB.Servers[delayed].Addr
		if text := found(t, ctx, f, "ConnectedToWrongPrimary", late).Message; !strings.Contains(text, "relay log") {
			t.Errorf("the finding is %q", text)
		}
		remora(t, ctx, f, "", "server", "rejoin", fleet.Cluster, late, "--yes").want(t, 3, "only copy")
		remora(t, ctx, f, "", "server", "rejoin", fleet.Cluster, late, "--allow-data-loss", "--yes").want(t, 0)
		must(t, f.Converged(ctx))
		routed(t, ctx, f, promoted.Addr)
		eventually(t, ctx, "all to follow "+promoted.Name, func() (bool, string) {
			c, err := state(ctx, f)
			if err != nil {
				return false, err.Error()
			}
			for _, i := range c.Servers {
				if string(i.Addr) != old.Addr && i.Addr != c.Primary && !leadsTo(c.Servers, i.Addr, c.Primary) {
					return false, fmt.Sprintf("%s replicates from %q", i.Addr, i.Source)
				}
			}
			return true, ""
		})
		replica, err := f.DB.Servers[delayed].Replica(ctx)
		must(t, err)
		if replica == nil || replica.Delay != 3600 {
			t.Errorf("the delayed one follows with the state %+v, want a delay of 3600 s", replica)
		}
	})

	if t.Failed() {
		return
	}
	t.Run("the old primary is kept out with what it alone has", func(t *testing.T) {
		// A load begins when each of its clients has written.
		load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 3, Pace: 10 * time.Millisecond})
		must(t, err)
		stop := neverRouted(t, ctx, f, old.Addr)
		must(t, old.Start(ctx))
		keptOut(t, ctx, f, old, lastOf(t, ctx, old, only))
		stop()
		nothingLost(t, ctx, f, load)
		if diff := cmp.Diff(before.Policy, snapshot(t, ctx, f).Policy); diff != "" {
			t.Errorf("the policy is another one:\n%s", diff)
		}
	})
}

// writeUnsent writes on the primary what only the delayed replica receives, and
// gives the position after it.
func writeUnsent(t *testing.T, ctx context.Context, f *fleet.Fleet, p *lab.Server) (id string) {
	t.Helper()
	must(t, f.DB.CaughtUp(ctx))
	must(t, each(ctx, f.DB.Servers[direct:delayed], (*lab.Server).StopReceiver))
	must(t, p.Exec(ctx, "INSERT INTO lab.writes VALUES (0, 1)"))
	id, err := p.Position(ctx)
	must(t, err)
	eventually(t, ctx, "the delayed replica to receive "+id, func() (bool, string) {
		r, err := f.DB.Servers[delayed].Replica(ctx)
		if err != nil || r == nil {
			return false, fmt.Sprint(r, err)
		}
		received, err := gtid.Parse(r.Received)
		return err == nil && received.Contains(gtid.MustParse(id)), fmt.Sprint(r.Received, err)
	})
	return id
}

// leadsTo reports whether a server replicates from the primary, by itself or through others.
func leadsTo(list []api.ServerStatus, a, primary topology.Addr) bool {
	for range list {
		i := slices.IndexFunc(list, func(i api.ServerStatus) bool { return i.Addr == a })
		if i < 0 {
			return false
		}
		if a = list[i].Source; a == primary {
			return true
		}
	}
	return false
}

// snapshot is all that a decision about the cluster depends on.
func snapshot(t *testing.T, ctx context.Context, f *fleet.Fleet) (c model.Input) {
	t.Helper()
	eventually(t, ctx, "a snapshot", func() (bool, string) { // not while a leader is being elected
		out := remora(t, ctx, f, "", "cluster", "snapshot", fleet.Cluster)
		return out.code == 0 && json.Unmarshal([]byte(out.stdout), &c) == nil, out.stderr
	})
	return c
}

// keptOut checks that an old primary is read-only, that it is not rejoined, and that its extra
// transaction is listed.
func keptOut(t *testing.T, ctx context.Context, f *fleet.Fleet, old *lab.Server, alone gtid.Set) {
	t.Helper()
	sentence := found(t, ctx, f, "OldPrimaryDiverged", old.Addr).Message
	_, rest, _ := strings.Cut(sentence, "does not have: ")
	text, _, _ := strings.Cut(rest, ";")
	extra, err := gtid.Parse(text)
	if err != nil || !extra.Contains(alone) {
		t.Errorf("%s is not listed (%v): %s", alone, err, sentence)
	}
	eventually(t, ctx, old.Name+" is closed", func() (bool, string) {
		closed, err := old.Closed(ctx)
		return closed, fmt.Sprint(err)
	})
	// No step is left for it, and the earlier steps did not make it a replica.
	c := snapshot(t, ctx, f)
	for _, step := range repair.Repairs(assess.Of(&c)) {
		if step.Kind != model.SetReadOnly && step.Kind != model.SaveErrant { // the snapshot may be older than that
			t.Errorf("it is not left alone: %s, for %s", step, step.Reason)
		}
	}
	replica, err := old.Replica(ctx)
	must(t, err)
	if replica != nil {
		t.Errorf("%s was made a replica of port %d", old.Name, replica.SourcePort)
	}
}

// lastOf is the last transaction that a server wrote, of its position ("0-1-23", or
// "uuid:1-23,other-uuid:1-5").
func lastOf(t *testing.T, ctx context.Context, s *lab.Server, position string) gtid.Set {
	t.Helper()
	if s.Flavor() == lab.MariaDB {
		last := strings.LastIndex(position, "-") + 1
		return gtid.MustParse(fmt.Sprintf("%s(%s)", position[:last], position[last:]))
	}
	row, err := s.Row(ctx, "SELECT @@server_uuid AS own")
	must(t, err)
	for entry := range strings.SplitSeq(position, ",") {
		if entry = strings.TrimSpace(entry); strings.HasPrefix(entry, row["own"]) {
			last, err := strconv.Atoi(entry[strings.LastIndexAny(entry, ":-")+1:])
			must(t, err)
			return gtid.MustParse(fmt.Sprintf("%s:%d", row["own"], last))
		}
	}
	t.Fatalf("%s wrote none of %s", s.Name, position)
	return gtid.Set{}
}
