package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// get reads a page of a sidecar that is not encrypted, as a monitor does: with a short time limit.
func get(ctx context.Context, f *fleet.Fleet, node int, path string) (status int, body string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+f.APIs[node]+path, nil)
	if err != nil {
		return 0, "", err
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return res.StatusCode, string(text), err
}

// answers waits until a page has a status and all of the lines.
func answers(t *testing.T, ctx context.Context, f *fleet.Fleet, node int, path string, want int, lines ...string) {
	t.Helper()
	eventually(t, ctx, fmt.Sprintf("%s to answer %d %q", path, want, lines), func() (bool, string) {
		status, body, err := get(ctx, f, node, path)
		missing := slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return strings.Contains(body, l) })
		return err == nil && status == want && len(missing) == 0, fmt.Sprintf("%d, missing: %q, %v", status, missing, err)
	})
}

// https://github.com/prometheus/mysqld_exporter/issues/167: a server hangs, and so does the scrape:
// nobody sees that the server is down. https://github.com/patroni/patroni/issues/2756: the health
// check answers with 200 although the node cannot serve anybody.
func TestMonitoringAnswersWhileEverythingHangs(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Unencrypted: true})
	answers(t, ctx, f, 0, "/health/ready", 200)
	answers(t, ctx, f, 0, "/metrics", 200, "\nremora_proxy_up 1\n", "\nremora_node_ready 1\n",
		`remora_cluster_writes{cluster="main",possible="yes"} 1`)
	for _, s := range f.DB.Servers {
		must(t, s.Freeze())
	}
	must(t, f.Proxies[0].Freeze())
	answers(t, ctx, f, 0, "/metrics", 200, "\nremora_proxy_up 0\n", "\nremora_node_ready 0\n",
		fmt.Sprintf(`remora_server_up{address="%s",cluster="main"} 0`, f.DB.Servers[0].Addr),
		fmt.Sprintf(`remora_server_up{address="%s",cluster="main"} 0`, f.DB.Servers[1].Addr),
		`remora_cluster_writes{cluster="main",possible="no"} 1`)
	answers(t, ctx, f, 0, "/health/ready", 503)
	answers(t, ctx, f, 0, "/health/live", 200)
	must(t, f.Proxies[0].Thaw())
	for _, s := range f.DB.Servers {
		must(t, s.Thaw())
	}
	answers(t, ctx, f, 0, "/health/ready", 200)
	clientsWrite(t, ctx, f)
}

// https://github.com/gesellix/couchdb-prometheus-exporter/issues/14: the metrics of a server that is
// gone stay. https://github.com/TritonDataCenter/pgstatsmon/issues/22: after a change of roles two
// servers have the same one.
func TestTheMetricsOfAServerEndWithIt(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3, Unencrypted: true, Topology: lab.Spec{Servers: 3}})
	gone, next := f.DB.Servers[2], f.DB.Servers[1]
	must(t, gone.Kill())
	if out, code := remora(t, ctx, f, "", "server", "forget", fleet.Cluster, gone.Addr).all(); code != 0 {
		t.Fatalf("the dead replica is not forgotten: exit code %d: %s", code, out)
	}
	prints(t, ctx, f, "switchover main --to "+next.Addr, 0)
	does(t, ctx, f, "fleet", "transfer-leader")
	eventually(t, ctx, "the metrics of one leader", func() (bool, string) {
		all := ""
		for i := range f.Sidecars {
			_, body, err := get(ctx, f, i, "/metrics")
			if err != nil {
				return false, err.Error()
			}
			all += body
		}
		primaries := strings.Count(all, "\nremora_server_primary{")
		return primaries == 1 && strings.Count(all, "\nremora_server_up{") == 2 && !strings.Contains(all, gone.Addr) &&
			strings.Contains(all, `remora_server_primary{address="`+next.Addr+`"`), fmt.Sprint(primaries, " primaries")
	})
}

// inbox is a receiver of events. It counts how often it got each one, by its ID.
type inbox struct {
	mu    sync.Mutex
	got   map[uint64]int
	kinds []string
}

func (b *inbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var x struct {
		ID   uint64
		Kind string
	}
	if json.NewDecoder(r.Body).Decode(&x) != nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.got[x.ID]++
	b.kinds = append(b.kinds, x.Kind)
}

func (b *inbox) has(kind string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Contains(b.kinds, kind)
}

// missed reports whether an event did not arrive although a later one did.
func (b *inbox) missed(id uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.got[id] == 0 && id < slices.Max(slices.Collect(maps.Keys(b.got)))
}

// https://github.com/ministryofjustice/cloud-platform/issues/3541: does one receiver that fails
// keep the others from their messages? https://github.com/prometheus/alertmanager/issues/3865:
// after a failed request two nodes send the same message. Remora may also do that when the leader
// changes, but then the message has the same id, and none is missing.
func TestAReceiverThatHangsDelaysNobodyElse(t *testing.T) {
	ends := make(chan struct{})
	hangs := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-ends:
		}
	}))
	defer hangs.Close()
	defer close(ends)
	works := &inbox{got: map[uint64]int{}}
	second := httptest.NewServer(works)
	defer second.Close()
	ctx, f := longReplay(t, fleet.Options{Nodes: 3, Topology: lab.Spec{Servers: 3}, Config: fmt.Sprintf(
		"webhooks:\n  - {name: hangs, url: %q}\n  - {name: works, url: %q}\n", hangs.URL, second.URL)})
	must(t, f.DB.Primary().Kill())
	clientsWrite(t, ctx, f)
	eventually(t, ctx, "the end of the failover at the receiver", func() (bool, string) {
		return works.has("recovery_ended"), ""
	})
	began := time.Now()
	does(t, ctx, f, "fleet", "transfer-leader")
	t.Logf("the leader changed in %s", time.Since(began))
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "after the new leader")
	eventually(t, ctx, "an event of the next leader", func() (bool, string) { return works.has("paused"), "" })
	from := uint64(0)
	reply, err := f.Client(0).Events(ctx, api.EventQuery{After: &from, Limit: 1000})
	must(t, err)
	if len(reply.Events) < 5 {
		t.Errorf("the fleet has only %d events", len(reply.Events))
	}
	for _, x := range reply.Events {
		if works.missed(x.ID) {
			t.Errorf("an event did not arrive: %+v", x)
		}
	}
}
