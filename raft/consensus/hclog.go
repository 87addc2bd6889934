package consensus

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// quiet is how long repeated messages of Raft about the same peer are suppressed. Otherwise an
// unreachable peer would cause six per second.
const quiet = 5 * time.Second

// hclogger returns a logger for Raft that writes to slog.
func hclogger(to *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Trace, Output: io.Discard})
	l.RegisterSink(newSlogSink(to))
	return l
}

func newSlogSink(to *slog.Logger) *slogSink {
	return &slogSink{to: to, seen: map[string]*repeatedMessage{}}
}

// slogSink implements hclog.SinkAdapter.
type slogSink struct {
	to   *slog.Logger
	mu   sync.Mutex
	seen map[string]*repeatedMessage
}

type repeatedMessage struct {
	at   time.Time // time of the last written message
	held int       // number of suppressed messages since then
}

// Accept implements hclog.SinkAdapter. It converts the level and keeps the attributes.
func (s *slogSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	ctx, lvl := context.Background(), slogLevel(level)
	if !s.to.Enabled(ctx, lvl) {
		return
	}
	attrs := make([]any, 0, len(args)+2)
	key := msg
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			a = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
		if i%2 == 1 && args[i-1] == "peer" {
			key += fmt.Sprint(" ", a)
		}
		attrs = append(attrs, a)
	}
	if lvl >= slog.LevelWarn {
		held, write := s.admit(key, time.Now())
		if !write {
			return
		}
		if held > 0 {
			attrs = append(attrs, "repeated", held)
		}
	}
	s.to.Log(ctx, lvl, "raft: "+msg, attrs...)
}

// admit reports whether a message is written, and how many equal ones were suppressed before.
func (s *slogSink) admit(key string, now time.Time) (held int, write bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, ok := s.seen[key]
	if !ok {
		s.seen[key] = &repeatedMessage{at: now}
		return 0, true
	}
	if now.Sub(c.at) < quiet {
		c.held++
		return 0, false
	}
	held, c.held, c.at = c.held, 0, now
	return held, true
}

// slogLevel turns errors into warnings. Raft logs an error for each peer that restarts, but cannot
// know the effect on clients. The sidecar reports that itself.
func slogLevel(l hclog.Level) slog.Level {
	const step = slog.LevelWarn - slog.LevelInfo // both packages have the same levels in the same order
	return min(slog.LevelWarn, slog.LevelInfo+slog.Level(l-hclog.Info)*step)
}
