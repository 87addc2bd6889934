package lease

import (
	"testing"
	"time"
)

func TestAPauseBetweenTheReadingsOfTwoClocksIsNoJump(t *testing.T) {
	for pauseAt := range 5 {
		var ran time.Duration
		calls, start := 0, time.Now()
		read := func() time.Duration {
			if calls++; calls == pauseAt+1 {
				ran += 2 * time.Second
			}
			return ran
		}
		clock := func() Instant {
			return readTogether(func() (_, _ time.Duration) { return read(), read() },
				func() time.Time { return start.Add(read()) })
		}
		if what := jumped(Instant{Wall: start.Round(0)}, clock()); what != "" {
			t.Errorf("a pause before reading %d: %s", pauseAt+1, what)
		}
	}
}
