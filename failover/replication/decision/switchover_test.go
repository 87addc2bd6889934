package decision_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestASwitchoverNamesAProxyThatDoesNotRun(t *testing.T) {
	b := scene.Primary("a").Replica("b").Proxy("s3", func(p *topology.Proxy) { p.ProcessEnded, p.Epoch = true, 0 })
	b.Case.Request = &model.Request{ID: "r", Kind: model.KindSwitchover, By: "ann"}
	d := scene.Decide(b)
	want := model.Check{Name: "proxies", OK: true,
		Message: "2 of 3 proxies are at epoch 12; ProxySQL on s3 is not running"}
	if d.Intent == nil || !slices.Contains(d.Checks, want) {
		t.Errorf("%+v", d.Checks)
	}
}

// A proxy that does not answer cannot pause writes, so a forced switchover would be rolled back.
func TestASwitchoverCannotBeForcedWhileAProxyDoesNotAnswer(t *testing.T) {
	b := scene.Primary("a").Replica("b").Proxy("s3", func(p *topology.Proxy) { p.Hung = true })
	b.Case.Request = &model.Request{ID: "r", Kind: model.KindSwitchover, By: "ann", Force: true}
	d := scene.Decide(b)
	i := slices.IndexFunc(d.Refusals, func(r model.Refusal) bool { return r.Rule == "proxies" })
	if d.Intent != nil || i < 0 || d.Refusals[i].Overridable || !strings.HasPrefix(d.Refusals[i].Remedy,
		"send a query through ProxySQL on s3") {
		t.Errorf("%+v, %+v", d.Intent, d.Refusals)
	}
}

func TestASwitchoverChecksWhatItWillNeed(t *testing.T) {
	ask := model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b")}
	force := ask
	force.Force = true
	foreign := scene.With(func(st *topology.State) {
		st.Sources = []topology.Source{{Addr: "elsewhere:3306", IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true}}
	})
	three := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b", opts...).Replica("c")
	}
	tests := []struct {
		name  string
		b     *scene.Builder
		unmet string
		begun bool
	}{
		{"all is well", three().Tested("a", model.ServerTest{}).Tested("b", model.ServerTest{}).Ask(ask), "", true},
		{"the target is offline", three(scene.Offline).Ask(ask), "writes", false},
		{"the target is offline, and force", three(scene.Offline).Ask(force), "writes", true},
		{"the target is locked", three().Tested("b", model.ServerTest{Write: "a lock"}).Ask(ask), "writes", false},
		{"nobody can log in to the target", three().Tested("b", model.ServerTest{Login: "password expired"}).Ask(force),
			"writes", false},
		{"the replication account is refused", three().Tested("a", model.ServerTest{Replication: "access denied"}).
			Ask(ask), "replication account", false},
		{"the target rejects the replication account", three().Tested("b", model.ServerTest{Replication: "access denied"}).
			Ask(ask), "writes", false},
		{"the login cannot be tested from here", three().Tested("a", model.ServerTest{Untested: "access denied"}).
			Ask(ask), "", true},
		{"the primary replicates from an unknown server", scene.Primary("a", foreign).Replica("b").Ask(ask),
			"sources of the primary", false},
		{"the target's log is filtered", three(scene.BinlogFilter).Ask(ask), "binary log", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := scene.Decide(tt.b)
			var unmet []string
			for _, c := range d.Checks {
				if !c.OK {
					unmet = append(unmet, c.Name)
				}
			}
			if strings.Join(unmet, ",") != tt.unmet || (d.Intent != nil) != tt.begun {
				t.Errorf("%s\nunmet %q, want %q; begun %v", d.Message, unmet, tt.unmet, d.Intent != nil)
			}
		})
	}
}

func TestASwitchoverIsRefusedDuringASchemaChange(t *testing.T) {
	for statement, isRefused := range map[string]bool{"ALTER": true, "UPDATE": false} {
		d := scene.Decide(scene.Three().Ask(model.Request{ID: "r", Kind: model.KindSwitchover}).With(func(x *model.Input) {
			x.Heartbeats.Primary = scene.At("a")
			x.Heartbeats.LongStatements = []model.Load{{Account: "migrate", Statement: statement, Sessions: 1}}
		}))
		isNamed := slices.ContainsFunc(d.Refusals, func(r model.Refusal) bool {
			return strings.Contains(r.Message, "1 ALTER statement of account migrate")
		})
		if (d.Intent == nil) != isRefused || isNamed != isRefused {
			t.Errorf("during %s: %+v", statement, d)
		}
	}
}
