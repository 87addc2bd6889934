package answers

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// A comparison runs clients without Remora, and then with it.
type comparison struct {
	scripts     []*script
	hasPrograms bool
	// declared is proxysql.stateless_users.
	declared []string
	// switchesTwice adds a switchover for the sessions that the first one has left.
	switchesTwice bool
	// areMovesSilent is true if no client may get an error before the failover.
	areMovesSilent bool
}

func TestWithTheDefaults(t *testing.T) {
	comparison{scripts: scriptsOf(t, 1, usable()), hasPrograms: true, switchesTwice: seeds(t) > fewestSeeds}.run(t)
}

// Here Remora finds no sign that a client needs its insert ID: no program and no write contains it.
func TestWithClientsThatOnlyReadTheirInsertIDs(t *testing.T) {
	onlyRead := slices.DeleteFunc(usable(), func(m memory) bool {
		isPlainRead := m.use[0].action == asks && !strings.Contains(m.use[0].sql, "WHERE")
		return !isPlainRead || m.needsPrograms || m.leave[0] != insert
	})
	comparison{scripts: scriptsOf(t, 8, onlyRead)}.run(t)
}

func TestWithSomeUsersDeclaredStateless(t *testing.T) {
	declared := []string{toPrimary.user(true), byReadRules.user(true), toOther.user(true)}
	comparison{scripts: scriptsOf(t, 4, usable()), hasPrograms: true, declared: declared}.run(t)
}

func TestWithAllUsersDeclaredStateless(t *testing.T) {
	stateless := slices.DeleteFunc(scriptsOf(t, 2, usable()), func(s *script) bool { return !s.isStateless })
	comparison{scripts: stateless, declared: allUsers(), areMovesSilent: true}.run(t)
}

// The comparison drops clients that are wrong without Remora, so it would hide a mistake in the
// table of memories.
func TestEachMemoryIsRightOnOneServer(t *testing.T) {
	needsProxySQL(t)
	ctx := t.Context()
	server, err := lab.ForTest(t, lab.Options{}).Server(ctx, lab.ServerOptions{Name: "db", Writable: true})
	lab.Must(t, err)
	lab.Must(t, server.Exec(ctx, schema(true)...))
	var scripts []*script
	for _, m := range append(usable(), nothing) {
		scripts = append(scripts, &script{memory: m.name, route: toPrimary, pool: trustingPool, steps: slices.Concat(m.leave, m.use),
			rest: 50 * time.Millisecond})
	}
	c, err := startCrowd(ctx, scripts, []string{server.Addr}, withoutRemora)
	lab.Must(t, err)
	defer c.stop()
	lab.Must(t, c.awaitRounds(ctx, 3))
	c.stop()
	stored, err := readRows(ctx, server)
	lab.Must(t, err)
	for _, v := range violations(c.clients, stored, func(*script, phase) bool { return false }) {
		t.Error(v)
	}
}

func needsProxySQL(t *testing.T) {
	path, _, err := lab.ProxySQL(t.Context())
	lab.Must(t, err)
	if path == "" {
		suite.Unavailable(t, "a real ProxySQL in PROXYSQL_BIN: NOTHING has compared the answers with and without Remora")
	}
}

// usable returns the memories that the flavor has.
func usable() []memory {
	return slices.DeleteFunc(slices.Clone(memories), func(m memory) bool {
		return m.flavor != "" && m.flavor != lab.DefaultFlavor()
	})
}

// fewestSeeds have a client for each memory.
const fewestSeeds = 24

// seeds returns the number of `make test N=200`.
func seeds(t *testing.T) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("REMORA_N"), "0"))
	lab.Must(t, err)
	return n
}

// scriptsOf returns the clients of a share of the seeds: all for 1, a quarter for 4.
func scriptsOf(t *testing.T, share int, from []memory) (scripts []*script) {
	count := max(seeds(t)/share, fewestSeeds)
	for i := range uint64(count) {
		scripts = append(scripts, generate(suite.Seed()+i, from)...)
	}
	return scripts
}

func (c comparison) run(t *testing.T) {
	needsProxySQL(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	for _, s := range c.scripts { // more clients must not mean more load
		s.rest *= time.Duration(max(1, len(c.scripts)/100))
	}
	var judged []*script
	in := install(t, ctx, c, func(in *installation) { judged = in.baseline(ctx, c.scripts) })
	crowd, err := startCrowd(ctx, judged, in.ClientAddrs(), idle)
	lab.Must(t, err)
	defer c.judge(ctx, in, crowd) // also if a phase fails, because the answers may explain that
	lab.Must(t, crowd.awaitRounds(ctx, 2))
	during := func(p phase, act func(context.Context)) {
		// On a busy machine the replicas fall behind, until Remora refuses a switchover.
		lab.Must(t, crowd.betweenRounds(ctx, in.CaughtUp))
		if p == failover { // it comes at once, and must find the clients at different steps
			lab.Must(t, crowd.awaitSuccess(ctx))
		}
		t.Logf("phase: %s", p)
		crowd.phase.Store(p)
		act(ctx)
		lab.Must(t, crowd.awaitSuccess(ctx))
	}
	during(switchover, in.switchOver)
	if c.switchesTwice {
		during(switchover, in.switchOver)
	}
	during(cancelled, in.cancelSwitchover)
	during(failover, in.failOver)
}

// baseline returns the scripts that are always right without Remora. A client can be right by luck,
// if ProxySQL happens to give it the same connection again. So at first, ProxySQL closes each
// connection that a session gives back. The remaining clients then run with the normal settings.
func (in *installation) baseline(ctx context.Context, all []*script) []*script {
	right := all
	for _, settings := range []map[string]string{
		// The sleep makes even a new connection too old.
		{"mysql-connection_max_age_ms": "1", "mysql-init_connect": "DO SLEEP(0.02)"},
		{"mysql-connection_max_age_ms": "0", "mysql-init_connect": ""},
	} {
		in.admin(ctx, setVariables(settings)...)
		in.publish(ctx, "VARIABLES")
		crowd, err := startCrowd(ctx, right, in.ClientAddrs(), withoutRemora)
		lab.Must(in.t, err)
		err = crowd.awaitRounds(ctx, 2)
		crowd.stop()
		lab.Must(in.t, err)
		stored, err := readRows(ctx, in.DB.Primary(), in.other)
		lab.Must(in.t, err)
		right = alwaysRight(crowd.clients, stored)
		in.t.Logf("with %v, %d of %d clients are right", settings, len(right), len(crowd.clients))
	}
	if len(right) < len(all)/3 {
		in.t.Fatalf("only %d of %d clients are right without Remora", len(right), len(all))
	}
	return right
}

func (c comparison) judge(ctx context.Context, in *installation, crowd *crowd) {
	crowd.stop()
	primary, err := in.Primary(ctx)
	lab.Must(in.t, err)
	stored, err := readRows(ctx, primary, in.other)
	lab.Must(in.t, err)
	summary := fmt.Sprintf("%s on %s: %d of %d clients are right without Remora\n%s", in.t.Name(), lab.DefaultFlavor(),
		len(crowd.clients), len(c.scripts), report(crowd.clients, stored))
	for line := range strings.Lines(summary) {
		fmt.Print("MEASURED ", line)
	}
	for _, v := range violations(crowd.clients, stored, c.allowsError) {
		in.t.Error(v)
	}
}

func (c comparison) allowsError(s *script, p phase) bool {
	if s.route == toOther {
		return false
	}
	return p == failover || !c.areMovesSilent
}
