package assess

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// NamesOfNonReplicas returns all names of the servers that were read without a channel to a source.
func (c *Cluster) NamesOfNonReplicas(source topology.Addr) (names []topology.Addr) {
	for _, s := range c.Servers {
		if s.WasRead() && s.Addr != source && s.ChannelTo(source) == nil {
			names = append(append(names, s.Addr, s.state.ReportedAs), s.Record.Names...)
		}
	}
	return names
}

// RunningRevert returns the revert that the leader is running on a server, or nil.
func (c *Cluster) RunningRevert(a topology.Addr) *model.RunningRevert {
	if n := slices.IndexFunc(c.Reverts, func(r model.RunningRevert) bool { return r.Server == a }); n >= 0 {
		return &c.Reverts[n]
	}
	return nil
}

// unprovedRevert is the integrity of a server between the commit of a revert and its proof.
func unprovedRevert(a topology.Addr) Verdict {
	return Verdict{No, Unproved, fmt.Sprintf("Remora has reverted rows on %s, and has not proved that its tables are as before", a)}
}
