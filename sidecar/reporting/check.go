package reporting

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

const (
	// MaxEpochAhead is the highest epoch above that of the ledger that a node may report. An epoch is
	// a log index. A log with a thousand entries per second reaches this value after 35 years.
	MaxEpochAhead = 1 << 40
	// maxMessages limits the number of messages of a sidecar about itself, and maxMessageLength the
	// bytes of each.
	maxMessages      = 8
	maxMessageLength = 1 << 10
)

// checkReport returns an error for a report that would cause permanent damage. It removes
// data that this node does not use. A node can only report its own observations, so it becomes the
// observer of all views.
func (r *Receiver) checkReport(h *peer.Report, state *ledger.State) error {
	dropUnknown(h, state)
	known := func(a topology.Addr) bool { return r.ClusterOf(a) != "" }
	h.Views = ownViews(h.Node, h.Views, known)
	h.Unchanged = slices.DeleteFunc(h.Unchanged, func(a peer.UnchangedView) bool { return !known(a.Server) })
	h.Files = slices.Clone(h.Files)
	for i := range h.Files {
		h.Files[i].Node = h.Node
	}
	h.Problems, h.Notices = truncateMessages(h.Problems), truncateMessages(h.Notices)
	h.LoginFailures = truncateRefusals(h.LoginFailures)
	if h.TTL > config.LongestLease || h.FenceTime > config.LongestLease {
		return fmt.Errorf("%w: report from sidecar %s: lease.ttl (%s) and lease.fence_time (%s) must not exceed %s; "+
			"correct that sidecar's configuration file", api.ErrBadInput, h.Node, h.TTL, h.FenceTime, config.LongestLease)
	}
	if newest := newestEpoch(*h); newest > max(MaxEpochAhead, state.Base+state.Index) {
		return fmt.Errorf("%w: the sidecar on %s reports an invalid epoch (%d), which is ahead of the ledger "+
			"(index %d). Stop that sidecar, remove %s from its data_dir, restart its ProxySQL, "+
			"and start the sidecar again",
			api.ErrBadInput, h.Node, newest, state.Base+state.Index, config.AcknowledgedFile)
	}
	return nil
}

// clip limits the length of a text. It copies a long one, so that the rest does not stay in memory.
func clip[T ~string](text T) T {
	if len(text) <= maxMessageLength {
		return text
	}
	return T(strings.Clone(string(text[:maxMessageLength])))
}

// truncateMessages limits the number and the length of messages.
func truncateMessages(list []string) []string {
	list = slices.Clone(list[:min(len(list), maxMessages)])
	for i, text := range list {
		list[i] = clip(text)
	}
	return list
}

// truncateRefusals limits the length of the texts about refused logins.
func truncateRefusals(l *topology.LoginFailures) *topology.LoginFailures {
	if l == nil {
		return nil
	}
	own := *l
	own.Proxy = clip(own.Proxy)
	own.Applications = slices.Clone(own.Applications[:min(len(own.Applications), topology.MaxWrongPasswords)])
	for n, w := range own.Applications {
		own.Applications[n].Server, own.Applications[n].User = clip(w.Server), clip(w.User)
	}
	for _, r := range []*topology.Refusals{&own.Servers, &own.Replication} {
		r.First, r.Error = clip(r.First), clip(r.Error)
	}
	return &own
}

// dropUnknown removes clusters that the fleet does not have, because their number is not limited.
func dropUnknown(h *peer.Report, state *ledger.State) {
	unknown := func(cluster string) bool { return !state.Specs.Has(cluster) }
	h.Proxies = maps.Clone(h.Proxies)
	if h.Proxies != nil {
		maps.DeleteFunc(h.Proxies, func(cluster string, _ topology.Proxy) bool { return unknown(cluster) })
		for cluster, p := range h.Proxies {
			h.Proxies[cluster] = ownProxy(h.Node, p)
		}
	}
	h.Acknowledged = maps.Clone(h.Acknowledged)
	if h.Acknowledged != nil {
		maps.DeleteFunc(h.Acknowledged, func(cluster string, _ uint64) bool { return unknown(cluster) })
	}
	h.Holds = slices.Compact(slices.Sorted(slices.Values(slices.DeleteFunc(slices.Clone(h.Holds), unknown))))
}

// maxRows limits the rows that a proxy can add to a route.
const maxRows = 200

// ownProxy limits the parts of a proxy's state that the leader writes to the ledger.
func ownProxy(node string, p topology.Proxy) topology.Proxy {
	p.Rows = p.Rows[:min(len(p.Rows), maxRows)]
	if p.Override != nil {
		own := *p.Override
		own.Node, own.By = node, clip(own.By)
		own.Mode, own.Primary = clip(own.Mode), clip(own.Primary)
		p.Override = &own
	}
	return p
}

// CheckReply checks the answer of a node to a request. It keeps only views of the requested
// servers, and sets the node as their observer.
func CheckReply(node string, asked []topology.Addr, reply peer.ProbeReply) peer.ProbeReply {
	wanted := func(a topology.Addr) bool { return slices.Contains(asked, a) }
	return peer.ProbeReply{Node: node, Views: ownViews(node, reply.Views, wanted)}
}

// ownViews returns the views of servers that `of` accepts, with the node as their observer.
func ownViews(node string, views []peer.AgedView, of func(topology.Addr) bool) []peer.AgedView {
	own := make([]peer.AgedView, 0, len(views))
	for _, v := range views {
		if of(v.Server) {
			v.Observer = node
			own = append(own, v)
		}
	}
	return own
}
