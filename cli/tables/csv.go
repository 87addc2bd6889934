package tables

import (
	"encoding/csv"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// separators are the characters at which a spreadsheet may begin a new cell or row.
	separators = ",;\t\n\r\v\f\u0085\u2028\u2029"
	// formulaStarts make a cell a formula. Some spreadsheets also accept the wide forms.
	formulaStarts = "=+-@＝＋－＠"
	// callSigns are what a formula needs to call a function or a program, or to read another file.
	callSigns = "(|![#"
)

// WriteCSV writes the result with a header, so that no spreadsheet runs a text as a formula. Tags,
// reasons and the messages of servers come from others. Each text first passes through filter.
func (r Result) WriteCSV(w io.Writer, filter func(string) string) error {
	out := csv.NewWriter(w)
	header := xslices.Map(r.Columns, func(name string) any { return name })
	for _, row := range slices.Concat([][]any{header}, r.Rows) {
		if err := out.Write(record(row, filter)); err != nil {
			return err
		}
	}
	out.Flush()
	return out.Error()
}

func record(row []any, filter func(string) string) []string {
	fields := xslices.Map(row, func(value any) string {
		if text, ok := value.(string); ok {
			return withoutFormulas(filter(text))
		}
		return Format(value)
	})
	// With another separator than the comma, `-1,2+f()` is one cell, and a formula. After a blank it
	// is text, and the number alone is still a number.
	canCall := func(field string) bool { return strings.ContainsAny(field, callSigns) }
	if len(fields) > 0 && strings.HasPrefix(fields[0], "-") && slices.ContainsFunc(fields, canCall) {
		fields[0] = " " + fields[0]
	}
	return fields
}

// withoutFormulas puts an apostrophe wherever a formula could begin. Quotes around the field do not
// help: a spreadsheet that splits at semicolons does not see them at the start of a cell.
func withoutFormulas(text string) string {
	var b strings.Builder
	if strings.HasPrefix(text, "\t") || strings.HasPrefix(text, "\r") { // some spreadsheets drop these
		b.WriteByte('\'')
	}
	written, mayBeginCell := 0, true
	for i, c := range text {
		if mayBeginCell && strings.ContainsRune(formulaStarts, c) {
			b.WriteString(text[written:i])
			b.WriteByte('\'')
			written = i
		}
		mayBeginCell = strings.ContainsRune(separators, c) || (mayBeginCell && isSkipped(c))
	}
	b.WriteString(text[written:])
	return b.String()
}

// isSkipped reports whether a spreadsheet may remove a character from the start of a cell.
func isSkipped(c rune) bool { return c == '"' || unicode.In(c, unicode.Z, unicode.Cc, unicode.Cf) }
