package ledger

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

func identified(addr topology.Addr, id uint32, names ...topology.Addr) model.Record {
	return model.Record{Addr: addr, Names: names, Identity: topology.Identity{ServerID: id,
		History: gtid.MustParse("0-1-5")}}
}

func (bk *testLedger) servers() (list []string) {
	for _, x := range bk.main().Records {
		if x.Identity.IsZero() {
			continue
		}
		list = append(list, string(topology.Addr(x.Identity.ID())+" "+x.Addr)+" "+topology.JoinAddrs(x.Names))
	}
	return list
}

func TestAnAddressBelongsToOneServer(t *testing.T) {
	bk := routed(t)
	steps := []struct {
		op   any
		want []string
	}{
		{&Identify{Cluster: "main", Servers: []model.Record{identified(b, 2), identified(a, 1)}}, []string{"1 a:3306 none", "2 b:3306 none"}},
		{&Identify{Cluster: "main", Servers: []model.Record{identified(b, 2, c, b)}}, []string{"1 a:3306 none", "2 b:3306 c:3306"}},
		{&Identify{Cluster: "main", Servers: []model.Record{identified(c, 3)}}, []string{"1 a:3306 none", "2 b:3306 none", "3 c:3306 none"}},
		{&Identify{Cluster: "main", Servers: []model.Record{identified(c, 2, b)}}, []string{"1 a:3306 none", "2 c:3306 b:3306"}},
		{&BeginClone{Cluster: "main", Server: c, Cloning: model.Cloning{Donor: a}}, []string{"1 a:3306 none"}},
	}
	for _, s := range steps {
		bk.must(s.op)
		if got := bk.servers(); !slices.Equal(got, s.want) {
			t.Errorf("%+v: %q, want %q", s.op, got, s.want)
		}
	}
}

// An operator confirms that a server was replaced by forgetting its address. Then Remora discovers
// the new server.
func TestAForgottenServerHasNoIdentity(t *testing.T) {
	bk := &testLedger{t: t, s: NewState()}
	bk.must(&Discover{Cluster: "main", Addrs: []topology.Addr{a, b}})
	bk.must(&Identify{Cluster: "main", Servers: []model.Record{identified(a, 1), identified(b, 2)}})
	bk.must(&Forget{Cluster: "main", Addr: b})
	bk.must(&Discover{Cluster: "main", Addrs: []topology.Addr{b}})
	if _, noted := bk.main().Server(b); noted {
		t.Error("the identity of a forgotten server is still recorded")
	}
}

func TestIdentitiesThatAreRefused(t *testing.T) {
	bk := routed(t)
	bk.refuses(&Identify{Cluster: "main", Servers: []model.Record{identified(x, 1)}}, RuleUnknown,
		"cannot record the server IDs: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)")
	bk.refuses(&Identify{Cluster: "main", Servers: []model.Record{{Addr: a}}}, RuleCommand,
		"cannot record the server IDs: a:3306 has no server identity")
	bk.refuses(&Identify{Cluster: "main"}, RuleCommand, "cannot record the server IDs: no servers were given")
}

// The leader derives a record from an earlier one. It must not undo a change that came in between.
func TestAnOutdatedRecordIsRefused(t *testing.T) {
	bk := routed(t)
	read := bk.main().Records.Of(b)
	bk.must(&MayAcknowledge{Cluster: "main", Server: b})
	bk.refuses(&UpdateRecords{Cluster: "main", Records: []model.Record{read}}, RuleStale,
		"cannot update the server records: the record of b:3306 has changed")
}
