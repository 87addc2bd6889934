package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/hookenv"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
)

// reportFunc reports an error at a key path, such as "lease.ttl".
type reportFunc func(path, format string, args ...any)

var namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)

var hostPattern = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9._-]{0,252})$`)

// minRaftTime is the shortest time that the Raft library accepts.
const minRaftTime = topology.Duration(5 * time.Millisecond)

// validate checks the values and sets the defaults that depend on other keys.
func (c *Config) validate(report reportFunc) {
	switch c.DataDir {
	case "":
		report("data_dir", "a value is required; specify a directory for this node's data, such as /var/lib/remora")
	case InMemory:
		c.DataDir = ""
	}
	if c.Pod != "" && !c.Pod.IsValid() {
		report("node", "the environment variable %s must have the form NAMESPACE/NAME", PodVariable)
	}
	c.validateStores(report)
	c.validateWebhooks(report)
	c.validateSites(report)
	for i, addr := range c.Join {
		if host, err := splitAddr(addr); err != nil || host == "" {
			report(fmt.Sprintf("join[%d]", i), "invalid address %q: expected host:port of a voter's API", addr)
		}
	}
	if oneOf(report, "role", string(c.Role), string(RoleVoter), string(RoleAgent)); c.IsAgent() {
		c.validateAgent(report)
	} else {
		c.validateAccess(report)
		c.validateNodes(report)
		c.validateListeners(report)
		c.validateLogin(report)
		c.validateRoleTokens(report)
	}
	c.validateTimes(report)
	c.validateSecrets(report)
	c.validateAdapters(report)
	c.validateClusters(report)
	c.validateReferences(report)
}

func (c *Config) validateNodes(report reportFunc) {
	if len(c.Nodes) == 0 {
		report("nodes", "list this node with its name, Raft address and API address; for a new fleet, list all voters")
		return
	}
	if len(c.Nodes) > topology.MaxVoters && !c.IsAgent() {
		report("nodes", "a fleet has at most %d voters; run the other sidecars with `role: agent`", topology.MaxVoters)
	}
	names, addrs := map[string]string{}, map[string]string{}
	for i, n := range c.Nodes {
		at := fmt.Sprintf("nodes[%d]", i)
		if !namePattern.MatchString(n.Name) {
			report(at+".name", "invalid name %q; use at most 63 letters, digits, - and _", n.Name)
		} else if first, twice := names[n.Name]; twice {
			report(at+".name", "the name %q is already used by %s", n.Name, first)
		} else {
			names[n.Name] = at
		}
		for _, a := range []struct{ key, addr string }{{"raft", n.Raft}, {"api", n.API}} {
			host, err := splitAddr(a.addr)
			if err != nil {
				report(at+"."+a.key, "%v", err)
			} else if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
				report(at+"."+a.key, "%q does not name a specific host; use the address that the other nodes "+
					"connect to", a.addr)
			} else if first, twice := addrs[a.addr]; twice {
				report(at+"."+a.key, "%q is already %s", a.addr, first)
			} else {
				addrs[a.addr] = at + "." + a.key
			}
		}
	}
	switch isListed := slices.Contains(c.NodeNames(), c.Node) && c.Node != ""; {
	case !isListed && c.Node == HostName():
		report("node", "the host name does not match any of the configured nodes (%s); set `node` to one of them",
			strings.Join(c.NodeNames(), ", "))
	case !isListed:
		report("node", "%q is not one of the configured nodes (%s)", c.Node, strings.Join(c.NodeNames(), ", "))
	}
}

// splitAddr checks the host:port of a listener and returns the host, which can be empty.
func splitAddr(addr string) (host string, err error) {
	if err := topology.CheckAddrLength(addr); err != nil {
		return "", err
	}
	host, port, err := net.SplitHostPort(addr)
	n, numeric := strconv.Atoi(port)
	if err != nil || numeric != nil || n < 1 || n > 65535 {
		return "", fmt.Errorf("invalid address %q: expected host:port with a port from 1 to 65535", addr)
	}
	return host, nil
}

// validateListeners checks the addresses of the listeners and sets their defaults.
func (c *Config) validateListeners(report reportFunc) {
	self := c.Self()
	var open []string
	for i, host := range c.API.Hosts {
		if !hostPattern.MatchString(host) {
			report(fmt.Sprintf("api.hosts[%d]", i),
				"%q is not a host name; use a name without a port, such as remora.example.com", host)
		}
	}
	for _, l := range []struct {
		key       string
		listen    *string
		otherwise string
	}{{"raft.listen", &c.Raft.Listen, self.Raft}, {"api.listen", &c.API.Listen, self.API}} {
		if *l.listen == "" {
			*l.listen = l.otherwise
			if _, err := splitAddr(*l.listen); err != nil {
				continue // validateNodes has reported this
			}
		}
		if host, err := splitAddr(*l.listen); err != nil {
			report(l.key, "%v", err)
		} else if !isLoopback(host) {
			open = append(open, l.key+" ("+*l.listen+")")
		}
	}
	if len(open) > 0 && !c.authenticated() {
		report("secret", "a secret is required, because other hosts can reach %s. Run `remora secret new "+
			"/etc/remora/secret`, copy that file to every node, and add `secret: {file: /etc/remora/secret}` to each "+
			"configuration file", strings.Join(open, " and "))
	}
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// validateTimes checks the times that depend on each other.
func (c *Config) validateTimes(report reportFunc) {
	r, l := c.Raft, c.Lease
	if r.ElectionTimeout < minRaftTime {
		report("raft.election_timeout", "%s is too short; expected at least %s", r.ElectionTimeout, minRaftTime)
	}
	positive(report, "lease.report_interval", l.ReportInterval)
	positive(report, "lease.fence_time", l.FenceTime)
	for key, d := range map[string]topology.Duration{"lease.ttl": l.TTL, "lease.fence_time": l.FenceTime} {
		if d > LongestLease {
			report(key, "%s exceeds the maximum of %s; a longer value could delay a failover too much", d, LongestLease)
		}
	}
	if l.File != "" && !filepath.IsAbs(l.File) {
		report("lease.file", "%q is not an absolute path", l.File)
	}
	if l.TTL < 4*l.ReportInterval {
		report("lease.ttl", "%s is too short; the minimum is %s (4 times lease.report_interval)", l.TTL, 4*l.ReportInterval)
	}
	if l.TTL <= 2*r.ElectionTimeout {
		report("lease.ttl", "%s is too short, so the lease could expire during an election; use more than twice "+
			"raft.election_timeout (%s)", l.TTL, r.ElectionTimeout)
	}
}

func (c *Config) validateSecrets(report reportFunc) {
	for _, s := range []struct {
		path string
		Secret
	}{
		{"api.token", c.API.Token}, {"mysql.password", c.MySQL.Password},
		{"mysql.replication_password", c.MySQL.ReplicationPassword}, {"proxysql.password", c.ProxySQL.Password},
	} {
		if _, err := s.Read(); err != nil {
			report(s.path, "%v", err)
		}
	}
	if err := c.MySQL.CheckReplicationAccount(true); err != nil {
		report("mysql", "%v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(c.MySQL.Accounts)) {
		at, a := "mysql.accounts."+name, c.MySQL.Accounts[name]
		if err := c.MySQL.For(name).CheckReplicationAccount(true); err != nil {
			report(at, "%v", err)
		}
		if a.User == "" && a.ReplicationUser == "" {
			report(at, "the account requires `user`, or for an upstream `replication_user`")
		}
		if !namePattern.MatchString(name) {
			report(at, "an account name may contain only letters, digits, - and _")
		}
		for key, s := range map[string]Secret{"password": a.Password, "replication_password": a.ReplicationPassword} {
			if _, err := s.Read(); err != nil {
				report(at+"."+key, "%v", err)
			}
		}
	}
}

func (c *Config) validateAdapters(report reportFunc) {
	if c.MySQL.User == "" {
		report("mysql.user", "a value is required; specify the database user that Remora connects as")
	}
	if oneOf(report, "mysql.replication_tls", c.MySQL.ReplicationTLS, session.TLSOff, "on", session.TLSVerify) {
		if err := session.CheckReplicationTLS(c.MySQL.ReplicationTLS, c.MySQL.ReplicationTLSFiles); err != nil {
			report("mysql.replication_tls_files", "%v", err)
		}
	}
	if oneOf(report, "mysql.tls.mode", c.MySQL.TLS.Mode, session.TLSOff, session.TLSPreferred, session.TLSRequired,
		session.TLSVerify) {
		if _, _, err := c.MySQL.TLS.For(""); err != nil {
			report("mysql.tls", "%v", err)
		}
	}
	if oneOf(report, "proxysql.tls.mode", c.ProxySQL.TLS.Mode, session.TLSOff, session.TLSRequired, session.TLSVerify) {
		if _, _, err := c.ProxySQL.TLS.For(topology.Addr(c.ProxySQL.Admin)); err != nil {
			report("proxysql.tls", "%v", err)
		}
	}
	for _, user := range c.ProxySQL.StatelessUsers {
		if user == "" || user != strings.TrimSpace(user) || strings.ContainsAny(user, "*?%,") {
			report("proxysql.stateless_users", "%q is not the name of one user; list the exact names from mysql_users, "+
				"without patterns", user)
		}
	}
	if err := c.ProxySQL.Compare.Validate(); err != nil {
		report("proxysql.compare", "%v", err)
	}
	if err := session.CheckPublicKeys(c.MySQL.PublicKeys); err != nil {
		report("mysql.public_keys", "%v", err)
	}
	if n := c.Sharding.MinServers; n < 0 {
		report("sharding.min_servers", "%d is negative; use 0 to always enable sharding", n)
	}
	c.validateDiscovery(report)
	var level slog.Level
	if level.UnmarshalText([]byte(c.Log.Level)) != nil {
		report("log.level", "invalid value %q; use one of: debug, info, warn, error", c.Log.Level)
	}
	oneOf(report, "log.format", c.Log.Format, "text", "json")
	if _, err := splitAddr(c.ProxySQL.Admin); err != nil && !c.Self().Witness {
		report("proxysql.admin", "%v; set the address of this node's ProxySQL admin interface, or make the node a witness",
			err)
	}
	if c.ProxySQL.DrainTime < 0 || c.ProxySQL.DrainTime > LongestLease {
		report("proxysql.drain_time", "%s is out of range; use a value from 0s to %s", c.ProxySQL.DrainTime, LongestLease)
	}
	positive(report, "proxysql.timeout", c.ProxySQL.Timeout)
	c.validateCutoff(report)
}

// validateCutoff checks the methods for a ProxySQL that hangs and sets their default timeouts.
func (c *Config) validateCutoff(report reportFunc) {
	var sum topology.Duration
	for i := range c.ProxySQL.Fencing {
		r := &c.ProxySQL.Fencing[i]
		at := fmt.Sprintf("proxysql.fencing[%d]", i)
		r.Timeout = cmp.Or(r.Timeout, DefaultCutoffTimeout)
		positive(report, at+".timeout", r.Timeout)
		sum += r.Timeout
		if oneOf(report, at+".method", r.Method, Stop, Filter, Hook) {
			r.validate(at, report)
		}
	}
	if half := c.Lease.FenceTime / 2; sum > half {
		report("proxysql.fencing",
			"the fencing methods can take %s in total, but the limit is %s (half of lease.fence_time); raise lease.fence_time "+
				"to %s", sum,
			half, 2*sum)
	}
}

// validate checks that a method has its required keys, and no others.
func (r *Cutoff) validate(at string, report reportFunc) {
	for _, key := range []struct {
		name    string
		given   bool
		methods []string
	}{
		{"pid_file", r.PIDFile != "", []string{Stop}},
		{"command", len(r.Command) > 0, []string{Stop, Hook}},
		{"user", r.User != "", []string{Filter}},
	} {
		if key.given && !slices.Contains(key.methods, r.Method) {
			report(at+"."+key.name, "this key applies only to the method %s, not to "+
				"`%s`", "`"+strings.Join(key.methods, "` or `")+"`", r.Method)
		}
	}
	switch {
	case r.Method == Stop && (r.PIDFile == "") == (len(r.Command) == 0):
		report(at, "the stop method requires either pid_file or command, but not both")
	case r.PIDFile != "" && !filepath.IsAbs(r.PIDFile):
		report(at+".pid_file", "%q is not an absolute path", r.PIDFile)
	case r.Method == Hook && len(r.Command) == 0:
		report(at, "the hook method requires a command, written as a list of arguments")
	case r.Method == Filter && r.User == "":
		report(at, "the filter method requires `user`: the OS user that ProxySQL runs as")
	}
}

// usedValues contains the values that another cluster already uses, with the name of that cluster.
type usedValues struct {
	hostgroups map[int]string
	seeds      map[topology.Addr]string
}

func (c *Config) validateCluster(name string, used usedValues, report reportFunc) {
	at := "clusters." + name
	cl := c.Clusters[name]
	if !namePattern.MatchString(name) {
		report(at, "invalid name %q; use at most 63 letters, digits, - and _", name)
	}
	cl.Seeds = topology.SortAddrs(cl.Seeds)
	c.Clusters[name] = cl
	if cl.Mode != c.Mode {
		oneOf(report, at+".mode", string(cl.Mode), string(Manage), string(Observe))
	}
	if len(cl.Seeds) == 0 {
		report(at+".seeds", "set at least one server (host:port); Remora discovers the others through it")
	}
	if len(cl.Seeds) > topology.MaxAddresses {
		report(at+".seeds", "a cluster has at most %d seeds; Remora discovers the other servers", topology.MaxAddresses)
	}
	for _, seed := range cl.Seeds {
		if other, twice := used.seeds[seed]; twice {
			report(at+".seeds", "%s is already a seed of cluster %s; a server can belong to only one cluster", seed, other)
		}
		used.seeds[seed] = name
	}
	for _, g := range []struct {
		role      string
		hg, least int
	}{{"writer", cl.Hostgroups.Writer, 0}, {"reader", cl.Hostgroups.Reader, 1}} {
		if !cl.UsesProxy() {
			break
		}
		if g.hg < g.least {
			report(at+".hostgroups."+g.role, "invalid hostgroup %d; the minimum is %d", g.hg, g.least)
		} else if other, twice := used.hostgroups[g.hg]; twice {
			report(at+".hostgroups."+g.role, "hostgroup %d is already used as the %s; each hostgroup can be used only once",
				g.hg, other)
		} else {
			used.hostgroups[g.hg] = g.role + " hostgroup of " + name
		}
	}
	validateUpstream(cl, at+".upstream", report)
	validatePolicy(c.own(cl.Policy), at+".policy", func(path, format string, args ...any) {
		if !inherited(c.Policy, strings.TrimPrefix(path, at+".policy."), fmt.Sprintf(format, args...)) {
			report(path, format, args...)
		}
	})
}

// own returns a cluster's policy without the common rules for servers. So the index of each rule is
// the same as in the file.
func (c *Config) own(p policy.Policy) policy.Policy {
	p.Servers, p.Exceptions = p.Servers[len(c.Policy.Servers):], p.Exceptions[len(c.Policy.Exceptions):]
	return p
}

// inherited reports whether the common policy has the same error. It is then reported only there.
func inherited(common policy.Policy, key, fault string) bool {
	common.Servers, common.Exceptions = nil, nil
	found := false
	validatePolicy(common, "", func(path, format string, args ...any) {
		found = found || (path == "."+key && fmt.Sprintf(format, args...) == fault)
	})
	return found
}

// validatePolicy reports each error in a policy with its key path.
func validatePolicy(p policy.Policy, at string, report reportFunc) {
	err := hookenv.ValidatePolicy(&p)
	if err == nil {
		return
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		key, rest, _ := strings.Cut(line, ": ")
		report(at+"."+key, "%s", rest)
	}
}

func positive(report reportFunc, path string, have topology.Duration) {
	if have <= 0 {
		report(path, "must be greater than 0s, but is %s", have)
	}
}

func oneOf(report reportFunc, path, have string, allowed ...string) bool {
	ok := slices.Contains(allowed, have)
	if !ok {
		report(path, "invalid value %q; use one of: %s", have, strings.Join(allowed, ", "))
	}
	return ok
}

// CheckNode returns an error if the name or an address of a node is invalid.
func CheckNode(n Node) (err error) {
	(&Config{Node: n.Name, Nodes: []Node{n}}).validateNodes(func(_, format string, args ...any) {
		err = fmt.Errorf(format, args...)
	})
	return err
}

// IsLocal reports whether the admin interface has a loopback address.
func (p *ProxySQL) IsLocal() bool {
	host, _, _ := net.SplitHostPort(p.Admin)
	return isLoopback(host)
}
