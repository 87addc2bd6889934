package proxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/process"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
	"github.com/remora-ha/remora/test/suite"
)

// startParent starts a process that restarts a child of the same name whenever it ends, as the
// parent process of ProxySQL does. It returns the PID file.
func startParent(t *testing.T, name string) (pidFile string) {
	t.Helper()
	dir := t.TempDir()
	script, child := filepath.Join(dir, name), filepath.Join(dir, name+"-child")
	for file, text := range map[string]string{
		script: "#!/bin/sh\nwhile :; do " + child + " & echo $! >" + dir + "/child.new; mv " + dir + "/child.new " + dir + "/child; wait; done\n",
		child:  "#!/bin/sh\ntrap '' TERM\nread x <" + dir + "/never\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "never"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
	})
	pidFile = filepath.Join(dir, "pid")
	if err := os.WriteFile(pidFile, fmt.Appendln(nil, cmd.Process.Pid), 0o600); err != nil {
		t.Fatal(err)
	}
	fake.Await(t, "the child", func() bool { return len(process.Children(cmd.Process.Pid, name)) == 1 })
	return pidFile
}

func runCutoff(t *testing.T, methods ...config.Cutoff) (CutoffResult, error) {
	t.Helper()
	for i := range methods {
		if methods[i].Timeout == 0 {
			methods[i].Timeout = topology.Duration(10 * time.Second)
		}
	}
	l, err := NewCutoff(methods, "127.0.0.1:1", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return l.Disconnect(context.Background(), "main", []topology.Addr{fake.A, fake.B})
}

func TestStopEndsParentAndChildren(t *testing.T) {
	for _, frozen := range []bool{false, true} {
		file := startParent(t, "proxysql")
		pid := fake.ReadPID(t, file)
		child := process.Children(pid, "proxysql")[0]
		if frozen {
			if err := syscall.Kill(child, syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
		}
		cut, err := runCutoff(t, config.Cutoff{Method: config.Stop, PIDFile: file})
		if err != nil || cut != (CutoffResult{"stopped", false}) {
			t.Fatalf("frozen %t: %+v, %v", frozen, cut, err)
		}
		for _, p := range []int{pid, child} {
			if state, err := process.Read(p); err == nil && !state.Ended {
				t.Errorf("frozen %t: process %d runs on: %+v", frozen, p, state)
			}
		}
	}
}

func TestAForeignProcessIsNotStopped(t *testing.T) {
	file := startParent(t, "postgres")
	cut, err := runCutoff(t, config.Cutoff{Method: config.Stop, PIDFile: file})
	if err == nil || cut.Method != "" || !strings.Contains(err.Error(), `is "postgres", not ProxySQL`) {
		t.Errorf("%+v, %v", cut, err)
	}
	if p, err := process.Read(fake.ReadPID(t, file)); err != nil || p.Ended {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestInvalidPIDFileStopsNothing(t *testing.T) {
	dir := t.TempDir()
	for text, want := range map[string]string{"": "which is not a process ID", "1\n": "which is not a process ID",
		"-5": "which is not a process ID", "4194305": "has exited"} {
		file := filepath.Join(dir, "pid")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := runCutoff(t, config.Cutoff{Method: config.Stop, PIDFile: file}); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	if _, err := runCutoff(t, config.Cutoff{Method: config.Stop, PIDFile: filepath.Join(dir, "none")}); err == nil {
		t.Error("without a file")
	}
}

func TestCutoffStopsAfterTheFirstSuccess(t *testing.T) {
	file := filepath.Join(t.TempDir(), "said")
	say := config.Cutoff{Method: config.Hook, Command: []string{"sh", "-c",
		`echo "$REMORA_DO $REMORA_CLUSTER $REMORA_SERVERS" >>` + file}}
	fail := config.Cutoff{Method: config.Hook, Command: []string{"sh", "-c", "echo hunter2; echo remora: out of order; exit 3"}}
	hang := config.Cutoff{Method: config.Hook, Command: []string{"sleep", "1000"},
		Timeout: topology.Duration(50 * time.Millisecond)}
	none := config.Cutoff{Method: config.Stop, PIDFile: filepath.Join(t.TempDir(), "none")}
	if cut, err := runCutoff(t, none, fail, hang, say, say); err != nil || cut != (CutoffResult{"hook", true}) {
		t.Errorf("%+v, %v", cut, err)
	}
	raw, err := os.ReadFile(file)
	if err != nil || string(raw) != "fence main a:3306 b:3306\n" {
		t.Errorf("%q, %v", raw, err)
	}
	cut, err := runCutoff(t, none, fail, hang)
	if cut != (CutoffResult{}) || err == nil || !strings.Contains(err.Error(), "exited with code 3: out of order") ||
		!strings.Contains(err.Error(), "sleep: the command was cancelled and killed") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("%+v, %v", cut, err)
	}
}

func TestStopCommandIsVerified(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	methods := []config.Cutoff{{Method: config.Stop, Command: []string{"true"}, Timeout: topology.Duration(time.Second)}}
	l, err := NewCutoff(methods, listener.Addr().String(), "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if cut, err := l.Disconnect(t.Context(), "main", nil); err == nil ||
		!strings.Contains(err.Error(), "something is still listening") {
		t.Errorf("%+v, %v", cut, err)
	}
	_ = listener.Close()
	if cut, err := l.Disconnect(t.Context(), "main", nil); err != nil || cut.Method != "stopped" {
		t.Errorf("%+v, %v", cut, err)
	}
}

func TestInvalidCutoffsAreRefused(t *testing.T) {
	for want, method := range map[string]config.Cutoff{
		"no method":          {Method: "pray"},
		"unknown user":       {Method: config.Filter, User: "no-such-user"},
		"the sidecar's user": {Method: config.Filter, User: "root"},
	} {
		if want == "the sidecar's user" && os.Getuid() != 0 {
			continue
		}
		if l, err := NewCutoff([]config.Cutoff{method}, "", "", slog.New(slog.DiscardHandler)); err == nil {
			t.Errorf("%s: %v", want, l)
		}
	}
	if l, err := NewCutoff(nil, "", "", nil); l != nil || err != nil {
		t.Errorf("none: %v, %v", l, err)
	}
}

// connectAsNobody connects to addr as another user. The returned function sends a line and waits
// for the answer.
func connectAsNobody(t *testing.T, addr string) (say func(line string) error) {
	t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	cmd := exec.Command("bash", "-c", `exec 3<>/dev/tcp/`+host+`/`+port+` || exit 1
echo connected; while read -r line; do echo "$line" >&3 && read -r -t 10 back <&3 && echo "$back" || exit 1; done`)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close()
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	answers := bufio.NewReader(out)
	return func(line string) error {
		if line != "" {
			if _, err := fmt.Fprintln(in, line); err != nil {
				return err
			}
		}
		_, err := answers.ReadString('\n')
		return err
	}
}

func TestAPacketFilterCutsOneUserOff(t *testing.T) {
	if os.Getuid() != 0 || exec.Command("nft", "list", "tables").Run() != nil {
		suite.Unavailable(t, "root with CAP_NET_ADMIN, and nft")
	}
	if _, err := lookUpUser("nobody"); err != nil {
		suite.Unavailable(t, "network namespaces: "+err.Error())
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(conn, conn); _ = conn.Close() }()
		}
	}()
	server := topology.MustParseAddr(listener.Addr().String())
	cluster := fmt.Sprintf("test-%d", server.Port())
	l, err := NewCutoff([]config.Cutoff{{Method: config.Filter, User: "nobody",
		Timeout: topology.Duration(10 * time.Second)}}, "", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Release(t.Context(), cluster); err != nil {
		t.Fatalf("nothing to release: %v", err)
	}
	t.Cleanup(func() { _ = l.Release(context.Background(), cluster) })
	before := connectAsNobody(t, listener.Addr().String())
	for _, line := range []string{"", "hello"} {
		if err := before(line); err != nil {
			t.Fatalf("before: %v", err)
		}
	}
	// One name has no address, and one gets no answer. Then the server loses its own address.
	named := topology.MustParseAddr(fmt.Sprintf("db1:%d", server.Port()))
	for _, known := range []string{"db1", ""} {
		partial := l.(*cutoff).methods[0].(filterMethod)
		partial.timeout = 3 * time.Second
		partial.lookUp = func(ctx context.Context, host string) ([]string, error) {
			switch {
			case host == known:
				return []string{"::1", server.Host()}, nil
			case host == "slow" && known != "":
				<-ctx.Done()
			}
			return nil, &net.DNSError{Err: "no such host", Name: host}
		}
		err := partial.cut(t.Context(), cluster, []topology.Addr{"gone:3306", "slow:3306", named})
		if err == nil || !strings.Contains(err.Error(), "gone:3306") {
			t.Errorf("a server without an address counts as cut off: %v", err)
		}
		if connectAsNobody(t, listener.Addr().String())("") == nil {
			t.Errorf("a name without an address keeps the others open: %v", err)
		}
	}
	if err := l.Release(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
	for range 2 { // a repeated cutoff is harmless
		if cut, err := l.Disconnect(t.Context(), cluster, []topology.Addr{server, "127.0.0.9:1"}); err != nil ||
			cut != (CutoffResult{"packet filter", true}) {
			t.Fatalf("%+v, %v", cut, err)
		}
	}
	if before("are you there?") == nil {
		t.Error("a connection goes on")
	}
	if connectAsNobody(t, listener.Addr().String())("") == nil {
		t.Error("a new connection is made")
	}
	own, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatalf("others are cut off too: %v", err)
	}
	_ = own.Close()
	if err := l.Release(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
	if err := connectAsNobody(t, listener.Addr().String())(""); err != nil {
		t.Errorf("after the release: %v", err)
	}
}
