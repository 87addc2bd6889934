package tables

import (
	"encoding/csv"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func csvOf(t rapid.TB, res Result) string {
	var out strings.Builder
	if err := res.WriteCSV(&out, func(text string) string { return text }); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// cellsOf splits a file as a spreadsheet does that knows some separators. If it honors quotes, they
// count only at the start of a cell.
func cellsOf(file, separators string, honorsQuotes bool) (cells []string) {
	cell, isQuoted, isStart := "", false, true
	for rest := []rune(file); len(rest) > 0; rest = rest[1:] {
		c, wasStart := rest[0], isStart
		isStart = false
		switch {
		case isQuoted && c == '"' && len(rest) > 1 && rest[1] == '"':
			cell, rest = cell+`"`, rest[1:]
		case isQuoted && c == '"':
			isQuoted = false
		case wasStart && honorsQuotes && c == '"':
			isQuoted = true
		case !isQuoted && strings.ContainsRune(separators+"\r\n", c):
			cells, cell, isStart = append(cells, cell), "", true
		default:
			cell += string(c)
		}
	}
	return append(cells, cell)
}

var (
	// formula matches a cell that is a formula after a spreadsheet has trimmed it.
	formula = regexp.MustCompile("^[ \t\r\n\"\x00\u00a0\ufeff]*[-=+@＝]")
	// generatedNumber matches the negative numbers of anyResult, which its texts cannot contain.
	generatedNumber = regexp.MustCompile(`^[\s"]*-7`)
)

func anyResult(t *rapid.T) Result {
	text := rapid.StringOfN(rapid.RuneFrom([]rune("=+-@＝,;\t\r\n\"' \x00\u00a0\ufeffa1(ü")), 0, 8, -1)
	value := rapid.OneOf(text.AsAny(), rapid.SampledFrom([]any{nil, int64(-7), int64(3), -7.5, 1e21}))
	res := Result{Columns: rapid.SliceOfN(text, 2, 4).Draw(t, "columns")}
	res.Rows = rapid.SliceOfN(rapid.SliceOfN(value, len(res.Columns), len(res.Columns)), 0, 4).Draw(t, "rows")
	return res
}

func TestNoTextBecomesAFormulaWithAnySeparator(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		file := csvOf(t, anyResult(t))
		for _, separators := range []string{",", ";", "\t", ",;", ";\t", ",;\t"} {
			for _, cell := range append(cellsOf(file, separators, true), cellsOf(file, separators, false)...) {
				if formula.MatchString(cell) && !generatedNumber.MatchString(cell) {
					t.Fatalf("split at %q, the file %q has the formula %q", separators, file, cell)
				}
				if strings.HasPrefix(cell, "-") && strings.Contains(cell, "(") {
					t.Fatalf("split at %q, a number and a text in %q form the call %q", separators, file, cell)
				}
			}
		}
	})
}

func TestCSVKeepsNumbersAndAddsOnlyApostrophesToTexts(t *testing.T) {
	normalize := strings.NewReplacer("'", "", "\r", "").Replace // the reader turns \r\n into \n
	rapid.Check(t, func(t *rapid.T) {
		res := anyResult(t)
		records, err := csv.NewReader(strings.NewReader(csvOf(t, res))).ReadAll()
		if err != nil || len(records) != 1+len(res.Rows) {
			t.Fatalf("%d records: %v", len(records), err)
		}
		for i, row := range res.Rows {
			for n, value := range row {
				field := records[1+i][n]
				number, err := strconv.ParseFloat(strings.TrimPrefix(field, " "), 64)
				isSame := field == ""
				switch v := value.(type) {
				case string:
					isSame = normalize(field) == normalize(v)
				case int64:
					isSame = err == nil && number == float64(v)
				case float64:
					isSame = err == nil && number == v
				}
				if !isSame {
					t.Fatalf("%#v became %q", value, field)
				}
			}
		}
	})
}

func TestCSVChangesOnlyWhatCouldBeAFormula(t *testing.T) {
	for want, row := range map[string][]any{
		"db-1:3306,0-1-5,a = b --force": {"db-1:3306", "0-1-5", "a = b --force"},
		"x;'=1+1;y":                     {"x;=1+1;y"},
		"-1,'-1,-0.5":                   {int64(-1), "-1", -0.5},
		`" -1",2+f()`:                   {int64(-1), "2+f()"},
	} {
		if got := csvOf(t, Result{Columns: []string{"=a"}, Rows: [][]any{row}}); got != "'=a\n"+want+"\n" {
			t.Errorf("%q: got %q, want %q", row, got, want)
		}
	}
}
