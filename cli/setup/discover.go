package setup

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/probe"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/proxysql"
)

// timeout limits each request to a server or to ProxySQL.
const timeout = 5 * time.Second

// Account is a user name and its password.
type Account struct{ User, Password string }

// Source specifies where the discovery starts.
type Source struct {
	Proxy      string // host:port of ProxySQL's admin interface; empty: only the sources of Server are found
	ProxyLogin Account
	Server     topology.Addr // any server of the cluster
	Login      Account       // needs the privileges to read the state of replication
	CA         string        // PEM file that verifies the servers; empty: none
	// Trust decides on a MySQL server that no CA verifies, by the SHA-256 fingerprint of its
	// certificate. An error ends the discovery.
	Trust func(server topology.Addr, fingerprint string) error
}

// Server is a member of the cluster.
type Server struct {
	Addr    topology.Addr `json:"addr"`
	Version string        `json:"version"`
	Source  topology.Addr `json:"source,omitempty"` // empty for the primary
	// Hostgroups are those in which ProxySQL uses the server.
	Hostgroups []int `json:"hostgroups"`

	state        *topology.State
	replicaHosts []string
	certificate  []byte // PEM, if the operator has accepted it
}

// Cluster is the result of a discovery.
type Cluster struct {
	Servers  []*Server       `json:"servers"` // the primary is the first
	Proxy    proxysql.Layout `json:"-"`
	Warnings []string        `json:"warnings,omitempty"`
	// ChosenDurability is the operator's answer; empty: there is none.
	ChosenDurability string `json:"-"`
	// ChosenBlocked is the operator's answer for `semi_sync.blocked`; empty: there is none.
	ChosenBlocked string `json:"-"`
	// ChosenRejoin is the operator's answer for the policy `rejoin`; empty: there is none.
	ChosenRejoin string `json:"-"`
	// UsesSemiSync is true if commits wait for a replica, and a failover would leave another one.
	UsesSemiSync bool `json:"-"`

	source    Source
	config    session.Config
	keys      []byte // PEM certificates of the trusted servers
	keysFile  string // has them during the discovery
	seen      map[topology.Addr]*Server
	addresses map[string][]string // by host name
}

// Discover finds the cluster of a server. The account is powerful, and anybody with the replication
// password can register as a replica. So Discover logs in only to the given server, to its sources,
// and to servers that ProxySQL lists. Call Close on the result.
func Discover(ctx context.Context, s Source) (c *Cluster, err error) {
	var layout proxysql.Layout
	if s.Proxy != "" {
		if layout, err = ReadProxy(ctx, s.Proxy, s.ProxyLogin); err != nil {
			return nil, err
		}
	}
	keys, err := os.CreateTemp("", "remora-keys")
	if err != nil {
		return nil, err
	}
	_ = keys.Close() // it is empty
	c = &Cluster{source: s, Proxy: layout, seen: map[topology.Addr]*Server{}, addresses: map[string][]string{},
		config: session.Config{User: s.Login.User, Password: s.Login.Password, TLS: session.TLS{Mode: session.TLSPreferred}}}
	c.keysFile = keys.Name()
	if s.CA != "" {
		c.config.TLS = session.TLS{Mode: session.TLSVerify, CA: s.CA}
	}
	if err := c.discover(ctx); err != nil {
		c.Close()
		return nil, err
	}
	c.warnOfOtherReplicas()
	semi := c.Servers[0].state.SemiSync
	c.UsesSemiSync = semi.SourceEnabled && max(len(c.Servers)-1, semi.Clients) >= 2
	return c, nil
}

// StatelessAdvice says which users would gain from proxysql.stateless_users. Remora has counted no
// statement yet, so it suggests none of them.
func (c *Cluster) StatelessAdvice() []string {
	pinned := xslices.Filter(c.Proxy.Pinned, func(s diagnostics.PinnedSessions) bool {
		return slices.Contains(c.Servers[0].Hostgroups, s.Hostgroup)
	})
	advice := diagnostics.StatelessAdvice(pinned, diagnostics.StoredPrograms{}, time.Now())
	if len(advice) == 0 {
		found := "sees no such session now"
		if c.Proxy.PinnedError != nil || slices.ContainsFunc(pinned, func(s diagnostics.PinnedSessions) bool { return s.IsHidden }) {
			found = "could not read which users have such sessions"
		}
		advice = []string{"a switchover disconnects the sessions that have read a system variable or inserted a row, " +
			"unless their user is declared stateless; Remora " + found}
	}
	return append(advice, diagnostics.StatelessMeaning,
		"Remora counts statements when it manages the cluster, and `remora doctor` then says what it has seen")
}

// Close removes a temporary file.
func (c *Cluster) Close() { _ = os.Remove(c.keysFile) } // it contains only public keys

// ReadProxy reads the servers and the hostgroups of a ProxySQL.
func ReadProxy(ctx context.Context, addr string, a Account) (proxysql.Layout, error) {
	admin := proxysql.New(proxysql.Config{Addr: addr, User: a.User, Password: a.Password, Timeout: timeout}, nil, nil)
	defer admin.Close()
	layout, err := admin.Layout(ctx)
	if err != nil {
		return layout, fmt.Errorf("cannot query ProxySQL at %s as %s: %w\n"+
			"check the address of the admin interface; the user and password must match "+
			"admin-admin_credentials", addr, a.User, err)
	}
	return layout, nil
}

const oldSource = "if the primary is still configured to replicate from an old source, run `STOP REPLICA; " +
	"RESET REPLICA ALL` on the primary. If you need that source, write the Remora configuration manually; see " +
	"docs/on-call/replication.md#a-source-outside-of-the-cluster"

func (c *Cluster) discover(ctx context.Context) error {
	chain, err := c.chain(ctx, c.source.Server)
	if err != nil {
		return err
	}
	slices.Reverse(chain)
	c.Servers = chain
	if c.noteHostgroups(ctx); len(chain) > 1 && len(chain[0].Hostgroups) == 0 && c.source.Proxy != "" {
		return fmt.Errorf("cannot identify the primary: %s replicates from %s, which is not in any ProxySQL "+
			"hostgroup\n%s", chain[1].Addr, chain[0].Addr, oldSource)
	}
	rows := slices.Clone(c.Proxy.Servers)
	for {
		c.noteHostgroups(ctx)
		i := slices.IndexFunc(rows, func(row proxysql.Member) bool { return c.mayBeMember(ctx, row) })
		if i < 0 {
			return nil
		}
		row := rows[i]
		rows = slices.DeleteFunc(rows, func(other proxysql.Member) bool { return other.Addr == row.Addr })
		if err := c.addReplica(ctx, row.Addr); errors.Is(err, ErrNotTrusted) {
			return err
		} else if err != nil && (len(c.inHostgroup(row.Hostgroup)) > 0 || c.seen[row.Addr] == nil) {
			c.Warnings = append(c.Warnings, fmt.Sprintf("hostgroup %d: %v", row.Hostgroup, err))
		}
	}
}

// mayBeMember reports whether a server in ProxySQL shares a hostgroup with a member, or has the
// address of one of its replicas.
func (c *Cluster) mayBeMember(ctx context.Context, row proxysql.Member) bool {
	isIt := func(a topology.Addr) bool { return c.haveSameAddress(ctx, a, row.Addr) }
	isItsHost := func(host string) bool { return c.isSameHost(ctx, host, row.Addr.Host()) }
	return len(c.inHostgroup(row.Hostgroup)) > 0 ||
		slices.ContainsFunc(c.Proxy.Pairs, func(p topology.Hostgroups) bool {
			return p.Reader == row.Hostgroup && len(c.inHostgroup(p.Writer)) > 0
		}) || slices.ContainsFunc(c.Servers, func(s *Server) bool {
		return slices.ContainsFunc(s.state.Replicas, isIt) ||
			(len(s.replicaHosts) > len(s.state.Replicas) && slices.ContainsFunc(s.replicaHosts, isItsHost)) // no report_host
	})
}

// addReplica adds a server and its sources if they replicate from the primary.
func (c *Cluster) addReplica(ctx context.Context, addr topology.Addr) error {
	chain, err := c.chain(ctx, addr)
	if err != nil {
		return err
	}
	if chain[len(chain)-1] != c.Servers[0] {
		return fmt.Errorf("%s will not receive queries after `remora cluster manage`, because it does not replicate from the "+
			"primary %s", addr,
			c.Servers[0].Addr)
	}
	for _, s := range chain {
		if !slices.Contains(c.Servers, s) {
			c.Servers = append(c.Servers, s)
		}
	}
	return nil
}

// chain returns a server and its sources. The last one is the primary, which has no source.
func (c *Cluster) chain(ctx context.Context, addr topology.Addr) (list []*Server, err error) {
	for {
		s, err := c.read(ctx, addr)
		switch {
		case err != nil && len(list) > 0:
			return nil, fmt.Errorf("cannot query the replication source of %s: %w\n"+
				"first check that the MySQL account can log in to that source from this host\n%s",
				list[len(list)-1].Addr, err, oldSource)
		case err != nil:
			return nil, fmt.Errorf("%w\ncheck that the MySQL account can log in over TCP from this host", err)
		case s.state.Group != "":
			no := model.RefuseGroupMember(addr, s.state.Group)
			return nil, fmt.Errorf("%s\n%s", no.Message, no.Remedy)
		case slices.Contains(list, s):
			return nil, fmt.Errorf("%s and its sources form a replication loop\n"+
				"%s", addr, oldSource)
		}
		list = append(list, s)
		if len(s.state.Sources) == 0 {
			return list, nil
		}
		addr = s.state.Sources[0].Addr
		s.Source = addr
	}
}

// read reads a server once, even if it has several names.
func (c *Cluster) read(ctx context.Context, addr topology.Addr) (*Server, error) {
	if s := c.seen[addr]; s != nil {
		return s, nil
	}
	s := &Server{Addr: addr}
	err := c.readState(ctx, s)
	var refusal *login.Refusal
	if errors.As(err, &refusal) || (err == nil && s.state.Flavor == "mysql" && c.source.CA == "") {
		if err = c.trust(ctx, s); err == nil {
			err = c.readState(ctx, s)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read %s as %s: %w", addr, c.config.User, err)
	}
	state := s.state
	s.Version = state.Version
	for _, other := range c.seen {
		if state.Boot != "" && other.state.Boot == state.Boot && other.state.Machine == state.Machine {
			s = other
		}
	}
	c.seen[addr] = s
	return s, nil
}

func (c *Cluster) readState(ctx context.Context, s *Server) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s.state, s.replicaHosts, err = probe.ReadState(ctx, s.Addr, &c.config)
	return err
}

// ErrNotTrusted reports that the operator has not accepted the certificate of a server.
var ErrNotTrusted = errors.New("the server's certificate is not trusted")

// trust adds the certificate of a server to the keys, if the operator accepts it.
func (c *Cluster) trust(ctx context.Context, s *Server) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cert, err := session.Certificate(ctx, s.Addr)
	if err != nil {
		return fmt.Errorf("%w\n"+
			"without TLS, Remora needs the servers' public keys; see docs/start/empty-servers.md", err)
	}
	if err := c.source.Trust(s.Addr, fingerprint(cert)); err != nil {
		return fmt.Errorf("%w: %w", ErrNotTrusted, err)
	}
	s.certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})
	c.keys = append(c.keys, s.certificate...)
	c.config.PublicKeys = c.keysFile
	return os.WriteFile(c.keysFile, c.keys, 0o600)
}

// fingerprint has the format of `openssl x509 -fingerprint -sha256`.
func fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return strings.ReplaceAll(fmt.Sprintf("% X", sum[:]), " ", ":")
}

// noteHostgroups finds the servers in the rows of ProxySQL, which may use other host names.
func (c *Cluster) noteHostgroups(ctx context.Context) {
	for _, s := range c.Servers {
		s.Hostgroups = []int{}
		for _, row := range c.Proxy.Servers {
			isSame := c.seen[row.Addr] == s || (c.seen[row.Addr] == nil && c.haveSameAddress(ctx, row.Addr, s.Addr))
			if isSame && !slices.Contains(s.Hostgroups, row.Hostgroup) {
				s.Hostgroups = append(s.Hostgroups, row.Hostgroup)
			}
		}
	}
}

func (c *Cluster) haveSameAddress(ctx context.Context, a, b topology.Addr) bool {
	return a.Port() == b.Port() && c.isSameHost(ctx, a.Host(), b.Host())
}

func (c *Cluster) isSameHost(ctx context.Context, a, b string) bool {
	resolve := func(host string) []string {
		if _, ok := c.addresses[host]; !ok {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			c.addresses[host], _ = net.DefaultResolver.LookupHost(ctx, host) // an unknown name matches nothing
		}
		return c.addresses[host]
	}
	return slices.ContainsFunc(resolve(a), func(ip string) bool { return slices.Contains(resolve(b), ip) })
}

func (c *Cluster) inHostgroup(id int) []*Server {
	return xslices.Filter(c.Servers, func(s *Server) bool { return slices.Contains(s.Hostgroups, id) })
}

// PrepareAccounts returns an error if the primary already has one of the accounts.
func (c *Cluster) PrepareAccounts(ctx context.Context, a *accounts.New) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return a.Prepare(ctx, c.Servers[0].Addr, &c.config)
}

// CreateAccounts creates the accounts on the primary.
func (c *Cluster) CreateAccounts(ctx context.Context, a accounts.New) error {
	ctx, cancel := context.WithTimeout(ctx, 4*timeout)
	defer cancel()
	return a.Create(ctx, c.Servers[0].Addr, &c.config)
}

// allowed returns the patterns for discovery.allow: each address under which the members, their
// replicas and ProxySQL know a member. They include the port, so that a server cannot register
// others.
func (c *Cluster) allowed() (list []string) {
	for addr, s := range c.seen {
		if slices.Contains(c.Servers, s) {
			list = append(list, patternOf(addr.Host(), addr.Port()))
		}
	}
	for host, ips := range c.addresses { // other names of the same machines
		for _, s := range c.Servers {
			if slices.ContainsFunc(c.addresses[s.Addr.Host()], func(ip string) bool { return slices.Contains(ips, ip) }) {
				list = append(list, patternOf(host, s.Addr.Port()))
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// patternOf omits the brackets of an IPv6 address, which have another meaning in a pattern.
func patternOf(host string, port int) string { return fmt.Sprintf("%s:%d", host, port) }

// warnOfOtherReplicas names the registered replicas that discovery.allow will not list.
func (c *Cluster) warnOfOtherReplicas() {
	for _, s := range c.Servers {
		found := len(xslices.Filter(c.Servers, func(r *Server) bool { return r.Source == s.Addr }))
		if n := s.state.UnnamedReplicas; n > found {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s has %s that Remora cannot find; if they are your servers, add "+
				"them to the reader hostgroup in ProxySQL, and run `remora init` again", s.Addr, phrase.Count(n-found, "replica")))
		}
		for _, a := range s.state.Replicas {
			if a != "" && c.source.Proxy != "" && !slices.Contains(c.allowed(), patternOf(a.Host(), a.Port())) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("%s has registered as a replica of %s, but is not in ProxySQL; "+
					"if it is your server, add it to discovery.allow", a, s.Addr))
			}
		}
	}
}

// WorkingReplicas counts the servers that replicate without a delay.
func (c *Cluster) WorkingReplicas() (n int) {
	for _, s := range c.Servers[1:] {
		works := func(x topology.Source) bool {
			return x.IO == topology.ThreadYes && x.SQL == topology.ThreadYes && x.Delay == 0
		}
		if slices.ContainsFunc(s.state.Sources, works) {
			n++
		}
	}
	return n
}
