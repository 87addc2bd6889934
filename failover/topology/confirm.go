package topology

import (
	"cmp"
	"fmt"
	"slices"
)

// Link is the place of one server in the replication topology of a route.
type Link struct {
	Addr Addr `json:"addr"`
	// ID is the identity of the server. It is empty if that is unknown.
	ID string `json:"id,omitempty"`
	// Source is the source of its default channel, spelled as the server reports it; empty: none.
	Source Addr `json:"source,omitempty"`
}

// Listed returns the addresses in r.Replication, sorted.
func (r Route) Listed() []Addr {
	var list []Addr
	for _, l := range r.Replication {
		list = append(list, l.Addr)
	}
	return SortAddrs(list)
}

// IsConfirmable says that the servers can confirm the route: it is open, and lists its writer.
func (r Route) IsConfirmable() bool {
	return r.Mode == Open && !r.NeedsLeader &&
		slices.ContainsFunc(r.Replication, func(l Link) bool { return l.Addr == r.Writer })
}

// Contradiction says why a probe of a listed server does not confirm the route; empty if it does.
//
// If all listed servers confirm a route, no failover has started to promote one of them. The leader
// removes the source of the new primary first, and opens it only after every lease from an earlier
// confirmation has ended. So a sidecar without a leader may keep a confirmed route for one lease.
func (r Route) Contradiction(l Link, v View) string {
	if v.Reach != Answered || v.State == nil {
		return fmt.Sprintf("%s cannot be read: %s", l.Addr, cmp.Or(v.Error, "no response"))
	}
	var source Addr
	if src := v.State.Source(); src != nil {
		source = src.Addr
	}
	switch {
	case l.ID != "" && v.State.ID() != l.ID:
		return fmt.Sprintf("the server_uuid or server_id of %s has changed", l.Addr)
	case l.Addr == r.Writer && !v.State.Writable():
		return fmt.Sprintf("primary %s is read-only", l.Addr)
	case l.Addr != r.Writer && v.State.Writable():
		return fmt.Sprintf("replica %s is writable", l.Addr)
	case source != l.Source:
		return fmt.Sprintf("the source of %s changed from %s to %s", l.Addr, cmp.Or(l.Source, "none"), cmp.Or(source, "none"))
	}
	return ""
}
