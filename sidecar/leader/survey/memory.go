package survey

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// Memory is what a leader remembers about a cluster between cycles, such as the age of findings. It
// ends with the term, so the next leader starts without it. Inputs share the lists, so a list is
// replaced and never changed.
type Memory struct {
	mu         sync.Mutex
	Findings   []model.ActiveFinding
	restored   topology.Addr // see ExpectNewIdentity
	Watch      model.ObservedWriter
	claims     []model.Claim
	symptoms   model.Symptoms
	firstSeen  model.FirstSeen
	intent     uint64 // epoch of the intent in seen
	route      uint64 // epoch of the route in seen
	promoted   promotion
	targetBoot string                       // of the target of the intent, in its last reading
	sources    map[topology.Addr]seenSource // during the intent in seen
}

// seenSource is the source of a server, and when the leader first read it.
type seenSource struct {
	addr  topology.Addr
	since time.Time
}

// Remember adds the memory to an input. It also notes what this input shows for the first time.
func (m *Memory) Remember(c *model.Input, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Watch.Commits.Note(&c.Snapshot, &c.Heartbeats)
	c.ActiveFindings, c.ObservedWriter, c.Claims = m.Findings, m.Watch, m.claims
	m.NoteSeen(c, now)
}

// Symptoms returns those of the last cycle.
func (m *Memory) Symptoms() model.Symptoms {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.symptoms
}

// NoteSymptoms stores the symptoms for the next inputs.
func (m *Memory) NoteSymptoms(s model.Symptoms) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.symptoms = s
}

// NoteSeen adds to an input when this leader first saw its intent and its route. Call it after they
// were read from the ledger: then every later reading of a server is also later than their commit.
// A case with an older epoch than the last one gets no time. The caller holds m.mu.
func (m *Memory) NoteSeen(c *model.Input, now time.Time) {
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
func (m *Memory) noteSources(c *model.Input, now time.Time) {
	in := c.Intent
	if in == nil || in.Epoch != m.intent {
		return
	}
	m.notePromotion(c, now)
	c.FirstSeen.Sources = map[topology.Addr]time.Time{}
	for n := range c.Snapshot.Servers {
		s := &c.Snapshot.Servers[n]
		if s.State == nil {
			continue
		}
		m.firstSeen.Backlog[s.Addr] = max(m.firstSeen.Backlog[s.Addr], s.State.Unapplied())
		source := cmp.Or(s.State.Source(), &topology.Source{}).Addr
		switch seen, wasSeen := m.sources[s.Addr]; {
		case wasSeen && seen.addr == source:
			c.FirstSeen.Sources[s.Addr] = seen.since
		case s.Fresh():
			m.sources[s.Addr], c.FirstSeen.Sources[s.Addr] = seenSource{source, now}, now
		default:
			delete(m.sources, s.Addr)
		}
	}
	c.FirstSeen.Backlog = maps.Clone(m.firstSeen.Backlog)
}

// NoteWrites records since when clients cannot write.
func (m *Memory) NoteWrites(possible model.Possible, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Watch.Writes = m.Watch.Writes.Next(possible, now)
}

// UpdateFindings stores the findings of a cycle and returns which ones are new and which have gone.
func (m *Memory) UpdateFindings(found []model.Finding, taken time.Time) (appeared []model.Finding,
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
		if old := findNoticed(m.Findings, n); old != nil {
			n = *old
		} else {
			appeared = append(appeared, f)
		}
		now = append(now, n)
	}
	for _, n := range m.Findings {
		if findNoticed(now, n) == nil {
			gone = append(gone, n)
		}
	}
	m.Findings = now
	return appeared, gone
}

// Recordable returns the current findings with the time when each appeared, for their events.
func (m *Memory) Recordable(cluster string, found []model.Finding) []ledger.Finding {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := make([]ledger.Finding, 0, len(found))
	for i := range found {
		f := &found[i]
		if n := findNoticed(m.Findings, activeFinding(f)); n != nil {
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
		n.TextKey = phrase.WithoutMeasurements(f.Message)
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

// newIdentities returns the servers at whose addresses any server is accepted, because their data
// are being replaced.
func (m *Memory) newIdentities(operations model.Operations) (list []topology.Addr) {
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

// NoteServers records the claims of replicas, and when the primary in the route was last seen
// writable.
func (m *Memory) NoteServers(s *topology.Snapshot, claims []model.Claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.claims = claims
	if w := s.Server(s.Route.Writer); w.Fresh() && w.State.Writable() {
		m.Watch.Writer, m.Watch.Open = w.Addr, w.ReadAt
	}
}

// ExpectNewIdentity lets cases accept any server at an address until end is called. The caller
// holds the turn of the controller for that time.
func (m *Memory) ExpectNewIdentity(a topology.Addr) (end func()) {
	set := func(a topology.Addr) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.restored = a
	}
	set(a)
	return func() { set("") }
}
