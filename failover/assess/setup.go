package assess

import "github.com/remora-ha/remora/failover/model"

// Setup returns what the last test has read in the present run of a server. Without such a test it
// is empty.
func (s *Server) Setup() *model.ServerSetup {
	if t := s.cluster.LastTest(s.Addr); t != nil && s.WasRead() && t.Setup.BootID == s.BootID() {
		return &t.Setup
	}
	return &model.ServerSetup{}
}

func (s *Server) wasTested() bool { return len(s.Setup().Variables) > 0 }

// updateStart remembers an unsafe start until the next one.
func updateStart(s *Server, r *model.Record) {
	if s.Fresh() {
		r.UnsafeStart = r.UnsafeStart.With(s.BootID(), s.Setup().UnsafeAtStart...)
	}
}

// AcknowledgingStrangers counts the semi-sync clients of the primary that are neither members nor
// ignored.
func (c *Cluster) AcknowledgingStrangers() int {
	strangers, _ := c.acknowledgingOutsiders()
	return strangers
}

// HasSuperReadOnly reports whether the server can stop the writes of privileged accounts.
func (s *Server) HasSuperReadOnly() bool { return s.WasRead() && s.state.Flavor == "mysql" }

// MustBeClosed reports whether a replica accepts writes although no person seems to promote it. It
// does not depend on the primary.
func (c *Cluster) MustBeClosed(s *Server) bool {
	if !s.Fresh() || s == c.Primary || !s.Writable() || !s.IsReplica() {
		return false
	}
	for _, p := range c.Snapshot.Proxies {
		if p.Override != nil && c.Resolve(p.Override.Primary) == s.Addr {
			return false
		}
	}
	isHalfPromoted := s.Channel().IsStoppedManually() && !s.Restarted && !s.IsWritableSinceStart()
	return !isHalfPromoted && c.Policy.Repair.WritableReplica && !c.MayBeForeignPrimary(s)
}

// IsWritableSinceStart reports whether the configuration of a server has made it writable, and not
// a statement.
func (s *Server) IsWritableSinceStart() bool {
	x := s.Setup()
	return s.Writable() && x.FromStart["read_only"] != "" && x.Variables["read_only"] == "OFF"
}
