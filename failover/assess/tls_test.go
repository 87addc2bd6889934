package assess_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheTLSOfAServerThatBecomesAReplica(t *testing.T) {
	var none topology.ChannelTLS
	on, verifying := topology.ChannelTLS{On: true}, topology.ChannelTLS{On: true, Verify: true, CA: "/ca.pem"}
	uses := func(x topology.ChannelTLS) scene.Option {
		return func(_ *scene.Builder, s *topology.Server) { scene.Source(s).TLS = x }
	}
	recorded := func(name string, change func(*model.Record)) func(*model.Input) {
		return func(in *model.Input) { in.Records = in.Records.With(scene.At(name), change) }
	}
	had := func(r *model.Record) { r.TLS = on }
	wasPrimary := func(r *model.Record) { r.PrimaryChange = &model.PrimaryChange{From: r.Addr, To: scene.At("a")} }
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadNo)
	for name, c := range map[string]struct {
		cluster *scene.Builder
		want    topology.ChannelTLS
	}{
		"nobody has used TLS":     {scene.Primary("a").Orphan("b").Replica("c"), none},
		"the strictest replica":   {scene.Primary("a").Orphan("b").Replica("c", uses(on)).Replica("d", uses(verifying)), verifying},
		"its own earlier ones":    {scene.Primary("a").Orphan("b").Replica("c", uses(verifying)).With(recorded("b", had)), on},
		"the promoted replica":    {scene.Primary("a").Orphan("b").With(recorded("a", had)), on},
		"a dead replica":          {scene.Primary("a").Orphan("b").Replica("c").Kill("c").With(recorded("c", had)), on},
		"a person has ended TLS":  {scene.Primary("a").Orphan("b").Replica("c").With(recorded("c", had)), none},
		"a replica keeps its own": {scene.Primary("a").Replica("b", stopped).Replica("c", uses(on)), none},
		"an old primary has an unused channel": {
			scene.Primary("a").Replica("b", stopped).Replica("c", uses(on)).With(recorded("b", wasPrimary)), on},
	} {
		assessed := c.cluster.Assessed()
		if got := assessed.TLSFor(assessed.Server(scene.At("b"))); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
