package lab

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strings"
	"time"
)

// StandIn is the Kind of a proxy that is not ProxySQL itself.
const StandIn = "stand-in"

// standInPackage is built where no ProxySQL is found.
const standInPackage = "github.com/remora-ha/remora/test/standin/cmd/standin"

// AdminUser is the account for the admin interface of every proxy.
var AdminUser = User{Name: "admin", Password: "admin-secret"}

// ClusterUser is the account with which the proxies of a ProxySQL Cluster read each other.
var ClusterUser = User{Name: "cluster", Password: "cluster-secret"}

// ProxyOptions describe a proxy. With only a name it has AppUser and no servers.
type ProxyOptions struct {
	// Name is unique in the lab.
	Name string
	// WriterHostgroup is where AppUser's statements go; 0 for 10.
	WriterHostgroup int
	// Users replace AppUser as the client accounts of the proxy.
	Users []ProxyUser
	// Servers are in mysql_servers from the start; none by default, as a sidecar puts them there.
	Servers []ProxyServer
	// Monitor turns ProxySQL's own monitor on.
	Monitor bool
	// KeepsPasswords leaves the default passwords that the tutorial replaces.
	KeepsPasswords bool
	// ServesOtherHosts makes it accept clients at the address of its Host.
	ServesOtherHosts bool
	// Host is where it runs, listening on its loopback interface; nil for the machine itself.
	Host *Host
	// Variables are set last, by their full name, such as "mysql-connect_timeout_server_max".
	Variables map[string]string
	// StandIn uses the stand-in even if ProxySQL is installed.
	StandIn bool
	// Clustered lets other proxies log in to the admin interface as ClusterUser. Without a Host it
	// still listens on loopback only.
	Clustered bool
}

// ProxyUser is an account with its default hostgroup.
type ProxyUser struct {
	User
	Hostgroup int
}

// ProxyServer is a row of mysql_servers.
type ProxyServer struct {
	Hostgroup int
	// Addr is "host:port".
	Addr string
	// Status is ONLINE when empty.
	Status string
}

// Proxy is a ProxySQL or its stand-in. The methods of Process stop, freeze and start it. After a
// restart it uses the configuration on its disk, as ProxySQL does.
type Proxy struct {
	*Process
	// AdminAddr and ClientAddr are the "127.0.0.1:port" of its two interfaces.
	AdminAddr, ClientAddr string

	opts  ProxyOptions
	kind  string
	host  *Host
	admin *sql.DB
}

// Kind is the version of the ProxySQL that runs, or StandIn.
func (p *Proxy) Kind() string { return p.kind }

// Admin is a pool of one connection to the admin interface, closed with the lab. Transactions on it
// do nothing, and parameters must not be bound.
func (p *Proxy) Admin() *sql.DB { return p.admin }

// DSN is the data source name for a client of the proxy, with a database or without.
func (p *Proxy) DSN(u User, database string) string {
	return dsn(p.ClientAddr, u, database).FormatDSN()
}

// ProxySQL finds the ProxySQL for labs: that of PROXYSQL_BIN, otherwise the one on PATH. It returns
// empty strings without one, and an error if it does not run.
func ProxySQL(ctx context.Context) (path, version string, err error) {
	if path = os.Getenv("PROXYSQL_BIN"); path == "" {
		if path, err = exec.LookPath("proxysql"); err != nil {
			return "", "", nil //nolint:nilerr // none installed: the stand-in takes its place
		}
	}
	out, err := exec.CommandContext(ctx, path, "--version").Output()
	if err != nil {
		return "", "", fmt.Errorf("ask %s for its version: %w", path, err)
	}
	// "ProxySQL version 2.7.1-16-g1cd2a5c, codename Truls"
	_, rest, found := strings.Cut(string(out), "version ")
	version, _, _ = strings.Cut(rest, ",")
	if version = strings.TrimSpace(version); !found || version == "" {
		return "", "", fmt.Errorf("ask %s for its version: it says %q", path, out)
	}
	return path, version, nil
}

// Proxy starts a proxy and provisions it over its admin interface.
func (l *Lab) Proxy(ctx context.Context, opts ProxyOptions) (*Proxy, error) {
	ctx, leave, err := l.enter(ctx)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	defer leave()
	opts.WriterHostgroup = orDefault(opts.WriterHostgroup, 10)
	if opts.Users == nil {
		opts.Users = []ProxyUser{{User: AppUser, Hostgroup: opts.WriterHostgroup}}
	}
	p, err := l.newProxy(ctx, opts)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	if err := p.startNew(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

func (p *Proxy) startNew(ctx context.Context) error {
	if err := p.Start(ctx); err != nil {
		return err
	}
	statements, err := provision(p.opts)
	if err != nil {
		return fmt.Errorf("provision %s: %w", p.Name, err)
	}
	return p.Exec(ctx, statements...)
}

// Exec runs statements on the admin interface, one after the other.
func (p *Proxy) Exec(ctx context.Context, statements ...string) error {
	for _, st := range statements {
		if _, err := p.admin.ExecContext(ctx, st); err != nil {
			return fmt.Errorf("%s (%s): %s: %w\n%s", p.Name, p.kind, st, err, p.LogTail(10))
		}
	}
	return nil
}

// Reinstall kills the proxy, deletes its configuration database and provisions it again.
func (p *Proxy) Reinstall(ctx context.Context) error {
	data := filepath.Join(p.dir, "data")
	if err := errors.Join(p.Kill(), os.RemoveAll(data), os.Mkdir(data, 0o755)); err != nil {
		return fmt.Errorf("reinstall %s: %w", p.Name, err)
	}
	return p.startNew(ctx)
}

func (l *Lab) newProxy(ctx context.Context, opts ProxyOptions) (*Proxy, error) {
	dir, err := l.subdir(opts.Name)
	if err != nil {
		return nil, err
	}
	p := &Proxy{opts: opts, kind: StandIn, host: opts.Host}
	p.AdminAddr, err = l.Addr()
	if err != nil {
		return nil, err
	}
	p.ClientAddr, err = l.Addr()
	if err != nil {
		return nil, err
	}
	if opts.ServesOtherHosts {
		p.ClientAddr = strings.Replace(p.ClientAddr, "127.0.0.1", opts.Host.IP, 1)
	}
	p.admin, err = openDB(p.host.dsn(p.AdminAddr, AdminUser))
	if err != nil {
		return nil, err
	}
	p.admin.SetMaxOpenConns(1)
	// Ignore the error, as for a server: the connection may have been killed.
	if err := l.onClose(func() error { _ = p.admin.Close(); return nil }); err != nil {
		return nil, err
	}
	data := filepath.Join(dir, "data")
	if err := os.Mkdir(data, 0o755); err != nil {
		return nil, err
	}
	run := ProcessOptions{Name: opts.Name, Ready: p.ready, Host: opts.Host, dir: dir}
	if !opts.StandIn {
		// With the system's OpenSSL, ProxySQL parses all public CA certificates for each TLS connection
		// to a server. No server of the lab has a public certificate.
		run.Env = []string{"SSL_CERT_FILE=" + os.DevNull}
		var version string
		run.Path, version, err = ProxySQL(ctx)
		if err != nil {
			return nil, err
		}
		p.kind = orDefault(version, StandIn)
	}
	if p.kind == StandIn {
		run.Path, err = l.BuildTool(ctx, standInPackage)
		if err != nil {
			return nil, err
		}
		run.Args = []string{"--admin", p.AdminAddr, "--listen", p.ClientAddr, "--data", data,
			"--admin-credentials", AdminUser.Name + ":" + AdminUser.Password}
	} else {
		config := filepath.Join(dir, "proxysql.cnf")
		if err := os.WriteFile(config, []byte(p.config()), 0o644); err != nil {
			return nil, err
		}
		// -f keeps it in the foreground, -e disables its own restart after a crash, because the lab
		// restarts processes.
		run.Args = []string{"-f", "-e", "--no-version-check", "-D", data, "-c", config}
		run.once = []string{"--initial"}
	}
	p.Process, err = l.newProcess(run)
	return p, err
}

// config contains what ProxySQL reads only at its first start. The admin interface sets the rest.
// Apart from addresses, sizes and the monitor, mysql_variables are those of ProxySQL's package.
//
// ProxySQL 3 would listen for PostgreSQL clients on all addresses, so these interfaces are sockets
// in the proxy's folder. Older versions ignore them.
func (p *Proxy) config() string {
	admin, accounts := p.AdminAddr, AdminUser.Name+":"+AdminUser.Password
	if p.opts.Clustered {
		accounts += ";" + ClusterUser.Name + ":" + ClusterUser.Password
		if p.host != nil {
			admin = strings.Replace(admin, "127.0.0.1", "0.0.0.0", 1)
		}
	}
	pgsqlPassword := MonitorUser.Password
	if p.opts.KeepsPasswords {
		pgsqlPassword = "monitor"
	}
	return fmt.Sprintf(`admin_variables=
{
	admin_credentials="%s"
	mysql_ifaces="%s"
	pgsql_ifaces="pgsql-admin.sock"
	web_enabled=false
	restapi_enabled=false
}
mysql_variables=
{
	threads=2
	stacksize=1048576
	interfaces="%s"
	monitor_enabled=false
	default_query_delay=0
	default_query_timeout=36000000
	have_compress=true
	poll_timeout=2000
	default_schema="information_schema"
	server_version="5.5.30"
	connect_timeout_server=3000
	monitor_history=600000
	monitor_connect_interval=60000
	monitor_ping_interval=10000
	monitor_read_only_interval=1500
	monitor_read_only_timeout=500
	ping_interval_server_msec=120000
	ping_timeout_server=500
	commands_stats=true
	sessions_sort=true
	connect_retries_on_failure=10
}
pgsql_variables=
{
	threads=1
	interfaces="pgsql.sock"
	monitor_enabled=false
	monitor_password="%s"
}
`, accounts, admin, p.ClientAddr, pgsqlPassword)
}

func (p *Proxy) ready(ctx context.Context) (bool, string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	// A ping would be answered before the rest of the interface works.
	if _, err := p.admin.ExecContext(ctx, "SELECT 1"); err != nil {
		return false, "admin: " + err.Error()
	}
	conn, err := p.host.Dial(ctx, "tcp", p.ClientAddr)
	if err != nil {
		return false, "clients: " + err.Error()
	}
	_ = conn.Close()
	return true, "serves"
}

// provision returns the statements that configure a new proxy as the options describe, also on its
// disk.
func provision(opts ProxyOptions) ([]string, error) {
	variables := map[string]string{
		"mysql-monitor_enabled":  fmt.Sprint(opts.Monitor),
		"mysql-monitor_username": MonitorUser.Name, "mysql-monitor_password": MonitorUser.Password,
	}
	if !opts.KeepsPasswords {
		variables["admin-stats_credentials"] = "stats:stats-secret"
	}
	for name, value := range opts.Variables {
		variables[name] = value
	}
	names := make([]string, 0, len(variables))
	for name := range variables {
		names = append(names, name)
	}
	sort.Strings(names)
	var all []string
	for _, name := range names {
		all = append(all, fmt.Sprintf("UPDATE global_variables SET variable_value=%s WHERE variable_name=%s",
			literal(variables[name]), literal(name)))
	}
	for _, u := range opts.Users {
		all = append(all, fmt.Sprintf("INSERT INTO mysql_users (username, password, default_hostgroup) VALUES (%s, %s, %d)",
			literal(u.Name), literal(u.Password), u.Hostgroup))
	}
	for _, s := range opts.Servers {
		host, port, err := net.SplitHostPort(s.Addr)
		if err != nil {
			return nil, err
		}
		all = append(all, fmt.Sprintf(
			"INSERT INTO mysql_servers (hostgroup_id, hostname, port, status) VALUES (%d, %s, %s, %s)",
			s.Hostgroup, literal(host), port, literal(orDefault(s.Status, "ONLINE"))))
	}
	for _, what := range []string{"ADMIN VARIABLES", "MYSQL VARIABLES", "MYSQL USERS", "MYSQL SERVERS"} {
		all = append(all, "LOAD "+what+" TO RUNTIME", "SAVE "+what+" TO DISK")
	}
	return all, nil
}

// literal quotes a value for SQLite.
func literal(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
