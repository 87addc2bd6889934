package fleet_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// oldAPI is a client of orchestrator's API on a fleet.
type oldAPI struct {
	ctx       context.Context
	urls      []string
	token, ca string
}

func orchestratorAPI(t *testing.T, ctx context.Context, f *fleet.Fleet) *oldAPI {
	t.Helper()
	_, err := f.Leader(ctx)
	must(t, err)
	token, err := api.CreateToken.Send(ctx, f.Client(0), api.TokenRequest{Name: "scripts", Role: "admin"})
	must(t, err)
	_, err = f.User(0, token.Token) // writes the CA
	must(t, err)
	o := &oldAPI{ctx: ctx, token: token.Token, ca: filepath.Join(f.Lab.Dir(), "ca.pem"),
		urls: xslices.Map(f.APIs, func(addr string) string { return "https://" + addr + "/api" })}
	eventually(t, ctx, "the token on the follower", func() (bool, string) {
		_, body := fetch(t, ctx, o.urls[0]+"/clusters", o.ca, o.token)
		return !strings.Contains(body, "Unauthorized"), body
	})
	return o
}

// fetch sends GET. The status is 0 if there is no answer.
func fetch(t *testing.T, ctx context.Context, url, ca, password string) (status int, body string) {
	t.Helper()
	pem, _ := os.ReadFile(ca) // not for HTTP
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	must(t, err)
	if password != "" {
		r.SetBasicAuth("ann", password)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: roots}}}
	res, err := client.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	raw, err := io.ReadAll(res.Body)
	must(t, err)
	return res.StatusCode, string(raw)
}

func (o *oldAPI) want(t *testing.T, route, words string) {
	t.Helper()
	if _, body := fetch(t, o.ctx, o.urls[0]+"/"+route, o.ca, o.token); !strings.Contains(body, words) {
		t.Fatalf("%s: %s", route, body)
	}
}

// script runs the real orchestrator-client.
func (o *oldAPI) script(t *testing.T, line string) output {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(o.ctx, "bash", append([]string{os.Getenv("ORCHESTRATOR_CLIENT"), "-c"},
		strings.Fields(line)...)...)
	cmd.Env = append(os.Environ(), "ORCHESTRATOR_API="+strings.Join(o.urls, " "))
	if o.token != "" {
		cmd.Env = append(cmd.Env, "CURL_CA_BUNDLE="+o.ca, "ORCHESTRATOR_AUTH_USER=ann", "ORCHESTRATOR_AUTH_PASSWORD="+o.token)
	}
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return output{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

func needsOrchestrator(t *testing.T) {
	t.Helper()
	if os.Getenv("ORCHESTRATOR_CLIENT") == "" || os.Getenv("ORCHESTRATOR_BIN") == "" {
		suite.Unavailable(t, "ORCHESTRATOR_CLIENT and ORCHESTRATOR_BIN")
	}
	if lab.DefaultFlavor() == lab.MySQL {
		t.Skip("orchestrator 3.2.6 cannot read MySQL 8.4 or later")
	}
}

// realOrchestrator starts orchestrator, and waits until it knows the servers.
func realOrchestrator(t *testing.T, ctx context.Context, f *fleet.Fleet, settings map[string]any) (o *oldAPI,
	file string) {
	t.Helper()
	addr, err := f.Lab.Addr()
	must(t, err)
	maps.Copy(settings, map[string]any{"ListenAddress": addr, "BackendDB": "sqlite", "InstancePollSeconds": 1,
		"SQLite3DataFile": filepath.Join(f.Lab.Dir(), "orchestrator.db"), "MySQLTopologyUser": lab.RemoraUser.Name,
		"MySQLTopologyPassword": lab.RemoraUser.Password, "HostnameResolveMethod": "none", "MySQLTopologyUseMixedTLS": false,
		"MySQLHostnameResolveMethod": "none", "DiscoverByShowSlaveHosts": true, "DetectClusterAliasQuery": "SELECT 'main'",
		"DetectDataCenterQuery": "SELECT 'east'"})
	raw, err := json.Marshal(settings)
	must(t, err)
	file = filepath.Join(f.Lab.Dir(), "orchestrator.conf.json")
	must(t, os.WriteFile(file, raw, 0o600))
	program := os.Getenv("ORCHESTRATOR_BIN") // it needs the directory resources next to bin
	_, err = f.Lab.Process(ctx, lab.ProcessOptions{Name: "orchestrator", Path: "/bin/sh", Args: []string{"-c",
		`cd "$1" && exec "$2" -config "$3" http`, "sh", filepath.Dir(filepath.Dir(program)), program, file}})
	must(t, err)
	o = &oldAPI{ctx: ctx, urls: []string{"http://" + addr + "/api"}}
	eventually(t, ctx, "orchestrator's discovery", func() (bool, string) {
		for _, s := range f.DB.Servers {
			o.script(t, "discover -i "+s.Addr)
		}
		out := o.script(t, "which-cluster-instances -a main")
		return strings.Count(out.stdout, "\n") == len(f.DB.Servers), out.stdout + out.stderr
	})
	return o, file
}

// clientCommands are all commands of orchestrator-client. After =, the output is that of the real
// orchestrator. After !, Remora refuses the command on purpose. Otherwise the output contains the
// text after ->. $A is the primary, $B and $C are its replicas, and $D replicates from $C. $X is a
// server of another cluster.
const clientCommands = `
help -> discover
which-api -> /api
= api -P clusters
= topology -a main
= topology-tabulated -a main
= topology-tags -a main
= clusters
= clusters-alias
= search -i 127.0.0.1
= instance -i $B
= which-instance -i $D
= which-master -i $D
= which-replicas -i $A
= which-broken-replicas -i $A
= which-cluster-instances -i $B
= which-cluster -i $D
= which-cluster-alias -i $D
= which-cluster-master -a main
= all-clusters-masters
= all-instances
= which-cluster-osc-replicas -a main
= which-cluster-osc-running-replicas -a main
= downtimed
= dominant-dc
= can-replicate-from -i $D -d $B
= can-replicate-from-gtid -i $D -d $B
= is-replicating -i $B
= is-replication-stopped -i $B
= which-gtid-errant -i $B
= check-global-recoveries
replication-analysis ->
move-up -i $D -> $D<$A
relocate -i $D -d $B -> $D<$B
match-up -i $D -> $D<$A
match -i $D -d $C -> $D<$C
relocate-replicas -i $C -d $B -> $D
move-replicas-gtid -i $B -d $C -> $D
move-up-replicas -i $C -> $D
move-below -i $D -d $B -> $D<$B
match-up-replicas -i $B -> $D
move-equivalent -i $D -d $B -> $D<$B
move-gtid -i $D -d $C -> $D<$C
take-master -i $D -> $D<$A
repoint -i $C -d $A -> $C<$A
take-siblings -i $B -> $B<$A
repoint-replicas -i $B -> $C
move-up-replicas -i $B -> $C
relocate -i $D -d $C -> $D<$C
tag -i $B -t role=backup -> $B
tags -i $B -> role=backup
tag-value -i $B -t role -> backup
tagged -t role -> $B
untag -i $B -t role -> $B
tag -i $C -t role=backup -> $C
untag-all -t role=backup -> $C
submit-pool-instances -l web -i $B,$C -> web
which-heuristic-cluster-pool-instances -a main -l web -> $C
begin-downtime -i $D -o ann -r disks -u 1h -> $D
downtimed -> $D
end-downtime -i $D -> $D
begin-maintenance -i $D -o ann -r disks -> $D
end-maintenance -i $D -> $D
register-candidate -i $B -R prefer -> $B
stop-replica -i $D -> $D
is-replication-stopped -i $D -> $D
start-replica -i $D -> $D
stop-replica-nice -i $D -> $D
restart-replica -i $D -> $D
detach-replica -i $D -> $D
reattach-replica -i $D -> $D
detach-replica-master-host -i $D -> $D
reattach-replica-master-host -i $D -> $D
set-read-only -i $B -> $B
set-writeable -i $A -> $A
submit-masters-to-kv-stores -a main -> mysql/master/main:$A
discover -i $X -> $X
async-discover -i $X -> $X
forget-cluster -i $X ->
graceful-master-takeover -a main -d $B -> $B
graceful-master-takeover-auto -a main -d $A -> $A
force-master-takeover -a main -d $B -> $B
force-master-failover -a main -> 127.0.0.1
ack-cluster-recoveries -a main -r seen ->
ack-all-recoveries -r seen ->
disable-global-recoveries -> disabled
enable-global-recoveries -> enabled
raft-leader -> 127.0.0.1
raft-health -> healthy
raft-leader-hostname ->
raft-elect-leader -H node2 -> node2
! snapshot-topologies
! make-co-master -i $B
! register-hostname-unresolve -i $B -H b
! deregister-hostname-unresolve -i $B
! reset-replica -i $B
! skip-query -i $B
! locate-gtid-errant -i $B
! gtid-errant-reset-master -i $B
! gtid-errant-inject-empty -i $B
! enable-semi-sync-master -i $A
! disable-semi-sync-master -i $A
! enable-semi-sync-replica -i $B
! disable-semi-sync-replica -i $B
! restart-replica-statements -i $B -q x
! delay-replication -i $B -S 5
! flush-binary-logs -i $B
! purge-binary-logs -i $B -n bin.000001
! last-pseudo-gtid -i $B
recover -i $P -> 127.0.0.1
forget -i $P ->
`

// unsorted sorts the lines of an output, and removes the lag and the alignment.
func unsorted(text string) string {
	lines := strings.Split(regexp.MustCompile(` +|\b\d+s\b`).ReplaceAllString(text, ""), "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func TestAllCommandsOfOrchestratorClient(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	needsOrchestrator(t)
	raw, err := os.ReadFile(os.Getenv("ORCHESTRATOR_CLIENT"))
	must(t, err)
	_, cases, _ := strings.Cut(string(raw), "function run_command")
	for _, m := range regexp.MustCompile(`(?m)(?:^ +|\|)"([a-z-]+)"`).FindAllStringSubmatch(cases, -1) {
		if !regexp.MustCompile(`(?m)^([=!] )?` + m[1] + `( |$)`).MatchString(clientCommands) {
			t.Errorf("the table lacks %s", m[1])
		}
	}
	for _, endpoints := range []int{1, 3} {
		t.Run(fmt.Sprint(endpoints, " endpoints"), func(t *testing.T) { runClientCommands(t, endpoints) })
	}
}

func runClientCommands(t *testing.T, endpoints int) {
	_, f, _ := start(t, fleet.Options{Topology: lab.Spec{Servers: 4, Chain: map[int]int{3: 2}}, HAProxy: true,
		Config: "api: {orchestrator: read_write}\n",
		Policy: "failover: manual\nqueries: {data_center: \"SELECT 'east'\"}"},
		lab.LoadOptions{Writers: 1, Pace: 200 * time.Millisecond})
	ctx := t.Context()
	other, err := f.Lab.Topology(ctx, lab.Spec{Name: "other", Servers: 1})
	must(t, err)
	ours, s := orchestratorAPI(t, ctx, f), f.DB.Servers
	theirs, _ := realOrchestrator(t, ctx, f, map[string]any{})
	ours.urls = ours.urls[:endpoints]
	names := strings.NewReplacer("$A", s[0].Addr, "$B", s[1].Addr, "$C", s[2].Addr, "$D", s[3].Addr, "$X",
		other.Primary().Addr)
	results, dead := map[string]string{}, ""
	for line := range strings.Lines(names.Replace(strings.TrimSpace(clientCommands))) {
		if strings.Contains(line, "$P") && dead == "" {
			primary, err := f.Primary(ctx)
			must(t, err)
			must(t, primary.Kill())
			dead = string(found(t, ctx, f, "DeadMaster", primary.Addr).Server)
		}
		command, want, _ := strings.Cut(strings.ReplaceAll(strings.TrimLeft(line, "=!"), "$P", dead), "->")
		out, result := ours.script(t, command), "works"
		if strings.Contains(command, "can-replicate-from") && out.code == 128+int(syscall.SIGPIPE) {
			out.code = 0 // after its answer, the script writes to a pipe that nobody reads
		}
		isGood := out.code == 0 && out.stderr == "" && strings.Contains(out.stdout, strings.TrimSpace(want))
		switch line[0] {
		case '!':
			isGood, result = out.code == 1 && strings.Contains(out.stderr, "Remora does not support"), "refused"
		case '=':
			want, result = theirs.script(t, command).stdout, "same output"
			isGood = isGood && unsorted(out.stdout) == unsorted(want)
		}
		if !isGood {
			result = "FAILS"
			t.Errorf("%s: exit %d\n%s%s\nwant %s", command, out.code, out.stdout, out.stderr, want)
		}
		name := strings.Fields(command)[0]
		results[name] = cmp.Or(results[name], result)
		if strings.HasPrefix(name, "graceful-") ||
			strings.HasPrefix(name, "force-") {
			must(t, f.Converged(ctx))
		}
	}
	counts := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(results)) {
		counts[results[name]]++
		t.Logf("%-40s %s", name, results[name])
	}
	t.Log(len(results), counts)
}
