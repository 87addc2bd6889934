package topology

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// MergeOptions are the parameters of [Merge].
type MergeOptions struct {
	// Fresh is the maximum age of a view. Older ones do not count.
	Fresh Duration
	// Timeouts is the number of consecutive timeouts after which an observer considers a server
	// dead. A refused connection is enough without a second attempt.
	Timeouts int
	// Observers are the reporting sidecars if each one monitors only a part of the servers. Then a
	// server is down only after each of them has tried to reach it. TimedOut are the servers for
	// which the leader no longer waits, because not all of these sidecars have answered in time.
	Observers []string
	TimedOut  map[Addr]bool
	// Members contains the known addresses of each server.
	Members Members
}

// Merge combines the views of all observers into the servers of a snapshot. `known` lists the
// servers of the cluster. `observers` lists all configured sidecars, also those that do not
// report. A majority means a majority of all these sidecars. So a minority that is isolated by a
// network failure never considers a server dead.
//
// Only the newest view of each observer counts, and only if it is not too old. Then a server is
//
//   - up if at least one observer could read it,
//   - stuck if observers can connect, but nobody can read it,
//   - down if a majority of the observers consider it dead, and nobody reaches it,
//   - partial if only a minority considers it dead, or some observers have not tried yet,
//   - unknown otherwise.
//
// A server with several addresses is one server. If another server answers at the address of a
// server, the server counts as unreachable.
func Merge(taken time.Time, known []Addr, observers []string, views []View, opt MergeOptions) []Server {
	servers := mergeAll(taken, known, observers, views, opt)
	if marked := opt.Members.replaced(servers, views); marked != nil {
		servers = mergeAll(taken, known, observers, marked, opt)
	}
	return opt.Members.unite(servers)
}

func mergeAll(taken time.Time, known []Addr, observers []string, views []View, opt MergeOptions) []Server {
	newest := map[Addr]map[string]View{}
	for _, a := range known {
		newest[a] = map[string]View{}
	}
	for _, v := range views {
		of := newest[v.Server]
		if of == nil {
			continue // a server of another cluster
		}
		if old, ok := of[v.Observer]; !ok || v.At.After(old.At) {
			of[v.Observer] = v
		}
	}
	servers := make([]Server, 0, len(newest))
	for addr, of := range newest {
		servers = append(servers, mergeOne(taken, addr, observers, of, opt))
	}
	slices.SortFunc(servers, func(a, b Server) int { return strings.Compare(string(a.Addr), string(b.Addr)) })
	return servers
}

func mergeOne(taken time.Time, addr Addr, observers []string, of map[string]View, opt MergeOptions) Server {
	inst := Server{Addr: addr, Identity: opt.Members.Identities[addr], Reach: Unclear}
	var answered, alive, dead int
	var began time.Time // of inst.State
	looked := map[string]bool{}
	// The order is fixed, so that the result is the same if two readings have the same time.
	names := slices.AppendSeq(make([]string, 0, len(of)), maps.Keys(of))
	slices.Sort(names)
	inst.Views = slices.Grow(inst.Views, len(of))
	for _, observer := range names {
		v := of[observer]
		if v.State != nil && (inst.State == nil || v.readingBegan().After(began)) {
			inst.State, inst.ReadAt, began = v.State, v.StateAt, v.readingBegan()
		}
		fresh := taken.Sub(v.At) <= opt.Fresh.D()
		if !fresh {
			v.Reach, v.Failures = Unknown, 0
		}
		looked[v.Observer] = v.Reach != Unknown
		switch {
		case v.Reach == Answered:
			answered++
		case v.Alive():
			alive++
		case v.Dead(opt.Timeouts) && slices.Contains(observers, v.Observer):
			dead++
		}
		v.State = nil // inst.State has the newest one; a copy in each view would be hard to read
		inst.Views = append(inst.Views, v)
	}
	for _, observer := range names {
		v := of[observer]
		inst.State = inst.State.withLost(v.State).withBootHistory(v.State, inst.ReadAt.Sub(v.StateAt))
	}
	inst.State = withLastLag(inst.State, inst.ReadAt, of)
	inst.State = withEvents(inst.State, inst.ReadAt, names, of)
	switch {
	case answered > 0:
		inst.Reach = Up
	case alive > 0:
		inst.Reach = Stuck
	case dead > len(observers)/2 && (opt.TimedOut[addr] || !slices.ContainsFunc(opt.Observers, func(o string) bool {
		return !looked[o]
	})):
		inst.Reach = Down
	case dead > 0:
		inst.Reach = Partial
	}
	return inst
}
