package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/sidecar/config"
)

func directoryWith(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestEachCommandRefusesAnEndlessFile(t *testing.T) {
	for command, limit := range map[string]string{
		"config check /dev/zero":                                    "16 MiB",
		"config apply /dev/zero --node r1":                          "16 MiB",
		"config import /dev/zero --offline":                         "1 MiB",
		"cluster analyze /dev/zero":                                 "32 MiB",
		"status --config /dev/zero":                                 "16 MiB",
		"status --node r1 --token-file /dev/zero":                   "1 MiB",
		"kv render --template /dev/zero --destination /x --dry-run": "4 MiB",
	} {
		cli{transport: wire{}}.run(t, strings.Fields(command)...).want(t, exitError, "/dev/zero is too large: the limit is "+limit)
	}
}

func TestConfigCheckRefusesSecretsThatTheServiceWouldNotGet(t *testing.T) {
	dir := directoryWith(t, map[string]string{"config.yaml": exampleYAML, "secrets": "\nexport REMORA_TEST_OTHER=1\n"})
	t.Setenv("export REMORA_TEST_OTHER", "") // the command sets no variable that is set
	cli{}.run(t, "config", "check", "--offline", filepath.Join(dir, "config.yaml")).
		want(t, exitError, "secrets:2: systemd ignores a line that begins with `export`")
}

func TestAnotherNodeGetsTheFilesWithTheirMeaning(t *testing.T) {
	const text = "\ufeff---\n---\n# Z\xfcrich\nnode: a\nnodes: [{name: a, raft: 'a:1', api: 'a:2'}]\n" +
		"proxysql: {user: &user remora}\nmysql: {<<: {user: *user}}\n"
	files, err := setup.Read(directoryWith(t, map[string]string{setup.ConfigFile: text}))
	if err != nil {
		t.Fatal(err)
	}
	files, err = files.ForNode(config.Node{Name: "b", Raft: "b:1", API: "b:2", Witness: true}, setup.Place{Dir: "/b"})
	if err != nil {
		t.Fatal(err)
	}
	if cfg, err := files.Config(); err != nil || cfg.Node != "b" || cfg.MySQL.User != "remora" {
		t.Errorf("%v\n%s", err, files.Contents[setup.ConfigFile])
	}
	binary := directoryWith(t, map[string]string{setup.ConfigFile: text, "secret": "\xfc\x00"})
	cli{}.run(t, "init", "export", "--dir", binary).want(t, exitError, "secret is not UTF-8 text")
}
