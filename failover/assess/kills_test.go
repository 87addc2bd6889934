package assess_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestATimeLimitMattersOnlyWhereKillEndsTheWait(t *testing.T) {
	for name, b := range map[string]*scene.Builder{"async": scene.Three(), "MySQL": scene.Three().OnMySQL().SemiSync(1)} {
		c := b.Proxy("s1", func(p *topology.Proxy) { p.ShortLimit = "a limit is 1000 ms" }).Assessed()
		if slices.ContainsFunc(c.Risks(), func(r model.Risk) bool { return r.Condition == condition.ProxyTimeLimit }) {
			t.Errorf("it is a risk with %s", name)
		}
	}
}

func TestAWaitOfHalfAnHourKeepsTheGuarantee(t *testing.T) {
	c := scene.Three().SemiSync(1).Change("a", func(st *topology.State) {
		st.SemiSync.Stalled = topology.Duration(30 * time.Minute)
	}).Kill("a").Assessed()
	if g := c.Guarantee(c.Server(scene.At("b"))); !g.Holds {
		t.Error(g.Reason)
	}
}
