package web_test

import (
	"net/http"
	"os"
	"testing"
)

// TestServe serves the UI with stored states on the address REMORA_SERVE until it is interrupted:
// /ui/ shows the first state, and /state/NAME selects another one.
func TestServe(t *testing.T) {
	address := os.Getenv("REMORA_SERVE")
	if address == "" {
		t.Skip("REMORA_SERVE names no address")
	}
	m := &mock{state: partly(), changed: make(chan struct{})}
	states := map[string]func() *state{"partly": partly, "healthy": allHealthy, "nobody": nobody, "acting": acting,
		"hostile": hostile, "large": func() *state { return large(3000) }}
	mux := http.NewServeMux()
	mux.Handle("/", m.routes())
	mux.HandleFunc("GET /state/{name}", func(w http.ResponseWriter, r *http.Request) {
		if next := states[r.PathValue("name")]; next != nil {
			m.set(func(s *state) { *s = *next() })
		}
		http.Redirect(w, r, "/ui/", http.StatusSeeOther)
	})
	t.Logf("http://%s/ui/", address)
	t.Fatal(http.ListenAndServe(address, mux))
}
