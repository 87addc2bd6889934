package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// todo returns the kinds and the subjects of actions: "start_server a:3306, failover b:3306".
func todo(list []advice.Action) string { return xslices.Join(list, ", ", advice.Action.String) }

// commands returns the commands of all actions.
func commands(list []advice.Action) string {
	return xslices.Join(xslices.Filter(list, func(a advice.Action) bool { return a.Command != "" }), "; ",
		func(a advice.Action) string { return a.Command })
}

func inWords(list []advice.Action) string { return xslices.Join(list, " ", advice.Action.Line) }

func restartedWithout(executed string) func(*topology.State) {
	return func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime, st.Executed = "2", true, topology.Duration(time.Minute), gtid.MustParse(executed)
	}
}

func blockedBy(b failover.Blockage) func(*failover.Case) {
	return func(c *failover.Case) {
		b.At = c.Snapshot.TakenAt
		c.Heartbeats.Blockages = []failover.Blockage{b}
	}
}

func TestTheNextStep(t *testing.T) {
	holder, alter := &failover.ServerSession{ID: 7}, &failover.ServerSession{ID: 9}
	diverged := has("0-1-100", "0-1-100,0-2-101")
	full := func(st *topology.State) { st.Connections, st.MaxConnections = 9, 9 }
	for name, tt := range map[string]struct {
		b     *build
		state failover.State
		want  string
	}{
		"all is well": {three(), failover.StateHealthy, ""},
		"a dead replica may have what the primary lost": {
			primary("a").replica("b").kill("b").change("a", restartedWithout("0-1-95")),
			failover.StateWritesBlocked, "start_server b:3306, force_writable a:3306"},
		"a person has set read_only": {three().change("a", func(st *topology.State) { st.ReadOnly = true }),
			failover.StateWritesBlocked, "set_writable a:3306"},
		"an ALTER waits for a transaction": {three().with(blockedBy(failover.Blockage{Instance: at("a"), IsLocked: true,
			Holder: holder, SchemaChange: alter})), failover.StateUnknown, "kill_session a:3306, kill_statement a:3306"},
		"nobody knows who has the lock": {three().with(blockedBy(failover.Blockage{Instance: at("a"), IsLocked: true})),
			failover.StateUnknown, "investigate a:3306"},
		"a lock stops an applier": {primary("a").replica("b", lag(time.Hour)).replica("c").with(blockedBy(failover.Blockage{
			Instance: at("b"), IsLocked: true, Holder: holder})), failover.StateDegraded, "kill_session b:3306"},
		"all connections are in use": {three().change("a", full), failover.StateUnknown, "fix a:3306"},
		"an admin interface is slow": {three().proxy("s2", func(p *topology.Proxy) { p.Hung = true }),
			failover.StateUnknown, "test_proxy s2, restart_proxy s2"},
		"a failover has just ended": {three().after(time.Minute), failover.StateNotReady, "acknowledge"},
		"a replica of a diverged server has diverged": {
			primary("a").replica("b", diverged).replica("c", under("b"), diverged).replica("d"),
			failover.StateDegraded, "discard c:3306"},
		"a delayed replica has another heartbeat period": {
			three().replica("d", beats(time.Hour), with(func(st *topology.State) {
				st.Sources[0].Delay = topology.Duration(time.Hour)
			})), failover.StateHealthy, ""},
	} {
		if v := Examine(tt.b.assessed()); v.State != tt.state || todo(v.Next.Actions) != tt.want {
			t.Errorf("%s: %s, %q: %s", name, v.State, todo(v.Next.Actions), v.Next.Cause)
		}
	}
}

func TestAWaitForTheApplierIsNoFailure(t *testing.T) {
	b := primary("a").replica("b", has("0-1-150", "0-1-120")).kill("a").begin().pass(10 * time.Second)
	for n := range b.c.Snapshot.Proxies {
		b.c.Snapshot.Proxies[n].Epoch, b.c.Snapshot.Proxies[n].Mode = b.c.Intent.Epoch, topology.Fenced
	}
	b.change("b", func(st *topology.State) {
		st.Sources[0].IO, st.Sources[0].IOErrno, st.Sources[0].IOError = topology.ThreadNo, 2003, "no connection"
	})
	b.c.FirstSeen.Backlog = map[topology.Addr]uint64{at("b"): 50}
	v := Examine(b.assessed())
	if todo(v.Next.Actions) != "wait b:3306" || hasFinding(&v, "ReplicationBroken") {
		t.Fatalf("%+v\n%+v", v.Next, v.Findings)
	}
	if p := v.Next.Actions[0].Progress; p.Done != 20 || p.Total != 50 || p.Left.D() != 16*time.Second {
		t.Errorf("%+v", p)
	}
	b.with(blockedBy(failover.Blockage{Instance: at("b"), For: topology.Duration(9 * time.Second)}))
	if p := Examine(b.assessed()).Next.Actions[0].Progress; p.Left != 0 {
		t.Errorf("the end of one long transaction cannot be estimated: %+v", p)
	}
}

func TestNoFindingAdvisesToReplaceTheOnlyCopy(t *testing.T) {
	b := three().change("a", restartedWithout("0-1-95")).policy(func(p *policy.Policy) {
		p.Failover, p.Clone.Command = policy.Manual, "copy"
	})
	for _, name := range []string{"b", "c"} {
		src := source(b.inst(name))
		src.IO, src.IOErrno, src.IOError = topology.ThreadNo, 1236, "the position is not in the log"
	}
	for _, x := range Examine(b.assessed()).Findings {
		if got := todo(x.Actions); strings.Contains(got, "clone") || strings.Contains(inWords(x.Actions), "clon") {
			t.Errorf("%s: %s", x.Code, inWords(x.Actions))
		}
	}
}

func TestSetWritableRefusesASecondWriterEvenWithConsent(t *testing.T) {
	readOnly := func() *build { return three().change("a", func(st *topology.State) { st.ReadOnly = true }) }
	for name, tt := range map[string]struct {
		b             *build
		plain, forced string
	}{
		"it is safe":            {readOnly().paused(0), "", ""},
		"it is writable":        {three(), "target", "target"},
		"a replica is writable": {readOnly().change("b", func(st *topology.State) { st.ReadOnly = false }), "writable", "writable"},
		"a writable one is overloaded": {readOnly().change("b", func(st *topology.State) { st.ReadOnly = false }).stuck("b", "too many connections"),
			"writable", "writable"},
		"a replica has more":    {three().change("a", restartedWithout("0-1-95")), "last_copy", ""},
		"a failover is running": {three().kill("a").begin(), "open_intent", "open_intent"},
	} {
		for allowsLoss, want := range map[bool]string{false: tt.plain, true: tt.forced} {
			if _, no := repair.PlanWritable(tt.b.assessed(), allowsLoss); (no == nil) != (want == "") || no != nil &&
				no.Rule != want {
				t.Errorf("%s, loss allowed %t: %v", name, allowsLoss, no)
			}
		}
	}
}

// Every advised command is accepted, and no action that can lose data precedes a safe one.
func TestAllAdviceCanBeFollowed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		b.c.Request, b.inst("a").State.ReadOnly = nil, drawn(t, "read-only", false, false, true)
		c := b.assessed()
		v := Examine(c)
		lists := append(xslices.Map(v.Findings, func(x failover.Finding) []advice.Action { return x.Actions }),
			v.Next.Actions)
		for _, list := range lists {
			lossy := slices.IndexFunc(list, func(a advice.Action) bool { return a.Cost == advice.CanLoseData })
			for n, a := range list {
				if no := dryRun(c, a); no != nil || a.Text == "" || lossy >= 0 && n > lossy && a.Cost != advice.CanLoseData {
					t.Fatalf("%s of %q: %v", a, todo(list), no)
				}
			}
		}
	})
}
