package cli

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Commands in a shell also use the environment file of the systemd unit.
func TestSecretsOfTheServiceAreFound(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"config.yaml": strings.Replace(exampleYAML, "mysql: {user: remora}", "mysql: {user: remora, password: {env: REMORA_TEST_PASSWORD}}\napi: {token: {env: REMORA_TEST_TOKEN}}", 1),
		"secrets":     "# of the service\nREMORA_TEST_PASSWORD=\"pass=word\"\n\nREMORA_TEST_TOKEN=t0ken\nREMORA_TEST_SET=other\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("REMORA_TEST_SET", "this")
	for _, key := range []string{"REMORA_TEST_PASSWORD", "REMORA_TEST_TOKEN"} {
		t.Setenv(key, "") // restores the old value after the test
		_ = os.Unsetenv(key)
	}
	file := filepath.Join(dir, "config.yaml")
	cli{env: map[string]string{"REMORA_CONFIG": file}}.run(t, "config", "check", "--offline").want(t, exitOK, "OK")
	for key, want := range map[string]string{"REMORA_TEST_PASSWORD": "pass=word", "REMORA_TEST_TOKEN": "t0ken",
		"REMORA_TEST_SET": "this"} {
		if got := os.Getenv(key); got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
}

// A user who can read the secret of the fleet needs no token. A user without both gets advice.
func TestMissingSecrets(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	token := "api: {token: {env: REMORA_TEST_UNSET}}\n"
	run := func(file string, args ...string) outcome {
		return cli{env: map[string]string{"REMORA_CONFIG": file}, transport: wire{"r1:3030": leading().handler()}}.run(t,
			args...)
	}
	run(write("member.yaml", exampleYAML+token), "status").want(t, exitOK, "clients can write")
	plain := strings.Replace(exampleYAML, "secret: {env: REMORA_SECRET}\n", "", 1)
	run(write("plain.yaml", plain+token), "status").want(t, exitError, "REMORA_TEST_UNSET is not set",
		filepath.Join(dir, "secrets"))
	run(write("service.yaml", plain+"api: {token: {file: /run/credentials/remora.service/token}}\n"), "status").
		want(t, exitError, "start remora.service and use sudo")
	denied := &fs.PathError{Op: "open", Path: "/etc/remora/secret", Err: fs.ErrPermission}
	if got := secretError(denied).Error(); got != "you cannot read /etc/remora/secret" {
		t.Error(got)
	}
	f := fleet{nodes: []string{"r1"}, advice: "use sudo", transport: wire{}, timeout: defaultTimeout}
	if _, err := statusOf(context.Background(), &f); err == nil || !strings.Contains(err.Error(), "use sudo") {
		t.Errorf("no advice: %v", err)
	}
}
