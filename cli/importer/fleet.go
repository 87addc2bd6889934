package importer

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
)

const (
	secretFile    = "/etc/remora/secret" //nolint:gosec // a file name
	tokenVariable = "REMORA_TOKEN"
	apiPort       = 3030 // the next one is for Raft
)

// cluster is a cluster of the new file.
type cluster struct {
	name   string
	seeds  []topology.Addr
	groups topology.Hostgroups
}

var (
	validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)
	groupPair = regexp.MustCompile(`^(0|[1-9]\d{0,8})/([1-9]\d{0,8})$`)
)

// splitName splits [CLUSTER=]VALUE.
func splitName(text string) (name, value string) {
	if name, value, ok := strings.Cut(text, "="); ok {
		return name, value
	}
	return "main", text
}

func (c *conversion) clusterNamed(name string) int {
	return slices.IndexFunc(c.clusters, func(x cluster) bool { return x.name == name })
}

// readClusters reads the clusters from the options.
func (c *conversion) readClusters() error {
	if len(c.list("DiscoverySeeds")) > 0 {
		c.note(Unsupported, "Remora needs a cluster name for each seed; run the import again with --seed "+
			"CLUSTER=HOST:PORT", "DiscoverySeeds")
	}
	for _, text := range c.options.Seeds {
		name, value := splitName(text)
		seed, err := topology.ParseAddr(value)
		if err != nil || !validName.MatchString(name) {
			return fmt.Errorf("invalid --seed %q; expected [CLUSTER=]HOST:PORT, with only letters, digits, - and _ in "+
				"the cluster name", text)
		}
		if c.clusterNamed(name) < 0 {
			c.clusters = append(c.clusters, cluster{name: name})
		}
		x := &c.clusters[c.clusterNamed(name)]
		x.seeds = append(x.seeds, seed)
	}
	for _, text := range c.options.Hostgroups {
		name, value := splitName(text)
		pair, n := groupPair.FindStringSubmatch(value), c.clusterNamed(name)
		if pair == nil || pair[1] == pair[2] || n < 0 {
			return fmt.Errorf("invalid --hostgroups %q; expected [CLUSTER=]WRITER/READER with two different "+
				"numbers. The cluster must be defined with --seed", text)
		}
		c.clusters[n].groups.Writer, _ = strconv.Atoi(pair[1]) // the pattern has checked them
		c.clusters[n].groups.Reader, _ = strconv.Atoi(pair[2])
	}
	const writerKey, readerKey = "ProxySQLWriterHostgroup", "ProxySQLReaderHostgroup"
	w, r := c.number(writerKey), c.number(readerKey)
	areValid := w > 0 && r > 0 && w != r
	if w == 0 && r == 0 {
		return c.err
	}
	switch {
	case len(c.clusters) == 1 && !c.usesProxy() && areValid:
		c.clusters[0].groups = topology.Hostgroups{Writer: w, Reader: r}
		c.note(Converted, "clusters."+c.clusters[0].name+".hostgroups", writerKey, readerKey)
	case !c.usesProxy():
		c.note(Unsupported, "each cluster needs its own writer and reader hostgroups; use "+
			"--hostgroups", writerKey, readerKey)
	}
	return c.err
}

func (c *conversion) usesProxy() bool {
	return slices.ContainsFunc(c.clusters, func(x cluster) bool { return x.groups.Reader > 0 })
}

// hostOf returns the host of host:port, or of a host.
func hostOf(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return strings.Trim(addr, "[]")
	}
	return host
}

func withPort(addr string, port int) string {
	if _, _, err := net.SplitHostPort(addr); err == nil {
		return addr
	}
	return net.JoinHostPort(hostOf(addr), strconv.Itoa(port))
}

func (c *conversion) nodes() {
	peers, keys := c.list("RaftNodes"), []string{"RaftEnabled", "RaftNodes", "RaftBind", "RaftAdvertise"}
	if !c.flag("RaftEnabled") || len(peers) == 0 {
		peers, keys = []string{"127.0.0.1"}, nil
	}
	if len(peers) < 3 {
		c.warn("The fleet has only %s, so it cannot tolerate a node failure. List at least three nodes in "+
			"`nodes`.", phrase.Count(len(peers), "node"))
	}
	var list []config.Node
	own, onHost := 0, map[string]int{}
	raftPort := cmp.Or(c.number("DefaultRaftPort"), 10008)
	self, isListed := withPort(cmp.Or(c.text("RaftAdvertise"), c.text("RaftBind")), raftPort), false
	for n, peer := range peers {
		host := hostOf(peer)
		if _, err := topology.ParseAddr(withPort(host, apiPort)); err != nil {
			c.invalid("RaftNodes", "hosts or host:port")
		}
		if withPort(peer, raftPort) == self {
			own, isListed = n, true
		}
		port := apiPort + 2*onHost[host]
		onHost[host]++
		list = append(list, config.Node{Name: fmt.Sprintf("node%d", n+1), Raft: withPort(host, port+1),
			API: withPort(host, port), Witness: !c.usesProxy()})
	}
	c.file.SetNodes(list, own)
	c.note(Converted, "nodes", keys...)
	if keys != nil && !isListed {
		c.drop("RaftNodes does not list this address; set `node` to the name of this host", "RaftBind", "RaftAdvertise")
	}
	c.set("data_dir", "/var/lib/remora")
	c.set("secret.file", secretFile)
}

func (c *conversion) api() {
	c.set("api.token", c.secret(tokenVariable))
	mode := "read_write"
	if c.flag("ReadOnly") {
		mode = "read_only"
	}
	c.set("api.orchestrator", mode, "ReadOnly")
	switch strings.ToLower(c.text("AuthenticationMethod")) {
	case "":
	case "basic", "multi":
		c.note(Converted, "api.token; clients must now send this token as the HTTP "+
			"password", "AuthenticationMethod", "HTTPAuthUser",
			"HTTPAuthPassword")
		if strings.EqualFold(c.text("AuthenticationMethod"), "multi") {
			c.drop("the user readonly needs a token with the role read; the other user needs api.token",
				"AuthenticationMethod")
		}
	case "proxy":
		operators := c.list("PowerAuthUsers")
		if _, isSet := c.find("PowerAuthUsers"); !isSet {
			operators = []string{"*"}
		}
		c.set("api.proxy_login.header", cmp.Or(c.text("AuthUserHeader"), "X-Forwarded-User"), "AuthenticationMethod",
			"AuthUserHeader")
		c.set("api.proxy_login.from", []string{"192.0.2.1"}) // reserved for documentation, so nobody is trusted yet
		if !c.flag("ReadOnly") {
			c.set("api.proxy_login.operate", operators, "PowerAuthUsers")
		}
		c.set("api.proxy_login.read", []string{"*"})
		c.note(Converted, "api.proxy_login; it trusts nobody until you set api.proxy_login.from", "AuthenticationMethod")
		c.Steps = append(c.Steps, "Set api.proxy_login.from to the address of your reverse proxy. Anyone who can "+
			"connect from that address can act as any user.")
	default:
		c.note(Unsupported, "use API tokens, or a reverse proxy with api.proxy_login", "AuthenticationMethod")
	}
}

func (c *conversion) mysql() {
	c.account()
	c.Steps = append(c.Steps,
		"Grant Remora's account (mysql.user) the privileges listed in "+
			"docs/reference/privileges.md. Remora needs different "+
			"privileges than orchestrator.")
	if c.flag("MySQLTopologyUseMutualTLS") {
		mode := "verify"
		if c.flag("MySQLTopologySSLSkipVerify") {
			mode = "required"
		}
		c.set("mysql.tls.mode", mode, "MySQLTopologyUseMutualTLS", "MySQLTopologySSLSkipVerify")
		if !c.flag("MySQLTopologySSLSkipVerify") {
			c.login.CA = c.text("MySQLTopologySSLCAFile")
		}
		for _, pair := range [][2]string{{"ca", "CAFile"}, {"cert", "CertFile"}, {"key", "PrivateKeyFile"}} {
			if key := "MySQLTopologySSL" + pair[1]; c.text(key) != "" {
				c.set("mysql.tls."+pair[0], c.text(key), key)
			}
		}
	} else if _, isSet := c.find("MySQLTopologyUseMixedTLS"); !isSet || c.flag("MySQLTopologyUseMixedTLS") {
		c.set("mysql.tls.mode", "preferred", "MySQLTopologyUseMixedTLS")
		if c.text("MySQLTopologySSLCAFile") != "" && !c.flag("MySQLTopologySSLSkipVerify") {
			c.drop("the mode preferred verifies no certificate; if all servers have TLS, set mysql.tls.mode to verify, "+
				"and set mysql.tls.ca", "MySQLTopologyUseMixedTLS", "MySQLTopologySSLCAFile")
		}
	}
}

func (c *conversion) proxy() {
	if !c.usesProxy() {
		return
	}
	admin := withPort(cmp.Or(c.text("ProxySQLAdminAddress"), "127.0.0.1"), cmp.Or(c.number("ProxySQLAdminPort"), 6032))
	if password := get[string](c.source, "ProxySQLAdminPassword"); password != "" && !c.flag("ProxySQLAdminUseTLS") {
		c.login.Proxy, c.login.ProxyLogin = admin, setup.Account{User: cmp.Or(c.text("ProxySQLAdminUser"), "admin"),
			Password: password}
	}
	c.set("proxysql.admin", admin, "ProxySQLAdminAddress", "ProxySQLAdminPort")
	c.set("proxysql.user", cmp.Or(c.text("ProxySQLAdminUser"), "admin"), "ProxySQLAdminUser")
	c.set("proxysql.password", c.secret("REMORA_PROXYSQL_PASSWORD"), "ProxySQLAdminPassword")
	if c.flag("ProxySQLAdminUseTLS") {
		c.set("proxysql.tls.mode", "required", "ProxySQLAdminUseTLS")
	}
	c.Steps = append(c.Steps, "Each ProxySQL needs its own sidecar on the same host. Adjust `nodes` and "+
		"proxysql.admin, and set `witness: true` for nodes that have no ProxySQL.")
}

func (c *conversion) stores() {
	const prefixKey = "KVClusterMasterPrefix"
	prefix := cmp.Or(strings.Trim(c.text(prefixKey), "/"), "mysql/master")
	if c.text(prefixKey) == "/" {
		c.note(Unsupported, "the key prefix cannot be empty; Remora uses mysql/master instead", prefixKey)
	}
	if addr := c.text("ConsulAddress"); strings.Contains(addr, "@") {
		c.note(Unsupported, "the address must not contain credentials; add a `consul` entry with an ACL token "+
			"instead", "ConsulAddress")
		c.drop("it needs ConsulAddress, which is not converted", "ConsulAclToken")
	} else if addr != "" {
		if c.text("ConsulScheme") == "https" && !strings.Contains(addr, "://") {
			addr = "https://" + addr
		}
		store := map[string]any{"addresses": []string{addr}, "prefix": prefix}
		if c.text("ConsulAclToken") != "" {
			store["token"] = c.secret("REMORA_CONSUL_TOKEN")
		}
		c.set("consul", []any{store}, "ConsulAddress", "ConsulScheme", "ConsulAclToken", prefixKey)
	}
	if list := c.text("ZkAddress"); list != "" {
		c.set("zookeeper", []any{map[string]any{"prefix": prefix, "addresses": xslices.Map(strings.Split(list, ","),
			func(addr string) string { return withPort(strings.TrimSpace(addr), 2181) })}}, "ZkAddress", prefixKey)
	}
}

func (c *conversion) writeClusters() {
	c.file.Observe(xslices.Map(c.clusters, func(x cluster) setup.NewCluster {
		return setup.NewCluster{Name: x.name, Seeds: x.seeds, Hostgroups: x.groups, Found: c.discover(x)}
	})...)
	if len(c.clusters) == 0 {
		c.Steps = append(c.Steps, "List your clusters in `clusters`, or run the import again with --seed.")
	}
	for _, x := range c.clusters {
		at := "clusters." + x.name
		if !c.matchesAll(primaryFilters) && c.matches(primaryFilters, x) {
			c.set(at+".policy.failover", policy.Automatic)
		}
		if !c.matchesAll(intermediateFilters) && c.matches(intermediateFilters, x) {
			c.set(at+".policy.repair.orphans", true)
		}
		if !c.matches(primaryFilters, x) {
			c.warn("Cluster %s is set to `failover: manual`, because no filter in %s matches the "+
				"cluster.", x.name, primaryFilters)
		}
	}
}

// discover reads a cluster as `remora init` does. The result is nil if that is not possible.
func (c *conversion) discover(x cluster) *setup.Cluster {
	if c.options.Discover == nil || c.err != nil {
		return nil
	}
	from := c.login
	from.Server = x.seeds[0]
	var found *setup.Cluster
	err := c.noLogin
	if err == nil {
		found, err = c.options.Discover(from)
	}
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		c.warn("Remora could not read cluster %s (%s). List all its servers in `seeds`.", x.name, first)
		return nil
	}
	found.Close()
	for _, warning := range found.Warnings {
		c.warn("Cluster %s: %s.", x.name, warning)
	}
	return found
}
