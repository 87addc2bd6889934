package kubernetes

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/sidecar/config"
)

const chart, examples = "../../packaging/chart", "../../examples/kubernetes/"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run returns the output of a program, also if it fails.
func run(input, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 12*time.Minute)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%.4000s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func helm(args ...string) (string, error) {
	program, err := run("", "../../scripts/helm")
	if err != nil {
		return "", err
	}
	return run("", program, args...)
}

func template(set string) (string, error) {
	return helm("template", "remora", chart, "--namespace=db", "--kube-version=1.30.0", "-f", examples+"values.yaml",
		"--set="+set)
}

type object struct {
	Kind      string
	Metadata  struct{ Name string }
	Immutable bool
	Data      map[string]string
	Spec      struct {
		Template struct{ Spec podSpec }
		Ingress  []ingressRule
	}
}

type podSpec struct {
	Containers []struct {
		Mounts []struct {
			Name string
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
	}
	Volumes []struct {
		Name      string
		ConfigMap source `yaml:"configMap"`
		Secret    struct {
			Name string `yaml:"secretName"`
		}
		Projected struct{ Sources []struct{ Secret source } }
	}
}

type source struct {
	Name  string
	Items []struct{ Key, Path string }
}

// objects has keys such as "Secret/remora-agent". The data of Secrets are decoded.
type objects map[string]object

func render(t *testing.T, set string) objects {
	t.Helper()
	text, err := template(set)
	must(t, err)
	all := objects{"Secret/remora-accounts": {Immutable: true, Data: map[string]string{
		"remora": "password of remora", "repl": "password of repl", "remora_agent": "agent", "app": "app"}}}
	for document := range strings.SplitSeq(text, "\n---\n") {
		var o object
		must(t, yaml.Unmarshal([]byte(document), &o))
		for key, value := range o.Data {
			if o.Kind == "Secret" {
				raw, err := base64.StdEncoding.DecodeString(value)
				must(t, err)
				o.Data[key] = string(raw)
			}
		}
		all[o.Kind+"/"+o.Metadata.Name] = o
	}
	return all
}

// filesOf returns what the first container of a workload can read, by path.
func (all objects) filesOf(workload string) map[string]string {
	pod := all[workload].Spec.Template.Spec
	files, dirs := map[string]string{}, map[string]string{}
	for _, m := range pod.Containers[0].Mounts {
		dirs[m.Name] = m.Path + "/"
	}
	add := func(dir, kind string, s source) {
		data := all[kind+"/"+s.Name].Data
		for _, item := range s.Items {
			files[dir+item.Path] = data[item.Key]
		}
		for key, value := range data {
			if s.Items == nil {
				files[dir+key] = value
			}
		}
	}
	for _, v := range pod.Volumes {
		add(dirs[v.Name], "ConfigMap", v.ConfigMap)
		add(dirs[v.Name], "Secret", source{Name: v.Secret.Name})
		for _, s := range v.Projected.Sources {
			add(dirs[v.Name], "Secret", s.Secret)
		}
	}
	return files
}

func loadConfig(t *testing.T, files map[string]string, name string) config.Config {
	t.Helper()
	root := t.TempDir()
	for path, content := range files {
		must(t, os.MkdirAll(filepath.Dir(root+path), 0o700))
		must(t, os.WriteFile(root+path, []byte(strings.ReplaceAll(content, "/etc/remora", root+"/etc/remora")), 0o600))
	}
	cfg, err := config.Load(root + "/etc/remora/" + name)
	must(t, err)
	return cfg
}

func TestRemoraAcceptsTheFilesOfEachPod(t *testing.T) {
	all := render(t, "voters.replicas=7,config.lease.ttl=5s")
	for n := range 7 {
		cfg := loadConfig(t, all.filesOf("StatefulSet/remora"), fmt.Sprintf("remora-%d.yaml", n))
		if cfg.Clusters["main"].Mode != config.Observe || len(cfg.Nodes) != 7 {
			t.Errorf("voter %d has the mode %s and %d nodes", n, cfg.Clusters["main"].Mode, len(cfg.Nodes))
		}
	}
	for name, stopTime := range map[string]time.Duration{"config.yaml": 55 * time.Second, "sidecar.yaml": 50 * time.Second} {
		cfg := loadConfig(t, all.filesOf("Deployment/remora-proxy"), name)
		if got := cfg.ProxySQL.DrainTime + cfg.Agent.LeaveTimeout; got.D() != stopTime || cfg.Lease.TTL.D() != 5*time.Second {
			t.Errorf("%s: the agent stops within %s, and has a lease of %s", name, got, cfg.Lease.TTL)
		}
	}
}

// The job of the chart applies the file of the first voter.
func TestOnlyANewClusterGetsTheDefaultDurability(t *testing.T) {
	cfg := loadConfig(t, render(t, "proxies.replicas=3").filesOf("StatefulSet/remora"), "remora-0.yaml")
	running := cfg.Clusters["main"]
	if running.Policy.Durability != policy.SemiSync {
		t.Errorf("helm install gives %s", running.Policy.Durability)
	}
	running.Policy.Durability = policy.Async
	fleet := map[string]policy.Cluster{"main": running}
	if changes := policy.Compare(fleet, cfg.ClusterFile().For(fleet, nil)); len(changes) > 0 {
		t.Errorf("helm upgrade changes %+v", changes)
	}
}

func TestAProxyGetsNoSecretOfTheVoters(t *testing.T) {
	all := render(t, "")
	for path, content := range all.filesOf("Deployment/remora-proxy") {
		for _, secret := range []string{"PRIVATE KEY", "password of", all["Secret/remora-drain"].Data["token"]} {
			if strings.Contains(content, secret) {
				t.Errorf("%s contains %s", path, secret)
			}
		}
	}
}

func TestASecondRenderingCannotReplaceCredentials(t *testing.T) {
	for name, o := range render(t, "") {
		if o.Kind == "Secret" && !o.Immutable {
			t.Errorf("%s can change", name)
		}
	}
	first, err := template("credentials.generate=false")
	must(t, err)
	if second, _ := template("credentials.generate=false"); first != second || strings.Contains(first, "kind: Secret") {
		t.Error("with existing Secrets, the output differs or contains a Secret")
	}
}

func TestByDefaultOnlyRaftsPortIsClosed(t *testing.T) {
	for set, isAPIOpen := range map[string]bool{"": true, "networkPolicy.raft=null": true, "networkPolicy.enabled=true": false} {
		rules := render(t, set)["NetworkPolicy/remora"].Spec.Ingress
		admits := func(component string, port int) bool {
			return slices.ContainsFunc(rules, func(r ingressRule) bool { return r.admits(component, port) })
		}
		if !admits("voter", 3031) || !admits("recover", 3031) || admits("proxy", 3031) || admits("", 3031) {
			t.Errorf("%q: Raft's port: %+v", set, rules)
		}
		if admits("", 3030) != isAPIOpen || admits("", 9100) != isAPIOpen {
			t.Errorf("%q: the other ports: %+v", set, rules)
		}
	}
	if render(t, "networkPolicy.raft=false")["NetworkPolicy/remora"].Kind != "" {
		t.Error("the policy cannot be turned off")
	}
}

type ingressRule struct {
	Ports []struct {
		Port    int
		EndPort int `yaml:"endPort"`
	}
	From []struct {
		PodSelector struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
		} `yaml:"podSelector"`
	}
}

// admits reports whether a pod of the release may connect; without a component, any other pod.
func (r ingressRule) admits(component string, port int) bool {
	hasPort, hasPeer := false, len(r.From) == 0
	for _, p := range r.Ports {
		hasPort = hasPort || (p.Port <= port && port <= max(p.Port, p.EndPort))
	}
	for _, peer := range r.From {
		wanted := peer.PodSelector.MatchLabels["app.kubernetes.io/component"]
		hasPeer = hasPeer || (component != "" && (wanted == "" || wanted == component))
	}
	return hasPort && hasPeer
}

func TestOptionsAddTheirObjects(t *testing.T) {
	defaults := render(t, "")
	for set, names := range map[string]string{
		"networkPolicy.enabled=true":                            "NetworkPolicy/remora-proxy",
		"serviceMonitor.enabled=true":                           "ServiceMonitor/remora PrometheusRule/remora",
		"certManager.enabled=true,certManager.issuerRef.name=a": "Certificate/remora-voter-2 Certificate/remora-ca",
	} {
		all := render(t, set)
		for name := range strings.FieldsSeq(names) {
			if all[name].Kind == "" || defaults[name].Kind != "" {
				t.Errorf("%s does not depend on %s", name, set)
			}
		}
	}
}

func TestTheUsualValuesReachTheirObjects(t *testing.T) {
	text, err := helm("template", "unused", chart, "--kube-version=1.30.0", "-f", examples+"values.yaml",
		"-f", "testdata/platform.yaml", "--set=serviceMonitor.enabled=true")
	must(t, err)
	all := []string{"team: data", "owner: dba", "helm.sh/chart: remora-", "app.kubernetes.io/version: ", "name: failover"}
	pod := []string{"tier: database", "inject:", "key: dedicated", "serviceAccountName: sql", "imagePullPolicy: Always",
		"image: registry.example.org/mirror/remora-ha/remora:"}
	workload := slices.Concat(pod, []string{"topologyKey: rack", "topologyKey: room", "name: TZ", "mountPath: /scratch"})
	wanted := map[string][]string{
		"StatefulSet/ha":      append([]string{"topologyKey: kubernetes.io/hostname"}, workload...),
		"Deployment/ha-proxy": append([]string{"mirror/proxysql/proxysql:", "containerPort: 6070"}, workload...),
		"Pod/ha-test":         append([]string{"helm.sh/hook: test"}, pod...),
		"Service/ha-proxy":    {"port: 3307", "nodePort: 30306", "exposed:", "- 10.0.0.0/8"},
		"ConfigMap/ha-proxy":  {"restapi_enabled=true", "ha-0.ha."},
		"ServiceAccount/sql":  {"role: reader"},
		"PodMonitor/ha":       {"port: metrics"},
	}
	for document := range strings.SplitSeq(text, "\n---\n") {
		var o object
		var tree any
		must(t, errors.Join(yaml.Unmarshal([]byte(document), &o), yaml.Unmarshal([]byte(document), &tree)))
		normal, err := yaml.Marshal(tree)
		must(t, err)
		name := o.Kind + "/" + o.Metadata.Name
		for _, want := range slices.Concat(all, wanted[name]) {
			if !strings.Contains(string(normal), want) {
				t.Errorf("%s lacks %q", name, want)
			}
		}
		if strings.Contains(document, "unused-") || strings.Contains(document, "component: ignored") {
			t.Errorf("%s has the name of the release, or a changed selector", name)
		}
		delete(wanted, name)
	}
	for name := range wanted {
		t.Errorf("%s is missing", name)
	}
}

func TestBadValuesAreRejected(t *testing.T) {
	for set, want := range map[string]string{
		"voters.replicas=2": "replicas", "proxys.replicas=2": "proxys", "config.clusters=null": "clusters",
		"config.clusters.main.policy.durabilty=async": "durabilty", "config.secret.file=/a": "Remove `secret`",
		"proxysql.users[0].password=a": "password", "proxysql.users[0].username=repl": "password of repl",
		"proxies.config.mysql.user=remora": "password of remora", "proxies.drainSeconds=50": "at least 20 more",
		"certManager.enabled=true": "issuerRef", "config.mysql.accounts.b.user=app": "password of app",
		"config.mysql.tls.key=/etc/remora-secrets/accounts/key": "proxiesKeys",
	} {
		_, err := template(set)
		if _, message, _ := strings.Cut(fmt.Sprint(err), "\n"); !strings.Contains(message, want) {
			t.Errorf("%s: got %v, want %q", set, err, want)
		}
	}
}
