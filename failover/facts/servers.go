package facts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// MayBeDraining says that a step of the open recovery may have disabled GTID positioning on a
// replica, which MariaDB needs to apply a relay log without a source. The replica applies
// everything before it is promoted, so its position is known by then.
func MayBeDraining(f *Facts, i *topology.Instance) bool {
	in, src := f.Case.Intent, i.State.Source()
	return in != nil && !in.Positions && slices.Contains(in.Replicas, i.Addr) && src != nil && src.IO == topology.ThreadNo
}

// HasLeft says that an instance was read after the intent, did not receive from the old primary,
// under any address, and cannot be started by an earlier statement.
func HasLeft(f *Facts, i *topology.Instance) bool {
	in := f.Case.Intent
	if in == nil || i.State == nil || !i.ReadAt.After(f.RecoveryStart()) || IsUnsettled(f, i) {
		return false
	}
	for _, src := range i.State.Sources {
		source := f.Snapshot.Resolve(src.Addr)
		if src.IO != topology.ThreadNo && (source == in.From || f.Snapshot.Instance(source) == nil) {
			return false
		}
	}
	return true
}

// ReplacedView returns a view that found another server at the address of an instance; nil if there
// is none.
func ReplacedView(i *topology.Instance) *topology.View {
	if i == nil {
		return nil
	}
	for n := range i.Views {
		if i.Views[n].Reach == topology.Replaced {
			return &i.Views[n]
		}
	}
	return nil
}

// ForeignSourcesNote names the replicas whose source is not in this cluster. An operator may have
// made that source the primary.
func ForeignSourcesNote(f *Facts) string {
	var words strings.Builder
	for _, i := range f.Members() {
		if source := f.Snapshot.SourceOf(i.Addr); i.Fresh() && source != "" && f.Snapshot.Instance(source) == nil {
			fmt.Fprintf(&words, "; %s replicates from %s, which is not a known instance", i.Addr, source)
		}
	}
	return words.String()
}

// ManagedBy names the clustering software that manages an instance; empty if there is none.
func ManagedBy(i *topology.Instance) string {
	if i == nil || i.State == nil {
		return ""
	}
	return cmp.Or(map[string]string{"galera": "Galera", "group_replication": "Group Replication"}[i.State.ManagedBy],
		i.State.ManagedBy)
}

// StoppedChannel is the first stopped channel of a readable replica, with the errors that stopped
// it.
func StoppedChannel(i *topology.Instance) (*topology.Source, []Stop) {
	if !i.Fresh() {
		return nil, nil
	}
	for n := range i.State.Sources {
		if src := &i.State.Sources[n]; src.IO == topology.ThreadNo || src.SQL == topology.ThreadNo {
			return src, StoppedBy(src)
		}
	}
	return nil, nil
}

// ReleaseSeries returns the major and minor version, such as "8.4"; empty if it is unknown.
func ReleaseSeries(st *topology.State) string {
	major, minor := st.MajorVersion()
	return phrase.When(major != 0, "%d.%d", major, minor)
}

// ActiveRejoin returns the running rejoin of an instance; nil if there is none.
func ActiveRejoin(f *Facts, a topology.Addr) *failover.Rejoining {
	for n := range f.Case.Rejoins {
		if r := &f.Case.Rejoins[n]; r.Instance == a && r.Error == "" {
			return r
		}
	}
	return nil
}

// OutsideSources returns the sources of the primary that are not part of the cluster, by its last
// reading.
func OutsideSources(f *Facts) (list []topology.Addr) {
	if f.Primary == nil || f.Primary.State == nil {
		return nil
	}
	for _, src := range f.Primary.State.Sources {
		if f.Snapshot.Instance(f.Snapshot.Resolve(src.Addr)) == nil {
			list = append(list, src.Addr)
		}
	}
	return list
}

// UnreachableBySidecar returns for each sidecar the instances that it cannot reach although other
// sidecars reach them. Sidecars without such instances are not in the map.
func UnreachableBySidecar(c *failover.Case) map[string][]topology.Addr {
	f := FactsOf(c)
	blind := map[string][]topology.Addr{}
	for _, i := range f.Members() {
		for _, name := range SidecarsCutOff(f, i) {
			blind[name] = append(blind[name], i.Addr)
		}
	}
	return blind
}

// SidecarsCutOff names the sidecars that cannot reach an instance which others reach.
func SidecarsCutOff(f *Facts, i *topology.Instance) []string {
	if i.Reach != topology.Up && i.Reach != topology.Stuck {
		return nil
	}
	return ObserversOfFailure(f, i)
}

// LeaderSidecar returns the name of the leader; empty if the case does not contain it.
func LeaderSidecar(f *Facts) string {
	for _, s := range f.Snapshot.Sidecars {
		if s.Leads {
			return s.Node
		}
	}
	return ""
}

// ReplicatesFromOutside says that an instance replicates only from sources that the configuration
// excludes from this cluster.
func ReplicatesFromOutside(f *Facts, a topology.Addr) bool {
	return !slices.ContainsFunc(f.Snapshot.State(a).Sources, func(src topology.Source) bool {
		return !f.Policy.Server(src.Addr).Ignore && !slices.Contains(f.Case.Foreign, src.Addr)
	})
}

// IsForeignPrimary says that an instance is probably the primary of a cluster that Remora does not
// know.
func IsForeignPrimary(c *failover.Case, a topology.Addr) bool {
	if i := c.Snapshot.Instance(a); i == nil || i.State == nil || !i.State.Writable() || !i.State.IsReplica() {
		return false // a fast answer for most instances, because this is called for each one in every cycle
	}
	f := FactsOf(c)
	return MayBeForeignPrimary(f, f.Snapshot.Instance(a))
}

// MayBeForeignPrimary says that a replica is probably the primary of another cluster, though no
// configuration says so: it is writable, has transactions of its own, and has replicas that are
// unknown here. Setting it read-only could end all writes there.
func MayBeForeignPrimary(f *Facts, i *topology.Instance) bool {
	if !i.Fresh() || !i.State.Writable() || !i.State.IsReplica() || i.Addr == f.PrimaryAddr ||
		f.Snapshot.Route.Reads(i.Addr) {
		return false
	}
	if h := f.Record(i.Addr).Handover; h != nil && (h.From == i.Addr || h.To == i.Addr) {
		return false
	}
	stranger := func(a topology.Addr) bool { return f.Snapshot.Instance(f.Snapshot.Resolve(a)) == nil }
	return slices.ContainsFunc(i.State.Replicas, stranger) && !KeepOrigin(f.Errant(i), i.State).Empty()
}
