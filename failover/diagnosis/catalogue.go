package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Problem is a row of the catalogue. The status, the API and `remora explain` show its texts.
type Problem struct {
	Code     failover.Code
	Priority int // 1 is the most urgent
	// Title has at most twelve words. SUBJECT stands for the servers or nodes, and {is|are} for the
	// singular and the plural of a word.
	Title   string
	Meaning string
	Remedy  string // what an operator has to do
	Command string // the command for Remedy, if there is one; CLUSTER and INSTANCE stand for names
	// Recovery is what Remora starts because of the problem; empty: nothing.
	Recovery failover.Kind
	// Repaired says that Remora corrects the problem itself, where the policy allows that.
	Repaired bool
	match    func(*facts.Facts) []hit
}

// hit is one place where a problem was found.
type hit struct {
	instance topology.Addr
	node     string
	sentence string
	evidence []string
	remedy   string // replaces that of the problem
}

func hitAt(instance topology.Addr, sentence string, evidence ...string) hit {
	return hit{instance: instance, sentence: sentence, evidence: evidence}
}

// hitf returns a hit without evidence.
func hitf(a topology.Addr, format string, args ...any) hit {
	return hitAt(a, fmt.Sprintf(format, args...))
}

// The priorities of problems. [PriorityMeaning] explains them.
const (
	urgent  = 1
	serious = 2
	broken  = 3
	weak    = 4
	Advice  = 5
)

// PriorityMeaning explains the priority of a problem.
func PriorityMeaning(priority int) string {
	return map[int]string{
		urgent:  "clients cannot write, or two servers accept writes",
		serious: "writes are at risk",
		broken:  "a component is not working",
		weak:    "everything works, but redundancy is reduced",
		Advice:  "a failover would be slower or riskier than necessary",
	}[priority]
}

// Catalogue lists every problem that Analyze can find. The codes are those of orchestrator's
// analysis where it has one. The definitions differ: they depend on what replicas receive, and
// never on their SQL threads.
func Catalogue() []Problem { return slices.Clone(catalogue) }

var catalogue = slices.Concat(primaryProblems, coPrimaryProblems, heartbeatProblems, replicationProblems,
	semiSyncProblems, intermediateProblems, writerProblems, identityProblems, replicaProblems, rejoinProblems,
	routingProblems, clientProblems, publicationProblems, structureProblems, outsideProblems, pauseProblems)

// Explain finds a problem of the catalogue by its code.
func Explain(code failover.Code) (Problem, bool) {
	return xslices.Find(catalogue, func(p Problem) bool { return p.Code == code })
}

// Analyze compares the catalogue with the case. The most urgent finding comes first. The order of
// the lists in the case does not matter.
func Analyze(c *failover.Case) []failover.Finding { return FindProblems(facts.FactsOf(c)) }

// FindProblems is [Analyze] for facts that are already computed.
func FindProblems(f *facts.Facts) []failover.Finding {
	var found []failover.Finding
	for _, p := range catalogue {
		if f.Case.Observed && (p.Repaired || p.Recovery != "") {
			p.Remedy = "In observe mode, Remora changes nothing. Any automatic action described here happens only " +
				"after you run `remora manage`. " + p.Remedy
		}
		for _, h := range p.match(f) {
			if words := promotion.DescribeDowntime(f, h.instance); words != "" {
				h.sentence += "; " + words
			}
			if words := facts.DescribeHold(f, h.instance); words != "" {
				h.sentence += "; " + words
			}
			found = append(found, checkRejoin(f, failover.Finding{
				Code: p.Code, Instance: h.instance, Node: h.node, Priority: p.Priority,
				Title:   phrase.Title(p.Title, cmp.Or(string(h.instance), h.node)),
				Command: promotion.WithNames(p.Command, f.Snapshot.Cluster, h.instance),
				Message: h.sentence, Evidence: h.evidence, Recovery: p.Recovery,
				Remedy: cmp.Or(h.remedy, strings.ReplaceAll(p.Remedy, " CLUSTER", " "+f.Snapshot.Cluster)),
			}))
		}
	}
	slices.SortStableFunc(found, func(a, b failover.Finding) int { return cmp.Compare(a.Priority, b.Priority) })
	findCauses(found)
	addGroupTitles(found)
	return found
}

// checkRejoin replaces or removes the command of a finding if it is a rejoin that Remora would
// refuse now. The remedy then says why.
func checkRejoin(f *facts.Facts, x failover.Finding) failover.Finding {
	if i := f.Snapshot.Instance(x.Instance); strings.HasPrefix(x.Command, "remora rejoin ") &&
		!repair.PurgedExtra(f, i).Empty() {
		do := repair.CloneWithoutSaving(f, i)
		_, no := repair.PlanRejoin(f.Case, failover.RejoinRequest{Instance: i.Addr, Clone: true, AllowDataLoss: true})
		if no != nil && no.Rule != "clone_command" {
			do = facts.Instruct("The instance cannot be cloned right now. %s %s", phrase.Sentence(no.Message),
				phrase.Sentence(no.Remedy))
		}
		x.Command, x.Remedy = do.Command, "Remora cannot revert the errant transactions, because their binary logs "+
			"were purged. If Remora saved them earlier, `remora rescued list` shows the file. "+do.Text
		return x
	}
	if !strings.HasSuffix(x.Command, " --clone") {
		return x
	}
	if _, no := repair.PlanRejoin(f.Case, failover.RejoinRequest{Instance: x.Instance, Clone: true}); no != nil {
		x.Command, x.Remedy = "", x.Remedy+" However, Remora cannot clone the instance right now. "+
			phrase.Sentence(no.Message)+" "+phrase.Sentence(no.Remedy)
	}
	return x
}

// hits returns one hit if yes is true, otherwise none.
func hits(yes bool, h func() hit) []hit {
	if !yes {
		return nil
	}
	return []hit{h()}
}

// each returns a hit for each instance that matches.
func each(list []*topology.Instance, match func(*topology.Instance) (string, bool)) []hit {
	var found []hit
	for _, i := range list {
		if sentence, yes := match(i); yes {
			found = append(found, hit{instance: i.Addr, sentence: sentence})
		}
	}
	return found
}

// tally counts the replicas of one source. The names are those of orchestrator.
type tally struct {
	all        int
	valid      int // with a recent reading
	receiving  int // receive from the source
	running    int // both threads run
	connecting int // IO thread tries to connect, SQL thread runs
	lagging    int // valid, and their lag exceeds the limit of the policy
	delayed    int // valid, and with a configured delay
	stranded   int // replicas of dead intermediate primaries, with a recent reading
}

// allLag says that all replicas lag, except delayed ones.
func (t tally) allLag() bool { return t.lagging > 0 && t.lagging+t.delayed == t.valid }

func tallyOf(f *facts.Facts, source topology.Addr) tally {
	var t tally
	if source == f.PrimaryAddr {
		for _, r := range slices.Concat(f.Orphans, f.Moved()) {
			t.all++
			if r.Fresh() {
				t.valid++
			}
		}
		for _, r := range f.Under(source) {
			if from := f.Snapshot.SourceOf(r.Addr); from != source && r.Fresh() && f.Dead(from) {
				t.stranded++
			}
		}
	}
	for _, r := range f.ReplicasOf(source) {
		t.all++
		if !r.Fresh() {
			continue
		}
		t.valid++
		src := f.Snapshot.ChannelTo(r, source)
		if f.Receives(r, source) {
			t.receiving++
		}
		if src.SQL == topology.ThreadYes && src.IO == topology.ThreadYes {
			t.running++
		}
		if src.SQL == topology.ThreadYes && src.IO == topology.ThreadConnecting {
			t.connecting++
		}
		if lag, _ := facts.ReplicaLag(f, r); facts.Delayed(r.State) {
			t.delayed++
		} else if lag > f.Policy.Lag.Max.D() {
			t.lagging++
		}
	}
	return t
}
