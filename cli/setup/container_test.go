package setup

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestAPasswordCannotChangeTheSyntaxOfProxySQLsFile(t *testing.T) {
	for password, want := range map[string]string{
		"plain\n": `p="plain"`, `a"; b="\`: `p="a\"; b=\"\\"`, "${file:/etc/passwd}": `p="${file:/etc/passwd}"`,
		"it's": "", "two\nlines": "",
	} {
		t.Chdir(t.TempDir())
		if err := errors.Join(os.WriteFile("secret", []byte(password), 0o600),
			os.WriteFile("template", []byte(`p="${file:secret}"`), 0o600)); err != nil {
			t.Fatal(err)
		}
		err := writeProxyConfig("out", "template")
		got, _ := os.ReadFile("out")
		if string(got) != want || (err != nil) != (want == "") || strings.Contains(fmt.Sprint(err), password) {
			t.Errorf("%q: got %s, %v", password, got, err)
		}
	}
}
