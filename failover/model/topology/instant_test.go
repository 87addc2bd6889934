package topology

import (
	"encoding/json"
	"testing"
	"time"
)

func TestMakeTimesWritable(t *testing.T) {
	for text, want := range map[string]string{
		"2026-01-02T03:04:05+01:00": "2026-01-02T03:04:05+01:00",
		"2026-01-02T03:04:05+24:00": "2026-01-01T03:04:05Z",
		"2026-01-02T03:04:05-23:60": "2026-01-03T03:04:05Z",
		"9999-12-31T23:59:59-24:00": "0001-01-01T00:00:00Z",
		"0000-01-01T00:00:00+24:00": "0001-01-01T00:00:00Z",
	} {
		var doc struct {
			At    time.Time
			List  []*struct{ At time.Time }
			Named map[string]struct{ At time.Time }
		}
		quoted := `{"At":"` + text + `"}`
		if err := json.Unmarshal([]byte(`{"At":"`+text+`","List":[null,`+quoted+`],"Named":{"a":`+quoted+`}}`),
			&doc); err != nil {
			t.Fatal(err)
		}
		MakeTimesWritable(&doc)
		for _, at := range []time.Time{doc.At, doc.List[1].At, doc.Named["a"].At} {
			if got, err := at.MarshalText(); string(got) != want {
				t.Errorf("%s became %s, want %s: %v", text, got, want, err)
			}
		}
	}
}
