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
	// The core, pure.
	{pkg: "failover/gtid", pure: true, tests: "test/lab"},
	{pkg: "failover/topology", pure: true, imports: "failover/gtid"},
	{pkg: "failover/policy", pure: true, imports: "failover/topology"},
	{pkg: "failover", pure: true, imports: "failover/topology failover/policy failover/gtid"},
	{pkg: "internal/ledger", pure: true, imports: "failover/topology failover/policy failover", tests: "failover/gtid"},
	{pkg: "internal/doctor", pure: true, imports: "failover/topology failover/policy failover"},

	// The adapters: each knows the core and the outside world, none knows another.
	{
		pkg: "internal/consensus", imports: "internal/ledger internal/async internal/metric github.com/hashicorp/ go.etcd.io/bbolt",
		tests: "failover/topology failover failover/policy test/lab",
	},
	{pkg: "internal/login", tests: "test/standin github.com/go-sql-driver/mysql"},
	{pkg: "internal/mysql/sqltext", pure: true, imports: "failover/topology"},
	{
		pkg: "internal/mysql/dialect", pure: true, imports: "failover/topology failover/gtid internal/mysql/sqltext",
		tests: "internal/doctor failover/policy test/lab test/fakeserver internal/login internal/mysql/client",
	},
	{
		pkg:     "internal/mysql/client",
		imports: "failover/topology internal/dial internal/login internal/mysql/sqltext github.com/go-sql-driver/mysql github.com/go-mysql-org/go-mysql/mysql golang.org/x/sys/unix",
		tests:   "test/lab test/fakeserver",
	},
	{
		pkg:     "internal/mysql/binlog",
		imports: "failover/gtid internal/login internal/mysql/sqltext github.com/go-mysql-org/go-mysql/ github.com/klauspost/compress/zstd",
		tests:   "test/fakeserver",
	},
	{
		pkg:     "internal/mysql",
		imports: "failover/topology failover internal/doctor failover/gtid internal/login internal/mysql/sqltext internal/mysql/dialect internal/mysql/client internal/mysql/binlog",
		tests:   "failover/policy test/lab test/endpoints test/fakeserver test/standin github.com/go-sql-driver/mysql",
	},
	{pkg: "proxysql", imports: "failover/topology internal/doctor internal/login github.com/go-sql-driver/mysql", tests: "failover failover/policy test/lab test/standin modernc.org/sqlite"},
	{pkg: "internal/kv/consul", imports: "failover/topology internal/doctor github.com/hashicorp/consul/api", tests: "test/lab"},
	{pkg: "templates", imports: "github.com/hashicorp/consul-template/", tests: "test/lab"},
	{pkg: "internal/hooks"},
	{pkg: "internal/access"},
	{pkg: "web", tests: "api internal/doctor failover failover/policy failover/topology test/lab test/fleet github.com/chromedp/"},
	{pkg: "internal/report", imports: "failover internal/ledger failover/policy", tests: "failover/topology"},
	{pkg: "api", imports: "internal/report internal/access failover/topology failover failover/policy internal/doctor internal/async failover/gtid internal/ledger"},

	// The composition.
	{pkg: "internal/async"},
	{pkg: "internal/dial"},
	{pkg: "internal/atomicfile"},
	{pkg: "internal/metric", imports: "github.com/prometheus/client_model/go", tests: "github.com/prometheus/common/expfmt"},
	{pkg: "internal/process"},
	{pkg: "sidecar/config", imports: "sidecar/events internal/ledger internal/access failover/policy failover failover/topology internal/mysql proxysql internal/kv/consul templates gopkg.in/yaml.v3"},
	{pkg: "sidecar/lease", imports: "sidecar/config api internal/ledger failover/topology internal/async internal/metric internal/atomicfile golang.org/x/sys/unix"},
	{pkg: "sidecar/monitor", imports: "sidecar/config internal/ledger failover/policy failover/topology internal/async", tests: "test/fake failover"},
	{
		pkg:     "sidecar/proxy",
		imports: "sidecar/config sidecar/lease failover internal/ledger failover/topology proxysql internal/hooks internal/async internal/metric internal/atomicfile internal/process",
		tests:   "test/fake",
	},
	{
		pkg:     "sidecar/publish",
		imports: "sidecar/config sidecar/lease failover internal/ledger failover/topology internal/doctor internal/kv/consul templates internal/async internal/metric",
		tests:   "test/fake failover/policy",
	},
	{pkg: "sidecar/heartbeat", imports: "sidecar/config sidecar/lease sidecar/monitor api internal/consensus failover internal/ledger failover/policy failover/topology internal/async", tests: "test/fake failover/gtid"},
	{pkg: "sidecar/overview", imports: "api failover failover/topology", tests: "failover/policy"},
	{pkg: "test/fake", imports: "sidecar/config api internal/consensus failover internal/ledger failover/topology internal/doctor proxysql internal/kv/consul internal/async failover/gtid"},
	{pkg: "sidecar/events", imports: "failover internal/ledger failover/topology internal/async internal/metric", tests: "test/fake"},
	{
		pkg: "sidecar/leader",
		imports: "sidecar/config sidecar/events sidecar/heartbeat sidecar/lease sidecar/monitor sidecar/overview sidecar/publish api internal/consensus internal/ledger internal/doctor failover failover/policy failover/topology " +
			"failover/gtid internal/async internal/dial internal/atomicfile internal/metric internal/mysql internal/hooks golang.org/x/sys/unix " +
			"github.com/prometheus/client_golang/prometheus",
		tests: "test/fake proxysql github.com/prometheus/",
	},
	{
		pkg: "sidecar",
		imports: "web sidecar/config sidecar/events sidecar/heartbeat sidecar/leader sidecar/lease sidecar/monitor sidecar/proxy sidecar/publish internal/access api internal/consensus internal/ledger internal/doctor failover failover/policy failover/topology " +
			"failover/gtid internal/async internal/dial internal/atomicfile internal/metric internal/mysql proxysql internal/kv/consul templates internal/hooks golang.org/x/sys/unix " +
			"github.com/prometheus/client_golang/ github.com/prometheus/client_model/go",
		tests: "test/fake test/lab test/fleet internal/process test/standin github.com/go-sql-driver/mysql",
	},
	{
		pkg:     "internal/cli",
		imports: "sidecar sidecar/config sidecar/proxy internal/access api templates internal/ledger internal/doctor failover failover/policy failover/topology failover/gtid github.com/spf13/ golang.org/x/term golang.org/x/sys gopkg.in/yaml.v3",
		tests:   "test/lab test/fleet",
	},

	{pkg: "cmd/remora", imports: "internal/cli"},

	// The simulation.
	{
		pkg:     "test/world",
		imports: "sidecar sidecar/config sidecar/leader sidecar/lease sidecar/monitor sidecar/proxy api internal/consensus internal/ledger failover failover/policy failover/topology failover/gtid proxysql github.com/hashicorp/raft github.com/anishathalye/porcupine",
	},

	// The lab: it starts real programs and knows no other package of Remora.
	{pkg: "test/lab", imports: "github.com/go-sql-driver/mysql golang.org/x/"},
	{
		pkg:     "test/fleet",
		imports: "internal/doctor test/lab internal/access api internal/doctor failover failover/policy failover/topology golang.org/x/ github.com/go-sql-driver/mysql",
		tests:   "failover/gtid internal/ledger",
	},
	{pkg: "test/fakeserver", imports: "failover/topology"},
	{pkg: "test/endpoints", imports: "test/standin/wire"},
	{pkg: "test/scale", imports: "test/lab test/endpoints internal/access api failover failover/policy failover/topology"},
	{pkg: "test/scale/cmd/scale", imports: "test/lab test/scale"},
	{pkg: "test/incidents", tests: "test/lab test/fleet internal/access api internal/ledger failover failover/policy failover/topology github.com/go-sql-driver/mysql"},
	{pkg: "test/walker", imports: "sidecar sidecar/config sidecar/leader failover failover/policy internal/ledger"},
	// The exploration is a black-box test: it must not import the product.
	{pkg: "test/explore", imports: "test/lab github.com/go-mysql-org/go-mysql/ github.com/go-sql-driver/mysql golang.org/x/ gopkg.in/yaml.v3"},
	{pkg: "test/cmd/gotest", imports: "test/lab"},
	{pkg: "test/applications", imports: "test/lab test/fleet github.com/go-sql-driver/mysql"},
	{pkg: "test/applications/cmd/applications", imports: "test/lab test/applications test/fleet"},
	{pkg: "test/hostile", imports: "test/lab test/fleet github.com/hashicorp/raft golang.org/x/sys/unix"},
	{pkg: "test/hostile/cmd/hostile", imports: "test/lab test/fleet test/hostile"},
	{pkg: "test/bench", imports: "test/lab test/fleet failover failover/policy"},
	{pkg: "test/bench/cmd/bench", imports: "test/lab test/bench"},
	{pkg: "test/explore/cmd/explore", imports: "test/lab test/explore"},
	{
		pkg: "test/standin", imports: "test/standin/wire modernc.org/sqlite golang.org/x/ github.com/dolthub/vitess/",
		tests: "test/lab github.com/go-sql-driver/mysql",
	},
	{pkg: "test/standin/wire", imports: "github.com/dolthub/vitess/", tests: "github.com/go-sql-driver/mysql"},
	{pkg: "test/standin/cmd/standin", imports: "test/standin"},
	{pkg: "packaging/systemd"},
	{pkg: "examples/prometheus"},
	{pkg: "test/demo", imports: "test/lab test/fleet golang.org/x/"},

	{pkg: "test/archtest"},
}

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
