package access

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// Settings define the members of a fleet and how they authenticate.
type Settings struct {
	Node    string // this node; empty: a client without a certificate
	Members []Member
	Hosts   []string // additional host names that users use for this node
	Method  Method
	// Old is accepted besides Method until Until, while the fleet changes its method; nil: only
	// Method is accepted. A zero Old accepts connections without encryption.
	Old   *Method
	Until time.Time
}

// Member is a node of the fleet with its addresses (host:port).
type Member struct {
	Name  string
	Addrs []string
}

// hosts returns the hosts of the member's addresses.
func (m Member) hosts() []string {
	var hosts []string
	for _, a := range m.Addrs {
		if host, _, err := net.SplitHostPort(a); err == nil && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// Fleet connects to the other members of a fleet, and accepts connections from members and users.
type Fleet struct {
	log   *slog.Logger
	rules atomic.Pointer[rules]

	mu        sync.Mutex
	listeners []*Listener
	dialled   map[*dialled]bool // open connections to members
	oldUse    map[string]int    // number of connections with the old method, by member
	usedTLS   map[string]bool   // addresses that have used TLS since the last Update
	refusal   map[string]refusal
	ending    *time.Timer // refuses the old method after Settings.Until
	reminded  time.Time   // when the log last contained the end of the certificate
}

// New creates a Fleet. It reads the secret or the certificates of the settings.
func New(s Settings, log *slog.Logger) (*Fleet, error) {
	f := &Fleet{log: log, dialled: map[*dialled]bool{}, oldUse: map[string]int{}, usedTLS: map[string]bool{},
		refusal: map[string]refusal{}}
	return f, f.Update(s)
}

// Update applies other settings, and closes connections that they do not accept. After an error the
// old settings remain.
func (f *Fleet) Update(s Settings) error {
	r := &rules{Settings: s}
	self, _ := xslices.Find(s.Members, func(m Member) bool { return m.Name == s.Node })
	hosts := slices.Compact(slices.Sorted(slices.Values(slices.Concat(self.hosts(), s.Hosts, loopback))))
	var err error
	if !s.Method.none() {
		r.current, err = s.Method.open(s.Node, hosts, r.checkOwn, f)
		if err != nil {
			return err
		}
	}
	if r.acceptsOld() && !s.Old.none() {
		r.old, err = s.Old.open(s.Node, hosts, r.checkOld, f)
		if err != nil {
			return fmt.Errorf("accept_old: %w", err)
		}
	}
	f.rules.Store(r)
	f.mu.Lock()
	clear(f.usedTLS)
	if f.ending != nil {
		f.ending.Stop()
	}
	if left := time.Until(s.Until); s.Old != nil && left > 0 {
		f.ending = time.AfterFunc(left, f.endAllOutdated)
	}
	f.mu.Unlock()
	f.endAllOutdated()
	return nil
}

// SetMembers replaces the members. It does not affect open connections.
func (f *Fleet) SetMembers(members []Member) {
	for {
		old := f.rules.Load()
		next := *old
		next.Members = members
		if reflect.DeepEqual(old.Members, members) || f.rules.CompareAndSwap(old, &next) {
			return
		}
	}
}

// endAllOutdated closes all connections that do not use the current method.
func (f *Fleet) endAllOutdated() {
	f.endOutdated("")
	f.mu.Lock()
	listeners := slices.Clone(f.listeners)
	f.mu.Unlock()
	for _, l := range listeners {
		l.endOutdated()
	}
}

// endOutdated closes the connections to a node, "" for all nodes, that do not use the current
// method. Raft keeps idle connections, and does not notice that the other side has closed them.
func (f *Fleet) endOutdated(node string) {
	f.mu.Lock()
	dialled := slices.Collect(maps.Keys(f.dialled))
	f.mu.Unlock()
	current := f.rules.Load().method()
	for _, c := range dialled {
		if c.method != current && (node == "" || node == c.node) {
			_ = c.Close()
		}
	}
}

// Encrypted reports whether the fleet encrypts its connections.
func (f *Fleet) Encrypted() bool { return f.rules.Load().current != nil }

// Certified reports whether every member must present a certificate.
func (f *Fleet) Certified() bool { return !f.rules.Load().acceptsPlain() }

// AcceptsOld reports whether an old secret or authority is still accepted.
func (f *Fleet) AcceptsOld() bool {
	r := f.rules.Load()
	return r.acceptsOld() && r.old != nil
}
