package leader

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/discovery"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/test/fake"
)

func TestTheLeaderRecordsIdentities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.lead(1)
		fake.AdvanceTime(time.Minute)
		if x, ok := s.main().Server(fake.B); !ok || x.Identity.ServerID != 'b' || x.Identity.History.Empty() {
			t.Errorf("%+v", s.main().Records)
		}
		index := s.raft.State().Index
		fake.AdvanceTime(time.Minute)
		if s.raft.State().Index != index {
			t.Error("it notes the same again and again")
		}
	})
}

// An operator may give a server new data but its old IDs, and make it a replica again. Then its
// recorded identity must change, so that Remora recognizes it by the new data.
func TestNewDataChangeTheRecordedIdentity(t *testing.T) {
	old := topology.Identity{ServerID: 2, Machine: "m", History: gtid.MustParse("0-2-900")}
	cl := &ledger.Cluster{Servers: []topology.Addr{fake.B}, Records: []model.Record{{Addr: fake.B, Identity: old}}}
	for executed, want := range map[string]bool{"0-2-950": false, "0-1-800": true} {
		st := &topology.State{ServerID: 2, Machine: "m", Flavor: "mariadb", GTIDStrict: true,
			Executed: gtid.MustParse(executed)}
		x, changed := discovery.NoteServer(cl, &topology.Server{Addr: fake.B, Reach: topology.Up, State: st})
		if changed != want || !x.Identity.Matches(st) {
			t.Errorf("%s: changed: %v, %+v", executed, changed, x)
		}
	}
}

// An operator may use any name of a server in a request, a downtime or a rule.
func TestOtherNamesOfAServer(t *testing.T) {
	const name = topology.Addr("db-b.example.org:3306")
	c := model.Input{
		Snapshot: topology.Snapshot{Servers: []topology.Server{{Addr: fake.A},
			{Addr: fake.B, Names: []topology.Addr{name}}}},
		Request: &model.Request{To: name},
		Policy:  policy.Policy{Servers: []policy.ServerRule{{Match: "db-b.*", Promotion: policy.MustNot}}},
		Committed: model.Committed{Downtime: []model.Downtime{{Server: name}},
			Records: model.Records{{Addr: name, Cloning: &model.Cloning{}}}},
	}
	survey.ResolveNames(&c)
	if c.Request.To != fake.B || c.Downtime[0].Server != fake.B || c.Records.Of(fake.B).Cloning == nil {
		t.Errorf("%+v", c)
	}
	got := []policy.Promotion{c.Policy.Server(fake.A).Promotion, c.Policy.Server(fake.B).Promotion}
	if !slices.Equal(got, []policy.Promotion{policy.Neutral, policy.MustNot}) {
		t.Errorf("the rules say %v", got)
	}
}
