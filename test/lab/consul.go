package lab

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/remora-ha/remora/test/suite"
)

// ConsulOptions describe a Consul agent. With only a name it is like `consul agent -dev`: server
// and client in one, with everything in memory, so the store is empty after a restart.
type ConsulOptions struct {
	// Name is unique in the lab.
	Name string
	// Binary is the path of the program, as returned by ConsulBinary.
	Binary string
	// Datacenter is dc1 when empty.
	Datacenter string
	// Persistent keeps the store on disk.
	Persistent bool
	// ACL turns access control on, denying by default; Consul.Token may do everything.
	ACL bool
	// DNS turns the DNS interface on, for Consul.Resolve.
	DNS bool
	// Join are servers of the Consul to which this agent belongs. It is a client unless Persistent.
	Join []*Consul

	servers int // how many servers this agent's Consul has, if it is one of several
}

// Consul is a Consul agent. The methods of Process end, freeze and start it.
type Consul struct {
	*Process
	// Addr is the "127.0.0.1:port" of the HTTP API.
	Addr string
	// Token is the management token, empty without ACL.
	Token string
	// Release is its version: 1008 for 1.8.
	Release int

	dns, gossip string // addresses
}

// ErrNoConsul means that Consul is not installed and could not be downloaded or built.
var ErrNoConsul = errors.New("no Consul")

// ConsulBinary returns the path of a Consul, which scripts/consul finds, downloads or builds; w
// receives its messages. The working directory must be in the module.
func ConsulBinary(ctx context.Context, w io.Writer) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoConsul, err)
	}
	cmd := exec.CommandContext(ctx, filepath.Join(root, "scripts", "consul"))
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, io.MultiWriter(&said, w)
	// The compiler ends with the script.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 5 * time.Second
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%w: scripts/consul: %w\n%s", ErrNoConsul, errors.Join(err, context.Cause(ctx)),
			said.String())
	}
	return strings.TrimSpace(out.String()), nil
}

// moduleRoot is the directory of the module that the working directory lies in.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if filepath.Dir(dir) == dir {
			return "", errors.New("the working directory lies in no module")
		}
		dir = filepath.Dir(dir)
	}
}

// ConsulForTest returns the path of a Consul. Without one, the test is skipped with the reason, or
// fails with REMORA_LAB=required in the environment.
func ConsulForTest(t TB) string {
	t.Helper()
	path, err := ConsulBinary(context.Background(), os.Stderr)
	if err != nil {
		suite.Missing(t, "Consul: "+err.Error())
	}
	return path
}

// Consul starts an agent and waits until its store can be written.
func (l *Lab) Consul(ctx context.Context, opts ConsulOptions) (*Consul, error) {
	ctx, leave, err := l.enter(ctx)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	defer leave()
	release, err := consulRelease(ctx, opts.Binary)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	c, err := l.newConsul(opts, release)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	return c, c.Start(ctx)
}

var consulVersion = regexp.MustCompile(`^Consul v?([0-9]+)\.([0-9]+)`)

// consulRelease asks a program for its version: 1008 for 1.8.
func consulRelease(ctx context.Context, binary string) (int, error) {
	out, err := exec.CommandContext(ctx, binary, "version").Output()
	if err != nil {
		return 0, fmt.Errorf("%s version: %w", binary, err)
	}
	m := consulVersion.FindSubmatch(out)
	if m == nil {
		return 0, fmt.Errorf("%s version prints no version of Consul: %.80q", binary, out)
	}
	major, _ := strconv.Atoi(string(m[1])) // digits
	minor, _ := strconv.Atoi(string(m[2]))
	return major*1000 + minor, nil
}

func (l *Lab) newConsul(opts ConsulOptions, release int) (*Consul, error) {
	dir, err := l.subdir(opts.Name)
	if err != nil {
		return nil, err
	}
	c := &Consul{Release: release}
	ports := map[string]int{"dns": -1, "grpc": -1, "serf_wan": -1}
	if release >= 1014 {
		ports["grpc_tls"] = -1
	}
	used := []string{"http", "serf_lan", "server"}
	if opts.DNS {
		used = append(used, "dns")
	}
	for _, name := range used {
		ports[name], err = l.Port()
		if err != nil {
			return nil, err
		}
	}
	c.Addr, c.dns, c.gossip = loopback(ports["http"]), loopback(ports["dns"]), loopback(ports["serf_lan"])
	config := map[string]any{
		"node_name": opts.Name, "datacenter": orDefault(opts.Datacenter, "dc1"), "bind_addr": "127.0.0.1",
		"client_addr": "127.0.0.1", "ports": ports,
		"log_level": "warn", "disable_update_check": true, "disable_remote_exec": true,
		"connect": map[string]any{"enabled": false},
	}
	if opts.ACL {
		b := make([]byte, 16)
		_, _ = rand.Read(b)                                                             // never fails
		c.Token = fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]) // Consul demands a UUID
		management := "initial_management"
		if release < 1011 {
			management = "master"
		}
		config["acl"] = map[string]any{
			"enabled": true, "default_policy": "deny", "tokens": map[string]string{management: c.Token, "agent": c.Token},
		}
	}
	file := filepath.Join(dir, "consul.json")
	run := ProcessOptions{Name: opts.Name, Path: opts.Binary, Args: []string{"agent", "-config-file", file},
		Ready: c.ready, dir: dir}
	for _, other := range opts.Join {
		run.Args = append(run.Args, "-retry-join", other.gossip, "-retry-interval", "1s")
	}
	switch {
	case opts.Persistent:
		config["data_dir"], config["server"], config["bootstrap_expect"] = filepath.Join(dir, "data"), true, max(1, opts.servers)
		config["performance"] = map[string]int{"raft_multiplier": 1}
	case len(opts.Join) > 0:
		config["data_dir"] = filepath.Join(dir, "data")
	default:
		run.Args = append(run.Args, "-dev")
	}
	text, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return nil, err
	}
	c.Process, err = l.newProcess(run)
	return c, err
}

// ready tries a write that changes nothing, to check that there is a leader and the token is valid.
func (c *Consul) ready(ctx context.Context) (bool, string) {
	status, text, err := c.Call(ctx, http.MethodDelete, "/v1/kv/lab/ready", "")
	if err != nil {
		return false, err.Error()
	}
	return status == http.StatusOK, text
}

// Call sends a request to the HTTP API with the management token, for manual changes in a test. It
// has its own time limit.
func (c *Consul) Call(ctx context.Context, method, path, body string) (status int, answer string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+c.Addr+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("X-Consul-Token", c.Token)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}
