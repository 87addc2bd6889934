package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// The suites have the names of their make targets.
const (
	quickSuite = "test"
	allSuite   = "test-all"
	longSuite  = "test-long"
)

// stage is one run of `go test` or of another command.
type stage struct {
	name, about string
	// server is the series of its database servers; empty if it starts none.
	server lab.Version
	// fallback is the series to use if server is not installed; empty for none.
	fallback lab.Version
	// inBackground is true if no test depends on real time. The stage then gets the processor time
	// that the other stages leave.
	inBackground bool
	// needsProxySQL is true if the simulator cannot replace ProxySQL.
	needsProxySQL bool
	env           []string
	// packages and flags are the arguments of `go test`. No flag contains a space.
	packages []string
	flags    string
	// command is a shell command that runs instead of `go test`.
	command string
}

// takesFilter reports whether the stage consists of Go tests, and does not select them itself.
func (s *stage) takesFilter() bool { return s.command == "" && !strings.Contains(s.flags, "-run ") }

const (
	mainJob = "^TestTheMainJob$"
	// The measurements of test/fleet take 10 minutes or more each, and so have their own stages.
	walk   = "^TestMeasureWalk$"
	rounds = "^Test(MeasureQuiet|MeasureHAProxy|MeasureKVChaos|RandomMovesLoseNothing)$"
	// These tests build earlier releases.
	upgrade = "^TestUpgrade"

	// These slow tests of the package proxysql start no database server, so one flavor is enough.
	onlyProxy = "^(FuzzProxySQL|TestAShortTimeLimitIsReportedIfItCanReachTheWriter|TestASwitchoverIsAtomic|" +
		"TestAPlanLeadsToTheRoute)$"

	// rareGC trades memory for time, in the compiler and in tests that only compute.
	rareGC = "GOGC=400"

	explore = "go build -o bin/ ./cmd/remora ./test/explore/cmd/explore && bin/explore -remora bin/remora " +
		"-known test/explore/scenarios/known-failures.txt "
	exploreList = explore + "-reduce=false -repeatable "
)

// All packages that are not listed here belong to the stage "unit".
var (
	adapters = []string{"./mysql", "./proxysql", "./mysql/binlog", "./mysql/client",
		"./mysql/dialect", "./mysql/probe", "./failover/model/gtid"}
	fleets     = []string{"./test/fleet"}
	answers    = []string{"./test/answers"}
	waits      = []string{"./test/waits"}
	simulation = []string{"./test/world"}
	model      = []string{"./test/model"}
	// integrations need other programs, such as Consul, HAProxy, Prometheus and a browser.
	integrations = []string{"./web", "./templates", "./kv/consul", "./examples/prometheus", "./test/kubernetes",
		"./test/hostile", "./test/applications", "./test/standin", "./test/demo"}
	// labs are the tools that start and measure servers.
	labs = []string{"./test/lab", "./test/bench"}
	// longest are the slowest packages of the stage "unit". They start first, so that no stage ends
	// with one package on one core.
	longest = []string{"./sidecar/leader", "./raft/consensus", "./sidecar"}
)

// stagesOf returns the stages of a suite for the packages of the module; nil for an unknown suite.
func stagesOf(suite string, packages []string, seed uint64) []stage {
	listed := slices.Concat(adapters, fleets, answers, waits, simulation, model, integrations, labs, longest)
	others := slices.DeleteFunc(slices.Clone(packages), func(p string) bool { return slices.Contains(listed, p) })
	unit := slices.Concat(longest, others)
	switch suite {
	case quickSuite:
		return []stage{
			{name: "unit", about: "decisions, Raft, the sidecar in virtual time, the API and the CLI",
				env: []string{rareGC}, packages: unit, flags: "-p 3 -parallel 8"},
			{name: "adapters", about: "each statement that Remora sends to a server or a proxy", server: "mariadb",
				packages: adapters, flags: "-p 2 -parallel 4"},
			mainJobStage("main-job", "mariadb"),
		}
	case allSuite:
		return repeatableStages(unit)
	case longSuite:
		return slices.Concat(longStages(unit, seed), longStagesOn("mariadb", seed), longStagesOn("mysql", seed))
	}
	return nil
}

// versionStage leaves out the adapter of ProxySQL, which does not depend on a server's version.
func versionStage(name string, server lab.Version) stage {
	return stage{name: name, about: "each statement that Remora sends to a server", server: server,
		packages: []string{"./mysql", "./mysql/dialect", "./mysql/probe"}, flags: "-p 2 -parallel 4"}
}

func mainJobStage(name string, server lab.Version) stage {
	return stage{name: name, about: "one fleet: switchover, kill, rejoin, and the death of the leader", server: server,
		packages: fleets, flags: "-run " + mainJob}
}

// answersStage keeps the long timeouts also in the long tests, because its clients keep the
// processors busy.
func answersStage(name string, server lab.Version, seeds, flags string) stage {
	return stage{name: name, about: "clients of " + seeds + " seeds get the same answers as without Remora",
		server: server, needsProxySQL: true, packages: answers, flags: flags,
		env: []string{"REMORA_LONG=", "REMORA_N=" + seeds}}
}

func waitsStage(name string, server lab.Version) stage {
	return stage{name: name, about: "commits wait, and each way to end a session or a server is tried",
		server: server, needsProxySQL: true, packages: waits, flags: suite.Size("-parallel 2", "-parallel 1")}
}

func chosenPackages(suite string, packages []string) stage {
	s := stage{name: "packages", about: strings.Join(packages, " "), server: lab.Version(lab.DefaultFlavor()),
		packages: packages}
	if suite == longSuite {
		s.flags = "-p 1 -parallel 1"
	}
	return s
}

func repeatableStages(unit []string) []stage {
	return []stage{
		{name: "race", about: "the concurrent packages under the race detector", env: []string{"CGO_ENABLED=1", rareGC},
			packages: slices.DeleteFunc(slices.Clone(unit), isSequential), flags: "-race -short -p 2 -parallel 8"},
		{name: "integrations", about: "the web UI, Consul, HAProxy, Prometheus, and the test tools", server: "mariadb",
			packages: slices.Concat(integrations, labs, waits), flags: "-p 2"},
		{name: "fleets-mariadb", about: "the other tests of whole fleets", server: "mariadb",
			packages: fleets, flags: "-parallel 2 -skip " + mainJob},
		{name: "scenarios", about: "the scenario files of ci.txt", server: "mariadb",
			command: exploreList + "-jobs 3 test/explore/scenarios/ci.txt"},
		answersStage("answers", "mariadb", "24", "-parallel 3 -skip OnlyRead"),
		{name: "adapters-mysql", about: "the adapters and the test tools on the newest MySQL", server: "mysql",
			packages: slices.Concat(adapters, labs), flags: "-p 2 -parallel 4 -skip " + onlyProxy},
		mainJobStage("main-job-mysql", "mysql"),
		versionStage("adapters-8.4", "mysql-8.4"),
		{name: "fleets-8.4", about: "the tests of whole fleets that ask for MySQL", server: "mysql-8.4", fallback: "mysql",
			packages: fleets, flags: "-parallel 2"},
		{name: "scenarios-8.4", about: "the scenario files of ci-mysql.txt", server: "mysql-8.4", fallback: "mysql",
			command: exploreList + "-jobs 2 test/explore/scenarios/ci-mysql.txt"},
		versionStage("adapters-11.8", "mariadb-11.8"),
		mainJobStage("main-job-11.8", "mariadb-11.8"),
		{name: "simulation", about: "whole fleets in virtual time with fixed seeds, and the small models",
			inBackground: true, env: []string{rareGC}, packages: slices.Concat(simulation, model), flags: "-timeout=2h"},
	}
}

// isSequential reports whether a package of the stage "unit" starts no goroutines in the product.
func isSequential(pkg string) bool {
	prefixes := []string{"./failover", "./raft/ledger", "./doctor", "./mysql/sqltext", "./mysql/accounts", "./cli/setup",
		"./cli/importer", "./test/", "./tools/", "./packaging/"}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(pkg, prefix) })
}

func longStages(unit []string, seed uint64) []stage {
	// schedules plays random schedules with a test of the simulation.
	// The nightly run has four times as many.
	schedules := func(name, about, test, flavor string, n int) stage {
		n *= suite.Size(1, 4)
		return stage{name: name, about: fmt.Sprint(n, " random schedules ", about), packages: simulation,
			env:   []string{fmt.Sprint("SIM_N=", n), "SIM_FLAVOR=" + flavor, fmt.Sprint("SIM_SEED=", seed)},
			flags: "-run ^" + test + "$"}
	}
	seeds := cmp.Or(os.Getenv("REMORA_N"), "200")
	fuzzTime, hostileTime := suite.Size("10s", "2m"), suite.Size("2m", "10m")
	return []stage{
		{name: "properties", about: "the unit tests with a random seed and ten times as many cases",
			env: []string{"RAPID_CHECKS=1000"}, packages: unit},
		schedules("simulation", "of faults", "TestSchedules", "", 500),
		schedules("statements", "with the judge of statements", "TestStatements", "", 500),
		schedules("simulated-sites", "for two sites, with the judge of statements", "TestStatements", "sites", 250),
		schedules("lone", "with two servers and a lone primary", "TestSchedules", "lone", 250),
		schedules("guarantee", "with weakened semi-sync, strangers and waived rules", "TestSchedules", "guarantee", 250),
		schedules("returns", "in which an old primary returns with commits that waited", "TestStatements", "return", 250),
		{name: "sabotage", about: "the simulation must find each deliberate mistake",
			packages: simulation, flags: "-run ^TestSabotages$"},
		{name: "model", about: "all configurations of the models", packages: model},
		{name: "fuzz", about: "each parser for " + fuzzTime, command: "scripts/fuzz " + fuzzTime},
		{name: "rounds", about: "many disturbances, moves of replicas, and faults of Consul and HAProxy",
			server: "mariadb", packages: fleets, flags: "-parallel 1 -run " + rounds},
		{name: "upgrade", about: "from earlier releases, which it builds, and back, with a failover in each state",
			server: "mariadb", packages: fleets, flags: "-parallel 1 -run " + upgrade},
		{name: "hostile", about: "invalid traffic on all ports for " + hostileTime, server: "mariadb",
			command: "go run ./test/cmd/bench -what hostile -out bin/hostile -for " + hostileTime},
		{name: "zookeeper", about: "failovers that are published in ZooKeeper", server: "mariadb",
			command: "scripts/deps zookeeper && REMORA_ZOOKEEPER=/usr/share/java/zookeeper.jar " +
				"go test -count 1 -run WithoutProxySQL ./test/fleet"},
		{name: "current-consul", about: "the adapters and a failover on a current release of Consul, which it builds",
			server: "mariadb", command: "consul=$(scripts/consul current) && export CONSUL_BIN=$consul && " +
				"go test -count 1 ./kv/consul ./templates && go test -count 1 -run DiesWithItsAgent ./test/fleet"},
		{name: "current-haproxy", about: "the templates and a failover on the newest HAProxy of Debian", server: "mariadb",
			command: "haproxy=$(scripts/haproxy experimental) && PATH=${haproxy%/*}:$PATH && " +
				"go test -count 1 ./templates && go test -count 1 -run TestHAProxyFollowsAFailover ./test/fleet"},
		answersStage("answers-mariadb", "mariadb", seeds, "-parallel 1"),
		answersStage("answers-8.4", "mysql-8.4", seeds, "-parallel 1"),
		waitsStage("waits-mariadb", "mariadb"),
		waitsStage("waits-8.4", "mysql-8.4"),
		versionStage("adapters-8.0", "mysql-8.0"),
		mainJobStage("main-job-8.0", "mysql-8.0"),
	}
}

// longStagesOn returns the long tests of a flavor. The nightly run starts one lab at a time, which
// gives the most exact times.
func longStagesOn(server lab.Version, seed uint64) []stage {
	generated := suite.Size(10, 100)
	reverts := cmp.Or(os.Getenv("REMORA_N"), suite.Size("300", "2000"))
	labsAtOnce := suite.Size("-parallel 2", "-parallel 1")
	// Most integrations do not depend on the flavor, and most scenario files choose their servers.
	runsAll := server == "mariadb" || suite.IsNightly()
	packages := []string{"./mysql/...", "./test/applications", "./test/demo", "./web"}
	if runsAll {
		packages = slices.Concat(adapters, integrations)
	}
	stages := []stage{
		{name: "integrations", about: "adapters and integrations, with limits on time",
			packages: packages, flags: "-p 1 -parallel 1"},
		{name: "fleets", about: "whole fleets with the default timeouts, and limits on time",
			packages: fleets, flags: labsAtOnce + " -skip " + walk + "|" + rounds + "|" + upgrade},
		{name: "walk", about: "the leader dies at " + suite.Size("every fourth", "each") + " step of each recovery",
			packages: fleets, flags: "-run " + walk},
		{name: "explore", about: fmt.Sprint(generated, " generated scenarios"),
			command: explore + fmt.Sprint(suite.Size("-jobs 2", "-jobs 1"), " -n ", generated, " -seed ", seed)},
		{name: "revert", about: fmt.Sprint(reverts, " generated schemas are saved and reverted"), packages: []string{"./mysql"},
			env: []string{"REMORA_N=" + reverts}, flags: "-run ^TestRevertProperties"},
		{name: "large", about: "servers with 20,000 tables, 20,000 events and 2,000 sessions",
			command: "go run ./test/cmd/bench -what large -out bin/large -flavor " + string(server)},
	}
	if runsAll {
		stages = append(stages, stage{name: "scenarios", about: "all scenario files",
			command: explore + suite.Size("-repeatable -jobs 3", "-jobs 1") + " test/explore/scenarios"})
	}
	for i := range stages {
		stages[i].name += "-" + string(server)
		stages[i].server = server
	}
	return stages
}
