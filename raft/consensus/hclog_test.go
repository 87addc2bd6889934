package consensus

import (
	"bytes"
	"log/slog"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
)

// Raft's log messages arrive in slog with their text and attributes, at most as warnings.
func TestRaftLog(t *testing.T) {
	var w bytes.Buffer
	strip := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	log := hclogger(slog.New(slog.NewTextHandler(&w, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: strip})))
	log.Trace("too much")
	log.Debug("detail", "term", 7)
	log.With("id", "3-9").Info("restored", "size", hclog.Fmt("%d / %d", 5, 9))
	log.Named("net").Warn("slow", "peer", "n2")
	log.Error("failed", "peer", "n2")
	log.Error("failed", "peer", "n2")
	log.Error("failed", "peer", "n3")
	want := `level=DEBUG msg="raft: detail" term=7
level=INFO msg="raft: restored" id=3-9 size="5 / 9"
level=WARN msg="raft: slow" peer=n2
level=WARN msg="raft: failed" peer=n2
level=WARN msg="raft: failed" peer=n3
`
	if diff := cmp.Diff(want, w.String()); diff != "" {
		t.Error(diff)
	}
}

// A repeated message is written only from time to time, with the number of suppressed ones.
func TestRepeatedMessagesAreSuppressed(t *testing.T) {
	s := &slogSink{seen: map[string]*repeatedMessage{}}
	now := time.Now()
	for i, want := range []struct {
		after time.Duration
		held  int
		write bool
	}{{0, 0, true}, {time.Second, 0, false}, {quiet - 1, 0, false}, {quiet, 2, true}, {quiet + 1, 0, false},
		{3 * quiet, 1, true}} {
		if held, write := s.admit("failed n2", now.Add(want.after)); held != want.held || write != want.write {
			t.Errorf("%d: %d %v, want %d %v", i, held, write, want.held, want.write)
		}
	}
}
