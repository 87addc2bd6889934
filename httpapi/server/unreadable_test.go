package server

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
)

func TestNoRouteAnswersFromAPartlyReadLedger(t *testing.T) {
	w := watch()
	w.node.unreadable = errors.New("unknown field")
	patterns := []string{"GET /api/clusters", "GET /api/audit-recovery"}
	for _, e := range api.Endpoints() {
		if w.needs[e.Pattern] != anybody { // these have nothing from the ledger
			patterns = append(patterns, e.Pattern)
		}
	}
	for _, pattern := range patterns {
		answer := w.send(requestTo(t, pattern, struct{}{}))
		if answer.Code < http.StatusInternalServerError || !strings.Contains(answer.Body.String(), "cannot read its ledger") {
			t.Errorf("%s: got %d %s", pattern, answer.Code, answer.Body)
		}
	}
}
