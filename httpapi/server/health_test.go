package server

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHealthChecksAnswerWithAStatusCode(t *testing.T) {
	follower := func() *fakeNode { return &fakeNode{name: "n2", leader: "http://n1"} }
	hangs, unready := follower(), follower()
	hangs.hangs, unready.unready = errors.New("it hangs"), errors.New("no lease")
	for name, tc := range map[string]struct {
		node                *fakeNode
		live, ready, leader int
	}{
		"leader":       {leading(), 200, 200, 200},
		"channel_boot": {follower(), 200, 200, 503},
		"hangs":        {hangs, 503, 200, 503},
		"no lease":     {unready, 200, 503, 503},
	} {
		base := serve(t, tc.node, "secret").URL
		for path, want := range map[string]int{"live": tc.live, "ready": tc.ready, "leader": tc.leader} {
			for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodOptions} {
				if got := ask(t, base, method, "/health/"+path, "", nil); got.status != want {
					t.Errorf("%s: %s /health/%s: %d, want %d", name, method, path, got.status, want)
				}
			}
		}
	}
}

func TestMetricsNeedAToken(t *testing.T) {
	metrics := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "remora_build_info 1") })
	s := httptest.NewServer(NewHandler(leading(), Options{Token: "secret", Metrics: metrics},
		slog.New(slog.DiscardHandler)))
	defer s.Close()
	if got := ask(t, s.URL, http.MethodGet, "/metrics", "", nil); got.status != http.StatusUnauthorized {
		t.Errorf("without a token: %d %s", got.status, got.body)
	}
	got := ask(t, s.URL, http.MethodGet, "/metrics", "", map[string]string{"Authorization": "Bearer secret"})
	if got.status != http.StatusOK || got.body != "remora_build_info 1" {
		t.Errorf("with a token: %d %s", got.status, got.body)
	}
}
