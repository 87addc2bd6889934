package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
)

// Requests and answers must arrive with all their fields, from the leader and through a follower.
func TestAllFieldsOfMessagesArrive(t *testing.T) {
	n := leading()
	leader := serve(t, n, "secret")
	follower := &fakeNode{name: "n2", leader: leader.URL}
	t.Run("leader", func(t *testing.T) { roundTrips(t, n, client(t, leader, "secret")) })
	t.Run("follower", func(t *testing.T) {
		roundTrips(t, n, client(t, serve(t, follower, "secret"), "secret"))
		wantAsked(t, follower)
	})
	c := client(t, leader, "secret")
	t.Run("between sidecars", func(t *testing.T) {
		h, p := filled[peer.Report](), filled[peer.ProbeRequest]()
		reply, err := (peer.Client{Client: c}).SubmitReport(t.Context(), h)
		wantAnswer(t, n.heartbeat, reply, err)
		wantAsked(t, n, h)
		probed, err := (peer.Client{Client: c}).Probe(t.Context(), p)
		wantAnswer(t, n.probe, probed, err)
		wantAsked(t, n, p)
	})
}

func roundTrips(t *testing.T, n *fakeNode, c *api.Client) {
	ctx := t.Context()
	const signed = `a "text" <ü> (api.token)` // the name of the caller that the node receives
	status, err := api.GetStatus.Send(ctx, c)
	wantAnswer(t, n.status, status, err)
	wantAsked(t, n, "status")
	snapshot, err := api.GetSnapshot.Send(ctx, c, "main")
	wantAnswer(t, n.snapshot, snapshot, err)
	wantAsked(t, n, "snapshot")
	tree, err := api.GetTopology.Send(ctx, c, "main")
	wantAnswer(t, api.TopologyReply{Cluster: n.snapshot.Snapshot.Cluster, Lines: topology.Lines(&n.snapshot.Snapshot),
		Snapshot: n.snapshot.Snapshot}, tree, err)
	wantAsked(t, n, "snapshot")
	for _, kind := range []model.Kind{model.KindSwitchover, model.KindFailover} {
		q := filled[api.RecoveryRequest]()
		q.Kind = kind
		reply, err := c.Recover(ctx, "main", q)
		wantAnswer(t, n.recovery, reply, err)
		q.By = signed
		wantAsked(t, n, "main", q)
	}
	list, err := c.Recoveries(ctx)
	wantAnswer(t, n.recoveries, list, err)
	one, err := c.Recovery(ctx, n.recoveries[0].Intent.ID)
	wantAnswer(t, n.recoveries[0], one, err)
	wantAsked(t, n, "recoveries", "recoveries")
	ack, downtime := filled[api.AcknowledgeRequest](), filled[api.DowntimeRequest]()
	wantAnswer(t, nil, error(nil), api.Acknowledge.Send(ctx, c, ack, "main"))
	ack.By = signed
	wantAsked(t, n, "main", ack)
	wantAnswer(t, nil, error(nil), api.SetDowntime.Send(ctx, c, downtime, "main"))
	downtime.By = signed
	wantAsked(t, n, "main", downtime)
	for _, submit := range []bool{false, true} {
		kv, err := c.KV(ctx, "main", submit)
		wantAnswer(t, api.KVReply{Cluster: "main", Stores: n.stored}, kv, err)
		wantAsked(t, n, "main", submit)
	}
	for _, cluster := range []string{"", "a/b ü%&x"} {
		report, err := c.Examine(ctx, cluster)
		wantAnswer(t, n.report, report, err)
		wantAsked(t, n, "examine", cluster)
	}
	repair := filled[api.FixRequest]()
	repaired, err := api.ApplyFix.Send(ctx, c, repair)
	wantAnswer(t, n.repaired, repaired, err)
	repair.By = signed
	wantAsked(t, n, "", repair)
	transfer := filled[api.LeaderRequest]()
	handed, err := api.TransferLeadership.Send(ctx, c, transfer)
	wantAnswer(t, n.transferred, handed, err)
	transfer.By = signed
	wantAsked(t, n, "", transfer)
	wantAnswer(t, nil, error(nil), api.RemoveNode.Send(ctx, c, api.RemoveRequest{}, "n/3"))
	wantAsked(t, n, "n/3", api.RemoveRequest{By: "api.token"})
	wantAnswer(t, nil, error(nil), api.ConfirmFenced.Send(ctx, c, "n/3"))
	wantAsked(t, n, "n/3", none{})
	for _, instance := range []topology.Addr{"db1:3306", "[2001:db8::1]:3306"} {
		wantAnswer(t, nil, error(nil), api.ForgetServer.Send(ctx, c, "a/b ü%", string(instance)))
		wantAsked(t, n, "a/b ü%", instance)
	}
}

func TestTheClientReturnsTheErrorOfTheNode(t *testing.T) {
	refused := &api.RefusedError{Message: "main: refused: db2 lags", Refusals: filled[[]model.Refusal](),
		Checks: filled[[]model.Check]()}
	n := leading()
	follower := &fakeNode{name: "n2", leader: serve(t, n, "").URL}
	c := client(t, serve(t, follower, ""), "")
	for _, tc := range []struct {
		err    error
		status int
		kind   error // nil: none
	}{
		{fmt.Errorf("cluster x: %w", api.ErrNotFound), 404, api.ErrNotFound},
		{fmt.Errorf("%w: no id", api.ErrBadInput), 400, api.ErrBadInput},
		{fmt.Errorf("%w is known", api.ErrNoLeader), 503, api.ErrNoLeader},
		{fmt.Errorf("cluster main: %w", api.ErrNotLeader), 503, api.ErrNoLeader},
		{fmt.Errorf("main: %w", refused), 409, nil},
		{errors.New("the disk is full"), 500, nil},
	} {
		n.err = tc.err
		_, err := c.Recover(t.Context(), "main",
			api.RecoveryRequest{Request: model.Request{Kind: model.KindSwitchover}})
		var answer *api.Error
		if !errors.As(err, &answer) || answer.Status != tc.status || !strings.HasSuffix(err.Error(), ": "+tc.err.Error()) {
			t.Errorf("%v came back as %v", tc.err, err)
			continue
		}
		for _, kind := range []error{api.ErrNotFound, api.ErrBadInput, api.ErrNoLeader, api.ErrUnauthorized} {
			if errors.Is(err, kind) != errors.Is(tc.kind, kind) {
				t.Errorf("%v came back and is %q: %v", tc.err, kind, errors.Is(err, kind))
			}
		}
		catalogue.CompleteRefusals("main", refused.Refusals)
		var back *api.RefusedError
		if errors.As(err, &back) != (tc.status == 409) {
			t.Errorf("%v came back as a refusal, or not as one: %v", tc.err, err)
		} else if back != nil && !cmp.Equal(api.RefusedError{Message: tc.err.Error(), Refusals: refused.Refusals,
			Checks: refused.Checks}, *back) {
			t.Errorf("the refusal came back as %+v", back)
		}
	}
}

func TestRequestsNeedTheToken(t *testing.T) {
	n := leading()
	s := serve(t, n, "hunter2")
	for _, header := range []string{"", "hunter2", "Bearer", "Bearer ", "Bearer hunter", "Bearer hunter22",
		"Bearer Hunter2", "Basic hunter2", "Bearer  hunter2"} {
		for _, path := range []string{"/v1/status", "/peer/v1/report", "/v1/nothing", "/v1/health/",
			"/v1/health/../status", "/"} {
			res := ask(t, s.URL, http.MethodGet, path, "", map[string]string{"Authorization": header})
			if res.status != http.StatusUnauthorized || res.header.Get("WWW-Authenticate") != "Bearer" ||
				!strings.Contains(res.sentence, "missing, invalid or expired") {
				t.Errorf("%s with %q: %d %s", path, header, res.status, res.sentence)
			}
			if strings.Contains(strings.ToLower(res.body), "hunter") {
				t.Errorf("the answer shows a token: %s", res.body)
			}
		}
	}
	wantAsked(t, n)
	if res := ask(t, s.URL, http.MethodGet, "/v1/status", "",
		map[string]string{"Authorization": "Bearer hunter2"}); res.status != http.StatusOK {
		t.Errorf("with the token: %d %s", res.status, res.body)
	}
	_, err := api.GetStatus.Send(t.Context(), client(t, s, "letmein"))
	if !errors.Is(err, api.ErrUnauthorized) || strings.Contains(err.Error(), "letmein") {
		t.Errorf("a client with a wrong token: %v", err)
	}
}

func TestHealthNeedsNoToken(t *testing.T) {
	for _, tc := range []struct {
		node *fakeNode
		want string
	}{
		{leading(), `{"has_leader":true,"leader":true,"node":"n1"}`},
		{&fakeNode{name: "n2", leader: "http://n1"}, `{"has_leader":true,"leader":false,"node":"n2"}`},
		{&fakeNode{name: "n3"}, `{"has_leader":false,"leader":false,"node":"n3"}`},
	} {
		res := ask(t, serve(t, tc.node, "secret").URL, http.MethodGet, "/v1/health", "", nil)
		if res.status != http.StatusOK || strings.TrimSpace(res.body) != tc.want {
			t.Errorf("%d %s, want %s", res.status, res.body, tc.want)
		}
	}
}

func TestTheAnswerToABadRequestContainsTheReason(t *testing.T) {
	n := leading()
	s := serve(t, n, "")
	const switchover = "/v1/clusters/main/switchover"
	notJSON := "bad request: invalid JSON body for POST " + switchover + ": "
	for name, tc := range map[string]struct {
		method, path, body string
		status             int
		want               string
	}{
		"no body": {"POST", switchover, "", 400, notJSON + "it is empty"},
		"bad JSON": {"POST", switchover, "{to: db1}", 400, notJSON +
			"invalid character 't' looking for beginning of object key string"},
		"incomplete JSON": {"POST", switchover, `{"to": "db1`, 400, notJSON + "unexpected EOF"},
		"unknown field":   {"POST", switchover, `{"dryrun": true}`, 400, notJSON + `json: unknown field "dryrun"`},
		"wrong type": {"POST", switchover, `{"dry_run": "yes"}`, 400, notJSON +
			"json: cannot unmarshal string into Go struct field RecoveryRequest.dry_run of type bool"},
		"bad duration": {"POST", switchover, `{"timeout": "soon"}`, 400, notJSON +
			`"soon" is not a duration such as 250ms, 10s or 5m`},
		"bad address": {"POST", switchover, `{"to": "db1:x"}`, 400, notJSON +
			`address "db1:x": port "x" is not a number from 1 to 65535`},
		"two values": {"POST", switchover, `{"id": "a"} {"id": "b"}`, 400, notJSON + "something follows it"},
		"too long": {"POST", switchover, `{"reason": "` + strings.Repeat("x", maxBody) + `"}`, 413,
			"bad request: the body is longer than 1024 KiB"},
		"too long for a login": {"POST", "/v1/session", `{"token": "` + strings.Repeat("x", maxLogin) + `"}`, 413,
			"bad request: the body is longer than 4 KiB"},
		"too long after the value": {"POST", switchover, `{}` + strings.Repeat(" ", maxBody), 413,
			"bad request: the body is longer than 1024 KiB"},
		"a long reason": {"POST", "/v1/pause", `{"reason": "` + strings.Repeat("x", 1001) + `"}`, 400,
			"bad request: reason is too long: the limit is 1000 bytes"},
		"a long id": {"POST", switchover, `{"id": "` + strings.Repeat("x", 1001) + `"}`, 400,
			"bad request: id is too long: the limit is 1000 bytes"},
		"forget a bad address": {"DELETE", "/v1/clusters/main/servers/db1:x",
			"", 400, `bad request: address "db1:x": port "x" is not a number from 1 to 65535`},
		"unknown cluster": {"GET", "/v1/clusters/none/topology", "", 404, `cluster "none": not found; configured are main`},
		"unknown recovery": {"GET", "/v1/recoveries/none", "", 404,
			"recovery \"none\": not found; run `remora recovery list` for a list"},
		"unknown route": {"GET", "/v2/status", "", 404,
			"GET /v2/status: not found; docs/reference/api.md lists the routes"},
		"method not allowed":   {"POST", "/v1/status", "", 405, "POST /v1/status: method not allowed; use GET"},
		"another wrong method": {"GET", switchover, "", 405, "GET " + switchover + ": method not allowed; use POST"},
		"put for delete": {"PUT", "/v1/clusters/main/servers/db1:3306", "", 405,
			"PUT /v1/clusters/main/servers/db1:3306: method not allowed; use DELETE"},
	} {
		t.Run(name, func(t *testing.T) {
			res := ask(t, s.URL, tc.method, tc.path, tc.body, nil)
			if res.status != tc.status || res.sentence != tc.want || res.header.Get("Content-Type") != "application/json" {
				t.Errorf("%d %.300s\nwant %d %s", res.status, res.body, tc.status, tc.want)
			}
			allow := res.header.Get("Allow")
			if (allow != "") != (tc.status == http.StatusMethodNotAllowed) || !strings.HasSuffix(tc.want, allow) {
				t.Errorf("Allow: %q", allow)
			}
			for _, asked := range n.requests() {
				if asked != "recoveries" {
					t.Errorf("the node was asked: %v", asked)
				}
			}
		})
	}
}

// During an upgrade, sidecars of two versions communicate with each other.
func TestUnknownFieldsOfNewerSidecarsAreIgnored(t *testing.T) {
	n := leading()
	s := serve(t, n, "")
	for path, body := range map[string]string{"/peer/v1/report": `{"node": "n2", "mood": "good"}`,
		"/peer/v1/probe": `{"cluster": "main", "mood": "good"}`} {
		if res := ask(t, s.URL, http.MethodPost, path, body, nil); res.status != http.StatusOK {
			t.Errorf("%s: %d %s", path, res.status, res.body)
		}
		n.requests()
	}
}

func TestAnAnswerThatCannotBeEncodedIsAnError(t *testing.T) {
	n := leading()
	n.snapshot.Policy.Detection.MissedHeartbeats = math.NaN()
	res := ask(t, serve(t, n, "").URL, http.MethodGet, "/v1/clusters/main/snapshot", "", nil)
	if res.status != http.StatusInternalServerError || !strings.Contains(res.sentence, "could not be encoded") {
		t.Errorf("%d %s", res.status, res.body)
	}
}

// answer is the answer that ask returns.
type answer struct {
	status         int
	header         http.Header
	body, sentence string
}

func ask(t *testing.T, base, method, path, body string, headers map[string]string) answer {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for k, v := range headers {
		req.Header.Set(k, v)
	}
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	raw, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	var reply api.ErrorReply
	_ = json.Unmarshal(raw, &reply)
	return answer{res.StatusCode, res.Header, string(raw), reply.Error}
}

// A status that is encoded cluster by cluster must give the same JSON as one that is encoded at
// once.
func TestAStatusIsStreamed(t *testing.T) {
	for n := range 4 {
		want := api.Status{Node: "n1", Leader: "n1", Term: 3, TakenAt: time.Unix(1, 0).UTC(),
			Nodes:    []api.NodeStatus{{Name: "n1"}},
			Clusters: []api.ClusterStatus{}}
		for i := range n {
			want.Clusters = append(want.Clusters, api.ClusterStatus{Name: fmt.Sprintf("c%d", i), Message: "all is <well>",
				Servers: []api.ServerStatus{}, Findings: []model.Finding{}})
		}
		rec := httptest.NewRecorder()
		(&server{log: slog.New(slog.DiscardHandler)}).stream(rec, want)
		var got api.Status
		if err := json.Unmarshal(rec.Body.Bytes(), &got); err != nil || cmp.Diff(got, want) != "" {
			t.Errorf("%d clusters arrive as %s: %v", n, rec.Body, err)
		}
		if kind := rec.Header().Get("Content-Type"); kind != "application/json" {
			t.Errorf("the status is said to be %q", kind)
		}
	}
}

// limitedWriter simulates a client that disconnects after a number of bytes.
type limitedWriter struct {
	http.ResponseWriter
	room int
}

func (n *limitedWriter) Write(b []byte) (int, error) {
	n.room -= len(b)
	if n.room < 0 {
		return 0, io.ErrClosedPipe
	}
	return n.ResponseWriter.Write(b)
}

// If sending a status fails, the server must close the connection, so that the client notices the
// incomplete answer.
func TestAnIncompleteStatusClosesTheConnection(t *testing.T) {
	st := api.Status{Node: "n1", Clusters: []api.ClusterStatus{{Name: "a"}, {Name: "b"}}}
	whole := httptest.NewRecorder()
	s := &server{log: slog.New(slog.DiscardHandler)}
	s.stream(whole, st)
	for room := range whole.Body.Len() {
		func() {
			defer func() {
				if err, _ := recover().(error); !errors.Is(err, http.ErrAbortHandler) {
					t.Errorf("after %d bytes: %v", room, err)
				}
			}()
			s.stream(&limitedWriter{httptest.NewRecorder(), room}, st)
		}()
	}
}
