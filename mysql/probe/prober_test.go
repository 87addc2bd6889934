package probe

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

// These tests need the fields of a prober. The tests of package mysql cover its other behaviour on
// real servers.

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func alone(t *testing.T) *lab.Server {
	t.Helper()
	t.Parallel()
	top, err := lab.ForTest(t, lab.Options{}).Topology(testContext(t), lab.Spec{Servers: 1})
	lab.Must(t, err)
	return top.Primary()
}

// prober returns a prober, and a channel that gets a value for each broken connection.
func prober(t *testing.T, s *lab.Server) (*Prober, <-chan struct{}) {
	t.Helper()
	keys, err := lab.PublicKeys()
	lab.Must(t, err)
	cfg := session.Config{User: lab.RemoraUser.Name, Password: lab.RemoraUser.Password, PublicKeys: keys}
	broke := make(chan struct{}, 16)
	p := New(topology.Addr(s.Addr), cfg.Complete(), "tester", func() { broke <- struct{}{} })
	t.Cleanup(p.Close)
	return p, broke
}

// in returns the word for the flavor of a server.
func in(s *lab.Server, mariadb, mysql string) string {
	if s.Flavor() == lab.MySQL {
		return mysql
	}
	return mariadb
}

// manualDeadline is a context whose deadline passes when the test closes the channel.
type manualDeadline chan struct{}

func (d manualDeadline) Deadline() (time.Time, bool) { return time.Now().Add(time.Hour), true }
func (d manualDeadline) Done() <-chan struct{}       { return d }
func (d manualDeadline) Value(any) any               { return nil }

func (d manualDeadline) Err() error {
	select {
	case <-d:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func TestAnEndedSessionIsReplacedWithinTheProbe(t *testing.T) {
	s := alone(t)
	p, broke := prober(t, s)
	p.Probe(testContext(t))
	lab.Must(t, s.Exec(testContext(t), fmt.Sprintf("KILL CONNECTION %d", p.session.ID)))
	<-broke
	if v := p.Probe(testContext(t)); v.Reach != topology.Answered {
		t.Errorf("%s: %s", v.Reach, v.Error)
	}
}

func TestAMissingPrivilegeIsNamed(t *testing.T) {
	s := alone(t)
	p, _ := prober(t, s)

	list := in(s, "REPLICATION MASTER ADMIN", "REPLICATION SLAVE")
	lab.Must(t, s.Exec(testContext(t), "REVOKE "+list+" ON *.* FROM remora@'%'"))
	for range 2 {
		v := p.Probe(testContext(t))
		if v.Reach != topology.Answered || !strings.Contains(v.Error, "requires "+list+" ON *.*") ||
			!v.State.Writable() {
			t.Errorf("without the list of replicas: %s: %s", v.Reach, v.Error)
		}
	}
	later := time.Now().Add(2 * deniedRetry)
	p.now = func() time.Time { return later }
	lab.Must(t, s.Exec(testContext(t), "GRANT "+list+" ON *.* TO remora@'%'"))
	if v := p.Probe(testContext(t)); v.Reach != topology.Answered || v.Error != "" {
		t.Errorf("after the grant: %s: %s", v.Reach, v.Error)
	}

	see := in(s, "SLAVE MONITOR", "REPLICATION CLIENT")
	lab.Must(t, s.Exec(testContext(t), "REVOKE "+in(s, "SLAVE MONITOR, REPLICATION SLAVE ADMIN",
		see)+" ON *.* FROM remora@'%'"))
	blind, _ := prober(t, s)
	if v := blind.Probe(testContext(t)); v.Reach != topology.Denied || v.State != nil ||
		!strings.Contains(v.Error, see) {
		t.Errorf("a server whose replication cannot be seen is not believed to be a primary: %s: %s, %+v", v.Reach, v.Error,
			v.State)
	}
}

func TestProbesWaitForEachOtherNoLongerThanTheirDeadline(t *testing.T) {
	s := alone(t)
	p, _ := prober(t, s)
	lab.Must(t, s.Freeze())
	deadline, first := make(manualDeadline), make(chan topology.View, 1)
	go func() { first <- p.Probe(deadline) }()
	lab.Must(t, lab.Eventually(testContext(t), "the first probe to begin", 5*time.Millisecond,
		func() (bool, string) { return len(p.turn) == 0, "" }))
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if v := p.Probe(short); v.Reach != topology.Unknown {
		t.Errorf("the second probe: %s", v.Reach)
	}
	close(deadline)
	if v := <-first; v.Reach != topology.TimedOut {
		t.Errorf("the first probe: %s", v.Reach)
	}
	lab.Must(t, s.Thaw())
}
