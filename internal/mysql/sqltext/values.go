package sqltext

import "regexp"

// quoted matches the place from which an error of a server quotes a statement or a value. The quote
// may be cut off or contain quotes, so its end cannot be found.
var quoted = regexp.MustCompile(`(?s)(Query: |query: | near |Duplicate entry | value:? |IDENTIFIED |PASSWORD ?[=(]).*`)

// WithoutValues returns an error text of a server without the statements and values that it quotes.
// They may contain passwords or personal data.
func WithoutValues(text string) string {
	return quoted.ReplaceAllString(text, "${1}[omitted: see the error on the server]")
}
