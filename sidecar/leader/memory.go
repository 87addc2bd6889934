package leader

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// memory is what a leader remembers about a cluster between cycles, such as the age of findings and
// the attempts at repairs. It ends with the term, so the next leader starts without it. Cases share
// the lists, so a list is replaced and never changed.
type memory struct {
	mu             sync.Mutex
	findings       []model.ActiveFinding
	repairAttempts []model.RepairAttempt
	// attempts are the failed attempts at steps of the open intent, without steps that succeeded
	// later.
	attempts []model.RepairAttempt
	done     []string      // the steps of that intent that have succeeded on servers
	recovery string        // the intent that attempts belong to
	restored topology.Addr // see expectNewIdentity
	watch    model.ObservedWriter
	claims   []model.Claim
	// bootIDs has the boot ID of each server at the last cycle. A restart forgets the repair attempts
	// of that server.
	bootIDs   map[topology.Addr]string
	firstSeen model.FirstSeen
	intent    uint64                       // epoch of the intent in seen
	route     uint64                       // epoch of the route in seen
	promoted  string                       // the intent and the server that this leader has promoted
	sources   map[topology.Addr]seenSource // during the intent in seen
}

// seenSource is the source of a server, and when the leader first read it.
type seenSource struct {
	addr  topology.Addr
	since time.Time
}

// remember adds the memory to an input. It also notes what this input shows for the first time.
func (m *memory) remember(c *model.Input, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watch.Commits.Note(&c.Snapshot, &c.Heartbeats)
	c.ActiveFindings, c.RepairAttempts, c.ObservedWriter = m.findings, m.repairAttempts, m.watch
	c.Claims = m.claims
	if c.Intent != nil && c.Intent.ID == m.recovery {
		c.StepAttempts, c.DoneSteps = m.attempts, m.done
	}
	m.noteSeen(c, now)
}

// newRecovery deletes the attempts of the previous recovery.
func (m *memory) newRecovery(id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.recovery != id {
		m.recovery, m.attempts, m.done = id, nil, nil
	}
}

// triedRepairs returns the attempts at repairs.
func (m *memory) triedRepairs() []model.RepairAttempt {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.repairAttempts
}

// noteSeen adds to an input when this leader first saw its intent and its route. Call it after they
// were read from the ledger: then every later reading of a server is also later than their commit.
// A case with an older epoch than the last one gets no time. The caller holds m.mu.
func (m *memory) noteSeen(c *model.Input, now time.Time) {
	if in := c.Intent; in != nil {
		if in.Epoch > m.intent {
			m.intent, m.firstSeen.Intent, m.sources = in.Epoch, now, map[topology.Addr]seenSource{}
			m.firstSeen.Backlog = map[topology.Addr]uint64{}
		}
		if in.Epoch == m.intent {
			c.FirstSeen.Intent = m.firstSeen.Intent
		}
	}
	m.noteSources(c, now)
	if epoch := c.Snapshot.Route.Epoch; epoch > m.route {
		m.route, m.firstSeen.Route = epoch, now
	}
	if c.Snapshot.Route.Epoch == m.route {
		c.FirstSeen.Route = m.firstSeen.Route
	}
}

// noteSources adds to an input since when each server has had its source during the open intent.
// The caller holds m.mu.
func (m *memory) noteSources(c *model.Input, now time.Time) {
	in := c.Intent
	if in == nil || in.Epoch != m.intent {
		return
	}
	c.FirstSeen.Unpromoted = m.promoted != fmt.Sprint(in.Epoch, in.To) && c.Snapshot.Route.Writer != in.To
	c.FirstSeen.Sources = map[topology.Addr]time.Time{}
	for n := range c.Snapshot.Servers {
		i := &c.Snapshot.Servers[n]
		if i.State == nil {
			continue
		}
		m.firstSeen.Backlog[i.Addr] = max(m.firstSeen.Backlog[i.Addr], i.State.Unapplied())
		source := cmp.Or(i.State.Source(), &topology.Source{}).Addr
		switch seen, wasSeen := m.sources[i.Addr]; {
		case wasSeen && seen.addr == source:
			c.FirstSeen.Sources[i.Addr] = seen.since
		case i.Fresh():
			m.sources[i.Addr], c.FirstSeen.Sources[i.Addr] = seenSource{source, now}, now
		default:
			delete(m.sources, i.Addr)
		}
	}
	c.FirstSeen.Backlog = maps.Clone(m.firstSeen.Backlog)
}

// noteWrites records since when clients cannot write.
func (m *memory) noteWrites(possible model.Possible, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watch.Writes = m.watch.Writes.Next(possible, now)
}

// updateFindings stores the findings of a cycle and returns which ones are new and which have gone.
func (m *memory) updateFindings(found []model.Finding, taken time.Time) (appeared []model.Finding,
	gone []model.ActiveFinding) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := make([]model.ActiveFinding, 0, len(found))
	for _, f := range found {
		n := activeFinding(&f)
		n.Since = taken
		if findNoticed(now, n) != nil {
			continue
		}
		if old := findNoticed(m.findings, n); old != nil {
			n = *old
		} else {
			appeared = append(appeared, f)
		}
		now = append(now, n)
	}
	for _, n := range m.findings {
		if findNoticed(now, n) == nil {
			gone = append(gone, n)
		}
	}
	m.findings = now
	return appeared, gone
}

// recordable returns the current findings with the time when each appeared, for their events.
func (m *memory) recordable(cluster string, found []model.Finding) []ledger.Finding {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := make([]ledger.Finding, 0, len(found))
	for i := range found {
		f := &found[i]
		if n := findNoticed(m.findings, activeFinding(f)); n != nil {
			list = append(list, ledger.Finding{Cluster: cluster, Code: f.Code, Server: f.Server, TextKey: n.TextKey,
				Title: f.Title, Priority: f.Priority, At: n.Since, Message: f.Message})
		}
	}
	return list
}

// activeFinding returns what identifies a finding.
func activeFinding(f *model.Finding) model.ActiveFinding {
	n := model.ActiveFinding{Code: f.Problem(), Server: f.Server}
	if f.Server == "" {
		n.TextKey = phrase.WithoutDurations(f.Message)
	}
	return n
}

func findNoticed(list []model.ActiveFinding, n model.ActiveFinding) *model.ActiveFinding {
	for i := range list {
		if list[i].Code == n.Code && list[i].Server == n.Server && list[i].TextKey == n.TextKey {
			return &list[i]
		}
	}
	return nil
}

// countAttempt records an attempt at a repair and returns its number within the policy's window.
// Older attempts are deleted. If the error says what must be done before another attempt can
// succeed, countAttempt records that too.
func (m *memory) countAttempt(res model.StepResult, err error) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	step := res.Step
	t := model.RepairAttempt{Step: step.String(), Server: step.Target, First: res.Started}
	var kept []model.RepairAttempt
	for _, old := range m.repairAttempts {
		if res.Started.Sub(old.First) >= policy.RepairWindow {
			continue
		}
		switch {
		case old.AppliesTo(step):
			t = old
		case old.Step == t.Step: // the old attempt was about other transactions, so start to count again
			continue
		default:
			kept = append(kept, old)
		}
	}
	t.Count++
	if step.Kind.Info().InParts && res.Error == "" {
		t.Count = 0
	}
	// The pause before the next attempt starts at the end of this one.
	t.Last, t.Error, t.Solution, t.Until = res.Started.Add(res.Took.D()), res.Error, "", gtid.Set{}
	var final *model.FinalError
	if errors.As(err, &final) {
		t.Solution, t.Until = final.Solution, step.Until
	}
	m.repairAttempts = append(kept, t)
	return t.Count
}

// noteAttempt records the result of a step of the open recovery.
func (m *memory) noteAttempt(res model.StepResult) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if res.Step.Kind == model.Promote && res.Error == "" {
		m.promoted = fmt.Sprint(m.intent, res.Step.Target)
	}
	t := model.RepairAttempt{Step: res.Step.String(), Server: res.Step.Target, First: res.Started}
	if res.Error == "" && res.Step.Kind.Info().Executor == model.ByServers && !slices.Contains(m.done, t.Step) {
		m.done = append(slices.Clip(m.done), t.Step)
	}
	kept := slices.Clone(m.attempts)
	if n := slices.IndexFunc(kept, func(old model.RepairAttempt) bool { return old.Step == t.Step }); n >= 0 {
		t = kept[n]
		kept = slices.Delete(kept, n, n+1)
	}
	if res.Error != "" && !res.Step.OnlyWaits {
		t.Count++
		t.Last, t.Error, t.IsTimeout = res.Started.Add(res.Took.D()), res.Error, res.Took.D() >= res.Step.Limit()
		kept = append(kept, t)
	}
	m.attempts = kept
}

// newIdentities returns the servers at whose addresses any server is accepted, because their data
// are being replaced.
func (m *memory) newIdentities(operations model.Operations) (list []topology.Addr) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.restored != "" {
		list = append(list, m.restored)
	}
	for _, op := range operations {
		list = append(list, op.Replaces()...)
	}
	return list
}

// noteServers records the claims of replicas, and when the primary in the route was last seen
// writable. It also deletes the attempts at servers that have restarted, because their problems are
// new ones.
func (m *memory) noteServers(s *topology.Snapshot, claims []model.Claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.repairAttempts = slices.DeleteFunc(slices.Clone(m.repairAttempts), func(t model.RepairAttempt) bool {
		return s.State(t.Server).RestartedSince(m.bootIDs[t.Server])
	})
	m.claims, m.bootIDs = claims, map[topology.Addr]string{}
	for _, i := range s.Servers {
		if i.State != nil {
			m.bootIDs[i.Addr] = i.State.BootID()
		}
	}
	if w := s.Server(s.Route.Writer); w.Fresh() && w.State.Writable() {
		m.watch.Writer, m.watch.Open = w.Addr, w.ReadAt
	}
}

// expectNewIdentity lets cases accept any server at an address until end is called. The caller
// holds the turn of the controller for that time.
func (m *memory) expectNewIdentity(a topology.Addr) (end func()) {
	set := func(a topology.Addr) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.restored = a
	}
	set(a)
	return func() { set("") }
}
