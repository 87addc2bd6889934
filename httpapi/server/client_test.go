package server

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
)

// answers starts a server that gives the same answer to all requests.
func answers(t *testing.T, status int, kind, body string) *httptest.Server {
	return serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if kind != "" {
			w.Header().Set("Content-Type", kind)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
}

func TestTheErrorForAnInvalidAnswerContainsTheRequest(t *testing.T) {
	const json = "application/json"
	for name, tc := range map[string]struct {
		status     int
		kind, body string
		statusErr  string // error of Status, after the method and the address
		ackErr     string // error of Acknowledge, after the method and the address; empty: none
	}{
		"a web page": {
			200, "text/html", "<html>Welcome</html>",
			`expected JSON but got "text/html"; check that the address points to Remora's API`,
			"expected status 204 but got 200 OK; check that the address points to Remora's API",
		},
		"an incomplete answer": {
			200, json, `{"node": "n`,
			"this version of Remora cannot parse the response: unexpected end of JSON input",
			"expected status 204 but got 200 OK; check that the address points to Remora's API",
		},
		"a wrong type": {
			200, json, `{"node": 5}`,
			"this version of Remora cannot parse the response: json: cannot unmarshal number into Go struct field Status.node " +
				"of type string",
			"expected status 204 but got 200 OK; check that the address points to Remora's API",
		},
		"no content": {204, "", "", `expected JSON but got ""; check that the address points to Remora's API`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := answers(t, tc.status, tc.kind, tc.body)
			c := client(t, s, "hunter2")
			_, err := api.GetStatus.Send(t.Context(), c)
			wantText(t, err, "GET "+s.URL+"/v1/status: "+tc.statusErr)
			want := ""
			if tc.ackErr != "" {
				want = "POST " + s.URL + "/v1/clusters/main/acknowledge: " + tc.ackErr
			}
			wantText(t, api.Acknowledge.Send(t.Context(), c, api.AcknowledgeRequest{}, "main"), want)
		})
	}
}

func TestAnErrorStatusWithoutATextGetsOne(t *testing.T) {
	for _, tc := range []struct {
		status           int
		kind, body, want string
	}{
		{500, "", "", "GET /v1/status: the response has status 500 Internal Server Error but contains no error message"},
		{502, "text/html", "<html>Bad Gateway</html>", "GET /v1/status: the response has status 502 Bad Gateway but contains no error message"},
		{503, "application/json", `{"error": ""}`, "GET /v1/status: the response has status 503 Service Unavailable but contains no error message"},
		{500, "application/json", `{"error": {"code": 7}, "refusals": []}`, "GET /v1/status: the response has status 500 Internal Server Error but contains no error message"},
		{404, "application/json", `["error"]`, "GET /v1/status: the response has status 404 Not Found but contains no error message"},
		{500, "application/json", `{"error": "the disk is full"}`, "the disk is full"},
	} {
		s := answers(t, tc.status, tc.kind, tc.body)
		_, err := api.GetStatus.Send(t.Context(), client(t, s, ""))
		wantText(t, err, s.URL+": "+tc.want)
		var answer *api.Error
		if !errors.As(err, &answer) || answer.Status != tc.status {
			t.Errorf("%v does not know its status", err)
		}
	}
}

func TestTheClientStopsAtItsDeadline(t *testing.T) {
	for name, header := range map[string]bool{"before its answer": false, "in its answer": true} {
		t.Run(name, func(t *testing.T) {
			s := serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if header {
					_, _ = io.WriteString(w, `{"node":`)
					_ = http.NewResponseController(w).Flush()
				}
				<-r.Context().Done()
			}))
			want := "GET " + s.URL + "/v1/status: context deadline exceeded"
			if header {
				want = "GET " + s.URL + "/v1/status: cannot read the response: context deadline exceeded"
			}
			var err error
			// On a busy host, the beginning of the answer may arrive after a short deadline.
			for timeout := 50 * time.Millisecond; timeout < 10*time.Second; timeout *= 3 {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				_, err = api.GetStatus.Send(ctx, client(t, s, ""))
				cancel()
				if err == nil || strings.Contains(err.Error(), want) {
					break
				}
			}
			wantText(t, err, want)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%v is not known as a deadline", err)
			}
		})
	}
}

func TestBrokenConnections(t *testing.T) {
	for name, tc := range map[string]struct{ said, want string }{
		"at once":       {"", "EOF"},
		"in the header": {"HTTP/1.1 200 OK\r\nContent-Ty", "transport connection broken: malformed MIME header"},
		"in the body":   {"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{}", "cannot read the response: unexpected EOF"},
		"not HTTP":      {"5.5.5-10.11.14-MariaDB\r\n\r\n", "malformed HTTP"},
		"in its encoding": {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
			"cannot read the response: invalid byte in chunk length"},
	} {
		t.Run(name, func(t *testing.T) {
			addr := says(t, tc.said)
			transport := &http.Transport{DisableKeepAlives: true}
			_, err := api.GetStatus.Send(t.Context(), api.NewClient(addr, "hunter2", transport))
			if err == nil || !strings.HasPrefix(err.Error(), "GET http://"+addr+"/v1/status: ") ||
				!strings.Contains(err.Error(), tc.want) {
				t.Errorf("%v, want %s", err, tc.want)
			}
		})
	}
}

// says starts a TCP server. It reads the request of each connection, sends the text and closes the
// connection.
func says(t *testing.T, text string) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 4096)) // the request fits
			_, _ = io.WriteString(conn, text)
			conn.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-ended })
	return l.Addr().String()
}

func TestNobodyListens(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	s.Close()
	_, err := api.GetStatus.Send(t.Context(), client(t, s, ""))
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "dial" || !strings.HasPrefix(err.Error(), "GET "+s.URL+"/v1/status: dial tcp ") {
		t.Errorf("%v", err)
	}
}

func TestTheSizeOfAnAnswerIsLimited(t *testing.T) {
	s := serveHandler(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for chunk := []byte(strings.Repeat(" ", 1<<20)); ; {
			if _, err := w.Write(chunk); err != nil {
				return
			}
		}
	}))
	_, err := api.GetStatus.Send(t.Context(), client(t, s, ""))
	wantText(t, err, "GET "+s.URL+"/v1/status: the response exceeds the size limit of 64 MiB")
}

func TestTheAddressMayBeAURL(t *testing.T) {
	n := leading()
	s := serve(t, n, "")
	for _, base := range []string{s.URL, s.URL + "/", strings.TrimPrefix(s.URL, "http://")} {
		transport := &http.Transport{DisableKeepAlives: true}
		if _, err := api.GetStatus.Send(t.Context(), api.NewClient(base, "", transport)); err != nil {
			t.Errorf("%s: %v", base, err)
		}
	}
}

func TestNoErrorOfTheClientShowsASecret(t *testing.T) {
	bad := answers(t, 500, "", "")
	addr := strings.TrimPrefix(bad.URL, "http://")
	for name, c := range map[string]*api.Client{
		"a token with a line break": api.NewClient(addr, "hunter2\nx", &http.Transport{DisableKeepAlives: true}),
		"a password in the address": api.NewClient("http://u:hunter2@"+addr, "", &http.Transport{DisableKeepAlives: true}),
		"nobody listens":            api.NewClient("http://u:hunter2@127.0.0.1:1", "hunter2", &http.Transport{DisableKeepAlives: true}),
		"no such scheme":            api.NewClient("ftp://u:hunter2@"+addr, "hunter2", &http.Transport{DisableKeepAlives: true}),
		"no URL":                    api.NewClient("http://u:hunter2@%zz", "hunter2", nil),
	} {
		_, err := c.Recover(t.Context(), "main", api.RecoveryRequest{Request: model.Request{Kind: model.KindFailover}})
		if err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func wantText(t *testing.T, err error, want string) {
	t.Helper()
	have := ""
	if err != nil {
		have = err.Error()
	}
	if have != want {
		t.Errorf("%s\nwant %s", have, want)
	}
}

// Confirmed views are encoded as one text, with ages in microseconds. An incomplete text is an
// error.
func TestConfirmedViewsAreEncodedAsOneText(t *testing.T) {
	for _, c := range []peer.UnchangedViews{
		nil,
		{{Server: "a:3306", Age: 0}},
		{{Server: "a:3306", Age: 1500 * time.Microsecond}, {Server: "[::1]:3306", Age: time.Hour}},
	} {
		raw, err := json.Marshal(peer.Report{Node: "n1", Unchanged: c})
		if err != nil {
			t.Fatal(err)
		}
		var h peer.Report
		if err := json.Unmarshal(raw, &h); err != nil || !slices.Equal(h.Unchanged, c) {
			t.Errorf("%v travels as %s and arrives as %v: %v", c, raw, h.Unchanged, err)
		}
	}
	if text, _ := (peer.UnchangedViews{{Server: "a:3306",
		Age: -time.Second}}).MarshalText(); string(text) != "a:3306 0 " {
		t.Errorf("what will be read is told as %q", text)
	}
	for _, text := range []string{"a:3306", "a:3306 ", "a:3306 5", "a:3306 x ", "a:3306 -5 ", "a:3306 5 b:3306 ",
		"a:3306 9223372036854775807 "} {
		if err := new(peer.UnchangedViews).UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%q is taken for confirmed views", text)
		}
	}
}

// Equal texts in the views of all sidecars must use the same memory.
func TestViewsShareTheirTexts(t *testing.T) {
	var views []topology.View
	for range 2 {
		var h peer.Report
		const text = `{"views":[{"server":"b:3306",
			"state":{"version":"8.4.3","replicas":["c:3306"],"sources":[{"addr":"a:3306"}]}}]}`
		if err := json.Unmarshal([]byte(text), &h); err != nil {
			t.Fatal(err)
		}
		h.ShareTexts()
		views = append(views, h.Views[0].View)
	}
	texts := func(v topology.View) []string {
		return []string{string(v.Server), v.State.Version, string(v.State.Replicas[0]), string(v.State.Sources[0].Addr)}
	}
	for i, a := range texts(views[0]) {
		if b := texts(views[1])[i]; a == "" || a != b || unsafe.StringData(a) != unsafe.StringData(b) {
			t.Errorf("%q and %q are two texts", a, b)
		}
	}
}
