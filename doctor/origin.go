package doctor

import (
	"errors"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Heartbeat is a row of Remora's heartbeat table. Written is in UTC with microseconds, so two
// clusters never write the same row, and later times sort last.
type Heartbeat struct {
	Sequence       uint64
	Epoch, Written string
}

// CheckOrigin is the part of [Addition.CheckTarget] that must still hold when a step changes the
// server. It returns an error if a server was not read.
func (x *Addition) CheckOrigin() ([]model.Refusal, error) {
	var list refusals
	both := assessed(x.Target, x.Primary)
	x.Target, x.Primary = both[0], both[1]
	if !list.refuseUnread(both) {
		return nil, errors.New(list[0].Message)
	}
	x.checkOrigin(&list)
	return list, nil
}

// checkOrigin refuses a server whose source or data may be those of another cluster.
func (x *Addition) checkOrigin(list *refusals) {
	t := &x.Target
	if source := x.foreignSource(); source != "" {
		list.add(model.RefuseServer(t.Addr, "target", "%s is a replica of %s, which Remora does not know as a server of cluster %s",
			t.Addr, source, x.Cluster).
			Advising("check the address. If %s must leave that source, remove it from the other cluster, and run STOP REPLICA and "+
				"RESET REPLICA ALL for each of its channels", t.Addr))
		return
	}
	data := t.Inventory.Databases
	if len(data) == 0 || x.MayDeleteData {
		return
	}
	if why := x.whyNoBackup(); why != nil {
		list.add(model.RefuseServer(t.Addr, "last_copy",
			"%s has data (%s), and is not a backup of cluster %s as far as Remora can tell: %s", t.Addr, phrase.Clip(strings.Join(data,
				", "), 200), x.Cluster, why).Advising("if nobody needs these data, add --clone, which deletes them"))
	}
}

// foreignSource returns a source of the server that is no member; empty if there is none. The ID of
// a source proves nothing, because clusters from one template have the same IDs.
func (x *Addition) foreignSource() topology.Addr {
	t := &x.Target
	if upstream := t.is.UpstreamChannel(); upstream != nil {
		return upstream.Addr
	}
	for _, source := range t.is.Channels {
		isSource := func(m *assess.Server) bool {
			isConnected := m.Fresh() && m.Lists(t.Addr) && t.is.Replicates() // under any name
			return m.Addr == x.Resolve(source.Addr) || (isConnected && !t.is.MultiSource())
		}
		if !slices.ContainsFunc(x.Members, isSource) {
			return source.Addr
		}
	}
	return ""
}

// whyNoBackup looks for what Remora itself has written. A GTID position proves too little, because
// another MariaDB cluster can have the same one.
func (x *Addition) whyNoBackup() *reason.Reason {
	own, primary := x.Target.Inventory.Heartbeats[x.Cluster], x.Primary.Inventory.Heartbeats[x.Cluster]
	switch {
	case x.LacksAccount:
		return reason.New("it does not have Remora's account")
	case x.Target.is.Executed.Empty():
		return reason.New("it has no GTID position")
	case len(own) == 0 && len(primary) > 0 && !x.Target.is.Replicates():
		return reason.New("it does not have the heartbeats of this cluster")
	case slices.ContainsFunc(own, func(h Heartbeat) bool { return h.contradicts(primary) }):
		return reason.New("its heartbeats differ from those of the primary")
	case slices.ContainsFunc(own, func(h Heartbeat) bool { return slices.Contains(primary, h) }):
		return nil
	case x.Target.mariadb() && !x.Target.is.Replicates(): // otherwise a person has attached it
		return reason.New("it shares no heartbeat with the primary, and a GTID of MariaDB does not identify a cluster")
	}
	return nil
}

// contradicts reports whether a primary with these rows has never had the heartbeat. If it has
// deleted the row, it has a later one with a higher number.
func (h Heartbeat) contradicts(rows []Heartbeat) bool {
	if slices.Contains(rows, h) {
		return false
	}
	next, ok := xslices.Find(rows, func(r Heartbeat) bool { return r.Sequence >= h.Sequence })
	return !ok || next.Sequence == h.Sequence || next.Written < h.Written
}
