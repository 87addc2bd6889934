package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/httpapi/access"
)

func TestASecretKeepsItsBytesOrIsRefusedWithTheCause(t *testing.T) {
	file, secret := filepath.Join(t.TempDir(), "secret"), access.NewSecret()
	keys := map[string]string{
		"secret":                    "secret: FILE",
		"api.token":                 "api: {token: FILE}",
		"mysql.password":            "mysql: {<<: {password: FILE}}",
		"mysql.accounts.a.password": "mysql: {accounts: {a: {user: a, password: FILE}}}",
		"consul[0].token":           "consul: [{addresses: ['h:1'], token: FILE}]",
	}
	causes := map[string]string{
		secret: "", "\xfc" + secret + "\x00\xff": "", secret + " \n" + secret: "",
		"\ufeff" + secret: "begins with a byte order mark", inUTF16(secret): "begins with a byte order mark",
		secret + " ": "ends with a space", secret + "\t": "ends with a space", secret + "\u00a0": "(U+00A0)",
		secret + "\u200b": "(U+200B)", " " + secret: "begins with a space", "\n" + secret: "(U+000A)",
	}
	for key, setting := range keys {
		for content, cause := range causes {
			for _, end := range []string{"", "\n", "\r\n\r\n"} {
				if err := os.WriteFile(file, []byte(content+end), 0o600); err != nil {
					t.Fatal(err)
				}
				if got, err := (Secret{File: file}).Read(); got != content || err != nil {
					t.Errorf("%q is read as %q, %v", content, got, err)
				}
				_, err := Parse("r.yaml", []byte(minimal+strings.Replace(setting, "FILE", "{file: "+file+"}", 1)))
				if (err != nil) != (cause != "") {
					t.Fatalf("%s %q: %v", key, content, err)
				}
				if err != nil && (!strings.HasPrefix(err.Error(), "r.yaml:13: "+key+": "+file) ||
					!strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), secret)) {
					t.Errorf("%s %q: got %v, want %s", key, content, err, cause)
				}
			}
		}
	}
}

func TestASecretIsNeverChanged(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	rapid.Check(t, func(t *rapid.T) {
		content := string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")) + rapid.SampledFrom([]string{"x", " "}).Draw(t, "end")
		if err := os.WriteFile(file, []byte(content+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadSecretFile(file); err == nil && (got != content || strings.HasSuffix(got, " ")) {
			t.Fatalf("%q is read as %q", content, got)
		}
	})
}

func TestAFleetCanReplaceASecretWithAByteOrderMark(t *testing.T) {
	file, old := filepath.Join(t.TempDir(), "secret"), "\ufeff"+access.NewSecret()
	if err := os.WriteFile(file, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TEST_SECRET", access.NewSecret())
	cfg := parse(t, minimal+"secret: {env: TEST_SECRET}\naccept_old: {until: '2020-01-31', secret: {file: "+file+"}}")
	if s, err := cfg.Access(); err != nil || s.Old.Secret != old {
		t.Errorf("the old secret has changed: %v", err)
	}
}

func TestAnEndlessSecretIsRefused(t *testing.T) {
	_, err := Parse("r.yaml", []byte(minimal+"mysql: {password: {file: /dev/zero}}"))
	if err == nil || err.Error() != "r.yaml:13: mysql.password: /dev/zero is too large: the limit is 1 MiB" {
		t.Error(err)
	}
}
