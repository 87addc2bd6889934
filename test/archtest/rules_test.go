package archtest_test

// rule describes what the files of one package may import besides the standard library. Lists are
// separated by spaces; Remora's packages are named by their path in the module, others by a prefix.
type rule struct {
	pkg     string
	imports string
	tests   string // what its test files may import besides
	pure    bool   // no I/O, no goroutine, no clock, no logging: see pureImports and impure
}

// rules is the whole architecture. A package that is not named here fails: give
// it a row, and docs/internals/architecture.md its reason.
var rules = []rule{
	// The model and the decisions. Each imports only those above it.
	{pkg: "failover/model/gtid", pure: true, tests: "test/lab"},
	{pkg: "failover/model/phrase", pure: true},
	{pkg: "internal/xslices", pure: true},
	{pkg: "failover/model/topology", pure: true, imports: "failover/model/gtid failover/model/phrase failover/model/reason"},
	{pkg: "failover/model/policy", pure: true, imports: "failover/model/topology",
		tests: "failover/hookenv test/scene"},
	{pkg: "failover/model/reason", pure: true},
	{pkg: "failover/model/condition", pure: true},
	{pkg: "failover/model/advice", pure: true, imports: "failover/model/phrase failover/model/topology"},
	{pkg: "failover/model", pure: true, imports: "failover/model/advice failover/model/gtid failover/model/phrase " +
		"failover/model/policy " +
		"failover/model/reason failover/model/topology",
		tests: "test/scene"},
	{pkg: "failover/explain/catalogue", pure: true,
		imports: "failover/model failover/model/phrase failover/model/topology failover/replication/promotion"},
	{pkg: "failover/assess", pure: true, imports: model,
		tests: "failover/replication/decision test/scene failover/explain/catalogue"},
	{pkg: "failover/replication/promotion", pure: true, imports: model + "failover/assess",
		tests: "failover/replication/decision failover/explain/diagnosis failover/replication/plan failover/replication/repair " +
			"failover/routing test/scene failover/explain/catalogue"},
	{pkg: "failover/routing", pure: true, imports: model + "failover/assess",
		tests: "failover/replication/decision test/scene"},
	{pkg: "failover/guard", pure: true, imports: model + "failover/assess",
		tests: "failover/replication/decision failover/replication/plan failover/replication/repair test/scene"},
	{pkg: "failover/replication/repair", pure: true, imports: model +
		"failover/assess failover/guard failover/replication/promotion",
		tests: "failover/replication/decision failover/explain/diagnosis failover/replication/plan failover/routing test/scene"},
	{pkg: "failover/replication/moves", pure: true, imports: model + "failover/assess failover/guard failover/replication/repair",
		tests: "test/scene"},
	{pkg: "failover/standby", pure: true, imports: model +
		"failover/assess failover/replication/decision " +
		"failover/guard", tests: "failover/kind failover/operation failover/routing raft/ledger"},
	{pkg: "failover/replication/plan", pure: true, imports: model + "failover/assess failover/guard failover/replication/promotion",
		tests: "failover/replication/decision failover/explain/diagnosis failover/replication/repair test/scene"},
	{
		pkg:  "failover/explain/diagnosis",
		pure: true,
		imports: model + "failover/assess failover/guard failover/replication/plan failover/replication/promotion " +
			"failover/replication/repair failover/routing failover/explain/catalogue failover/replication/decision",
		tests: "test/scene",
	},
	{
		pkg:  "failover/replication/decision",
		pure: true,
		imports: model + "failover/guard failover/routing failover/assess failover/replication/plan " +
			"failover/replication/promotion failover/replication/repair failover/replication/moves",
		tests: "failover/explain/diagnosis test/scene",
	},
	{pkg: "failover/hookenv", pure: true,
		imports: model + "failover/assess failover/replication/decision failover/replication/promotion", tests: "test/scene " +
			"failover/explain/diagnosis"},
	{pkg: "failover/explain", pure: true, tests: "test/scene", imports: model + "failover/assess failover/explain/catalogue " +
		"failover/explain/diagnosis failover/replication/decision failover/replication/plan failover/replication/repair"},
	{pkg: "failover/kind", pure: true,
		imports: model + "failover/assess failover/replication/decision failover/standby"},
	{pkg: "failover/operation", pure: true,
		imports: model + "failover/assess failover/replication/decision failover/replication/moves " +
			"failover/replication/repair failover/routing failover/guard failover/standby",
		tests: "test/scene"},

	// Other pure packages.
	{pkg: "api/event", pure: true, imports: model},
	{pkg: "api/diagnostics", pure: true, imports: "failover/model/reason failover/model failover/model/topology " +
		"failover/model/phrase"},
	{pkg: "raft/ledger", pure: true, imports: model + "api/event"},
	{pkg: "raft/membership", pure: true, imports: "failover/model/phrase failover/model/reason"},
	{pkg: "doctor", pure: true, imports: model + "api/diagnostics failover/assess failover/explain/diagnosis " +
		"failover/replication/repair"},
	{pkg: "mysql/sqltext", pure: true, imports: "failover/model/topology"},
	{
		pkg:     "mysql/dialect",
		pure:    true,
		imports: "failover/model/gtid failover/model/topology mysql/sqltext",
		tests: "failover/model/policy doctor mysql/login mysql/client test/fakeserver " +
			"test/lab",
	},

	// Adapters and helpers. No adapter imports another.
	{pkg: "api", imports: model + "api/diagnostics api/event"},
	{pkg: "httpapi/access", imports: "internal/pemfile internal/async internal/host"},
	{pkg: "internal/async"},
	{pkg: "internal/atomicfile"},
	{pkg: "internal/sample"},
	{pkg: "internal/envfile", imports: "internal/textfile"},
	{pkg: "internal/pemfile", imports: "internal/textfile"},
	{pkg: "internal/textfile", imports: "golang.org/x/text"},
	{
		pkg: "raft/consensus",
		imports: "internal/async internal/atomicfile raft/ledger internal/metric github.com/hashicorp/go-hclog " +
			"github.com/hashicorp/raft github.com/hashicorp/raft-boltdb go.etcd.io/bbolt " +
			"go.etcd.io/bbolt/errors",
		tests: "api/event failover/model/topology github.com/hashicorp/go-msgpack",
	},
	{pkg: "internal/dial"},
	{pkg: "internal/hooks", imports: "internal/host"},
	{pkg: "internal/host", imports: "golang.org/x/sys"},
	{pkg: "cli/importer", imports: model + "internal/textfile failover/hookenv cli/setup sidecar/config",
		tests: "test/fakeserver gopkg.in/yaml.v3"},
	{pkg: "kv", imports: "failover/model/topology internal/dial"},
	{pkg: "kv/zookeeper", imports: "failover/model/topology internal/async internal/dial doctor kv " +
		"github.com/go-zookeeper/zk", tests: "test/fakeserver"},
	{
		pkg:     "httpapi/orchestrator",
		imports: model + "api failover/assess failover/replication/moves internal/async golang.org/x/sync",
	},
	{pkg: "cli/tables", imports: model + "api api/event modernc.org/libc modernc.org/sqlite"},
	{
		pkg:     "kv/consul",
		imports: "failover/model/topology kv internal/async internal/consulhttp doctor github.com/hashicorp/consul",
		tests:   "test/fakeserver test/lab",
	},
	{pkg: "mysql/login", tests: "github.com/go-sql-driver/mysql", imports: "internal/pemfile"},
	{pkg: "internal/metric", imports: "github.com/prometheus/client_model", tests: "github.com/prometheus/common"},
	{
		pkg: "mysql",
		imports: model + "api/diagnostics internal/async doctor mysql/login mysql/binlog " +
			"mysql/accounts mysql/client mysql/dialect mysql/session mysql/sqltext",
		tests: "mysql/probe test/endpoints test/fakeserver test/lab test/workload github.com/go-sql-driver/mysql " +
			"github.com/go-mysql-org/go-mysql",
	},
	{pkg: "mysql/session", imports: "internal/dial internal/pemfile " +
		"failover/model/topology internal/async mysql/client mysql/dialect mysql/login mysql/sqltext"},
	{pkg: "mysql/accounts", imports: "failover/model/gtid failover/model/topology doctor mysql/client mysql/dialect " +
		"mysql/session mysql/sqltext github.com/pingcap/tidb"},
	{pkg: "mysql/probe", tests: "test/lab", imports: "failover/model/gtid failover/model/topology internal/sample " +
		"mysql/client mysql/dialect mysql/session mysql/sqltext"},
	{
		pkg: "mysql/binlog",
		imports: "failover/model/reason failover/model/gtid mysql/login mysql/sqltext github.com/go-mysql-org/go-mysql " +
			"internal/dial github.com/klauspost/compress internal/xslices",
		tests: "test/fakeserver",
	},
	{
		pkg: "mysql/client",
		imports: "failover/model/topology internal/dial mysql/login mysql/sqltext " +
			"github.com/go-mysql-org/go-mysql github.com/go-sql-driver/mysql",
		tests: "test/fakeserver test/lab",
	},
	{pkg: "httpapi/peer", imports: "api api/diagnostics failover/model/topology doctor raft/ledger"},
	{pkg: "internal/process"},
	{pkg: "internal/consulhttp", imports: "internal/dial internal/pemfile"},
	{pkg: "test/model"},
	{pkg: "httpapi/report", imports: model + "api/event"},
	{
		pkg: "httpapi/server",
		imports: model + "api api/diagnostics api/event failover/replication/promotion httpapi/access internal/async " +
			"doctor raft/ledger httpapi/orchestrator httpapi/peer httpapi/report failover/explain/catalogue",
	},
	{
		pkg: "proxysql",
		imports: "failover/model failover/model/reason api/diagnostics failover/model/phrase failover/model/topology " +
			"internal/async doctor " +
			"mysql/login mysql/client github.com/go-sql-driver/mysql",
		tests: "failover/model/policy test/fakeserver test/lab modernc.org/sqlite",
	},
	{
		pkg: "templates",
		imports: "internal/atomicfile internal/textfile internal/dial " +
			"failover/model/phrase internal/async internal/consulhttp internal/hooks internal/host github.com/hashicorp/consul-template",
		tests: "test/fakeserver test/lab",
	},
	{
		pkg: "web",
		tests: "api api/diagnostics failover/model failover/model/advice failover/explain/diagnosis failover/model/gtid " +
			"failover/model/phrase " +
			"failover/model/policy failover/model/topology test/fleet test/lab github.com/chromedp/cdproto " +
			"httpapi/access test/endpoints test/scale github.com/chromedp/chromedp",
	},

	// The sidecar and the CLI.
	{pkg: "sidecar",
		imports: model + "api github.com/prometheus/client_golang github.com/prometheus/client_model httpapi/access httpapi/peer " +
			"httpapi/server internal/async internal/atomicfile internal/dial internal/hooks internal/host " +
			"internal/metric kv/consul kv/zookeeper mysql mysql/probe mysql/session proxysql raft/consensus " +
			"raft/ledger sidecar/agent sidecar/checkup sidecar/config sidecar/disk sidecar/events sidecar/external sidecar/greeter " +
			"sidecar/leader sidecar/leader/history sidecar/leader/survey sidecar/lease sidecar/member sidecar/monitor " +
			"sidecar/preflight sidecar/proxy sidecar/publish sidecar/reporting sidecar/requests sidecar/router " +
			"sidecar/sites sidecar/status templates web",
		tests: "api/diagnostics doctor failover/assess failover/replication/decision github.com/go-sql-driver/mysql " +
			"internal/process sidecar/leader/runner test/fake test/lab"},
	{pkg: "sidecar/agent",
		imports: model + "httpapi/peer internal/async raft/ledger sidecar/checkup sidecar/config sidecar/external " +
			"sidecar/lease sidecar/proxy sidecar/reporting sidecar/router"},
	{pkg: "sidecar/requests",
		imports: model + "api api/diagnostics api/event doctor httpapi/peer httpapi/server internal/async mysql mysql/session " +
			"raft/ledger sidecar/checkup sidecar/config sidecar/events sidecar/leader sidecar/member sidecar/errant " +
			"sidecar/status"},
	{pkg: "sidecar/member",
		imports: model + "api internal/async raft/consensus raft/ledger sidecar/config sidecar/external sidecar/greeter " +
			"sidecar/leader sidecar/monitor sidecar/router"},
	{pkg: "sidecar/external",
		imports: model + "doctor httpapi/access httpapi/peer mysql/session raft/consensus sidecar/disk sidecar/leader sidecar/lease " +
			"sidecar/monitor sidecar/proxy sidecar/publish"},
	{pkg: "sidecar/disk",
		imports: "internal/async internal/atomicfile internal/host raft/consensus sidecar/proxy"},
	{pkg: "sidecar/router",
		imports: model + "httpapi/peer internal/async raft/ledger sidecar/config sidecar/disk sidecar/external sidecar/lease " +
			"sidecar/proxy"},
	{pkg: "sidecar/greeter",
		imports: model + "api httpapi/access httpapi/peer internal/async raft/consensus raft/ledger sidecar/config sidecar/external " +
			"sidecar/leader"},
	{pkg: "sidecar/sites",
		imports: model + "api httpapi/access raft/ledger sidecar/config"},
	{pkg: "sidecar/status",
		imports: model + "api failover/assess failover/explain/diagnosis httpapi/server internal/async raft/consensus raft/ledger " +
			"sidecar/leader sidecar/member"},
	{pkg: "sidecar/checkup",
		imports: model + "api api/diagnostics doctor httpapi/peer internal/async internal/process mysql/session raft/consensus " +
			"raft/ledger sidecar/config sidecar/disk sidecar/external sidecar/leader sidecar/member sidecar/monitor " +
			"sidecar/preflight internal/sample"},
	{pkg: "sidecar/offline",
		imports: model + "api api/diagnostics doctor failover/assess failover/explain/diagnosis failover/kind internal/async " +
			"internal/host mysql mysql/probe mysql/session proxysql raft/consensus raft/ledger sidecar/checkup " +
			"sidecar/config sidecar/greeter sidecar/leader sidecar/lease sidecar/member sidecar/proxy sidecar/status " +
			"failover/explain failover/replication/decision"},
	{
		pkg: "sidecar/config",
		imports: "internal/pemfile internal/textfile " +
			"api/event failover/hookenv failover/model/policy failover/model/topology httpapi/access internal/atomicfile " +
			"internal/consulhttp internal/host internal/process kv/consul kv/zookeeper mysql/session proxysql sidecar/events templates " +
			"mysql/login gopkg.in/yaml.v3",
		tests: "test/fakeserver",
	},
	{
		pkg:     "sidecar/events",
		imports: model + "internal/dial internal/pemfile api/event internal/async raft/ledger internal/metric",
		tests:   "test/fake test/fakeserver",
	},
	{
		pkg: "sidecar/reporting",
		imports: model + "api internal/async raft/consensus raft/ledger httpapi/peer sidecar/config " +
			"sidecar/lease sidecar/monitor",
		tests: "test/fake",
	},
	{
		pkg:     "sidecar/preflight",
		imports: "failover/model failover/model/topology internal/async internal/sample raft/ledger sidecar/monitor",
		tests:   "failover/model/gtid test/fake",
	},
	{
		pkg: "sidecar/errant",
		imports: "failover/model failover/model/gtid failover/model/phrase failover/model/topology internal/atomicfile " +
			"internal/host mysql raft/consensus raft/ledger sidecar/config",
	},
	{pkg: "sidecar/leader/cloning", imports: model + "failover/routing internal/async internal/hooks raft/consensus " +
		"raft/ledger sidecar/config sidecar/leader/hookrun sidecar/leader/runner sidecar/leader/survey"},
	{pkg: "sidecar/leader/discovery", imports: model + "failover/assess internal/sample " +
		"raft/consensus raft/ledger sidecar/config sidecar/monitor sidecar/reporting"},
	{pkg: "sidecar/leader/heartbeat", imports: model + "api failover/assess internal/async " +
		"internal/sample mysql raft/ledger sidecar/config sidecar/leader/survey",
		tests: "test/scene"},
	{pkg: "sidecar/leader/history", imports: model + "github.com/prometheus/client_golang failover/assess " +
		"failover/explain/diagnosis failover/replication/decision raft/consensus raft/ledger " +
		"sidecar/leader/hookrun"},
	{pkg: "sidecar/leader/hookrun", imports: model + "api/event failover/assess failover/explain/diagnosis " +
		"failover/replication/repair internal/async internal/hooks raft/consensus raft/ledger sidecar/config " +
		"sidecar/events sidecar/reporting failover/hookenv failover/replication/decision", tests: "test/fake"},
	{pkg: "sidecar/leader/recovery", imports: model + "api/diagnostics failover/assess failover/explain/diagnosis " +
		"failover/replication/decision failover/replication/plan failover/routing httpapi/peer internal/async" +
		" raft/consensus raft/ledger sidecar/config sidecar/leader/hookrun sidecar/leader/runner " +
		"sidecar/leader/survey sidecar/reporting sidecar/leader/heartbeat",
		tests: "test/scene"},
	{pkg: "sidecar/leader/runner", imports: model + "failover/standby internal/async raft/consensus raft/ledger " +
		"sidecar/config sidecar/monitor", tests: "test/fake"},
	{pkg: "sidecar/leader/survey", imports: model + "httpapi/peer internal/async raft/ledger sidecar/config sidecar/lease " +
		"sidecar/monitor sidecar/preflight sidecar/reporting"},
	{
		pkg: "sidecar/leader",
		imports: model + "api api/diagnostics api/event failover/replication/decision failover/explain/diagnosis failover/assess " +
			"failover/replication/moves failover/operation failover/replication/plan failover/replication/promotion " +
			"failover/replication/repair failover/routing " +
			"failover/kind failover/standby internal/async internal/sample " +
			"internal/atomicfile raft/consensus doctor internal/hooks internal/host " +
			"raft/ledger raft/membership internal/metric mysql httpapi/peer sidecar/config " +
			"sidecar/events sidecar/preflight sidecar/errant sidecar/leader/cloning sidecar/leader/discovery " +
			"sidecar/leader/heartbeat sidecar/leader/history sidecar/leader/hookrun sidecar/leader/recovery " +
			"sidecar/leader/runner sidecar/leader/survey " +
			"sidecar/reporting sidecar/lease sidecar/monitor sidecar/overview sidecar/publish " +
			"github.com/prometheus/client_golang failover/explain failover/hookenv failover/explain/catalogue",
		tests: "proxysql test/fake test/scene github.com/prometheus/common",
	},
	{
		pkg: "sidecar/lease",
		imports: "failover/model/reason failover/model/topology internal/async internal/atomicfile internal/host raft/ledger " +
			"internal/metric httpapi/peer sidecar/config",
		tests: "failover/model/policy",
	},
	{
		pkg:     "sidecar/monitor",
		imports: "failover/model/policy failover/model/topology internal/async raft/ledger sidecar/config",
		tests:   "failover/model test/fake",
	},
	{pkg: "sidecar/overview", imports: model + "api failover/assess failover/explain/diagnosis httpapi/server"},
	{
		pkg: "sidecar/proxy",
		imports: model + "internal/async internal/atomicfile internal/hooks internal/host raft/ledger " +
			"internal/dial internal/metric internal/process proxysql sidecar/config sidecar/lease",
		tests: "test/fake",
	},
	{
		pkg: "sidecar/publish",
		imports: model + "internal/async doctor kv raft/ledger internal/metric " +
			"sidecar/config sidecar/lease templates",
		tests: "test/fake",
	},
	{
		pkg: "cli/setup",
		imports: "internal/textfile failover/model failover/model/phrase failover/model/topology httpapi/access proxysql " +
			"failover/model/gtid failover/model/policy mysql/accounts mysql/dialect mysql/login mysql/probe mysql/session " +
			"api/diagnostics sidecar/config gopkg.in/yaml.v3",
	},
	{
		pkg: "cli",
		imports: model + "internal/envfile internal/pemfile internal/textfile " +
			"api api/diagnostics api/event failover/replication/decision failover/explain/diagnosis failover/assess " +
			"failover/kind failover/replication/promotion internal/atomicfile cli/importer raft/ledger cli/setup cli/tables " +
			"httpapi/access internal/async doctor internal/hooks internal/host sidecar sidecar/config sidecar/offline " +
			"sidecar/proxy templates github.com/spf13/cobra github.com/spf13/pflag golang.org/x/term gopkg.in/yaml.v3 " +
			"failover/explain failover/hookenv failover/explain/catalogue",
		tests: "httpapi/peer httpapi/server sidecar/status",
	},
	{pkg: "cmd/remora", imports: "cli"},

	// Not shipped. test/lab and test/explore test the product as a black box, by the types of its
	// JSON.
	{pkg: "examples/prometheus"},
	{pkg: "test/kubernetes", tests: "api failover/model failover/model/policy sidecar/config gopkg.in/yaml.v3"},
	{pkg: "test/kubernetes/load", imports: "github.com/go-sql-driver/mysql"},
	{pkg: "packaging/systemd"},
	{pkg: "packaging/release", tests: "k8s.io/api k8s.io/apimachinery",
		imports: "github.com/CycloneDX/cyclonedx-go github.com/google/go-containerregistry github.com/goreleaser/nfpm"},
	{pkg: "test/waits", tests: "api failover/model test/fleet test/lab github.com/go-sql-driver/mysql"},
	{pkg: "test/answers", imports: "test/lab github.com/go-sql-driver/mysql", tests: "api failover/model test/fleet"},
	{pkg: "test/applications", imports: "test/fleet test/lab github.com/go-sql-driver/mysql"},
	{pkg: "test/archtest", tests: model + "failover/explain/catalogue"},
	{pkg: "test/bench", imports: model + "test/applications test/fleet test/hostile test/lab test/scale " +
		"test/websites sidecar/config"},
	{pkg: "test/websites", imports: "test/lab"},
	{pkg: "test/cmd/agents", imports: "failover/model/topology sidecar sidecar/agent sidecar/config sidecar/external " +
		"sidecar/monitor test/fake"},
	{pkg: "test/cmd/bench", imports: "test/bench test/lab"},
	{pkg: "test/cmd/suites", imports: "test/lab gotest.tools/gotestsum"},
	{pkg: "test/demo", imports: "test/fleet test/lab golang.org/x/term"},
	{pkg: "test/judge", imports: model + "api"},
	{pkg: "test/endpoints", imports: "test/standin/wire"},
	{
		pkg: "test/explore",
		imports: "api failover/explain/catalogue failover/model failover/model/advice failover/model/topology httpapi/access " +
			"test/judge test/lab test/workload github.com/go-mysql-org/go-mysql github.com/go-sql-driver/mysql golang.org/x/sync " +
			"golang.org/x/sys gopkg.in/yaml.v3",
		tests: "failover/model/gtid",
	},
	{pkg: "test/explore/cmd/explore", imports: "test/explore test/lab"},
	{
		pkg: "test/fake",
		imports: model + "internal/async raft/consensus doctor kv kv/consul raft/ledger " +
			"httpapi/peer proxysql sidecar/config",
	},
	{pkg: "test/fakeserver", imports: "failover/model/topology"},
	{
		pkg:     "test/fleet",
		imports: model + "api httpapi/access doctor test/lab golang.org/x/sys",
		tests: "api/diagnostics api/event failover/assess failover/replication/repair internal/async github.com/go-sql-driver/mysql " +
			"github.com/go-zookeeper/zk gopkg.in/yaml.v3 github.com/go-mysql-org/go-mysql",
	},
	{pkg: "test/hostile", imports: "test/fleet test/lab github.com/hashicorp/raft golang.org/x/sys"},
	{pkg: "test/lab", imports: "github.com/go-sql-driver/mysql golang.org/x/sync golang.org/x/sys"},
	{pkg: "test/scale", imports: model + "api failover/assess failover/replication/decision httpapi/access test/endpoints " +
		"test/lab github.com/chromedp/cdproto github.com/chromedp/chromedp golang.org/x/sync failover/explain"},
	{pkg: "test/scene", imports: model +
		"failover/assess failover/replication/decision failover/explain/diagnosis failover/replication/plan " +
		"failover/routing pgregory.net/rapid failover/explain"},
	{
		pkg: "tools/generate",
		imports: model + "api api/diagnostics failover/explain/diagnosis failover/kind failover/replication/promotion cli " +
			"doctor " +
			"sidecar/config github.com/invopop/jsonschema github.com/spf13/cobra github.com/spf13/pflag " +
			"failover/explain/catalogue",
		tests: "github.com/santhosh-tekuri/jsonschema gopkg.in/yaml.v3",
	},
	{pkg: "tools/generate/cmd/manuals", imports: "cli github.com/spf13/cobra"},
	{pkg: "tools/generate/cmd/generate", imports: "tools/generate"},
	{
		pkg:     "test/standin",
		imports: "test/standin/wire modernc.org/sqlite",
		tests:   "test/lab github.com/go-sql-driver/mysql",
	},
	{pkg: "test/standin/cmd/standin", imports: "test/standin"},
	{pkg: "test/standin/wire"},
	{pkg: "test/stored", tests: model + "api mysql/binlog raft/consensus raft/ledger sidecar/config sidecar/offline " +
		"sidecar/proxy test/fakeserver golang.org/x/tools"},
	{pkg: "test/stored/cmd/freeze", imports: model + "api test/fleet test/lab"},
	{pkg: "test/suite"},
	{pkg: "test/workload"},
	{pkg: "test/walker", imports: model + "sidecar/leader/runner " +
		"raft/ledger sidecar sidecar/config sidecar/external sidecar/leader"},
	{
		pkg: "test/world",
		imports: model + "api raft/consensus internal/hooks raft/ledger httpapi/peer proxysql sidecar " +
			"api/diagnostics mysql sidecar/agent sidecar/config sidecar/external test/judge " +
			"sidecar/leader sidecar/lease sidecar/monitor sidecar/proxy " +
			"github.com/anishathalye/porcupine github.com/hashicorp/raft",
	},
}

// model is the packages that define the data of a cluster.
const model = "failover/model/advice failover/model/gtid failover/model/phrase " +
	"failover/model/reason failover/model/topology failover/model/policy failover/model failover/model/condition "

// No folder that decides imports the one that explains, whatever its row says.
const (
	decides = "failover raft sidecar/leader/discovery sidecar/leader/heartbeat sidecar/leader/hookrun " +
		"sidecar/leader/recovery sidecar/leader/runner sidecar/lease sidecar/proxy"
	explains = "failover/explain"
)

// everywhere is what all packages may import besides.
const everywhere = "internal/xslices"

// everyTest is what all test files may import besides.
const everyTest = "failover/explain github.com/google/go-cmp pgregory.net/rapid go.uber.org/goleak"

// pureImports is all that a pure package may import of the standard library.
const pureImports = "bytes cmp encoding encoding/json errors fmt hash/fnv io iter maps math math/bits path " +
	"reflect regexp slices sort strconv strings time unicode unicode/utf8"

// exceptions are imports of a pure package beyond pureImports, with all that it
// may use of them.
var exceptions = []struct{ pkg, path, uses, why string }{
	{"failover/model/topology", "net", "net.SplitHostPort net.JoinHostPort net.ParseIP", "addresses are parsed; no name is resolved and nothing dialled"},
	{"mysql/sqltext", "sync", "sync.OnceValue", "a large expression is compiled at its first use"},
}

// impure is what the imports above offer and a pure package must not use: the
// clock, and the process's own output.
const impure = "time.Now time.Since time.Until time.Sleep time.After time.AfterFunc time.Tick time.NewTimer " +
	"time.NewTicker fmt.Print fmt.Printf fmt.Println fmt.Scan fmt.Scanf fmt.Scanln"

// noTestMay is what no test file of the module may use: a test waits for a
// condition with a deadline, or runs in virtual time.
const noTestMay = "time.Sleep"
