package binlog

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/replication"
)

// addStatement adds a change that was logged as a statement. It omits BEGIN and COMMIT.
func (r *transactionReader) addStatement(ctx context.Context, e *replication.QueryEvent, at uint32) error {
	text := strings.TrimSpace(string(e.Query))
	if strings.EqualFold(text, "BEGIN") || strings.EqualFold(text, "COMMIT") {
		return nil
	}
	c := Change{
		do: text, schema: string(e.Schema), note: r.note + fmt.Sprintf("at TIMESTAMP=%d", at),
		Fixed: "it was logged as a statement instead of rows: " + firstWords(text),
	}
	r.note = ""
	modes, collation := statementContext(e.StatusVars)
	c.modes = modes
	if !isUTF8(text, collation) {
		c.Fixed = fmt.Sprintf("a statement cannot be saved, because its character set is not UTF-8 (collation ID %d)",
			collation)
		c.note, c.do = c.note+"\n"+c.Fixed+":\n"+text, ""
	}
	isIdle, err := r.isIdle(ctx, &c)
	if err != nil {
		return err
	}
	c.isIdle = isIdle
	if r.Revert {
		idle, err := r.changesNothing(ctx, text)
		if err != nil {
			return err
		}
		if idle || c.isIdle {
			c.Fixed = ""
		}
	}
	return r.append(c)
}

// comments matches the comments that clients add before a statement, but none that a server
// executes.
const comments = `(?:\s*/\*(?:[^!M*][^*]*)?\*/)*\s*`

// idleStatement matches statements that are logged but change no permanent row. ANALYZE without
// TABLE executes the next statement in MariaDB.
var idleStatement = regexp.MustCompile(`^(?is:` + comments +
	`((ANALYZE|OPTIMIZE)\s+((NO_WRITE_TO_BINLOG|LOCAL)\s+)?TABLES?|FLUSH|(CREATE|DROP)\s+TEMPORARY\s+TABLE)\b` +
	// Every primary creates the heartbeat table in the same way.
	"|/\\* remora heartbeat \\*/ CREATE (DATABASE IF NOT EXISTS `remora`|TABLE IF NOT EXISTS `remora`\\.`heartbeat`" +
	` \(cluster [\w ,()]* PRIMARY KEY \(cluster, sequence, epoch\)\) ENGINE=InnoDB)$)`)

// temporaryTable matches statements of which a later one may use the result. They can also call
// functions that change rows.
var temporaryTable = regexp.MustCompile(`(?i)\bTEMPORARY\s+TABLE\b`)

// identifier matches a name with or without backticks. A name that needs more is not recognized.
const identifier = "(?:`([^`,]+)`|([\\w$]+))"

var (
	repairTables = regexp.MustCompile(`^(?is:` + comments + `REPAIR\s+TABLES?\s+(.*?)(?:\s+(?:QUICK|EXTENDED))*)$`)
	tableName    = regexp.MustCompile(`^\s*(?:` + identifier + `\.)?` + identifier + `\s*$`)
)

// isIdle reports whether a statement changes no data, and no later statement depends on it. REPAIR
// TABLE can delete damaged rows, but not in InnoDB.
func (r *transactionReader) isIdle(ctx context.Context, c *Change) (bool, error) {
	repair := repairTables.FindStringSubmatch(c.do)
	if repair == nil {
		return idleStatement.MatchString(c.do) && !temporaryTable.MatchString(c.do), nil
	}
	for text := range strings.SplitSeq(repair[1], ",") {
		name := tableName.FindStringSubmatch(text)
		if name == nil {
			return false, nil
		}
		t, err := r.table(ctx, cmp.Or(name[1], name[2], c.schema), cmp.Or(name[3], name[4]))
		if err != nil {
			return false, err
		}
		if !strings.EqualFold(t.engine, "InnoDB") {
			return false, nil
		}
	}
	return true, nil
}

// emptied matches the statement that a server logs when a MEMORY table is first used after a start.
var emptied = regexp.MustCompile("^(?i:TRUNCATE TABLE|DELETE FROM) `([^`]+)`\\.`([^`]+)`( /\\*[^*]*\\*/)?$")

// changesNothing reports whether a statement needs no revert.
func (r *transactionReader) changesNothing(ctx context.Context, text string) (bool, error) {
	names := emptied.FindStringSubmatch(text)
	if names == nil {
		return idleStatement.MatchString(text), nil
	}
	t, err := r.table(ctx, names[1], names[2])
	return err == nil && strings.EqualFold(t.engine, "MEMORY"), err
}

// firstWords returns the start of a statement for a message. It is short, so that it hardly
// contains values.
func firstWords(text string) string {
	words := strings.Fields(text[:min(len(text), 100)])
	return strings.Join(words[:min(3, len(words))], " ")
}

// parserModes are the bits of sql_mode that change how a statement is parsed: with another mode a
// string may end elsewhere, and the text after it becomes a statement.
var parserModes = []struct {
	bit  uint64
	name string
}{
	{1 << 0, "REAL_AS_FLOAT"}, {1 << 1, "PIPES_AS_CONCAT"}, {1 << 2, "ANSI_QUOTES"}, {1 << 3, "IGNORE_SPACE"},
	{1 << 20, "NO_BACKSLASH_ESCAPES"},
}

// The status variables of a statement that may come first: a code and a value of this size.
const (
	varFlags         = 0 // 4 bytes
	varMode          = 1 // 8 bytes: sql_mode
	varAutoIncrement = 3 // 4 bytes
	varCharset       = 4 // 6 bytes: the collation of the client and two more
	varCatalog       = 6 // its length, and as many bytes
)

// statementContext returns the modes with which a statement was parsed, as SET sql_mode accepts
// them, and the collation of its text, 0 if that is not logged.
func statementContext(vars []byte) (modes string, collation int) {
	sizes := map[byte]int{varFlags: 4, varMode: 8, varAutoIncrement: 4, varCharset: 6}
	for len(vars) > 1 {
		code, size := vars[0], sizes[vars[0]]
		if code == varCatalog {
			size = 1 + int(vars[1])
		}
		vars = vars[1:]
		if size == 0 || size > len(vars) {
			break
		}
		switch code {
		case varMode:
			var names []string
			for _, mode := range parserModes {
				if binary.LittleEndian.Uint64(vars)&mode.bit != 0 {
					names = append(names, mode.name)
				}
			}
			modes = strings.Join(names, ",")
		case varCharset:
			return modes, int(binary.LittleEndian.Uint16(vars))
		}
		vars = vars[size:]
	}
	return modes, collation
}

// isUTF8 reports whether a statement has the same meaning in a UTF-8 session. Collations with other
// padding have the number of the usual one plus 1024; MariaDB's collations of Unicode 14 for UTF-8
// start at 2048.
func isUTF8(text string, collation int) bool {
	if !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return true
	}
	n := collation
	if n < 2048 {
		n %= 1024
	}
	inRange := func(first, last int) bool { return n >= first && n <= last }
	isGeneral := slices.Contains([]int{0, 33, 45, 46, 76, 83}, n)
	isUnicode := inRange(192, 247) || inRange(255, 323) || inRange(2048, 2559)
	return (isGeneral || isUnicode) && utf8.ValidString(text)
}
