package phrase

import (
	"fmt"
	"regexp"
	"strings"
)

var wordForms = regexp.MustCompile(`\{(\w+)\|(\w+)\}`)

// Title fills in a template such as "SUBJECT {is|are} down" for one or more subjects. It names at
// most three of them.
func Title(template string, subjects ...string) string {
	form, names := "$1", List(subjects)
	if len(subjects) > 1 {
		form = "$2"
	}
	if len(subjects) > 3 {
		names = fmt.Sprintf("%s and %d others", subjects[0], len(subjects)-1)
	}
	return strings.ReplaceAll(wordForms.ReplaceAllString(template, form), "SUBJECT", names)
}
