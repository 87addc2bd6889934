package ledger

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

const (
	a topology.Addr = "a:3306"
	b topology.Addr = "b:3306"
	c topology.Addr = "c:3306"
	x topology.Addr = "x:3306" // belongs to no cluster
)

var epochZero = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// testLedger applies commands to a state, as Raft does: it encodes and decodes each command, and
// gives it the next index, a new ID and a time that is one second later.
type testLedger struct {
	t *testing.T
	s *State
}

// routed returns a ledger in which the cluster main has the servers a, b and c. The writer is a,
// with the route of epoch 10. The next index is 11.
func routed(t *testing.T) *testLedger {
	bk := &testLedger{t: t, s: NewState()}
	bk.must(&Discover{Cluster: "main", Addrs: []topology.Addr{c, a, b}})
	bk.s.Index = 9
	bk.must(&SetRoute{Cluster: "main", Writer: a, Readers: readers(b, c)})
	return bk
}

// failingOver is routed with the open failover f from a to b, which has epoch 11.
func failingOver(t *testing.T) *testLedger {
	bk := routed(t)
	bk.must(begin("f", model.KindFailover, 10))
	return bk
}

// failedOver is failingOver after the commit of the new route, which has epoch 12.
func failedOver(t *testing.T) *testLedger {
	bk := failingOver(t)
	bk.must(&CommitRoute{Cluster: "main", IntentID: "f", Writer: b, Readers: readers(c)})
	return bk
}

func begin(id string, kind model.Kind, expect uint64) *Begin {
	return &Begin{Expect: expect, Intent: model.Intent{ID: id, Cluster: "main", Kind: kind, From: a, To: b,
		Reason: "test"}}
}

func readers(addrs ...topology.Addr) []topology.Reader {
	var list []topology.Reader
	for _, a := range addrs {
		list = append(list, topology.Reader{Addr: a, Weight: 1})
	}
	return list
}

// command returns a command with an operation.
func command(id string, at time.Time, op any) Command {
	cmd := Command{ID: id, At: at}
	switch op := op.(type) {
	case *Manage:
		cmd.Manage = op
	case *Release:
		cmd.Release = op
	case *Settle:
		cmd.Settle = op
	case *RecordOverride:
		cmd.RecordOverride = op
	case *Upgrade:
		cmd.Upgrade = op
	case *Pause:
		cmd.Pause = op
	case *Resume:
		cmd.Resume = op
	case *RegisterNode:
		cmd.RegisterNode = op
	case *ForgetNode:
		cmd.ForgetNode = op
	case *Discover:
		cmd.Discover = op
	case *Forget:
		cmd.Forget = op
	case *SetRoute:
		cmd.SetRoute = op
	case *Begin:
		cmd.Begin = op
	case *Reopen:
		cmd.Reopen = op
	case *Cancel:
		cmd.Cancel = op
	case *Abort:
		cmd.Abort = op
	case *Retarget:
		cmd.Retarget = op
	case *SetSite:
		cmd.SetSite = op
	case *HoldWrites:
		cmd.HoldWrites = op
	case *Anchor:
		cmd.Anchor = op
	case *CommitRoute:
		cmd.CommitRoute = op
	case *Conclude:
		cmd.Conclude = op
	case *Acknowledge:
		cmd.Acknowledge = op
	case *ExpireSaved:
		cmd.ExpireRescues = op
	case *RecordSaved:
		cmd.Rescue = op
	case *SetDowntime:
		cmd.SetDowntime = op
	case *Decline:
		cmd.Decline = op
	case *RecordHook:
		cmd.RecordHook = op
	case *BeginOperation:
		cmd.BeginOperation = op
	case *UpdateOperation:
		cmd.UpdateOperation = op
	case *ConfirmData:
		cmd.ConfirmData = op
	case *EndManual:
		cmd.EndManual = op
	case *SetProperties:
		cmd.SetProperties = op
	case *EndDowntime:
		cmd.EndDowntime = op
	case *BeginClone:
		cmd.BeginClone = op
	case *EndClone:
		cmd.EndClone = op
	case *UpdateRecords:
		cmd.UpdateRecords = op
	case *NoteChange:
		cmd.NoteChange = op
	case *MayAcknowledge:
		cmd.MayAcknowledge = op
	case *NoteShutdown:
		cmd.NoteShutdown = op
	case *LowerWait:
		cmd.LowerWait = op
	case *ProveWait:
		cmd.ProveWait = op
	case *NoteCommit:
		cmd.NoteCommit = op
	case *CorrectLoss:
		cmd.CorrectLoss = op
	case *AddToken:
		cmd.AddToken = op
	case *RevokeToken:
		cmd.RevokeToken = op
	case *Configure:
		cmd.Configure = op
	case *Trust:
		cmd.Trust = op
	case *Distrust:
		cmd.Distrust = op
	case *Identify:
		cmd.Identify = op
	case *RecordEvents:
		cmd.RecordEvents = op
	case *NoteHookRun:
		cmd.NoteHookRun = op
	case *Expire:
		cmd.Expire = op
	default:
		panic(fmt.Sprintf("no such operation: %T", op))
	}
	return cmd
}

// now returns the time of the next command.
func (bk *testLedger) now() time.Time {
	return epochZero.Add(time.Duration(bk.s.Index+1) * time.Second)
}

func (bk *testLedger) apply(op any) Result {
	bk.t.Helper()
	return bk.send(command(fmt.Sprintf("c%d", bk.s.Index+1), bk.now(), op))
}

func (bk *testLedger) send(cmd Command) Result {
	bk.t.Helper()
	data, err := cmd.Encode()
	if err != nil {
		bk.t.Fatal(err)
	}
	read, err := DecodeCommand(data)
	if err != nil {
		bk.t.Fatal(err)
	}
	return bk.s.Apply(bk.s.Index+1, read)
}

func (bk *testLedger) must(op any) Result {
	bk.t.Helper()
	r := bk.apply(op)
	if err := r.Err(); err != nil {
		bk.t.Fatalf("%T: %v", op, err)
	}
	return r
}

// refuses checks that an operation is refused with this rule and sentence, and changes nothing.
func (bk *testLedger) refuses(op any, rule Rule, sentence string) {
	bk.t.Helper()
	before := bk.s.Clone()
	r := bk.apply(op)
	if r.Rule != rule || r.Refused != sentence {
		bk.t.Errorf("%T\n got %s: %s\nwant %s: %s", op, r.Rule, r.Refused, rule, sentence)
	}
	after := bk.s.Clone()
	after.Index, after.Recent = before.Index, before.Recent
	if diff := cmp.Diff(text(bk.t, before), text(bk.t, after)); diff != "" {
		bk.t.Errorf("%T was refused and changed the state:\n%s", op, diff)
	}
}

func (bk *testLedger) main() Cluster { return bk.s.Clusters["main"] }

type fataler interface {
	Helper()
	Fatal(args ...any)
}

// text returns the encoded state. Equal states have the same text.
func text(t fataler, s *State) string {
	t.Helper()
	var w bytes.Buffer
	if err := s.Encode(&w); err != nil {
		t.Fatal(err)
	}
	return w.String()
}
