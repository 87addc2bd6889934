package consul

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/consulhttp"
)

// lister starts a Consul without keys. Each of its answers has the index that `asked` returns.
func lister(t *testing.T, asked func(index string) (next string)) *Publisher {
	t.Helper()
	return publisher(t, Config{Options: consulhttp.Options{Wait: time.Second},
		Address: answer(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Consul-Index", asked(r.URL.Query().Get("index")))
			w.WriteHeader(http.StatusNotFound)
		})})
}

// A decreasing index means that there is another store. Watch then reads it at once.
func TestWatchRestartsWhenTheIndexDecreases(t *testing.T) {
	ctx, cancel := context.WithCancel(within(t))
	var seen []string
	answers := []string{"9", "9", "3"}
	p := lister(t, func(index string) string {
		seen = append(seen, index)
		if len(seen) > len(answers) {
			cancel()
			return "3"
		}
		return answers[len(seen)-1]
	})
	p.Watch(ctx, func(drift []topology.Change, err error) { t.Errorf("noticed %v, %v", drift, err) })
	if want := []string{"", "9", "9", ""}; len(seen) < 4 || seen[1] != want[1] || seen[3] != want[3] {
		t.Errorf("asked with indexes %q, want %q", seen, want)
	}
}
