package model

import (
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Strangers are connected to a server as replicas, but are not members of its cluster. Remora
// neither reads nor changes them.
type Strangers struct {
	// Addrs are the addresses that they report.
	Addrs []topology.Addr `json:"addrs,omitempty"`
	// Unnamed counts those that report no address, or that of another replica.
	Unnamed int `json:"unnamed,omitempty"`
}

// Count returns their number.
func (s Strangers) Count() int { return len(s.Addrs) + s.Unnamed }

// IsZero reports whether there are none.
func (s Strangers) IsZero() bool { return s.Count() == 0 }

// String lists them for a sentence.
func (s Strangers) String() string {
	list := xslices.Map(s.Addrs, func(a topology.Addr) string { return string(a) })
	if s.Unnamed > 0 {
		list = append(list, phrase.Count(s.Unnamed, "replica")+" without a unique report_host")
	}
	return phrase.List(list)
}

// DescribeStrangers names the replicas that a recovery has left on the old primary; empty if there
// are none.
func (r *Recovery) DescribeStrangers() string {
	in := &r.Intent
	return phrase.When(r.Outcome.HasPromoted() && r.To != in.From && !in.Strangers.IsZero(),
		"Remora did not move %s away from %s, because it changes only members of the cluster.", in.Strangers, in.From)
}
