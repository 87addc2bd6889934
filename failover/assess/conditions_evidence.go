package assess

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Evidence is what [Conditions] examine beside the readings. The leader takes it from its last
// tests and from the reports of the proxies. The doctor reads it anew.
type Evidence struct {
	*Cluster
	Setups  []ServerEvidence
	Proxies []topology.Proxy
}

// ServerEvidence is the [Evidence] of one server.
type ServerEvidence struct {
	*Server
	Setup       *model.ServerSetup
	UnsafeStart model.UnsafeStart
	IsRelaxed   bool // Remora has lowered sync_binlog or innodb_flush_log_at_trx_commit
}

func (c *Cluster) evidence() *Evidence {
	return &Evidence{Cluster: c, Setups: xslices.Map(c.Servers, (*Server).evidence), Proxies: c.Snapshot.Proxies}
}

func (s *Server) evidence() ServerEvidence {
	return ServerEvidence{Server: s, Setup: s.Setup(), UnsafeStart: s.Record.UnsafeStart, IsRelaxed: s.IsRelaxed()}
}
