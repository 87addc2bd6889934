package archtest_test

// rule says what the files of one package may import besides the standard
// library. Lists are separated by spaces; Remora's packages are named by their
// path in the module, others by a prefix.
type rule struct {
	pkg     string
	imports string
	tests   string // what its test files may import besides
	pure    bool   // no I/O, no goroutine, no clock, no logging: see pureImports and impure
}

// rules is the whole architecture. A package that is not named here fails: give
// it a row, and docs/architecture.md its reason.
var rules = []rule{
	// The model and the decisions. Each imports only those above it.
	{pkg: "failover/gtid", pure: true, tests: "test/lab"},
	{pkg: "failover/phrase", pure: true},
	{pkg: "internal/xslices", pure: true},
	{pkg: "failover/topology", pure: true, imports: "failover/gtid failover/phrase failover/reason"},
	{pkg: "failover/policy", pure: true, imports: "failover/topology",
		tests: "failover/diagnosis test/scene"},
	{pkg: "failover/catalogue", pure: true},
	{pkg: "failover/reason", pure: true},
	{pkg: "failover/advice", pure: true, imports: "failover/phrase failover/topology"},
	{pkg: "failover", pure: true, imports: "failover/advice failover/gtid failover/phrase failover/policy " +
		"failover/reason failover/topology",
		tests: "test/scene"},
	{pkg: "failover/assess", pure: true, imports: model,
		tests: "failover/decision test/scene"},
	{pkg: "failover/promotion", pure: true, imports: model + "failover/assess",
		tests: "failover/decision failover/diagnosis failover/plan failover/repair failover/routing test/scene"},
	{pkg: "failover/routing", pure: true, imports: model + "failover/assess",
		tests: "failover/decision test/scene"},
	{pkg: "failover/guard", pure: true, imports: model + "failover/assess",
		tests: "failover/decision failover/plan failover/repair test/scene"},
	{pkg: "failover/repair", pure: true, imports: model + "failover/assess failover/guard failover/promotion",
		tests: "failover/decision failover/diagnosis failover/plan failover/routing test/scene"},
	{pkg: "failover/moves", pure: true, imports: model + "failover/assess failover/guard failover/repair",
		tests: "test/scene"},
	{pkg: "failover/standby", pure: true, imports: model + "failover/assess failover/decision failover/diagnosis " +
		"failover/guard", tests: "failover/kind failover/operation internal/ledger"},
	{pkg: "failover/plan", pure: true, imports: model + "failover/assess failover/guard failover/promotion",
		tests: "failover/decision failover/diagnosis failover/repair test/scene"},
	{
		pkg:     "failover/diagnosis",
		pure:    true,
		imports: model + "failover/assess failover/guard failover/plan failover/promotion failover/repair failover/routing",
		tests:   "failover/decision test/scene",
	},
	{
		pkg:     "failover/decision",
		pure:    true,
		imports: model + "failover/diagnosis failover/assess failover/plan failover/promotion failover/repair failover/moves",
		tests:   "failover/routing test/scene",
	},
	{pkg: "failover/group", pure: true, imports: model + "failover/assess failover/decision failover/diagnosis " +
		"failover/guard failover/plan failover/promotion failover/repair failover/routing", tests: "internal/ledger"},
	{pkg: "failover/kind", pure: true,
		imports: model + "failover/assess failover/decision failover/diagnosis failover/group failover/routing " +
			"failover/standby",
		tests: "test/scene"},
	{pkg: "failover/operation", pure: true,
		imports: model + "failover/assess failover/decision failover/kind failover/moves failover/repair failover/routing " +
			"failover/guard failover/standby",
		tests: "test/scene"},

	// Other pure packages.
	{pkg: "api/event", pure: true, imports: model},
	{pkg: "api/diagnostics", pure: true, imports: "failover/reason failover failover/topology"},
	{pkg: "internal/ledger", pure: true, imports: model + "api/event"},
	{pkg: "internal/membership", pure: true, imports: "failover/phrase failover/reason"},
	{pkg: "internal/doctor", pure: true, imports: model + "api/diagnostics failover/assess"},
	{pkg: "internal/mysql/sqltext", pure: true, imports: "failover/topology"},
	{
		pkg:     "internal/mysql/dialect",
		pure:    true,
		imports: "failover/gtid failover/topology internal/mysql/sqltext",
		tests: "failover/policy internal/doctor internal/login internal/mysql/client test/fakeserver " +
			"test/lab",
	},

	// Adapters and helpers. No adapter imports another.
	{pkg: "api", imports: model + "api/diagnostics api/event"},
	{pkg: "internal/access", imports: "internal/async internal/host"},
	{pkg: "internal/async"},
	{pkg: "internal/atomicfile"},
	{
		pkg: "internal/consensus",
		imports: "internal/async internal/ledger internal/metric github.com/hashicorp/go-hclog " +
			"github.com/hashicorp/raft github.com/hashicorp/raft-boltdb go.etcd.io/bbolt " +
			"go.etcd.io/bbolt/errors",
		tests: "failover/topology github.com/hashicorp/go-msgpack",
	},
	{pkg: "internal/dial"},
	{pkg: "internal/hooks", imports: "internal/host"},
	{pkg: "internal/host", imports: "golang.org/x/sys"},
	{pkg: "internal/importer", imports: model + "failover/diagnosis internal/setup sidecar/config",
		tests: "gopkg.in/yaml.v3"},
	{pkg: "internal/kv", imports: "failover/topology"},
	{pkg: "internal/kv/zookeeper", imports: "failover/topology internal/async internal/doctor internal/kv " +
		"github.com/go-zookeeper/zk", tests: "test/fakeserver"},
	{pkg: "internal/orchestrator", imports: model + "api failover/assess failover/moves internal/async"},
	{pkg: "internal/tables", imports: model + "api api/event modernc.org/sqlite"},
	{
		pkg:     "internal/kv/consul",
		imports: "failover/topology internal/kv internal/async internal/consulhttp internal/doctor github.com/hashicorp/consul",
		tests:   "test/fakeserver test/lab",
	},
	{pkg: "internal/login", tests: "github.com/go-sql-driver/mysql"},
	{pkg: "internal/metric", imports: "github.com/prometheus/client_model", tests: "github.com/prometheus/common"},
	{
		pkg: "internal/mysql",
		imports: model + "api/diagnostics internal/async internal/doctor internal/login internal/mysql/binlog " +
			"internal/mysql/client internal/mysql/dialect internal/mysql/sqltext",
		tests: "test/endpoints test/fakeserver test/lab github.com/go-sql-driver/mysql",
	},
	{
		pkg: "internal/mysql/binlog",
		imports: "failover/reason failover/gtid internal/login internal/mysql/sqltext github.com/go-mysql-org/go-mysql " +
			"github.com/klauspost/compress",
		tests: "test/fakeserver",
	},
	{
		pkg: "internal/mysql/client",
		imports: "failover/topology internal/dial internal/login internal/mysql/sqltext " +
			"github.com/go-mysql-org/go-mysql github.com/go-sql-driver/mysql",
		tests: "test/fakeserver test/lab",
	},
	{pkg: "internal/peer", imports: "api api/diagnostics failover/topology internal/doctor internal/ledger"},
	{pkg: "internal/process"},
	{pkg: "internal/consulhttp"},
	{pkg: "test/model"},
	{pkg: "internal/report", imports: model + "api/event"},
	{
		pkg: "internal/server",
		imports: model + "api api/diagnostics api/event failover/promotion internal/access internal/async " +
			"internal/doctor internal/ledger internal/orchestrator internal/peer internal/report",
	},
	{
		pkg: "proxysql",
		imports: "failover/reason api/diagnostics failover/phrase failover/topology internal/async internal/doctor internal/login " +
			"internal/mysql/client github.com/go-sql-driver/mysql",
		tests: "failover/policy test/fakeserver test/lab modernc.org/sqlite",
	},
	{
		pkg:     "templates",
		imports: "failover/phrase internal/async internal/consulhttp internal/hooks internal/host github.com/hashicorp/consul-template",
		tests:   "test/fakeserver test/lab",
	},
	{
		pkg: "web",
		tests: "api api/diagnostics failover failover/advice failover/diagnosis failover/gtid failover/phrase " +
			"failover/policy failover/topology test/fleet test/lab github.com/chromedp/cdproto " +
			"github.com/chromedp/chromedp",
	},

	// The sidecar and the CLI.
	{
		pkg: "sidecar",
		imports: model + "api api/diagnostics api/event failover/diagnosis failover/assess failover/kind " +
			"failover/promotion " +
			"internal/access internal/async internal/atomicfile internal/consensus internal/dial " +
			"internal/doctor internal/hooks internal/host internal/kv/consul internal/ledger " +
			"internal/kv/zookeeper internal/metric internal/mysql internal/peer internal/server proxysql sidecar/config " +
			"sidecar/events sidecar/heartbeat sidecar/leader sidecar/lease sidecar/monitor " +
			"sidecar/proxy sidecar/publish templates web github.com/prometheus/client_golang " +
			"github.com/prometheus/client_model",
		tests: "failover/decision internal/process test/fake test/lab github.com/go-sql-driver/mysql",
	},
	{
		pkg: "sidecar/config",
		imports: "api/event failover/diagnosis failover/policy failover/topology internal/access internal/atomicfile " +
			"internal/host internal/kv/consul internal/kv/zookeeper internal/mysql proxysql sidecar/events templates " +
			"internal/login gopkg.in/yaml.v3",
	},
	{
		pkg:     "sidecar/events",
		imports: model + "api/event internal/async internal/ledger internal/metric",
		tests:   "test/fake test/fakeserver",
	},
	{
		pkg: "sidecar/heartbeat",
		imports: model + "api internal/async internal/consensus internal/ledger internal/peer sidecar/config " +
			"sidecar/lease sidecar/monitor",
		tests: "test/fake",
	},
	{
		pkg: "sidecar/leader",
		imports: model + "api api/diagnostics api/event failover/decision failover/diagnosis failover/assess " +
			"failover/moves failover/operation failover/plan failover/promotion failover/repair failover/routing " +
			"failover/kind failover/standby internal/async " +
			"internal/atomicfile internal/consensus internal/doctor internal/hooks internal/host " +
			"internal/ledger internal/membership internal/metric internal/mysql internal/peer sidecar/config " +
			"sidecar/events " +
			"sidecar/heartbeat sidecar/lease sidecar/monitor sidecar/overview sidecar/publish " +
			"github.com/prometheus/client_golang",
		tests: "proxysql test/fake github.com/prometheus/common",
	},
	{
		pkg: "sidecar/lease",
		imports: "failover/reason failover/topology internal/async internal/atomicfile internal/host internal/ledger " +
			"internal/metric internal/peer sidecar/config",
		tests: "failover/policy",
	},
	{
		pkg:     "sidecar/monitor",
		imports: "failover/policy failover/topology internal/async internal/ledger sidecar/config",
		tests:   "failover test/fake",
	},
	{pkg: "sidecar/overview", imports: model + "api failover/diagnosis internal/server"},
	{
		pkg: "sidecar/proxy",
		imports: model + "internal/async internal/atomicfile internal/hooks internal/host internal/ledger " +
			"internal/metric internal/process proxysql sidecar/config sidecar/lease",
		tests: "test/fake",
	},
	{
		pkg: "sidecar/publish",
		imports: model + "internal/async internal/doctor internal/kv internal/kv/consul internal/ledger internal/metric " +
			"sidecar/config sidecar/lease templates",
		tests: "test/fake",
	},
	{
		pkg: "internal/setup",
		imports: "failover/phrase failover/topology internal/access internal/login internal/mysql proxysql sidecar/config " +
			"gopkg.in/yaml.v3",
	},
	{
		pkg: "internal/cli",
		imports: model + "api api/diagnostics api/event failover/decision failover/diagnosis failover/assess " +
			"failover/kind failover/promotion internal/atomicfile internal/importer internal/ledger internal/setup internal/tables " +
			"internal/access internal/async internal/doctor internal/hooks internal/host sidecar sidecar/config " +
			"sidecar/proxy templates github.com/spf13/cobra github.com/spf13/pflag golang.org/x/term gopkg.in/yaml.v3",
		tests: "internal/peer internal/server",
	},
	{pkg: "cmd/remora", imports: "internal/cli"},

	// Not shipped. test/lab and test/explore test the product as a black box, by the types of its
	// JSON.
	{pkg: "examples/prometheus"},
	{pkg: "packaging/systemd"},
	{pkg: "packaging/release", tests: "k8s.io/api k8s.io/apimachinery",
		imports: "github.com/CycloneDX/cyclonedx-go github.com/google/go-containerregistry github.com/goreleaser/nfpm"},
	{pkg: "test/applications", imports: "test/fleet test/lab github.com/go-sql-driver/mysql"},
	{pkg: "test/archtest"},
	{pkg: "test/bench", imports: model + "test/applications test/fleet test/hostile test/lab test/scale " +
		"sidecar/config"},
	{pkg: "test/cmd/agents", imports: "failover/topology sidecar sidecar/config sidecar/monitor test/fake"},
	{pkg: "test/cmd/bench", imports: "test/bench test/lab"},
	{pkg: "test/cmd/suites", imports: "test/lab"},
	{pkg: "test/demo", imports: "test/fleet test/lab golang.org/x/term"},
	{pkg: "test/judge", imports: model + "api"},
	{pkg: "test/endpoints", imports: "test/standin/wire"},
	{
		pkg: "test/explore",
		imports: "api failover failover/advice failover/topology test/judge test/lab github.com/go-mysql-org/go-mysql " +
			"github.com/go-sql-driver/mysql golang.org/x/sync gopkg.in/yaml.v3",
		tests: "failover/gtid",
	},
	{pkg: "test/explore/cmd/explore", imports: "test/explore test/lab"},
	{
		pkg: "test/fake",
		imports: model + "internal/async internal/consensus internal/doctor internal/kv internal/kv/consul internal/ledger " +
			"internal/peer proxysql sidecar/config",
	},
	{pkg: "test/fakeserver", imports: "failover/topology"},
	{
		pkg:     "test/fleet",
		imports: model + "api internal/access internal/doctor test/lab golang.org/x/sys",
		tests: "api/diagnostics api/event failover/assess failover/repair github.com/go-sql-driver/mysql " +
			"github.com/go-zookeeper/zk gopkg.in/yaml.v3",
	},
	{pkg: "test/hostile", imports: "test/fleet test/lab github.com/hashicorp/raft golang.org/x/sys"},
	{
		pkg: "test/incidents",
		tests: "api api/event failover internal/access test/fleet test/lab github.com/go-sql-driver/mysql " +
			"golang.org/x/sys gopkg.in/yaml.v3",
	},
	{pkg: "test/lab", imports: "github.com/go-sql-driver/mysql golang.org/x/sync golang.org/x/sys"},
	{pkg: "test/scale", imports: model + "api failover/assess failover/decision internal/access test/endpoints test/lab"},
	{pkg: "test/scene", imports: model + "failover/assess failover/decision failover/diagnosis failover/plan " +
		"failover/routing pgregory.net/rapid"},
	{
		pkg: "test/schemas",
		imports: model + "api api/diagnostics failover/diagnosis failover/kind failover/promotion internal/cli " +
			"internal/doctor " +
			"sidecar/config github.com/invopop/jsonschema github.com/spf13/cobra",
		tests: "github.com/santhosh-tekuri/jsonschema gopkg.in/yaml.v3",
	},
	{pkg: "test/schemas/cmd/manuals", imports: "internal/cli github.com/spf13/cobra"},
	{pkg: "test/schemas/cmd/schemas", imports: "test/schemas"},
	{
		pkg:     "test/standin",
		imports: "test/standin/wire modernc.org/sqlite",
		tests:   "test/lab github.com/go-sql-driver/mysql",
	},
	{pkg: "test/standin/cmd/standin", imports: "test/standin"},
	{pkg: "test/standin/wire"},
	{pkg: "test/suite"},
	{pkg: "test/walker", imports: model + "internal/ledger sidecar sidecar/config sidecar/leader"},
	{
		pkg: "test/world",
		imports: model + "api internal/consensus internal/hooks internal/ledger internal/peer proxysql sidecar " +
			"internal/mysql sidecar/config test/judge " +
			"sidecar/leader sidecar/lease sidecar/monitor sidecar/proxy " +
			"github.com/anishathalye/porcupine github.com/hashicorp/raft",
	},
}

// model is the packages that define the data of a cluster.
const model = "failover/advice failover/catalogue failover/gtid failover/phrase failover/reason " +
	"failover/topology failover/policy failover "

// everywhere is what all packages may import besides.
const everywhere = "internal/xslices"

// everyTest is what all test files may import besides.
const everyTest = "github.com/google/go-cmp pgregory.net/rapid go.uber.org/goleak"

// pureImports is all that a pure package may import of the standard library.
const pureImports = "bytes cmp encoding encoding/json errors fmt hash/fnv io iter maps math math/bits path " +
	"reflect regexp slices sort strconv strings time unicode unicode/utf8"

// exceptions are imports of a pure package beyond pureImports, with all that it
// may use of them.
var exceptions = []struct{ pkg, path, uses, why string }{
	{"failover/topology", "net", "net.SplitHostPort net.JoinHostPort net.ParseIP", "addresses are parsed; no name is resolved and nothing dialled"},
}

// impure is what the imports above offer and a pure package must not use: the
// clock, and the process's own output.
const impure = "time.Now time.Since time.Until time.Sleep time.After time.AfterFunc time.Tick time.NewTimer " +
	"time.NewTicker fmt.Print fmt.Printf fmt.Println fmt.Scan fmt.Scanf fmt.Scanln"

// noTestMay is what no test file of the module may use: a test waits for a
// condition with a deadline, or runs in virtual time.
const noTestMay = "time.Sleep"
