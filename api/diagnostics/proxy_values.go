package diagnostics

import (
	"strconv"
	"strings"
)

// MeansProxyValue reports whether a written value is a spelling of a runtime value of ProxySQL. Its
// memory and its disk keep what a person has written, such as 1 for true.
func MeansProxyValue(written, runtime string) bool {
	switch runtime {
	case "true":
		return written == "1" || strings.EqualFold(written, runtime)
	case "false":
		return written == "0" || strings.EqualFold(written, runtime)
	}
	whole, _, _ := strings.Cut(written, ".")
	number, err := strconv.Atoi(whole)
	return written == runtime || (err == nil && strconv.Itoa(number) == runtime)
}
