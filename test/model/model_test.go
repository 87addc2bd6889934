package model

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/suite"
)

// options are the switches of the three models.
var options = []string{
	"SEMI",       // durability: semi_sync instead of async
	"SWITCHOVER", // a switchover instead of a failover
	"AGENT",      // the switchover does not wait for the proxy
	"REOPEN",     // the old primary returns and crashes at any time, and the failover may reopen it

	// Faults.
	"HUNG",        // the proxy is never fenced
	"PAUSE",       // the proxy and its sidecar stop together, and resume
	"DISK",        // the sidecar applies routes, but cannot store them
	"SPLIT",       // the leader cannot read some replicas
	"STOPPED",     // some replicas were stopped before the failover
	"RESTART",     // a replica restarts, reconnects and acknowledges
	"RESTART_ANY", // also one that was stopped before the failover
	"LISTS",       // the leader does not know which replicas the route of the proxy lists
	"LATE",        // a statement of the deposed leader runs at any later time
	"BATCH",       // so does a batch: stop, change and start; it needs the lock that the next leader takes

	// Deliberate mistakes.
	"NO_WAIT",     // promote before the last confirmation has expired
	"ONE_SERVER",  // change only the new primary, although a majority confirms a route
	"NO_CHAIN",    // let a replica confirm whatever its source is
	"NEWEST_LIST", // ignore replicas that only some routes list
	"NO_EPOCH",    // apply a delayed route
	"NO_STORE",    // acknowledge a route that is not stored
	"OLD_LEDGER",  // after the end of a lease, route before the ledger is current
	"NO_STOP",     // ignore replicas that still receive from the old primary
	"TRUST_STOP",  // commit the route while a stopped replica still has the old source
	"UNNAMED",     // ignore a replica that may have acknowledged and cannot be read
	"NO_CLOSE",    // switch over while the old primary is writable
	"NO_COMPARE",  // complete a switchover because the new primary is writable, whatever it has
	"NO_LOCK",     // read a server without ending the session of the deposed leader
	"UNSYNCED",    // reopen an old primary that does not sync its commits
	"REPOINT",     // delete the relay log of a replica that returns to the old primary

	// sites.pml. Its first number is the highest generation.
	"SITES",
	"RESTORE",    // a ledger is restored from an older backup
	"COLD",       // all sidecars and the primary of a site restart
	"TAKEOVER",   // a person takes over, although the other site may be alive
	"TIMEOUT",    // mistake: undo a seal after a timeout
	"NO_FINAL",   // mistake: open without the sealed history
	"NO_ASK",     // mistake: trust a restored ledger
	"NO_DECLINE", // mistake: open because the other site is a standby now
	"NO_RECHECK", // mistake: undo a seal although the other site has more transactions

	// lone.pml. Its first number is that of the writes. It also has NO_LOCK.
	"LONE",
	"OFF_FIRST",     // mistake: turn semi-sync off before the record is committed
	"IN_RECOVERY",   // mistake: let the old primary go alone during a failover
	"OLD_PROOF",     // mistake: accept a proof from before the last lowering
	"NO_CATCH_UP",   // mistake: end the record before the replica has the commits
	"IGNORE_RECORD", // mistake: replace a lone primary

	"REACH", // report when the new primary confirms a write, to show that the protocol can finish
}

// The results of a search.
const (
	holds      = "holds"
	twoWriters = "two writers"
	loss       = "loss"
	finishes   = "finishes"
)

// configuration is one search. Only the long tests run the large ones.
type configuration struct {
	servers int
	options string
	want    string
	isLarge bool
}

var configurations = []configuration{
	{2, "LATE", holds, true},
	{3, "SPLIT LISTS", holds, false},
	{3, "SPLIT LISTS LATE", holds, true},
	{4, "SPLIT LISTS", holds, true},
	{5, "SPLIT", holds, true},
	{3, "DISK SPLIT LISTS", holds, true},
	{3, "DISK SEMI RESTART", holds, true},
	{2, "SEMI HUNG RESTART", holds, true},
	{3, "SEMI HUNG RESTART", holds, false},
	{3, "SEMI HUNG LATE", holds, false},
	{3, "SEMI PAUSE LATE", holds, true},
	{3, "SEMI PAUSE SPLIT STOPPED RESTART", holds, true},
	{4, "SEMI HUNG RESTART", holds, true},
	{4, "SEMI HUNG SPLIT STOPPED", holds, true},
	{2, "SWITCHOVER SEMI AGENT LATE", holds, false},
	{3, "SWITCHOVER SEMI AGENT LATE", holds, true},
	{3, "SWITCHOVER AGENT LATE", holds, true},
	{3, "SWITCHOVER PAUSE", holds, true},
	{4, "SWITCHOVER AGENT", holds, true},
	{3, "SPLIT BATCH", holds, true},
	{3, "SEMI HUNG BATCH", holds, true},
	{3, "SEMI PAUSE SPLIT BATCH", holds, true},
	{3, "SWITCHOVER SEMI AGENT BATCH", holds, true},

	{2, "REOPEN SEMI HUNG", holds, false},
	{2, "REOPEN LATE", holds, true},
	{3, "REOPEN SPLIT", holds, true},
	{3, "REOPEN SEMI HUNG", holds, true},
	{2, "REOPEN SEMI HUNG BATCH", holds, true},
	{2, "REOPEN UNSYNCED", loss, true},
	{2, "REOPEN SEMI REPOINT", loss, true},

	{3, "DISK REACH", finishes, true},
	{3, "SPLIT REACH", finishes, true},
	{3, "SEMI HUNG REACH", finishes, false},
	{3, "SWITCHOVER REACH", finishes, true},

	// The limits that docs/internals/guarantees.md states.
	{3, "PAUSE", twoWriters, true},
	{3, "SEMI HUNG STOPPED RESTART RESTART_ANY", loss, true},
	{3, "SEMI HUNG RESTART LATE", loss, true},

	{3, "NO_WAIT", twoWriters, true},
	{3, "ONE_SERVER", twoWriters, false},
	{3, "NO_CHAIN", twoWriters, true},
	{4, "LISTS NEWEST_LIST", twoWriters, true},
	{3, "DISK NO_STORE", twoWriters, true},
	{3, "NO_EPOCH", twoWriters, true},
	{3, "OLD_LEDGER", twoWriters, true},
	{3, "SEMI NO_STOP", loss, true},
	{3, "SEMI HUNG RESTART TRUST_STOP", loss, false},
	{3, "SEMI SPLIT UNNAMED", loss, true},
	{3, "SEMI HUNG BATCH NO_LOCK", loss, false},
	{3, "SWITCHOVER AGENT NO_CLOSE", loss, true},
	{2, "SWITCHOVER AGENT LATE NO_COMPARE", loss, true},

	{3, "LONE", holds, false},
	{3, "LONE REACH", finishes, true},
	{3, "LONE OFF_FIRST", loss, false},
	{3, "LONE NO_LOCK", loss, true},
	{3, "LONE IN_RECOVERY", loss, true},
	{3, "LONE OLD_PROOF", loss, true},
	{3, "LONE NO_CATCH_UP", loss, true},
	{3, "LONE IGNORE_RECORD", loss, true},

	{1, "SITES RESTORE COLD", holds, false},
	{2, "SITES RESTORE COLD", holds, true},
	{1, "SITES REACH", finishes, true},
	{1, "SITES TAKEOVER", twoWriters, true},
	{1, "SITES TIMEOUT", twoWriters, false},
	{1, "SITES NO_FINAL", loss, true},
	{1, "SITES RESTORE NO_ASK", twoWriters, true},
	{1, "SITES RESTORE NO_DECLINE", twoWriters, true},
	{1, "SITES RESTORE NO_RECHECK", loss, true},
}

func TestModel(t *testing.T) {
	if testing.Short() {
		t.Skip("the searches take longer than -short permits")
	}
	if _, err := exec.LookPath("spin"); err != nil {
		suite.Missing(t, "the Debian packages spin and gcc")
	}
	for _, c := range configurations {
		if c.isLarge && !suite.IsLong() {
			continue
		}
		t.Run(strconv.Itoa(c.servers)+" "+c.options, func(t *testing.T) {
			t.Parallel()
			s := search{t, t.TempDir(), c}
			file := map[string]string{"SITES": "sites.pml", "LONE": "lone.pml"}[strings.Fields(c.options)[0]]
			model, err := os.ReadFile(cmp.Or(file, "protocol.pml"))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(s.dir, "protocol.pml"), model, 0o600); err != nil {
				t.Fatal(err)
			}
			got, states := s.result()
			t.Logf("%s, %s states", got, states)
			if got != c.want {
				t.Errorf("the result is %q, want %q\n%s", got, c.want, s.trail())
			}
		})
	}
}

// search runs Spin for one configuration in a directory.
type search struct {
	t   *testing.T
	dir string
	configuration
}

func (s search) run(program string, args ...string) string {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), program, args...)
	cmd.Dir = s.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", program, err, out)
	}
	return string(out)
}

func (s search) spin(args ...string) string {
	chosen, flags := strings.Fields(s.options), []string{"-DN=" + strconv.Itoa(s.servers)}
	for _, o := range slices.Concat(options, chosen) {
		if !slices.Contains(options, o) {
			s.t.Fatalf("the model has no option %s", o)
		}
		value := "=0"
		if slices.Contains(chosen, o) {
			value = "=1"
		}
		flags = append(flags, "-D"+o+value)
	}
	return s.run("spin", slices.Concat(flags, args, []string{"protocol.pml"})...)
}

var (
	violation  = regexp.MustCompile(`assertion violated.*`)
	stored     = regexp.MustCompile(`\S+ states, stored`)
	assignment = regexp.MustCompile(`(?m)^\t\t(\S+) = (\d+)$`)
	temporary  = regexp.MustCompile(`^(.|most|one_.*|is_sure|is_outvoted)$`)
)

// result returns what the search found, and the number of states.
func (s search) result() (result, states string) {
	s.spin("-a")
	// Most searches take less time than the optimizer would.
	s.run("gcc", "-O0", "-w", "-DSAFETY", "-DNOREDUCE", "-DMEMLIM=4000", "-o", "pan", "pan.c")
	out := s.run("./pan", "-m1000000", "-w24", "-n")
	states, _, _ = strings.Cut(stored.FindString(out), " ")
	switch found := violation.FindString(out); {
	case strings.Contains(found, "new_confirmed"), strings.Contains(found, "is_second"),
		strings.Contains(found, "writable[(1-s)]"):
		return twoWriters, states
	case strings.Contains(found, "has["), strings.Contains(found, "has_"):
		return loss, states
	case found != "":
		return finishes, states
	case !strings.Contains(out, "errors: 0") || strings.Contains(out, "not completed") ||
		strings.Contains(out, "too small"):
		s.t.Fatalf("the search is incomplete:\n%s", out)
	}
	return holds, states
}

// trail returns the changes of the state on a short way to the violation; empty if there is none.
func (s search) trail() string {
	if _, err := os.Stat(filepath.Join(s.dir, "protocol.pml.trail")); err != nil {
		return ""
	}
	s.run("gcc", "-O1", "-w", "-DBFS", "-DNOREDUCE", "-DMEMLIM=4000", "-o", "pan", "pan.c")
	s.run("./pan")
	var changes []string
	values := map[string]string{}
	for _, m := range assignment.FindAllStringSubmatch(s.spin("-t", "-g", "-p"), -1) {
		if cmp.Or(values[m[1]], "0") != m[2] && !temporary.MatchString(m[1]) {
			values[m[1]], changes = m[2], append(changes, m[1]+" = "+m[2])
		}
	}
	return strings.Join(changes, "\n")
}
