package diagnosis

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover"
)

// Summary describes the situation of a cluster in a few words: why clients cannot write, or else
// the most urgent finding that needs work.
func Summary(state failover.State, w failover.Writes, findings []failover.Finding, open *failover.Intent) string {
	switch {
	case open != nil && open.Kind == failover.KindSwitchover:
		return fmt.Sprintf("Switching over from %s to %s", open.From, open.To)
	case open != nil:
		return fmt.Sprintf("Failing over from %s to %s", open.From, open.To)
	case w.Possible != failover.WritesPossible && w.Cause != "":
		first, _, _ := strings.Cut(w.Cause, ". ")
		return strings.TrimSuffix(first, ".")
	case len(findings) > 0 && findings[0].Priority < Advice:
		return cmp.Or(findings[0].GroupTitle, findings[0].Title)
	default:
		return string(state)
	}
}
