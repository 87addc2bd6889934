package scene

import (
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// SemiSync enables semi-sync in the policy and on all servers.
func (b *Builder) SemiSync(count int) *Builder {
	b.Case.Policy.Durability, b.Case.Policy.WaitCount = policy.SemiSync, count
	replicas, f := len(b.Case.Snapshot.Servers)-1, b.Assessed()
	for n := range b.Case.Snapshot.Servers {
		st := b.Case.Snapshot.Servers[n].State
		if st.IsReplica() {
			st.SemiSync = topology.SemiSync{ReplicaEnabled: true, ReplicaActive: true}
			b.Ledger(b.Case.Snapshot.Servers[n].Addr, func(r *model.Record) { r.Acks.May = true })
		} else {
			st.SemiSync = topology.SemiSync{
				SourceEnabled: true, SourceActive: true, WaitCount: f.WaitCount(f.Server(b.Case.Snapshot.Servers[n].Addr)),
				Clients: replicas,
				Timeout: topology.Forever, WaitPoint: model.AfterSync, WaitsWithoutReplicas: true,
			}
		}
	}
	return b
}

// AttachedTo sets the connected replicas of a primary.
func AttachedTo(names ...string) func(*topology.State) {
	return func(st *topology.State) {
		st.Replicas = nil
		for _, n := range names {
			st.Replicas = append(st.Replicas, topology.Addr(n+":3306"))
		}
	}
}

// Attached sets the connected replicas in the last reading of the primary, and how many of them
// acknowledge.
func (b *Builder) Attached(clients int, names ...string) *Builder {
	return b.Change("a", func(st *topology.State) {
		st.SemiSync.Clients, st.Replicas = clients, nil
		for _, n := range names {
			if n == "" {
				st.UnnamedReplicas++
			} else {
				st.Replicas = append(st.Replicas, At(n))
			}
		}
	})
}

// NoReplicaPlugin removes the semi-sync plugin for replicas.
func NoReplicaPlugin(s *topology.SemiSync) {
	s.NoReplica, s.ReplicaEnabled, s.ReplicaActive = true, false, false
}

// Lists sets the semi-sync clients of primary a.
func (b *Builder) Lists(names ...string) *Builder {
	return b.Change("a", AttachedTo(names...)).ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients = len(names) })
}

// ChangeSemiSync changes the semi-sync state of a server.
func (b *Builder) ChangeSemiSync(name string, change func(*topology.SemiSync)) *Builder {
	change(&b.Inst(name).State.SemiSync)
	return b
}

// StopAcknowledging disables semi-sync on a replica.
func StopAcknowledging(s *topology.SemiSync) { s.ReplicaEnabled, s.ReplicaActive = false, false }

// BlockedFor returns a primary whose commits have been blocked for d, because some of its replicas
// are dead.
func BlockedFor(d time.Duration, blocked policy.Blocked, dead ...string) *Builder {
	b := Primary("a").Replica("b").Replica("c").SemiSync(1).Policy(func(p *policy.Policy) { p.SemiSync.Blocked = blocked })
	b.Kill(dead...).ChangeSemiSync("a", func(s *topology.SemiSync) { s.Waiting, s.Clients = 3, 2-len(dead) })
	b.Case.ActiveFindings = []model.ActiveFinding{{Code: "PrimarySemiSyncBlocked", Server: At("a"),
		Since: Noon.Add(-d)}}
	return b
}

// WithWaitCount changes the servers to MySQL, which has a wait count, and sets it.
func WithWaitCount(n int, b *Builder) *Builder {
	for k := range b.Case.Snapshot.Servers {
		b.Case.Snapshot.Servers[k].State.Flavor = "mysql"
	}
	b.Case.Policy.WaitCount = n
	return b.ChangeSemiSync("a", func(s *topology.SemiSync) { s.WaitCount = n })
}
