package group_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Somebody has started c with galera_new_cluster, which keeps the UUID of the cluster. a and b
// commit 4,900 more transactions. Then the writer a crashes, and b loses its majority.
func TestAMemberThatWasBootstrappedAloneNeverBecomesTheWriter(t *testing.T) {
	b := galera(func(b *build) {
		for _, name := range []string{"a", "b"} {
			m := b.member(name)
			m.Size, m.Peers, m.Applied = 2, []topology.Addr{at("a"), at("b")}, 5000
		}
		m := b.member("c")
		m.Size, m.Peers, m.Applied = 1, []topology.Addr{at("c")}, 100
	})
	if c := assess.Of(&b.Input); b.decided() != "stays" || c.Membership().WhyNotInMajority(c.Server(at("c"))) == nil {
		t.Fatalf("before the crash: %s", b.decided())
	}
	b.kill("a")
	b.member("b").State = topology.Outside
	if d := b.verdict().Decision; d.Intent != nil && d.Intent.To == at("c") {
		t.Errorf("%s. It has applied 100 transactions, and the readable b 5000. The reported loss is %v", d.Message, d.Loss)
	}
}

// view gives some members a group of their own.
func view(applied uint64, names ...string) func(*build) {
	return func(b *build) {
		for _, name := range names {
			m := b.member(name)
			m.Size, m.Peers, m.Applied = len(names), xslices.Map(names, at), applied
		}
	}
}

// recorded commits the records, as the leader does.
func recorded(b *build) {
	for _, changed := range assess.Of(&b.Input).Updates().ChangedRecords() {
		b.Records = b.Records.With(changed.Addr, func(r *model.Record) { *r = changed })
	}
}

func forced(to topology.Addr) func(*build) {
	return func(b *build) {
		b.Request = &model.Request{ID: "r", Kind: model.KindFailover, To: to, Force: true}
	}
}

func TestTheLastMemberBecomesTheWriterOnlyIfItWasInTheGroup(t *testing.T) {
	split := func(kind string, changes ...func(*build)) *build {
		return with(kind, append([]func(*build){view(5000, "a", "b"), view(100, "c"), recorded}, changes...)...)
	}
	newLeader := func(b *build) { b.Snapshot.Server(at("a")).State, b.Snapshot.Server(at("b")).State = nil, nil }
	const refused = "refused no_candidate"
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"a new leader":        {split(topology.Galera, kill("a", "b"), newLeader), refused},
		"it has own writes":   {split(topology.Galera, view(9000, "c"), kill("a", "b")), refused},
		"Group Replication":   {split(topology.GroupReplication, kill("a", "b")), refused},
		"forced":              {split(topology.Galera, kill("a", "b"), forced("")), refused},
		"forced and named":    {split(topology.Galera, kill("a", "b"), forced(at("c"))), "failover c"},
		"the other one stays": {split(topology.Galera, view(9000, "c"), view(5000, "b"), kill("a", "c")), "failover b"},
		"it has joined again": {split(topology.Galera, view(5000, "a", "b", "c"), recorded, view(5000, "c"),
			kill("a", "b")), "failover c"},
		"the others stop cleanly": {galera(view(90, "a", "b", "c"), view(100, "c"), recorded, kill("a", "b")), "failover c"},
	} {
		if got := tt.b.decided(); got != tt.want {
			t.Errorf("%s: %s, want %s: %s", name, got, tt.want, tt.b.verdict().Decision.Message)
		}
	}
}
