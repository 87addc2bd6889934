package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/raft/ledger"
)

func TestEventsAreListed(t *testing.T) {
	at := time.Date(2027, 1, 8, 3, 0, 0, 0, time.UTC)
	node := &fakeNode{name: "n1", events: &ledger.Events{Last: 7, List: []event.Event{
		{ID: 5, At: at, Kind: event.RecoveryStarted, Cluster: "main", Message: "Started the failover of main."},
		{ID: 7, At: at, Kind: event.DowntimeEnded, Cluster: "main", Message: "Ended the downtime for db1:3306.", By: "ann (token ops)"},
	}}}
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	c.run(t, "events").want(t, 0, "2027-01-08 03:00:00 UTC main         recovery_started   Started the failover of main.",
		"Ended the downtime for db1:3306. By ann (token ops).")
	if out := c.run(t, "events", "--audit").out; strings.Contains(out, "Started the failover") {
		t.Errorf("--audit shows what Remora did:\n%s", out)
	}
	c.run(t, "events", "--kind", "disaster").want(t, 1, `unknown event kind "disaster"`)
	c.run(t, "events", "--json").want(t, 0, `"last": 7`)
}

func TestJSONContainsNoCharactersThatControlATerminal(t *testing.T) {
	var out strings.Builder
	if err := (&app{out: &out}).printJSON("\u009b2J \u202e ä \U000e0041"); err != nil {
		t.Fatal(err)
	}
	if want := `"\u009b2J \u202e ä \udb40\udc41"` + "\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
