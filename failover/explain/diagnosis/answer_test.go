package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheAnswerNamesAffectedClientsAndACommand(t *testing.T) {
	three := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c") }
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadNo)
	blocked := scene.Primary("a", scene.With(func(st *topology.State) { st.SemiSync.Clients = 0 })).Replica("b", stopped).
		Replica("c", stopped).SemiSync(1)
	blocked.Change("a", func(st *topology.State) { st.SemiSync.Clients = 0 })
	for name, tt := range map[string]struct {
		b                 *scene.Builder
		affected, command string
	}{
		"all is well": {three(), "", ""},
		"dead, failover is manual": {three().Kill("a").Policy(func(p *policy.Policy) { p.Failover = policy.Manual }),
			"All clients", "remora failover main --to b:3306"},
		"dead, in downtime": {three().Kill("a").Downtime("a"), "All clients",
			"remora server undrain --downtime-only main a:3306; remora failover main --to b:3306"},
		"a proxy ended": {three().Proxy("s2", func(p *topology.Proxy) { p.ProcessEnded = true }),
			"Clients that use the proxy on s2", "ssh s2 systemctl start proxysql"},
		"a proxy hangs": {three().Proxy("s2", func(p *topology.Proxy) { p.Hung = true }),
			"Possibly clients that use the proxy on s2", "ssh s2 systemctl restart proxysql"},
		"a sidecar is gone": {three().Proxy("s3", func(p *topology.Proxy) { p.LeaseExpired = true }),
			"Possibly clients that use the proxy on s3", "ssh s3 systemctl status remora"},
		"a new leader": {three().Proxy("s3", func(p *topology.Proxy) { *p = topology.Proxy{Node: "s3"} }),
			"Possibly clients that use the proxy on s3", ""},
		"someone closed the primary": {scene.Primary("a", scene.With(func(st *topology.State) { st.ReadOnly = true })).
			Replica("b"),
			"All clients", "remora cluster set-writable main"},
		"replicas stopped": {blocked, "All clients", "remora replica start b:3306 && remora replica start c:3306"},
	} {
		t.Run(name, func(t *testing.T) {
			if w := explain.Examine(tt.b.Assessed()).Writes; w.Affected != tt.affected ||
				scene.Commands(w.Actions) != tt.command {
				t.Errorf("affected %q, command %q: %+v", w.Affected, scene.Commands(w.Actions), w)
			}
		})
	}
}

func TestSinceWhenClientsCannotWrite(t *testing.T) {
	yes, partly, no, unknown := model.WritesPossible, model.WritesPartly, model.WritesImpossible,
		model.WritesUnknown
	for name, tt := range map[string]struct {
		answers []model.Possible // one each second
		want    int              // since when the last one is true; -1: not known
	}{
		"an outage":                          {[]model.Possible{yes, yes, no, no, no}, 2},
		"it began before the term":           {[]model.Possible{no, no}, -1},
		"unknown at the start of the term":   {[]model.Possible{unknown, no, no}, -1},
		"unknown at the start of the outage": {[]model.Possible{yes, unknown, no, no}, 1},
		"unknown for longer": {[]model.Possible{yes, unknown, unknown, unknown, unknown,
			unknown, unknown, unknown, no, no}, 8},
		"some, then all":                          {[]model.Possible{yes, partly, partly, no, no}, 3},
		"some, then all, then some":               {[]model.Possible{yes, partly, no, no, partly}, 1},
		"some before the term, then all":          {[]model.Possible{partly, no, no}, 1},
		"some before the term, then all and some": {[]model.Possible{partly, no, partly}, -1},
		"a second outage":                         {[]model.Possible{yes, no, yes, no}, 3},
		"unknown":                                 {[]model.Possible{yes, unknown, unknown}, 1},
		"unknown during an outage":                {[]model.Possible{yes, no, unknown, no}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := scene.Primary("a").Replica("b")
			for _, p := range tt.answers {
				b.Case.Snapshot.TakenAt = b.Case.Snapshot.TakenAt.Add(time.Second)
				f := b.Assessed()
				got := diagnosis.StoppedSince(f, p)
				b.Case.ObservedWriter.Writes = b.Case.ObservedWriter.Writes.Next(p, f.Snapshot.TakenAt)
				want := scene.Noon.Add(time.Duration(tt.want+1) * time.Second)
				if tt.want < 0 {
					want = time.Time{}
				}
				if f.Snapshot.TakenAt.Equal(scene.Noon.Add(time.Duration(len(tt.answers))*time.Second)) && !got.Equal(want) {
					t.Errorf("since %s, want %s", got, want)
				}
			}
		})
	}
	dead := scene.Primary("a").Replica("b").Kill("a")
	if w := explain.Examine(assess.Of(&dead.Case)).Writes; !w.Since.Equal(dead.Inst("a").ReadAt) {
		t.Errorf("a new leader says %s, the last reading is from %s", w.Since, dead.Inst("a").ReadAt)
	}
}

func TestSummary(t *testing.T) {
	for want, b := range map[string]*scene.Builder{
		"Healthy":                            scene.Primary("a").Replica("b").Replica("c"),
		"Primary a:3306 is dead":             scene.Primary("a").Replica("b").Kill("a"),
		"Failing over from a:3306 to b:3306": scene.Primary("a").Replica("b").Kill("a").Begin(),
		"ProxySQL on s2 is not running": scene.Primary("a").Replica("b").Replica("c").
			Proxy("s2", func(p *topology.Proxy) { p.ProcessEnded = true }),
	} {
		v := explain.Examine(b.Assessed())
		if got := diagnosis.Summary(v.State, v.Writes, v.Findings, b.Case.Intent); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	b := scene.Primary("a").Replica("b").Replica("c").Kill("c")
	v := explain.Examine(b.Assessed())
	got := diagnosis.Summary(v.State, v.Writes, v.Findings, nil)
	if !strings.Contains(got, "c:3306") || strings.Contains(got, "; ") {
		t.Errorf("%q", got)
	}
}
