package templates_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/templates"
)

func main43() templates.Assignment {
	return templates.Assignment{Cluster: "main", Epoch: 43, Writer: "10.0.0.2:3306"}
}

// switchTo sets the committed route.
func (b *bench) switchTo(a templates.Assignment) {
	b.Helper()
	must(b.T, b.runner.Switch(b.ctx, a))
}

// A cluster that the template omits does not prevent updates of the others.
func TestAClusterThatIsLeftOut(t *testing.T) {
	b := newBench(t)
	b.kv.set("mysql/master/main/remora", first())
	b.kv.set("mysql/master/portless/remora", document("portless", 7, "open", "10.0.3.1:3306"))
	b.run()
	b.contains(one)
	b.switchTo(templates.Assignment{Cluster: "portless", Epoch: 7, Writer: "10.0.3.1:3306"})
	b.switchTo(main43())
	b.kv.set("mysql/master/main/remora", second())
	b.contains(two)
	b.awaits(templates.Rendered)
	// The present file contains main, so Consul has lost this cluster.
	b.kv.change(func(m map[string]string) {
		delete(m, "mysql/master/main/remora")
		m["mysql/master/portless/haproxy/writer_port"], m["mysql/master/portless/haproxy/reader_port"] = "7000", "7001"
	})
	s := b.awaits(templates.RouteMismatch)
	if !strings.Contains(s.Message, "cluster main is missing from Consul or the template") ||
		!strings.Contains(b.file(), two) {
		t.Errorf("it says %s", s.Message)
	}
}

// Until the first Switch, the present file is the best known state.
func TestAnOlderFileAfterARestart(t *testing.T) {
	for name, test := range map[string]struct{ key, value, want string }{
		"older":    {"mysql/master/main/remora", first(), "10.0.0.1:3306 at epoch 42, but the generated file is newer (10.0.0.2:3306 at epoch 43)"},
		"nonsense": {"mysql/master/main/remora", "nonsense", "If Consul was reset"},
		"emptied":  {"mysql/master/other/haproxy/writer_port", "7000", "no clusters"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.kv.set("mysql/master/main/remora", second())
			b.once()
			b.kv.change(func(m map[string]string) {
				clear(m)
				m[test.key] = test.value
			})
			b.run()
			s := b.awaits(templates.RouteMismatch)
			if !strings.Contains(s.Message, test.want) || !strings.Contains(s.Message, "delete the generated file") ||
				!strings.Contains(b.file(), two) {
				t.Errorf("it says %s, and the file is\n%s", s.Message, b.file())
			}
			must(t, os.Remove(b.cfg.Destination))
			b.awaits(templates.Rendered)
			if strings.Contains(b.file(), two) {
				t.Errorf("the file is\n%s", b.file())
			}
		})
	}
}

// A user who can write to Consul cannot override the ledger with a higher epoch.
func TestConsulAheadOfTheLedger(t *testing.T) {
	b := newBench(t)
	b.cfg.Retry = time.Minute // only Switch can start another attempt
	b.kv.set("mysql/master/main/remora", first())
	b.run()
	b.contains(one)
	b.switchTo(templates.Assignment{Cluster: "main", Epoch: 42, Writer: "10.0.0.1:3306"})
	b.kv.set("mysql/master/main/remora", document("main", 44, "open", "10.0.0.3:3306"))
	s := b.awaits(templates.RouteMismatch)
	if !strings.Contains(s.Message, "10.0.0.3:3306 at epoch 44") ||
		!strings.Contains(s.Message, "older route to 10.0.0.1:3306 at epoch 42") || !strings.Contains(b.file(), one) {
		t.Errorf("it says %s", s.Message)
	}
	b.switchTo(templates.Assignment{Cluster: "main", Epoch: 44, Writer: "10.0.0.3:3306"})
	b.contains("writer 10.0.0.3:3306")
	b.awaits(templates.Rendered)
	if strings.Count(b.log.String(), "state=held") != 1 {
		t.Errorf("the log is\n%s", b.log.String())
	}
	// A short delay of the ledger is not reported.
	b.kv.set("mysql/master/main/remora", document("main", 45, "open", "10.0.0.4:3306"))
	b.switchTo(templates.Assignment{Cluster: "main", Epoch: 45, Writer: "10.0.0.4:3306"})
	b.contains("writer 10.0.0.4:3306")
	if strings.Count(b.log.String(), "state=held") != 1 {
		t.Errorf("the log is\n%s", b.log.String())
	}
}

// A file from before the first Switch that contains a route that was never committed is reported.
func TestAFileAheadOfTheFirstSwitch(t *testing.T) {
	b := newBench(t)
	b.kv.set("mysql/master/main/remora", document("main", 9999, "open", "10.0.0.9:3306"))
	b.run()
	b.contains("epoch 9999")
	b.awaits(templates.Rendered)
	b.switchTo(main43())
	b.awaits(templates.RouteMismatch)
	b.kv.set("mysql/master/main/remora", second())
	b.contains(two)
	b.awaits(templates.Rendered)
}

// The socket never switches to a route that only Consul contains.
func TestTheSocketFollowsTheLedger(t *testing.T) {
	w := newWorld(t, true)
	w.switchTo(templates.Assignment{Cluster: "main", Epoch: uint64(w.epoch), Writer: w.a})
	epoch := w.epoch
	w.epoch = 9998
	w.publish(w.b)
	w.awaits(templates.RouteMismatch)
	if s := w.open(); s.server != w.a {
		t.Errorf("a session reached %s", s.server)
	}
	w.switchTo(templates.Assignment{Cluster: "main", Epoch: uint64(epoch) + 1, Writer: w.c})
	if s := w.open(); s.server != w.c {
		t.Errorf("a session reached %s", s.server)
	}
}

// A Consul that accepts connections but does not answer is reported. When it answers again, the
// Runner continues.
func TestFrozenConsul(t *testing.T) {
	b := newBench(t)
	b.kv.set("mysql/master/main/remora", first())
	b.run()
	b.contains(one)
	b.awaits(templates.Rendered)
	b.kv.setFrozen(true)
	b.switchTo(main43())
	s := b.awaits(templates.NoConsul)
	if !strings.Contains(s.Message, "10.0.0.2:3306 at epoch 43, but the generated file lists 10.0.0.1:3306 at epoch 42") {
		t.Errorf("it says %s", s.Message)
	}
	b.until("the frozen Consul to be noticed", func() (bool, string) {
		s := b.runner.Status()
		return s.State == templates.NoConsul && strings.Contains(s.Message, "has not responded") &&
			strings.Contains(s.Message, "Remora expects 10.0.0.2:3306 at epoch 43"), s.Message
	})
	b.kv.change(func(m map[string]string) {
		b.kv.frozen = false
		m["mysql/master/main/remora"] = second()
	})
	b.contains(two)
	b.awaits(templates.Rendered)
}

// If Consul is frozen from the start, it gets only one request at a time.
func TestFrozenFromTheBeginning(t *testing.T) {
	b := newBench(t)
	b.kv.set("mysql/master/main/remora", first())
	b.kv.setFrozen(true)
	b.run()
	b.awaits(templates.NoConsul)
	b.until("two more questions", func() (bool, string) { return b.kv.sessions() >= 3, "" })
	b.kv.mu.Lock()
	waiting := b.kv.waiting
	b.kv.mu.Unlock()
	if waiting > 2 {
		t.Errorf("%d requests wait", waiting)
	}
	b.kv.setFrozen(false)
	b.contains(one)
}

func TestOnceSaysThatConsulIsFrozen(t *testing.T) {
	b := newBench(t)
	b.kv.setFrozen(true)
	ctx, cancel := context.WithTimeout(b.ctx, 3*time.Second)
	defer cancel()
	err := templates.Render(ctx, b.cfg, true, false, nil)
	if err == nil || !strings.Contains(err.Error(), "has not responded") {
		t.Errorf("a frozen Consul gives %v", err)
	}
}
