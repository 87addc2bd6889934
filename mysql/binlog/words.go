package binlog

import (
	"regexp"
	"slices"
	"strings"

	"github.com/DataDog/go-sqllexer"
)

// words are the tokens of SQL without spaces and comments. An executable comment is one word.
type words []string

// mostWords limits the words that are read of a text.
const mostWords = 10_000

// unread stands for the rest of a text that has more words, or an error.
const unread = "/*!*/"

// separateComments is needed because the lexer takes / and # for parts of a name.
var separateComments = strings.NewReplacer("/*", " /*", "#", " #")

func wordsOf(text string) (list words) {
	lexer := sqllexer.New(separateComments.Replace(text), sqllexer.WithDBMS(sqllexer.DBMSMySQL))
	for len(list) < mostWords {
		token := lexer.Scan()
		switch token.Type {
		case sqllexer.EOF:
			if strings.Contains(text, "\x00") { // the lexer stops there
				return append(list, unread)
			}
			return list
		case sqllexer.ERROR, sqllexer.INCOMPLETE_STRING:
			return append(list, unread)
		case sqllexer.SPACE, sqllexer.COMMENT:
		case sqllexer.MULTILINE_COMMENT:
			if isExecutable(token.Value) {
				list = append(list, token.Value)
			}
		default:
			list = append(list, token.Value)
		}
	}
	return append(list, unread)
}

func isExecutable(word string) bool {
	return strings.HasPrefix(word, "/*!") || strings.HasPrefix(word, "/*M!")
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

// identifier matches a name with or without backticks. A name that needs more is not recognized.
const identifier = "(?:`([^`]+)`|([\\w$]+))"

var qualifiedName = regexp.MustCompile(`^(?:` + identifier + `\.)?` + identifier + `$`)

// splitName reads a word such as a.`b`. schema is empty if the word has only one name.
func splitName(word string) (schema, name string, ok bool) {
	parts := qualifiedName.FindStringSubmatch(word)
	if parts == nil {
		return "", "", false
	}
	return parts[1] + parts[2], parts[3] + parts[4], true
}
