package server

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
)

// letters returns a text that is valid as a host name, except for its length.
func letters(n int) string { return strings.Repeat("z", n) }

// watchedServer is a leader whose log a test can read.
type watchedServer struct {
	*server
	node *fakeNode
	web  http.Handler
	log  bytes.Buffer
}

func watch() *watchedServer {
	w := &watchedServer{node: withCluster()}
	log := slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	w.server = newServer(w.node, Options{Orchestrator: true}, log)
	w.web = w.handler()
	return w
}

func (w *watchedServer) send(r *http.Request) *httptest.ResponseRecorder {
	w.log.Reset()
	w.node.requests()
	answer := httptest.NewRecorder()
	w.web.ServeHTTP(answer, r)
	return answer
}

// wantRefusal checks that the answer names a limit, and that the long value reaches neither the
// answer, nor the log, nor the node.
func (w *watchedServer) wantRefusal(t *testing.T, what string, r *http.Request, status, limit int) {
	t.Helper()
	answer := w.send(r)
	if answer.Code != status || !regexp.MustCompile(fmt.Sprintf(`\b%d\b`, limit)).MatchString(answer.Body.String()) {
		t.Errorf("%s: got %d %.300s, want %d and the limit %d", what, answer.Code, answer.Body, status, limit)
	}
	if strings.Contains(fmt.Sprint(answer.Body, &w.log, w.node.requests()), letters(201)) {
		t.Errorf("%s: the value was repeated or passed on", what)
	}
}

var wildcard = regexp.MustCompile(`\{\w+\}`)

func requestTo(t *testing.T, pattern string, body any) *http.Request {
	t.Helper()
	raw, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	method, path, _ := strings.Cut(pattern, " ")
	return httptest.NewRequestWithContext(t.Context(), method, "http://localhost"+wildcard.ReplaceAllString(path, "main"),
		bytes.NewReader(raw))
}

// place is a position in a request at which a client can write a text or a list.
type place struct {
	path string
	kind reflect.Type
	// with returns a request that has only a value at this position.
	with func(value any) any
}

func (p place) inside(name string, kind reflect.Type, wrap func(any) any) place {
	return place{p.path + name, kind, func(value any) any { return p.with(wrap(value)) }}
}

// placesIn lists the texts, lists and maps below a place.
func placesIn(p place) (list []place) {
	switch t := p.kind; {
	case t.Kind() == reflect.String, reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return []place{p}
	case t.Kind() == reflect.Pointer:
		return placesIn(place{p.path, t.Elem(), p.with})
	case t.Kind() == reflect.Slice:
		return append(placesIn(p.inside("[]", t.Elem(), func(v any) any { return []any{v} })), p)
	case t.Kind() == reflect.Map:
		key := p.inside("{}", t.Key(), func(v any) any { return map[string]any{v.(string): nil} })
		return append(placesIn(p.inside("[]", t.Elem(), func(v any) any { return map[string]any{"a": v} })), key, p)
	case t.Kind() == reflect.Struct:
		for field := range t.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if field.Anonymous && name == "" {
				list = append(list, placesIn(place{p.path, field.Type, p.with})...)
			} else if field.IsExported() && name != "-" {
				list = append(list, placesIn(p.inside("."+name, field.Type, func(v any) any { return map[string]any{name: v} }))...)
			}
		}
	}
	return list
}

func (p place) isText() bool { return p.kind.Kind() != reflect.Slice && p.kind.Kind() != reflect.Map }

// textLimit returns the limit that docs/reference/limits.md states for a place.
func (p place) textLimit() int {
	switch {
	case p.kind == reflect.TypeFor[topology.Addr]():
		return 255
	case regexp.MustCompile(`\.queries\.|\.lag_query$|\.ca$|\.pem$`).MatchString(p.path):
		return 65536
	}
	return 1000
}

// bodies returns the type of the body of each route that reads one.
func bodies(t *testing.T, s *server) map[string]any {
	all := map[string]any{
		"POST /peer/v1/report": peer.Report{}, "POST /peer/v1/hello": peer.Hello{},
		"POST /peer/v1/probe": peer.ProbeRequest{}, "POST /peer/v1/proxy/prepare": peer.PrepareRequest{},
		"POST /peer/v1/proxy/drain":     peer.AttemptRequest{},
		"POST /peer/v1/doctor/node/fix": diagnostics.Fix{},
		"POST /peer/v1/proxy/setup":     peer.SetupRequest{}, "POST /agent/v1/setup": peer.SetupReport{},
		"POST /agent/v1/report": peer.AgentReport{}, "POST /agent/v1/routes": peer.RoutesRequest{},
	}
	for _, e := range api.Endpoints() {
		all[e.Pattern] = e.Request
	}
	for pattern := range s.needs {
		if _, isKnown := all[pattern]; !isKnown && strings.HasPrefix(pattern, "POST") {
			t.Errorf("add the body of %s", pattern)
		}
	}
	delete(all, api.LogIn.Pattern) // it has only a token, which maxLogin limits
	maps.DeleteFunc(all, func(_ string, body any) bool { return body == nil })
	return all
}

// eachPlace visits all places of all requests, except the observations of sidecars.
func eachPlace(t *testing.T, s *server, visit func(pattern string, p place)) {
	count := 0
	for pattern, body := range bodies(t, s) {
		for _, p := range placesIn(place{kind: reflect.TypeOf(body), with: func(v any) any { return v }}) {
			isObservation := slices.ContainsFunc(observations, func(name string) bool { return strings.Contains(p.path, "."+name) })
			if !isObservation || !isInternal(s.needs[pattern]) {
				count++
				visit(pattern, p)
			}
		}
	}
	if count < 300 {
		t.Errorf("only %d places were found", count)
	}
}

func TestEveryTextOfEveryRequestHasALimit(t *testing.T) {
	s := watch()
	eachPlace(t, s.server, func(pattern string, p place) {
		if !p.isText() {
			return
		}
		limit := p.textLimit()
		for _, text := range []string{letters(limit + 1), letters(limit+1) + "!"} {
			s.wantRefusal(t, pattern+" "+p.path, requestTo(t, pattern, p.with(text)), http.StatusBadRequest, limit)
		}
		if p.kind.Kind() != reflect.String { // a time or a duration
			return
		}
		if answer := s.send(requestTo(t, pattern, p.with(letters(limit)))); strings.Contains(answer.Body.String(), "too long") {
			t.Errorf("%s %s refuses %d bytes: %s", pattern, p.path, limit, answer.Body)
		}
	})
}

func TestEveryListOfEveryRequestHasALimit(t *testing.T) {
	s := watch()
	limits := map[string]int{".tags": 50, ".untag": 50, ".moves": 200, ".confirmed": 200}
	eachPlace(t, s.server, func(pattern string, p place) {
		if p.isText() {
			return
		}
		limit, isSpecial := limits[p.path]
		switch {
		case p.kind.Elem() == reflect.TypeFor[topology.Addr]():
			limit = 1000
		case !isSpecial:
			limit = 20_000
		}
		var entries any = make([]any, limit+1)
		if p.kind.Kind() == reflect.Map {
			byName := map[int]any{}
			for n := range limit + 1 {
				byName[n] = nil
			}
			entries = byName
		}
		s.wantRefusal(t, pattern+" "+p.path, requestTo(t, pattern, p.with(entries)), http.StatusBadRequest, limit)
	})
}

func TestALongUnknownFieldIsNotRepeated(t *testing.T) {
	s := watch()
	for _, e := range api.Endpoints() {
		if e.Request != nil {
			s.wantRefusal(t, e.Pattern, requestTo(t, e.Pattern, map[string]int{letters(2000): 1}), http.StatusBadRequest, 1000)
		}
	}
}

func TestEveryPartOfTheHeadOfARequestHasALimit(t *testing.T) {
	s, long := watch(), letters(1001)
	others := []string{"GET /unknown/{name}", "GET /api/instance/{host}/{port}", "GET /api/begin-downtime/b/3306/{by}/{why}"}
	for _, pattern := range append(slices.Collect(maps.Keys(s.needs)), others...) {
		refuses := func(what string, limit int, change func(*http.Request)) {
			r := requestTo(t, pattern, nil)
			change(r)
			s.wantRefusal(t, pattern+" "+what, r, http.StatusBadRequest, limit)
		}
		for _, name := range wildcard.FindAllString(pattern, -1) {
			s.wantRefusal(t, pattern+" "+name, requestTo(t, strings.Replace(pattern, name, long, 1), nil), http.StatusBadRequest, 1000)
		}
		for _, name := range []string{forwardedHeader, onBehalfHeader, userHeader, "Last-Event-ID"} {
			refuses(name, 1000, func(r *http.Request) { r.Header.Set(name, long) })
		}
		refuses("path", 4096, func(r *http.Request) { r.URL.Path += strings.Repeat("/"+letters(500), 9) })
		refuses("parameter", 1000, func(r *http.Request) { r.URL.RawQuery = "cluster=a&cluster=" + long })
		refuses("name of a parameter", 1000, func(r *http.Request) { r.URL.RawQuery = long + "=1" })
		refuses("method", 1000, func(r *http.Request) { r.Method = long })
		refuses("host", 255, func(r *http.Request) { r.Host = letters(256) + ":3030" })
	}
}

func TestAHostInAURLHasTheLimitOfHosts(t *testing.T) {
	s := watch()
	for _, pattern := range []string{
		"DELETE /v1/clusters/main/servers/%s", "GET /health/primary/%s", "GET /health/reader/%s:3306",
		"GET /api/instance/%s/3306", "GET /api/cluster/%s:3306", "GET /api/relocate/b/3306/%s/3306",
		"GET /api/submit-pool-instances/pool?instances=b:3306,%s",
	} {
		s.wantRefusal(t, pattern, requestTo(t, fmt.Sprintf(pattern, letters(256)), nil), http.StatusBadRequest, 255)
	}
	pool := "GET /api/submit-pool-instances/pool?instances=" + strings.Repeat("b:3306,", 500)
	if answer := s.send(requestTo(t, pool, nil)); answer.Code != http.StatusOK {
		t.Errorf("a large pool: %d %s", answer.Code, answer.Body)
	}
}

func TestTheClientNamesTheLimitOfAURLThatNoServerWouldRead(t *testing.T) {
	_, err := api.GetCluster.Send(t.Context(), client(t, serve(t, leading(), ""), ""), letters(2<<20))
	if !errors.Is(err, api.ErrBadInput) || !strings.HasSuffix(err.Error(), "the limit is 1000 bytes") || len(err.Error()) > 200 {
		t.Errorf("got %.300v", err)
	}
}

// Earlier versions have stored hosts and texts of any length.
func TestNoLimitAppliesToStoredData(t *testing.T) {
	host := topology.Addr(letters(900_000) + ":3306")
	spec := policy.Cluster{Seeds: []topology.Addr{host}, Mode: policy.Manage, Policy: policy.Default()}
	spec.Policy.Servers = []policy.ServerRule{{Match: "*", Alias: letters(5000)}}
	if err := spec.Policy.Validate(); err != nil { // a restore checks the clusters of a backup
		t.Fatal(err)
	}
	entry, err := ledger.Command{ID: "a", Configure: &ledger.Configure{Put: map[string]policy.Cluster{"main": spec}}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	command, err := ledger.DecodeCommand(entry)
	if err != nil {
		t.Fatal(err)
	}
	state := ledger.NewState()
	state.Specs = &ledger.Specs{Version: 1, Clusters: command.Configure.Put}
	var snapshot bytes.Buffer
	if err := state.Encode(&snapshot); err != nil {
		t.Fatal(err)
	}
	if state, err = ledger.Decode(&snapshot); err != nil || !reflect.DeepEqual(state.Spec("main"), spec) {
		t.Fatalf("the snapshot has lost the cluster: %.300v", err)
	}

	// Sidecars monitor that server, and must keep their leases.
	n := leading()
	sidecar := peer.Client{Client: client(t, serve(t, n, ""), "")}
	report := peer.Report{Node: "n2", Views: []peer.AgedView{{View: topology.View{Server: host}}},
		Unchanged: peer.UnchangedViews{{Server: host}}}
	if _, err := sidecar.SubmitReport(t.Context(), report); err != nil {
		t.Errorf("a report: %.300v", err)
	}
	if _, err := sidecar.Probe(t.Context(), peer.ProbeRequest{Cluster: "main", Servers: spec.Seeds}); err != nil {
		t.Errorf("a probe: %.300v", err)
	}
}
