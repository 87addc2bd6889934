// Package kv has what all KV stores share: orchestrator's keys, Remora's document, the guard by
// the epoch, and the detection of changes by other tools. A package below it accesses each kind of
// store.
package kv

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/remora-ha/remora/failover/model/topology"
)

// DefaultPrefix is the folder that contains all clusters, as in orchestrator.
const DefaultPrefix = "mysql/master"

// After these errors, nothing was changed.
var (
	ErrStale    = errors.New("the key-value store already has a newer epoch")
	ErrConflict = errors.New("another client keeps changing the same keys")
)

// ErrIncomplete means that the store has the keys, but refuses something else that belongs to them.
var ErrIncomplete = errors.New("the keys are up to date, but the service in the catalog may not be")

// IsFinal reports whether an error comes from the store itself, so that another of its agents would
// not help.
func IsFinal(err error) bool {
	return errors.Is(err, ErrStale) || errors.Is(err, ErrConflict) || errors.Is(err, ErrIncomplete)
}

// attempts limits how often a transaction is repeated because somebody else wrote between reading
// and writing.
const attempts = 10

// Store reads and writes the keys of one cluster.
type Store interface {
	Read(ctx context.Context, k Keys) (have map[string]Entry, err error)
	// Write sets the keys that differ, all or none. It returns ErrConflict if the document has changed
	// since `have` was read.
	Write(ctx context.Context, k Keys, epoch uint64, want map[string]string, have map[string]Entry) (changed bool,
		err error)
}

// Result describes what Publish did.
type Result struct {
	// Changed reports whether something was written.
	Changed bool
	// Drift lists what somebody else had changed since the last Publish. If Publish returns no error,
	// it has reverted that.
	Drift []topology.Change
}

// Writer publishes documents, and remembers them. It is safe for concurrent use.
type Writer struct {
	store    Store
	prefix   string
	resolver *resolver

	mu       sync.Mutex
	clusters map[string]*published
}

// published is what a Writer has written for a cluster.
type published struct {
	busy  int               // running Publish calls
	calls uint64            // started Publish calls
	epoch uint64            // of want
	want  map[string]string // the stored values; nil: unknown
}

// NewWriter returns a Writer for the keys below a prefix. If lookup is nil, it resolves host names
// with the system's resolver.
func NewWriter(store Store, prefix string, lookup func(context.Context, string) ([]netip.Addr, error)) *Writer {
	w := &Writer{store: store, prefix: prefix, resolver: newResolver(), clusters: map[string]*published{}}
	if lookup != nil {
		w.resolver.lookup = lookup
	}
	return w
}

// Publish writes the document to the keys of its cluster, and reverts changes by others. Without
// differences it only reads. Errors: ErrStale, ErrConflict, and those of the store.
func (w *Writer) Publish(ctx context.Context, d topology.Document) (res Result, err error) {
	w.enter(d.Cluster)
	defer w.leave(d.Cluster)
	addrs, k := w.resolver.resolve(ctx, d), KeysOf(w.prefix, d.Cluster)
	for range attempts {
		have, err := w.store.Read(ctx, k)
		if err != nil {
			return res, err
		}
		if stored := StoredEpoch(k, have); stored > d.Epoch {
			w.Forget(d.Cluster)
			return Result{}, fmt.Errorf("%w (%d)", ErrStale, stored)
		}
		if res.Drift == nil {
			res.Drift = w.drifted(k, have)
		}
		want := Want(k, d, addrs, have)
		res.Changed, err = w.store.Write(ctx, k, d.Epoch, want, have)
		if err == nil || errors.Is(err, ErrIncomplete) {
			w.remember(d, want)
			return res, err
		}
		res.Changed = false
		if !errors.Is(err, ErrConflict) {
			return res, err
		}
	}
	return res, ErrConflict
}

// Show compares the store with a document, and changes nothing.
func (w *Writer) Show(ctx context.Context, d topology.Document) (s topology.Stored, _ error) {
	k := KeysOf(w.prefix, d.Cluster)
	have, err := w.store.Read(ctx, k)
	if err != nil {
		return s, err
	}
	if stored, ok := Decode(have[k.Document()].Value); ok {
		s.Document = &stored
	}
	s.Key = k.Address()
	s.Epoch, s.Changes = StoredEpoch(k, have), Compare(k, Want(k, d, w.resolver.resolve(ctx, d), have), have)
	return s, nil
}

// Published returns the keys of the clusters whose content the Writer knows.
func (w *Writer) Published() (list []Keys) {
	for cluster, e := range w.expected() {
		if e.want != nil {
			list = append(list, KeysOf(w.prefix, cluster))
		}
	}
	return list
}

// Inspect compares the stored keys with the published ones. A difference counts only if it is still
// there when readAgain has read the store, and no Publish has run meanwhile. If not, again is set.
func (w *Writer) Inspect(have map[string]Entry,
	readAgain func([]topology.Change) (map[string]Entry, error)) (drift []topology.Change, again bool, err error) {
	before := w.expected()
	suspects := differences(w.prefix, before, have)
	if len(suspects) == 0 {
		return nil, false, nil
	}
	if have, err = readAgain(suspects); err != nil {
		return nil, false, err
	}
	after := w.expected()
	drift = differences(w.prefix, after, have)
	for _, c := range drift {
		if b := before[c.Cluster]; b == nil || after[c.Cluster].calls != b.calls || after[c.Cluster].busy+b.busy > 0 {
			return nil, true, nil
		}
	}
	return drift, false, nil
}

// Compare lists the keys whose value differs, in the order of [Keys.All].
func Compare(k Keys, want map[string]string, have map[string]Entry) []topology.Change {
	var changes []topology.Change
	for _, key := range k.All() {
		w, wanted := want[key]
		if h, ok := have[key]; wanted && (!ok || h.Value != w) {
			changes = append(changes, topology.Change{Cluster: k.Cluster(), Key: key, Actual: h.Value, Missing: !ok,
				Expected: w})
		}
	}
	return changes
}

// differences returns all differences, sorted by cluster. It ignores clusters with a higher epoch,
// because another Writer writes them now.
func differences(prefix string, expected map[string]*published, have map[string]Entry) []topology.Change {
	var all []topology.Change
	for _, cluster := range slices.Sorted(maps.Keys(expected)) {
		k, e := KeysOf(prefix, cluster), expected[cluster]
		if e.want != nil && StoredEpoch(k, have) <= e.epoch {
			all = append(all, Compare(k, e.want, have)...)
		}
	}
	return all
}

// expected returns a copy of what was published.
func (w *Writer) expected() map[string]*published {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := make(map[string]*published, len(w.clusters))
	for cluster, e := range w.clusters {
		c := *e // want is replaced, never changed
		m[cluster] = &c
	}
	return m
}

func (w *Writer) enter(cluster string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	e := w.clusters[cluster]
	if e == nil {
		e = &published{}
		w.clusters[cluster] = e
	}
	e.busy++
	e.calls++
}

func (w *Writer) leave(cluster string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clusters[cluster].busy--
}

// remember records that the store contains the wanted values.
func (w *Writer) remember(d topology.Document, want map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e := w.clusters[d.Cluster]; d.Epoch >= e.epoch {
		e.epoch, e.want = d.Epoch, want
	}
}

// Forget records that the stored keys of a cluster are unknown, for example because another
// Writer writes them now. Until the next Publish here, their changes are no drift.
func (w *Writer) Forget(cluster string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e := w.clusters[cluster]; e != nil {
		e.want = nil
	}
}

// drifted returns how the store differs from what this Writer wrote last.
func (w *Writer) drifted(k Keys, have map[string]Entry) []topology.Change {
	w.mu.Lock()
	defer w.mu.Unlock()
	e := w.clusters[k.Cluster()]
	if e.want == nil || StoredEpoch(k, have) > e.epoch {
		return nil
	}
	return Compare(k, e.want, have)
}
