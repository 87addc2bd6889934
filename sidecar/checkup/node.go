package checkup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/process"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/disk"
)

const (
	// reachPeer limits the connection to the Raft port of another node.
	reachPeer = time.Second
	// diskTries is how often an examination tests the disk.
	diskTries = 3
)

// ExamineNode examines this node, its host and its proxy.
func (s *Checkup) ExamineNode(ctx context.Context) (doctor.Node, error) {
	began := time.Now()
	n := doctor.Node{Name: s.Settings.Node, Version: s.Version, Settings: s.Examiner.SettingDigests(),
		Peers: make([]doctor.Peer, 0, len(s.Voters()))}
	var asking sync.WaitGroup
	n.Raft = s.Examiner.raftFacts()
	if s.Ports.Disk != nil {
		asking.Go(func() { n.Disk = s.Examiner.diskFacts(ctx) })
	}
	if s.Ports.ProxyExaminer != nil {
		asking.Go(func() {
			p := s.Ports.ProxyExaminer.Examine(ctx)
			if p.Error != "" && !s.Local.Reached.WasReached() {
				p.Error += ". This node has never reached its ProxySQL at " + s.Settings.ProxySQL.Admin +
					"; check proxysql.admin"
			}
			if s.Settings.ProxySQL.IsLocal() {
				p.OpenFiles = process.OpenFilesLimit("proxysql")
			}
			n.Proxy = &p
		})
	}
	asking.Go(func() { n.LoginFailures = s.tests.Examine(ctx) })
	for _, other := range s.Voters() {
		if other.Name != s.Settings.Node {
			n.Peers = append(n.Peers, doctor.Peer{Name: other.Name, Addr: other.Raft})
		}
	}
	for i := range n.Peers {
		asking.Go(func() { n.Peers[i].Error = DialError(ctx, n.Peers[i].Addr) })
	}
	clusters := s.Specs().Names()
	agents := s.Ports.AllAgents()
	n.Stores = append(n.Stores, make([]doctor.Store, len(agents))...)
	for i, agent := range agents {
		asking.Go(func() { n.Stores[i] = agent.Check(ctx, clusters) })
	}
	asking.Wait()
	n.Took, n.Now = topology.Duration(time.Since(began)), time.Now()
	return n, nil
}

func (e *examiner) raftFacts() doctor.Raft {
	stats := e.ports.Consensus.Stats()
	r := doctor.Raft{State: stats.State, Leader: stats.Leader, Halted: stats.Halted}
	for _, p := range e.ports.Consensus.Peers() {
		r.Members = append(r.Members, doctor.RaftMember{Name: consensus.NameOf(p.ID), Addr: p.Addr, Voter: !p.NonVoter})
	}
	return r
}

// diskFacts tests the disk several times. It does not wait for a test that hangs.
func (e *examiner) diskFacts(ctx context.Context) *doctor.Disk {
	var took []time.Duration
	var err error
	if !async.Abandonable(ctx, disk.Timeout, func() {
		for len(took) < diskTries && err == nil {
			began := time.Now()
			err = e.ports.Disk.Try()
			took = append(took, time.Since(began))
		}
	}) {
		return &doctor.Disk{Error: fmt.Sprintf("no response within %s", disk.Timeout)}
	} else if err != nil {
		return &doctor.Disk{Error: err.Error()}
	}
	slices.Sort(took)
	return &doctor.Disk{Median: topology.Duration(took[len(took)/2]), Worst: topology.Duration(took[len(took)-1])}
}

// DialError returns why it cannot connect to an address; empty if it can.
func DialError(ctx context.Context, addr string) string {
	ctx, cancel := context.WithTimeout(ctx, reachPeer)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err.Error()
	}
	_ = conn.Close()
	return ""
}

// SettingDigests returns a digest of each setting that must be the same on all nodes, by its name
// in the configuration file. The digests contain no secrets.
func (e *examiner) SettingDigests() map[string]string {
	current := e.cfg.Current()
	lease, raft, servers := e.cfg.Lease, e.cfg.Raft, current.MySQL
	parts := map[string]any{
		"lease": []any{lease.ReportInterval, lease.TTL, lease.FenceTime},
		"raft":  []any{raft.ElectionTimeout},
		"mysql": []any{servers.User, servers.ReplicationUser, servers.TLS.Mode, servers.ReplicationTLS,
			servers.ReplicationTLSFiles, servers.KeepSessionsOf, servers.EnableEvents},
	}
	var consuls []any // without the addresses, because each node may use its own agent
	for _, store := range e.cfg.Consul {
		consuls = append(consuls, []any{store.Prefix, store.Datacenter, store.Services})
	}
	parts["consul"] = consuls
	parts["policy"] = current.Policy // a new cluster inherits it
	for name, line := range current.Commands {
		parts["commands."+name] = line
	}
	if allow := current.Discovery.Allow; len(allow) > 0 {
		parts["discovery"] = allow
	}
	digests := make(map[string]string, len(parts))
	for name, part := range parts {
		raw, err := json.Marshal(part)
		if err != nil {
			raw = []byte(err.Error())
		}
		sum := sha256.Sum256(raw)
		digests[name] = hex.EncodeToString(sum[:8])
	}
	return digests
}

// ReportedBy returns the sources and replicas that a server reports.
func ReportedBy(state *topology.State) []topology.Addr {
	if state == nil {
		return nil
	}
	sources := xslices.Map(state.Sources, func(s topology.Source) topology.Addr { return s.Addr })
	return topology.SortAddrs(slices.Concat(state.Replicas, sources))
}
