package fleet_test

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// patient is a fleet on which advice is tested.
type patient struct {
	*fleet.Fleet
	t   *testing.T
	ctx context.Context
}

// trial describes how advice is tried out.
type trial struct {
	on     string     // where it is run, for statements without a block of their own
	flavor lab.Flavor // empty: both
	before func(p patient) (values []string)
	in     string // the test that runs it, in place of this one
}

// trials are indexed by the first statement of an advice. SQL blocks in the documentation need no
// trial, because they say where to run them. Statements within sentences of the documentation or of
// Remora's messages need one.
var trials = map[string]trial{
	// Statements within sentences.
	"SET GLOBAL read_only=0":                                    {on: "the primary", before: on("the primary", "SET GLOBAL read_only=1")},
	"SET GLOBAL read_only=1":                                    {on: "the replica", before: on("the replica", "SET GLOBAL read_only=0")},
	"SET GLOBAL super_read_only=1":                              {on: "the replica", flavor: lab.MySQL, before: on("the replica", "SET GLOBAL super_read_only=0")},
	"FLUSH LOCAL HOSTS":                                         {on: "the replica", flavor: lab.MariaDB},
	"TRUNCATE TABLE performance_schema.host_cache":              {on: "the replica", flavor: lab.MySQL},
	"RESET PERSIST IF EXISTS read_only":                         {on: "the replica", flavor: lab.MySQL, before: on("the replica", "SET PERSIST_ONLY read_only='OFF'")},
	"SET GLOBAL rpl_semi_sync_source_enabled=0":                 {on: "the primary", flavor: lab.MySQL},
	"SET GLOBAL rpl_semi_sync_master_enabled=0":                 {on: "the primary", flavor: lab.MariaDB},
	"SET GLOBAL rpl_semi_sync_master_enabled=1":                 {on: "the primary", flavor: lab.MariaDB},
	"START REPLICA":                                             {on: "the replica", flavor: lab.MySQL, before: on("the replica", "STOP REPLICA")},
	"START SLAVE":                                               {on: "the replica", flavor: lab.MariaDB, before: on("the replica", "STOP SLAVE")},
	"STOP SLAVE IO_THREAD":                                      {in: "TestAnOperatorFailsOverWithoutTheFleet"},
	"STOP REPLICA IO_THREAD":                                    {in: "TestAnOperatorFailsOverWithoutTheFleet"},
	"STOP REPLICA":                                              {on: "the primary", before: ring},
	"UPDATE scheduler SET active = 0":                           {on: "ProxySQL's admin interface"},
	"SET mysql-kill_backend_connection_when_disconnect='false'": {on: "ProxySQL's admin interface"},
	"RESET PERSIST IF EXISTS super_read_only":                   {on: "the replica", flavor: lab.MySQL},
	"SET GLOBAL gtid_strict_mode=0":                             {in: "the scenario flush-stops-the-last-replica"},
	"SET GLOBAL innodb_fast_shutdown = 1":                       {on: "the replica", before: on("the replica", "SET GLOBAL innodb_fast_shutdown = 2")},
	"RESET MASTER":                                              {in: "TestTheInstallationPage"},
	"RESET BINARY LOGS AND GTIDS":                               {in: "TestTheInstallationPage"},

	// Blocks that need more than a healthy fleet.
	"SET GLOBAL read_only = OFF":               {in: "TestTheInstallationPage"},
	"CREATE USER repl IDENTIFIED BY '…'":       {in: "TestAMigrationIntoAStandby"},
	"SET GLOBAL super_read_only = ON":          {in: "TestAMigrationIntoAStandby"},
	"CREATE DATABASE shop":                     {in: "TestTheInstallationPage"},
	"CREATE USER remora@'%' IDENTIFIED BY '…'": {in: "TestTheInstallationPage"},
	"INSERT INTO mysql_users (username, password, default_hostgroup) VALUES ('app', '…', 10)":                                         {in: "TestTheInstallationPage"},
	"SET admin-admin_credentials = 'admin:NEW'":                                                                                       {in: "TestPasswordsAreChangedAsThePageSays"},
	"ALTER USER remora@'%' IDENTIFIED BY 'NEW' RETAIN CURRENT PASSWORD":                                                               {in: "TestPasswordsAreChangedAsThePageSays"},
	"ALTER USER remora@'%' DISCARD OLD PASSWORD":                                                                                      {in: "TestPasswordsAreChangedAsThePageSays"},
	"ALTER USER remora@'%' IDENTIFIED BY 'NEW'":                                                                                       {in: "TestPasswordsAreChangedAsThePageSays"},
	"ALTER USER remora@'%' IDENTIFIED VIA mysql_native_password USING PASSWORD('NEW') OR mysql_native_password USING PASSWORD('OLD')": {in: "TestPasswordsAreChangedAsThePageSays"},
	"SELECT User, Host FROM mysql.user WHERE plugin = 'mysql_native_password'":                                                        {before: appPassword},
	"STOP REPLICA FOR CHANNEL 'x'":                                                                                                    {before: namedChannel},
	"STOP SLAVE":                                                                                                                      {before: grantOnAReplica},
	"SET gtid_next = 'UUID:NUMBER'":                                                                                                   {before: grantOnAReplica},
}

// on runs statements somewhere.
func on(place string, statements ...string) func(patient) []string {
	return func(p patient) []string {
		p.run(place, statements...)
		return nil
	}
}

// appPassword fills in the password of the application.
func appPassword(patient) []string { return []string{"its password", lab.AppUser.Password} }

// ring makes the primary a replica of its replica.
func ring(p patient) []string {
	must(p.t, p.DB.Primary().Follow(p.ctx, p.DB.Replicas()[0], 0))
	return nil
}

// namedChannel gives the replica its source over a channel x.
func namedChannel(p patient) []string {
	source := p.DB.Primary()
	p.run("the replica", "STOP REPLICA", "RESET REPLICA ALL",
		fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%d, SOURCE_USER='%s', SOURCE_PASSWORD='%s', "+
			"SOURCE_AUTO_POSITION=1, GET_SOURCE_PUBLIC_KEY=1 FOR CHANNEL 'x'", source.Host, source.Port, lab.ReplUser.Name,
			lab.ReplUser.Password))
	return []string{"'new'", "'" + source.Host + "'", "3306", strconv.Itoa(source.Port)}
}

// grantOnAReplica is the mistake that costs most: a transaction that no other server has.
func grantOnAReplica(p patient) []string {
	grant := []string{"GRANT PROCESS ON *.* TO app@'%'"}
	if lab.DefaultFlavor() == lab.MySQL {
		grant = []string{"SET GLOBAL super_read_only=OFF", grant[0], "SET GLOBAL super_read_only=ON"}
	}
	p.run("the replica", grant...)
	found := found(p.t, p.ctx, p.Fleet, "ErrantGTIDStructureWarning", p.replica().Addr)
	gtid := regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}:\d+`).FindString(found.Message)
	return []string{"UUID:NUMBER", gtid}
}

func (p patient) replica() *lab.Server {
	primary, err := p.Primary(p.ctx)
	must(p.t, err)
	i := slices.IndexFunc(p.DB.Servers, func(s *lab.Server) bool { return s != primary })
	return p.DB.Servers[i]
}

// run runs statements at a place as the pages name it.
func (p patient) run(place string, statements ...string) {
	p.t.Helper()
	switch place {
	case "the primary":
		primary, err := p.Primary(p.ctx)
		must(p.t, err)
		must(p.t, primary.Exec(p.ctx, statements...))
	case "the replica", "that server":
		must(p.t, p.replica().Exec(p.ctx, statements...))
	case "ProxySQL's admin interface":
		for _, st := range statements {
			if strings.Contains(st, "PGSQL") { // the simulator lacks it; TestTheTutorial runs it on ProxySQL 3
				continue
			}
			if _, err := p.Proxies[0].Admin().ExecContext(p.ctx, st); err != nil {
				p.t.Fatalf("%s: %v", st, err)
			}
		}
	default:
		p.t.Fatalf("nobody knows where %q is", place)
	}
}

// isWell writes, and waits until all servers replicate. No replica may have an errant transaction.
func (p patient) isWell() {
	p.t.Helper()
	clientsWrite(p.t, p.ctx, p.Fleet)
	must(p.t, p.Converged(p.ctx))
	primary, err := p.Primary(p.ctx)
	must(p.t, err)
	at, err := primary.Position(p.ctx)
	must(p.t, err)
	for _, s := range p.DB.Servers {
		if s != primary {
			must(p.t, s.Applied(p.ctx, at))
		}
	}
	eventually(p.t, p.ctx, "replicas without transactions of their own", func() (bool, string) {
		c, err := state(p.ctx, p.Fleet)
		i := slices.IndexFunc(c.Findings, func(f model.Finding) bool {
			return f.Code == "ErrantGTIDStructureWarning" || f.Code == "ReplicationBroken"
		})
		if err != nil || i < 0 {
			return err == nil, fmt.Sprint(err)
		}
		return false, c.Findings[i].Message
	})
}

// Following the advice in the documentation or in a message of Remora must leave the fleet healthy.
func TestAdviceKeepsTheFleetWell(t *testing.T) {
	alsoOnMySQL(t)
	ctx, f := longReplay(t, fleet.Options{Topology: lab.Spec{Servers: 3}, StandIn: true})
	follow := func(name, place string, statements func(values []string) []string, how trial) {
		t.Run(name, func(t *testing.T) {
			p := patient{f, t, ctx}
			var values []string
			if how.before != nil {
				values = how.before(p)
			}
			p.run(place, statements(values)...)
			p.isWell()
		})
	}
	for page, text := range pages(t) {
		for _, b := range blocks(t, page, text) {
			first := b.statements()[0]
			if how := trials[first]; how.in == "" && b.concerns() {
				follow(page+": "+first, b.place, func(values []string) []string { return b.statements(values...) }, how)
			}
		}
	}
	for _, st := range sentences(t) {
		if how := trials[split(st)[0]]; how.in == "" && (how.flavor == "" || how.flavor == lab.DefaultFlavor()) {
			follow(st, how.on, func([]string) []string { return split(st) }, how)
		}
	}
}

// This test fails if new advice has no trial. It needs no server.
func TestAllAdviceIsTried(t *testing.T) {
	known := map[string]bool{}
	for page, text := range pages(t) {
		for _, b := range blocks(t, page, text) {
			known[b.statements()[0]] = true
		}
	}
	for _, st := range sentences(t) {
		first := split(st)[0]
		known[first] = true
		if how, ok := trials[first]; !ok || (how.on == "" && how.in == "") {
			t.Errorf("nobody tries %q: add it to the trials, with the place that the text names", st)
		}
	}
	for st := range trials {
		if !known[st] {
			t.Errorf("no page and no message says %q any more", st)
		}
	}
}

// imperative matches a complete statement that the reader should run.
var imperative = regexp.MustCompile(
	`\b(SET GLOBAL \w+ ?= ?\w+|SET mysql-[\w-]+ ?= ?'?\w+'?|RESET PERSIST IF EXISTS \w+|RESET (?:MASTER|BINARY LOGS AND GTIDS)|FLUSH (?:LOCAL )?(?:STATUS|HOSTS|SSL)|` +
		`TRUNCATE TABLE [\w.]+|(?:START|STOP) (?:SLAVE|REPLICA)(?: IO_THREAD|; RESET (?:SLAVE|REPLICA) ALL)?|INSTALL PLUGIN \w+|GRANT [A-Z]+ ON|DROP TABLE \w+|UPDATE scheduler SET active = 0)`)

// sentences returns the statements within sentences of the documentation and of Remora's messages.
func sentences(t *testing.T) (list []string) {
	add := func(text string) {
		for _, st := range imperative.FindAllString(text, -1) {
			if st = strings.TrimSpace(st); !slices.Contains(list, st) {
				list = append(list, st)
			}
		}
	}
	for page, text := range pages(t) {
		if slices.Contains([]string{"benchmarks.md", "testing.md", "architecture.md"}, page) {
			continue // they tell what Remora or a test does
		}
		for _, m := range codeSpan.FindAllStringSubmatch(sqlBlock.ReplaceAllString(text, ""), -1) {
			add(m[1])
		}
	}
	for _, pattern := range []string{"failover/*/*.go", "failover/*/*/*.go", "doctor/upgrade.go", "cli/*.go",
		"httpapi/server/*.go", "api/*.go", "sidecar/*.go", "sidecar/requests/*.go"} {
		files, err := filepath.Glob(filepath.Join("..", "..", pattern))
		must(t, err)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			tree, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
			must(t, err)
			ast.Inspect(tree, func(n ast.Node) bool {
				text, ok := constantText(n)
				add(text)
				return !ok
			})
		}
	}
	slices.Sort(list)
	return list
}

// constantText returns the value of a string literal, or of several that are joined with +.
func constantText(n ast.Node) (text string, ok bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil && n.Kind == token.STRING
	case *ast.BinaryExpr:
		left, isLeft := constantText(n.X)
		if right, isRight := constantText(n.Y); isLeft && isRight {
			return left + right, true
		}
	}
	return "", false
}
