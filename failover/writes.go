package failover

import "strings"

// String returns the answer with its cause and the action.
func (w Writes) String() string {
	words := map[Possible]string{
		WritesPossible: "clients can write", WritesPartly: "some clients cannot write",
		WritesImpossible: "nobody can write", WritesUnknown: "it is not known whether clients can write",
	}[w.Possible]
	if w.Cause != "" {
		words += ". " + w.Cause
	}
	if w.Remedy != "" {
		words += " Remora waits for you: " + w.Remedy
	}
	return strings.TrimSuffix(words, ".")
}
