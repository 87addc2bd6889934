package consensus

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/suite"
)

// cutting is a TCP network whose first connection to a node loses its host after some bytes. The
// receiver does not notice.
type cutting struct {
	tcp
	to   string
	mu   sync.Mutex
	once sync.Once
	cut  chan struct{}
	lost []net.Conn // these references prevent the garbage collector from closing the connections
}

func (n *cutting) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := n.tcp.Dial(addr, timeout)
	select {
	case <-n.cut:
		return c, err
	default:
	}
	if err != nil || addr != n.to {
		return c, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lost = append(n.lost, c)
	return &lostConn{Conn: c, in: n, left: 200 << 10}, nil
}

type lostConn struct {
	net.Conn
	in   *cutting
	mu   sync.Mutex
	left int
}

func (c *lostConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, err := c.Conn.Write(b[:min(c.left, len(b))])
	c.left -= n
	if c.left == 0 {
		c.in.once.Do(func() { close(c.in.cut) })
	}
	return len(b), err
}

func (c *lostConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.left > 0 {
		return c.Conn.Close()
	}
	return nil // the other side must not notice
}

// A leader loses its connections while it sends a snapshot. The follower that waits for the rest is
// needed to elect another leader.
func TestInterruptedSnapshotDoesNotDelayElections(t *testing.T) {
	t.Parallel()
	network := &cutting{cut: make(chan struct{})}
	t.Cleanup(func() {
		for _, c := range network.lost {
			_ = c.Close()
		}
	})
	c := newCluster(t, 3, func(c *Config) { small(c); c.Network = network })
	network.to = c.peers[2].Addr
	c.start("n1", "n2")
	leader, _ := c.leader()
	for i := range 30 {
		d := &ledger.Discover{Cluster: fmt.Sprint("c", i)}
		for k := range 2000 {
			d.Addrs = append(d.Addrs, topology.Addr(fmt.Sprintf("db-%d-%d:3306", i, k)))
		}
		c.apply(ledger.Command{ID: fmt.Sprint("big", i), Discover: d})
	}
	if err := leader.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	c.start("n3")
	<-network.cut
	c.stop(leader.cfg.Name)
	began := time.Now()
	c.leader()
	suite.Within(t, "the election", time.Since(began), 8*time.Second)
	c.apply(discover(1))
}
