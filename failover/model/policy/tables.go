package policy

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// TablePatterns are shell patterns for the names of tables, which have the form DATABASE.TABLE.
type TablePatterns []string

// Match reports whether a pattern matches a table.
func (l TablePatterns) Match(table string) bool {
	const slash = "\x00" // path.Match treats a slash as a separator, but a name may contain one
	return slices.ContainsFunc(l, func(pattern string) bool {
		matches, _ := path.Match(strings.ReplaceAll(pattern, "/", slash), strings.ReplaceAll(table, "/", slash))
		return matches || pattern == table
	})
}

// MatchAllOf reports whether a pattern matches every table of a database.
func (l TablePatterns) MatchAllOf(database string) bool {
	return slices.ContainsFunc(l, func(pattern string) bool {
		databases, isWhole := strings.CutSuffix(pattern, ".*")
		return isWhole && TablePatterns{databases}.Match(database)
	})
}

func (l TablePatterns) validate(key string, bad func(key string, value any, allowed string)) {
	for n, pattern := range l {
		database, table, _ := strings.Cut(pattern, ".")
		if _, err := path.Match(pattern, ""); err != nil || database == "" || table == "" {
			bad(fmt.Sprintf("%s[%d]", key, n), fmt.Sprintf("%q", pattern), "DATABASE.TABLE, such as shop.cache or archive.*")
		}
	}
}
