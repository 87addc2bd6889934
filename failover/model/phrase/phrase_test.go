package phrase

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestPhrases(t *testing.T) {
	for _, tt := range [][2]string{
		{Duration(-time.Second), "0 ms"}, {Duration(1500 * time.Millisecond), "1.5 s"}, {Duration(250 * time.Second), "4m10s"},
		{Count(1, "replica"), "1 replica"}, {Count(0, "replica"), "0 replicas"},
		{List([]string{"a"}), "a"}, {List([]string{"a", "b", "c"}), "a, b and c"},
		{Sentence("it is dead"), "It is dead."}, {Sentence("db1:3306 is dead."), "db1:3306 is dead."},
		{Clip("größe", 3), "gr…"},
	} {
		if tt[0] != tt[1] {
			t.Errorf("got %q, want %q", tt[0], tt[1])
		}
	}
}

func TestEveryDurationCanBeRemoved(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := time.Duration(rapid.Int64().Draw(t, "duration"))
		if got := WithoutMeasurements("3 sidecars for " + Duration(d) + "."); got != "3 sidecars for ." {
			t.Errorf("%s: %q", Duration(d), got)
		}
	})
}

func TestAQuotedNameMarksNoCommand(t *testing.T) {
	if got, want := Quote("a`b`\n"), `"a\x60b\x60\n"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
