package model

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// LowWeight is a server whose weight in the reader hostgroup is far below that of another one. A
// weight stays with its server, so that is usually the weight of a present or former primary.
type LowWeight struct {
	Server, Other       topology.Addr
	Weight, OtherWeight int
	// Nodes are those whose proxies have these weights.
	Nodes []string
	// PrimaryAlwaysReads is true if the policy has `readers.writer: always`.
	PrimaryAlwaysReads bool
}

// Describe says what the server gets as a replica. isPrimary is true if it is none yet.
func (w LowWeight) Describe(isPrimary bool) string {
	text := fmt.Sprintf("%s has the reader weight %d on %s, and %s has %d", w.Server, w.Weight, phrase.List(w.Nodes),
		w.Other, w.OtherWeight)
	if isPrimary {
		return text + ". It keeps that weight when it becomes a replica, and then gets few of the reads"
	}
	return text + ", so this replica gets few of the reads"
}

// Remedy names the settings that correct the weight.
func (w LowWeight) Remedy() string {
	return fmt.Sprintf(`Give all servers one weight: add {match: "*", weight: %d} to policy.servers%s, with `+
		"`remora config apply`. If the low weight belongs to this server, give it that weight there.", w.OtherWeight,
		phrase.When(w.PrimaryAlwaysReads, ", and set policy.readers.writer to fallback to spare the primary"))
}
