package binlog

import (
	"bufio"
	"io"
	"maps"
	"regexp"
	"strings"
)

// SavedChange is one statement in a file of saved transactions.
type SavedChange struct {
	// Schema and Table are empty if the statement is not the change of one row.
	Schema, Table string
	// Before and After are the row before and after the change; nil if it does not exist.
	Before, After Values
}

// Values are SQL literals by the quoted names of their columns. They are safe to use in a query.
type Values map[string]string

// The statements that [statementOf] writes. A statement from the binary log may look similar, so
// only names and literals are accepted.
const (
	namePattern    = "`(?:[^`]|``)+`"
	literalPattern = `NULL|(?:_[a-z0-9_]+ )?X'[0-9a-f]*'|-?[0-9]+(?:\.[0-9]+)?(?:e[-+][0-9]+)?|'(?:[^'\\]|\\.|'')*'`
	tablePattern   = "(" + namePattern + `)\.(` + namePattern + ")"
)

var (
	savedHeader  = regexp.MustCompile(`^-- (\S+), \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC, server id \d+$`)
	savedStart   = regexp.MustCompile("^(INSERT INTO|UPDATE|DELETE FROM) " + tablePattern + " ")
	savedName    = regexp.MustCompile("^(?:" + namePattern + ")")
	savedLiteral = regexp.MustCompile("^(?:" + literalPattern + ")")
	savedSetting = regexp.MustCompile(`^(BEGIN;|COMMIT;|SAVEPOINT |USE |SET (@remora|sql_mode|\w+_checks)=|PREPARE remora )`)
)

// ReadSaved calls visit for each transaction in a file that [Logs.Save] of this or an earlier release
// has written.
func ReadSaved(file io.Reader, visit func(id string, changes []SavedChange)) error {
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, transactionLimit)
	var id string
	var changes []SavedChange
	for isAfterGap := false; lines.Scan(); isAfterGap = lines.Text() == "" {
		switch line := lines.Text(); {
		case isAfterGap && savedHeader.MatchString(line):
			if id != "" {
				visit(id, changes)
			}
			id, changes = savedHeader.FindStringSubmatch(line)[1], nil
		case strings.HasPrefix(line, "-- "+notReplayable):
			changes = append(changes, SavedChange{})
		case line != "" && !strings.HasPrefix(line, "--") && !savedSetting.MatchString(line):
			changes = append(changes, parseSaved(line))
		}
	}
	if id != "" && lines.Err() == nil {
		visit(id, changes)
	}
	return lines.Err()
}

// savedLine is the rest of a statement. After a mismatch, all methods return nothing.
type savedLine struct {
	rest  string
	isBad bool
}

func (l *savedLine) skip(prefix string) (found bool) {
	if !l.isBad {
		l.rest, found = strings.CutPrefix(l.rest, prefix)
	}
	return found
}

func (l *savedLine) expect(prefix string) { l.isBad = !l.skip(prefix) }

func (l *savedLine) take(pattern *regexp.Regexp) string {
	text := pattern.FindString(l.rest)
	l.isBad = text == "" || !l.skip(text)
	return text
}

// pairs reads the terms of SET or WHERE.
func (l *savedLine) pairs(separator string) Values {
	row := Values{}
	for more := true; more; more = l.skip(separator) {
		name := l.take(savedName)
		row[name] = "NULL"
		if !l.skip(" IS NULL") {
			l.expect("=")
			row[name] = l.take(savedLiteral)
		}
		l.skip(" AND CAST(" + name + " AS BINARY)=CAST(" + row[name] + " AS BINARY)")
	}
	return row
}

// inserted reads the columns and the values of an INSERT.
func (l *savedLine) inserted() Values {
	var names []string
	for more := l.skip("("); more; more = l.skip(", ") {
		names = append(names, l.take(savedName))
	}
	row, separator := Values{}, ") VALUES ("
	for _, name := range names {
		l.expect(separator)
		row[name], separator = l.take(savedLiteral), ", "
	}
	l.expect(")")
	return row
}

func parseSaved(text string) SavedChange {
	m := savedStart.FindStringSubmatch(text)
	if m == nil {
		return SavedChange{}
	}
	unquote := func(name string) string { return strings.ReplaceAll(name[1:len(name)-1], "``", "`") }
	c, l := SavedChange{Schema: unquote(m[2]), Table: unquote(m[3])}, savedLine{rest: text[len(m[0]):]}
	switch m[1] {
	case "INSERT INTO":
		c.After = l.inserted()
	case "UPDATE":
		l.expect("SET ")
		set := l.pairs(", ")
		l.expect(" WHERE ")
		c.Before = l.pairs(" AND ")
		c.After = maps.Clone(c.Before)
		maps.Copy(c.After, set)
		l.expect(" LIMIT 1")
	default:
		l.expect("WHERE ")
		c.Before = l.pairs(" AND ")
		l.expect(" LIMIT 1")
	}
	if l.isBad || l.rest != ";" {
		return SavedChange{}
	}
	return c
}
