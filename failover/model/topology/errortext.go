package topology

import (
	"regexp"
	"strings"
)

// operation is how Go begins the error of a request or of a network connection:
// `Get "http://…": dial tcp 10.0.0.1:3306: connect: connection refused`.
var operation = regexp.MustCompile(`(?:\b(?:Get|Head|Post|Put|Delete) "[^"]*": )?` +
	`\b(?:dial|read|write) (?:tcp|unix)[46]?(?: (?:\S+->)?(\S+))?: (?:(?:connect|read|write): )?`)

var plainWords = strings.NewReplacer(
	"context deadline exceeded", "timed out",
	"i/o timeout", "timed out",
	"connection refused", "it refused the connection",
	"connection reset by peer", "it closed the connection",
	"broken pipe", "it closed the connection",
	"no such host", "the host name is unknown",
)

// ErrorText describes an error for people who do not know Go: "10.0.0.1:3306: no answer in time".
// Logs contain the error itself.
func ErrorText(err error) string {
	text := operation.ReplaceAllStringFunc(err.Error(), func(found string) string {
		if addr := operation.FindStringSubmatch(found)[1]; addr != "" {
			return addr + ": "
		}
		return ""
	})
	return plainWords.Replace(text)
}
