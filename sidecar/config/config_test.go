package config

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/mysql/session"
)

// setExampleSecrets sets the environment variables that the example configurations use.
func setExampleSecrets(t *testing.T) {
	t.Helper()
	for _, name := range []string{"REMORA_TOKEN", "REMORA_MYSQL_PASSWORD", "REMORA_REPLICATION_PASSWORD",
		"REMORA_PROXYSQL_PASSWORD", "REMORA_CONSUL_TOKEN", "REMORA_SITE_TOKEN"} {
		t.Setenv(name, "hunter2")
	}
}

// loadExample parses an example configuration whose secrets exist.
func loadExample(t *testing.T, file string) (Config, error) {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	secret := access.NewSecret()
	certificate, err := access.AuthorityPEM(secret)
	for _, name := range []string{"secret", "mysql", "replication", "proxysql", "agent-token", "keys.pem",
		"remora-ca.pem", "site-ca.pem"} {
		content := []byte(secret)
		if strings.HasSuffix(name, ".pem") {
			content = certificate
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return Parse(file, bytes.ReplaceAll(raw, []byte("/etc/remora"), []byte(dir)))
}

func TestTheExampleConfigurationsAreValid(t *testing.T) {
	setExampleSecrets(t)
	files := []string{"../../config.yaml"}
	nodes, err := filepath.Glob("../../examples/setups/*.yaml")
	if err != nil || len(nodes) == 0 {
		t.Fatalf("no example of a fleet: %v", err)
	}
	for _, file := range append(files, nodes...) {
		cfg, err := loadExample(t, file)
		if err != nil {
			t.Error(err)
		}
		for name, c := range cfg.Clusters {
			if c.Policy.Durability != policy.SemiSync {
				t.Errorf("%s: cluster %s can lose transactions", file, name)
			}
		}
	}
	policies, err := filepath.Glob("../../examples/policies/*.yaml")
	if err != nil || len(policies) == 0 {
		t.Fatalf("no example of a policy: %v", err)
	}
	for _, file := range policies { // the examples contain only the policy
		raw, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Parse(file, []byte(minimal+string(raw))); err != nil {
			t.Error(err)
		}
	}
}

func TestConfigYAMLShowsTheDefaults(t *testing.T) {
	setExampleSecrets(t)
	have, err := loadExample(t, "../../config.yaml")
	if err != nil {
		t.Fatal(err)
	}
	want := Default()
	// These keys are required, or marked as examples.
	want.Node, want.DataDir, want.Nodes, want.API, want.Clusters = have.Node, have.DataDir, have.Nodes, have.API,
		have.Clusters
	want.Raft.Listen, want.ProxySQL.Admin, want.ProxySQL.Password = have.Raft.Listen, have.ProxySQL.Admin,
		have.ProxySQL.Password
	want.ProxySQL.Fencing = have.ProxySQL.Fencing
	want.MySQL.Password, want.MySQL.ReplicationUser, want.MySQL.ReplicationPassword = have.MySQL.Password,
		have.MySQL.ReplicationUser, have.MySQL.ReplicationPassword
	want.Stores, want.Secret, want.Lease.File = have.Stores, have.Secret, have.DataDir+"/current-lease.json"
	want.Webhooks, want.Commands, want.MySQL.Accounts = have.Webhooks, have.Commands, have.MySQL.Accounts
	want.Sites, want.Policy.OptionalTables = have.Sites, have.Policy.OptionalTables
	// The file shows empty lists as [].
	if diff := cmp.Diff(want, have, cmpopts.EquateEmpty(),
		cmpopts.IgnoreFields(Config{}, "File", "text", "latest", "trust")); diff != "" {
		t.Errorf("config.yaml shows other values than the defaults (-default +shown):\n%s", diff)
	}
}

func TestConfigYAMLHasEveryKey(t *testing.T) {
	raw, err := os.ReadFile("../../config.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// Keys whose files do not exist are commented out.
	raw = regexp.MustCompile(`(?m)^( +)# (\w+: .* # Example)`).ReplaceAll(raw, []byte("$1$2"))
	var doc yaml.Node
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		t.Fatal(err)
	}
	seen := map[reflect.Type]map[string]bool{}
	noteKeys(&doc, reflect.TypeFor[Config](), seen)
	wantKeys(t, reflect.TypeFor[Config](), seen)
}

// noteKeys records the keys of each struct type that a document contains.
func noteKeys(n *yaml.Node, t reflect.Type, seen map[reflect.Type]map[string]bool) {
	switch n.Kind {
	case yaml.DocumentNode:
		noteKeys(n.Content[0], t, seen)
	case yaml.SequenceNode:
		for _, item := range n.Content {
			noteKeys(item, t.Elem(), seen)
		}
	case yaml.MappingNode:
		for i := 0; i < len(n.Content); i += 2 {
			key, value := n.Content[i].Value, n.Content[i+1]
			if t.Kind() == reflect.Map {
				noteKeys(value, t.Elem(), seen)
				continue
			}
			if seen[t] == nil {
				seen[t] = map[string]bool{}
			}
			seen[t][key] = true
			if field, _ := yamlField(t, key); field != nil {
				noteKeys(value, field, seen)
			}
		}
	}
}

// wantKeys reports the keys of a type, and of the types below it, that noteKeys did not find.
func wantKeys(t *testing.T, typ reflect.Type, seen map[reflect.Type]map[string]bool) {
	for typ.Kind() == reflect.Slice || typ.Kind() == reflect.Map {
		typ = typ.Elem()
	}
	// A comment in the file explains the keys of secrets.
	if typ.Kind() != reflect.Struct || typ == reflect.TypeFor[Secret]() || typ == reflect.TypeFor[time.Time]() {
		return
	}
	_, keys := yamlField(typ, "")
	if len(keys) == 0 {
		t.Errorf("%s has no keys", typ)
	}
	for _, key := range keys {
		if !seen[typ][key] {
			t.Errorf("config.yaml does not show %q of %s", key, typ)
		}
		field, _ := yamlField(typ, key)
		wantKeys(t, field, seen)
	}
}

// minimal is the shortest valid configuration.
const minimal = `node: a
data_dir: /var/lib/remora
nodes:
  - {name: a, raft: "127.0.0.1:3031", api: "127.0.0.1:3030"}
  - {name: b, raft: "127.0.0.2:3031", api: "127.0.0.2:3030"}
  - {name: c, raft: "127.0.0.3:3031", api: "127.0.0.3:3030", witness: true}
proxysql:
  admin: 127.0.0.1:6032
clusters:
  main:
    seeds: ["db1:3306"]
    hostgroups: {writer: 10, reader: 20}
`

func parse(t *testing.T, text string) Config {
	t.Helper()
	cfg, err := Parse("r.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestMissingKeysHaveDefaults(t *testing.T) {
	cfg := parse(t, minimal)
	if cfg.API.Listen != "127.0.0.1:3030" || cfg.Raft.Listen != "127.0.0.1:3031" {
		t.Errorf("listens on %s and %s", cfg.API.Listen, cfg.Raft.Listen)
	}
	if diff := cmp.Diff(policy.Default(), cfg.Clusters["main"].Policy); diff != "" {
		t.Error(diff)
	}
	lease := Default().Lease
	lease.File = "/var/lib/remora/current-lease.json"
	if cfg.Lease != lease || cfg.ProxySQL.User != "admin" {
		t.Errorf("%+v", cfg)
	}
	if empty := parse(t, minimal+"lease:\nlog: {level: }\n"); empty.Lease != cfg.Lease || empty.Log != cfg.Log {
		t.Error("a key without a value does not keep its default")
	}
}

func TestAClusterPolicyOverridesTheCommonPolicy(t *testing.T) {
	cfg := parse(t, minimal+`    policy: {durability: async, lag: {wait: 5s}, servers: [{match: "db1*", weight: 3}]}
  other:
    seeds: ["db9:3306"]
    hostgroups: {writer: 30, reader: 40}
    policy: {servers: []}
policy: {anti_flap: 1m, lag: {max: 2s}, servers: [{match: "db*", region: here}]}
`)
	p := cfg.Clusters["main"].Policy
	if p.Durability != policy.Async || p.AntiFlap.String() != "1m0s" || p.Lag.Max.String() != "2s" ||
		p.Lag.Wait.String() != "5s" {
		t.Errorf("%+v", p)
	}
	common := []policy.ServerRule{{Match: "db*", Region: "here"}}
	if diff := cmp.Diff(append(common, policy.ServerRule{Match: "db1*", Weight: 3}), p.Servers); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(common, cfg.Clusters["other"].Policy.Servers); diff != "" {
		t.Errorf("an empty list removed the common rules:\n%s", diff)
	}
	if cfg.Clusters["other"].Policy.Durability != policy.SemiSync || len(cfg.Policy.Servers) != 1 {
		t.Error("the policy of one cluster changed another one, or the common policy")
	}
}

func TestDuplicateSeedsAreRemoved(t *testing.T) {
	cfg := parse(t, strings.Replace(minimal, `["db1:3306"]`, `["db2:3306", "DB1:3306", db1, ""]`, 1))
	if diff := cmp.Diff([]topology.Addr{"db1:3306", "db2:3306"}, cfg.Clusters["main"].Seeds); diff != "" {
		t.Error(diff)
	}
}

// A secret must not appear in the printed configuration or in an error.
func TestASecretIsNeverShown(t *testing.T) {
	const secret = "hunter2"
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TEST_TOKEN", secret)
	places := fmt.Sprintf("mysql: {password: {file: %q}}\napi: {token: {env: TEST_TOKEN}}\n", file)
	cfg := parse(t, minimal+places)
	for _, s := range []Secret{cfg.MySQL.Password, cfg.API.Token} {
		if v, err := s.Read(); v != secret || err != nil {
			t.Errorf("%v reads as %q, %v", s, v, err)
		}
	}
	raw, err := yaml.Marshal(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, shown := range []string{fmt.Sprintf("%v", cfg), fmt.Sprintf("%+v", cfg), fmt.Sprintf("%#v", cfg),
		fmt.Sprintf("%+v", &cfg.MySQL), string(raw)} {
		if strings.Contains(shown, secret) || !strings.Contains(shown, file) {
			t.Errorf("shows the secret, or does not show its location: %s", shown)
		}
	}
	for _, misplaced := range []string{
		secret, "[" + secret + "]", "{" + secret + "}", "{value: " + secret + "}", "{file: {" + secret + ": x}}", "{env: [" +
			secret + "]}",
		"*" + secret, "!" + secret + " x", "&x " + secret, "{<<: " + secret + "}", "{file: a, " + secret + ": b, " + secret + ": c}",
	} {
		_, err := Parse("r.yaml", []byte(minimal+"mysql: {password: "+misplaced+"}\n"))
		if err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("password: %s: %v", misplaced, err)
		}
	}
}

// The output of `config show` is a valid configuration with the same values.
func TestAPrintedConfigurationCanBeParsed(t *testing.T) {
	cfg := parse(t, minimal)
	raw, err := yaml.Marshal(cfg)
	if err != nil {
		t.Fatal(err)
	}
	again := parse(t, string(raw))
	cfg.MySQL.KeepSessionsOf, again.MySQL.KeepSessionsOf = nil, nil
	cfg.Policy.Servers, again.Policy.Servers = nil, nil
	cfg.Clusters, again.Clusters = nil, nil
	if diff := cmp.Diff(cfg, again, cmpopts.IgnoreFields(Config{}, "text", "latest", "trust")); diff != "" {
		t.Error(diff)
	}
}

func TestTheAdapterPassesAllSettings(t *testing.T) {
	c := MySQL{User: "u", ReplicationUser: "r", ReplicationTLS: "on",
		ReplicationTLSFiles: session.ReplicationTLSFiles{CA: "ca"},
		KeepSessionsOf:      []string{"m"},
		EnableEvents:        true}
	got, err := c.Adapter(policy.Detection{HeartbeatPeriod: topology.Duration(2 * time.Second)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got.User != "u" || got.ReplicationUser != "r" || got.ReplicationTLS != "on" || got.ReplicationTLSFiles.CA != "ca" ||
		!slices.Equal(got.KeepSessionsOf, c.KeepSessionsOf) || !got.EnableEvents || got.HeartbeatPeriod.D() != 2*time.Second {
		t.Errorf("%+v", got)
	}
}
