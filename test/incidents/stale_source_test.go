package incidents

import (
	"fmt"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// percona/percona-server-mysql-operator#1223: everything restarts, and the primary still has the
// configuration of a replica. Its SQL thread starts by itself. It is the primary all the same.
func TestAPrimaryWithAnOldReplicaConfigurationIsOpenedAgain(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{Resumes: true}}})
	primary, replica := f.DB.Servers[0], f.DB.Servers[1]
	must(t, f.Sidecars[0].Kill())
	must(t, primary.Follow(ctx, replica, 0))
	stop := "STOP SLAVE IO_THREAD"
	if primary.Flavor() == lab.MySQL {
		stop = "STOP REPLICA IO_THREAD"
	}
	must(t, primary.Exec(ctx, stop))
	for _, s := range f.DB.Servers {
		must(t, s.Kill())
	}
	for _, s := range f.DB.Servers {
		must(t, s.Start(ctx))
	}
	must(t, f.Sidecars[0].Start(ctx))
	clientsWrite(t, ctx, f)
	must(t, f.Converged(ctx))
	if now, err := f.Primary(ctx); err != nil || now != primary {
		t.Errorf("the primary is %v: %v", now, err)
	}
	out, _ := remora(t, ctx, f, "status")
	t.Log(fmt.Sprint(out))
}
