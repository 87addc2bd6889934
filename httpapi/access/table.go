package access

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Conn is an accepted connection.
type Conn struct {
	net.Conn      // the socket, or TLS over it
	socket        net.Conn
	table         *table
	used          atomic.Int64 // time of the last read, in nanoseconds
	release       func()       // only for connections with the old method
	authenticated atomic.Bool  // the handshake has succeeded

	// The following fields are protected by the table's lock.
	owner     string // the member, or the remote address if the connection does not belong to a member
	member    bool
	method    string // the ID of the member's credentials
	encrypted bool
}

// Identity returns the member to which the connection belongs. ok is false for a user.
func (c *Conn) Identity() (id Identity, ok bool) {
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	return Identity{Node: c.owner}, c.member
}

func (c *Conn) isEncrypted() bool {
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	return c.encrypted
}

type (
	encryptedKey struct{}
	connKey      struct{}
)

// agentFactor is how many more connections agents can have than users. Each agent needs two.
const agentFactor = 8

// AdmitAgent counts the connection of a request as one of an agent. So other clients cannot
// displace it. Call it after the agent's token was checked.
func AdmitAgent(ctx context.Context) {
	c, ok := ctx.Value(connKey{}).(*Conn)
	if !ok {
		return
	}
	var victim *Conn
	c.table.mu.Lock()
	if c.table.others.drop(c) {
		victim = c.table.agents.admit(c, agentFactor*c.table.limit)
	}
	c.table.mu.Unlock()
	victim.end()
}

// IsEncrypted reports whether the connection of a request uses TLS.
func IsEncrypted(ctx context.Context) bool { return ctx.Value(encryptedKey{}) != nil }

// ConnContext adds the identity of a connection to its context, for [IdentityOf]. Use it in
// http.Server.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if conn, ok := c.(*Conn); ok {
		ctx = context.WithValue(ctx, connKey{}, conn)
		if conn.isEncrypted() {
			ctx = context.WithValue(ctx, encryptedKey{}, true)
		}
		if id, ok := conn.Identity(); ok {
			return WithIdentity(ctx, id)
		}
	}
	return ctx
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	c.table.remove(c)
	if c.release != nil {
		c.release()
	}
	return c.Conn.Close()
}

// maxHandshake is how many bytes the other side may send to authenticate, because reading many
// certificates takes time.
const maxHandshake = 16 << 10

// countingConn is a socket that records the time of the last read, and limits the size of the
// handshake.
type countingConn struct {
	net.Conn
	of   *Conn
	read int
}

func (c *countingConn) Read(b []byte) (int, error) {
	authenticated := c.of.authenticated.Load()
	if !authenticated && c.read >= maxHandshake {
		return 0, fmt.Errorf("the client sent more than %d bytes before authenticating", maxHandshake)
	}
	if !authenticated {
		b = b[:min(len(b), maxHandshake-c.read)]
	}
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.read += n
		c.of.used.Store(time.Now().UnixNano())
	}
	return n, err
}

// Write implements net.Conn. A client that only receives events is not idle.
func (c *countingConn) Write(b []byte) (int, error) {
	c.of.used.Store(time.Now().UnixNano())
	return c.Conn.Write(b)
}

// peeked is a connection whose first byte was read in advance.
type peeked struct {
	net.Conn
	r *bufio.Reader
}

func (p peeked) Read(b []byte) (int, error) { return p.r.Read(b) }

// peek waits for the first byte and returns it. Read returns it again.
func (c *Conn) peek() (byte, error) {
	r := bufio.NewReaderSize(c.Conn, 16)
	first, err := r.Peek(1)
	if err != nil {
		return 0, err
	}
	c.Conn = peeked{c.Conn, r}
	return first[0], nil
}

// table limits the number of open connections. When the limit is reached, a new connection replaces
// the one that has been idle for longest, of the address with the most connections. So a flood from
// one address ends its own connections first. Members have a separate limit, so other clients
// cannot use it up.
type table struct {
	limit int

	mu      sync.Mutex
	others  connGroup // users, and clients that have not authenticated yet
	members connGroup
	agents  connGroup
}

// connGroup contains connections by owner.
type connGroup struct {
	of    map[string]map[*Conn]bool
	count int
}

func newTable(limit int) *table {
	return &table{limit: limit, others: connGroup{of: map[string]map[*Conn]bool{}},
		members: connGroup{of: map[string]map[*Conn]bool{}}, agents: connGroup{of: map[string]map[*Conn]bool{}}}
}

// add registers a new connection.
func (t *table) add(socket net.Conn) *Conn {
	c := &Conn{socket: socket, table: t}
	c.Conn = &countingConn{Conn: socket, of: c}
	c.used.Store(time.Now().UnixNano())
	c.owner = socket.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(c.owner); err == nil {
		c.owner = host
	}
	t.mu.Lock()
	victim := t.others.admit(c, t.limit)
	t.mu.Unlock()
	victim.end()
	return c
}

// secured records that a connection is encrypted, and to which member it belongs.
func (t *table) secured(c *Conn, conn net.Conn, peer verified) {
	t.mu.Lock()
	c.Conn, c.encrypted = conn, true
	var victim *Conn
	if peer.by != nil && t.others.drop(c) {
		c.owner, c.member, c.method = peer.node, true, peer.by.id
		victim = t.members.admit(c, t.limit)
	}
	t.mu.Unlock()
	victim.end()
}

func (t *table) remove(c *Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.others.drop(c) && !t.agents.drop(c) {
		t.members.drop(c)
	}
}

// closeIf closes all connections that fulfil a condition.
func (t *table) closeIf(condition func(*Conn) bool) {
	t.mu.Lock()
	var ended []*Conn
	for _, group := range []connGroup{t.others, t.members, t.agents} {
		for _, conns := range group.of {
			for c := range conns {
				if condition(c) {
					ended = append(ended, c)
				}
			}
		}
	}
	t.mu.Unlock()
	for _, c := range ended {
		c.end()
	}
}

// end closes the socket. Then the reader of the connection gets an error and closes the connection.
func (c *Conn) end() {
	if c != nil {
		c.table.remove(c)
		_ = c.socket.Close()
	}
}

// admit adds a connection. It returns the connection that must be closed in exchange; nil: none.
func (g *connGroup) admit(c *Conn, limit int) (victim *Conn) {
	if g.count >= limit {
		victim = g.longestIdle()
		g.drop(victim)
	}
	if g.of[c.owner] == nil {
		g.of[c.owner] = map[*Conn]bool{}
	}
	g.of[c.owner][c] = true
	g.count++
	return victim
}

func (g *connGroup) drop(c *Conn) bool {
	if !g.of[c.owner][c] {
		return false
	}
	delete(g.of[c.owner], c)
	if len(g.of[c.owner]) == 0 {
		delete(g.of, c.owner)
	}
	g.count--
	return true
}

// longestIdle returns the connection that has been idle for longest, of the owner with the most
// connections.
func (g *connGroup) longestIdle() *Conn {
	var most map[*Conn]bool
	for _, conns := range g.of {
		if len(conns) > len(most) {
			most = conns
		}
	}
	var oldest *Conn
	for c := range most {
		if oldest == nil || c.used.Load() < oldest.used.Load() {
			oldest = c
		}
	}
	return oldest
}
