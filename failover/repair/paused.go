package repair

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
)

// fences says that a repair sets an instance read-only that accepts writes next to the primary. A
// pause does not prevent that, because there must be one writer.
func fences(f *facts.Facts, s failover.Step) bool {
	i := f.Snapshot.Instance(s.Target)
	return s.Act == failover.SetReadOnly && i.State.Writable() && !i.State.IsReplica()
}
