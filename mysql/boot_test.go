package mysql

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

func TestNeitherAClientNorTimeChangesTheBootID(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	p, _ := prober(t, addr(top.Servers[0]), testConfig())
	first := p.Probe(testContext(t)).State.BootID()
	must(t, top.Servers[0].Exec(testContext(t), "DO BENCHMARK(17000000, UUID_SHORT())", "FLUSH LOCAL STATUS"))
	for began := time.Now(); time.Since(began) < 1100*time.Millisecond; { // Uptime changes meanwhile
		if id := p.Probe(testContext(t)).State.BootID(); id == "" || id != first {
			t.Fatalf("the boot ID has changed from %q to %q", first, id)
		}
	}
}
