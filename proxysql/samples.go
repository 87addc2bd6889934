package proxysql

import (
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/remora-ha/remora/doctor"
)

// sample stands for statements of an application.
type sample struct {
	verb  doctor.VerbSet
	forms [2]string // its text and its digest
	// isSpecific is true if it was made from the pattern of a rule.
	isSpecific bool
}

var plainStatements = []string{
	"SELECT a FROM t WHERE b = 1", "INSERT INTO t (a) VALUES (1)", "UPDATE t SET a = 1 WHERE b = 1", "DELETE FROM t WHERE b = 1",
	"REPLACE INTO t (a) VALUES (1)", "CREATE TABLE t (a INT)", "ALTER TABLE t ADD b INT", "DROP TABLE t", "TRUNCATE TABLE t",
}

// maxSpecificSamples limits the work for each user, and maxExamples that for each pattern.
const maxSpecificSamples, maxExamples = 50, 8

// samplesFor returns a plain statement for each verb, in both cases. Writes that only a certain
// pattern matches follow, such as those to one table.
func samplesFor(rules []queryRule) (list []sample) {
	for _, text := range plainStatements {
		for _, text := range []string{text, strings.ToLower(text)} {
			list = append(list, sample{verb: verbOf(text), forms: [2]string{text, strings.ReplaceAll(text, "1", "?")}})
		}
	}
	limit := len(list) + maxSpecificSamples
	for _, r := range rules {
		for _, text := range r.examples() {
			s := sample{verb: verbOf(text), forms: [2]string{text, text}, isSpecific: true}
			if s.verb&^doctor.Reads != 0 && len(list) < limit && !slices.Contains(list, s) {
				list = append(list, s)
			}
		}
	}
	return list
}

// verbOf returns an empty set for a text that is no statement with a known verb.
func verbOf(text string) doctor.VerbSet {
	words := strings.Fields(strings.ToUpper(text))
	if len(words) < 2 || !slices.Contains(doctor.Verbs, words[0]) {
		return 0
	}
	return 1 << slices.Index(doctor.Verbs, words[0])
}

// examples returns texts that the patterns of a rule match, if the rule can change their way.
func (r *queryRule) examples() (list []string) {
	for _, pattern := range r.patterns {
		if pattern == nil || r.isNegated || (r.destination == nil && r.flagOut == nil) {
			continue
		}
		if tree, err := syntax.Parse(strings.TrimPrefix(pattern.String(), "(?i)"), syntax.Perl); err == nil {
			list = append(list, examplesOf(tree)...)
		}
	}
	return list
}

// examplesOf returns short texts for a part of a pattern. They have a space wherever one is
// allowed, so that their words stay apart.
func examplesOf(part *syntax.Regexp) (list []string) {
	switch part.Op { //nolint:exhaustive // the others match no character
	case syntax.OpLiteral:
		return []string{string(part.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{" "}
	case syntax.OpCharClass:
		return exampleOfClass(part.Rune)
	case syntax.OpCapture, syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat:
		return examplesOf(part.Sub[0])
	case syntax.OpAlternate:
		for _, sub := range part.Sub {
			list = append(list, examplesOf(sub)...)
		}
		return list
	case syntax.OpConcat:
		list = []string{""}
		for _, sub := range part.Sub {
			var longer []string
			for _, end := range examplesOf(sub) {
				for _, start := range list {
					longer = append(longer, start+end)
				}
			}
			list = longer[:min(len(longer), maxExamples)]
		}
		return list
	}
	return []string{""}
}

// exampleOfClass takes pairs of the first and the last character of a range.
func exampleOfClass(ranges []rune) []string {
	for pair := range slices.Chunk(ranges, 2) {
		if pair[0] <= ' ' && ' ' <= pair[1] {
			return []string{" "}
		}
	}
	if len(ranges) == 0 {
		return nil
	}
	return []string{string(ranges[len(ranges)-2])}
}
