package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api/diagnostics"
)

func TestAnAdoptionRefusesOnlyWhatNobodyWillCorrect(t *testing.T) {
	startsWritable := func(s *Server) {
		s.Variables["read_only"], s.Origins = "OFF", map[string]string{"read_only": "COMPILED"}
	}
	wasSetLater := func(s *Server) { s.Origins = map[string]string{"read_only": "DYNAMIC"} }
	plan, run, script := Consent{Corrects: true, IsDryRun: true}, Consent{Corrects: true}, Consent{}
	for name, c := range map[string]struct {
		spoil     func(*Facts)
		refusedIn []Consent
		who       string
	}{
		"a fix of a server": {main(1, func(s *Server) { s.Variables["sync_binlog"], s.State.MayLoseCommits = "0", true }),
			[]Consent{script}, "fix"},
		"a fix of a proxy":           {proxy(0, varHold, "10000"), nil, "fix"},
		"a step of an admin":         {shop(0, startsWritable), []Consent{run, script}, "admin"},
		"an unproved start of MySQL": {shop(0, wasSetLater), nil, "admin"},
		"the same on MariaDB":        {main(1, wasSetLater), nil, "person"},
		"an option file":             {main(1, startsWritable), []Consent{plan, run, script}, "person"},
	} {
		for _, consent := range []Consent{plan, run, script} {
			f := well()
			f.Clusters[0].Observed, f.Clusters[1].Observed = true, true
			f.Clusters[0].Servers[0].Origins = nil // see the unproved starts
			c.spoil(f)
			a, refusals := Adopt(f, consent)
			if (len(refusals) > 0) != slices.Contains(c.refusedIn, consent) {
				t.Errorf("%s with %+v: refusals %v", name, consent, refusals)
			}
			needsPerson := slices.ContainsFunc(a.Remaining, func(x diagnostics.Finding) bool { return x.Severity != diagnostics.Hint })
			for who, acts := range map[string]bool{"fix": len(a.Fixes) > 0, "admin": len(a.AdminSteps) > 0, "person": needsPerson} {
				if acts != (who == c.who) {
					t.Errorf("%s is left to %s: %+v", name, c.who, a)
				}
			}
			if consent == script && len(refusals) > 0 && strings.Contains(refusals[0].Remedy, "--yes") == (c.who == "person") {
				t.Errorf("%s: the remedy is %q", name, refusals[0].Remedy)
			}
		}
	}
}
