package binlog

import (
	"regexp"
	"slices"
	"strings"
)

// words are the tokens of SQL without spaces and comments. They end with [unread] at the first
// text that a server might split in another way.
type words []string

// mostWords limits the words that are read of a text.
const mostWords = 10_000

// unread stands for the rest of a text, which may contain anything.
const unread = "/*!*/"

// The parts of SQL that have the same end on each server and in each sql_mode. That is not true of
// executable comments, of backslashes in quotes, of square brackets, or of 1e1 before a letter.
const (
	identifier = "(?:`(?:[^`\\x00]|``)+`|[A-Za-z_$\\x{80}-\\x{ffff}]" + namePart + ")"
	namePart   = `[\w$\x{80}-\x{ffff}]*`
	quoted     = `'(?:[^'\\\x00]|'')*'|"(?:[^"\\\x00]|"")*"`
	gap        = `[ \t\r\n]+|(?:#|--[ \t])[^\n\x00]*|--\r?\n|/\*[^\x00]*?\*/`
)

var (
	qualifiedName = regexp.MustCompile(`^(?:(` + identifier + `)\.)?(` + identifier + `)$`)
	nextWord      = regexp.MustCompile(`^(?:(` + gap + `)|` + identifier + `(?:\.` + identifier + `)?|` + quoted +
		`|(\d` + namePart + `)|[-+*/%=<>!&|^~(),.:@])`)
	executable = regexp.MustCompile(`^/\*[Mm]?!`)
)

// serversTemporary is how a server writes the keyword when it drops the tables of a session.
const serversTemporary = "/*!40005 TEMPORARY */"

// wordsOf splits a text in UTF-8.
func wordsOf(text string) (list words) {
	for text != "" {
		found := nextWord.FindStringSubmatch(text)
		switch {
		case found == nil, len(list) == mostWords, strings.Trim(found[2], "0123456789") != "":
			return append(list, unread)
		case found[0] == serversTemporary:
			list = append(list, "TEMPORARY")
		case executable.MatchString(text), found[0] == "/" && strings.HasPrefix(text, "/*"):
			return append(list, unread)
		case found[0] == "-" && strings.HasPrefix(text, "--"): // a comment before a control character
			return append(list, unread)
		case found[1] == "":
			list = append(list, found[0])
		}
		text = text[len(found[0]):]
	}
	return list
}

// after returns the words after the given ones, in any case. Each of those can list alternatives
// with |, and is optional if one of them is empty.
func (w words) after(pattern ...string) (rest words, matches bool) {
	for _, choices := range pattern {
		list := strings.Split(choices, "|")
		switch {
		case len(w) > 0 && w[:1].has(list...):
			w = w[1:]
		case !slices.Contains(list, ""):
			return nil, false
		}
	}
	return w, true
}

func (w words) beginsWith(pattern ...string) bool {
	_, matches := w.after(pattern...)
	return matches
}

func (w words) are(pattern ...string) bool {
	rest, matches := w.after(pattern...)
	return matches && len(rest) == 0
}

// has reports whether one of some keywords occurs.
func (w words) has(keywords ...string) bool {
	return slices.ContainsFunc(w, func(word string) bool {
		return slices.ContainsFunc(keywords, func(keyword string) bool { return strings.EqualFold(word, keyword) })
	})
}

// splitName reads a word such as a.`b`. schema is empty if the word has only one name.
func splitName(word string) (schema, name string, ok bool) {
	parts := qualifiedName.FindStringSubmatch(word)
	if parts == nil {
		return "", "", false
	}
	return unquoted(parts[1]), unquoted(parts[2]), true
}

// unquoted returns the name in a word. Double quotes enclose a name under ANSI_QUOTES.
func unquoted(word string) string {
	if len(word) < 2 || (word[0] != '`' && word[0] != '"') {
		return word
	}
	return strings.ReplaceAll(word[1:len(word)-1], word[:1]+word[:1], word[:1])
}
