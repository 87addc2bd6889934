//go:build kubernetes

package kubernetes

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

const clientPod = `
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsNonRoot: true, runAsUser: 999, seccompProfile: {type: RuntimeDefault}}
  volumes: [{name: tmp, emptyDir: {}}]
  containers:
    - name: client
      image: %s
      command: [sleep, "86400"]
      env: [{name: MYSQL_PWD, valueFrom: {secretKeyRef: {name: remora-accounts, key: app}}}]
      volumeMounts: [{name: tmp, mountPath: /tmp}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}`

// attempt is one line of the program in ./load.
type attempt struct {
	at                time.Time
	kind, row, result string
}

func (a attempt) isAcknowledged() bool { return a.result == "ok" }

type load struct {
	mu       sync.Mutex
	attempts []attempt
}

func (l *load) all() []attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.attempts
}

func (l *load) read(output io.Reader) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if fields := strings.SplitN(lines.Text(), " ", 4); len(fields) == 4 {
			ms, _ := strconv.ParseInt(fields[0], 10, 64)
			l.mu.Lock()
			l.attempts = append(l.attempts, attempt{time.UnixMilli(ms), fields[1], fields[2], fields[3]})
			l.mu.Unlock()
		}
	}
}

// startLoad writes through the IP address of the service, so that the clients need no DNS.
func (c *cluster) startLoad() {
	_, err := c.try(fmt.Sprintf(clientPod, databaseImage), "apply -f -")
	must(c.t, err)
	file := filepath.Join(c.t.TempDir(), "load")
	arch := c.kubectl("get nodes -o jsonpath={.items[0].status.nodeInfo.architecture}")
	_, err = run("", "env", "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch, "go", "build", "-trimpath", "-o", file, "./load")
	must(c.t, err)
	program, err := os.ReadFile(file)
	must(c.t, err)
	c.kubectl("wait --for=condition=Ready --timeout=3m pod/client")
	_, err = c.try(string(program), "exec -i client -- sh -c", "cat >/tmp/load && chmod +x /tmp/load")
	must(c.t, err)
	service := net.JoinHostPort(c.kubectl("get service remora-proxy -o jsonpath={.spec.clusterIP}"), "3306")
	cmd := exec.CommandContext(c.t.Context(), "kubectl", "-n", c.namespace, "exec", "-i", "client", "--", "/tmp/load", service)
	input, err := cmd.StdinPipe()
	must(c.t, err)
	output, err := cmd.StdoutPipe()
	must(c.t, err)
	cmd.Cancel, cmd.WaitDelay = input.Close, 5*time.Second
	must(c.t, cmd.Start())
	c.t.Cleanup(func() { _ = cmd.Wait() })
	go c.load.read(output)
	c.awaitWrites()
}

// awaitWrites waits for a new commit of each kind of client.
func (c *cluster) awaitWrites() {
	const kinds = 5
	from := len(c.load.all())
	c.await("writes", func() bool {
		seen := map[string]bool{}
		for _, a := range c.load.all()[from:] {
			if a.isAcknowledged() {
				seen[a.kind] = true
			}
		}
		return len(seen) == kinds
	})
}

// outcome is what the clients saw of an event.
type outcome struct {
	rows, lost int
	errors     map[string]int // by kind of client
	samples    map[string]string
	// committedErrors are the errors of writes whose rows exist.
	committedErrors int
	pause           time.Duration // the longest time without any commit
}

// measure judges the attempts from an index on. It looks for lost rows among all attempts.
func (c *cluster) measure(from int) outcome {
	attempts, exists := c.load.all(), map[string]bool{}
	for row := range strings.FieldsSeq(c.sql(c.primary(), "SELECT id FROM shop.t")) {
		exists[row] = true
	}
	o := outcome{errors: map[string]int{}, samples: map[string]string{}}
	for _, a := range attempts {
		if a.isAcknowledged() && !exists[a.row] {
			o.lost++
		}
	}
	last := attempts[from-1].at
	for _, a := range attempts[from:] {
		if a.isAcknowledged() {
			o.rows++
			o.pause, last = max(o.pause, a.at.Sub(last)), a.at
			continue
		}
		o.errors[a.kind]++
		o.samples[a.kind] = a.at.Format(time.TimeOnly) + " " + a.result
		if exists[a.row] {
			o.committedErrors++
		}
	}
	return o
}
