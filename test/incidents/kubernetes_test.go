package incidents

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// manifest is what a kubelet needs of one file in examples/kubernetes.
type manifest struct {
	Data map[string]string
	Spec struct {
		Template struct {
			Spec struct {
				Grace      int `yaml:"terminationGracePeriodSeconds"`
				Containers []container
			}
		}
	}
}

type container struct {
	Command []string
	Live    probe `yaml:"livenessProbe"`
	Ready   probe `yaml:"readinessProbe"`
	Mounts  []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
}

type probe struct {
	Get struct {
		Path, Scheme string
		Port         int
	} `yaml:"httpGet"`
}

func readManifest(t *testing.T, name string) (m manifest) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "examples", "kubernetes", name))
	must(t, err)
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		must(t, yaml.Unmarshal([]byte(document), &m))
	}
	return m
}

// pod is the container of a manifest as a process on its own host. Its volumes are directories.
type pod struct {
	*lab.Process
	container
	host *lab.Host
	root string
}

type kubelet struct {
	t      *testing.T
	ctx    context.Context
	lab    *lab.Lab
	binary string
	seed   string
}

// start starts a pod. The program has the path of the test's build, and `args` follow the command.
func (k kubelet) start(m manifest, h *lab.Host, secrets map[string]string, args ...string) *pod {
	p := &pod{container: m.Spec.Template.Spec.Containers[0], host: h, root: filepath.Join(k.lab.Dir(), "pod-"+h.Name)}
	paths := regexp.MustCompile(`/(etc|var/lib|run)/remora`)
	for _, mount := range p.Mounts {
		must(k.t, os.MkdirAll(p.root+mount.Path, 0o700))
	}
	for name, content := range secrets {
		must(k.t, os.WriteFile(p.root+"/etc/remora-secrets/"+name, []byte(content), 0o440))
	}
	config := strings.NewReplacer(".remora:", ".lab.test:", "db1.example.com:3306", k.seed, "drain_time: 10s",
		"drain_time: 1s").Replace(paths.ReplaceAllString(m.Data["config.yaml"], p.root+"$0"))
	must(k.t, os.WriteFile(p.root+"/etc/remora/config.yaml", []byte(config), 0o600))
	extendTimeouts(k.t, p.root+"/etc/remora/config.yaml")
	command := strings.Fields(paths.ReplaceAllString(strings.Join(p.Command[1:], " "), p.root+"$0"))
	unshare, err := exec.LookPath("unshare")
	must(k.t, err)
	p.Process, err = k.lab.Process(k.ctx, lab.ProcessOptions{Name: h.Name, Host: h, Path: unshare,
		Env: []string{"STATE_DIRECTORY=" + p.root + "/var/lib/remora"},
		Args: slices.Concat([]string{"--uts", "sh", "-c", `echo "$0" > /proc/sys/kernel/hostname && exec "$@"`, h.Name,
			k.binary}, command, args)})
	must(k.t, err)
	return p
}

// passes asks a probe as a kubelet does: at the IP address of the pod, without verification.
func (p *pod) passes(ctx context.Context, pr probe) bool {
	client := &http.Client{Timeout: time.Second, Transport: &http.Transport{DialContext: p.host.Dial,
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet,
		cmp.Or(strings.ToLower(pr.Get.Scheme), "http")+"://"+p.host.Addr(pr.Get.Port)+pr.Get.Path, nil)
	response, err := client.Do(request)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

func (k kubelet) awaitReady(pods ...*pod) {
	k.t.Helper()
	for _, p := range pods {
		eventually(k.t, k.ctx, p.Name+" is ready", func() (bool, string) {
			return p.passes(k.ctx, p.Live) && p.passes(k.ctx, p.Ready), p.LogTail(3)
		})
	}
}

// exec is `kubectl exec POD -- remora …`. It repeats the command until its output contains a word.
func (k kubelet) exec(p *pod, line, word string) string {
	k.t.Helper()
	var out, stderr bytes.Buffer
	eventually(k.t, k.ctx, line, func() (bool, string) {
		cmd := exec.CommandContext(k.ctx, k.binary, append(strings.Fields(line), "--config",
			p.root+"/etc/remora/config.yaml")...)
		out.Reset()
		stderr.Reset()
		cmd.Stdout, cmd.Stderr = &out, &stderr
		return k.lab.Run(p.host, cmd) == nil && strings.Contains(out.String(), word), out.String() + stderr.String()
	})
	return out.String()
}

// proxy returns the command of a ProxySQL with the configuration of the example. The stand-in
// cannot read that file, so it gets a prepared disk.
func (k kubelet) proxy(h *lab.Host, version string) []string {
	dir := filepath.Join(k.lab.Dir(), "proxysql-"+h.Name)
	path, _, err := lab.ProxySQL(k.ctx)
	must(k.t, cmp.Or(err, os.Mkdir(dir, 0o700)))
	if path == "" {
		p, err := k.lab.Proxy(k.ctx, lab.ProxyOptions{Name: "disk-" + h.Name, StandIn: true})
		must(k.t, err)
		must(k.t, p.Kill())
		path, err = k.lab.BuildTool(k.ctx, "github.com/remora-ha/remora/test/standin/cmd/standin")
		must(k.t, err)
		return []string{path, "--data", filepath.Join(p.Dir(), "data")}
	}
	text, err := os.ReadFile("../../examples/kubernetes/proxysql.cnf")
	must(k.t, err)
	config := strings.NewReplacer("admin:CHANGE", "admin:"+lab.AdminUser.Password, `"CHANGE"`,
		`"`+lab.AppUser.Password+`"`,
		"5.5.5-10.11.14-MariaDB", version).Replace(string(text))
	must(k.t, os.WriteFile(dir+"/cnf", []byte(config), 0o600))
	return []string{path, "-f", "--no-version-check", "-c", dir + "/cnf", "-D", dir}
}

func TestThePodsOfTheKubernetesExample(t *testing.T) {
	if lab.NetworkForTest(t); lab.DefaultFlavor() != lab.MariaDB {
		t.Skip("the example is for MariaDB")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	l := lab.ForTest(t, lab.Options{})
	network, err := l.Network(ctx, "remora-0", "remora-1", "remora-2", "proxysql-a", "proxysql-b", "db0", "db1", "db2")
	must(t, err)
	must(t, network.PublishNames())
	db, err := l.Topology(ctx, lab.Spec{Hosts: network.Hosts[5:], Server: lab.ServerOptions{SemiSync: true}})
	must(t, err)
	must(t, db.Primary().Exec(ctx, "CREATE USER remora_agent IDENTIFIED BY 'agent'",
		"GRANT SLAVE MONITOR, BINLOG MONITOR ON *.* TO remora_agent"))
	greeting, err := fleet.Greeting(ctx, db.Primary())
	must(t, err)
	k := kubelet{t: t, ctx: ctx, lab: l, seed: db.Primary().Addr}
	k.binary, err = l.BuildTool(ctx, "github.com/remora-ha/remora/cmd/remora")
	must(t, err)

	var voters, proxies []*pod
	secrets := map[string]string{"secret": access.NewSecret(), "mysql": lab.RemoraUser.Password,
		"replication": lab.ReplUser.Password}
	for _, h := range network.Hosts[:3] {
		voters = append(voters, k.start(readManifest(t, "voters.yaml"), h, secrets))
	}
	k.awaitReady(voters...)
	secrets = map[string]string{"token": k.exec(voters[0], "token create agents --role agent", ""),
		"ca.pem": k.exec(voters[0], "secret ca --any-host", ""), "mysql": "agent", "proxysql": lab.AdminUser.Password}
	deployment := readManifest(t, "proxies.yaml")
	for _, h := range network.Hosts[3:5] {
		proxies = append(proxies, k.start(deployment, h, secrets, k.proxy(h, greeting["mysql-server_version"])...))
	}
	k.awaitReady(proxies...)
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: []string{"127.0.0.1:6033"}, Hosts: network.Hosts[3:4], Writers: 2,
		Pace: 20 * time.Millisecond})
	must(t, err)

	for i, p := range voters { // a rolling update, in which the last pod loses its volume
		if must(t, p.Stop(ctx)); i == 2 {
			must(t, os.RemoveAll(p.root+"/var/lib/remora/data"))
		}
		must(t, p.Start(ctx))
		k.awaitReady(p)
	}
	k.exec(voters[0], "switchover main", "")
	k.delete(proxies[1], time.Duration(deployment.Spec.Template.Spec.Grace)*time.Second)
	if list := k.exec(voters[0], "node list", "proxysql-a"); strings.Contains(list, "proxysql-b") {
		t.Errorf("the deleted pod has not left the fleet:\n%s", list)
	}
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	if load.Stop(); load.Snapshot().Errors > 0 {
		t.Errorf("clients got errors: %v", load.Window(time.Time{}, time.Now()).Samples(3))
	}
	must(t, proxies[0].Kill())
	k.exec(voters[0], "node list", "silent")
}

// delete sends SIGTERM. The pod must become unready while its proxy still runs, and end in time.
func (k kubelet) delete(p *pod, grace time.Duration) {
	ctx, cancel := context.WithTimeout(k.ctx, grace)
	defer cancel()
	stopped := make(chan error, 1)
	go func() { stopped <- p.Stop(ctx) }()
	eventually(k.t, ctx, "an unready pod that is alive", func() (bool, string) {
		return !p.passes(ctx, p.Ready) && p.passes(ctx, p.Live), fmt.Sprint("running: ", p.Running())
	})
	must(k.t, cmp.Or(<-stopped, ctx.Err()))
}
