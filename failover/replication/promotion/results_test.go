package promotion_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/test/scene"
)

type variables = map[string]string

// withSettings gives b other variables than the primary and c.
func withSettings(ofPrimary, ofB variables) *scene.Builder {
	b := scene.Three().SemiSync(1)
	for name, values := range map[string]variables{"a": ofPrimary, "b": ofB, "c": ofPrimary} {
		setup := model.ServerSetup{BootID: b.Inst(name).State.BootID(), Variables: values}
		b.Case.ServerTests = append(b.Case.ServerTests, model.ServerTest{Server: scene.At(name), At: scene.Noon, Setup: setup})
	}
	return b
}

func TestWhichSettingsChangeResults(t *testing.T) {
	strict := func() *scene.Builder {
		return withSettings(variables{"sql_mode": ""}, variables{"sql_mode": "STRICT_ALL_TABLES"})
	}
	zone := func(name, offsets string) variables {
		return variables{"time_zone": name, condition.TimeZoneOffsets: offsets}
	}
	packet := func(size string) variables { return variables{"max_allowed_packet": size} }
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"sql_mode":                  {strict(), "sql_mode is STRICT_ALL_TABLES, but empty on the primary"},
		"hosts in other zones":      {withSettings(zone("SYSTEM", "+09:00"), zone("SYSTEM", "+00:00")), "SYSTEM (+00:00), but SYSTEM (+09:00)"},
		"two names of one zone":     {withSettings(zone("SYSTEM", "+00:00"), zone("UTC", "+00:00")), ""},
		"a lower limit":             {withSettings(packet("1000"), packet("999")), "max_allowed_packet is 999"},
		"a higher limit":            {withSettings(packet("999"), packet("1000")), ""},
		"only speed":                {withSettings(variables{"sync_binlog": "1"}, variables{"sync_binlog": "0"}), ""},
		"a server that never leads": {strict().Rule("b", policy.ServerRule{Promotion: policy.MustNot}), ""},
		"a rolling upgrade":         {strict().Change("b", func(s *topology.State) { s.Version = "11.8.2-MariaDB" }), ""},
		"an exception": {strict().Policy(func(p *policy.Policy) {
			p.Exceptions = []policy.Exception{{Condition: condition.EqualSettings, Name: "sql_mode"}}
		}), ""},
	} {
		c := tt.b.Assessed()
		why := c.WhyResultsChange(c.Server(scene.At("b")))
		if (why != nil) != (tt.want != "") || !strings.Contains(why.String(), tt.want) {
			t.Errorf("%s: got %q, want %q", name, why, tt.want)
		}
		ch := promotion.Choose(c, promotion.Criteria{Kind: model.KindSwitchover, Target: scene.At("b")})
		if isRefused := ch.Find(scene.At("b")).Refused("other_results"); isRefused != (tt.want != "") {
			t.Errorf("%s: the switchover has the refusals %v", name, ch.Refusals)
		}
	}
}

func TestANewLeaderPromotesADifferentReplicaLast(t *testing.T) {
	b := withSettings(variables{"sql_mode": ""}, variables{"sql_mode": "ANSI"})
	b.Rule("b", policy.ServerRule{Promotion: policy.Prefer})
	b.Case.Records, b.Case.ServerTests = scene.RecordsAfter(&b.Case), nil
	best := func(c *assess.Cluster) topology.Addr {
		return promotion.Choose(c, promotion.Criteria{Kind: model.KindFailover}).Best.Addr
	}
	if got := best(b.Kill("a").Assessed()); got != scene.At("c") {
		t.Errorf("promotes %s", got)
	}
	b.Rule("c", policy.ServerRule{Promotion: policy.MustNot})
	if got := best(b.Assessed()); got != scene.At("b") {
		t.Errorf("without another candidate, promotes %s", got)
	}
}

func TestAddingAMissingColumnDoesNotEndTheDoubt(t *testing.T) {
	b := scene.Three().SemiSync(1)
	compare := func(lacking ...string) *assess.Cluster {
		b.Case.TableNames = model.TableNames{Primary: scene.At("a"), Servers: []model.ServerTables{
			{Server: scene.At("b"), IsCompared: true, AreDefinitionsCompared: true, LackColumns: lacking}}}
		b.Case.Records = scene.RecordsAfter(&b.Case)
		return b.Assessed()
	}
	if c := compare("shop.orders"); c.WhyDoubtRemains(scene.At("b")) == nil {
		t.Error("the data can be confirmed while the column is missing")
	}
	c := compare()
	if why := c.WhyDoubted(c.Server(scene.At("b"))); !strings.Contains(why.String(), "shop.orders") {
		t.Errorf("with the column, the doubt is %q", why)
	}
	if why := c.WhyDoubtRemains(scene.At("b")); why != nil {
		t.Errorf("the data cannot be confirmed: %s", why)
	}
}
