package failover

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// RejoinRequest asks to make an instance a replica of the primary again.
type RejoinRequest struct {
	Instance topology.Addr `json:"instance"`
	// Discard reverts the transactions that the primary lacks. Clone replaces all data.
	Discard bool `json:"discard,omitempty"`
	Clone   bool `json:"clone,omitempty"`
	// AllowDataLoss continues if the discarded transactions could not be saved as SQL, or not all of them.
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
	// Restored confirms that the data are complete although a clone was interrupted: the operator has
	// restored them.
	Restored bool   `json:"restored,omitempty"`
	By       string `json:"by,omitempty"`
}

// Rejoining is a rejoin that is running or has failed, as far as this leader knows.
type Rejoining struct {
	Instance topology.Addr `json:"instance"`
	Activity string        `json:"activity"` // description of the current step
	Since    time.Time     `json:"since"`
	By       string        `json:"by,omitempty"`
	Error    string        `json:"error,omitempty"` // why it failed; empty while it is running
}

// Cloning says that Remora is replacing the data of an instance. The old data are deleted first. So
// the instance counts as empty until the clone has finished, even if it reports GTIDs.
type Cloning struct {
	Instance topology.Addr `json:"instance"`
	Donor    topology.Addr `json:"donor"`
	Since    time.Time     `json:"since"`
}

// ErrDataGone is the error of a failed clone that has deleted the data of the instance, or may
// have.
var ErrDataGone = errors.New("its data may be gone")

// failureReportedFor is how long Remora reports a failed rejoin.
const failureReportedFor = 24 * time.Hour

// ways counts the requested methods, of which only one is allowed.
func (r RejoinRequest) ways() (n int) {
	for _, asked := range []bool{r.Discard, r.Clone, r.Restored} {
		if asked {
			n++
		}
	}
	return n
}

// PlanRejoin returns the steps that make an instance a replica again, or a refusal. After the first
// step that changes data, it is called again for a plain rejoin.
func PlanRejoin(c *Case, r RejoinRequest) ([]Step, *Refusal) {
	if r.Restored {
		c = trustData(c, r.Instance)
	}
	f := factsOf(c)
	i := f.Snapshot.Instance(r.Instance)
	if no := mayRejoin(f, i, r); no != nil {
		return nil, no
	}
	if hasIDOfPrimary(f, i) {
		return nil, &Refusal{Rule: "incomplete", Subject: i.Addr, Message: describeMissingData(f, i.Addr),
			Remedy: "first give it another server_id, also in its option file"}
	}
	if f.unfinishedClone(i.Addr) != nil && !r.Clone {
		return nil, &Refusal{
			Rule: "clone", Subject: i.Addr, Message: describeUnfinishedClone(f, i.Addr),
			Remedy: "clone it again with --clone; if you restored the data yourself, use --restored",
		}
	}
	if r.Clone && cloneWouldWait(f, i) {
		return nil, &Refusal{Rule: "clone", Subject: i.Addr,
			Message: fmt.Sprintf("MySQL cannot clone primary %s while its commits wait for a replica", f.PrimaryAddr),
			Remedy:  "start another replica; or, to accept writes that no replica has, " + phrase.Clause(releaseForClone(f).text)}
	}
	if no := refuseLastCopy(f, i, r); no != nil && (r.Clone || r.Discard) {
		return nil, no
	}
	if words := describeMissingData(f, i.Addr); words != "" && !r.Clone {
		return nil, &Refusal{
			Rule: "incomplete", Subject: i.Addr, Message: words,
			Remedy: "clone it with --clone; if you know that nothing is missing, use --restored",
		}
	}
	if !f.usesGTID {
		return rejoinByPosition(f, i, r)
	}
	return rejoinByGTID(f, i, r)
}

// cloneWouldWait says that MySQL's CLONE would delete the data of an instance and then wait for the
// commits of the primary, which wait for a replica.
func cloneWouldWait(f *facts, i *topology.Instance) bool {
	return f.Primary.State.Flavor == "mysql" && f.Policy.Clone.Command == "" && donorFor(f, i) == f.PrimaryAddr &&
		blockedCommits(f)+stalledCommits(f) != ""
}

// releaseForClone is the end of a sentence that says how to turn off semi-sync for a clone.
func releaseForClone(f *facts) instruction {
	const statement = "SET GLOBAL rpl_semi_sync_source_enabled=0"
	r := instructCommand(fmt.Sprintf("remora pause %s --for 4h --reason clone", f.Snapshot.Cluster),
		"run COMMAND and %s on %s. Then clone, and resume.", statement, f.PrimaryAddr)
	r.command += " && " + r.withSQL(f, statement, f.PrimaryAddr).command
	return r
}

func rejoinByGTID(f *facts, i *topology.Instance, r RejoinRequest) ([]Step, *Refusal) {
	repoint := Step{
		Act: Repoint, Target: i.Addr, Source: f.PrimaryAddr, SemiSync: replicaSemiSync(f, i),
		Model: modelFor(f, i, f.PrimaryAddr), Reason: fmt.Sprintf("%s follows primary %s again", i.Addr, f.PrimaryAddr),
	}
	extra := extraTransactions(f, i)
	refuse := func(rule, change, format string, args ...any) ([]Step, *Refusal) {
		return nil, &Refusal{Rule: rule, Subject: i.Addr, Message: fmt.Sprintf(format, args...), Remedy: change}
	}
	var steps []Step
	if !extra.Empty() { // also if a file has these GTIDs: only a new one is certain to have this content
		save := saveStep(f, i, extra)
		save.Optional = r.AllowDataLoss
		steps = append(steps, save)
	}
	switch {
	case r.Clone:
		if why := whyClone(f, i); why == "" {
			return refuse("contained", "rejoin it without --clone",
				"%s has no transactions that primary %s lacks, is not empty and can replicate: it needs no clone",
				i.Addr, f.PrimaryAddr)
		}
		if why := whyNoClone(f, i); why != "" {
			return refuse("clone_command", replaceAllData(f, i), "%s", why)
		}
		return append(steps, cloneStep(f, i)), nil
	case extra.Empty() && !f.Primary.State.Covers(i.State):
		return refuse("divergent", replaceAllData(f, i), "%s has transactions of primary %s that %s lacks", i.Addr,
			f.PrimaryAddr, f.PrimaryAddr)
	case extra.Empty():
		return []Step{repoint}, nil
	case !r.Discard:
		return refuse("divergent", "revert them with --discard; if that is refused, "+replaceAllData(f, i),
			"%s has %s that primary %s lacks: %s; %s",
			i.Addr, phrase.Count(extra.Count(), "transaction"), f.PrimaryAddr, clipSet(extra),
			describeSavedTransactions(f, i, extra))
	}
	return append(steps, Step{
		Act: Discard, Target: i.Addr, Until: f.whole(i, extra), Wait: policy.Duration(Discard.Info().Limit),
		Reason: fmt.Sprintf("%s has %s that primary %s lacks, and Remora reverts them: %s", i.Addr,
			phrase.Count(extra.Count(), "transaction"),
			f.PrimaryAddr, clipSet(extra)),
	}), nil
}

// trustData returns a case in which the data of an instance are complete.
func trustData(c *Case, a topology.Addr) *Case {
	trusted := *c
	trusted.Clonings = slices.DeleteFunc(slices.Clone(c.Clonings), func(x Cloning) bool { return x.Instance == a })
	trusted.Incomplete = slices.DeleteFunc(slices.Clone(c.Incomplete), func(x Incomplete) bool {
		return x.Instance == a || x.Primary == a
	})
	trusted.Heartbeats.Replicas = nil
	return &trusted
}

// FailsAgain refuses a plain rejoin if replication has stopped with a permanent error, because it
// would fail with the same error.
func FailsAgain(c *Case, r RejoinRequest) *Refusal {
	f := factsOf(c)
	i := f.Snapshot.Instance(r.Instance)
	if r.ways() > 0 || !i.Fresh() || i.State.Source() == nil {
		return nil
	}
	src := i.State.Source()
	stop := newStop(src.SQLErrno, src.SQLError)
	if src.SQL != topology.ThreadNo || src.SQLErrno == 0 || stop.remedy != byHand {
		return nil
	}
	return &Refusal{
		Rule: "sql_error", Subject: i.Addr,
		Message: fmt.Sprintf("replication of %s is stopped by %s%s", i.Addr, stop, phrase.Colon(src.SQLError)),
		Remedy: fmt.Sprintf(
			"replace all data: remora rejoin %s %s --clone. If you have corrected the cause, use --restored",
			f.Snapshot.Cluster, i.Addr),
	}
}

// Only an instance at the anchor of the last recovery can return, because other positions of two
// binary logs cannot be compared.
func rejoinByPosition(f *facts, i *topology.Instance, r RejoinRequest) ([]Step, *Refusal) {
	const change = "copy all data of the primary to it by hand, and point it to the position that the copy names"
	if r.Discard || r.Clone {
		return nil, &Refusal{Rule: "position", Subject: i.Addr, Remedy: change,
			Message: fmt.Sprintf(
				"%s does not use GTID positioning: its data cannot be compared with primary %s, and its position after a clone would be unknown",
				i.Addr, f.PrimaryAddr)}
	}
	step, why := joinAtAnchor(f, i)
	switch {
	case why != "":
		return nil, &Refusal{Rule: "position", Subject: i.Addr,
			Message: fmt.Sprintf("%s cannot follow primary %s: %s", i.Addr, f.PrimaryAddr, why), Remedy: change}
	case step.Act == "":
		step = Step{Act: StartReplica, Target: i.Addr, Source: i.State.Source().Addr, SemiSync: replicaSemiSync(f, i),
			Reason: fmt.Sprintf("%s continues at its current position", i.Addr)}
	}
	step.Optional = false
	return []Step{step}, nil
}

// mayRejoin returns the refusals that apply to every method of a rejoin.
func mayRejoin(f *facts, i *topology.Instance, r RejoinRequest) *Refusal {
	if f.Case.Observed {
		no := refuseObserved(f)
		return &no
	}
	return mayRejoinManaged(f, i, r)
}

func mayRejoinManaged(f *facts, i *topology.Instance, r RejoinRequest) *Refusal {
	no := func(rule, change, format string, args ...any) *Refusal {
		return &Refusal{Rule: rule, Subject: r.Instance, Message: fmt.Sprintf(format, args...), Remedy: change}
	}
	switch {
	case r.ways() > 1:
		return no("request", "use one of them", "--discard, --clone and --restored cannot be combined")
	case f.Case.Intent != nil:
		return no("open_intent", "wait until it has ended", "%s %s from %s to %s is open", f.Case.Intent.Kind, f.Case.Intent.ID,
			f.Case.Intent.From, f.Case.Intent.To)
	case i == nil:
		return no("target", "name one that `remora topology` lists", "%s is not an instance of cluster %s",
			r.Instance, f.Snapshot.Cluster)
	case i.Addr == f.PrimaryAddr:
		return no("target", "switch over first", "%s is the primary", i.Addr)
	case !f.Primary.Fresh():
		return no("primary", "wait until it can be read",
			"primary %s cannot be read (%s), so nothing can be compared with it", f.PrimaryAddr, primaryReach(f))
	case !i.Fresh() && replacedView(i) != nil:
		return no("replaced", "let that server replicate from the primary, if it should replace the instance",
			"another server answers at %s: %s", i.Addr, replacedView(i).Error)
	case !i.Fresh():
		return no("stale", "start it, and wait until it can be read", "%s cannot be read (%s)", i.Addr, i.Reach)
	case i.State.ManagedBy != "":
		return no("member", "use the tools of that cluster", "%s is managed by %s", i.Addr, i.State.ManagedBy)
	case i.State.MultiSource():
		return no("channels", "keep only one of them, or configure it yourself",
			"%s replicates from several sources (%s), and Remora does not change such a replica", i.Addr, channelsOf(i.State))
	case activeRejoin(f, i.Addr) != nil:
		return no("busy", "wait until that has ended", "%s: %s since %s", i.Addr, activeRejoin(f, i.Addr).Activity,
			f.Ago(activeRejoin(f, i.Addr).Since))
	case i.State.Flavor != f.Primary.State.Flavor:
		return no("version", "use a server of the same kind", "%s is %s and primary %s is %s", i.Addr, i.State.Flavor,
			f.PrimaryAddr, f.Primary.State.Flavor)
	case !isFullyReadOnly(i.State):
		return no("writable", "SET GLOBAL read_only=1 on it, on MySQL super_read_only=1",
			"%s accepts writes of some accounts", i.Addr)
	}
	if nodes := proxiesStillWritingTo(f, i); len(nodes) > 0 {
		return no("left_behind", closeProxiesAdvice(nodes), "%s, and as a replica %s would acknowledge them alone",
			servedWords(nodes), i.Addr)
	}
	if list := f.replicasOf(i.Addr); (r.Discard || r.Clone) && len(list) > 0 {
		return no("replicas", "repoint them to the primary first", "%s replicate from %s",
			topology.JoinAddrs(addrs(list)), i.Addr)
	}
	return nil
}

func primaryReach(f *facts) topology.Verdict {
	if f.Primary == nil {
		return topology.Unclear
	}
	return f.Primary.Reach
}

// whyClone returns the reason why an instance needs a clone.
func whyClone(f *facts, i *topology.Instance) string {
	extra := extraTransactions(f, i)
	src := i.State.Source()
	switch {
	case f.unfinishedClone(i.Addr) != nil:
		return describeUnfinishedClone(f, i.Addr)
	case describeMissingData(f, i.Addr) != "":
		return describeMissingData(f, i.Addr)
	case !extra.Empty():
		return fmt.Sprintf("%s has %s that primary %s lacks", i.Addr, phrase.Count(extra.Count(), "transaction"), f.PrimaryAddr)
	case i.State.Executed.Empty():
		return fmt.Sprintf("%s is empty", i.Addr)
	case src != nil && len(stoppedBy(src)) > 0 && remedyOf(stoppedBy(src)) <= awaitIt:
		return fmt.Sprintf("replication of %s is stopped by %s", i.Addr, stoppedBy(src)[0])
	case !f.Primary.State.Covers(i.State):
		return fmt.Sprintf("the history of %s is not that of primary %s", i.Addr, f.PrimaryAddr)
	}
	return ""
}

// whyNoClone returns the reason why a clone to an instance is impossible; empty if it is possible.
func whyNoClone(f *facts, i *topology.Instance) string {
	return phrase.When(f.Policy.Clone.Command == "" && i.State.Flavor == "mariadb",
		"MariaDB cannot clone itself, and the policy of cluster %s has no clone.command", f.Snapshot.Cluster)
}

// replaceAllData says how an instance gets the data of the primary if nothing else is possible.
func replaceAllData(f *facts, i *topology.Instance) string {
	if whyNoClone(f, i) == "" {
		return "replace all data with --clone"
	}
	return "replace all data with a backup of the primary, or set the policy's clone.command and use --clone"
}

func cloneStep(f *facts, i *topology.Instance) Step {
	donor := donorFor(f, i)
	return Step{
		Act: Clone, Target: i.Addr, Source: donor, Wait: f.Policy.Clone.Timeout,
		Reason: fmt.Sprintf("%s; all its data are replaced by those of %s", whyClone(f, i), donor),
	}
}

// donorFor selects the source of a clone: a healthy replica, preferably in the same data center,
// otherwise the primary. It skips a donor from which a clone failed recently.
func donorFor(f *facts, i *topology.Instance) topology.Addr {
	best, home := f.PrimaryAddr, f.Policy.Server(i.Addr).DataCenter
	for _, r := range f.DirectReplicas {
		src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
		switch {
		case r == i || !r.Fresh() || f.downtime(r.Addr) != nil || delayed(r.State) || activeRejoin(f, r.Addr) != nil ||
			f.unfinishedClone(r.Addr) != nil || describeMissingData(f, r.Addr) != "":
		case src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes || src.Filters != "" ||
			r.State.Version != i.State.Version:
		case !f.errant(r).Empty() || lastTry(f, Step{Act: Clone, Target: i.Addr, Source: r.Addr}).failed():
		case best == f.PrimaryAddr || f.Policy.Server(r.Addr).DataCenter == home && f.Policy.Server(best).DataCenter != home:
			best = r.Addr
		}
	}
	return best
}

// activeRejoin returns the running rejoin of an instance; nil if there is none.
func activeRejoin(f *facts, a topology.Addr) *Rejoining {
	for n := range f.Case.Rejoins {
		if r := &f.Case.Rejoins[n]; r.Instance == a && r.Error == "" {
			return r
		}
	}
	return nil
}

// autoClone clones a diverged instance if the policy allows it and all its transactions are saved,
// and an instance whose clone was interrupted. An instance with a source outside of the cluster is
// left alone.
func autoClone(f *facts, i *topology.Instance) (Step, bool) {
	extra := extraTransactions(f, i)
	needed := f.unfinishedClone(i.Addr) != nil ||
		!extra.Empty() && !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) && (!isHarmless(f, i.Addr, extra) ||
			isExhausted(f, Step{Act: Discard, Target: i.Addr}))
	leaves := i.State.IsReplica() && f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr)) == nil
	wanted := f.Policy.Rejoin == policy.RejoinClone && f.usesGTID && needed && !leaves &&
		isFullyReadOnly(i.State) && f.downtime(i.Addr) == nil && len(f.replicasOf(i.Addr)) == 0 && isSaved(f, i.Addr, extra)
	if !wanted {
		return Step{}, false
	}
	return cloneStep(f, i), true
}
