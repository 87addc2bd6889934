package assess

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// updateTLS records how a replica encrypts, because its promotion removes these options.
func updateTLS(s *Server, r *model.Record) {
	if !s.Fresh() || !s.IsReplica() || s.MultiSource() {
		return
	}
	if x := s.state.Source(); x != nil {
		r.TLS = x.TLS
	}
}

// TLSFor returns the TLS options for a server that becomes a replica: those that it had last, or
// else those of another server. It is zero if no server has used TLS, or if the server keeps its
// options.
func (c *Cluster) TLSFor(s *Server) topology.ChannelTLS {
	if s == nil || (s.IsReplica() && !c.hasChannelFromBeforePromotion(s)) {
		return topology.ChannelTLS{}
	}
	if s.Record.TLS.On {
		return s.Record.TLS
	}
	var found topology.ChannelTLS
	for _, o := range c.Servers {
		if x := o.Record.TLS; x.On && (!found.On || (x.Verify && !found.Verify)) {
			found = x
		}
	}
	return found
}

// hasChannelFromBeforePromotion reports whether an old primary has a channel that it has not used
// as a replica since.
func (c *Cluster) hasChannelFromBeforePromotion(s *Server) bool {
	last := s.Record.PrimaryChange
	wasPrimary := (c.Intent != nil && c.Intent.From == s.Addr) || (last != nil && last.From == s.Addr)
	x := s.Channel()
	return wasPrimary && x != nil && x.IO != topology.ThreadYes
}
