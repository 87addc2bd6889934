package templates_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/internal/consulhttp"
	"github.com/remora-ha/remora/templates"
)

// Each agent in turn fails while it is in use. No Switch tells the Runner that something is new.
func TestTheNextAgentIsUsed(t *testing.T) {
	b := newBench(t)
	b.cfg.Consul.Options = consulhttp.Options{Timeout: time.Second, Wait: 100 * time.Millisecond}
	faults := []func(*kv){
		func(k *kv) { k.Listener.Close(); k.CloseClientConnections() },
		func(k *kv) { k.setFrozen(true) },
		func(k *kv) { k.setAway(true) },
	}
	stranger := httptest.NewServer(http.NotFoundHandler())
	defer stranger.Close()
	b.cfg.Consul.Addresses = []string{stranger.URL}
	var agents []*kv
	for range len(faults) + 1 {
		k := newKV(t)
		k.set("mysql/master/main/remora", first())
		agents, b.cfg.Consul.Addresses = append(agents, k), append(b.cfg.Consul.Addresses, k.addr())
	}
	b.run()
	b.contains(one)
	for i, fail := range faults {
		fail(agents[i])
		for _, k := range agents[i+1:] {
			k.set("mysql/master/main/remora", document("main", 50+i, "open", "10.0.0.2:3306"))
		}
		b.contains(fmt.Sprintf("epoch %d writer", 50+i))
		b.awaits(templates.Rendered)
	}
}

func TestOptionsApplyUnlessTheTemplateHasItsOwn(t *testing.T) {
	t.Setenv("CONSUL_NAMESPACE", "leaked")
	b := newBench(t)
	asked := make(chan string, 100)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if q := r.URL.Query(); q.Has("index") {
			<-r.Context().Done()
		} else {
			asked <- strings.Join([]string{r.URL.Path, q.Get("dc"), q.Get("ns"), q.Get("partition")}, " ")
		}
		w.Header().Set("X-Consul-Index", "5")
		w.WriteHeader(http.StatusNotFound)
	}))
	defer server.Close()
	b.cfg.Source = writeFile(t, `{{ keyOrDefault "a" "" }}{{ keyOrDefault "b@dc3" "" }}`)
	b.cfg.Consul = templates.Consul{Addresses: []string{server.URL + "/base"},
		Options: consulhttp.Options{Datacenter: "dc2", Namespace: "team", Partition: "p1"}}
	b.once()
	got := []string{<-asked, <-asked}
	if slices.Sort(got); !slices.Equal(got, []string{"/base/v1/kv/a dc2 team p1", "/base/v1/kv/b dc3 team p1"}) {
		t.Errorf("asked for %q", got)
	}
}

// Each key is a blocking query.
func TestATemplateWithMoreKeysThanConnections(t *testing.T) {
	const keys = 2 * consulhttp.MaxConnections
	b := newBench(t)
	b.cfg.Consul.Wait = time.Hour
	b.cfg.Source = writeFile(t, fmt.Sprintf(`{{ range loop %d }}{{ range tree (printf "k%%d/" .) }}{{ .Value }}{{ end }}{{ end }}`,
		keys))
	b.run()
	for _, value := range []string{"a", "b", "c"} {
		b.kv.change(func(m map[string]string) {
			for i := range keys {
				m[fmt.Sprintf("k%d/x", i)] = value
			}
		})
		b.contains(strings.Repeat(value, keys))
	}
}

func TestHAProxyIsReloadedWhenANameMoves(t *testing.T) {
	b := newBench(t)
	var ips atomic.Pointer[[]string]
	var lookups atomic.Int32
	ips.Store(&[]string{"10.0.0.2", "10.0.0.3"})
	b.cfg.Lookup = func(_ context.Context, host string) ([]string, error) {
		if host != "db2" {
			return []string{host}, nil
		}
		defer lookups.Add(1)
		return *ips.Load(), nil
	}
	file := filepath.Join(t.TempDir(), "reloads")
	b.cfg.Reload = []string{"/bin/sh", "-c", "echo >>" + file}
	b.kv.set("mysql/master/main/remora", document("main", 1, "open", "10.0.0.1:3306", "db2:3306"))
	b.run()
	for _, step := range []struct {
		ips     []string
		reloads int
	}{{[]string{"10.0.0.3", "10.0.0.2"}, 1}, {[]string{"10.0.0.4"}, 2}} {
		b.until("a lookup", func() (bool, string) { return lookups.Load() > 0, "" })
		ips.Store(&step.ips)
		want := lookups.Load() + 2 // the second follows the reload, if there is one
		b.until("two lookups", func() (bool, string) {
			b.kv.set("mysql/master/main/other", time.Now().String()) // faster than the timer
			return lookups.Load() >= want, ""
		})
		if text, _ := os.ReadFile(file); len(text) != step.reloads {
			t.Errorf("%d reloads with %v, want %d", len(text), step.ips, step.reloads)
		}
	}
}
