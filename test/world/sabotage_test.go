package world

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sabotage is a mistake that the simulation must find. It is no switch in the
// product: the text of a file is replaced in a copy, and a test binary is built
// with that copy in its place.
type sabotage struct {
	name     string
	file     string // in the module
	old, new string // old stands in the file exactly once
	breaks   string // how the failures that count begin, separated by |
	more     []edit // further places
}

type edit struct{ file, old, new string }

var sabotages = []sabotage{
	{
		// The wait for a proxy that may confirm its route also outlasts a lease from the leader. The
		// second edit limits that wait to silent proxies.
		name: "skip the wait for leases", file: "sidecar/heartbeat/evidence.go",
		old:    "p.Node, p.LeaseExpired = n.Name, left <= 0 && (",
		new:    "p.Node, p.LeaseExpired = n.Name, left <= 1<<62 || left <= 0 && (",
		breaks: twoWriters,
		more:   []edit{{"failover/facts/silent.go", "(p.Silent || p.Satisfies(epoch))", "p.Silent"}},
	},
	{
		name: "grant a lease without a quorum round", file: "sidecar/heartbeat/receiver.go",
		old:    "if err := verify(ctx); err != nil {",
		new:    "if err := ctx.Err(); err != nil {",
		breaks: "leases",
	},
	{
		name: "acknowledge before fencing", file: "sidecar/proxy/reconciler.go",
		old:    "	p, err := k.Admin.Apply(ctx, want, hg)\n",
		new:    "	k.report(topology.Proxy{Epoch: want.Epoch, Mode: want.Mode})\n	p, err := k.Admin.Apply(ctx, want, hg)\n",
		breaks: "invariant 1|invariant 7",
	},
	{
		name: "ignore what the ledger must have reached", file: "sidecar/lease/holder.go",
		old:    "(newest, enough bool) {\n",
		new:    "(newest, enough bool) {\n	has = 1 << 62\n",
		breaks: "invariant 2|invariant 10",
	},
	{
		name: "route before there is a lease", file: "sidecar/lease/holder.go",
		old:    "last: now, Until: now.Boot,",
		new:    "last: now, Until: now.Boot + time.Hour,",
		breaks: "invariant 1|invariant 2|invariant 7|invariant 10",
	},
	{
		// Where errant transactions are seen, they refuse before this is asked.
		name: "sort divergent sets, and see no errant transactions", file: "failover/facts/position.go",
		old:    "{ return gtid.OrderOf(p.Covers(o), o.Covers(p)) }",
		new:    "{\n	return gtid.OrderOf(p.Covers(o) || !o.Covers(p), o.Covers(p))\n}",
		breaks: "invariant 5",
		more: []edit{{"failover/facts/errant.go", "if i == nil || i.State == nil || i == f.Primary {",
			"if i == nil || i.State == nil || i != f.Primary || i == f.Primary {"}},
	},
	{
		name: "promote one with errant transactions", file: "failover/facts/errant.go",
		old:    "if i == nil || i.State == nil || i == f.Primary {",
		new:    "if i == nil || i.State == nil || i != f.Primary || i == f.Primary {",
		breaks: "invariant 5",
	},
	{
		name: "act without verified leadership", file: "sidecar/leader/executor.go",
		old:    "err := e.raft.Verify(bounded)",
		new:    "err := bounded.Err()",
		breaks: "invariant 3",
	},
	{
		name: "promote before the relay log is applied", file: "failover/plan/failover.go",
		old:    "			gatherTransactions(p, &ch)\n",
		new:    "",
		breaks: "invariant 4",
	},
	{
		name: "make a divergent old primary a replica", file: "failover/repair/repairs.go",
		old:    "return f.Covers(f.Primary.State, i.State) && !facts.RefusesRows(f.Primary.State, i.State) &&",
		new:    "return !facts.RefusesRows(f.Primary.State, i.State) &&",
		breaks: "invariant 5",
	},
	{
		name: "commit the route before the promotion", file: "failover/plan/plan.go",
		old:    "	p.add(append([]failover.Step{step}, p.followBeside(to)...)...)",
		new:    "	_ = append([]failover.Step{step}, p.followBeside(to)...)",
		breaks: "invariant 8",
	},
	{
		name: "leave replicas acknowledging for the old primary", file: "failover/plan/durability.go",
		old:    "	might, unknown := mightAcknowledge(p, ref)\n",
		new:    "	might, unknown := mightAcknowledge(p, ref)\n	might, unknown = nil, 0\n",
		breaks: "invariant 1|invariant 4|invariant 7",
		more: []edit{
			{"failover/plan/failover.go", "	awaited, why := proxiesToAwait(p)\n	stops := stopSteps(p)\n", "	awaited, why := proxiesToAwait(p)\n	stops := stopSteps(p)[:0]\n"},
			{"failover/plan/failover.go", "		if !attachReplicas(p) {\n			return\n		}\n", ""},
		},
	},
	{
		name: "trust a relay log across a restart", file: "failover/promotion/acknowledged.go",
		old:    "	return !f.Policy.Server(f.PrimaryAddr).Ignore && ",
		new:    "	return f.Snapshot == nil && ",
		breaks: "invariant 4",
		more: []edit{
			{"failover/promotion/acknowledged.go", "ch.lacking(); words != \"\" &&", "ch.lacking(); words == \"-\" &&"},
			{"failover/topology/history.go", "		lost = had.SubtractCertain(now)\n", "		_ = had.SubtractCertain(now)\n"},
		},
	},
	{
		name: "promote without a test write", file: "test/world/acts.go",
		old:    "	if err := s.admitWrites(); err != nil {\n		return err\n	}\n",
		new:    "",
		breaks: "promotion",
	},
	{
		name: "forget to open the old primary when a switchover is rolled back", file: "failover/plan/rollback.go",
		old:    "	if !untouched && (!from.Fresh() || !from.State.Writable() || lacking) {\n		p.add(failover.Step{Act: failover.SetWritable,",
		new:    "	if from == nil && lacking && untouched {\n		p.add(failover.Step{Act: failover.SetWritable,",
		breaks: "invariant 8",
	},
	{
		name: "take each name for a server", file: "failover/topology/merge.go",
		old:    "	return opt.Members.unite(instances)\n",
		new:    "	return instances\n",
		breaks: "invariant 11",
		more: []edit{admitAll, {"sidecar/leader/discovery.go", "if !c.Snapshot.Instance(c.Snapshot.Resolve(a)).Fresh() {",
			"if a != \"\" {"}},
	},
	{
		name: "take whoever answers for the instance", file: "failover/topology/merge.go",
		old:    "marked != nil {",
		new:    "marked != nil && false {",
		breaks: "invariant 12",
		more:   []edit{admitAll},
	},
	{
		name: "without a leader, ignore the source of a replica", file: "failover/topology/confirm.go",
		old: "case source != l.Source:", new: "case source == \"-\":", breaks: twoWriters,
	},
	{
		name: "without a leader, ignore a replica that cannot be read", file: "failover/topology/confirm.go",
		old:    "	if v.Reach != Answered || v.State == nil {\n",
		new:    "	if v.Reach != Answered && l.Addr != r.Writer {\nreturn \"\"\n}\n	if v.Reach != Answered || v.State == nil {\n",
		breaks: twoWriters,
	},
	{
		name: "without a leader, count the lease from the end of the reading", file: "sidecar/lease/holder.go",
		old: "confirmation{route, asked.At + ttl}", new: "confirmation{route, now + ttl}", breaks: twoWriters + "|invariant 10",
	},
	{
		name: "without a leader, let the watchdog keep any route", file: "sidecar/proxy/watchdog.go",
		old: "Confirm(ctx, route); err != nil {\n		return err", new: "Confirm(ctx, route); err != nil {\n		return nil",
		breaks: twoWriters,
	},
	{
		name: "without a leader, never confirm", file: "sidecar/lease/confirm.go",
		old: "	k.Lease.Confirm(asked, route, route.LeaseTTL.D())\n", new: "	_ = asked\n", breaks: "invariant 13",
	},
	{
		name: "with a silent proxy, do not remove the source of the new primary", file: "failover/plan/failover.go",
		old: "	case p.Snapshot.State(p.target).IsReplica() || p.planned(failover.Repoint, p.target):\n",
		new: "	case len(p.missing()) == 0:\nreturn\ncase false:\n", breaks: twoWriters,
	},
	{
		name: "with a silent proxy, do not wait for its last confirmation", file: "failover/plan/failover.go",
		old: "p.Snapshot.TakenAt.Sub(since) >= p.Case.LeaseTime.D()", new: "true", breaks: twoWriters,
	},
	{
		name: "with a silent proxy, promote a replica that its route lacks", file: "failover/facts/silent.go",
		old: "len(nodes) == 0 || slices.Contains(f.Case.Promotable, a)", new: "len(nodes) >= 0 || slices.Contains(f.Case.Promotable, a)",
		breaks: twoWriters,
	},
	{
		name: "with a silent proxy, consider only the newest route", file: "internal/ledger/route.go",
		old: "if c.Observed { // no proxy", new: "if true { // no proxy", breaks: twoWriters,
	},
	{
		name: "members: start a fleet although a listed node is silent", file: "sidecar/greeter.go",
		old: "case len(silent) > 0:", new: "case len(silent) > 2:", breaks: "invariant 14",
	},
	{
		name: "members: do not wait for a proxy that is still draining", file: "internal/ledger/node.go",
		old: "n.Proxy && n.Phase != Drained && n.Serves(cluster)", new: "n.Proxy && n.Phase == \"\" && n.Serves(cluster)",
		breaks: twoWriters,
		more:   []edit{{"sidecar/router.go", "r.closedFor.Store(asked)", "_ = asked"}},
	},
	{
		name: "members: do not wait for an agent", file: "internal/ledger/node.go",
		old: "n.Proxy && n.Phase != Drained && n.Serves(cluster)", new: "n.Proxy && n.Phase != Drained && n.Role != Agent",
		breaks: twoWriters,
	},
	{
		name: "members: an agent confirms its route after its removal", file: "sidecar/lease/confirm.go",
		old: "k.TTL-k.Lease.Left() > *k.Limit", new: "false", breaks: twoWriters + "|invariant 10",
	},
}

const twoWriters = "invariant 1:|invariant 7"

// admitAll takes away what every act asks a server for besides.
var admitAll = edit{"sidecar/verify.go", "	return func(a topology.Addr, id string) error {\n",
	"	return func(a topology.Addr, id string) error {\n		id = \"\"\n"}

// TestSabotages proves that the simulation can fail: it finds each mistake within
// 10,000 schedules. It takes minutes; SIM_SABOTAGE picks some by name, "all" all.
func TestSabotages(t *testing.T) {
	pick := os.Getenv("SIM_SABOTAGE")
	for _, s := range sabotages {
		t.Run(s.name, func(t *testing.T) {
			edits := append([]edit{{s.file, s.old, s.new}}, s.more...)
			if _, err := replacements(t.TempDir(), moduleDir, edits); err != nil { // whether it is played or not
				t.Fatal(err)
			}
			if pick == "" || pick != "all" && !strings.Contains(s.name, pick) {
				t.Skip("make sabotage plays it")
			}
			r := run{bin: newSimulator(t, edits...), n: 10000, from: 1, until: strings.Split(s.breaks, "|")}
			r.play(t)
			if r.failed == nil {
				t.Fatalf("not found in %d schedules", r.n)
			}
			t.Logf("found after %d schedules, seed %d: %s", r.next.Load(), r.failed.Seed, r.why)
		})
	}
}

const moduleDir = "../.."

// replacements writes edited copies of source files into a directory. It returns their names by the
// absolute names of the originals, as go build -overlay expects them.
func replacements(dir, root string, edits []edit) (map[string]string, error) {
	replace := map[string]string{}
	for _, e := range edits {
		source, err := filepath.Abs(filepath.Join(root, e.file))
		if err != nil {
			return nil, err
		}
		from := source
		if done := replace[source]; done != "" {
			from = done // a further place in the same file
		}
		text, err := os.ReadFile(from)
		if err != nil {
			return nil, err
		}
		if n := bytes.Count(text, []byte(e.old)); n != 1 {
			return nil, fmt.Errorf("%s contains %d times what is to be replaced, want once: %q", e.file, n, e.old)
		}
		copied := filepath.Join(dir, filepath.Base(e.file))
		if err := os.WriteFile(copied, bytes.Replace(text, []byte(e.old), []byte(e.new), 1), 0o600); err != nil {
			return nil, err
		}
		replace[source] = copied
	}
	return replace, nil
}
