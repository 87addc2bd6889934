package facts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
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
			fmt.Fprintf(&words, "; %s replicates from %s, which Remora does not know", i.Addr, source)
		}
	}
	return words.String()
}

func ManagedBy(i *topology.Instance) string {
	if i == nil || i.State == nil {
		return ""
	}
	return i.State.ManagedBy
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

func ReleaseSeries(st *topology.State) string {
	major, minor := st.MajorVersion()
	if major == 0 {
		return ""
	}
	return fmt.Sprintf("%d.%d", major, minor)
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
