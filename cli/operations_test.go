package cli

import (
	"testing"
	"time"
)

func TestTheStartOfAnOperation(t *testing.T) {
	now := time.Date(2027, 1, 30, 12, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"13:00": "2027-01-30 12:00:00", "03:00": "2027-01-31 02:00:00", "2027-02-01 03:00": "2027-02-01 02:00:00",
		"2027-02-01T03:00:00Z": "2027-02-01 03:00:00", "25:00": "", "tomorrow": "",
	} {
		got, err := parseStart(text, now)
		if (err != nil) != (want == "") || (err == nil && got.UTC().Format(time.DateTime) != want) {
			t.Errorf("%s: %s, %v; want %s", text, got, err, want)
		}
	}
}
