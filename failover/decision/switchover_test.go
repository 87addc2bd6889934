package decision

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

func TestASwitchoverNamesAProxyThatDoesNotRun(t *testing.T) {
	b := primary("a").replica("b").proxy("s3", func(p *topology.Proxy) { p.ProcessEnded, p.Epoch = true, 0 })
	b.c.Request = &failover.Request{ID: "r", Kind: failover.KindSwitchover, By: "ann"}
	d := decide(b)
	want := failover.Check{Name: "proxies", OK: true,
		Message: "2 of 3 proxies are at epoch 12; ProxySQL on s3 is not running"}
	if d.Intent == nil || !slices.Contains(d.Checks, want) {
		t.Errorf("%+v", d.Checks)
	}
}

// A proxy that does not answer cannot pause writes, so a forced switchover would be rolled back.
func TestASwitchoverCannotBeForcedWhileAProxyDoesNotAnswer(t *testing.T) {
	b := primary("a").replica("b").proxy("s3", func(p *topology.Proxy) { p.Hung = true })
	b.c.Request = &failover.Request{ID: "r", Kind: failover.KindSwitchover, By: "ann", Force: true}
	d := decide(b)
	i := slices.IndexFunc(d.Refusals, func(r failover.Refusal) bool { return r.Rule == "proxies" })
	if d.Intent != nil || i < 0 || d.Refusals[i].Overridable || !strings.HasPrefix(d.Refusals[i].Remedy,
		"send a query through ProxySQL on s3") {
		t.Errorf("%+v, %+v", d.Intent, d.Refusals)
	}
}
