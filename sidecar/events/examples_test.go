package events_test

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/sidecar/events"
)

func TestTheExampleTemplatesProduceJSON(t *testing.T) {
	at := time.Date(2027, 1, 8, 3, 0, 0, 0, time.UTC)
	x := event.Event{ID: 1, At: at, Kind: event.FindingAppeared, Cluster: "main", Server: "db1:3306",
		Code:    "DeadMaster",
		Message: `primary "db1" is dead`, Details: map[string]string{"priority": "1"}}
	cleared, started := x, x
	cleared.Kind, started.Kind, started.Details = event.FindingCleared, event.RecoveryStarted, nil
	for _, tc := range []struct {
		file string
		x    event.Event
		want string // a part of the body; "": no body
	}{
		{"slack", x, `{"text":"*main* primary \"db1\" is dead"}`},
		{"slack", event.Event{Message: "<!channel> <http://evil.example|log in>"},
			`&lt;!channel&gt; &lt;http://evil.example|log in&gt;`},
		{"slack", event.Event{Message: "n1 became the leader."}, `"*Remora* n1 became the leader."`},
		{"alertmanager", x, `"severity":"critical"`},
		{"alertmanager", x, `"endsAt":"2027-01-15T03:00:00Z"`},
		{"alertmanager", cleared, `"endsAt":"2027-01-08T03:00:00Z"`},
		{"alertmanager", started, ""},
	} {
		text, err := os.ReadFile("../../examples/webhooks/" + tc.file + ".tmpl")
		if err != nil {
			t.Fatal(err)
		}
		body, err := events.ParseBody(string(text))
		if err != nil {
			t.Fatal(err)
		}
		var raw, compact bytes.Buffer
		if err := body.Execute(&raw, &tc.x); err != nil {
			t.Fatal(err)
		}
		if tc.want == "" {
			if strings.TrimSpace(raw.String()) != "" {
				t.Errorf("%s produces %s", tc.file, raw.String())
			}
			continue
		}
		if err := json.Compact(&compact, raw.Bytes()); err != nil || !strings.Contains(compact.String(), tc.want) {
			t.Errorf("%s produces %s, want %s: %v", tc.file, raw.String(), tc.want, err)
		}
	}
}
