package assess

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// After assesses the cluster as a move would leave it. For a detach, `source` is the one before it.
func (c *Cluster) After(m model.Move, source topology.Addr) *Cluster {
	st := *c.stateOf(m.Server)
	src := *cmp.Or(st.Source(), &topology.Source{GTID: true})
	src.Addr, src.SourceID, src.Silence, src.IO, src.SQL = source, "", nil, topology.ThreadYes, topology.ThreadYes
	src.Lag = cmp.Or(src.Lag, new(topology.Duration))
	if m.Action == model.MoveStop {
		src.Addr, src.IO, src.SQL = c.SourceOf(m.Server), topology.ThreadNo, topology.ThreadNo
	}
	st.Sources = []topology.Source{src}
	if m.Action == model.MoveDetach {
		st.Sources = nil
	}
	st.SemiSync.ReplicaActive = st.SemiSync.ReplicaEnabled
	return c.With(func(x *model.Input) {
		x.Snapshot.Servers = slices.Clone(x.Snapshot.Servers)
		x.Snapshot.Server(m.Server).State = &st
		x.Records = x.Records.With(m.Server, func(r *model.Record) {
			r.Manual = model.ManualState{Action: m.Action, Source: source}
		})
	})
}

// WithNewServer assesses the cluster as it is after the ledger has recorded an addition.
func (c *Cluster) WithNewServer(s topology.Server, isCopied bool) *Cluster {
	return c.With(func(x *model.Input) {
		x.Snapshot.Servers = append(xslices.Filter(x.Snapshot.Servers, func(o topology.Server) bool {
			return o.Addr != s.Addr
		}), s)
		if isCopied {
			x.Records = x.Records.With(s.Addr, func(r *model.Record) { r.Cloning = &model.Cloning{Since: s.ReadAt} })
		}
	})
}

// Trusting assesses the cluster as if an operator had confirmed the data of a server.
func (c *Cluster) Trusting(a topology.Addr) *Cluster {
	return c.With(func(x *model.Input) {
		x.Records = c.Records.WithTaints(model.AfterCopy(c.taints, a, c.PrimaryAddr)).
			With(a, func(r *model.Record) {
				r.Cloning, r.Errant, r.Revert = nil, gtid.Set{}, nil
				r.Extra.Remove(r.Extra.Held)
			})
		x.Heartbeats.Replicas, x.ServerTests, x.Claims = nil, nil, nil
		if t := c.LastTest(c.PrimaryAddr); t != nil { // a restore does not change the binary logs of the primary
			x.ServerTests = []model.ServerTest{{Server: t.Server, At: t.At, Purged: t.Purged}}
		}
	})
}
