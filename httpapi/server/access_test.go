package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
)

// withToken adds a token to the ledger of a node and returns its secret.
func withToken(n *fakeNode, name string, role access.Role) string {
	secret := access.NewToken()
	_ = n.CreateToken(context.Background(), ledger.Token{Name: name, Role: string(role), Hash: access.HashToken(secret)})
	return secret
}

func bearer(token string) map[string]string {
	return map[string]string{"Authorization": "Bearer " + token}
}

// certified starts the API of n, and returns its URL. All requests to it seem to come from a
// sidecar with the certificate of node.
func certified(t *testing.T, node string, n *fakeNode, options Options) string {
	t.Helper()
	options.Certificates = yes
	s := newServer(n, options, slog.New(slog.DiscardHandler))
	s.wait = func(context.Context, time.Duration) bool { t.Error("a sidecar was slowed down"); return true }
	h := s.handler()
	return serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(access.WithIdentity(r.Context(), access.Identity{Node: node})))
	})).URL
}

// The table in testdata/roles.txt says which role each route needs. The test calls each route
// with each role.
func TestEveryRouteNeedsTheRoleThatIsDocumented(t *testing.T) {
	page, err := os.ReadFile("testdata/roles.txt")
	if err != nil {
		t.Fatal(err)
	}
	documented := map[string]access.Role{}
	for _, m := range regexp.MustCompile(`(?m)^([A-Z]+ /\S+) (\w+)$`).FindAllStringSubmatch(string(page), -1) {
		documented[m[1]] = access.Role(m[2])
	}
	n := leading()
	tokens := map[access.Role]string{}
	for _, role := range []access.Role{access.Read, access.Operate, access.Admin} {
		tokens[role] = withToken(n, string(role), role)
	}
	url := serveWith(t, n, Options{Certificates: yes}, slog.DiscardHandler).URL
	s := newServer(n, Options{}, slog.New(slog.DiscardHandler))
	_ = s.handler()
	for pattern := range s.needs {
		need, ok := documented[pattern]
		if !ok {
			t.Errorf("testdata/roles.txt does not say which role %s needs", pattern)
			continue
		}
		method, path, _ := strings.Cut(pattern, " ")
		path = regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "none")
		if got := ask(t, url, method, path, "", nil); (got.status != http.StatusUnauthorized) != (need == "none") {
			t.Errorf("%s without a token: %d %s", pattern, got.status, got.sentence)
		}
		for role, token := range tokens {
			got := ask(t, url, method, path, "", bearer(token))
			allowed := need == "none" || role.Includes(need)
			if (got.status != http.StatusForbidden) != allowed || got.status == http.StatusUnauthorized {
				t.Errorf("%s with the role %s, it needs %s: %d %s", pattern, role, need, got.status, got.sentence)
			}
		}
	}
	if len(documented) != len(s.needs) {
		t.Errorf("%d routes are documented, there are %d", len(documented), len(s.needs))
	}
}

func TestARefusalNamesTheTokenAndBothRoles(t *testing.T) {
	n := leading()
	c := client(t, serve(t, n, "secret"), withToken(n, "grafana", access.Read))
	_, err := c.Recover(t.Context(), "main", api.RecoveryRequest{Request: model.Request{Kind: model.KindSwitchover}})
	want := "token grafana has the read role, but POST /v1/clusters/main/switchover requires the operate role"
	if !errors.Is(err, api.ErrForbidden) || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("%v\nwant %s", err, want)
	}
	wantAsked(t, n)
}

func TestOnlyAnAdminResumesARollingRestart(t *testing.T) {
	n := leading()
	url := serve(t, n, "secret")
	for _, role := range []access.Role{access.Operate, access.Admin} {
		c := client(t, url, withToken(n, string(role), role))
		for action, isForAll := range map[string]bool{"pause": true, "cancel": true, "resume": false, "repeat": false} {
			_, err := api.ControlOperation.Send(t.Context(), c, api.ControlRequest{Action: action}, "main", "main-op9")
			if errors.Is(err, api.ErrForbidden) == (isForAll || role == access.Admin) {
				t.Errorf("%s by %s: %v", action, role, err)
			}
		}
	}
}

func TestAnExpiredOrRevokedTokenIsRefused(t *testing.T) {
	n := leading()
	s := serve(t, n, "secret")
	token := withToken(n, "oncall", access.Read)
	for _, change := range []struct {
		expires time.Time
		want    int
	}{{time.Time{}, 200}, {time.Now().Add(time.Hour), 200}, {time.Now().Add(-time.Second), 401}} {
		n.tokens[0].Expires = change.expires
		if got := ask(t, s.URL, "GET", "/v1/status", "", bearer(token)); got.status != change.want {
			t.Errorf("with expiry %s: %d %s", change.expires, got.status, got.sentence)
		}
	}
	n.tokens[0].Expires = time.Time{}
	if err := api.RevokeToken.Send(t.Context(), client(t, s, "secret"), "oncall"); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, s.URL, "GET", "/v1/status", "", bearer(token)); got.status != 401 {
		t.Errorf("revoked: %d %s", got.status, got.sentence)
	}
}

// Without a secret and without tokens, everybody on the host may use the API. After the first token
// was created, users need a token, but sidecars do not.
func TestTheFirstTokenClosesTheAPIForUsers(t *testing.T) {
	n := leading()
	s := serve(t, n, "")
	open := client(t, s, "")
	if _, err := api.CreateToken.Send(t.Context(), open, api.TokenRequest{Name: "grafana", Role: "read"}); err == nil ||
		!strings.Contains(err.Error(), "the first token must have the admin role") {
		t.Errorf("a first token that could not create others: %v", err)
	}
	first, err := api.CreateToken.Send(t.Context(), open, api.TokenRequest{Name: "first", Role: "admin", By: "ana"})
	if err != nil || first.By != "ana (without login)" {
		t.Fatalf("%+v, %v", first, err)
	}
	if _, err := api.GetStatus.Send(t.Context(), open); !errors.Is(err, api.ErrUnauthorized) {
		t.Errorf("a user without a token: %v", err)
	}
	if _, err := (peer.Client{Client: open}).SubmitReport(t.Context(), peer.Report{Node: "n2"}); err != nil {
		t.Errorf("a sidecar: %v", err)
	}
	if _, err := api.CreateToken.Send(t.Context(), client(t, s, first.Token), api.TokenRequest{Name: "grafana",
		Role: "read"}); err != nil {
		t.Errorf("the first token creates another: %v", err)
	}
}

func TestASidecarCannotUseTheNameOfAnother(t *testing.T) {
	n := leading()
	c := api.NewClient(certified(t, "n2", n, Options{Token: "secret"}), "secret", &http.Transport{DisableKeepAlives: true})
	if _, err := (peer.Client{Client: c}).SubmitReport(t.Context(), peer.Report{Node: "n2"}); err != nil {
		t.Error(err)
	}
	n.requests()
	if _, err := (peer.Client{Client: c}).SubmitReport(t.Context(), peer.Report{Node: "n3"}); !errors.Is(err,
		api.ErrForbidden) ||
		!strings.Contains(err.Error(), `claims to be from node "n3", but the certificate belongs to n2`) {
		t.Errorf("a report in another's name: %v", err)
	}
	wantAsked(t, n)
}

// A follower tells the leader who sent the request. The leader must ignore the same headers from
// other clients.
func TestAFollowerForwardsTheCaller(t *testing.T) {
	n := leading()
	oncall, admin := withToken(n, "oncall", access.Operate), withToken(n, "boss", access.Admin)
	n.tokens = n.tokens[:1:1] // the leader knows that boss was revoked
	follower := &fakeNode{name: "n2", leader: certified(t, "n2", n, Options{})}
	follower.tokens = []ledger.Token{n.tokens[0], {Name: "boss", Role: "admin", Hash: access.HashToken(admin)}}
	plain := serveWith(t, follower, Options{Certificates: yes}, slog.DiscardHandler).URL
	with := func(headers map[string]string) map[string]string {
		headers[onBehalfHeader], headers[forwardedHeader] = "n9", "n9"
		return headers
	}
	for name, tc := range map[string]struct {
		url     string
		headers map[string]string
		status  int
		by      string
	}{
		"a token": {plain, with(bearer(oncall)), 204, "ana (token x) (token oncall)"},
		"a certificate": {certified(t, "n3", follower, Options{}), map[string]string{}, 204,
			"ana (token x) (certificate of n3)"},
		"a certificate and a token": {certified(t, "n3", follower, Options{}), bearer(oncall), 204, "ana (token x) (token oncall)"},
		"no token":                  {plain, with(map[string]string{}), 401, ""},
		// A proxy does not forward the headers that Connection names.
		"a token that is not to be forwarded": {plain, map[string]string{"Authorization": "Bearer " + oncall,
			"Connection": "Authorization"}, 204, "ana (token x) (token oncall)"},
		"a revoked token that is not to be forwarded": {plain, map[string]string{"Authorization": "Bearer " + admin,
			"Connection": "Authorization"}, 401, ""},
		"a revoked token, which the follower still accepts": {plain, with(bearer(admin)), 401, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := ask(t, tc.url, "POST", "/v1/clusters/main/acknowledge", `{"by": "ana (token x)"}`, tc.headers)
			if got.status != tc.status {
				t.Errorf("%d %s, want %d", got.status, got.sentence, tc.status)
			}
			if tc.by != "" {
				wantAsked(t, n, "main", api.AcknowledgeRequest{By: tc.by})
			}
			wantAsked(t, n)
		})
	}
}

// A follower gets a new token shortly after the leader. A user can use the token before that.
func TestANewTokenWorksOnAFollowerThatIsBehind(t *testing.T) {
	n := leading()
	token := access.NewToken()
	s := newServer(n, Options{Token: "secret"}, slog.New(slog.DiscardHandler))
	s.wait = func(ctx context.Context, _ time.Duration) bool {
		_ = n.CreateToken(ctx, ledger.Token{Name: "new", Role: "read", Hash: access.HashToken(token)})
		return true
	}
	got := ask(t, serveHandler(t, s.handler()).URL, "GET", "/v1/status", "", bearer(token))
	if got.status != http.StatusOK {
		t.Errorf("%d %s", got.status, got.sentence)
	}
}

func TestFailedLoginsAreLoggedAndDelayed(t *testing.T) {
	var log bytes.Buffer
	n := leading()
	good := withToken(n, "good", access.Read)
	s := newServer(n, Options{Token: "hunter2"}, slog.New(slog.NewTextHandler(&log, nil)))
	var waited []time.Duration
	s.wait = func(_ context.Context, d time.Duration) bool { waited = append(waited, d); return true }
	url := serveHandler(t, s.handler()).URL
	for range 20 {
		ask(t, url, "GET", "/v1/status", "", bearer("letmein"))
	}
	if len(waited) != 20 || waited[0] <= 0 || waited[19] <= waited[0] {
		t.Errorf("the answers waited for %v", waited)
	}
	text := log.String()
	if strings.Count(text, "login failed") != 5 || !strings.Contains(text, "address=127.0.0.1:") ||
		strings.Contains(text, "letmein") || strings.Contains(text, "hunter2") {
		t.Errorf("logged was\n%s", text)
	}
	for _, token := range []string{good, "hunter2"} {
		if got := ask(t, url, "GET", "/v1/status", "", bearer(token)); got.status != http.StatusOK || len(waited) != 20 {
			t.Errorf("a correct token from the same address: %d after %d delays", got.status, len(waited))
		}
	}
}

func TestOtherHostNamesAreRefused(t *testing.T) {
	n := leading()
	for _, token := range []string{"", "secret"} {
		s := serveWith(t, n, Options{Token: token, Hosts: []string{"proxy1", "remora.example.com", ""}}, slog.DiscardHandler)
		for host, want := range map[string]int{
			"127.0.0.1:3030": 200, "10.1.2.3": 200, "[::1]:3030": 200, "[::1]": 200, "localhost:1": 200, "LocalHost": 200,
			"proxy1:3030": 200, "Remora.Example.com.:443": 200, "remora.example.com": 200,
			"evil.example": 421, "evil.example:3030": 421, "127.0.0.1.evil.example": 421, "localhost.evil.example": 421,
			"xremora.example.com": 421, ".": 421, ":3030": 421,
		} {
			for _, path := range []string{"/v1/status", "/v1/health"} {
				req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+path, nil)
				if err != nil {
					t.Fatal(err)
				}
				req.Host = host
				req.Header.Set("Authorization", "Bearer "+token)
				res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
				if err != nil {
					t.Fatal(err)
				}
				_ = res.Body.Close()
				if path == "/v1/health" {
					want = http.StatusOK // health checks of load balancers can use any name
				}
				if res.StatusCode != want {
					t.Errorf("%s of %s: %d, want %d", path, host, res.StatusCode, want)
				}
			}
		}
	}
}

// The server must refuse a request without waiting for its complete body.
func TestARefusalDoesNotWaitForTheBody(t *testing.T) {
	s := serve(t, leading(), "secret")
	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	_, _ = conn.Write([]byte("POST /peer/v1/report HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 100000\r\n\r\n{"))
	head := make([]byte, len("HTTP/1.1 401"))
	if _, err := conn.Read(head); err != nil || string(head) != "HTTP/1.1 401" {
		t.Errorf("%s, %v", head, err)
	}
}

func yes() bool { return true }

func TestATokenExpiresByTheTimeOfTheFleet(t *testing.T) {
	n := leading()
	token := withToken(n, "oncall", access.Read)
	n.tokens[0].Expires = time.Now().Add(time.Hour)
	for behind, want := range map[time.Duration]int{0: 200, 2 * time.Hour: 401} {
		s := serveWith(t, n, Options{Now: func() time.Time { return time.Now().Add(behind) }}, slog.DiscardHandler)
		if got := ask(t, s.URL, "GET", "/v1/events", "", bearer(token)); got.status != want {
			t.Errorf("the clock of the node is %s behind: %d, want %d", behind, got.status, want)
		}
	}
}

func TestNoTokenIsCreatedWhileAnOldSecretIsAccepted(t *testing.T) {
	n := leading()
	s := serveWith(t, n, Options{AcceptsOld: yes}, slog.DiscardHandler)
	_, err := api.CreateToken.Send(t.Context(), client(t, s, ""), api.TokenRequest{Name: "intruder", Role: "admin"})
	if err == nil || !strings.Contains(err.Error(), "accept_old") || len(n.Tokens()) > 0 {
		t.Errorf("%v, %d tokens", err, len(n.Tokens()))
	}
}

func TestOnlyAnAdminForcesATakeover(t *testing.T) {
	n := leading()
	s := serve(t, n, "secret")
	operate, admin := withToken(n, "oncall", access.Operate), withToken(n, "dba", access.Admin)
	for _, tt := range []struct {
		token, body string
		want        int
	}{{operate, `{}`, 200}, {operate, `{"force":true}`, 403}, {admin, `{"force":true}`, 200}} {
		got := ask(t, s.URL, "POST", "/v1/clusters/main/operations/site_takeover", tt.body, bearer(tt.token))
		if got.status != tt.want {
			t.Errorf("%s: %d %s, want %d", tt.body, got.status, got.sentence, tt.want)
		}
	}
}

func TestATimeThatTheLedgerCannotStoreIsABadRequest(t *testing.T) {
	s := serve(t, leading(), "secret")
	for path, body := range map[string]string{
		"/v1/clusters/main/operations/switchover": `{"start_at":"2999-01-01T00:00:00+24:00"}`,
		"/v1/tokens": `{"name":"a","role":"read","expires":"2999-01-01T00:00:00+24:00"}`,
	} {
		if got := ask(t, s.URL, "POST", path, body, bearer("secret")); got.status != 400 {
			t.Errorf("%s: %d %s", path, got.status, got.sentence)
		}
	}
}

func TestTheDrainRoleCanOnlyDrainAndUndrain(t *testing.T) {
	n, token := leading(), access.NewToken()
	options := Options{Certificates: yes, RoleTokens: map[access.Role]string{access.Drain: token}}
	url := serveWith(t, n, options, slog.DiscardHandler).URL
	s := newServer(n, Options{}, slog.New(slog.DiscardHandler))
	_ = s.handler()
	const operations = "/v1/clusters/{cluster}/operations"
	allowed := []string{"GET " + operations, "POST " + operations + "/drain", "POST " + operations + "/undrain"}
	for pattern, need := range s.needs {
		method, path, _ := strings.Cut(pattern, " ")
		got := ask(t, url, method, regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "none"), "", bearer(token))
		if need != anybody && (got.status != http.StatusForbidden) != slices.Contains(allowed, pattern) {
			t.Errorf("%s: %d %s", pattern, got.status, got.sentence)
		}
	}
	for _, option := range []string{`"to": "b:1"`, `"clone": true`, `"start_at": "2030-01-01T00:00:00Z"`} {
		got := ask(t, url, "POST", "/v1/clusters/main/operations/drain", `{"id": "1", "server": "a:1", `+option+"}", bearer(token))
		if got.status != http.StatusForbidden && got.status != http.StatusBadRequest {
			t.Errorf("%s: %d %s", option, got.status, got.sentence)
		}
	}
}

func TestAnInvitationCanOnlyPairItsCluster(t *testing.T) {
	n, token := leading(), access.NewToken()
	if err := n.CreateToken(t.Context(), ledger.Token{Name: api.InvitationToken("main"), Role: string(access.Pair),
		Hash: access.HashToken(token)}); err != nil {
		t.Fatal(err)
	}
	url := serveWith(t, n, Options{Certificates: yes}, slog.DiscardHandler).URL
	s := newServer(n, Options{}, slog.New(slog.DiscardHandler))
	_ = s.handler()
	for pattern, need := range s.needs {
		method, path, _ := strings.Cut(pattern, " ")
		for _, cluster := range []string{"main", "other"} {
			got := ask(t, url, method, regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, cluster), `{"dry_run": true}`, bearer(token))
			isAllowed := need == access.Pair && cluster == "main"
			if need != anybody && (got.status != http.StatusForbidden) != isAllowed {
				t.Errorf("%s of %s: %d %s", pattern, cluster, got.status, got.sentence)
			}
		}
	}
}

func TestAnInvitationCannotNameThePrimaryAndWorksOnce(t *testing.T) {
	n, token := leading(), access.NewToken()
	n.status.Clusters = []api.ClusterStatus{{Name: "main", Primary: "db1:3306"}}
	if err := n.CreateToken(t.Context(), ledger.Token{Name: api.InvitationToken("main"), Role: string(access.Pair),
		Hash: access.HashToken(token)}); err != nil {
		t.Fatal(err)
	}
	url := serveWith(t, n, Options{Certificates: yes}, slog.DiscardHandler).URL
	for _, step := range []struct {
		server topology.Addr
		says   string
		works  bool
	}{
		{"db1:3306", "is a primary of the active site", false},
		{"west:3306", "", true},
		{"west:3306", "", false},
	} {
		body := fmt.Sprintf(`{"site": "west", "servers": [%q]}`, step.server)
		got := ask(t, url, http.MethodPost, "/v1/clusters/main/pairing", body, bearer(token))
		if (got.status == http.StatusOK) != step.works || !strings.Contains(got.sentence, step.says) {
			t.Errorf("%s: %d %s", step.server, got.status, got.sentence)
		}
	}
}
