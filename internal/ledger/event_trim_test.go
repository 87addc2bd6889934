package ledger

import (
	"fmt"
	"testing"
)

func TestAFloodOfRequestsDoesNotEmptyTheAuditLog(t *testing.T) {
	list := []Event{{Kind: "other", By: "eve (token stolen)"}, {Kind: "flood", By: "ana (token oncall)"}}
	for n := range 2 * KeptManual {
		list = trimManual(append(list, Event{Kind: "flood", By: fmt.Sprintf("name %d (token stolen)", n)}))
	}
	if len(list) != KeptManual || list[0].Kind != "other" || list[1].By != "ana (token oncall)" {
		t.Errorf("%d events, the first are %+v", len(list), list[:2])
	}
}
