package envfile_test

import (
	"maps"
	"os/exec"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/internal/envfile"
)

func TestALineGivesTheValueThatSystemdReads(t *testing.T) {
	for text, want := range map[string]string{
		"A=hunter2": "hunter2", "  A=hunter2 \r\n": "hunter2", "A = hunter2": "hunter2", "A\t=\t'hunter2'": "hunter2",
		"A=": "", "A=a=b#c": "a=b#c", `A=a"b`: `a"b`, `A="a #b "`: "a #b ", `A='a\"b'`: `a\"b`, `A="a\b"`: `a\b`,
		"A=1\nA='1'": "1", "\ufeff# Z\xfcrich\n;B=2\nno assignment\nA=1": "1",
	} {
		got, err := envfile.Parse("f", []byte(text))
		if err != nil || !maps.Equal(got, map[string]string{"A": want}) {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// The last valid configuration gets the variables in spite of the error, so their values matter.
func TestALineThatSystemdReadsOtherwiseIsReported(t *testing.T) {
	for _, c := range []struct{ text, want, value string }{
		{"\ufeffA=hunter2", "f:1: the file begins with a byte order mark", "hunter2"},
		{"\xff\xfe\n\x00A\x00=\x001\x00", "f:2: the file begins with a byte order mark", "1"},
		{"\nexport A=hunter2", "f:2: systemd ignores a line that begins with `export`", ""},
		{"A=hunter2\nA=other", "f:2: line 1 sets this variable to another value", "hunter2"},
		{"A= hunter2", "f:1: there is a space after the =", " hunter2"},
		{"A=hunter2 # new", "f:1: a # after a value starts no comment", "hunter2 # new"},
		{"A='hunter2' # new", "f:1: a # after a value starts no comment", "'hunter2' # new"},
		{`A=hunter2\x`, "f:1: systemd would change the backslashes", `hunter2\x`},
		{`A="hunter2\$"`, "f:1: systemd would change the backslashes", `hunter2\$`},
		{"A='hunter2\nx'", "f:1: systemd would change the backslashes or the quotes", "'hunter2"},
		{"A=hunter2\xfc", "f:1: found bytes that are not UTF-8 text", "hunter2\xfc"},
		{"A=hunter2\u00a0", "f:1: the line begins or ends with an invisible character", "hunter2"},
		{"A=hunter2\rB=2", "f:1: the line contains a carriage return", "hunter2\rB=2"},
		{"# c:\\\nA=hunter2", "f:1: some versions of systemd continue this comment", "hunter2"},
	} {
		got, err := envfile.Parse("f", []byte(c.text))
		if err == nil || !strings.HasPrefix(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") ||
			got["A"] != c.value {
			t.Errorf("%q: got %q, %v; want %q, %s", c.text, got, err, c.value, c.want)
		}
	}
}

// systemd follows the shell's rules for quoted values, except that it expands nothing.
func TestAnAcceptedValueInQuotesIsThatOfTheShell(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		quote := rapid.SampledFrom([]string{`"`, "'"}).Draw(t, "quote")
		line := "A=" + quote + rapid.StringOfN(rapid.RuneFrom([]rune(`xy \"'#=ü`)), 0, 6, -1).Draw(t, "value") + quote
		got, err := envfile.Parse("f", []byte(line))
		if err != nil {
			return
		}
		want, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", line+"\nprintf %s \"$A\"").Output()
		if err != nil || got["A"] != string(want) {
			t.Fatalf("%s: got %q, the shell has %q, %v", line, got["A"], want, err)
		}
	})
}
