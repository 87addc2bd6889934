package probe

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
)

func TestSlowListingsOfEventsBecomeRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var listings atomic.Int32
		w := newEventWatch(func(ctx context.Context) ([]session.ScheduledEvent, error) {
			listings.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		})
		defer w.close()
		var st topology.State
		for range 3600 {
			st = topology.State{}
			<-time.After(time.Second)
			w.note(&st)
		}
		if n := listings.Load(); n < 10 || n > 20 || st.EventsError == "" {
			t.Errorf("%d listings in an hour, and the state says %q", n, st.EventsError)
		}
	})
}
