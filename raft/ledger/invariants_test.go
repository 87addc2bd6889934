package ledger

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// The test applies random commands, valid and invalid. It checks the invariants after each command,
// and that the same log always gives the same state.
func TestInvariants(t *testing.T) {
	executed := map[string]int{}
	// Each kind of command must be accepted at least once. Some are accepted only after a long series
	// of valid commands, so this can take many rounds.
	for round := range 200 {
		rapid.Check(t, func(t *rapid.T) {
			// With a fixed seed, each round would otherwise draw the same logs.
			rapid.SliceOfN(rapid.Uint64(), 7*round, 7*round).Draw(t, "skipped")
			p := &randomLog{t: t, s: NewState(), executed: executed}
			for range rapid.IntRange(1, 120).Draw(t, "commands") {
				p.step()
			}
			p.checkReaders()
			p.checkReplay()
		})
		if t.Failed() || len(missing(executed)) == 0 {
			break
		}
	}
	if never := missing(executed); len(never) > 0 {
		t.Errorf("%v were never carried out: %v", never, executed)
	}
}

// missing returns the kinds of commands that were never accepted.
func missing(executed map[string]int) (never []string) {
	command := reflect.TypeFor[Command]()
	for f := range command.Fields() {
		// An upgrade needs a second format, see TestUpgrade. fleet_test.go and saved_test.go have the
		// others.
		if f.Type.Kind() == reflect.Pointer && executed[f.Type.Elem().Name()] == 0 &&
			!slices.Contains([]string{"Upgrade", "Found", "Configure", "RecordVoter", "SetPhase", "RecordPassword",
				"CorrectLoss", "NoteCommit", "NoteShutdown", "LowerWait", "ProveWait"}, f.Name) {
			never = append(never, f.Name)
		}
	}
	return never
}

// randomLog generates random commands and applies them to a state.
type randomLog struct {
	t        *rapid.T
	s        *State
	log      []logged
	readers  []reader
	executed map[string]int
	top      uint64 // the highest epoch ever set
}

type logged struct {
	index  uint64
	cmd    Command
	result Result
}

// reader has a clone of a state, and the text that the clone had when it was made.
type reader struct {
	s    *State
	text string
}

func (p *randomLog) step() {
	before := p.s.Clone()
	index := before.Index + uint64(rapid.IntRange(1, 3).Draw(p.t, "gap")) // Raft adds entries of its own
	cmd, repeated := p.command(index)
	sent := encoded(p.t, cmd)
	result := p.s.Apply(index, cmd)
	if encoded(p.t, cmd) != sent {
		p.t.Fatalf("applying %s changed the command itself", sent)
	}
	p.log = append(p.log, logged{index, cmd, result})
	if rapid.IntRange(0, 4).Draw(p.t, "read") == 0 {
		s := p.s.Clone()
		p.readers = append(p.readers, reader{s, text(p.t, s)})
	}
	if result.Refused != "" || repeated >= 0 {
		p.checkUntouched(before, cmd)
	} else {
		p.executed[name(cmd)]++
	}
	if repeated >= 0 && p.log[repeated].result != result {
		p.t.Fatalf("%s again: first %+v, then %+v", cmd.ID, p.log[repeated].result, result)
	}
	for _, cluster := range p.s.ClusterNames() {
		p.checkCluster(before.Clusters[cluster], p.s.Clusters[cluster], cmd)
		p.checkReversal(before.Clusters[cluster], p.s.Clusters[cluster])
	}
	p.checkEpochs(before)
	p.checkChanged(before)
}

// checkReversal checks that a reversed recovery gets no route, and that none is reopened twice.
func (p *randomLog) checkReversal(was, now Cluster) {
	if was.Intent == nil || now.Intent == nil {
		return
	}
	if now.Intent.IsReversed() && now.Routed() {
		p.t.Fatalf("%s %s, and has a route", now.Intent.ID, now.Intent.DescribeState())
	}
	if was.Intent.Reopening == model.ReopeningAbandoned && now.Intent.Reopening != model.ReopeningAbandoned {
		p.t.Fatalf("%s can reopen its old primary again", now.Intent.ID)
	}
}

// checkChanged checks that [State.Changed] reports all differences.
func (p *randomLog) checkChanged(before *State) {
	clusters, all := p.s.Changed(before)
	for _, name := range slices.Concat(before.ClusterNames(), p.s.ClusterNames()) {
		if !reflect.DeepEqual(before.Clusters[name], p.s.Clusters[name]) && !slices.Contains(clusters, name) {
			p.t.Fatalf("cluster %s changed, and only %v are said to have", name, clusters)
		}
	}
	if !all && (before.Base != p.s.Base || !reflect.DeepEqual(before.Nodes, p.s.Nodes)) {
		p.t.Fatal("nodes or the base changed, and nobody is told")
	}
}

// checkUntouched checks that a refused or repeated command has changed nothing.
func (p *randomLog) checkUntouched(before *State, cmd Command) {
	after := p.s.Clone()
	after.Index, after.Recent = before.Index, before.Recent
	if text(p.t, before) != text(p.t, after) {
		p.t.Fatalf("%s changed the state", cmd.ID)
	}
}

// checkEpochs checks that each new epoch is higher than all earlier ones.
func (p *randomLog) checkEpochs(before *State) {
	top := p.top
	for name, now := range p.s.Clusters {
		was := before.Clusters[name]
		for _, e := range [][2]uint64{{was.Route.Epoch, now.Route.Epoch}, {epoch(was.Intent), epoch(now.Intent)}} {
			if e[1] != 0 && e[1] != e[0] && e[1] <= top {
				p.t.Fatalf("epoch %d was set, %d before", e[1], top)
			}
			p.top = max(p.top, e[1])
		}
	}
}

func epoch(i *model.Intent) uint64 {
	if i == nil {
		return 0
	}
	return i.Epoch
}

func (p *randomLog) checkCluster(was, now Cluster, cmd Command) {
	if now.Observed && (now.Intent != nil || (was.Name != "" && !was.Observed && cmd.Release == nil)) {
		p.t.Fatalf("%s is observed, although Remora changes it", now.Name)
	}
	if (now.Intent != nil && (now.Recovery == nil || !reflect.DeepEqual(now.Recovery.Intent, *now.Intent))) ||
		(now.Intent == nil && now.Recovery != nil) {
		p.t.Fatalf("intent %+v and recovery %+v differ", now.Intent, now.Recovery)
	}
	if was.Intent != nil && now.Intent != nil && was.Intent.ID != now.Intent.ID {
		p.t.Fatalf("intent %s was replaced by %s", was.Intent.ID, now.Intent.ID)
	}
	if w := was.Route.Writer; w != "" && now.Route.Writer != w && !was.Observed &&
		(cmd.CommitRoute == nil || was.Intent == nil || was.Intent.From != w || was.Intent.To != now.Route.Writer) {
		p.t.Fatalf("the writer changed from %s to %s by %s while the intent was %+v", w, now.Route.Writer,
			name(cmd), was.Intent)
	}
	for _, addr := range now.Promotable {
		isNew := !slices.Contains(was.Promotable, addr) && was.Route.Epoch > 0 && !was.Observed && !now.Observed
		if !slices.Contains(now.Route.Listed(), addr) || (isNew && cmd.Settle == nil) {
			p.t.Fatalf("%s made %s promotable, although a proxy may have a route without it", name(cmd), addr)
		}
	}
	for _, addr := range slices.Concat(now.Route.Listed(), was.EverListed) {
		if !slices.Contains(now.EverListed, addr) && cmd.Settle == nil && !now.Observed && now.Route.Epoch > 0 {
			p.t.Fatalf("%s forgot %s, although a proxy may have a route with it", name(cmd), addr)
		}
	}
	p.checkDesired(was.Desired(), now.Desired())
	if !slices.IsSorted(now.Servers) || (now.Route.Writer != "" && !now.knows(now.Route.Writer)) {
		p.t.Fatalf("known are %v, the writer is %s", now.Servers, now.Route.Writer)
	}
	for _, r := range now.Route.Readers {
		if !now.knows(r.Addr) {
			p.t.Fatalf("reader %s is not known", r.Addr)
		}
	}
}

// checkDesired checks that each change of the desired route has a new epoch, and that the proxies
// stop sending writes to a writer before another one replaces it.
func (p *randomLog) checkDesired(was, now topology.Route) {
	same := was.Writer == now.Writer && was.Mode == now.Mode && slices.Equal(was.Readers, now.Readers)
	if now.Epoch < was.Epoch || (!same && now.Epoch == was.Epoch) {
		p.t.Fatalf("desired went from %+v to %+v", was, now)
	}
	if was.Writer != "" && was.Writer != now.Writer && was.Mode == topology.Open {
		p.t.Fatalf("writer %s was open when %s replaced it", was.Writer, now.Writer)
	}
}

// checkReaders checks that later commands have not changed the clones.
func (p *randomLog) checkReaders() {
	for _, r := range p.readers {
		if got := text(p.t, r.s); got != r.text {
			p.t.Fatalf("a reader's state changed\nfrom %s\nto   %s", r.text, got)
		}
	}
}

// checkReplay checks that the log gives the same state again, also if a node starts with a snapshot
// and applies only the rest.
func (p *randomLog) checkReplay() {
	want := text(p.t, p.s)
	cut := rapid.IntRange(0, len(p.log)).Draw(p.t, "snapshot after")
	s := NewState()
	for i, l := range p.log {
		if i == cut {
			read, err := Decode(strings.NewReader(text(p.t, s)))
			if err != nil {
				p.t.Fatal(err)
			}
			s = read
		}
		cmd, err := DecodeCommand([]byte(encoded(p.t, l.cmd)))
		if err != nil {
			p.t.Fatal(err)
		}
		if got := s.Apply(l.index, cmd); got != l.result {
			p.t.Fatalf("replayed %s: %+v, first %+v", cmd.ID, got, l.result)
		}
	}
	if got := text(p.t, s); got != want {
		p.t.Fatalf("replayed\n%s\nfirst\n%s", got, want)
	}
}

func encoded(t *rapid.T, cmd Command) string {
	data, err := cmd.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// name returns the type of a command's operation.
func name(cmd Command) string {
	op, _, err := cmd.operation()
	if err != nil {
		return err.Error()
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", op), "*ledger.")
}

// Commands that are applied to a state do not change its clone.
func TestCloneIsIndependent(t *testing.T) {
	bk := failingOver(t)
	clone := bk.s.Clone()
	bk.must(&Discover{Cluster: "other", Addrs: []topology.Addr{a}})
	bk.must(&RegisterNode{Node: Node{Name: "n1"}})
	bk.must(&Retarget{Cluster: "main", IntentID: "f", To: c})
	if len(clone.Nodes) != 0 || !slices.Equal(slices.Collect(maps.Keys(clone.Clusters)), []string{"main"}) ||
		clone.Clusters["main"].Intent.To != b {
		t.Errorf("the clone changed: %+v", clone)
	}
}

// Two clones of the same state can apply different commands without an effect on each other.
func TestClonesApplyDifferentCommands(t *testing.T) {
	bk := routed(t)
	for range 200 { // sometimes the capacity of the list would permit append to change it in place
		one, other := bk.s.Clone(), bk.s.Clone()
		index := bk.s.Index + 1
		one.Apply(index, command("one", epochZero, &ForgetNode{}))
		other.Apply(index, command("other", epochZero, &ForgetNode{}))
		if got := one.Recent[len(one.Recent)-1].ID; got != "one" {
			t.Fatalf("at index %d one's last command is %q", index, got)
		}
		bk.apply(&ForgetNode{})
	}
}
