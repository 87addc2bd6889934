package topology

import (
	"fmt"
	"math"
	"time"
)

// Forever means "infinite". It also represents timeouts that are too long for a Duration.
const Forever = Duration(math.MaxInt64)

// Duration is a time.Duration that is written as text in JSON and YAML: "250ms".
type Duration time.Duration

// D returns the time.Duration.
func (d Duration) D() time.Duration { return time.Duration(d) }

// Endless reports whether a timeout is at least 30 days, which is longer than any recovery or
// lease.
func (d Duration) Endless() bool { return d >= Duration(30*24*time.Hour) }

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText returns the duration in the format of Go: "1m30s". A negative duration is written as
// "0s", so that UnmarshalText accepts every result. Two times can be in an unexpected order, and
// that must not prevent a command from being stored.
func (d Duration) MarshalText() ([]byte, error) { return []byte(max(d, 0).String()), nil }

// UnmarshalText reads the format of MarshalText. A negative duration is an error.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("%q is not a duration such as 250ms, 10s or 5m", text)
	}
	if v < 0 {
		return fmt.Errorf("%q is negative; the minimum is 0s", text)
	}
	*d = Duration(v)
	return nil
}
