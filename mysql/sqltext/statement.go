package sqltext

import (
	"fmt"
	"strings"
	"time"
)

// Statement is SQL, together with the text that may be logged: without passwords.
type Statement struct{ SQL, Redacted string }

// Plain formats a statement that contains no secret.
func Plain(format string, args ...any) Statement {
	s := fmt.Sprintf(format, args...)
	return Statement{s, s}
}

// Builder writes a statement that contains secrets.
type Builder struct{ sql, shown strings.Builder }

// Add appends formatted text.
func (b *Builder) Add(format string, args ...any) {
	s := fmt.Sprintf(format, args...)
	b.sql.WriteString(s)
	b.shown.WriteString(s)
}

// Secret appends a string literal that is never logged.
func (b *Builder) Secret(before, value string) {
	b.sql.WriteString(before + Quote(value))
	b.shown.WriteString(before + "***")
}

// Statement returns what was written.
func (b *Builder) Statement() Statement { return Statement{b.sql.String(), b.shown.String()} }

// WholeSeconds rounds a duration up to whole seconds, at least one.
func WholeSeconds(d time.Duration) int {
	return max(1, int((d+time.Second-1)/time.Second))
}
