package event

import (
	"path"
	"slices"
	"strconv"
)

// Filter selects events. Its zero value selects all.
type Filter struct {
	Kinds []Kind
	// Clusters are shell patterns of names. They also select a finding that one event reports for
	// many clusters.
	Clusters []string
	// Priority selects only findings with this priority or a more urgent one, and all other events.
	// 0: no limit.
	Priority int
	Audit    bool // only events with By
}

// Selects reports whether the filter selects an event.
func (f *Filter) Selects(x *Event) bool {
	if (f.Audit && x.By == "") || (len(f.Kinds) > 0 && !slices.Contains(f.Kinds, x.Kind)) {
		return false
	}
	if len(f.Clusters) > 0 && x.Details["clusters"] == "" && !slices.ContainsFunc(f.Clusters, func(pattern string) bool {
		ok, _ := path.Match(pattern, x.Cluster)
		return ok && x.Cluster != ""
	}) {
		return false
	}
	priority, err := strconv.Atoi(x.Details["priority"])
	return f.Priority == 0 || err != nil || priority <= f.Priority
}
