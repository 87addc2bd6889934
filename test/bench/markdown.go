package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// table has cells by row and column, both in the order of their first use.
type table struct {
	title         string
	rows, columns []string
	cells         map[[2]string]string
}

func (t *table) set(row, column, text string) {
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	if !slices.Contains(t.columns, column) {
		t.columns = append(t.columns, column)
	}
	t.cells[[2]string{row, column}] = text
}

func (t *table) String() string {
	line := func(first string, rest []string) string {
		return "| " + first + " | " + strings.Join(rest, " | ") + " |\n"
	}
	text := line(t.title, t.columns) + strings.Repeat("|---", len(t.columns)+1) + "|\n"
	for _, row := range t.rows {
		text += line(row, xslices.Map(t.columns, func(column string) string { return t.cells[[2]string{row, column}] }))
	}
	return text
}

// Tables returns the figures in Markdown, as docs/internals/benchmarks.md shows them. A comparison
// has its own table, with a column for each tool. All others share one, with a column for each kind
// of server.
func (r *Report) Tables() string {
	var tables []*table
	for _, res := range r.Results {
		name, isBaseline := strings.CutSuffix(res.Name, ofBaseline)
		set := func(figure, text string) {
			title, row, column := "measurement", fmt.Sprintf("`%s`: %s", name, figure), cmp.Or(res.Servers, "simulated servers")
			if tool, event, isComparison := strings.Cut(figure, ofTool); isComparison {
				title, row, column = fmt.Sprintf("`%s`, %s", name, res.Servers), event, tool
			}
			if isBaseline {
				column += ", baseline"
			}
			t, exists := xslices.Find(tables, func(t *table) bool { return t.title == title })
			if !exists {
				t = &table{title: title, cells: map[[2]string]string{}}
				tables = append(tables, t)
			}
			t.set(row, column, text)
		}
		for _, f := range res.Figures {
			set(f.Name+" ("+f.Unit+")", fmt.Sprintf("%s / **%s** / %s", number(f.Summary.Min), number(f.Summary.Median),
				number(f.Summary.Max)))
		}
		for _, c := range res.Counts {
			set(c.Name, strconv.Itoa(c.N))
		}
	}
	return xslices.Join(tables, "\n", (*table).String)
}

// number has at least two significant digits.
func number(v float64) string {
	if v < 10 {
		return fmt.Sprintf("%.2g", v)
	}
	return fmt.Sprintf("%.0f", v)
}
