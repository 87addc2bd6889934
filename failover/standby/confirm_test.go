package standby_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

func TestWithAManualRejoinAReplacedSiteRevertsOnlyOnRequest(t *testing.T) {
	w := newWorld(t)
	east, west := w.sites[0], w.sites[1]
	spec := east.state.Specs.Clusters["main"]
	spec.Policy.Rejoin = policy.RejoinManual
	east.state.Specs.Clusters["main"] = spec
	w.isCut = true
	east.write()
	w.settle()
	if no := west.order(model.SiteTakeover); no != nil {
		t.Fatal(no)
	}
	w.settle()
	had := east.server.Executed
	w.isCut = false
	w.settle()
	if east.server.Writable() || !east.server.Executed.Equal(had) {
		t.Fatalf("the old site is writable, or has %s instead of %s", east.server.Executed, had)
	}
	if no := east.order(model.SiteRejoin); no != nil {
		t.Fatal(no)
	}
	if w.settle(); w.active() != west {
		t.Error("the old site is active again")
	}
}
