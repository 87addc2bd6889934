package mysql

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/fakeserver"
)

// FuzzServer replaces one answer of a replica while Remora reads, tests and promotes it.
func FuzzServer(f *testing.F) {
	for request := range uint8(48) {
		f.Add(request, fakeserver.Table(1+int(request%2), "-1"))
	}
	f.Add(uint8(2), fakeserver.Packet(1, "\xfe\xff\xff\xff\xff\xff\xff\xff\x7f"))
	f.Fuzz(func(t *testing.T, request uint8, answer []byte) {
		addr := fakeserver.Relay(t, simulated(t, 1).Clusters()[0].Instances[1].Addr, int(request), answer)
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		prober, servers := NewProber(addr, endpointConfig().Complete(), "n1", nil), NewServers(endpointConfig().Complete(),
			nil)
		defer prober.Close()
		defer servers.Close()
		fakeserver.Harmless(t, func() {
			prober.Probe(ctx)
			servers.Test(ctx, addr, true)
			_ = servers.Do(ctx, model.Step{Kind: model.Promote, Target: addr})
			_, _ = servers.WriteHeartbeat(ctx, addr, "main", 1, 0)
		})
	})
}

func TestTheSizeOfAStateIsLimited(t *testing.T) {
	filter := strings.Repeat("<", dialect.FiltersLimit) // six bytes each in JSON
	for channels, isValid := range map[int]bool{1: true, 2: false} {
		r, results := &dialect.Reading{State: &topology.State{}}, sqltext.Result{}
		for n := range channels {
			r.State.Sources = append(r.State.Sources, topology.Source{Channel: fmt.Sprint(n), Filters: filter})
			results = append(results, sqltext.Row{"Replicate_Wild_Do_Table": filter})
		}
		if err := new(session).measure(r, map[string]sqltext.Result{"status": results}); (err == nil) != isValid {
			t.Errorf("%d channels: %v", channels, err)
		}
	}
}

func TestManyLargeStatesOfOneClusterAreLimitedTogether(t *testing.T) {
	var b Budget
	now, taken := time.Now(), 0
	for range 2 { // a second reading replaces the first
		for port := range 80 {
			if b.take(topology.Addr(fmt.Sprint("x:", port)), stateLimit, now) {
				taken++
			}
		}
	}
	if taken != 8 || !b.take("usual:1", usualSize, now) || !b.take("late:1", stateLimit, now.Add(2*sizeKept)) {
		t.Errorf("%d states were accepted", taken)
	}
}
