package binlog

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// transactionLimit limits the SQL of one transaction in bytes.
const transactionLimit = 64 << 20

// sqlRowLimit limits a row event that becomes SQL, in bytes. That needs about 35 times its size.
const sqlRowLimit = 1 << 20

// notReplayable begins the comment that stands for a change without a statement.
const notReplayable = "not replayable: "

// script writes transactions as SQL for the mysql client. It says what that SQL lacks, and what it
// would repeat.
type script struct {
	out   io.Writer
	left  int // bytes
	saved *Saved

	// spool has the SQL of the current transaction, and text that of its current change.
	spool *spool
	text  bytes.Buffer
	now   scriptTransaction
	// tables have had rows so far. The keys are quoted, the values are names without a schema.
	tables map[string]string
	// incomplete are the tables with a change that the SQL lacks. Their later statements could fail.
	incomplete map[string]bool
}

type scriptTransaction struct {
	head, schema string
	flavor       gtid.Flavor
	hasBegun     bool
	isTooLarge   bool
	comments     int
	why          string
}

func newScript(to Files, saved *Saved) (*script, error) {
	if _, err := fmt.Fprintf(to.SQL, "SET NAMES utf8mb4;\nSET time_zone='+00:00', sql_mode='%s';\n", savedMode); err != nil {
		return nil, err
	}
	spool, err := newSpool(to.TempDir)
	return &script{out: to.SQL, left: to.SQLLimit, saved: saved, spool: spool, tables: map[string]string{},
		incomplete: map[string]bool{}}, err
}

func (s *script) close() { s.spool.close() }

func (s *script) begin(t *transaction) {
	s.now = scriptTransaction{flavor: t.id.Flavor(),
		head: fmt.Sprintf("\n-- %s, %s, server id %d\n", t.id, t.at.Format("2006-01-02 15:04:05 UTC"), t.server)}
}

func (s *script) add(ctx context.Context, d *definitions, c *change) (err error) {
	switch {
	case s.now.isTooLarge:
		return nil
	case c.rows != nil:
		err = s.addRows(ctx, d, c)
	case c.statement != nil:
		s.addStatement(c.statement)
	default:
		s.lacks("the SQL lacks "+c.unknown, c.text)
	}
	if err != nil {
		return err
	}
	return s.flush()
}

// flush moves the text to the spool, unless the transaction has become too large.
func (s *script) flush() (err error) {
	s.now.isTooLarge = s.now.isTooLarge || s.spool.size+int64(s.text.Len()) > int64(min(transactionLimit, s.left))
	if !s.now.isTooLarge {
		_, err = s.text.WriteTo(s.spool)
	}
	s.text.Reset()
	return err
}

func (s *script) note(why string) {
	if s.now.comments == 0 {
		s.now.why = oneLine(why)
	}
	s.now.comments++
}

// lacks writes a change as a comment.
func (s *script) lacks(why, content string) {
	s.note(why)
	comment(&s.text, notReplayable+oneLine(why))
	comment(&s.text, content)
}

// isInexact says why the next statements may have another result than the original.
func (s *script) isInexact(why string) {
	s.note(why)
	comment(&s.text, "INEXACT: "+oneLine(why))
}

func (s *script) beginRows() {
	if !s.now.hasBegun {
		s.text.WriteString("BEGIN;\n")
	}
	s.now.hasBegun = true
}

func (s *script) addStatement(st *statement) {
	switch {
	case !isUTF8(st.text, st.collation):
		s.lacks(fmt.Sprintf("the character set of a statement is not UTF-8 (collation ID %d)", st.collation), st.text)
		return
	case st.words.beginsWith("XA"):
		s.lacks("the SQL lacks the statements of an XA transaction", st.text)
		return
	case st.kind == setsSavepoint, st.kind == rollsBackToSavepoint, st.kind == rollsBack:
		s.beginRows()
	case st.words.beginsWith("INSERT|REPLACE|UPDATE|DELETE|SELECT|DO|WITH"):
		s.beginRows()
		s.isInexact(fmt.Sprintf("a change was logged as a statement, at TIMESTAMP=%d, and may now write other values", st.at))
	case st.kind == 0 && !st.leavesTables() && !st.words.beginsWith("CREATE", "TABLE"):
		s.noteDefinition(st)
	}
	if st.schema != "" && st.schema != s.now.schema && st.kind != setsSavepoint {
		if why := use(&s.text, st.schema); why != nil {
			s.lacks(why.String(), st.text)
			return
		}
		s.now.schema = st.schema
	}
	text, modes := strings.TrimSuffix(st.text, " START TRANSACTION"), st.modes // MySQL logs CREATE … SELECT like that
	if st.kind == rollsBack {
		modes = ""
	}
	if st.kind == setsSavepoint || st.kind == rollsBackToSavepoint { // MySQL cannot prepare them
		verb := map[statementKind]string{setsSavepoint: "SAVEPOINT", rollsBackToSavepoint: "ROLLBACK TO"}[st.kind]
		text, modes = verb+" "+savepointName(st.savepoint()), ""
	}
	if why := run(&s.text, text, modes, s.now.flavor); why != nil {
		s.lacks(why.String(), st.text)
	}
}

// noteDefinition says that earlier rows may have wrong names: they were read with today's columns.
func (s *script) noteDefinition(st *statement) {
	for _, quoted := range slices.Sorted(maps.Keys(s.tables)) {
		if st.mayName(s.tables[quoted]) {
			s.isInexact("the next statement may change the columns of " + quoted + ", but its rows above have the later columns")
			delete(s.tables, quoted)
		}
	}
}

// savepointName returns a name that needs no quotes.
func savepointName(name string) string {
	if _, plain, ok := splitName(name); ok && plain == name && isASCII(name) {
		return "`" + name + "`"
	}
	return fmt.Sprintf("s%.28x", name)
}

// drop forgets the current transaction.
func (s *script) drop() error {
	s.text.Reset()
	return s.spool.cut(0)
}

func (s *script) end(t *transaction) error {
	switch {
	case t.isOpen:
		s.lacks("a transaction was not committed, so its SQL ends with ROLLBACK", "")
		s.text.WriteString("ROLLBACK;\n")
	case s.now.hasBegun:
		s.text.WriteString("COMMIT;\n")
	}
	if err := s.flush(); err != nil {
		return err
	}
	if s.now.isTooLarge {
		s.now.comments = 0
		s.lacks(fmt.Sprintf("the SQL lacks the transaction %s, which is too large for it", t.id), "")
		if err := s.spool.cut(0); err != nil {
			return err
		}
	}
	if s.saved.Comments == 0 {
		s.saved.Why = s.now.why
	}
	s.saved.Comments += s.now.comments
	content, err := s.spool.content()
	if err != nil {
		return err
	}
	if s.left > 0 {
		written, err := io.Copy(s.out, io.MultiReader(strings.NewReader(s.now.head), content, &s.text))
		if err != nil {
			return err
		}
		s.left -= int(written)
	}
	return s.drop()
}
