package workload

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

var (
	placeholder = regexp.MustCompile(`\$[a-zA-Z]+`)

	// Words are what FULLTEXT indexes contain.
	Words = []string{"harbour", "lantern", "meadow", "pebble", "quartz", "thimble"}
	texts = []string{`''`, `' '`, `'plain'`, `'PLAIN'`, `'plain  '`, `'O''Neill said "no"'`, `'back\\slash'`, `'žluťoučký 😀 水'`,
		`'two\nlines;\r\n-- no comment'`, `'/* open'`, `'nul\0byte\Z'`, `'NULL'`, `'100%_?'`, `'a:1:{s:3:"key";b:1;}'`,
		`'\nDELIMITER //\n'`}
	// unusualNames are valid for tables and columns. The longest one is cut in InnoDB's list of keys.
	unusualNames = []string{"a--b", "x``y", "1e1", "select", "a.b", "a/b é", "trail$", "Mixed Case", "#x", "/*x", "it's", `a"b`,
		"a@002fb", "100%", "a;b", strings.Repeat("水", 42)}
	documents = []string{`'{}'`, `'[]'`, `'null'`, `'true'`, `'"text"'`, `'-0.0'`, `'{"b": 1, "a": [1, 2.0, null, {"c": "é😀"}]}'`,
		`'{"d": 18446744073709551615, "e": -9223372036854775808}'`, `'{"d": 1e308, "e": 0.1}'`, `'{"": "it''s \\" \\\\ \\n"}'`,
		`'{"theme": "dark", "tags": ["a", "b"], "d": 3}'`, `JSON_OBJECT('d', 19.90)`, `JSON_OBJECT('d', 1.0e0)`}
)

// fill replaces the placeholders in the statements of one transaction.
func (g *generator) fill(statements []string) []string {
	g.keys++
	list := make([]string, len(statements))
	for i, text := range statements {
		list[i] = placeholder.ReplaceAllStringFunc(text, g.value)
	}
	return list
}

func (g *generator) value(name string) string {
	switch name {
	case "$key": // the same in one transaction, and different in each other one
		return strconv.Itoa(1000 + g.keys)
	case "$A", "$B", "$C", "$D", "$X", "$Y": // a name, the same in the whole case
		return "`" + unusualNames[g.names[strings.Index("ABCDXY", name[1:])]] + "`"
	case "$rule":
		return pick(g, []string{"CASCADE", "SET NULL"})
	case "$id": // of an initial row
		return strconv.Itoa(1 + g.IntN(3))
	case "$n":
		return strconv.Itoa(g.IntN(1000))
	case "$price":
		return fmt.Sprintf("%d.%02d", g.IntN(500), g.IntN(100))
	case "$word":
		return pick(g, Words)
	case "$text":
		return pick(g, texts)
	case "$json":
		return pick(g, documents)
	case "$time":
		return fmt.Sprintf("'2026-%02d-%02d %02d:30:59.%06d'", 1+g.IntN(12), 1+g.IntN(28), g.IntN(24), g.IntN(1e6))
	case "$uuid":
		return fmt.Sprintf("'%08x-%04x-%d%03x-a%03x-%012x'", g.Uint32(), g.IntN(1<<16), pick(g, []int{1, 4, 7}), g.IntN(1<<12),
			g.IntN(1<<12), g.Int64N(1<<48))
	case "$UUID":
		if g.server.MariaDB && g.server.Release >= 100700 {
			return "UUID"
		}
		return "CHAR(36)"
	case "$UTF":
		return "DEFAULT CHARSET=utf8mb4"
	}
	panic("unknown placeholder " + name)
}
