package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

func TestTheAnswerNamesAffectedClientsAndACommand(t *testing.T) {
	three := func() *build { return primary("a").replica("b").replica("c") }
	stopped := threads(topology.ThreadNo, topology.ThreadNo)
	blocked := primary("a", with(func(st *topology.State) { st.SemiSync.Clients = 0 })).replica("b", stopped).
		replica("c", stopped).semiSync(1)
	blocked.change("a", func(st *topology.State) { st.SemiSync.Clients = 0 })
	for name, tt := range map[string]struct {
		b                 *build
		affected, command string
	}{
		"all is well":              {three(), "", ""},
		"dead, failover is manual": {three().kill("a").policy(func(p *policy.Policy) { p.Failover = policy.Manual }), "All clients", "remora failover main --to b:3306"},
		"dead, in downtime":        {three().kill("a").downtime("a"), "All clients", "remora downtime end main a:3306; remora failover main --to b:3306"},
		"a proxy ended":            {three().proxy("s2", func(p *topology.Proxy) { p.ProcessEnded = true }), "Clients that use the proxy on s2", "ssh s2 systemctl start proxysql"},
		"a proxy hangs":            {three().proxy("s2", func(p *topology.Proxy) { p.Hung = true }), "Possibly clients that use the proxy on s2", "ssh s2 systemctl restart proxysql"},
		"a sidecar is gone":        {three().proxy("s3", func(p *topology.Proxy) { p.LeaseExpired = true }), "Possibly clients that use the proxy on s3", "ssh s3 systemctl status remora"},
		"a new leader":             {three().proxy("s3", func(p *topology.Proxy) { *p = topology.Proxy{Node: "s3"} }), "Possibly clients that use the proxy on s3", ""},
		"someone closed the primary": {primary("a", with(func(st *topology.State) { st.ReadOnly = true })).replica("b"),
			"All clients", "remora set-writable main"},
		"replicas stopped": {blocked, "All clients", "remora replica start b:3306 && remora replica start c:3306"},
	} {
		t.Run(name, func(t *testing.T) {
			if w := Examine(tt.b.assessed()).Writes; w.Affected != tt.affected || commands(w.Actions) != tt.command {
				t.Errorf("affected %q, command %q: %+v", w.Affected, commands(w.Actions), w)
			}
		})
	}
}

func TestSinceWhenClientsCannotWrite(t *testing.T) {
	yes, partly, no, unknown := failover.WritesPossible, failover.WritesPartly, failover.WritesImpossible,
		failover.WritesUnknown
	for name, tt := range map[string]struct {
		answers []failover.Possible // one each second
		want    int                 // since when the last one is true; -1: not known
	}{
		"an outage":                               {[]failover.Possible{yes, yes, no, no, no}, 2},
		"it began before the term":                {[]failover.Possible{no, no}, -1},
		"unknown at the start of the term":        {[]failover.Possible{unknown, no, no}, -1},
		"unknown at the start of the outage":      {[]failover.Possible{yes, unknown, no, no}, 1},
		"unknown for longer":                      {[]failover.Possible{yes, unknown, unknown, unknown, unknown, unknown, unknown, unknown, no, no}, 8},
		"some, then all":                          {[]failover.Possible{yes, partly, partly, no, no}, 3},
		"some, then all, then some":               {[]failover.Possible{yes, partly, no, no, partly}, 1},
		"some before the term, then all":          {[]failover.Possible{partly, no, no}, 1},
		"some before the term, then all and some": {[]failover.Possible{partly, no, partly}, -1},
		"a second outage":                         {[]failover.Possible{yes, no, yes, no}, 3},
		"unknown":                                 {[]failover.Possible{yes, unknown, unknown}, 1},
		"unknown during an outage":                {[]failover.Possible{yes, no, unknown, no}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := primary("a").replica("b")
			for _, p := range tt.answers {
				b.c.Snapshot.TakenAt = b.c.Snapshot.TakenAt.Add(time.Second)
				f := b.assessed()
				got := diagnosis.StoppedSince(f, p)
				b.c.ObservedWriter.Writes = b.c.ObservedWriter.Writes.Next(p, f.Snapshot.TakenAt)
				want := noon.Add(time.Duration(tt.want+1) * time.Second)
				if tt.want < 0 {
					want = time.Time{}
				}
				if f.Snapshot.TakenAt.Equal(noon.Add(time.Duration(len(tt.answers))*time.Second)) && !got.Equal(want) {
					t.Errorf("since %s, want %s", got, want)
				}
			}
		})
	}
	dead := primary("a").replica("b").kill("a")
	if w := Examine(assess.Of(&dead.c)).Writes; !w.Since.Equal(dead.inst("a").ReadAt) {
		t.Errorf("a new leader says %s, the last reading is from %s", w.Since, dead.inst("a").ReadAt)
	}
}

func TestTheFleetsAnswerIsTheWorst(t *testing.T) {
	of := func(cluster string, p failover.Possible, action string, since int) *failover.Availability {
		w := failover.Writes{Possible: p, Since: noon.Add(time.Duration(since) * time.Second)}
		if action != "" {
			w.Actions = []advice.Action{advice.Fix.Now()}
		}
		a := failover.AvailabilityOf(cluster, w, "", nil)
		return &a
	}
	well, acts := of("well", failover.WritesPossible, "", 0), of("acts", failover.WritesImpossible, "", 1)
	waits, some := of("waits", failover.WritesImpossible, "Start it.", 9),
		of("some", failover.WritesPartly, "Start it.", 0)
	lost := of("lost", failover.WritesUnknown, "", 0)
	for _, tt := range []struct {
		clusters       []*failover.Availability
		headline, name string
		more           int
	}{
		{[]*failover.Availability{well}, "Clients can write", "", 0},
		{[]*failover.Availability{well, well}, "Clients can write in all 2 clusters", "", 0},
		{[]*failover.Availability{well, lost}, "Remora cannot tell whether clients of lost can write", "lost", 0},
		{[]*failover.Availability{lost, some, well}, "Some clients of some cannot write", "some", 1},
		{[]*failover.Availability{some, acts, lost, waits}, "Clients of waits cannot write", "waits", 3},
		{nil, "Remora cannot tell whether clients can write", "", 0},
	} {
		got := failover.FleetAvailability(tt.clusters)
		if diff := cmp.Diff([]any{tt.headline, tt.name, tt.more}, []any{got.Headline, got.Cluster, got.More}); diff != "" {
			t.Error(diff)
		}
	}
}

func TestSummary(t *testing.T) {
	for want, b := range map[string]*build{
		"Healthy":                            primary("a").replica("b").replica("c"),
		"Primary a:3306 is dead":             primary("a").replica("b").kill("a"),
		"Failing over from a:3306 to b:3306": primary("a").replica("b").kill("a").begin(),
		"ProxySQL on s2 is not running":      primary("a").replica("b").replica("c").proxy("s2", func(p *topology.Proxy) { p.ProcessEnded = true }),
	} {
		v := Examine(b.assessed())
		if got := diagnosis.Summary(v.State, v.Writes, v.Findings, b.c.Intent); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	b := primary("a").replica("b").replica("c").kill("c")
	v := Examine(b.assessed())
	got := diagnosis.Summary(v.State, v.Writes, v.Findings, nil)
	if !strings.Contains(got, "c:3306") || strings.Contains(got, "; ") {
		t.Errorf("%q", got)
	}
}
