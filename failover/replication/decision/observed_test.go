package decision_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/test/scene"
)

// Nobody can start the agent of a pod that was deleted.
func TestAReleaseNamesTheCommandThatRemovesASilentAgent(t *testing.T) {
	b := scene.Three().Proxy("s3", func(p *topology.Proxy) { p.Agent, p.Silent = true, true })
	refusals := decision.PlanRelease(b.Assessed()).Refusals
	if len(refusals) != 1 || !strings.Contains(refusals[0].Remedy, "remora node remove s3 --force") {
		t.Errorf("got %+v", refusals)
	}
}
