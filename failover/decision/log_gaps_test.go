package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func logsStartAt(name, position string) func(*failover.Case) {
	return func(c *failover.Case) {
		c.ServerTests = []failover.ServerTest{{Instance: at(name), At: noon, Purged: gtid.MustParse(position)}}
	}
}

func TestWhoCanFollowAMariaDBServerThatHasPurgedLogs(t *testing.T) {
	for position, canFollow := range map[string]bool{"0-1-50": false, "0-1-90": true, "0-7-95": true, "0-7-80": false} {
		b := primary("a").replica("b").replica("c", has(position, position)).with(logsStartAt("b", "0-1-90"))
		gap := b.assessed().Server(at("c")).Below(b.assessed().Server(at("b"))).Unavailable()
		if gap.Empty() != canFollow {
			t.Errorf("a replica at %s lacks %q", position, gap)
		}
	}
}

// MariaDB would send such a replica the transactions after the gap, and report no error.
func TestNoReplicaIsMovedAcrossAGapInTheBinaryLog(t *testing.T) {
	for _, tt := range []struct {
		gap, received, position string
		isMoved                 bool
	}{
		{"0-1-(45..90)", "0-1-60", "0-1-60", false},
		{"0-1-(45..90)", "0-1-20", "0-1-20", false},
		{"0-1-(45..90)", "0-1-90", "0-1-90", true},
		{"0-1-(45..90)", "0-1-100", "0-1-60", false}, // the move would discard the relay log
		{"5-9-100", "0-1-60", "0-1-60", true},        // a domain of an earlier source, which no replica needs
	} {
		b := primary("a").replica("b").replica("c", has(tt.received, tt.position)).kill("a").
			change("b", func(st *topology.State) { st.LogGap = gtid.MustParse(tt.gap) })
		v := Examine(assess.Of(&b.ask(failover.Request{Kind: failover.KindFailover, Force: true, To: at("b")}).c))
		isMove := func(s failover.Step) bool { return s.Act == failover.Repoint && s.Target == at("c") }
		if len(v.Plan) == 0 || slices.ContainsFunc(slices.Concat(v.Plan...), isMove) != tt.isMoved {
			t.Errorf("gap %s, replica at %s: the plan is %v", tt.gap, tt.position, v.Plan)
		}
	}
}

func TestNoMySQLReplicaLosesARelayLogThatItCannotFetchAgain(t *testing.T) {
	for executed, isMoved := range map[string]bool{"a:1-60": false, "a:1-90": true} {
		b := three().oracle(map[string]string{"a": "a:1-100", "b": "a:1-100", "c": executed}).purge("b", "a:1-90")
		b.inst("c").State.Sources[0].Received = b.inst("b").State.Executed
		v := Examine(assess.Of(&b.kill("a").ask(failover.Request{Kind: failover.KindFailover, Force: true, To: at("b")}).c))
		isMove := func(s failover.Step) bool { return s.Act == failover.Repoint && s.Target == at("c") }
		if len(v.Plan) == 0 || slices.ContainsFunc(slices.Concat(v.Plan...), isMove) != isMoved {
			t.Errorf("it has applied %s: the plan is %v", executed, v.Plan)
		}
	}
}

func TestARestoredBackupMustReachTheBinaryLogsOfThePrimary(t *testing.T) {
	for start, isRefused := range map[string]bool{"0-1-90": true, "0-1-60": false} {
		b := primary("a").replica("b", has("0-1-60", "0-1-60")).with(logsStartAt("a", start))
		_, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Restored: true})
		if (no != nil) != isRefused {
			t.Errorf("the logs start at %s: %v", start, no)
		}
	}
}

func TestADeletedDomainOfThePrimaryIsNotMissing(t *testing.T) {
	b := three().with(logsStartAt("a", "5-9-7")).
		change("a", func(st *topology.State) { st.Executed = st.Executed.Union(gtid.MustParse("5-9-7")) })
	if v := Examine(b.assessed()); hasFinding(&v, "SourceHasPurged") {
		t.Error(v.Findings)
	}
}

func TestTheAdviceForAReplicaThatMustApplyItsRelayLogFirst(t *testing.T) {
	for _, tt := range []struct {
		received string
		io, sql  topology.Thread
		want     string
	}{
		{"0-1-100", topology.ThreadYes, topology.ThreadYes, "wait until c:3306 has applied its relay log"},
		{"0-1-100", topology.ThreadYes, topology.ThreadNo, "start only the SQL thread on c:3306"},
		{"0-1-100", topology.ThreadNo, topology.ThreadNo, "--clone"}, // MariaDB would delete the relay log
		{"0-1-60", topology.ThreadYes, topology.ThreadYes, "--clone"},
	} {
		b := primary("a").replica("b").replica("c", under("b"), has(tt.received, "0-1-60")).with(logsStartAt("a", "0-1-90"))
		source(b.inst("c")).IO, source(b.inst("c")).SQL = tt.io, tt.sql
		_, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("c")})
		if no == nil || !strings.Contains(no.Remedy, tt.want) {
			t.Errorf("%+v: %+v", tt, no)
		}
	}
}

func TestTheStatusExplainsTheInstanceThatIsClosestToAPromotion(t *testing.T) {
	for _, names := range [][2]string{{"b", "c"}, {"c", "b"}} {
		fit, unfit := names[0], names[1]
		b := primary("a").replica(fit).
			replica(unfit, has("0-1-100", "0-1-60"), with(func(st *topology.State) { st.LogBin = false })).
			semiSync(1).kill("a").with(logsStartAt(fit, "0-1-90"))
		source(b.inst(unfit)).SQL = topology.ThreadNo
		if w := Examine(b.assessed()).Writes; !strings.HasPrefix(inWords(w.Actions), "Start only the SQL thread on "+unfit) {
			t.Errorf("%+v", w)
		}
	}
}

func TestAFailoverThatWaitsForARelayLogSaysSo(t *testing.T) {
	b := primary("a").replica("b").replica("c", has("0-1-100", "0-1-60")).semiSync(1).kill("a").
		with(logsStartAt("b", "0-1-90")).rule("c", policy.ServerRule{Promotion: policy.MustNot})
	source(b.inst("c")).SQL = topology.ThreadNo
	if w := Examine(b.assessed()).Writes; !strings.Contains(inWords(w.Actions), "only the SQL thread on c:3306") {
		t.Errorf("%+v", w)
	}
	delay(time.Hour)(b, b.inst("c"))
	if w := Examine(b.assessed()).Writes; strings.Contains(inWords(w.Actions), "#a-replica-must-apply") {
		t.Errorf("a delayed replica would not acknowledge: %+v", w)
	}
}
