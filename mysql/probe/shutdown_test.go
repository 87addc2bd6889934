package probe

import (
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

func TestAShutdownOfMySQLIsRecognisedByProbesAndPings(t *testing.T) {
	if lab.DefaultFlavor() != lab.MySQL {
		t.Skip("MariaDB disconnects its replicas at once")
	}
	t.Parallel()
	ctx := testContext(t)
	top, err := lab.ForTest(t, lab.Options{}).Topology(ctx, lab.Spec{Servers: 2})
	lab.Must(t, err)
	s := top.Primary()
	reader, _ := prober(t, s)
	pinger, _ := prober(t, s)
	reader.Probe(ctx)
	pinger.Probe(ctx)
	interrupted := make(chan error, 1)
	go func() { interrupted <- s.Exec(ctx, "DO SLEEP(50)") }()
	lab.Must(t, lab.Eventually(ctx, "the statement", 10*time.Millisecond, func() (bool, string) {
		row, err := s.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE INFO = 'DO SLEEP(50)'")
		return row["n"] == "1", fmt.Sprint(err)
	}))
	stopped := make(chan error, 1)
	go func() { stopped <- s.Stop(ctx) }()
	<-interrupted
	for n, v := range []topology.View{reader.Probe(ctx), pinger.Ping(ctx), reader.Probe(ctx)} {
		if !v.IsShuttingDown || v.Reach != topology.Refused {
			t.Errorf("probe %d has no sign of the shutdown: %s, %s", n, v.Reach, v.Error)
		}
	}
	lab.Must(t, <-stopped)
	lab.Must(t, s.Start(ctx))
	if v := reader.Probe(ctx); v.IsShuttingDown {
		t.Errorf("the sign outlasts the start: %s", v.Reach)
	}
}
