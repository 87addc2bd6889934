package sidecar

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/server"
)

func TestEachEndpointHasAHandler(t *testing.T) {
	handler := server.NewHandler(newFollower().Sidecar, server.Options{}, slog.New(slog.DiscardHandler))
	for _, e := range api.Endpoints() {
		method, path, _ := strings.Cut(e.Pattern, " ")
		answer := httptest.NewRecorder()
		// No endpoint has this method, so the answer lists the others, and no handler runs.
		handler.ServeHTTP(answer, httptest.NewRequest(http.MethodPut, "http://localhost"+path, nil))
		if !strings.Contains(answer.Header().Get("Allow"), method) {
			t.Errorf("%s has no route in package requests: %s", e.Pattern, answer.Body)
		}
	}
}

func TestADowntimeNeedsAServer(t *testing.T) {
	if err := newFollower().Downtime(t.Context(), "main", api.DowntimeRequest{}); !errors.Is(err, api.ErrBadInput) {
		t.Errorf("got %v", err)
	}
}
