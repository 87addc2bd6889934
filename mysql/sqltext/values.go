package sqltext

import "strings"

// quoted are the words after which an error of a server quotes a statement or a value. The quote
// may be cut off or contain quotes, so its end cannot be found.
var quoted = []string{"Query: ", "query: ", " near ", "Duplicate entry ", " value ", " value: ", " record '",
	"IDENTIFIED ",
	"PASSWORD=", "PASSWORD =", "PASSWORD(", "PASSWORD ("}

// WithoutValues returns an error text of a server without the statements and values that it quotes.
// They may contain passwords or personal data.
func WithoutValues(text string) string {
	var note string
	for _, words := range quoted {
		if at := strings.Index(text, words); at >= 0 {
			text, note = text[:at+len(words)], "[omitted: see the error on the server]"
		}
	}
	return text + note
}
