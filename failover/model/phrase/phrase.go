// Package phrase formats parts of messages, so that all packages write them in the same way.
package phrase

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// Duration formats a duration with its unit: "12 ms", "1.5 s", "42 s", "4m10s".
func Duration(d time.Duration) string {
	switch {
	case d <= 0:
		return "0 ms"
	case d < time.Millisecond:
		return "<1 ms"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	default:
		return d.Truncate(time.Second).String()
	}
}

// UpperBound is [Duration] for a limit, which must not be rounded down.
func UpperBound(d time.Duration) string { return Duration((d + unitOf(d) - 1).Truncate(unitOf(d))) }

// LowerBound is [Duration] for a minimum, which must not be rounded up.
func LowerBound(d time.Duration) string { return Duration(d.Truncate(unitOf(d))) }

// unitOf returns the precision with which [Duration] shows a duration.
func unitOf(d time.Duration) time.Duration {
	switch {
	case d < time.Second:
		return time.Millisecond
	case d < 10*time.Second:
		return 100 * time.Millisecond
	}
	return time.Second
}

var durations = regexp.MustCompile(`<?([0-9]+[hm])*[0-9]+(\.[0-9]+)? ?(µs|ms|s|m|h)\b`)

// rates are the speeds of an applier.
var rates = regexp.MustCompile(`[0-9]+( transactions)? a second, and receives [0-9]+`)

// WithoutMeasurements removes all durations and rates from a text. They change all the time, so use
// it to find out whether a reader needs the text again.
func WithoutMeasurements(text string) string {
	if strings.Contains(text, " a second") {
		text = rates.ReplaceAllString(text, "")
	}
	for n := 1; n < len(text); n++ { // most texts have none, and the regular expression is slow
		before := strings.TrimSuffix(text[:n], " ")
		isUnit := strings.IndexByte("hms\xc2", text[n]) >= 0 // the last one is the first byte of µ
		if isUnit && before != "" && unicode.IsDigit(rune(before[len(before)-1])) {
			return durations.ReplaceAllString(text, "")
		}
	}
	return text
}

// Plural returns a number with the words that fit it: "1 replica is", "2 replicas are".
func Plural[N int | uint64](n N, one, many string) string {
	if n == 1 {
		many = one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Count is [Plural] for a noun whose plural ends with s.
func Count[N int | uint64](n N, noun string) string { return Plural(n, noun, noun+"s") }

// List joins names: "a, b and c". It returns "" for none.
func List[T ~string](names []T) string {
	var b strings.Builder
	for i, name := range names {
		if i > 0 && i == len(names)-1 {
			b.WriteString(" and ")
		} else if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(string(name))
	}
	return b.String()
}

// When formats a text if the condition holds. Otherwise it returns "".
func When(condition bool, format string, args ...any) string {
	if !condition {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// Quote quotes a name from outside. It also escapes backticks, because they mark commands.
func Quote(name string) string { return strings.ReplaceAll(fmt.Sprintf("%q", name), "`", `\x60`) }

// Colon returns ": text", or "" for an empty text.
func Colon(text string) string { return When(text != "", ": %s", text) }

// Sentence adds a capital letter at the start, unless that is a name, and a full stop.
func Sentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.TrimSuffix(Capitalize(text), ".") + "."
}

// Capitalize makes the first letter a capital, unless the text begins with a name.
func Capitalize(text string) string {
	if first, _, _ := strings.Cut(text, " "); first == "" || strings.ContainsAny(first, ":_.`0123456789") {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// Clause is the opposite of [Sentence]. The text must not be empty.
func Clause(text string) string {
	if !strings.HasPrefix(text, "ProxySQL") && !strings.HasPrefix(text, "Remora") {
		text = strings.ToLower(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(text, ".")
}

// Clip shortens a text to a number of bytes, and marks that with an ellipsis.
func Clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "…"
}

// ClusterOrAll returns "cluster NAME", or "all clusters" for an empty name.
func ClusterOrAll(name string) string {
	return cmp.Or(When(name != "", "cluster %s", name), "all clusters")
}

// Bytes formats a size with decimal units: "1.2 GB".
func Bytes(n uint64) string {
	size, unit := float64(n)/1e6, "MB"
	for _, larger := range []string{"GB", "TB"} {
		if size >= 1000 {
			size, unit = size/1000, larger
		}
	}
	return fmt.Sprintf("%.1f %s", size, unit)
}
