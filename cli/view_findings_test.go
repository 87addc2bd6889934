package cli

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestMessagesThatDifferOnlyInTheirServerAppearOnce(t *testing.T) {
	p := &page{}
	viewFindings(p, 0, []model.Finding{
		{Code: "ReplicaDead", Server: "b:3306", Message: "b:3306 is down: last seen 1 s ago"},
		{Code: "ReplicaDead", Server: "c:3306", Message: "c:3306 is down: last seen 1 s ago"},
		{Code: "ReplicaDead", Server: "d:3306", Message: "d:3306 is down: last seen 9 s ago"},
	}, nil, false)
	if text := p.b.String(); !strings.Contains(text, "b:3306") || strings.Contains(text, "c:3306") ||
		!strings.Contains(text, "d:3306") {
		t.Error(text)
	}
}
