// Package envfile reads a file of NAME=VALUE lines that systemd also reads, as an EnvironmentFile.
//
// A service and a command in a shell must get the same secrets from it. So the package knows no
// escapes and no values of several lines, and reports each line that systemd would read otherwise.
package envfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/remora-ha/remora/internal/textfile"
)

// maxErrors is the number of errors that are shown.
const maxErrors = 20

// blanks are the characters that systemd removes around names and values.
const blanks = " \t\r\n"

// Parse returns the variables of a file. It returns them together with the errors, which name the
// line and never contain a value. `file` only appears in errors.
func Parse(file string, raw []byte) (map[string]string, error) {
	text := textfile.Decode(raw)
	variables, lines := map[string]string{}, map[string]int{}
	var errs []error
	number := 0
	report := func(why string) {
		if why != "" && len(errs) < maxErrors {
			errs = append(errs, fmt.Errorf("%s:%d: %s", file, number, why))
		}
	}
	for line := range strings.Lines(text) {
		number++
		report(whyLineDiffers(line))
		name, value, isAssignment := split(line)
		if !isAssignment {
			continue
		}
		if !isIntact(raw, number) {
			report("the file begins with a byte order mark (BOM), so systemd ignores this line; save the file as UTF-8 " +
				"without it")
		}
		report(whyAssignmentDiffers(name, value))
		name, value = strings.TrimSpace(name), unquote(name, value)
		if first, isTwice := lines[name]; !isTwice {
			variables[name], lines[name] = value, number
		} else if value != variables[name] {
			report(fmt.Sprintf("line %d sets this variable to another value; remove one of the two lines", first))
		}
	}
	return variables, errors.Join(errs...)
}

// isIntact reports whether systemd sees a line of the decoded text as it is. It knows no byte order
// mark: that of UTF-8 spoils the first line, and that of UTF-16 all lines.
func isIntact(raw []byte, number int) bool {
	start := string(raw[:min(len(raw), 3)])
	if start == "\ufeff" {
		return number > 1
	}
	return textfile.Decode([]byte(start)) == start
}

func split(line string) (name, value string, isAssignment bool) {
	name, value, isAssignment = strings.Cut(strings.TrimSpace(line), "=")
	return name, value, isAssignment && name != "" && !isComment(name)
}

func isComment(line string) bool { return strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") }

// unquote returns a value without its quotes. Blanks after the = are removed if there are also some
// before it. Otherwise they may be the start of a password.
func unquote(name, value string) string {
	if strings.TrimRight(name, blanks) != name {
		value = strings.TrimLeft(value, blanks)
	}
	if quoted.MatchString(value) {
		return value[1 : len(value)-1]
	}
	return value
}

var (
	quoted = regexp.MustCompile(`^(".*"|'.*')$`)
	// literal matches the values in which systemd changes nothing but the outer quotes.
	literal = regexp.MustCompile("^('[^']*'|\"([^\"\\\\]|\\\\[^\"\\\\`$])*\"|[^'\"\\\\][^\\\\]*|)$")
	comment = regexp.MustCompile(`^([^'"].*|".*"|'.*')?[ \t]#`)
	export  = regexp.MustCompile(`^export[ \t]`)
)

// whyLineDiffers returns why systemd would see other lines; empty if it would not.
func whyLineDiffers(line string) string {
	line = strings.Trim(line, blanks)
	_, _, isAssignment := split(line)
	switch {
	case strings.Contains(line, "\r"):
		return "the line contains a carriage return; save the file with LF or CRLF line ends"
	case isComment(line) && strings.HasSuffix(line, `\`):
		return "some versions of systemd continue this comment on the next line; remove the final backslash"
	case isAssignment && strings.TrimSpace(line) != line:
		return "the line begins or ends with an invisible character, such as a no-break space; remove it"
	}
	return ""
}

// whyAssignmentDiffers returns why systemd or a person would read another value; empty if not.
func whyAssignmentDiffers(name, value string) string {
	bare := strings.TrimLeft(value, blanks)
	switch {
	case !utf8.ValidString(name+value) || strings.ContainsRune(name+value, 0):
		return textfile.ErrNotText.Error() + ", or use {file: PATH} for this secret"
	case export.MatchString(name):
		return "systemd ignores a line that begins with `export`; remove this word"
	case bare != value && strings.TrimRight(name, blanks) == name:
		return "there is a space after the =; remove it, or put the value in single quotes if the space belongs to it"
	case comment.MatchString(bare) && !(quoted.MatchString(bare) && literal.MatchString(bare)):
		return "a # after a value starts no comment; move the comment to its own line, or put the value in single quotes"
	case !literal.MatchString(bare):
		return "systemd would change the backslashes or the quotes in this value; write it on one line in single " +
			"quotes, or use {file: PATH} for this secret"
	}
	return ""
}
