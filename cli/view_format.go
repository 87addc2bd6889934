package cli

import (
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// pendingUpgrade says what is off because a sidecar supports a newer format than the fleet uses,
// and names the next step. It is empty if no sidecar does.
func pendingUpgrade(s *api.Status) string {
	newest := s.Format
	var older []string
	for _, n := range s.Nodes {
		newest = max(newest, n.Format)
		if n.Format != 0 && n.Format <= s.Format {
			older = append(older, n.Name)
		}
	}
	if newest == s.Format {
		return ""
	}
	text := fmt.Sprintf("The fleet uses format %d, so features that need format %d are off", s.Format, newest)
	if len(s.FeaturesOff) > 0 {
		text += ": " + phrase.List(s.FeaturesOff)
	}
	if len(older) > 0 {
		return text + ". Upgrade Remora on " + phrase.List(older) + ", then run `remora fleet upgrade`."
	}
	return text + ". When you are sure that you will keep this version, run `remora fleet upgrade`."
}
