package probe

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

func TestSilence(t *testing.T) {
	s, at := silences{}, time.Unix(1000, 0)
	look := func(after int, source topology.Addr, pulse string) *topology.Duration {
		r := &dialect.Reading{State: &topology.State{Sources: []topology.Source{{Addr: source}}},
			Channels: []dialect.Channel{{Source: topology.Source{Addr: source}, Activity: pulse}}}
		s.note(at.Add(time.Duration(after)*time.Second), r)
		return r.State.Sources[0].Silence
	}
	for i, c := range []struct {
		after  int
		source topology.Addr
		pulse  string
		want   *topology.Duration
	}{
		{0, "a:1", "x", nil}, {1, "a:1", "x", second(1)}, {2, "a:1", "y", second(0)}, {5, "a:1", "y", second(3)},
		{6, "b:1", "y", nil}, {7, "a:1", "y", nil}, {8, "a:1", "y", second(1)},
	} {
		if diff := cmp.Diff(c.want, look(c.after, c.source, c.pulse)); diff != "" {
			t.Errorf("%d: %s", i, diff)
		}
	}
}

func second(n int) *topology.Duration {
	d := topology.Duration(time.Duration(n) * time.Second)
	return &d
}
