package kv

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func open(epoch uint64, writer topology.Addr) topology.Document {
	return topology.NewDocument(topology.Route{Cluster: "main", Epoch: epoch, Writer: writer, Mode: topology.Open,
		Readers: []topology.Reader{{Addr: "db2:3306"}}}, nil)
}

func addrsOf(texts ...string) []netip.Addr { return xslices.Map(texts, netip.MustParseAddr) }

// A Publish between two reads, or during one, explains a difference.
func TestOwnPublishIsNoDrift(t *testing.T) {
	for name, c := range map[string]struct {
		before, between func(w *Writer)
		drift           int
	}{
		"nobody publishes":    {func(*Writer) {}, func(*Writer) {}, 6},
		"under way before":    {func(w *Writer) { w.enter("main") }, func(w *Writer) { w.leave("main") }, 0},
		"begins and ends":     {func(*Writer) {}, func(w *Writer) { w.enter("main"); w.leave("main") }, 0},
		"under way all along": {func(w *Writer) { w.enter("main") }, func(*Writer) {}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w, d := NewWriter(nil, DefaultPrefix, nil), open(7, "db1:3306")
			w.enter("main")
			w.remember(d, Want(KeysOf(DefaultPrefix, "main"), d, IPs{Known: true}, nil))
			w.leave("main")
			c.before(w)
			drift, again, err := w.Inspect(nil, func([]topology.Change) (map[string]Entry, error) {
				c.between(w)
				return map[string]Entry{}, nil
			})
			if err != nil || len(drift) != c.drift || again != (c.drift == 0) {
				t.Errorf("%d differences, again %v, %v", len(drift), again, err)
			}
		})
	}
}

func TestSlowDNSDoesNotDelayPublish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newResolver()
		down := false
		var asked atomic.Int32
		r.lookup = func(ctx context.Context, host string) ([]netip.Addr, error) {
			if host == "db1" || host == "db2" {
				asked.Add(1)
			}
			if down {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return addrsOf("fd00::2", "::ffff:10.0.0.9", "10.0.0.2", "fd00::1"), nil
		}
		want := IPs{V4: "10.0.0.2", V6: "fd00::1", Known: true}
		if got := r.resolve(t.Context(), open(1, "db1:3306")); got != want {
			t.Errorf("got %v", got)
		}
		_ = r.resolve(t.Context(), open(1, "db1:3306"))
		if n := asked.Load(); n != 2 {
			t.Errorf("%d questions, want one a host", n)
		}
		<-time.After(2 * resolveAge) // virtual time
		down = true
		begin := time.Now()
		if got := r.resolve(t.Context(), open(2, "db2:3306")); got != want {
			t.Errorf("the new primary, a reader before, has %v", got)
		}
		if took := time.Since(begin); took > resolveTime {
			t.Errorf("it took %v", took)
		}
		if got := r.resolve(t.Context(), open(2, "db9:3306")); got.Known {
			t.Errorf("an unknown host has %v", got)
		}
		if got := r.resolve(t.Context(), open(2, "[fd00::7]:3306")); got != (IPs{V6: "fd00::7", Known: true}) {
			t.Errorf("an address has %v", got)
		}
	})
}
