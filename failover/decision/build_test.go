package decision

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// The builder creates cases, such as primary("a").replica("b", lag(3*time.Second)). The names of
// servers are letters: "a" is a:3306 with the server_id 1. All run MariaDB in strict mode, and have
// the transactions 0-1-100, which a has written. Three sidecars, s1 to s3, observe all servers.
// Their proxies have the current route with epoch 12.

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

const routeEpoch = 12

type build struct{ c failover.Case }

type option func(*build, *topology.Instance)

func at(name string) topology.Addr { return topology.Addr(name + ":3306") }

func primary(name string, opts ...option) *build {
	b := &build{c: failover.Case{Version: failover.CaseVersion, Policy: policy.Default()}}
	b.c.Snapshot = topology.Snapshot{Cluster: "main", TakenAt: noon, Observers: []string{"s1", "s2", "s3"}}
	b.c.Snapshot.Route = topology.Route{Cluster: "main", Epoch: routeEpoch, Writer: at(name), Mode: topology.Open,
		At: noon.Add(-time.Hour)}
	for _, node := range b.c.Snapshot.Observers {
		b.c.Snapshot.Proxies = append(b.c.Snapshot.Proxies,
			topology.Proxy{Node: node, Seen: noon, Epoch: routeEpoch, Writer: at(name), Mode: topology.Open})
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

// replica adds a replica of the primary.
func (b *build) replica(name string, opts ...option) *build {
	writer := b.c.Snapshot.Route.Writer
	st := server(name)
	all := b.c.Snapshot.State(writer).Executed
	zero := topology.Duration(0)
	st.Executed = all
	st.Sources = []topology.Source{{
		Addr: writer, IO: topology.ThreadYes, SQL: topology.ThreadYes, Received: all, Lag: &zero, GTID: true,
		Heartbeat: b.c.Policy.Detection.Heartbeat, Silence: &zero,
	}}
	return b.add(name, st, opts)
}

// orphan adds an instance without a source.
func (b *build) orphan(name string, opts ...option) *build {
	st := server(name)
	st.Executed = b.c.Snapshot.State(b.c.Snapshot.Route.Writer).Executed
	return b.add(name, st, opts)
}

func (b *build) add(name string, st *topology.State, opts []option) *build {
	i := topology.Instance{Addr: at(name), State: st, ReadAt: noon, Reach: topology.Up}
	for _, o := range b.c.Snapshot.Observers {
		i.Views = append(i.Views, topology.View{Observer: o, Instance: i.Addr, At: noon, Reach: topology.Answered})
	}
	b.ledger(i.Addr, func(r *failover.Record) { r.Run = "1" })
	for _, opt := range opts {
		opt(b, &i)
	}
	b.c.Snapshot.Instances = append(b.c.Snapshot.Instances, i)
	slices.SortFunc(b.c.Snapshot.Instances, func(x, y topology.Instance) int {
		return strings.Compare(string(x.Addr), string(y.Addr))
	})
	return b
}

func (b *build) inst(name string) *topology.Instance { return b.c.Snapshot.Instance(at(name)) }

// kill simulates the death of servers: all sidecars get refused connections, and the replicas lose
// their source. The last reading stays.
func (b *build) kill(names ...string) *build {
	for _, name := range names {
		b.unreachable(name, "s1", "s2", "s3")
		for n := range b.c.Snapshot.Instances {
			st := b.c.Snapshot.Instances[n].State
			if st == nil {
				continue
			}
			for k := range st.Sources {
				if src := &st.Sources[k]; src.Addr == at(name) && src.IO == topology.ThreadYes {
					src.IO, src.Silence, src.IOError = topology.ThreadConnecting, nil, "error connecting to source"
					if src.Lag != nil && *src.Lag == 0 {
						src.Lag, src.LastLag = nil, &topology.PastLag{Age: topology.Duration(300 * time.Millisecond)}
					}
				}
			}
		}
	}
	return b
}

// freeze simulates a server that does not respond: probes time out, and its replicas are still
// connected but get no heartbeats for d.
func (b *build) freeze(name string, d time.Duration) *build {
	b.unreachable(name, "s1", "s2", "s3")
	for n := range b.c.Snapshot.Instances {
		for k := range b.c.Snapshot.Instances[n].State.Sources {
			if src := &b.c.Snapshot.Instances[n].State.Sources[k]; src.Addr == at(name) {
				src.Silence = ptr(topology.Duration(d))
			}
		}
	}
	return b
}

// unreachable gives some sidecars a refused connection.
func (b *build) unreachable(name string, observers ...string) *build {
	i := b.inst(name)
	i.ReadAt = noon.Add(-300 * time.Millisecond)
	for n := range i.Views {
		v := &i.Views[n]
		if slices.Contains(observers, v.Observer) {
			v.Reach, v.Failures, v.Error, v.At = topology.Refused, 1, "connection refused", noon.Add(-100*time.Millisecond)
		}
	}
	merged := topology.Merge(noon, []topology.Addr{i.Addr}, b.c.Snapshot.Observers, i.Views,
		topology.MergeOptions{Fresh: b.c.Policy.Detection.MaxAge, Timeouts: 2})
	i.Reach = merged[0].Reach
	return b
}

// leads makes a sidecar the leader, with the problems that it reports.
func (b *build) leads(node string, trouble ...string) *build {
	b.c.Snapshot.Sidecars = []topology.Sidecar{{Node: node, Leads: true, Problems: trouble}}
	return b
}

// logIns makes s1 the leader, and sets the refused logins of the sidecars.
func (b *build) logIns(list ...any) *build {
	for i := 0; i < len(list); i += 2 {
		node := list[i].(string)
		b.c.Snapshot.Sidecars = append(b.c.Snapshot.Sidecars,
			topology.Sidecar{Node: node, Leads: node == "s1", LoginFailures: list[i+1].(*topology.LoginFailures)})
	}
	return b
}

// started says how long ago a server was first read in this run. All probes are a moment old.
func (b *build) started(name string, ago time.Duration) *build {
	i := b.inst(name)
	i.State.Boot, i.State.ObservedUptime = cmp.Or(i.State.Boot, "1"), topology.Duration(ago)
	for n := range i.Views {
		i.Views[n].At = i.ReadAt.Add(-100 * time.Millisecond)
	}
	return b
}

func (b *build) policy(change func(*policy.Policy)) *build { change(&b.c.Policy); return b }

func (b *build) rule(name string, r policy.ServerRule) *build {
	r.Match = string(at(name))
	b.c.Policy.Servers = append(b.c.Policy.Servers, r)
	return b
}

// semiSync enables semi-sync in the policy and on all servers.
func (b *build) semiSync(count int) *build {
	b.c.Policy.Durability, b.c.Policy.WaitCount = policy.SemiSync, count
	replicas, f := len(b.c.Snapshot.Instances)-1, b.assessed()
	for n := range b.c.Snapshot.Instances {
		st := b.c.Snapshot.Instances[n].State
		if st.IsReplica() {
			st.SemiSync = topology.SemiSync{ReplicaEnabled: true, ReplicaActive: true}
			b.ledger(b.c.Snapshot.Instances[n].Addr, func(r *failover.Record) { r.Acks.May = true })
		} else {
			st.SemiSync = topology.SemiSync{
				SourceEnabled: true, SourceActive: true, WaitCount: f.WaitCount(f.Server(b.c.Snapshot.Instances[n].Addr)),
				Clients: replicas,
				Timeout: topology.Forever, WaitPoint: failover.AfterSync, WaitsWithoutReplicas: true,
			}
		}
	}
	return b
}

func (b *build) ask(r failover.Request) *build { b.c.Request = &r; return b }

// begin commits the intent of the decision. There must be one.
func (b *build) begin() *build {
	d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
	if d.Intent == nil {
		panic("nothing is begun: " + d.Message)
	}
	in := *d.Intent
	in.Epoch = routeEpoch + 1
	b.c.Intent, b.c.Request = &in, nil
	return b
}

// pass advances the time. Readable servers stay readable.
func (b *build) pass(d time.Duration) *build {
	s := &b.c.Snapshot
	s.TakenAt = s.TakenAt.Add(d)
	for n := range s.Instances {
		i := &s.Instances[n]
		if i.Reach == topology.Up {
			i.ReadAt = i.ReadAt.Add(d)
			if i.State != nil {
				i.State.Uptime += topology.Duration(d)
			}
		}
		for k := range i.Views {
			i.Views[k].At = i.Views[k].At.Add(d)
		}
	}
	return b
}

func ptr[T any](v T) *T { return &v }

func source(i *topology.Instance) *topology.Source { return &i.State.Sources[0] }

func lag(d time.Duration) option {
	return func(_ *build, i *topology.Instance) { source(i).Lag = ptr(topology.Duration(d)) }
}

// lastLag returns a replica that reports no lag now, but reported one before.
func lastLag(d, ago time.Duration) option {
	return func(_ *build, i *topology.Instance) {
		source(i).Lag, source(i).LastLag = nil, &topology.PastLag{Lag: topology.Duration(d), Age: topology.Duration(ago)}
	}
}

// noLag returns a replica that has never reported a lag.
func noLag() option {
	return func(_ *build, i *topology.Instance) { source(i).Lag = nil }
}

func delay(d time.Duration) option {
	return func(_ *build, i *topology.Instance) { source(i).Delay = topology.Duration(d) }
}

func threads(io, sql topology.Thread) option {
	return func(_ *build, i *topology.Instance) { source(i).IO, source(i).SQL = io, sql }
}

func untried() option {
	return func(_ *build, i *topology.Instance) { source(i).NeverConnected = true }
}

func sqlError(text string) option {
	return func(_ *build, i *topology.Instance) {
		source(i).SQL, source(i).SQLError, source(i).Lag = topology.ThreadNo, text, nil
	}
}

// has sets the received and the executed transactions of a replica.
func has(received, executed string) option {
	return func(_ *build, i *topology.Instance) {
		i.State.Executed = gtid.MustParse(executed)
		if len(i.State.Sources) > 0 {
			source(i).Received = gtid.MustParse(received)
		}
	}
}

func under(name string) option {
	return func(_ *build, i *topology.Instance) { source(i).Addr = at(name) }
}

func with(change func(*topology.State)) option {
	return func(_ *build, i *topology.Instance) { change(i.State) }
}

func version(v string) option { return with(func(st *topology.State) { st.Version = v }) }

func writable() option { return with(func(st *topology.State) { st.ReadOnly = false }) }

func silent(d time.Duration) option {
	return func(_ *build, i *topology.Instance) { source(i).Silence = ptr(topology.Duration(d)) }
}

func beats(every time.Duration) option {
	return func(_ *build, i *topology.Instance) { source(i).Heartbeat = topology.Duration(every) }
}

func logs(format string) option {
	return with(func(st *topology.State) { st.BinlogFormat = format })
}

// gone returns an instance that is unreadable but does not count as dead.
func gone() option {
	return func(_ *build, i *topology.Instance) { i.Reach, i.ReadAt = topology.Unclear, noon.Add(-time.Minute) }
}

// onMySQL changes all servers to MySQL, which can wait for several acknowledgements.
func (b *build) onMySQL() *build {
	for n := range b.c.Snapshot.Instances {
		st := b.c.Snapshot.Instances[n].State
		st.Flavor, st.SuperReadOnly = "mysql", st.ReadOnly
	}
	return b
}

// feeds makes an instance the replica of a server.
func feeds(source string) option {
	return with(func(st *topology.State) {
		st.Sources = []topology.Source{{Addr: at(source), IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true}}
	})
}

// foreign adds instances of other clusters.
func (b *build) foreign(names ...string) *build {
	for _, name := range names {
		b.c.Foreign = append(b.c.Foreign, at(name))
	}
	return b
}

// ledger changes the record of a server in the ledger.
func (b *build) ledger(a topology.Addr, change func(*failover.Record)) *build {
	b.c.Records = b.c.Records.With(a, change)
	return b
}

// endRecovery adds an ended recovery to a case, as the ledger does.
func endRecovery(c *failover.Case, r *failover.Recovery) {
	c.Last, c.Records = r, c.Records.AfterRecovery(r)
}

// recordsAfter returns the records after the leader has committed what the readings show.
func recordsAfter(c *failover.Case) failover.Records {
	list := c.Records
	for _, x := range assess.Of(c).ChangedRecords() {
		list = list.With(x.Addr, func(r *failover.Record) { *r = x })
	}
	return list
}

// doubtsAfter returns the doubts of [recordsAfter], and whether they have changed.
func doubtsAfter(c *failover.Case) (list []failover.Doubt, changed bool) {
	list = recordsAfter(c).Doubts()
	return list, !reflect.DeepEqual(list, c.Records.Doubts())
}

func (b *build) assessed() *assess.Cluster { return assess.Of(&b.c) }

func delayOf(st *topology.State) topology.Duration {
	return cmp.Or(st.Source(), &topology.Source{}).Delay
}
