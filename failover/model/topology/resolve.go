package topology

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// Sorted returns a sorted copy of the snapshot: servers by address, their views by observer,
// proxies by node, observers by name.
func (s Snapshot) Sorted() Snapshot {
	s.Observers = sorted(s.Observers, strings.Compare)
	s.Servers = slices.Clone(s.Servers)
	for i := range s.Servers {
		s.Servers[i].Views = sorted(s.Servers[i].Views, func(a, b View) int {
			return strings.Compare(a.Observer, b.Observer)
		})
	}
	slices.SortStableFunc(s.Servers, func(a, b Server) int { return strings.Compare(string(a.Addr), string(b.Addr)) })
	s.Proxies = sorted(s.Proxies, func(a, b Proxy) int { return strings.Compare(a.Node, b.Node) })
	return s
}

// sorted returns the list itself if it is already sorted, which is usual, or a sorted copy.
func sorted[T any](list []T, compare func(a, b T) int) []T {
	if slices.IsSortedFunc(list, compare) {
		return list
	}
	list = slices.Clone(list)
	slices.SortStableFunc(list, compare)
	return list
}

// NameOf returns the address that Remora should use for a server that it found at i.Addr. This
// is the address that the server reports for itself, unless sidecars have already tried that one
// without finding the server there.
func (s *Snapshot) NameOf(server *Server) Addr {
	if server.State == nil || server.State.ReportedAs == "" || slices.Contains(server.Names, server.State.ReportedAs) {
		return server.Addr
	}
	if at := s.Server(server.State.ReportedAs); at != nil && (at.State != nil || at.Reach != Unclear) {
		return server.Addr
	}
	return server.State.ReportedAs
}

// Resolve returns the address under which the snapshot lists a server. `a` can also be another
// address of the server, or the one that it reports for itself. Resolve returns an unknown
// address unchanged.
func (s *Snapshot) Resolve(a Addr) Addr {
	if a == "" || s.Server(a) != nil {
		return a
	}
	for i := range s.Servers {
		if slices.Contains(s.Servers[i].Names, a) {
			return s.Servers[i].Addr
		}
	}
	for i := range s.Servers {
		if st := s.Servers[i].State; st != nil && st.ReportedAs == a {
			return s.Servers[i].Addr
		}
	}
	return a
}

// SourceOfChannel returns the server from which a channel replicates. The ID of the connected
// server counts more than the configured address. That address may belong to another server now, or
// be valid only on the host of the replica, such as localhost.
func (s *Snapshot) SourceOfChannel(src *Source) Addr {
	named := s.Resolve(src.Addr)
	if src.SourceID == "" {
		return named
	}
	if server := s.Server(named); server != nil {
		hasOtherID := server.key() != (serverKey{}) && !server.hasID(src.SourceID)
		if !hasOtherID || src.IO != ThreadYes { // without a connection, the ID may be that of a former source
			return named
		}
	}
	var found Addr
	for n := range s.Servers {
		if !s.Servers[n].hasID(src.SourceID) {
			continue
		}
		if found != "" {
			return named // two servers have this ID
		}
		found = s.Servers[n].Addr
	}
	return cmp.Or(found, named)
}

// SourceOf returns the source of a server on its default channel. It is empty if the server is
// no replica or was never read.
func (s *Snapshot) SourceOf(a Addr) Addr {
	src := s.State(a).Source()
	if src == nil {
		return ""
	}
	return s.SourceOfChannel(src)
}

// ChannelTo returns the channel on which a server replicates from `source`; nil if there is
// none.
func (s *Snapshot) ChannelTo(server *Server, source Addr) *Source {
	if server == nil || server.State == nil || source == "" {
		return nil
	}
	return xslices.FindPointer(server.State.Sources, func(src *Source) bool { return s.SourceOfChannel(src) == source })
}

// RootOf follows the sources from a server to the last one. This is a server without a
// source, an address outside of the snapshot, or a server of a ring of co-primaries.
func (s *Snapshot) RootOf(a Addr) Addr {
	seen := map[Addr]bool{}
	for !seen[a] {
		seen[a] = true
		next := s.SourceOf(a)
		if next == "" {
			return a
		}
		a = next
	}
	return a
}
