package mysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

// If parallel workers stop, the server reports the last error, which may not be the cause. The
// order is random, so the test replaces the reported error.
func TestTheErrorOfTheFirstFailedWorkerIsReported(t *testing.T) {
	only(t, lab.MySQL, "MariaDB shows what failed first")
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{Appliers: 4}})
	leastPrivileges(t, top)
	primary, replica := top.Servers[0], top.Servers[1]
	unlogged(t, replica, "INSERT INTO lab.writes VALUES (1, 1)")
	write(t, primary, 1)
	eventually(t, "the applier to stop", func() (bool, string) {
		src := look(t, replica).Source()
		return src.SQL == topology.ThreadNo, src.SQLError
	})
	s, err := session.Dial(testContext(t), addr(replica), testConfig().Complete())
	must(t, err)
	defer s.Close()
	r, err := s.Read(testContext(t))
	must(t, err)
	const stoppedBefore = 3030 // another worker failed before
	r.Channels[0].SQLErrno = stoppedBefore
	r.State.Sources[0].SQLErrno = stoppedBefore
	s.ShowFirstWorkerError(testContext(t), r)
	if c, src := r.Channels[0].SQLErrno, r.State.Source().SQLErrno; c != 1062 || src != 1062 {
		t.Errorf("errors %d and %d: %s", c, src, r.State.Source().SQLError)
	}
}
