package binlog

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"
)

// statement is a statement in the binary log.
type statement struct {
	text, schema string
	modes        string // the parts of sql_mode that change how it is parsed
	collation    int
	at           uint32
	words        words
	kind         statementKind
}

// statementKind is what a statement does. The zero value may change anything.
type statementKind int

const (
	begins statementKind = iota + 1
	commits
	// rollsBack ends a transaction that the server has logged because of a temporary table.
	rollsBack
	setsSavepoint
	rollsBackToSavepoint
	// isIdle changes no data, and no later statement depends on it.
	isIdle
	// isVolatile changes only what does not survive a restart.
	isVolatile
)

func newStatement(e *replication.QueryEvent, at uint32) *statement {
	s := &statement{text: strings.TrimSpace(string(e.Query)), schema: string(e.Schema), at: at}
	s.modes, s.collation = statementContext(e.StatusVars)
	if isUTF8(s.text, s.collation) {
		s.words = wordsOf(s.text)
	} else { // a character may end with the byte of a quote
		s.words = append(wordsOf(s.text[:strings.IndexFunc(s.text, isBeyondASCII)]), unread)
	}
	s.kind = kindOf(s.words)
	return s
}

// kindOf recognises the statements whose effect does not depend on a table.
func kindOf(w words) statementKind {
	definition, isTemporary := w.after("CREATE", "OR|", "REPLACE|", "TEMPORARY", "TABLE")
	switch {
	case w.has(unread):
		return 0
	case w.are("BEGIN"):
		return begins
	case w.are("COMMIT"):
		return commits
	case w.are("ROLLBACK"):
		return rollsBack
	case w.beginsWith("SAVEPOINT"):
		return setsSavepoint
	case w.beginsWith("ROLLBACK", "TO"):
		return rollsBackToSavepoint
	case w.beginsWith("FLUSH"), w.createsHeartbeats():
		return isIdle
	case w.beginsWith("ANALYZE|OPTIMIZE", "NO_WRITE_TO_BINLOG|LOCAL|", "TABLE|TABLES"): // ANALYZE UPDATE changes rows
		return isIdle
	case w.beginsWith("DROP", "TEMPORARY", "TABLE"), isTemporary && !definition.mayHideMore():
		return isVolatile
	}
	return 0
}

// mayHideMore reports whether the words may contain a query, which can call a function that changes
// rows.
func (w words) mayHideMore() bool { return w.has("SELECT", "VALUES", "TABLE", unread) }

// leavesTables reports whether a statement changes no row of an application, and no table that
// exists.
func (s *statement) leavesTables() bool {
	w := s.words
	if definition, isNew := w.after("CREATE", "TABLE"); isNew {
		return !definition.mayHideMore()
	}
	return w.beginsWith("GRANT|REVOKE") ||
		w.beginsWith("SET", "PASSWORD") ||
		w.beginsWith("CREATE|ALTER|DROP|RENAME", "USER|ROLE|VIEW|PROCEDURE|FUNCTION|EVENT") ||
		w.beginsWith("CREATE", "DATABASE|SCHEMA|DEFINER|ALGORITHM") // the last two begin a view or a stored program
}

// mayName reports whether a statement may refer to a table.
func (s *statement) mayName(table string) bool {
	return slices.ContainsFunc(s.words, func(word string) bool {
		_, name, _ := splitName(word)
		return word == unread || strings.EqualFold(cmp.Or(name, unquoted(word)), table)
	})
}

// createsHeartbeats recognises the two statements that every primary gets in the same way.
func (w words) createsHeartbeats() bool {
	definition, isTable := w.after("CREATE", "TABLE", "IF", "NOT", "EXISTS", "`remora`.`heartbeat`", "(", "cluster")
	return (isTable && !definition.mayHideMore()) || w.are("CREATE", "DATABASE", "IF", "NOT", "EXISTS", "`remora`")
}

// savepoint returns the name in SAVEPOINT or ROLLBACK TO, in upper case.
func (s *statement) savepoint() string {
	name, _ := s.words.after("SAVEPOINT|ROLLBACK", "TO|", "SAVEPOINT|")
	return strings.ToUpper(unquoted(strings.Join(name, "")))
}

// kindOfStatement also recognises the statements whose effect depends on the engine of their
// tables. REPAIR TABLE can delete damaged rows, but not in InnoDB. A server logs that a MEMORY
// table is empty when it first uses it after a start.
func (d *definitions) kindOfStatement(ctx context.Context, s *statement) (statementKind, error) {
	kind, engine := isIdle, "InnoDB"
	names, isKnown := s.words.after("REPAIR", "NO_WRITE_TO_BINLOG|LOCAL|", "TABLE|TABLES")
	for len(names) > 1 && names[len(names)-1:].has("QUICK", "EXTENDED") {
		names = names[:len(names)-1]
	}
	if !isKnown {
		kind, engine = isVolatile, "MEMORY"
		names, isKnown = s.words.after("TRUNCATE|DELETE", "TABLE|FROM")
	}
	if !isKnown || len(names)%2 == 0 {
		return s.kind, nil
	}
	for n, word := range names {
		if n%2 == 1 && word == "," {
			continue
		}
		schema, name, isName := splitName(word)
		if !isName || n%2 == 1 {
			return 0, nil
		}
		t, err := d.table(ctx, cmp.Or(schema, s.schema), name)
		if err != nil || !strings.EqualFold(t.engine, engine) || (t.hasTriggers && s.words.beginsWith("DELETE")) {
			return 0, err
		}
	}
	return kind, nil
}

// leadingKeywords are the words that a message may quote of a statement.
var leadingKeywords = strings.Fields(`
	ALTER ANALYZE CALL CREATE DELETE DO DROP GRANT INSERT LOAD OPTIMIZE RENAME REPAIR REPLACE REVOKE ROLLBACK SELECT SET
	TRUNCATE UPDATE WITH XA START END PREPARE COMMIT TO SAVEPOINT OR IGNORE INTO FROM TEMPORARY UNIQUE DATA PASSWORD
	DATABASE SCHEMA TABLE INDEX VIEW USER ROLE EVENT TRIGGER FUNCTION PROCEDURE SEQUENCE DEFINER IF NOT EXISTS`)

// start returns the first keywords for a message, and the table or database that follows them. Any
// other word may be a value.
func (s *statement) start() string {
	n := 0
	for n < min(6, len(s.words)) && s.words[n:n+1].has(leadingKeywords...) {
		n++
	}
	if n == 0 {
		return "its text is omitted"
	}
	isBeforeName := s.words[n-1:n].has("TABLE", "DATABASE", "INTO", "FROM", "UPDATE", "EXISTS", "TRUNCATE")
	if isBeforeName && n < len(s.words) && qualifiedName.MatchString(s.words[n]) {
		n++
	}
	text := strings.Join(s.words[:n], " ")
	return oneLine(text[:min(len(text), 100)])
}
