package promotion

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// mayHaveReleasedCommits says that only the primary may have commits that it has confirmed; empty
// if not. When MySQL shuts down, it confirms all commits that wait for an acknowledgement. From
// outside, a shutdown looks like a crash.
func mayHaveReleasedCommits(f *facts.Facts) string {
	ref := f.Reference()
	if ref == nil || ref.Flavor != "mysql" || f.Primary.Fresh() || !ref.Writable() || !ref.SemiSync.SourceActive ||
		ref.SemiSync.Stalled == 0 && (ref.SemiSync.Waiting == 0 || ref.SemiSync.Clients >= ref.SemiSync.WaitCount) {
		return ""
	}
	ended := slices.ContainsFunc(f.Primary.Views, func(v topology.View) bool { return v.Reach == topology.Refused })
	return phrase.When(ended, "commits on primary %s were waiting for acknowledgements when its process ended, and MySQL "+
		"confirms such commits in a shutdown", f.PrimaryAddr)
}

// changeOf says what ends a refusal that another instance causes.
func changeOf(q Criteria) string {
	if q.Open {
		return "start it; only a server rule with ignore: true accepts the loss of its transactions"
	}
	return "start the other instance, or force it"
}

// semiSyncReplicas are the replicas that may have acknowledged transactions.
type semiSyncReplicas struct {
	read      []topology.Addr // can be read, and have all that they acknowledged since the primary was last read
	unread    []topology.Addr // cannot be read
	restarted []topology.Addr // may have lost what they had acknowledged
	unapplied []topology.Addr // can be read, and do not say what is in their relay log
}

func (v semiSyncReplicas) all() int {
	return len(v.read) + len(v.unread) + len(v.restarted) + len(v.unapplied)
}

// unapplied says that a replica has received transactions that no GTID set names. MariaDB reports
// the content of a relay log only with GTID positioning.
func unapplied(f *facts.Facts, st *topology.State) bool {
	return st.Flavor == "mariadb" && slices.ContainsFunc(st.Sources, func(src topology.Source) bool {
		return f.LacksGTID(&src) && src.ReadTo != src.AppliedTo
	})
}

// without drops the replicas that cannot matter if the last reading of the primary counts no more
// semi-sync replicas than are readable.
func (v semiSyncReplicas) without(accounted bool, primary *topology.State) semiSyncReplicas {
	if accounted && primary.SemiSync.Clients <= len(v.read) {
		return semiSyncReplicas{read: v.read}
	}
	return v
}

// wasDetached says that a replica was not attached to the primary at the primary's last reading.
// Then it is none of the semi-sync replicas that were counted. What it had acknowledged before is
// in that reading, and the best candidate must have all of it.
func wasDetached(f *facts.Facts, all bool, primary *topology.State, a topology.Addr) bool {
	mayBeIt := func(r topology.Addr) bool { return r == "" || f.Snapshot.Resolve(r) == a }
	return all && len(primary.Replicas) >= primary.SemiSync.Clients && !slices.ContainsFunc(primary.Replicas, mayBeIt)
}

// movedAway says that a replica of the old primary replicates from another server since the open
// intent, and did not restart before that.
func movedAway(f *facts.Facts, i *topology.Instance, complete bool) bool {
	in := f.Case.Intent
	return in != nil && slices.Contains(in.Replicas, i.Addr) && facts.HasLeft(f, i) && !mayHaveRestarted(f, i, complete)
}

// settles is how long a replica must have run when the primary was last read. Then what it had
// acknowledged before its restart is among the settled transactions of that reading.
const settles = 2 * time.Second

// mayHaveRestarted says that an instance may have started after the last reading of the primary. No
// reading shows what it acknowledged in between, and the restart may have discarded that. It does
// not matter if the instance was read in between and received nothing after that, or if the primary
// is ignored. If the best candidate has all of the primary's last reading, one reading of the
// instance between its start and that reading is enough.
func mayHaveRestarted(f *facts.Facts, i *topology.Instance, complete bool) bool {
	if quiet := i.State.RestartGap.D(); quiet > 0 && i.ReadAt.Add(-quiet).After(primaryReadAt(f)) {
		return false
	}
	if running := i.State.ObservedUptime.D(); complete && running > 0 && i.ReadAt.Add(-running).Before(primaryReadAt(f)) {
		return false
	}
	return !f.Policy.Server(f.PrimaryAddr).Ignore && !i.State.StartedBefore(primaryReadAt(f).Add(-settles), i.ReadAt)
}

// primaryReadAt is the time of the primary's last reading; zero if it was never read.
func primaryReadAt(f *facts.Facts) time.Time {
	if f.Primary == nil || f.Primary.State == nil {
		return time.Time{}
	}
	return f.Primary.ReadAt
}

// UnknownReplicas names replicas outside of the snapshot that may alone have acknowledged
// transactions, if `read` of the `known` semi-sync replicas are readable; empty if these are
// enough. Such replicas belong to another cluster, or cannot be discovered. Replicas without
// semi-sync do not matter.
func UnknownReplicas(f *facts.Facts, read, known int) string {
	ref := f.Reference()
	if ref == nil || ref.SemiSync.Clients <= known && ref.SemiSync.Unlisted == 0 {
		return ""
	}
	var list []string
	for _, a := range ref.Replicas {
		switch {
		case f.Snapshot.Instance(f.Snapshot.Resolve(a)) != nil || f.Policy.Server(a).Ignore:
		case a == "":
			list = append(list, "a replica without report_host")
		default:
			list = append(list, string(a))
		}
	}
	n := min(len(list), max(0, ref.SemiSync.Clients-known))
	if ref.SemiSync.Unlisted > 0 {
		n, list = n+ref.SemiSync.Unlisted, append(list, "a binary log consumer that acknowledges")
	}
	if n == 0 || read >= known+n-requiredAcknowledgements(f)+1 {
		return ""
	}
	return fmt.Sprintf("%s may be the only one with some acknowledged transactions of primary %s, "+
		"and is not known in this cluster",
		strings.Join(list, " or "), f.PrimaryAddr)
}

// requiredAcknowledgements is how many replicas have acknowledged each commit.
func requiredAcknowledgements(f *facts.Facts) int {
	k := f.WaitCount(f.Primary)
	if ref := f.Reference(); ref != nil && ref.SemiSync.SourceEnabled && ref.SemiSync.WaitCount > 0 {
		k = min(k, ref.SemiSync.WaitCount) // it may have been degraded
	}
	return k
}

// RegisterReplica is the action for replicas that the cluster does not know.
const RegisterReplica = "disable semi-sync in a consumer; for a replica set its report_host and restart it, or run " +
	"`remora forget` in the cluster that lists it, so that it is found here; or give it a server rule with ignore: true"
