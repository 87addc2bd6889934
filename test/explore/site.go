package explore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/test/lab"
)

const diskSize = 1 << 30 // the files of the disks are sparse

// site is a running installation. With a network, each server and each node has its own host.
type site struct {
	// applications is nil unless the environment asks for them.
	applications *applications

	lab    *lab.Lab
	env    Environment
	binary string
	// service is the program of the sidecars' commands.
	service      string
	isRepeatable bool

	network  *lab.Network // nil: everything runs on loopback
	toolHost *lab.Host

	servers, sidecars, proxyComponents []*component

	proxies   []*lab.Proxy
	watchdogs []*lab.Process

	certFile, keyFile string
	ports             map[string][]int // of all hosts, by their names in a step
}

// startSite starts all processes. The features say which ones the steps need.
func startSite(ctx context.Context, l *lab.Lab, env Environment, rn Runner, service string,
	needs feature) (*site, error) {
	s := &site{lab: l, env: env, binary: rn.Binary, service: service, isRepeatable: rn.Repeatable,
		ports: map[string][]int{}}
	for i := range env.servers() {
		s.servers = append(s.servers, &component{kind: server, index: i})
	}
	for i := range env.nodes() {
		s.sidecars = append(s.sidecars, &component{kind: sidecar, index: i})
	}
	if needs&network != 0 {
		if err := s.startNetwork(ctx); err != nil {
			return nil, err
		}
	}
	for _, start := range []func(context.Context, feature) error{s.startServers, s.startProxies, s.startSidecars} {
		if err := start(ctx, needs); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func nodeName(i int) string { return "node" + strconv.Itoa(i+1) }

func (s *site) startNetwork(ctx context.Context) (err error) {
	var names []string
	for i := range s.servers {
		names = append(names, "db"+strconv.Itoa(i))
	}
	for i := range s.sidecars {
		names = append(names, nodeName(i))
	}
	s.network, err = s.lab.SlowNetwork(ctx, s.env.Delay, append(names, "tools")...)
	if err != nil {
		return err
	}
	for i, c := range s.components(server | sidecar) {
		c.host = s.network.Hosts[i]
		if s.env.SharedHosts && c.index < len(s.servers) {
			c.host = s.network.Hosts[c.index]
		}
	}
	s.toolHost = s.network.Hosts[len(names)]
	return s.network.PublishNames()
}

func (s *site) components(kinds kind) (list []*component) {
	for i, group := range [][]*component{s.servers, s.sidecars, s.proxyComponents} {
		if kinds&(1<<i) != 0 {
			list = append(list, group...)
		}
	}
	return list
}

// withHousemates adds the servers and sidecars on the hosts of some components.
func (s *site) withHousemates(list []*component) []*component {
	for _, c := range s.components(server | sidecar) {
		if c.host != nil && !slices.Contains(list, c) &&
			slices.ContainsFunc(list, func(o *component) bool { return o.kind != proxy && o.host == c.host }) {
			list = append(list, c)
		}
	}
	return list
}

// addr returns the address by which Remora knows a server.
func addr(c *component) string { return net.JoinHostPort(c.db.HostName(), strconv.Itoa(c.db.Port)) }

// serverAt returns the server with an address; nil if there is none.
func (s *site) serverAt(address string) *component {
	for _, c := range s.servers {
		if address == addr(c) || address == c.db.Addr {
			return c
		}
	}
	return nil
}

// numberOf returns the number of the server with an address; -1 if there is none.
func (s *site) numberOf(address string) int {
	if c := s.serverAt(address); c != nil {
		return c.index
	}
	return -1
}

// serverArgs returns the options of a server beyond those of the lab.
func (s *site) serverArgs(i int) []string {
	// The generated ID of a row tells the client which server has acknowledged it.
	args := []string{"--auto-increment-increment=10", "--auto-increment-offset=" + strconv.Itoa(i+1)}
	isMySQL := s.env.version(i).Flavor() == lab.MySQL
	if isMySQL {
		args = append(args, strings.Fields(smallMySQL)...)
	}
	if s.env.DNS && s.servers[i].host != nil { // a step can give the host a second address
		args = append(args, "--bind-address=0.0.0.0")
	}
	if s.env.FastDisks {
		args = append(args, "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2")
	}
	if s.env.ServerDefaults {
		netTimeout := "--slave-net-timeout=60"
		if isMySQL {
			netTimeout = "--replica-net-timeout=60"
		}
		args = append(args, "--skip-name-resolve=0", "--max-connections=151", "--innodb-fast-shutdown=1",
			netTimeout)
	}
	if s.env.TLS {
		args = append(args, "--ssl-cert="+s.certFile, "--ssl-key="+s.keyFile)
	}
	return append(args, strings.Fields(s.env.Options)...)
}

// smallMySQL shortens the start of MySQL. It omits statistics that neither Remora nor the test
// reads.
const smallMySQL = `--innodb-log-writer-threads=OFF --innodb-doublewrite-pages=8 --performance-schema-error-size=0
	--performance-schema-digests-size=0 --performance-schema-max-memory-classes=0
	--performance-schema-events-statements-history-long-size=0 --performance-schema-events-statements-history-size=0`

func (s *site) startServers(ctx context.Context, needs feature) (err error) {
	names, programs := []string{"127.0.0.1"}, make([]string, len(s.servers))
	for i, c := range s.servers {
		if c.host != nil {
			names = append(names, c.host.IP, c.host.DNSName())
		}
		programs[i], err = program(s.env.version(i))
		if err != nil {
			return err
		}
	}
	s.certFile, s.keyFile, err = s.lab.Certificate(names...)
	if err != nil {
		return err
	}
	if err := s.lab.Exec(ctx, "cp", s.certFile, s.certFile+".ca"); err != nil { // a step can replace the certificate
		return err
	}
	spec := lab.Spec{Servers: len(s.servers), Hosts: hostsOf(s.servers...), Adjust: func(i int, o *lab.ServerOptions) {
		o.Flavor, o.Program, o.ExtraArgs = s.env.version(i).Flavor(), programs[i], s.serverArgs(i)
		o.Resumes, o.Appliers, o.SourceTLS, o.ShiftableClock = true, s.env.Appliers, s.env.TLS, needs&clocks != 0
		if s.env.DNS {
			o.HostName = o.Host.DNSName()
		}
		if needs&disks != 0 {
			o.Disk = diskSize
		}
	}}
	spec.Server.SemiSync = s.env.OwnSemiSync
	if s.env.Chain {
		spec.Chain = map[int]int{len(s.servers) - 1: 1}
	}
	cluster, err := s.lab.Topology(ctx, spec)
	if err != nil {
		return err
	}
	for i, db := range cluster.Servers {
		c := s.servers[i]
		c.Process, c.db, c.disk = db.Process, db, db.Disk
		s.ports["db"] = append(s.ports["db"], db.Port)
		if err := s.createAccounts(ctx, c); err != nil {
			return err
		}
	}
	if err := cluster.Primary().Exec(ctx, createTables...); err != nil {
		return err
	}
	if s.env.Applications {
		s.applications, err = createApplications(ctx, s.servers[0])
		if err != nil {
			return err
		}
	}
	return cluster.CaughtUp(ctx)
}

// createAccounts completes the lab's accounts on MySQL.
func (s *site) createAccounts(ctx context.Context, c *component) error {
	if c.db.Flavor() != lab.MySQL {
		return nil
	}
	list := []string{"GRANT CLONE_ADMIN, BACKUP_ADMIN ON *.* TO remora@'%'"}
	if s.env.NativePassword { // ALTER USER would need the plugin, which an upgraded server lacks
		list = append(list, fmt.Sprintf("UPDATE mysql.user SET plugin='mysql_native_password', authentication_string='%s' "+
			"WHERE user='%s'", nativeHash(lab.AppUser.Password), lab.AppUser.Name), "FLUSH LOCAL PRIVILEGES")
	}
	return unlogged(ctx, c, list...)
}

func (s *site) startProxies(ctx context.Context, _ feature) error {
	version, err := query(ctx, s.servers[0], "SELECT VERSION()")
	if err != nil {
		return err
	}
	greeting := version[0][0]
	if strings.HasPrefix(greeting, "10.") {
		greeting = "5.5.5-" + greeting
	}
	variables := map[string]string{"mysql-server_version": greeting, "mysql-connect_timeout_server_max": "20000"}
	if s.env.ProxySQL == clusteredProxySQL {
		variables["admin-cluster_username"], variables["admin-cluster_password"] = lab.ClusterUser.Name,
			lab.ClusterUser.Password
		variables["admin-cluster_mysql_servers_diffs_before_sync"] = "0" // as docs/reference/proxysql.md asks
		// Remora does not set variables that the members copy.
		variables["mysql-query_retries_on_failure"] = "0"
		variables["mysql-kill_backend_connection_when_disconnect"] = "false"
	}
	for i, node := range s.sidecars {
		p, err := s.lab.Proxy(ctx, lab.ProxyOptions{Name: "proxy" + strconv.Itoa(i+1), Host: node.host,
			Variables: variables, Monitor: s.env.ProxySQL != "", Clustered: s.env.ProxySQL == clusteredProxySQL})
		if err != nil {
			return err
		}
		port, _ := strconv.Atoi(p.ClientAddr[strings.LastIndex(p.ClientAddr, ":")+1:])
		s.proxies, s.ports["proxy"] = append(s.proxies, p), append(s.ports["proxy"], port)
		s.proxyComponents = append(s.proxyComponents,
			&component{Process: p.Process, kind: proxy, index: i, host: node.host})
	}
	for i := range s.proxies {
		err = errors.Join(err, s.configureProxy(ctx, i, true))
	}
	return err
}

// configureProxy adds the query rules of docs/start/empty-servers.md, and what the environment
// asks for.
func (s *site) configureProxy(ctx context.Context, i int, withRules bool) error {
	var list []string
	if withRules {
		list = append(list, `INSERT INTO mysql_query_rules (rule_id, active, match_digest, destination_hostgroup, apply)
			VALUES (1, 1, '^SELECT.*(FOR UPDATE|FOR SHARE|IN SHARE MODE|_LOCKS? *[(]| INTO |`+
			`[^@]@[^@]|@@(identity|warning|error))', 10, 1),
			(2, 1, '^SELECT.*(LAST_INSERT_ID|FOUND_ROWS|ROW_COUNT|(NEXT|LAST|SET)VAL| VALUE FOR )', 10, 1),
			(3, 1, '^SELECT', 20, 1)`,
			"LOAD MYSQL QUERY RULES TO RUNTIME", "SAVE MYSQL QUERY RULES TO DISK")
	}
	if s.env.ProxySQL != "" {
		for _, c := range s.servers {
			list = append(list, fmt.Sprintf("INSERT INTO mysql_servers (hostgroup_id, hostname, port, weight, "+
				"max_replication_lag, use_ssl) VALUES (20, '%s', %d, %d, 10, %t)", c.db.HostName(), c.db.Port, 1+c.index%2,
				s.env.TLS))
		}
		list = append(list, "LOAD MYSQL SERVERS TO RUNTIME", "SAVE MYSQL SERVERS TO DISK")
	}
	if s.env.ProxySQL == clusteredProxySQL {
		list = append(append(list, s.peerStatements()...), "SAVE PROXYSQL SERVERS TO DISK")
	}
	return admin(ctx, s.proxies[i], list...)
}

// peerStatements name all proxies as members of a ProxySQL Cluster.
func (s *site) peerStatements() (list []string) {
	for i, p := range s.proxies {
		_, port, _ := net.SplitHostPort(p.AdminAddr)
		host, _, _ := net.SplitHostPort(s.sidecars[i].host.Addr(0))
		list = append(list, fmt.Sprintf("REPLACE INTO proxysql_servers (hostname, port) VALUES ('%s', %s)", host, port))
	}
	return append(list, "LOAD PROXYSQL SERVERS TO RUNTIME")
}

func (s *site) secretFile(name string) string { return filepath.Join(s.lab.Dir(), name+".secret") }

func (s *site) startSidecars(ctx context.Context, needs feature) error {
	err := s.lab.Exec(ctx, s.binary, "secret", "new", s.secretFile("fleet"))
	for _, u := range []lab.User{lab.RemoraUser, lab.ReplUser, lab.AdminUser, lab.RootUser} {
		err = errors.Join(err, os.WriteFile(s.secretFile(u.Name), []byte(u.Password), 0o600))
	}
	keys, keysErr := lab.PublicKeys()
	if err = errors.Join(err, keysErr); err != nil {
		return err
	}
	var nodes []string
	for i, c := range s.sidecars {
		raft, raftErr := s.lab.Port()
		api, apiErr := s.lab.Port()
		if err := errors.Join(raftErr, apiErr); err != nil {
			return err
		}
		s.ports["raft"], s.ports["api"] = append(s.ports["raft"], raft), append(s.ports["api"], api)
		nodes = append(nodes, fmt.Sprintf("{name: %s, raft: %q, api: %q}", nodeName(i), c.host.Addr(raft),
			c.host.Addr(api)))
	}
	for i, c := range s.sidecars {
		opts := lab.SidecarOptions{Name: nodeName(i), Binary: s.binary, Host: c.host, Config: s.config(i, nodes, keys)}
		if needs&disks != 0 {
			opts.Disk = diskSize / 16
		}
		c.Process, err = s.lab.Sidecar(ctx, opts)
		if err != nil {
			return err
		}
		c.disk = c.Disk()
		watchdog, err := s.lab.Process(ctx, lab.ProcessOptions{Name: "watchdog" + strconv.Itoa(i+1), Path: s.binary,
			Host: c.host, Env: c.StateEnv(), Args: []string{"watchdog", "--config", c.ConfigFile(), "--lease-file",
				s.leaseFile(i),
				"--password-file", s.secretFile(lab.AdminUser.Name)}})
		if err != nil {
			return err
		}
		s.watchdogs = append(s.watchdogs, watchdog)
	}
	return nil
}

func (s *site) leaseFile(i int) string { return filepath.Join(s.lab.Dir(), nodeName(i), "lease") }
func (s *site) dataDir(i int) string {
	return filepath.Join(s.lab.Dir(), nodeName(i), "data", "remora")
}

// config returns the configuration of docs/start/empty-servers.md for a node.
func (s *site) config(i int, nodes []string, publicKeys string) string {
	var seeds []string
	for _, c := range s.servers {
		seeds = append(seeds, strconv.Quote(addr(c)))
	}
	dataDir, security := s.dataDir(i), fmt.Sprintf("public_keys: %q", publicKeys)
	if s.env.NoDataDir {
		dataDir = ":memory:"
	}
	if s.env.TLS {
		security = fmt.Sprintf(`tls: {mode: verify, ca: %q}, replication_tls: "on"`, s.certFile+".ca")
	}
	timeouts := s.timeouts()
	policy := append([]string{"durability: async"}, timeouts.policy...)
	if s.env.SemiSync {
		policy[0] = "durability: semi_sync"
	}
	var exceptions []string
	if s.env.FastDisks { // otherwise Remora would turn the syncing on
		exceptions = append(exceptions, `{condition: durability, name: "*"}`)
	}
	if s.env.Applications {
		exceptions = append(exceptions, `{condition: table_engine, name: "*.wiki_search"}`)
	}
	if len(exceptions) > 0 {
		policy = append(policy, "exceptions: ["+strings.Join(exceptions, ", ")+"]")
	}
	if s.servers[0].db.Flavor() == lab.MariaDB {
		policy = append(policy, "clone: {command: clone}")
	}
	return fmt.Sprintf(`node: %s
nodes: [%s]
data_dir: %q
raft: {%s}
lease: {file: %q, %s}
secret: {file: %q}
mysql: {user: remora, password: {file: %q}, replication_user: repl, replication_password: {file: %q}, %s}
proxysql: {admin: %q, user: admin, password: {file: %q}, drain_time: 100ms, stateless_users: [app], %s}
commands: {clone: "%s clone {donor} {server}", restart: "%s restart {server}"}
clusters:
  main:
    seeds: [%s]
    hostgroups: {writer: 10, reader: 20}
    policy: {%s}
`, nodeName(i), strings.Join(nodes, ", "), dataDir, timeouts.raft, s.leaseFile(i), timeouts.lease,
		s.secretFile("fleet"), s.secretFile(lab.RemoraUser.Name), s.secretFile(lab.ReplUser.Name), security,
		s.proxies[i].AdminAddr, s.secretFile(lab.AdminUser.Name), timeouts.proxySQL, s.service, s.service,
		strings.Join(seeds, ", "), strings.Join(append(policy, s.env.Policy), ", "))
}
