package scene

import (
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Noon is the time of the first snapshot.
var Noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// RouteEpoch is the epoch of the first route.
const RouteEpoch = 12

// Builder creates a case. Its methods change the case in place.
type Builder struct{ Case model.Input }

// At returns the address of a server.
func At(name string) topology.Addr { return topology.Addr(name + ":3306") }

// Primary starts a case with a writable primary.
func Primary(name string, opts ...Option) *Builder {
	b := &Builder{Case: model.Input{Version: model.InputVersion, Policy: policy.Default()}}
	b.Case.Policy.Durability = policy.Async // its servers do not use semi-sync
	b.Case.Snapshot = topology.Snapshot{Cluster: "main", TakenAt: Noon, Observers: []string{"s1", "s2", "s3"}}
	b.Case.Snapshot.Route = topology.Route{Cluster: "main", Epoch: RouteEpoch, Writer: At(name), Mode: topology.Open,
		At: Noon.Add(-time.Hour)}
	for _, node := range b.Case.Snapshot.Observers {
		b.Case.Snapshot.Proxies = append(b.Case.Snapshot.Proxies,
			topology.Proxy{Node: node, Seen: Noon, Epoch: RouteEpoch, Writer: At(name), Mode: topology.Open})
	}
	st := server(name)
	st.Executed = gtid.MustParse("0-1-100")
	st.ReadOnly = false
	return b.add(name, st, opts)
}

func server(name string) *topology.State {
	return &topology.State{
		Flavor: "mariadb", Version: "10.11.6-MariaDB", ServerID: uint32(name[0]-'a') + 1, ReadOnly: true,
		LogBin: true, LogReplicaUpdates: true, BinlogFormat: "ROW", GTIDMode: "ON", GTIDStrict: true,
		Uptime: topology.Duration(time.Hour), Boot: "1",
	}
}

// Replica adds a replica of the primary.
func (b *Builder) Replica(name string, opts ...Option) *Builder {
	writer := b.Case.Snapshot.Route.Writer
	st := server(name)
	all := b.Case.Snapshot.State(writer).Executed
	zero := topology.Duration(0)
	st.Executed = all
	st.Sources = []topology.Source{{
		Addr: writer, IO: topology.ThreadYes, SQL: topology.ThreadYes, Received: all, Lag: &zero, GTID: true,
		HeartbeatPeriod: b.Case.Policy.Detection.HeartbeatPeriod, Silence: &zero,
	}}
	return b.add(name, st, opts)
}

// Orphan adds a server without a source.
func (b *Builder) Orphan(name string, opts ...Option) *Builder {
	st := server(name)
	st.Executed = b.Case.Snapshot.State(b.Case.Snapshot.Route.Writer).Executed
	return b.add(name, st, opts)
}

func (b *Builder) add(name string, st *topology.State, opts []Option) *Builder {
	i := topology.Server{Addr: At(name), State: st, ReadAt: Noon, Reach: topology.Up}
	for _, o := range b.Case.Snapshot.Observers {
		i.Views = append(i.Views, topology.View{Observer: o, Server: i.Addr, At: Noon, Reach: topology.Answered})
	}
	b.Ledger(i.Addr, func(r *model.Record) { r.BootID = "1" })
	for _, opt := range opts {
		opt(b, &i)
	}
	b.Case.Snapshot.Servers = append(b.Case.Snapshot.Servers, i)
	slices.SortFunc(b.Case.Snapshot.Servers, func(x, y topology.Server) int {
		return strings.Compare(string(x.Addr), string(y.Addr))
	})
	return b
}

// Inst returns a server of the snapshot.
func (b *Builder) Inst(name string) *topology.Server { return b.Case.Snapshot.Server(At(name)) }

// Policy changes the policy.
func (b *Builder) Policy(change func(*policy.Policy)) *Builder { change(&b.Case.Policy); return b }

// Rule adds a rule for one server to the policy.
func (b *Builder) Rule(name string, r policy.ServerRule) *Builder {
	r.Match = string(At(name))
	b.Case.Policy.Servers = append(b.Case.Policy.Servers, r)
	return b
}

// OnMySQL changes all servers to MySQL, which can wait for several acknowledgements.
func (b *Builder) OnMySQL() *Builder {
	for n := range b.Case.Snapshot.Servers {
		st := b.Case.Snapshot.Servers[n].State
		st.Flavor, st.SuperReadOnly = "mysql", st.ReadOnly
	}
	return b
}

// Foreign adds servers of other clusters.
func (b *Builder) Foreign(names ...string) *Builder {
	for _, name := range names {
		b.Case.Foreign = append(b.Case.Foreign, At(name))
	}
	return b
}

// Ring returns two co-primaries and a replica of a. The routed one is a.
func Ring() *Builder {
	b := Primary("a").Replica("b").Replica("c")
	b.Inst("a").State.Sources = []topology.Source{{Addr: At("b"), IO: topology.ThreadYes, SQL: topology.ThreadYes,
		GTID: true, Received: b.Inst("b").State.Executed, Lag: new(topology.Duration(0))}}
	return b
}

// Change changes the reading of a server.
func (b *Builder) Change(name string, change func(*topology.State)) *Builder {
	change(b.Inst(name).State)
	return b
}

// Three returns the primary a with the replicas b and c.
func Three() *Builder { return Primary("a").Replica("b").Replica("c") }

// With changes the case.
func (b *Builder) With(change func(*model.Input)) *Builder { change(&b.Case); return b }

// Repair changes the repair policy.
func (b *Builder) Repair(change func(*policy.Repair)) *Builder {
	change(&b.Case.Policy.Repair)
	return b
}

// WithReplicaList is like [Three], and sets the replicas that are connected to a.
func WithReplicaList(unnamed int, names ...string) *Builder {
	return Primary("a", Listing(unnamed, names...)).Replica("b").Replica("c")
}
