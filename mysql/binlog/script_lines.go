package binlog

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Each line of a file with saved transactions is a comment or one complete statement. Names and
// texts from the server can end neither the line nor the literal or the comment that contains them.

// savedMode is the sql_mode for the statements of the file.
const savedMode = "NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES"

// oneLine converts a text to one line of a comment.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\r' || r == '\t' {
			return ' '
		}
		if !unicode.IsPrint(r) {
			return utf8.RuneError
		}
		return r
	}, text)
}

// comment writes a text as comment lines.
func comment(b *bytes.Buffer, text string) {
	for line := range strings.Lines(text) {
		fmt.Fprintf(b, "-- %s\n", strings.TrimRight(oneLine(line), " "))
	}
}

// startsPlainly matches statements that can be written unchanged. Another first word may be a
// command of the mysql client, such as system.
var startsPlainly = regexp.MustCompile(`^(?i:ALTER|ANALYZE|BEGIN|COMMIT|CREATE|DELETE|DROP|FLUSH|GRANT|` +
	`INSERT|OPTIMIZE|RENAME|REPAIR|REPLACE|REVOKE|ROLLBACK|SAVEPOINT|SET|TRUNCATE|UPDATE)\s`)

// lineOf writes a statement as one line. ok is false unless both the mysql client and the server
// certainly read the line as this one statement.
func lineOf(text string) (line string, ok bool) {
	if !startsPlainly.MatchString(text) || !printable(text) {
		return "", false
	}
	b := []byte(text)
	for i := 0; i < len(b); i++ {
		switch c := b[i]; c {
		case '\n', '\r', '\t':
			b[i] = ' '
		case '\'', '"', '`':
			i = closing(b, i)
			if i < 0 {
				return "", false
			}
		case '/':
			if bytes.HasPrefix(b[i:], []byte("/*")) {
				end := bytes.Index(b[i+2:], []byte("*/"))
				if end < 0 || !harmless.Match(b[i+2:i+2+end]) {
					return "", false
				}
				i += 2 + end + 1
			}
		case '\\', ';', '#':
			return "", false
		case '-':
			if i+1 < len(b) && b[i+1] == '-' {
				return "", false
			}
		}
	}
	return string(b), true
}

// harmless matches comments that the server does not execute, unlike /*!80000 SET … */ and /*M! …
// */.
var harmless = regexp.MustCompile(`^[ \w.,:()-]*$`)

// closing returns the end of the string that begins at i; -1 if it has none, or contains characters
// that the client may interpret. A doubled quotation mark ends a string and begins the next.
func closing(b []byte, i int) int {
	for quote, at := b[i], i+1; at < len(b); at++ {
		switch b[at] {
		case quote:
			return at
		case '\n', '\r':
			return -1
		case '\\':
			at++
			if quote != '\'' {
				return -1
			}
		}
	}
	return -1
}

// notPrepared matches statements that MySQL cannot prepare.
var notPrepared = regexp.MustCompile(`^(?is:\s*(CREATE|ALTER|DROP)\b.{0,300}?\b(PROCEDURE|FUNCTION|TRIGGER|EVENT)\b)`)

// run writes a statement. If it cannot be one line, run writes it as a literal and prepares it,
// which accepts only one statement. It returns the reason if that is not possible.
func run(b *bytes.Buffer, text, modes string, flavor gtid.Flavor) (why *reason.Reason) {
	line, plain := lineOf(text)
	if plain && modes == "" {
		fmt.Fprintf(b, "%s;\n", line)
		return nil
	}
	if flavor == gtid.MySQL && notPrepared.MatchString(text) {
		return reason.New("MySQL cannot prepare this statement, so you must run it yourself")
	}
	literal := sqltext.Quote(text)
	if !printable(text) {
		literal = "_utf8mb4 X'" + hex.EncodeToString([]byte(text)) + "'"
	}
	fmt.Fprintf(b, "SET @remora=%s;\n", literal)
	if modes != "" {
		fmt.Fprintf(b, "SET sql_mode='%s,%s';\n", savedMode, modes)
	}
	b.WriteString("PREPARE remora FROM @remora;\nEXECUTE remora;\n")
	if modes != "" {
		fmt.Fprintf(b, "SET sql_mode='%s';\n", savedMode)
	}
	return nil
}

// use writes the default database of the next statements. The client interprets this command and
// does not accept all names.
func use(b *bytes.Buffer, schema string) (why *reason.Reason) {
	if strings.ContainsAny(schema, "`\\'\";\n\r\t") || !printable(schema) {
		return reason.New("the mysql client cannot switch to this statement's default database: " + oneLine(schema))
	}
	fmt.Fprintf(b, "USE %s;\n", sqltext.QuoteName(schema))
	return nil
}
