package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/httpapi/access"
)

const (
	topKeys = "accept_old, agent, api, clusters, commands, consul, data_dir, discovery, join, lease, log, metrics, " +
		"mode, mysql, node, nodes, policy, proxysql, raft, role, secret, sharding, sites, templates, tls, webhooks, zookeeper"
	noSecret = ". Run `remora secret new /etc/remora/secret`, copy that file to every node, and add " +
		"`secret: {file: /etc/remora/secret}` to each configuration file"
	clusterKeys = "account, hostgroups, mode, policy, seeds, upstream"
)

// invalid contains invalid configurations, based on the minimal one. `old` is replaced by `new`. If
// `old` is empty, `new` is appended as line 12. `want` is the complete error.
var invalid = map[string]struct{ old, new, want string }{
	"unknown key":                {"", "datadir: /x", "r.yaml:13: unknown key datadir; valid keys here: " + topKeys},
	"unknown key of a cluster":   {"seeds:", "seed:", "r.yaml:11: unknown key clusters.main.seed; valid keys here: " + clusterKeys},
	"unknown key in a list":      {"witness:", "witnes:", "r.yaml:6: unknown key nodes[2].witnes; valid keys here: api, name, raft, witness"},
	"key given twice":            {"", "node: b", "r.yaml:13: node is set twice; the first occurrence is on line 1"},
	"key given twice, deep":      {"writer: 10,", "writer: 10, writer: 11,", "r.yaml:12: clusters.main.hostgroups.writer is set twice; the first occurrence is on line 12"},
	"cluster given twice":        {"", "  main: {}", "r.yaml:13: clusters.main is set twice; the first occurrence is on line 10"},
	"merge key":                  {"", "lease: {<<: {life: 1s}}", "r.yaml:13: unknown key lease.life; valid keys here: fence_time, file, report_interval, ttl"},
	"text for a number":          {"writer: 10", "writer: ten", `r.yaml:12: clusters.main.hostgroups.writer: "ten" is not a whole number`},
	"fraction for a number":      {"writer: 10", "writer: 1.5", `r.yaml:12: clusters.main.hostgroups.writer: "1.5" is not a whole number`},
	"text for a fraction":        {"", "policy: {detection: {missed_heartbeats: some}}", `r.yaml:13: policy.detection.missed_heartbeats: "some" is not a number`},
	"not a number":               {"", "policy: {detection: {missed_heartbeats: .nan}}", `r.yaml:13: policy.detection.missed_heartbeats: ".nan" is not a number`},
	"text for a switch":          {"witness: true", "witness: maybe", `r.yaml:6: nodes[2].witness: "maybe" is not true or false`},
	"list for a text":            {"", "mode: [a]", "r.yaml:13: mode: found a list, expected a string"},
	"keys for a list":            {`["db1:3306"]`, "{a: b}", "r.yaml:11: clusters.main.seeds: found a map, expected a list"},
	"text for a list":            {`["db1:3306"]`, "db1:3306", "r.yaml:11: clusters.main.seeds: found a single value, expected a list"},
	"text for keys":              {"", "raft: fast", "r.yaml:13: raft: found a single value, expected a map with the keys election_timeout, listen"},
	"keys for a duration":        {"", "lease: {ttl: {a: b}}", "r.yaml:13: lease.ttl: found a map, expected a duration such as 250ms, 10s or 5m"},
	"list for an address":        {`["db1:3306"]`, "[[db1]]", "r.yaml:11: clusters.main.seeds[0]: found a list, expected host:port"},
	"list of clusters":           {"  main:\n    seeds: [\"db1:3306\"]\n    hostgroups: {writer: 10, reader: 20}", "  - main", "r.yaml:10: clusters: found a list, expected a map"},
	"bad duration":               {"", "lease: {ttl: soon}", `r.yaml:13: lease.ttl: "soon" is not a duration such as 250ms, 10s or 5m`},
	"duration without unit":      {"", "lease: {ttl: 2}", `r.yaml:13: lease.ttl: "2" is not a duration such as 250ms, 10s or 5m`},
	"negative duration":          {"", "lease: {ttl: -2s}", `r.yaml:13: lease.ttl: "-2s" is negative; the minimum is 0s`},
	"bad duration in a cluster":  {"", "    policy:\n      lag:\n        max: 1 h", `r.yaml:15: clusters.main.policy.lag.max: "1 h" is not a duration such as 250ms, 10s or 5m`},
	"bad seed":                   {"db1:3306", "db1:port", `r.yaml:11: clusters.main.seeds[0]: address "db1:port": port "port" is not a number from 1 to 65535`},
	"not YAML":                   {"", "lease: {ttl: 2s", "r.yaml:13: not YAML: did not find expected ',' or '}'"},
	"a tab":                      {"", "lease:\n\tttl: 2s", "r.yaml:14: not YAML: found character that cannot start any token"},
	"unknown anchor":             {"", "data_dir: *x", "r.yaml: invalid YAML: a value starts with * but is not an alias; put it in quotes"},
	"second YAML document":       {"", "---\nnode: b", "r.yaml:13: a second YAML document starts here (after ---); only one is allowed"},
	"broken second document":     {"", "---\n{", "r.yaml:15: not YAML: did not find expected node content"},
	"first line broken":          {"node: a", "node: {", "r.yaml:3: not YAML: did not find expected ',' or '}'"},
	"no name":                    {"name: b", `name: "b c"`, `r.yaml:5: nodes[1].name: invalid name "b c"; use at most 63 letters, digits, - and _`},
	"duplicated node":            {"name: b", "name: a", `r.yaml:5: nodes[1].name: the name "a" is already used by nodes[0]`},
	"duplicated address":         {"127.0.0.2:3031", "127.0.0.1:3031", `r.yaml:5: nodes[1].raft: "127.0.0.1:3031" is already nodes[0].raft`},
	"raft and API at one port":   {"127.0.0.2:3031", "127.0.0.2:3030", `r.yaml:5: nodes[1].api: "127.0.0.2:3030" is already nodes[1].raft`},
	"node not listed":            {"node: a", "node: d", `r.yaml:1: node: "d" is not one of the configured nodes (a, b, c)`},
	"no node":                    {"node: a\n", "", `r.yaml:1: node: the host name does not match any of the configured nodes (a, b, c); set ` + "`node`" + ` to one of them`},
	"node without API":           {`, api: "127.0.0.2:3030"`, "", `r.yaml:5: nodes[1].api: invalid address "": expected host:port with a port from 1 to 65535`},
	"node at a bad port":         {"127.0.0.2:3030", "127.0.0.2:http", `r.yaml:5: nodes[1].api: invalid address "127.0.0.2:http": expected host:port with a port from 1 to 65535`},
	"node at no host":            {"127.0.0.2:3031", ":3031", `r.yaml:5: nodes[1].raft: ":3031" does not name a specific host; use the address that the other nodes connect to`},
	"node at every host":         {"127.0.0.2:3031", "0.0.0.0:3031", `r.yaml:5: nodes[1].raft: "0.0.0.0:3031" does not name a specific host; use the address that the other nodes connect to`},
	"beyond loopback, no secret": {"", "api: {listen: \"10.0.0.1:3030\"}", "r.yaml:1: secret: a secret is required, because other hosts can reach api.listen (10.0.0.1:3030)" + noSecret},
	"all interfaces, no secret":  {"", "api: {listen: \":3030\"}", "r.yaml:1: secret: a secret is required, because other hosts can reach api.listen (:3030)" + noSecret},
	"a name, no secret":          {"", "api: {listen: \"localhost.example.org:3030\"}", "r.yaml:1: secret: a secret is required, because other hosts can reach api.listen (localhost.example.org:3030)" + noSecret},
	"token that cannot be read":  {"", "api: {token: {env: TEST_MISSING}}", "r.yaml:13: api.token: environment variable TEST_MISSING is not set"},
	"bad listener":               {"", "api: {listen: here}\nraft: {listen: here}", "r.yaml:13: api.listen: invalid address \"here\": expected host:port with a port from 1 to 65535\nr.yaml:14: raft.listen: invalid address \"here\": expected host:port with a port from 1 to 65535"},
	"secret's file missing":      {"", "mysql:\n  password: {file: /does/not/exist}", "r.yaml:14: mysql.password: open /does/not/exist: no such file or directory"},
	"secret's file empty":        {"", "mysql:\n  password: {file: /dev/null}", "r.yaml:14: mysql.password: file /dev/null is empty"},
	"secret's variable missing":  {"", "mysql:\n  replication_password: {env: TEST_MISSING}", "r.yaml:14: mysql.replication_password: environment variable TEST_MISSING is not set"},
	"secret's variable empty":    {"", "api: {token: {env: TEST_EMPTY}}", "r.yaml:13: api.token: environment variable TEST_EMPTY is empty"},
	"secret in two places":       {"admin:", "password: {env: TEST_EMPTY, file: /dev/null}\n  admin:", "r.yaml:8: proxysql.password: both `file` and `env` are set; use only one of them"},
	"secret in the file":         {"", "mysql:\n  password: hunter2", "r.yaml:14: mysql.password: do not put secrets in this file; expected {file: PATH} or {env: NAME}"},
	"no MySQL user":              {"", "mysql: {user: \"\"}", "r.yaml:13: mysql.user: a value is required; specify the database user that Remora connects as"},
	"bad TLS mode":               {"", "mysql:\n  tls:\n    mode: on", `r.yaml:15: mysql.tls.mode: invalid value "on"; use one of: off, preferred, required, verify`},
	"bad TLS file":               {"", "mysql:\n  tls: {mode: verify, ca: /does/not/exist}", "r.yaml:14: mysql.tls: cannot read the CA file: open /does/not/exist: no such file or directory"},
	"bad replication TLS":        {"", "mysql: {replication_tls: maybe}", `r.yaml:13: mysql.replication_tls: invalid value "maybe"; use one of: off, on, verify`},
	"verify without authorities": {"", "mysql: {replication_tls: verify}", `r.yaml:13: mysql.replication_tls_files: replication_tls is set to verify, but ca is not set`},
	"TLS files without TLS":      {"", "mysql:\n  replication_tls_files: {ca: /ca.pem}", `r.yaml:14: mysql.replication_tls_files: TLS files can be used only if replication_tls is on or verify, but it is set to off`},
	"no proxy":                   {"proxysql:\n  admin: 127.0.0.1:6032\n", "", `r.yaml:1: proxysql.admin: invalid address "": expected host:port with a port from 1 to 65535; set the address of this node's ProxySQL admin interface, or make the node a witness`},
	"no time for the proxy":      {"admin:", "timeout: 0s\n  admin:", "r.yaml:8: proxysql.timeout: must be greater than 0s, but is 0s"},
	"a method without its keys":  {"admin:", "fencing: [{method: stop}, {method: hook, timeout: 10ms}, {method: filter, timeout: 10ms}]\n  admin:", "r.yaml:8: proxysql.fencing[0]: the stop method requires either pid_file or command, but not both\nr.yaml:8: proxysql.fencing[1]: the hook method requires a command, written as a list of arguments\nr.yaml:8: proxysql.fencing[2]: the filter method requires `user`: the OS user that ProxySQL runs as"},
	"a method with other keys":   {"admin:", "fencing: [{method: hook, command: [x], user: y, pid_file: /z}]\n  admin:", "r.yaml:8: proxysql.fencing[0].pid_file: this key applies only to the method `stop`, not to `hook`\nr.yaml:8: proxysql.fencing[0].user: this key applies only to the method `filter`, not to `hook`"},
	"no such method":             {"admin:", "fencing: [{method: unknown}]\n  admin:", `r.yaml:8: proxysql.fencing[0].method: invalid value "unknown"; use one of: stop, filter, hook`},
	"no time for the methods":    {"admin:", "fencing: [{method: stop, pid_file: p, timeout: 251ms}]\n  admin:", "r.yaml:8: proxysql.fencing[0].pid_file: \"p\" is not an absolute path\nr.yaml:8: proxysql.fencing: the fencing methods can take 251ms in total, but the limit is 250ms (half of lease.fence_time); raise lease.fence_time to 502ms"},
	"bad log":                    {"", "log: {level: loud, format: xml}", "r.yaml:13: log.level: invalid value \"loud\"; use one of: debug, info, warn, error\nr.yaml:13: log.format: invalid value \"xml\"; use one of: text, json"},
	"lease file not absolute":    {"", "lease: {file: lease}", `r.yaml:13: lease.file: "lease" is not an absolute path`},
	"raft too short":             {"", "raft: {election_timeout: 4ms}", "r.yaml:13: raft.election_timeout: 4ms is too short; expected at least 5ms"},
	"no heartbeat":               {"", "lease: {report_interval: 0s}", "r.yaml:13: lease.report_interval: must be greater than 0s, but is 0s"},
	"no time to fence":           {"", "lease: {fence_time: 0s}", "r.yaml:13: lease.fence_time: must be greater than 0s, but is 0s"},
	"lease of three heartbeats":  {"", "lease: {report_interval: 501ms}", "r.yaml:13: lease.ttl: 2s is too short; the minimum is 2.004s (4 times lease.report_interval)"},
	"lease below two elections":  {"", "raft: {election_timeout: 1s}", "r.yaml:1: lease.ttl: 2s is too short, so the lease could expire during an election; use more than twice raft.election_timeout (1s)"},
	"bad cluster name":           {"main:", "ma.in:", `r.yaml:10: clusters.ma.in: invalid name "ma.in"; use at most 63 letters, digits, - and _`},
	"cluster without anything":   {"", "  other:", "r.yaml:13: clusters.other.seeds: set at least one server (host:port); Remora discovers the others through it"},
	"only one hostgroup":         {", reader: 20", "", "r.yaml:12: clusters.main.hostgroups.reader: invalid hostgroup 0; the minimum is 1"},
	"one hostgroup for both":     {"reader: 20", "reader: 10", "r.yaml:12: clusters.main.hostgroups.reader: hostgroup 10 is already used as the writer hostgroup of main; each hostgroup can be used only once"},
	"negative hostgroup":         {"writer: 10", "writer: -1", "r.yaml:12: clusters.main.hostgroups.writer: invalid hostgroup -1; the minimum is 0"},
	"no writer hostgroup":        {"writer: 10, ", "", "r.yaml:12: clusters.main.hostgroups.writer: a value is required"},
	"bad discovery patterns":     {"", "discovery: {allow: [\"10.0.4.0/33\", \"[\"]}", "r.yaml:13: discovery.allow[0]: \"10.0.4.0/33\" is not a valid network; expected a form such as 10.0.4.0/24 or 2001:db8::/64\nr.yaml:13: discovery.allow[1]: \"[\" is neither a host pattern such as db-*.example.org nor a network such as 10.0.4.0/24"},
	"public keys in no file":     {"", "mysql: {public_keys: /nonexistent.pem}", "r.yaml:13: mysql.public_keys: open /nonexistent.pem: no such file or directory"},
	"a wrong webhook":            {"", "webhooks:\n  - {name: w, url: \"ftp://SECRET\", kinds: [disaster]}", "r.yaml:14: webhooks[0].kinds: unknown event kind \"disaster\"; see docs/optional/hooks.md#events\nr.yaml:14: webhooks[0].url: expected a URL such as https://alerts.example.com/remora"},
	"overlapping hostgroups":     {"", "  other:\n    seeds: [db2]\n    hostgroups:\n      writer: 20\n      reader: 30", "r.yaml:16: clusters.other.hostgroups.writer: hostgroup 20 is already used as the reader hostgroup of main; each hostgroup can be used only once"},
	"a server of two clusters":   {"", "  other:\n    seeds: [db1]\n    hostgroups: {writer: 30, reader: 40}", "r.yaml:14: clusters.other.seeds: db1:3306 is already a seed of cluster main; a server can belong to only one cluster"},
	"bad failover":               {"", "    policy: {failover: auto}", `r.yaml:13: clusters.main.policy.failover: invalid value "auto"; expected automatic, manual`},
	"bad common policy":          {"", "policy:\n  durability: sync\n  wait_count: 0", "r.yaml:14: policy.durability: invalid value \"sync\"; expected async, semi_sync\nr.yaml:15: policy.wait_count: invalid value 0; expected at least 1"},
	"two bad policies":           {"", "    policy:\n      errant: a\npolicy:\n  errant: b", "r.yaml:14: clusters.main.policy.errant: invalid value \"a\"; expected refuse, tolerate, inject\nr.yaml:16: policy.errant: invalid value \"b\"; expected refuse, tolerate, inject"},
	"bad rule of a server":       {"", "    policy:\n      servers:\n        - {match: \"db2*\"}\n        - {match: \"db1*\", promotion: always}\npolicy:\n  servers: [{match: \"db*\"}]", `r.yaml:16: clusters.main.policy.servers[1].promotion: invalid value "always"; expected must, prefer, neutral, prefer_not, must_not`},
	"bad common rule":            {"", "policy:\n  servers:\n    - {match: \"db*\"}\n    - {match: \"\"}", `r.yaml:16: policy.servers[1].match: invalid value ""; expected a glob pattern for host or host:port, such as db-*.example.org`},
	"several errors, in order":   {"node: a", "node: d\napi: {listen: here}\nlog: {level: loud}", "r.yaml:1: node: \"d\" is not one of the configured nodes (a, b, c)\nr.yaml:2: api.listen: invalid address \"here\": expected host:port with a port from 1 to 65535\nr.yaml:3: log.level: invalid value \"loud\"; use one of: debug, info, warn, error"},
}

func TestErrorsNameTheLineAndTheAllowedValues(t *testing.T) {
	t.Setenv("TEST_EMPTY", "")
	for name, tc := range invalid {
		t.Run(name, func(t *testing.T) {
			text := minimal + tc.new + "\n"
			if tc.old != "" {
				if text = strings.Replace(minimal, tc.old, tc.new, 1); text == minimal {
					t.Fatalf("%q is not in the minimal configuration", tc.old)
				}
			}
			wantError(t, text, tc.want)
		})
	}
}

func TestAFileWithoutAConfigurationIsAnError(t *testing.T) {
	for text, want := range map[string]string{
		"":             "r.yaml: the file is empty; see the example config.yaml in the documentation",
		"# nothing\n":  "r.yaml: the file is empty; see the example config.yaml in the documentation",
		"hello\n":      "r.yaml:1: the file: found a single value, expected a map with the keys " + topKeys,
		"{":            "r.yaml:2: not YAML: did not find expected node content",
		"- a\n":        "r.yaml:1: the file: found a list, expected a map with the keys " + topKeys,
		"# x\n\n{a: 1": "r.yaml:3: not YAML: did not find expected ',' or '}'",
		"lease: {ttl: 1s}\n": `r.yaml:1: data_dir: a value is required; specify a directory for this node's data, such as /var/lib/remora
r.yaml:1: nodes: list this node with its name, Raft address and API address; for a new fleet, list all voters
r.yaml:1: proxysql.admin: invalid address "": expected host:port with a port from 1 to 65535; set the address of this node's ProxySQL admin interface, or make the node a witness`,
	} {
		wantError(t, text, want)
	}
}

func wantError(t *testing.T, text, want string) {
	t.Helper()
	_, err := Parse("r.yaml", []byte(text))
	if err == nil {
		t.Fatalf("no error, want %s; of\n%s", want, text)
	}
	if diff := cmp.Diff(want, err.Error()); diff != "" {
		t.Errorf("(-want +have)\n%s\nof\n%s", diff, text)
	}
}

func TestAMissingFileIsNamed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "none.yaml")
	_, err := Load(file)
	if want := "configuration: open " + file + ": no such file or directory"; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
	if _, err := Load(filepath.Dir(file)); err == nil || !strings.Contains(err.Error(), "is a directory") {
		t.Errorf("of a directory: %v", err)
	}
}

func TestALoopbackListenerNeedsNoSecret(t *testing.T) {
	for _, listen := range []string{"127.0.0.1:3030", "127.8.8.8:3030", "[::1]:3030", "localhost:3030"} {
		parse(t, minimal+"api: {listen: \""+listen+"\"}\n")
	}
	t.Setenv("TEST_SECRET", access.NewSecret())
	parse(t, minimal+"api: {listen: \":3030\"}\nsecret: {env: TEST_SECRET}\n")
}

func TestAnOldSecretIsAcceptedForALimitedTime(t *testing.T) {
	t.Setenv("TEST_SECRET", access.NewSecret())
	t.Setenv("TEST_OLD", access.NewSecret())
	const now = minimal + "secret: {env: TEST_SECRET}\n"
	tomorrow := time.Now().Add(24 * time.Hour).UTC().Format(time.RFC3339)
	parse(t, now+"accept_old: {plain: true, until: "+tomorrow+"}\n")
	cfg := parse(t, now+"accept_old: {secret: {env: TEST_OLD}, until: "+tomorrow+"}\n")
	if s, err := cfg.Access(); err != nil || s.Old == nil || s.Old.Secret != os.Getenv("TEST_OLD") || s.Until.IsZero() {
		t.Errorf("%v", err)
	}
	cfg = parse(t, now+"accept_old: {secret: {file: /removed}, until: 2020-01-31T18:00:00Z}\n")
	if s, err := cfg.Access(); err != nil || s.Old != nil {
		t.Errorf("after the end: %v", err)
	}
	for text, want := range map[string]string{
		now + "accept_old: {secret: {file: /removed}, until: " + tomorrow +
			"}\n": "r.yaml:14: accept_old.secret: open /removed: no such file",
		now + "accept_old: {plain: true}\n":                              "r.yaml:14: accept_old.until: set an expiry time",
		now + "accept_old: {plain: true, until: soon}\n":                 `r.yaml:14: accept_old.until: "soon" is not a time such as 2027-01-31T18:00:00Z`,
		now + "accept_old: {plain: true, until: 2999-01-01T00:00:00Z}\n": "r.yaml:14: accept_old.until: 2999-01-01T00:00:00Z is too far in the future",
		now + "accept_old: {until: " + tomorrow +
			"}\n": "r.yaml:14: accept_old: set exactly one previous authentication method",
		now + "accept_old: {plain: true, secret: {env: TEST_OLD}, until: " + tomorrow +
			"}\n": "r.yaml:14: accept_old: set exactly one previous authentication method",
		minimal + "accept_old: {plain: true, until: " + tomorrow +
			"}\n": "r.yaml:13: accept_old: this setting applies only while you change the authentication method; set the new method in the top-level",
		now + "tls: {ca: /ca.pem}\n":                        "r.yaml:14: tls: `secret` is also set",
		minimal + "tls: {ca: /dev/null, cert: /dev/null}\n": "r.yaml:13: tls.key: set ca, cert and key",
		strings.Replace(now, "TEST_SECRET", "TEST_WEAK",
			1): "r.yaml:13: secret: the secret is too weak",
	} {
		t.Setenv("TEST_WEAK", "hunter2")
		if _, err := Parse("r.yaml", []byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestAWitnessNeedsNoProxy(t *testing.T) {
	witness := strings.Replace(minimal, "node: a", "node: c", 1)
	parse(t, strings.Replace(witness, "proxysql:\n  admin: 127.0.0.1:6032\n", "", 1))
}

func TestOnlyNewlinesAreTrimmedFromASecret(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	for raw, want := range map[string]string{"a": "a", "a\n": "a", "a\r\n": "a", " a b \n": " a b "} {
		if err := os.WriteFile(file, []byte(raw), 0o600); err != nil {
			t.Fatal(err)
		}
		if v, err := (Secret{File: file}).Read(); v != want || err != nil {
			t.Errorf("%q reads as %q, %v", raw, v, err)
		}
	}
	if v, err := (Secret{}).Read(); v != "" || err != nil {
		t.Errorf("no secret reads as %q, %v", v, err)
	}
}
