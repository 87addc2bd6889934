package ledger

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Limits of the event log.
const (
	KeptEvents   = 1000
	KeptAudit    = 500  // older events, see trimAudit
	KeptFindings = 5000 // announced findings of all clusters
)

// Events are the events of the fleet. Commands that change something add events, so all nodes have
// the same ones. [RecordEvents] adds those that only the leader notices.
type Events struct {
	Last    uint64        `json:"last"`              // ID of the newest event
	Dropped uint64        `json:"dropped,omitempty"` // ID of the newest event that is no longer in List
	List    []event.Event `json:"list,omitempty"`    // oldest first; at most [KeptEvents]
	Audit   []event.Event `json:"audit,omitempty"`   // some events that List no longer contains, oldest first
	// Findings are the announced findings that have not cleared yet, by cluster.
	Findings map[string][]Finding `json:"findings,omitempty"`
	// Delivered is the ID of the last event that each webhook has processed.
	Delivered map[string]uint64 `json:"delivered,omitempty"`
}

// LastReverted returns the newest event after a time in which Remora has undone a change that
// somebody had made on a server or a proxy of a cluster; nil if there is none.
func (l *Events) LastReverted(cluster string, after time.Time) *event.Event {
	if l == nil {
		return nil
	}
	for n := range slices.Backward(l.List) {
		x := &l.List[n]
		isDrift := x.Kind == event.FindingAppeared && x.Code == model.CodeProxyDrift
		if (isDrift || x.Kind == event.ChangeReverted) && x.Cluster == cluster && x.At.After(after) {
			return x
		}
	}
	return nil
}

// After returns the events after an ID, oldest first. With 0 it returns all events. If missed is
// true, some events after the ID no longer exist.
func (l *Events) After(id uint64) (list []event.Event, missed bool) {
	if l == nil {
		return nil, id > 0
	}
	if id > l.Last { // the fleet has lost its ledger since
		id, missed = 0, true
	}
	after := func(list []event.Event) []event.Event {
		return list[sort.Search(len(list), func(i int) bool { return list[i].ID > id }):]
	}
	if id >= l.Dropped {
		return after(l.List), missed
	}
	return slices.Concat(after(l.Audit), l.List), missed || id > 0
}

// note adds events to the log.
func (s *State) note(e entry, events ...event.Event) {
	if len(events) == 0 {
		return
	}
	l := *s.Events
	for i := range events {
		x := &events[i]
		// If the fleet loses its ledger, epochs continue at higher numbers, and so do events.
		l.Last = max(l.Last+1, e.epoch)
		x.ID = l.Last
		x.At = topology.WritableTime(x.At.UTC())
		if x.At.IsZero() {
			x.At = e.at
		}
		x.Title = phrase.Clip(cmp.Or(x.Title, titleOf(x)), keptCommand)
		x.At, x.By, x.Message = x.At.UTC(), phrase.Clip(cmp.Or(x.By, e.by), keptCommand), phrase.Clip(x.Message, keptMessage)
	}
	if n := len(l.List) + len(events) - KeptEvents; n > 0 {
		old := slices.Concat(l.List[:min(n, len(l.List))], events[:max(0, n-len(l.List))])
		l.Dropped = old[n-1].ID
		l.Audit = trimAudit(slices.Concat(l.Audit, old))
	}
	l.List = keepNewest(KeptEvents, l.List, events...)
	s.Events = &l
}

// trimAudit removes events until KeptAudit remain. It removes the oldest event of the most
// frequent kind, code and token, so that a flood of requests or of an agent's reports displaces
// only similar events.
func trimAudit(list []event.Event) []event.Event {
	members := map[[3]string][]int{}
	for n := range list {
		x := &list[n] // a caller chooses the name before the parenthesis
		group := [3]string{string(x.Kind), string(x.Code), x.By[strings.LastIndex(x.By, "(")+1:]}
		members[group] = append(members[group], n)
	}
	groups := slices.Collect(maps.Values(members))
	for range len(list) - KeptAudit {
		largest := 0
		for n, g := range groups {
			if l := groups[largest]; len(g) > len(l) || (len(g) == len(l) && len(g) > 0 && g[0] < l[0]) {
				largest = n
			}
		}
		groups[largest] = groups[largest][1:]
	}
	return xslices.Map(slices.Sorted(slices.Values(slices.Concat(groups...))), func(n int) event.Event { return list[n] })
}

// keptMessage limits the message of an event, in bytes.
const keptMessage = 2 << 10

// Finding is a finding that events have announced.
type Finding struct {
	Cluster  string        `json:"cluster"`
	Code     model.Code    `json:"code"`
	Server   topology.Addr `json:"server,omitempty"`
	TextKey  string        `json:"text_key,omitempty"` // see [model.ActiveFinding]
	Priority int           `json:"priority"`
	At       time.Time     `json:"at"` // when it appeared; in [RecordEvents.Cleared]: when it cleared
	Title    string        `json:"title,omitempty"`
	// Message has the details. The ledger does not keep it.
	Message string `json:"message,omitempty"`
}

// Is reports whether two values describe the same finding.
func (f *Finding) Is(o *Finding) bool {
	return f.Cluster == o.Cluster && f.Code == o.Code && f.Server == o.Server && f.TextKey == o.TextKey
}

// RecordEvents adds events that only the leader notices.
type RecordEvents struct {
	Events   []event.Event `json:"events,omitempty"` // the ledger sets their IDs
	Appeared []Finding     `json:"appeared,omitempty"`
	Cleared  []Finding     `json:"cleared,omitempty"`
	// Delivered are new values of [Events.Delivered]. 0 removes a webhook.
	Delivered map[string]uint64 `json:"delivered,omitempty"`
}

func (r *RecordEvents) apply(s *State, e entry) Result {
	l := *s.Events
	if len(r.Delivered) > 0 {
		l.Delivered = maps.Clone(l.Delivered)
		for name, id := range r.Delivered {
			if l.Delivered == nil {
				l.Delivered = map[string]uint64{}
			}
			l.Delivered[name] = id
			if id == 0 {
				delete(l.Delivered, name)
			}
		}
	}
	s.Events = &l
	s.note(e, slices.Clone(r.Events)...)
	s.announce(e, r.Appeared, r.Cleared)
	return Result{}
}

// announce updates the announced findings and adds an event for each change.
func (s *State) announce(e entry, appeared, cleared []Finding) {
	if len(appeared)+len(cleared) == 0 {
		return
	}
	l := *s.Events
	l.Findings = maps.Clone(l.Findings)
	if l.Findings == nil {
		l.Findings = map[string][]Finding{}
	}
	count := 0
	for _, list := range l.Findings {
		count += len(list)
	}
	var gone, found []Finding
	for _, f := range cleared {
		old := l.Findings[f.Cluster]
		i := slices.IndexFunc(old, func(x Finding) bool { return x.Is(&f) })
		if i < 0 {
			continue
		}
		f.Title, f.Message = "Resolved: "+cmp.Or(old[i].Title, string(f.Code)), clearedMessage(&old[i], f.At)
		gone, count = append(gone, f), count-1
		l.Findings[f.Cluster] = slices.Concat(old[:i], old[i+1:])
		if len(old) == 1 {
			delete(l.Findings, f.Cluster)
		}
	}
	for _, f := range appeared {
		old := l.Findings[f.Cluster]
		if count >= KeptFindings || slices.ContainsFunc(old, func(x Finding) bool { return x.Is(&f) }) {
			continue
		}
		found, count = append(found, f), count+1
		f.Message = ""
		l.Findings[f.Cluster] = slices.Concat(old, []Finding{f})
	}
	if len(l.Findings) == 0 {
		l.Findings = nil
	}
	s.Events = &l
	s.note(e, append(findingEvents(event.FindingCleared, gone), findingEvents(event.FindingAppeared, found)...)...)
}
