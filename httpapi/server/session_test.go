package server

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// browse sends a request with a cookie and other headers.
func browse(t *testing.T, s *httptest.Server, method, path, body, cookie string,
	headers map[string]string) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if cookie != "" {
		req.Header.Set("Cookie", cookie)
	}
	for name, value := range headers {
		if req.Header.Set(name, value); name == "Host" {
			req.Host = value
		}
	}
	transport := &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	res, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(res.Body)
	_ = res.Body.Close()
	if err != nil {
		t.Fatal(err)
	}
	res.Body = io.NopCloser(strings.NewReader(string(text)))
	return res
}

func sessionOf(t *testing.T, res *http.Response) (s api.Session) {
	t.Helper()
	if err := json.NewDecoder(res.Body).Decode(&s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestABrowserLogsInWithAToken(t *testing.T) {
	n := leading()
	token := withToken(n, "oncall", access.Operate)
	s := serve(t, n, "secret")
	if got := sessionOf(t, browse(t, s, "GET", "/v1/session", "", "", nil)); got != (api.Session{Needed: true}) {
		t.Errorf("before the login: %+v", got)
	}
	if res := browse(t, s, "POST", "/v1/session", `{"token": "wrong"}`, "",
		nil); res.StatusCode != http.StatusUnauthorized ||
		len(res.Cookies()) != 0 {
		t.Errorf("a wrong token: %d %v", res.StatusCode, res.Cookies())
	}
	res := browse(t, s, "POST", "/v1/session", `{"token": "`+token+`"}`, "", nil)
	if got := sessionOf(t, res); got != (api.Session{Name: "oncall", Role: "operate", Needed: true}) ||
		len(res.Cookies()) != 1 {
		t.Fatalf("the login: %+v %v", got, res.Cookies())
	}
	c := res.Cookies()[0]
	if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != "/" || c.Secure || c.MaxAge <= 0 ||
		strings.Contains(c.Value, token) {
		t.Errorf("%+v", c)
	}
	cookie := c.Name + "=" + c.Value
	for path, want := range map[string]int{"/v1/status": 200, "/v1/tokens": 403} {
		if res := browse(t, s, "GET", path, "", cookie, nil); res.StatusCode != want {
			t.Errorf("%s with the cookie: %d, want %d", path, res.StatusCode, want)
		}
	}
	ack := "/v1/clusters/main/acknowledge"
	if res := browse(t, s, "POST", ack, "{}", cookie,
		map[string]string{"Sec-Fetch-Site": "same-site"}); res.StatusCode != http.StatusForbidden {
		t.Errorf("a page of another port changes something: %d", res.StatusCode)
	}
	n.requests()
	if res := browse(t, s, "POST", ack, `{"by":"ana"}`, cookie,
		map[string]string{"Sec-Fetch-Site": "same-origin"}); res.StatusCode != http.StatusNoContent {
		t.Errorf("a change: %d", res.StatusCode)
	}
	wantAsked(t, n, "main", api.AcknowledgeRequest{By: "ana (token oncall)"})

	// The leader must see the token and not the certificate of the follower.
	follower := &fakeNode{name: "n2", leader: certified(t, "n2", n, Options{}), tokens: n.tokens}
	f := serveWith(t, follower, Options{Certificates: yes}, slog.DiscardHandler)
	logIn := func(s *httptest.Server) string {
		c := browse(t, s, "POST", "/v1/session", `{"token": "`+token+`"}`, "", nil).Cookies()[0]
		return c.Name + "=" + c.Value
	}
	own := logIn(f)
	if res := browse(t, f, "POST", ack, `{"by":"ana"}`, own, nil); res.StatusCode != http.StatusNoContent {
		t.Errorf("through a follower: %d", res.StatusCode)
	}
	wantAsked(t, n, "main", api.AcknowledgeRequest{By: "ana (token oncall)"})

	if res := browse(t, s, "DELETE", "/v1/session", "", cookie,
		nil); res.StatusCode != http.StatusNoContent || res.Cookies()[0].MaxAge >= 0 {
		t.Errorf("the logout: %d %v", res.StatusCode, res.Cookies())
	}
	if res := browse(t, s, "GET", "/v1/status", "", cookie, nil); res.StatusCode != http.StatusUnauthorized {
		t.Errorf("a copy of the cookie after the logout: %d", res.StatusCode)
	}
	cookie = logIn(s)
	_ = n.RevokeToken(context.Background(), "oncall")
	res = browse(t, s, "GET", "/v1/session", "", cookie, nil)
	if got := sessionOf(t, res); got.Name != "" || res.StatusCode != http.StatusOK || res.Cookies()[0].MaxAge >= 0 {
		t.Errorf("with a revoked token: %+v %v", got, res.Cookies())
	}
}

func TestACookieOverTLSIsSecure(t *testing.T) {
	n := leading()
	token := withToken(n, "oncall", access.Read)
	s := serve(t, n, "secret")
	res := browse(t, s, "POST", "/v1/session", `{"token": "`+token+`"}`, "",
		map[string]string{"X-Forwarded-Proto": "https"})
	if c := res.Cookies()[0]; !c.Secure || !strings.HasPrefix(c.Name, "__Host-remora-") {
		t.Errorf("%+v", c)
	}
}

func TestPages(t *testing.T) {
	files := fstest.MapFS{"index.html": {Data: []byte("<!doctype html>")},
		"app.js": {Data: []byte(strings.Repeat("alert();", 100))}}
	s := serveWith(t, leading(), Options{Token: "secret", Pages: files}, slog.DiscardHandler)
	for path, want := range map[string]string{"/ui/": "<!doctype html>", "/ui/clusters/%3Cscript%3E": "<!doctype html>",
		"/ui/../../etc/passwd": "", "/ui/app.js": string(files["app.js"].Data)} {
		res := browse(t, s, "GET", path, "", "", nil)
		text, _ := io.ReadAll(res.Body)
		if (want != "" && (string(text) != want || res.Header.Get("Content-Security-Policy") != contentPolicy)) ||
			(want == "" && res.StatusCode == http.StatusOK) {
			t.Errorf("%s: %d %s %v", path, res.StatusCode, text, res.Header)
		}
	}
	if res := browse(t, s, "GET", "/", "", "", nil); res.Header.Get("Location") != "/ui/" {
		t.Errorf("/ leads to %q", res.Header.Get("Location"))
	}
	zipped := browse(t, s, "GET", "/ui/app.js", "", "", map[string]string{"Accept-Encoding": "gzip, br"})
	if zipped.Header.Get("Content-Encoding") != "gzip" || zipped.ContentLength > 100 {
		t.Errorf("%d bytes, %v", zipped.ContentLength, zipped.Header)
	}
	again := browse(t, s, "GET", "/ui/app.js", "", "", map[string]string{"If-None-Match": zipped.Header.Get("ETag")})
	if again.StatusCode != http.StatusNotModified {
		t.Errorf("unchanged: %d", again.StatusCode)
	}
	for _, path := range []string{"/", "/ui/", "/v1/session"} {
		if res := browse(t, s, "GET", path, "", "",
			map[string]string{"Host": "evil.example"}); res.StatusCode != http.StatusMisdirectedRequest {
			t.Errorf("%s under a foreign host name: %d", path, res.StatusCode)
		}
	}
}

// memoryFiles is a data_dir with one file.
type memoryFiles struct{ raw []byte }

func (f *memoryFiles) Load(_ string, into any) error { return json.Unmarshal(f.raw, into) }

func (f *memoryFiles) Save(_ string, value any) (err error) {
	f.raw, err = json.Marshal(value)
	return err
}

func TestALoginAndALogoutSurviveARestart(t *testing.T) {
	n, files := leading(), &memoryFiles{}
	token := withToken(n, "oncall", access.Read)
	start := func() *server { return newServer(n, Options{Files: files}, slog.New(slog.DiscardHandler)) }
	s := start()
	id := s.sessions.begin(token)
	if s.saveSessions(); strings.Contains(string(files.raw), token) || strings.Contains(string(files.raw), id) {
		t.Errorf("the file contains a secret: %s", files.raw)
	}
	if s = start(); s.sessions.tokenOf(id) != token || !s.sessions.end(id) {
		t.Fatal("the restart has ended the session")
	}
	if s.saveSessions(); start().sessions.tokenOf(id) != "" {
		t.Error("the restart has undone the logout")
	}
}
