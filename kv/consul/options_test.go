package consul

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/internal/consulhttp"
)

// Consul takes the namespace of a write from its operation, and not from the request.
func TestEachOperationNamesTheNamespace(t *testing.T) {
	sent := make(chan api.TxnOps, 10)
	p := publisher(t, Config{Services: true, Options: consulhttp.Options{Namespace: "team", Partition: "p1"},
		Address: answer(t, func(w http.ResponseWriter, r *http.Request) {
			var ops api.TxnOps
			if json.NewDecoder(r.Body).Decode(&ops) == nil {
				sent <- ops
			}
			say(http.StatusOK, indexed, "[]")(w, r)
		})})
	_, _ = p.Publish(within(t), open(7, "10.0.0.1:3306"))
	seen := map[string]bool{}
	for _, op := range <-sent {
		switch {
		case op.KV != nil:
			seen["key "+op.KV.Namespace+" "+op.KV.Partition] = true
		case op.Node != nil:
			seen["node "+op.Node.Node.Partition] = true
		default:
			seen["service "+op.Service.Service.Namespace+" "+op.Service.Service.Partition] = true
		}
	}
	if got := fmt.Sprint(seen); got != "map[key team p1:true node p1:true service team p1:true]" {
		t.Error(got)
	}
}

func TestConnectionsToAnAgentAreLimited(t *testing.T) {
	var mu sync.Mutex
	clients, full := map[string]bool{}, make(chan struct{})
	isFull := sync.OnceFunc(func() { close(full) })
	p := publisher(t, Config{Options: consulhttp.Options{Timeout: time.Minute},
		Address: answer(t, func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			clients[r.RemoteAddr] = true
			if len(clients) == consulhttp.MaxConnections {
				isFull()
			}
			mu.Unlock()
			<-full
			say(http.StatusNotFound, indexed, "")(w, r)
		})})
	var calls sync.WaitGroup
	for range 300 {
		calls.Go(func() {
			if _, err := p.Show(within(t), open(7, "10.0.0.1:3306")); err != nil {
				t.Error(err)
			}
		})
	}
	if calls.Wait(); len(clients) != consulhttp.MaxConnections {
		t.Errorf("%d connections", len(clients))
	}
}
