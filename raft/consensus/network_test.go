package consensus

import (
	"errors"
	"net"
	"sync"
	"time"
)

// network contains the connections between the nodes. Nodes can be disconnected.
type network struct {
	mu     sync.Mutex
	cut    map[string]bool
	wires  map[*wire]bool
	held   string          // this node does not read answers
	free   chan struct{}   // closed when it reads them again
	unread map[string]bool // the peers whose answers wait for that

	refused int // number of refused connections to or from disconnected nodes
}

type wire struct {
	net.Conn
	from, to string
	in       *network
}

func newNetwork() *network { return &network{cut: map[string]bool{}, wires: map[*wire]bool{}} }

var errCut = errors.New("the wire is cut")

// dialFunc is a TCP network with its own Dial function.
type dialFunc func(addr string, timeout time.Duration) (net.Conn, error)

func (dialFunc) Listen(addr string) (net.Listener, error) { return tcp{}.Listen(addr) }
func (d dialFunc) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	return d(addr, timeout)
}

func (w *network) dialer(from string, peers []Peer) func(string, time.Duration) (net.Conn, error) {
	names := map[string]string{}
	for _, p := range peers {
		names[p.Addr] = p.ID
	}
	return func(addr string, timeout time.Duration) (net.Conn, error) {
		to := names[addr]
		w.mu.Lock()
		blocked := w.cut[from] || w.cut[to]
		if blocked {
			w.refused++
		}
		w.mu.Unlock()
		if blocked {
			return nil, errCut
		}
		conn, err := net.DialTimeout("tcp", addr, timeout)
		if err != nil {
			return nil, err
		}
		wr := &wire{Conn: conn, from: from, to: to, in: w}
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.cut[from] || w.cut[to] {
			return nil, errors.Join(errCut, conn.Close())
		}
		w.wires[wr] = true
		return wr, nil
	}
}

// Read delays data that arrives while the node is held.
func (w *wire) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.in.mu.Lock()
	held, free := w.from == w.in.held, w.in.free
	if held && n > 0 {
		w.in.unread[w.to] = true
	}
	w.in.mu.Unlock()
	if held {
		<-free
	}
	return n, err
}

// hold stops a node from reading answers, as if its process were stopped.
func (w *network) hold(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held, w.free, w.unread = name, make(chan struct{}), map[string]bool{}
}

// answered returns how many peers have sent an answer that the held node has not read.
func (w *network) answered() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.unread)
}

// refusals returns the number of refused connections.
func (w *network) refusals() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.refused
}

func (w *network) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held = ""
	close(w.free)
}

func (w *wire) Close() error {
	w.in.mu.Lock()
	delete(w.in.wires, w)
	w.in.mu.Unlock()
	return w.Conn.Close()
}

// isolate disconnects a node from all others.
func (w *network) isolate(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut[name] = true
	for wr := range w.wires {
		if wr.from == name || wr.to == name {
			_ = wr.Conn.Close()
		}
	}
}

func (w *network) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.cut)
}
