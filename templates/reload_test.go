package templates_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/templates"
)

// If the configured socket does not exist, the Runner must not reload HAProxy again and again.
func TestReloadsWithAMissingSocket(t *testing.T) {
	b := newBench(t)
	b.kv.set("mysql/master/main/remora", first())
	dir := t.TempDir()
	reloads := filepath.Join(dir, "reloads")
	b.cfg.Reload, b.cfg.ReloadTimeout = []string{"/bin/sh", "-c", "echo x >>" + reloads}, 100*time.Millisecond
	b.cfg.Socket = filepath.Join(dir, "socket")
	b.run()
	s := b.awaits(templates.NotReloaded)
	if !strings.Contains(s.Message, "socket") {
		t.Errorf("it says %s", s.Message)
	}
	begun := b.kv.sessions()
	b.until("some more tries", func() (bool, string) { return b.kv.sessions() >= begun+15, "" })
	text, err := os.ReadFile(reloads)
	must(t, err)
	if n := strings.Count(string(text), "x"); n > 7 {
		t.Errorf("it was reloaded %d times", n)
	}
	// A new file is loaded at once, and the socket is used as soon as it exists.
	before := len(text)
	b.kv.set("mysql/master/main/remora", second())
	b.until("another reload", func() (bool, string) {
		text, _ := os.ReadFile(reloads)
		return len(text) > before, string(text)
	})
	stats(t, b.cfg.Socket)
	b.awaits(templates.Rendered)
}

// stats simulates the stats socket of an HAProxy whose process ID changes with each request.
func stats(t *testing.T, socket string) {
	t.Helper()
	l, err := net.Listen("unix", socket)
	must(t, err)
	t.Cleanup(func() { l.Close() })
	var pid atomic.Int32
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			line, _ := bufio.NewReader(c).ReadString('\n')
			if strings.HasPrefix(line, "show info") {
				fmt.Fprintf(c, "Name: HAProxy\nPid: %d\n", pid.Add(1))
			}
			c.Close()
		}
	}()
}

// From HAProxy 3.1 on, the master lists a new worker before that accepts commands.
func TestSwitchWaitsForAStartingWorker(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	must(t, err)
	defer l.Close()
	go func() {
		for refusals := 3; ; {
			c, err := l.Accept()
			if err != nil {
				return
			}
			answer := "# be_name srv_name srv_addr srv_port srv_admin_state\nmain_writer writer 10.0.0.1 3306 0\n"
			if command, _ := io.ReadAll(c); string(command) == "show proc\n" {
				answer = "#<PID> <type>\n# workers\n7 worker\n"
			} else if refusals--; refusals >= 0 {
				answer = "Can't find the target PID matching the prefix '@!7'\n"
			}
			_, _ = io.WriteString(c, answer)
			_ = c.Close()
		}
	}()
	must(t, templates.Switch(t.Context(), socket, templates.Assignment{Cluster: "main", Writer: "10.0.0.1:3306"}))
}
