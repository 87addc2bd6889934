package sqltext

import (
	"math/rand/v2"
	"strings"
	"testing"
)

const worker = "Worker 1 failed executing transaction '3e11fa47-71ca-11e1-9e33-c80aa9429562:7' at source log binlog.000002, " +
	"end_log_pos 977; "

// Each message has a value between random words, so no search for known words could find it.
func TestAValueSurvivesInNoLanguage(t *testing.T) {
	words := []string{"Doppelter Eintrag ", "は重複しています ", "Duplicate entry ", "Table ", "'", "' ", "; ", "\n", "Error '",
		" doesn't exist", "Error_code: 1032; ", "Can't find record in 'b', ", "Query: '", Omitted}
	frames := []string{
		"Could not execute Write_rows_v1 event on table a.b; MESSAGE, Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY;",
		"Could not execute Update_rows event on table a.b; Can't find record in 'b', Error_code: 1032; MESSAGE",
		"Error 'MESSAGE' on query. Default database: 'a'. Query: 'DO 1'",
		"Error 'Table 'a.b' doesn't exist' on query. Default database: 'a'. Query: 'MESSAGE'",
		"Error executing row event: 'MESSAGE'",
	}
	random := rand.New(rand.NewPCG(6, 100))
	for range 20_000 {
		message := "Ungültig "
		for n, at := 0, random.IntN(5); n < 5; n++ {
			if n == at {
				message += "secret"
			}
			message += words[random.IntN(len(words))]
		}
		text := []string{"", worker}[random.IntN(2)] + strings.Replace(frames[random.IntN(len(frames))], "MESSAGE", message, 1)
		number := []int{0, 1032, 1062, 1146, 1593, 13117, random.IntN(1 << 16)}[random.IntN(7)]
		got := ApplierError(number, text)
		if strings.Contains(got, "secret") || got == "" || ApplierError(number, got) != got {
			t.Fatalf("%d: %q became %q", number, text, got)
		}
	}
}

func TestMessagesThatQuoteValuesAreOmitted(t *testing.T) {
	for _, number := range []int{0, 1062, 1064, 1105, 1169, 1292, 1300, 1366, 1367, 1411, 1470, 1526, 1586, 1644, 1690, 1761,
		1762, 1859, 3001, 3002, 3140, 3141, 3854, 4025, 30001} {
		for _, got := range []string{ErrorMessage(number, "secret"), ReceiverError(number, "secret"), ApplierError(number, "secret")} {
			if !strings.HasSuffix(got, Omitted) || strings.Contains(got, "secret") {
				t.Errorf("%d: %q", number, got)
			}
		}
	}
}

func TestNamesAndPositionsRemain(t *testing.T) {
	for text, number := range map[string]int{
		"": 0,
		worker + "Could not execute Update_rows event on table a.b; Can't find record in 'b', Error_code: 1032; handler error " +
			"HA_ERR_KEY_NOT_FOUND; the event's source log binlog.000002, end_log_pos 977": 1032,
		"Error executing row event: 'Table 'a.b' doesn't exist'":                       1146,
		"Column 1 of table 'a.b' cannot be converted from type 'int' to type 'bigint'": 1677,
		"Relay log read failure: Could not parse relay log event entry.":               13121,
		"Fatal error: Error reading relay log event: Event crc check failed!":          13117,
	} {
		if got := ApplierError(number, text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
	const start = "Could not execute Write_rows_v1 event on table a.b; "
	if got := ApplierError(1062, start+"Doppelter Eintrag 'x' für Schlüssel 'k'"); got != start+Omitted {
		t.Error(got)
	}
	const denied = "Benutzer 'remora'@'%' hat keine Zugriffsberechtigung"
	if ErrorMessage(1045, denied) != denied || ReceiverError(13114, denied) != denied {
		t.Error("a message with only names is omitted")
	}
}
