package leader

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// refusingPeers are sidecars that refuse every connection at once.
type refusingPeers struct {
	fake.SilentPeer
	asked *atomic.Int64
}

func (p refusingPeers) Probe(ctx context.Context, _ peer.ProbeRequest) (peer.ProbeReply, error) {
	if p.asked.Add(1) > 1000 {
		async.Sleep(ctx, time.Hour) // otherwise virtual time would stand still
	}
	return peer.ProbeReply{}, errors.New("connection refused")
}

// A sidecar that refuses a request at once must not be asked again at once.
func TestASidecarThatRefusesRequestsIsNotAskedAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fleetOf(t, 1)
		var asked atomic.Int64
		f.survey.Peer = func(string) survey.Peer { return refusingPeers{asked: &asked} }
		begin, beat := confirming(t, f)
		beat(2)
		end := begin()
		const d = 900 * time.Millisecond
		fake.AdvanceTime(d)
		if n := asked.Load(); n == 0 || n > int64(len(f.Config.Nodes))*int64(d/survey.AskEvery) {
			t.Errorf("in %s %d questions were asked", d, n)
		}
		end()
	})
}

// confirming prepares a fleet in which no cluster has a route and all readings are five seconds
// old. It returns a function that starts the term and one that sends heartbeats, which only confirm
// the views.
func confirming(t *testing.T, f *Term) (begin func() (end func()), beat func(seq uint64)) {
	f.Observer.Sharing.Store(true)
	unroute(f)
	for name, c := range f.Config.Clusters {
		c.Policy.Detection.MaxAge = policy.Default().Detection.MaxAge
		f.Config.Clusters[name] = c
	}
	f.Ports.Consensus.(*fake.Raft).Follow(f.Config)
	fake.AdvanceTime(5 * time.Second)
	begin = func() func() {
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		var ends []func()
		for _, d := range f.controllers() {
			ends = append(ends, d.start(ctx, &running))
		}
		return func() {
			stop()
			for _, end := range ends {
				end()
			}
			running.Wait()
		}
	}
	beat = func(seq uint64) {
		for _, node := range f.Config.Nodes[1:] {
			h := peer.Report{Node: node.Name, Seq: seq, Since: seq - 1, Started: time.Unix(1, 0), ProbeGroup: "x"}
			for a := range f.Evidence.Nodes[node.Name].Views {
				h.Unchanged = append(h.Unchanged, peer.UnchangedView{Server: a})
			}
			if !f.Evidence.Add(h, time.Now()) {
				t.Fatal("a heartbeat was not taken")
			}
		}
	}
	return begin, beat
}

// If a sidecar answers a request with the same state as before, the view counts as newer. If its
// next heartbeat confirms another state, the answer is ignored.
func TestAHeartbeatAfterAnAnswer(t *testing.T) {
	for name, blip := range map[string]bool{"of the same": false, "that was contradicted": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fleetOf(t, 1)
				cl := f.Ports.Consensus.State().Clusters["c0000"]
				a, told := cl.Servers[1], time.Now()
				var node string
				for name, r := range f.Evidence.Nodes {
					if _, ok := r.Views[a]; ok {
						node = name
					}
				}
				fake.AdvanceTime(5 * time.Second)
				answer := fake.HealthyView(node, a, cl.Route.Writer, time.Now())
				if blip {
					answer.State.Sources[0].IO = topology.ThreadConnecting
				}
				f.Evidence.Views("c0000", peer.ProbeReply{Node: node, Views: []peer.AgedView{peer.Age(answer, time.Now())}},
					time.Now())
				fake.AdvanceTime(100 * time.Millisecond)
				f.Evidence.Add(peer.Report{Node: node, ID: node, Proxy: true, Seq: 2, Since: 1, Started: time.Unix(1, 0),
					ProbeGroup: "x",
					Unchanged:  []peer.UnchangedView{{Server: a}}}, time.Now())
				c := f.Controller("c0000").refresher.InputOf(nil)
				i, want := c.Snapshot.Server(a), answer.At
				if blip {
					want = told
				}
				if i.State.Sources[0].IO != topology.ThreadYes || !i.ReadAt.Equal(want) {
					t.Errorf("IO %s as read %s ago, want %s ago", i.State.Sources[0].IO, time.Since(i.ReadAt), time.Since(want))
				}
			})
		})
	}
}

// busyPeers are sidecars that need more time the more clusters they read at once.
type busyPeers struct {
	fake.SilentPeer
	node string
	load *load
}

type load struct {
	mu      sync.Mutex
	now     map[string]int // number of running requests by cluster
	most    int            // maximum number of clusters that were read at the same time
	answers map[string]int // number of answers by cluster
}

func (p busyPeers) Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error) {
	l := p.load
	l.mu.Lock()
	l.now[r.Cluster]++
	l.most = max(l.most, len(l.now))
	took := time.Duration(len(l.now)) * 5 * time.Millisecond
	l.mu.Unlock()
	async.Sleep(ctx, took)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now[r.Cluster]--
	if l.now[r.Cluster] == 0 {
		delete(l.now, r.Cluster)
	}
	if ctx.Err() != nil {
		return peer.ProbeReply{}, ctx.Err()
	}
	l.answers[r.Cluster]++
	reply := peer.ProbeReply{Node: p.node}
	for _, a := range r.Servers {
		primary := a[:len(a)-len("1:3306")] + "1:3306"
		reply.Views = append(reply.Views, peer.Age(fake.HealthyView(p.node, a, primary, time.Now()), time.Now()))
	}
	return reply, nil
}

// When a term begins, many clusters may have no route and only old readings, so all must be read
// again. A reading is valid for a second. So only a few clusters may be read at the same time, or
// the leader cannot adopt them before their readings are too old.
func TestManyClustersAreAdoptedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clusters = 300
		f := fleetOf(t, clusters)
		peers := &load{now: map[string]int{}, answers: map[string]int{}}
		f.survey.Peer = func(name string) survey.Peer { return busyPeers{node: name, load: peers} }
		begin, beat := confirming(t, f)
		beat(2)
		end := begin()
		adopted := func() (n int) {
			for _, cl := range f.Ports.Consensus.State().Clusters {
				if cl.Route.Epoch > 0 {
					n++
				}
			}
			return n
		}
		began := time.Now()
		for seq := uint64(3); adopted() < clusters && time.Since(began) < 10*time.Second; seq++ {
			fake.AdvanceTime(100 * time.Millisecond)
			beat(seq)
		}
		if n := adopted(); n < clusters {
			t.Errorf("after %s %d of %d clusters are adopted", time.Since(began), n, clusters)
		}
		if peers.most > survey.MaxAdopting {
			t.Errorf("%d clusters are read at once", peers.most)
		}
		for name, n := range peers.answers {
			if n > len(f.Config.Nodes) {
				t.Errorf("%s was read %d times", name, n)
			}
		}
		end()
	})
}

// unroute removes the routes of all clusters.
func unroute(t *Term) {
	state := t.Ports.Consensus.State()
	for name, cl := range state.Clusters {
		cl.Route = topology.Route{}
		state.Clusters[name] = cl
	}
}

// A new reading without changes does not start a cycle. But the cluster that waits for it needs
// one.
func TestARequestedReadingStartsACycle(t *testing.T) {
	for name, routed := range map[string]bool{"with a route": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newSharedFixture(t, unchanged)
				if !routed {
					unroute(f.term)
				}
				looked := false
				var running sync.WaitGroup
				f.job.Do = func(async.Reason) { looked = true }
				f.job.Start(&running)
				f.beat(fake.A, fake.B, fake.C)
				fake.AdvanceTime(2 * time.Second)
				f.seq++
				f.Evidence.Add(peer.Report{Node: "n3", ID: "n3", Proxy: true, Seq: f.seq, Since: f.seq - 1,
					Started: time.Unix(1, 0), ProbeGroup: "all",
					Unchanged: []peer.UnchangedView{{Server: fake.A}, {Server: fake.B}, {Server: fake.C}}}, time.Now())
				c := f.refresher.InputOf(nil)
				if f.refresher.CheckOrRequestReadings(context.Background(), &c) {
					t.Error("readings of 2 s ago are current")
				}
				if !routed {
					looked = f.refresher.ReadAgain(context.Background(), &c)
					fake.AdvanceTime(time.Second)
					if f.refresher.ReadAgain(context.Background(), &c) {
						t.Error("it was read twice in one turn: a server that cannot be read would hold up other clusters")
					}
				}
				fake.AdvanceTime(time.Second)
				running.Wait()
				if !looked || !f.wasAsked(fake.A) {
					t.Errorf("asked for: %t, looked at afterwards: %t", f.wasAsked(fake.A), looked)
				}
			})
		})
	}
}

// A seed that is configured later is used while the cluster has no primary. A seed that is another
// name of a known server does not become a server of its own.
func TestSeedsCountUntilThereIsAPrimary(t *testing.T) {
	t.Run("an alias", func(t *testing.T) { seeds(t, false, fake.A, fake.A, fake.B) })
	t.Run("a server with the configuration of another", func(t *testing.T) {
		seeds(t, true, "", fake.A, fake.B,
			"primary.example.org:3306")
	})
}

// seeds tests a cluster without a primary. It knows a, and its seeds are b and an alias. The alias
// leads to a, or to another server that was configured with the address of a.
func seeds(t *testing.T, other bool, primary topology.Addr, known ...topology.Addr) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		const alias = topology.Addr("primary.example.org:3306")
		s := newStage(t, policy.Hooks{})
		s.ports.Prober = func(_ string, a topology.Addr, _ func()) monitor.Prober {
			return fake.ProbeFunc(func(context.Context) topology.View {
				if a != alias {
					return s.probe(a)
				}
				v := s.probe(fake.A)
				v.Server, v.State.ReportedAs = a, fake.A
				if other {
					v.State.ServerID++
				}
				return v
			})
		}
		s.build()
		c := s.cfg.Clusters["main"]
		c.Seeds = []topology.Addr{alias, fake.B}
		s.cfg.Clusters["main"] = c
		s.raft.Copy = ledger.NewState()
		s.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A}}})
		s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		if got := s.main(); got.Route.Writer != primary || !slices.Equal(got.Servers, known) {
			t.Errorf("the primary is %q, known are %q", got.Route.Writer, got.Servers)
		}
	})
}
