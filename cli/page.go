package cli

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/remora-ha/remora/internal/xslices"
)

// page collects the output of a view. It is printed at once, so that --watch does not flicker.
type page struct {
	b       strings.Builder
	color   bool
	zone    *time.Location // of all times
	columns int            // at which long texts are wrapped; 0 for never
}

// tone is the color of a text.
type tone string

// The tones, as ANSI attributes.
const (
	plain tone = ""
	bold  tone = "1"
	dim   tone = "2"
	good  tone = "32"
	warn  tone = "33"
	bad   tone = "31"
)

// cell is a piece of text with its tone.
type cell struct {
	text string
	tone tone
}

func (p *page) paint(t tone, text string) string {
	if !p.color || t == plain || text == "" {
		return text
	}
	return "\x1b[" + string(t) + "m" + text + "\x1b[0m"
}

// say writes one line, indented by `in` spaces.
func (p *page) say(in int, t tone, format string, args ...any) {
	p.row(in, cell{fmt.Sprintf(format, args...), t})
}

// cellsOf converts values to cells without control characters. Values that are not cells are plain.
func cellsOf(values []any) (cells []cell) {
	for _, v := range values {
		c, isCell := v.(cell)
		if !isCell {
			c.text = fmt.Sprint(v)
		}
		cells = append(cells, cell{clean(c.text), c.tone})
	}
	return cells
}

// row writes cells or other values with a space between them.
func (p *page) row(in int, values ...any) {
	texts := xslices.Map(cellsOf(values), func(c cell) string { return p.paint(c.tone, c.text) })
	p.b.WriteString(strings.Repeat(" ", in) + joined(" ", texts...) + "\n")
}

// wrapped writes a text in as many lines as it needs, beside a label in the first one. It writes
// nothing if the text is empty.
func (p *page) wrapped(in int, label cell, t tone, text string) {
	below := in
	if label.text != "" {
		below += utf8.RuneCountInString(label.text) + 1
	}
	for n, line := range p.wrap(below, text) {
		if n == 0 {
			p.row(in, label, cell{line, t})
		} else {
			p.row(below, cell{line, t})
		}
	}
}

// wrap breaks a text into lines for an indentation. A word that is too long stays whole.
func (p *page) wrap(in int, text string) (lines []string) {
	room := max(40, p.columns-in)
	for _, word := range strings.Fields(clean(text)) {
		last := len(lines) - 1
		if last < 0 || (p.columns > 0 && utf8.RuneCountInString(lines[last]+" "+word) > room) {
			lines = append(lines, word)
		} else {
			lines[last] += " " + word
		}
	}
	return lines
}

func (p *page) gap() { p.b.WriteByte('\n') }

// heading starts a section.
func (p *page) heading(format string, args ...any) {
	if p.b.Len() > 0 {
		p.gap()
	}
	p.say(0, bold, format, args...)
}

// label writes a line with a label in its own column; nothing if the text is empty.
func (p *page) label(name string, t tone, text string) {
	if text != "" {
		p.row(2, cell{fmt.Sprintf("%-9s", name), dim}, cell{text, t})
	}
}

// clock formats a time of day. It adds the date if that is not today.
func (p *page) clock(t, now time.Time) string {
	t, now = t.In(p.zone), now.In(p.zone)
	if t.Year() == now.Year() && t.YearDay() == now.YearDay() {
		return t.Format("15:04:05 MST")
	}
	return t.Format("2006-01-02 15:04:05 MST")
}

// ago formats a past time with its age.
func (p *page) ago(t, now time.Time) string {
	if t.IsZero() {
		return "at an unknown time"
	}
	return fmt.Sprintf("%s (%s ago)", p.clock(t, now), long(now.Sub(t)))
}

// moment formats a future time with the remaining time.
func (p *page) moment(t, now time.Time) string {
	return fmt.Sprintf("%s (in %s)", p.clock(t, now), long(t.Sub(now)))
}

// long formats a duration in its largest unit.
func long(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%d s", max(0, d/time.Second))
	}
	return days(d)
}

func (p *page) instant(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.In(p.zone).Format("2006-01-02 15:04:05 MST")
}

// table aligns its columns. An empty cell shows as "-". A table without rows is not printed.
type table struct {
	head []string
	rows [][]cell
}

func (t *table) add(values ...any) { t.rows = append(t.rows, cellsOf(values)) }

func (p *page) table(in int, t *table) {
	if len(t.rows) == 0 {
		return
	}
	width, head := make([]int, len(t.head)), make([]cell, len(t.head))
	for n, h := range t.head {
		width[n], head[n] = utf8.RuneCountInString(h), cell{h, dim}
	}
	for _, r := range t.rows {
		for n := range r {
			r[n].text = clean(r[n].text)
			width[n] = max(width[n], utf8.RuneCountInString(r[n].text))
		}
	}
	p.tableRow(in, head, width)
	for _, r := range t.rows {
		p.tableRow(in, r, width)
	}
}

func (p *page) tableRow(in int, cells []cell, width []int) {
	p.b.WriteString(strings.Repeat(" ", in))
	pad := 0
	for n, c := range cells {
		if c.text == "" {
			c = cell{"-", dim}
		}
		p.b.WriteString(strings.Repeat(" ", pad))
		p.b.WriteString(p.paint(c.tone, c.text))
		pad = width[n] - utf8.RuneCountInString(c.text) + 2
	}
	p.b.WriteByte('\n')
}

// clean removes control characters, because an error from a server must not move the cursor.
func clean(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Cf, r) { // Cf: what changes the direction of a text, or cannot be seen
			return ' '
		}
		return r
	}, s)
}
