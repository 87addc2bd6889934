package cli

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// spanOf is like span, for a duration that may be unknown.
func spanOf(d *topology.Duration) string {
	if d == nil {
		return ""
	}
	return phrase.Duration(d.D())
}

func orNobody(a topology.Addr) string {
	if a == "" {
		return "nobody"
	}
	return string(a)
}

// joined joins all texts that are not empty.
func joined(sep string, parts ...string) string {
	kept := parts[:0]
	for _, s := range parts {
		if s != "" {
			kept = append(kept, s)
		}
	}
	return strings.Join(kept, sep)
}

// fromTo formats a change of the primary.
func fromTo(in *failover.Intent, to topology.Addr) string {
	if in.Kind == failover.KindOutage {
		return string(in.From)
	}
	if to == "" || to == in.From {
		to = in.To
	}
	return fmt.Sprintf("%s → %s", orNobody(in.From), orNobody(to))
}
