package diagnosis_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheStatusNamesWhatCanEndTheWaitOfACommit(t *testing.T) {
	limited := scene.Three().SemiSync(1).Kill("b", "c").
		ChangeSemiSync("a", func(s *topology.SemiSync) { s.Waiting, s.Clients = 3, 0 }).
		Proxy("s1", func(p *topology.Proxy) { p.ShortLimit = "a limit is 1000 ms" })
	closing := scene.Three().OnMySQL().SemiSync(1).Freeze("a", 0)
	closing.Inst("a").Views[0].IsShuttingDown = true
	for want, b := range map[string]*scene.Builder{"can succeed without one": limited, "is shutting down": closing} {
		if got := diagnosis.ClientWrites(b.Assessed()).Cause; !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}
