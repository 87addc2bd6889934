package ledger

import (
	"fmt"
	"testing"

	"github.com/remora-ha/remora/api/event"
)

func TestAFloodOfRequestsDoesNotEmptyTheAuditLog(t *testing.T) {
	list := []event.Event{{Kind: "other", By: "eve (token stolen)"}, {Kind: "flood", By: "ana (token oncall)"}}
	for n := range 2 * KeptAudit {
		list = trimAudit(append(list, event.Event{Kind: "flood", By: fmt.Sprintf("name %d (token stolen)", n)}))
	}
	if len(list) != KeptAudit || list[0].Kind != "other" || list[1].By != "ana (token oncall)" {
		t.Errorf("%d events, the first are %+v", len(list), list[:2])
	}
}
