package diagnostics

import (
	"strings"
	"testing"
	"time"
)

func TestADeclarationIsSuggestedOnlyWithEvidence(t *testing.T) {
	now := time.Now()
	counted := PinnedSessions{User: "app", Count: 1, MayGain: true, State: StateUse{CountedSince: now.Add(-time.Hour)}}
	uncounted := PinnedSessions{User: "app", Count: 1, MayGain: true}
	seenElsewhere := PinnedSessions{User: "app", State: StateUse{IsSeen: true}}
	read := StoredPrograms{WereRead: true}
	for _, c := range []struct {
		list     []PinnedSessions
		programs StoredPrograms
		want     string
	}{
		{[]PinnedSessions{counted, {User: "job", State: StateUse{IsSeen: true}}}, read, "1h0m0s, and no stored program"},
		{[]PinnedSessions{counted, seenElsewhere}, read, "its statements have used"},
		{[]PinnedSessions{counted, uncounted}, read, "does not know"},
		{[]PinnedSessions{counted}, StoredPrograms{}, "could not read"},
		{[]PinnedSessions{counted}, StoredPrograms{WereRead: true, Hidden: 2}, "cannot read 2 stored"},
		{[]PinnedSessions{counted}, StoredPrograms{WereRead: true, Stateful: 1}, "1 stored program or view contains"},
	} {
		got := StatelessAdvice(c.list, c.programs, now)
		if len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Fatalf("%q, want %q", got, c.want)
		}
		if isSuggested := strings.Contains(got[0], "consider"); isSuggested != strings.Contains(c.want, "no stored") {
			t.Errorf("suggested: %t in %q", isSuggested, got[0])
		}
	}
}
