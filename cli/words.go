package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// spanOf is like span, for a duration that may be unknown.
func spanOf(d *topology.Duration) string {
	if d == nil {
		return ""
	}
	return phrase.Duration(d.D())
}

func orNobody(a topology.Addr) string { return cmp.Or(string(a), "none") }

// joined joins all texts that are not empty.
func joined(sep string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), sep)
}

// fromTo formats a change of the primary.
func fromTo(in *model.Intent, to topology.Addr) string {
	if in.Kind == model.KindOutage {
		return string(in.From)
	}
	if to == "" || to == in.From {
		to = in.To
	}
	return fmt.Sprintf("%s → %s", orNobody(in.From), orNobody(to))
}
