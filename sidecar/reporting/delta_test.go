package reporting

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// ignoredFields are the fields that viewChanged ignores, each with the reason why an old value
// affects no decision. (Before the leader acts, the sidecars read all servers again.)
var ignoredFields = map[string]string{
	"View.RoundTrip":            "changes with every probe, and only scales time limits",
	"View.IsPortClosed":         "matters only for KeptCommitsOf, which is sent",
	"State.Siblings":            "only the assessment sets it",
	"State.AccountChanges":      "only the sidecar that has read it uses it",
	"State.Executed":            "grows with every transaction",
	"State.Purged":              "grows with every purge",
	"State.Unlogged":            "matters only for LogTruncated, which is sent",
	"State.LogEmpty":            "matters only for Lost, which is sent",
	"State.Recent":              "changes with every transaction",
	"State.ObservedUptime":      "grows with time; a restart is sent",
	"State.FormerBootID":        "changes with a restart, which is sent",
	"State.LostInRestart":       "changes with Lost or with a restart, which are sent",
	"State.RestartGap":          "changes with a restart, which is sent",
	"State.Unguarded":           "changes only with semi-sync, which is sent; an older value refuses more",
	"State.Waits":               "stays in the sidecar",
	"State.LostFor":             "grows with time; it is compared with the time of its own reading",
	"State.UnchangedFor":        "grows with time; it is compared with the time of its own reading",
	"State.GuardedFor":          "grows with time",
	"State.Uptime":              "grows with time; a restart is sent",
	"State.Connections":         "only a change to or from the maximum is sent",
	"Source.Received":           "grows with every transaction",
	"Source.ReadTo":             "grows with every transaction",
	"Source.AppliedTo":          "grows with every transaction",
	"Source.AppliedOffset":      "grows with every transaction",
	"Source.UnappliedBytes":     "changes with every transaction",
	"State.Applier":             "changes with every transaction; a change of the lag is sent",
	"Source.Lag":                "a difference above one second is sent",
	"Source.LastLag":            "grows with time; a stopped thread is sent",
	"Source.PartialTransaction": "matters only while the source is not reporting, which is sent",
	"Source.Silence":            "more than the report period is sent",
	"SemiSync.Waiting":          "only a change to or from 0 is sent",
	"View.At":                   "is part of the confirmation",
	"View.StateAt":              "belongs to the last full view",
	"View.Took":                 "is only displayed",
	"View.Observer":             "does not change",
	"View.Server":               "does not change",
	"View.State":                "is compared field by field",
	"View.RefusedSince":         "only the leader uses its own",
	"State.Sources":             "are compared field by field",
	"State.SemiSync":            "is compared field by field",
}

// Every new field must be compared in viewChanged, or listed in ignoredFields with a reason.
func TestChangesThatAffectDecisionsAreSent(t *testing.T) {
	now := time.Now()
	base := func() topology.View {
		v := fake.HealthyView("n1", "b:3306", "a:3306", now)
		return v
	}
	for _, part := range []struct {
		name string
		of   func(*topology.View) reflect.Value
	}{
		{"View", func(v *topology.View) reflect.Value { return reflect.ValueOf(v).Elem() }},
		{"State", func(v *topology.View) reflect.Value { return reflect.ValueOf(v.State).Elem() }},
		{"Source", func(v *topology.View) reflect.Value { return reflect.ValueOf(&v.State.Sources[0]).Elem() }},
		{"SemiSync", func(v *topology.View) reflect.Value { return reflect.ValueOf(&v.State.SemiSync).Elem() }},
	} {
		v := base()
		for i := range part.of(&v).NumField() {
			name := part.name + "." + part.of(&v).Type().Field(i).Name
			if ignoredFields[name] != "" {
				continue
			}
			other := base()
			change(t, name, part.of(&other).Field(i))
			if !viewChanged(base(), other) {
				t.Errorf("a change of %s would not be sent: compare it in viewChanged, or add it to ignoredFields", name)
			}
		}
	}
}

func change(t *testing.T, name string, f reflect.Value) {
	switch f.Kind() {
	case reflect.String:
		f.SetString(f.String() + "x")
	case reflect.Bool:
		f.SetBool(!f.Bool())
	case reflect.Int, reflect.Int64:
		f.SetInt(f.Int() + 1)
	case reflect.Uint32:
		f.SetUint(f.Uint() + 1)
	case reflect.Pointer:
		f.Set(reflect.New(f.Type().Elem()))
	case reflect.Struct:
		if tls, ok := f.Addr().Interface().(*topology.ChannelTLS); ok {
			tls.On = !tls.On
			return
		}
		f.Set(reflect.ValueOf(gtid.MustParse("0-1-5")))
	case reflect.Slice:
		f.Set(reflect.Append(f, reflect.Zero(f.Type().Elem())))
	default:
		t.Fatalf("%s is of a kind that this test cannot change: %s", name, f.Kind())
	}
}

func TestSmallChangesAreNotSent(t *testing.T) {
	now := time.Now()
	a := fake.HealthyView("n1", "b:3306", "a:3306", now)
	at := func(d time.Duration, change func(*topology.State, *topology.Source)) topology.View {
		v := fake.HealthyView("n1", "b:3306", "a:3306", now.Add(d))
		v.State.Uptime = a.State.Uptime + topology.Duration(d)
		change(v.State, &v.State.Sources[0])
		return v
	}
	dur := func(d time.Duration) *topology.Duration { x := topology.Duration(d); return &x }
	for _, c := range []struct {
		name string
		b    topology.View
		want bool
	}{
		{"a minute later", at(time.Minute, func(*topology.State, *topology.Source) {}), false},
		{"transactions", at(0, func(s *topology.State, _ *topology.Source) {
			s.Executed = gtid.MustParse("8c2c7a2e-3e1c-11ef-9d3b-0242ac120002:1-1000009")
		}), false},
		{"a restart", at(time.Minute, func(s *topology.State, _ *topology.Source) { s.Boot += "1" }), true},
		{"a lag of one second", at(0, func(_ *topology.State, s *topology.Source) { s.Lag = dur(time.Second) }), false},
		{"more lag", at(0, func(_ *topology.State, s *topology.Source) { s.Lag = dur(2 * time.Second) }), true},
		{"an unknown lag", at(0, func(_ *topology.State, s *topology.Source) { s.Lag = nil }), true},
		{"a silence of one report period", at(0, func(_ *topology.State, s *topology.Source) { s.Silence = dur(500 * time.Millisecond) }), false},
		{"more silence", at(0, func(_ *topology.State, s *topology.Source) { s.Silence = dur(600 * time.Millisecond) }), true},
		{"all connections used", at(0, func(s *topology.State, _ *topology.Source) { s.Connections = s.MaxConnections }), true},
		{"a few connections", at(0, func(s *topology.State, _ *topology.Source) { s.Connections = 11 }), false},
	} {
		if viewChanged(a, c.b) != c.want {
			t.Errorf("%s: the change is sent: %t", c.name, !c.want)
		}
	}
}

// exchange simulates a sidecar and its leaders. The network between them loses requests and
// answers.
type exchange struct {
	*rapid.T
	now     time.Time
	started time.Time
	seq     uint64
	leader  string
	leaders map[string]*Evidence
	delta   viewDelta
	views   map[topology.Addr]topology.View
	proxies map[string]topology.Proxy
	acked   map[string]uint64
}

// After any losses, changes of the leader and restarts: if the leader confirms a report, it has
// the current views of the sidecar. If it lacks something, it requests everything.
func TestTheLeaderHasWhatItConfirms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k := &exchange{
			T: t, now: time.Now(), leader: "n2", leaders: map[string]*Evidence{}, views: map[topology.Addr]topology.View{},
			proxies: map[string]topology.Proxy{}, acked: map[string]uint64{},
		}
		k.started = k.now
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			k.now = k.now.Add(time.Duration(rapid.IntRange(1, 2000).Draw(t, "ms")) * time.Millisecond)
			k.step()
		}
		for range 3 { // without losses, the leader gets everything
			k.now = k.now.Add(time.Millisecond)
			k.beat(false, false)
		}
		if k.delta.ackedSeq != k.seq {
			t.Errorf("after three reports without a loss, the leader has everything up to %d of %d", k.delta.ackedSeq, k.seq)
		}
	})
}

func (k *exchange) step() {
	addr := rapid.SampledFrom(fake.Addrs(2)).Draw(k.T, "server")
	switch rapid.IntRange(0, 14).Draw(k.T, "what") {
	case 0, 1, 2: // a new reading
		v := fake.HealthyView("n1", addr, "a:3306", k.now)
		if rapid.Bool().Draw(k.T, "down") {
			v.Reach, v.Failures = topology.Refused, 1
		}
		k.views[addr] = v
	case 3: // the server is no longer probed
		delete(k.views, addr)
	case 4: // the proxy gets a new route
		k.proxies["main"] = topology.Proxy{Epoch: k.proxies["main"].Epoch + 1}
		k.acked["main"]++
	case 5:
		k.leader = rapid.SampledFrom([]string{"n2", "n3"}).Draw(k.T, "leader")
	case 6: // a new term of the same leader
		delete(k.leaders, k.leader)
	case 7: // the sidecar restarts
		k.started, k.seq, k.delta = k.now, 0, viewDelta{}
	default:
		lost := rapid.IntRange(0, 5).Draw(k.T, "lost")
		k.beat(lost == 0, lost == 1)
	}
}

// beat sends a report. The network can lose the request or the answer.
func (k *exchange) beat(requestLost, answerLost bool) {
	k.seq++
	h := peer.Report{Node: "n1", Seq: k.seq, Started: k.started, ProbeGroup: "x", Proxies: map[string]topology.Proxy{},
		Acknowledged: map[string]uint64{}}
	for name, p := range k.proxies {
		h.Proxies[name] = p
	}
	for name, e := range k.acked {
		h.Acknowledged[name] = e
	}
	var seen []monitor.Reading
	for _, v := range k.views {
		seen = append(seen, monitor.Reading{View: v, Urgent: rapid.IntRange(0, 9).Draw(k.T, "close") == 0})
	}
	slices.SortFunc(seen, func(a, b monitor.Reading) int { return compareAddrs(a.Server, b.Server) })
	k.delta.compose(&h, k.leader, seen, k.now)
	e := k.leaders[k.leader]
	if e == nil {
		e = NewEvidence(config.Default().Lease, 0)
		k.leaders[k.leader] = e
	}
	if requestLost {
		k.delta.sendFailed()
		return
	}
	taken := e.Add(h, k.now)
	if held := e.completeSeq("n1"); taken && held == h.Seq {
		k.compare(e)
	} else if taken && held != 0 {
		k.Fatalf("after report %d the leader has everything up to %d", h.Seq, held)
	}
	if !taken || answerLost {
		k.delta.sendFailed()
		return
	}
	k.delta.acknowledged(&h, e.completeSeq("n1"), k.now)
}

func compareAddrs(a, b topology.Addr) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

func (k *exchange) compare(e *Evidence) {
	for a, v := range k.views {
		held, ok := e.Nodes["n1"].Views[a]
		if !ok || viewChanged(held, v) || held.At.Sub(v.At).Abs() > time.Millisecond {
			k.Fatalf("view of %s: the leader has %s, the sidecar %s", a, describe(held), describe(v))
		}
		if held.StateAt.After(v.StateAt.Add(time.Millisecond)) {
			k.Fatalf("the leader's reading of %s is newer than the sidecar's", a)
		}
	}
	if got := e.Nodes["n1"].Proxies["main"]; got.Epoch != k.proxies["main"].Epoch ||
		e.Nodes["n1"].Acked["main"] != k.acked["main"] {
		k.Fatalf("proxy: the leader has %v, %v; the sidecar has %v, %v", got, e.Nodes["n1"].Acked, k.proxies, k.acked)
	}
}

func describe(v topology.View) string {
	if v.State == nil {
		return "nothing"
	}
	return fmt.Sprintf("%s at %s", v.Reach, v.At)
}

// If the answer to a report is lost, the leader may have its views or not. So the next report
// must contain them again.
func TestUnacknowledgedViewsAreSentAgain(t *testing.T) {
	now := time.Now()
	e := NewEvidence(config.Default().Lease, 0)
	var delta viewDelta
	for n, c := range []struct {
		reach topology.Reach
		lost  bool // the answer is lost
	}{{topology.Answered, false}, {topology.Refused, true}, {topology.Answered, false}} {
		now = now.Add(time.Second)
		v := fake.HealthyView("n1", "b:3306", "a:3306", now)
		v.State.Uptime += topology.Duration(time.Duration(n) * time.Second)
		v.Reach = c.reach
		h := peer.Report{Node: "n1", Seq: uint64(n + 1)}
		delta.compose(&h, "n2", []monitor.Reading{{View: v}}, now)
		e.Add(h, now)
		if c.lost {
			delta.sendFailed()
		} else {
			delta.acknowledged(&h, e.completeSeq("n1"), now)
		}
		if held := e.Nodes["n1"].Views["b:3306"]; held.Reach != c.reach {
			t.Errorf("report %d: the leader has %q, want %q", n+1, held.Reach, c.reach)
		}
	}
}

// Several reports send thousands of full views. Those that affect decisions come first.
func TestThousandsOfViewsNeedSeveralHeartbeats(t *testing.T) {
	now := time.Now()
	e := NewEvidence(config.Default().Lease, 0)
	var seen []monitor.Reading
	for _, a := range fake.Addrs(2*maxFullViews + 1) {
		seen = append(seen, monitor.Reading{View: fake.HealthyView("n1", a, "a:3306", now)})
	}
	last := &seen[len(seen)-1].View
	last.Reach = topology.Refused
	var delta viewDelta
	heartbeats := 0
	for again := true; again; {
		heartbeats++
		h := peer.Report{Node: "n1", Seq: uint64(heartbeats), ProbeGroup: "x"}
		delta.compose(&h, "n2", seen, now)
		e.Add(h, now)
		again = delta.acknowledged(&h, e.completeSeq("n1"), now)
		if held := e.Nodes["n1"].Views[last.Server]; held.Reach != topology.Refused {
			t.Errorf("after report %d the leader does not know that a server refuses connections", heartbeats)
		}
	}
	if n := len(e.Nodes["n1"].Views); heartbeats != 3 || n != len(seen) {
		t.Errorf("after %d reports the leader has %d of %d views", heartbeats, n, len(seen))
	}
}
