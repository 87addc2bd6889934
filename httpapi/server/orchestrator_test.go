package server

import (
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/xslices"
)

// withCluster returns a leader whose cluster has the primary a:3306 and the replica b:3306.
func withCluster() *fakeNode {
	n := leading()
	instance := func(a topology.Addr, sources ...topology.Source) topology.Server {
		return topology.Server{Addr: a, Reach: topology.Up,
			State: &topology.State{ReadOnly: sources != nil, Sources: sources}}
	}
	n.snapshot = model.Input{Policy: policy.Default(), Snapshot: topology.Snapshot{Cluster: "main",
		Route: topology.Route{Cluster: "main", Epoch: 3, Writer: "a:3306", Mode: topology.Open,
			Readers: []topology.Reader{{Addr: "b:3306"}}},
		Servers: []topology.Server{instance("a:3306"), instance("b:3306", topology.Source{Addr: "a:3306"})}}}
	return n
}

func TestOrchestratorsAPIHasTheRolesOfTheAPI(t *testing.T) {
	n := withCluster()
	as := func(role access.Role, more ...string) map[string]string {
		headers := map[string]string{"Authorization": "Basic " +
			base64.StdEncoding.EncodeToString([]byte("ann:"+withToken(n, fmt.Sprint("t", len(n.tokens)), role)))}
		if len(more) > 0 {
			headers[more[0]] = more[1]
		}
		return headers
	}
	on, readOnly := Options{Certificates: yes, Orchestrator: true}, Options{Orchestrator: true, OrchestratorReadOnly: true}
	const stop = "/api/stop-slave/b/3306"
	for name, c := range map[string]struct {
		options Options
		path    string
		headers map[string]string
		want    string
	}{
		"off by default":      {Options{}, "/api/instance/b/3306", as(access.Admin), "missing, invalid or expired"},
		"read":                {on, "/api/instance/b/3306", as(access.Read), `"MasterKey":{"Hostname":"a","Port":3306}`},
		"no login":            {on, "/api/instance/b/3306", nil, "Unauthorized"},
		"check without login": {on, "/api/leader-check", nil, `"OK"`},
		"change":              {on, stop, as(access.Operate), `"Code":"OK"`},
		"change as a reader":  {on, stop, as(access.Read), "Unauthorized"},
		"read-only":           {readOnly, stop, as(access.Admin), "read-only"},
		"image of a web page": {on, stop, as(access.Admin, "Sec-Fetch-Site", "cross-site"), "browsers cannot"},
		"old browser":         {on, stop, as(access.Admin, "User-Agent", "Mozilla/5.0"), "browsers cannot"},
		"refused on purpose":  {on, "/api/skip-query/b/3306", as(access.Admin), "remora server rejoin"},
		"already writable":    {on, "/api/set-writeable/a/3306", as(access.Operate), "Nothing to change"},
		"second writer":       {on, "/api/set-writeable/b/3306", as(access.Admin), "only the primary"},
	} {
		n.asked = nil
		got := ask(t, serveWith(t, n, c.options, slog.DiscardHandler).URL, http.MethodGet, c.path, "", c.headers)
		hasMoved := slices.ContainsFunc(n.asked, func(x any) bool { _, ok := x.(api.OperationRequest); return ok })
		if !strings.Contains(got.body, c.want) || hasMoved != (name == "change") {
			t.Errorf("%s: moved %t, %d %s", name, hasMoved, got.status, got.body)
		}
	}
}

func TestOnlyATrustedProxyNamesUsers(t *testing.T) {
	for name, c := range map[string]struct {
		from    string
		headers map[string]string
		want    int
	}{
		"operator":         {"127.0.0.0/8", map[string]string{"X-User": "ann"}, http.StatusNoContent},
		"reader":           {"127.0.0.0/8", map[string]string{"X-User": "bob"}, http.StatusForbidden},
		"unknown user":     {"127.0.0.0/8", map[string]string{"X-User": "eve"}, http.StatusUnauthorized},
		"another host":     {"10.0.0.0/8", map[string]string{"X-User": "ann"}, http.StatusUnauthorized},
		"header of a node": {"127.0.0.0/8", map[string]string{userHeader: "admin ann"}, http.StatusUnauthorized},
		"another web site": {"127.0.0.0/8", map[string]string{"X-User": "ann", "Sec-Fetch-Site": "cross-site"}, http.StatusForbidden},
	} {
		login := &ProxyLogin{Header: "X-User", From: []netip.Prefix{netip.MustParsePrefix(c.from)},
			RoleOf: func(user string) access.Role {
				return map[string]access.Role{"ann": access.Operate, "bob": access.Read}[user]
			}}
		url := serveWith(t, leading(), Options{Certificates: yes, ProxyLogin: login}, slog.DiscardHandler).URL
		c.headers["Content-Type"] = "application/json"
		if got := ask(t, url, http.MethodPost, "/v1/resume", "{}", c.headers); got.status != c.want {
			t.Errorf("%s: %d %s", name, got.status, got.body)
		}
	}
}

func TestHealthURLsFollowTheRoute(t *testing.T) {
	n := withCluster()
	url := serve(t, n, "token").URL
	healthy := func(want ...string) {
		t.Helper()
		got := xslices.Filter([]string{"primary/a:3306", "primary/b:3306", "reader/a:3306", "reader/b:3306"},
			func(path string) bool {
				return ask(t, url, http.MethodGet, "/health/"+path, "", nil).status == http.StatusOK
			})
		if !slices.Equal(got, want) {
			t.Errorf("healthy are %v, want %v", got, want)
		}
	}
	healthy("primary/a:3306", "reader/b:3306")
	n.snapshot.Snapshot.Route.Mode = topology.Paused
	healthy("reader/b:3306")
	n.err = errors.New("no leader")
	healthy()
}
