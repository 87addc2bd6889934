package world

import (
	"bytes"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/suite"
)

// sabotage is a mistake that the simulation must find. The product has no switch for it. One
// simulator is built from edited copies of the source files, and contains all mistakes.
type sabotage struct {
	name   string // it begins with the kind of cluster, unless that is replication
	breaks string // how the failures that count begin, separated by |
	seed   uint64 // where the search starts: a seed that has found it before
	edits  []edit // in the new text, SABOTAGED is true while this mistake is played
}

// edit replaces a text that occurs exactly once in a file.
type edit struct{ file, old, new string }

// prefix inserts code before a text.
func prefix(file, code, text string) edit { return edit{file, text, code + text} }

// skip skips a statement.
func skip(file, statement string) edit {
	return edit{file, statement, "if !SABOTAGED {\n" + statement + "\n}"}
}

// always and never make a condition true or false.
func always(file, condition string) edit {
	return edit{file, condition, "(SABOTAGED || " + condition + ")"}
}

func never(file, condition string) edit {
	return edit{file, condition, "(!SABOTAGED && (" + condition + "))"}
}

// judged begins the failures that only the judge of statements finds.
const judged = "statement about "

const twoWriters = "invariant 1:|invariant 7"

var (
	seeNoErrant = always("failover/assess/divergence_errant.go", "s == nil || s.state == nil || s == c.Primary")
	// trustLastReading removes the comparison with the last reading of the primary, which often
	// prevents the same loss.
	trustLastReading = edit{"failover/replication/promotion/acknowledged.go", "ch.final()); words",
		"ch.final()); !SABOTAGED && words"}
	// admitAll removes the check of the server's identity before each act.
	admitAll = edit{"sidecar/verify.go", "	return func(a topology.Addr, id string) error {\n",
		"	return func(a topology.Addr, id string) error {\nif SABOTAGED {\nid = \"\"\n}\n"}
)

var sabotages = []sabotage{
	{"lone: turn semi-sync off before the record", "invariant 20", 6, []edit{
		always("sidecar/leader/runner/lowered.go", "!step.Limits.LowersWait"),
	}},
	{"lone: end the record before the replica has caught up", "invariant 4", 33, []edit{
		prefix("failover/assess/semisync_lowered.go", "case SABOTAGED && inForce > 0:\nr.Lowered = nil\n", "case x.Proof == nil:"),
		always("failover/assess/semisync.go", "lacks == 0"),
		trustLastReading,
	}},
	{"lone: replace a lone primary", "invariant 4", 19, []edit{
		always("failover/assess/semisync_lowered.go", "!c.Lowered().IsAlone()"),
		never("raft/ledger/lowered.go", "isAlone && in.Kind == model.KindFailover"),
		trustLastReading,
	}},
	{"guarantee: let one waived rule lift another", "invariant 16", 1, []edit{
		prefix("failover/model/guarantee.go", "if SABOTAGED {\nreturn len(w) > 0\n}\n", "return w.Has(RuleTooFewReplicas"),
	}},
	{"return: revert without a look at the server", "invariant 18", 1, []edit{
		always("raft/ledger/saved.go", "record.Unconfirmed.Union(beforeCrash).Contains(x.Data)"),
	}},
	{"return: revert without a guarantee", "invariant 18", 1, []edit{
		never("raft/ledger/saved.go", "!failover.ProvesUnacknowledged(x.Data)"),
	}},
	{"return: clone before the transactions are saved", "invariant 18", 36, []edit{
		never("failover/guard/destroys.go", "!wasAllowed && !k.IsSaved(k.step.Target, extra)"),
		always("failover/replication/repair/save.go", "!c.Policy.Repair.SaveErrant || set.Empty()"),
	}},
	{"second: delete logs that the survivor needs", "invariant 19", 1, []edit{
		never("failover/assess/divergence_returned.go", "o.Received.Contains(kept) != Yes"),
	}},
	{"second: wait for the dead primary", "invariant 6", 1, []edit{
		never("failover/replication/repair/returned.go", "PreparesFollower(c, step)"),
	}},
	{"guarantee: trust the policy", "invariant 17", 1, []edit{
		always("failover/assess/guarantee.go", "why == nil"),
	}},
	{"guarantee: forget an ignored server", "invariant 17", 1, []edit{
		never("failover/assess/guarantee.go", "wasIgnoredSince || c.countBeyond(c.Primary.Record.Excluded, has) > 0"),
	}},
	{"guarantee: forget a stranger", "invariant 4|invariant 17", 1, []edit{
		always("failover/assess/outsiders.go", "c.isHeld(a.Until)"),
	}},
	{"busy: promote without syncing", "invariant 4", 1, []edit{
		never("sidecar/leader/runner/executor.go", "opens && record.Undo.Has(model.RelaxedSyncing)"),
		never("failover/replication/plan/syncing.go", `isOpened || p.failureOf(step) == ""`),
	}},
	{"busy: trust a restarted server", "invariant 4", 1, []edit{
		never("failover/model/change.go", "relaxed.BootID != bootID"),
		never("failover/assess/integrity.go", "s.mayHaveLostRelaxedCommits()"),
	}},
	{"busy: leave the syncing relaxed", "invariant 6", 1, []edit{
		never("failover/replication/repair/restore.go", "!isWanted && s.IsRelaxed()"),
	}},
	// The wait for a proxy that may confirm its route also outlasts a lease from the leader. The
	// second edit limits that wait to silent proxies.
	{"skip the wait for leases", twoWriters, 271, []edit{
		{"sidecar/reporting/evidence.go", "n.Name, left <= 0 && ", "n.Name, SABOTAGED || left <= 0 && "},
		{"failover/assess/fencing_leases.go", "p.Silent || p.Satisfies(epoch)", "p.Silent || !SABOTAGED && p.Satisfies(epoch)"},
	}},
	{"grant a lease without a quorum round", "leases", 4, []edit{
		prefix("sidecar/reporting/receiver.go", "if SABOTAGED {\nverify = context.Context.Err\n}\n",
			"if err := verify(ctx); err != nil {"),
	}},
	{"acknowledge before fencing", twoWriters, 59, []edit{
		prefix("sidecar/proxy/reconciler.go", "if SABOTAGED && k.Acknowledged.wait(ctx, k.cluster, want.Epoch) == nil {\n"+
			"k.report(topology.Proxy{Epoch: want.Epoch, Mode: want.Mode})\n}\n", "p, err := k.Admin.Apply(ctx, want, hg)"),
	}},
	{"ignore what the ledger must have reached", twoWriters + "|invariant 2|invariant 10", 57, []edit{
		{"sidecar/lease/holder.go", "(newest, enough bool) {\n", "(newest, enough bool) {\nif SABOTAGED {\nhas = 1 << 62\n}\n"},
	}},
	{"route before there is a lease", "invariant 1|invariant 2|invariant 7", 30, []edit{
		{"sidecar/lease/holder.go", "last: now, Until: now.Boot,",
			"last: now, Until: now.Boot + map[bool]time.Duration{true: time.Hour}[SABOTAGED],"},
	}},
	// Errant transactions that Remora sees cause a refusal before the sets are sorted.
	{"sort divergent sets, and see no errant transactions", "invariant 5", 154, []edit{
		{"failover/assess/history.go", "gtid.OrderOf(h.Contains(o) == Yes, ",
			"gtid.OrderOf(h.Contains(o) == Yes || SABOTAGED && o.Contains(h) != Yes, "},
		seeNoErrant,
	}},
	{"promote one with errant transactions", "invariant 5", 154, []edit{seeNoErrant}},
	{"act without verified leadership", "invariant 3", 4, []edit{
		{"sidecar/leader/runner/executor.go", "err := e.Raft.Confirm(bounded)",
			"err := bounded.Err()\nif !SABOTAGED {\nerr = e.Raft.Confirm(bounded)\n}"},
	}},
	{"promote before the relay log is applied", "invariant 4", 1145, []edit{
		skip("failover/replication/plan/failover.go", "p.by.gather(&ch)"),
	}},
	{"make a divergent old primary a replica", "invariant 5", 5, []edit{
		always("failover/replication/repair/repairs.go", "s.Below(c.Primary).CanMove()"),
	}},
	{"commit the route before the promotion", "invariant 8", 5, []edit{
		skip("failover/replication/plan/plan.go", "p.add(slices.Concat(proxyWait, []model.Step{step}, p.followBeside(to))...)"),
	}},
	{"leave replicas acknowledging for the old primary", "invariant 1|invariant 4|invariant 7", 5, []edit{
		prefix("failover/assess/fencing.go", "if SABOTAGED {\nmight, unknown = nil, 0\n}\n",
			"if len(might)+unknown < ref.SemiSync.WaitCount {"),
		prefix("failover/replication/plan/failover.go", "if SABOTAGED {\nstops = nil\n}\n",
			"wait := []model.Step{{Kind: model.FenceProxies, Mode: p.In.Mode()"),
		never("failover/replication/plan/failover.go", "!attachReplicas(p)"),
	}},
	{"trust a relay log across a restart", "invariant 4", 547, []edit{
		never("failover/assess/semisync_quorum.go", "s.state != nil && s.state.BootID() != r.BootID && !c.acceptBootID(s, r)"),
		prefix("failover/assess/semisync_quorum.go", "case SABOTAGED && s.Fresh():\nlist = &q.Known\n",
			"case s.state != nil && s.state.BootID() != r.BootID, "),
		trustLastReading,
		skip("failover/model/topology/history.go", "lost = had.SubtractCertain(now)"),
	}},
	{"count replicas instead of naming them", "invariant 4", 147, []edit{
		prefix("failover/assess/semisync_quorum.go", "if ref := c.primaryReading(); SABOTAGED && ref != nil {\n"+
			"q.All, q.Known = ref.SemiSync.Clients, Addrs(xslices.Filter(c.Servers, (*Server).Fresh))\n}\n",
			"q.Needed = q.All - "),
	}},
	// The last readings of the primary and of the replica often prevent this loss too.
	{"clear \"may acknowledge\" before others have the transactions", "invariant 4", 31, []edit{
		{"failover/assess/semisync_quorum.go", "&& c.isHeld(a.Until)", "&& (c.isHeld(a.Until) || SABOTAGED && a.Until != nil)"},
		{"failover/replication/promotion/acknowledged.go", "lost := ch.lost\n", "lost := ch.lost\nif SABOTAGED {\nlost = nil\n}\n"},
		trustLastReading,
	}},
	{"promote without a test write", "promotion", 3669, []edit{
		{"test/world/acts.go", "if err := s.admitWrites(); err != nil {\n		return err\n	}\n",
			"if !SABOTAGED {\nif err := s.admitWrites(); err != nil {\nreturn err\n}\n}\n"},
	}},
	{"forget to open the old primary when a switchover is rolled back", "invariant 8", 430, []edit{
		skip("failover/replication/plan/rollback.go", "why = reopen(p, why)"),
	}},
	{"take each name for a server", "invariant 11", 291, []edit{
		prefix("failover/model/topology/merge.go", "if SABOTAGED {\nreturn servers\n}\n", "return opt.Members.unite(servers)"),
		always("sidecar/leader/discovery/discovery.go", "!c.Snapshot.Server(c.Snapshot.Resolve(a)).Fresh()"),
		always("sidecar/leader/discovery/discovery.go", "rules.Admits(a, isManaged)"),
		admitAll,
	}},
	{"take whoever answers for the server", "invariant 12", 16, []edit{
		never("failover/model/topology/merge.go", "marked != nil"), admitAll,
	}},
	{"without a leader, ignore the source of a replica", twoWriters, 10, []edit{
		prefix("failover/model/topology/confirm.go", "if SABOTAGED {\nsource = r.Writer\n}\n",
			"return Vote{Source: r.listedAs(source)}"),
	}},
	{"without a leader, ignore a replica that cannot be read", twoWriters, 308, []edit{
		prefix("failover/model/topology/confirm.go",
			"if SABOTAGED && v.Reach != Answered && l.Addr != r.Writer {\nreturn Vote{Source: r.Writer}\n}\n",
			"if v.Reach != Answered || v.State == nil {"),
	}},
	{"without a leader, count the lease from the end of the reading", twoWriters + "|invariant 10", 2063, []edit{
		prefix("sidecar/lease/holder.go", "if SABOTAGED {\nasked.At = now\n}\n", "if asked.jumps == l.jumps {"),
	}},
	{"without a leader, let the watchdog keep any route", twoWriters, 10, []edit{
		{"sidecar/proxy/watchdog.go", "Confirm(ctx, route); err != nil {\n",
			"Confirm(ctx, route); err != nil {\nif SABOTAGED {\nreturn nil\n}\n"},
	}},
	{"without a leader, never confirm", "invariant 13", 1309, []edit{
		skip("sidecar/lease/confirm.go", "k.Lease.Confirm(asked, route, route.LeaseTTL.D())"),
	}},
	{"without a leader, need every replica", "invariant 13", 48, []edit{
		{"failover/model/topology/confirm.go", "2*confirming > len(r.Replication)",
			"2*confirming > len(r.Replication) && (!SABOTAGED || first == nil)"},
	}},
	{"with a silent proxy, change only the new primary", twoWriters, 30, []edit{
		always("failover/assess/fencing_leases.go", "left >= len(may)"),
	}},
	{"with a silent proxy, do not wait for its last confirmation", twoWriters, 30, []edit{
		always("failover/assess/fencing_leases.go", "c.Snapshot.TakenAt.Sub(since) >= c.LeaseTime.D()"),
	}},
	{"with a silent proxy, count a replica that cannot be read", twoWriters, 44, []edit{
		prefix("failover/assess/fencing_leases.go", "case SABOTAGED && s != nil && !s.Fresh():\nleft++\n",
			"case s == nil || s == c.Primary || !hasLeft(s):"),
	}},
	{"with a silent proxy, consider only the newest route", twoWriters, 2051, []edit{
		{"raft/ledger/route.go", "if c.Observed { // no proxy", "if SABOTAGED || c.Observed { // no proxy"},
	}},
	{"members: start a fleet although a listed node is silent", "invariant 14", 1492, []edit{
		never("sidecar/greeter/greeter.go", "len(silent) > 0"),
	}},
	{"members: do not wait for a proxy that is still draining", twoWriters, 90, []edit{
		prefix("raft/ledger/node.go", "!(SABOTAGED && n.Phase != \"\") && ", "n.Phase != Drained && n.Serves(cluster)"),
		skip("sidecar/router/router.go", "r.closedFor.Store(asked)"),
	}},
	{"members: do not wait for an agent", twoWriters, 197, []edit{
		prefix("raft/ledger/node.go", "!(SABOTAGED && n.Role == Agent) && ", "!s.Specs.lacksHostgroups(cluster)"),
	}},
	{"members: an agent confirms its route after its removal", twoWriters + "|invariant 10", 67, []edit{
		never("sidecar/lease/confirm.go", "k.TTL-k.Lease.Left() > *k.Limit"),
	}},
	{"statements: guess a cause", judged + "cause", 17, []edit{
		prefix("sidecar/leader/heartbeat/heartbeat.go", "if SABOTAGED && stall.Cause == topology.CauseUnknown {\n"+
			"stall.Cause, stall.IsProven = topology.CauseStorage, true\n}\n", "hasReachedCommit := "),
	}},
	{"statements: hide a loss", judged + "loss: hidden", 43, []edit{
		never("failover/assess/loss.go", "r.Transactions > 0"),
	}},
	{"statements: invent a loss", judged + "loss: invented", 33, []edit{
		always("failover/model/lost.go", "known > 0"),
	}},
	{"sites: open without all transactions of the seal", "invariant 4", 1, []edit{
		always("failover/standby/site.go", "t.isReadyToOpen(other.Executed)"),
	}},
	{"sites: undo a seal without an answer", "invariant 1:", 89, []edit{
		never("failover/standby/site.go", "!t.isDeclined()"),
	}},
}

// envMistake contains the name of the sabotage that a simulator plays.
const envMistake = "SIM_MISTAKE"

// TestSabotages proves that the simulation can fail: it finds each mistake within 10,000 schedules,
// or within SIM_N.
func TestSabotages(t *testing.T) {
	edits := sabotageEdits(t)
	if _, err := replacements(t.TempDir(), moduleDir, edits); err != nil { // whether they are played or not
		t.Fatal(err)
	}
	suite.Long(t, "it searches thousands of schedules")
	bin := newSimulator(t, edits...)
	for _, s := range sabotages {
		t.Run(s.name, func(t *testing.T) {
			r := run{bin: simulator{bin.path, s.name}, n: number(t, envN, 10000), from: number(t, envSeed, s.seed),
				until: strings.Split(s.breaks, "|"), isJudged: strings.HasPrefix(s.breaks, judged)}
			if kind, _, _ := strings.Cut(s.name, ":"); slices.Contains(otherKinds, kind) {
				r.flavor = kind
			}
			r.isJudged = r.isJudged || r.flavor == returnFlavor // only then does Remora save and revert
			r.play(t)
			if r.failed == nil {
				t.Fatalf("not found in %d schedules", r.n)
			}
			t.Logf("found after %d schedules, seed %d: %s", r.failed.Seed-r.from+1, r.failed.Seed, r.why)
		})
	}
}

// sabotageEdits returns the edits of all sabotages. Each one takes effect only while envMistake
// names a sabotage that contains it.
func sabotageEdits(t *testing.T) (edits []edit) {
	var files []string
	conditions := map[edit][]string{}
	for _, s := range sabotages {
		for _, e := range s.edits {
			if conditions[e] == nil {
				edits, files = append(edits, e), append(files, e.file)
			}
			conditions[e] = append(conditions[e], fmt.Sprintf("environment.Getenv(%q) == %q", envMistake, s.name))
		}
	}
	for i, e := range edits {
		edits[i].new = strings.ReplaceAll(e.new, "SABOTAGED", "("+strings.Join(conditions[e], " || ")+")")
	}
	slices.Sort(files)
	for _, file := range slices.Compact(files) {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(moduleDir, file), nil, parser.PackageClauseOnly)
		if err != nil {
			t.Fatal(err)
		}
		clause := "package " + parsed.Name.Name + "\n"
		edits = append(edits, edit{file, clause, clause + "import environment \"os\"\n"})
	}
	return edits
}

const moduleDir = "../.."

// replacements writes edited copies of source files into a directory. It returns their names by the
// absolute names of the originals, as go build -overlay expects them.
func replacements(dir, root string, edits []edit) (map[string]string, error) {
	replace := map[string]string{}
	var mismatches error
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
			mismatches = errors.Join(mismatches,
				fmt.Errorf("%s contains %d times what is to be replaced, want once: %q", e.file, n, e.old))
		}
		copied := filepath.Join(dir, strings.ReplaceAll(e.file, "/", "_"))
		if err := os.WriteFile(copied, bytes.Replace(text, []byte(e.old), []byte(e.new), 1), 0o600); err != nil {
			return nil, err
		}
		replace[source] = copied
	}
	return replace, mismatches
}
