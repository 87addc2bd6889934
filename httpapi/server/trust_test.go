package server

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
)

func (*fakeNode) ProxySetup(context.Context, peer.SetupRequest) (*doctor.Setup, error) {
	return &doctor.Setup{}, nil
}

func (*fakeNode) SubmitSetup(context.Context, peer.SetupReport) (peer.SetupReply, error) {
	return peer.SetupReply{}, nil
}

func (*fakeNode) CheckServers(context.Context, api.CheckRequest, bool) (api.CheckReply, error) {
	return api.CheckReply{}, nil
}

func (*fakeNode) Trusted() []policy.TrustedServer { return nil }

func (n *fakeNode) Trust(context.Context, api.TrustRequest) error { return n.note("trusted") }

func (n *fakeNode) AssumeTrust([]policy.TrustedServer, string) (func(), error) {
	return func() { _ = n.note("ended") }, n.note("trusted")
}

func TestOnlyTheCertificateOfANodeTrustsAServer(t *testing.T) {
	n := leading()
	admin := withToken(n, "boss", access.Admin)
	follower := &fakeNode{name: "n2", leader: certified(t, "n2", n, Options{}), tokens: n.tokens}
	open := &fakeNode{name: "n2", leader: follower.leader} // it accepts connections without a certificate
	users := func(n *fakeNode, o Options) string { return serveWith(t, n, o, slog.DiscardHandler).URL }
	claiming := bearer(admin)
	claiming[onBehalfHeader] = "n1"
	callers := map[string]struct {
		url       string
		headers   map[string]string
		isAllowed bool
	}{
		"a node":                        {certified(t, "n1", n, Options{}), nil, true},
		"a node through a follower":     {certified(t, "n3", follower, Options{}), nil, true},
		"a node that sends a token":     {certified(t, "n1", n, Options{}), bearer(admin), false},
		"an old secret may be its own":  {certified(t, "n1", n, Options{AcceptsOld: yes}), nil, false},
		"a token":                       {users(n, Options{Certificates: yes}), claiming, false},
		"a token through a follower":    {users(follower, Options{Certificates: yes}), claiming, false},
		"api.token":                     {users(n, Options{Certificates: yes, Token: "t"}), bearer("t"), false},
		"api.token without a secret":    {users(n, Options{Token: "t"}), bearer("t"), false},
		"anybody through an open voter": {users(open, Options{}), nil, false},
	}
	const servers = `[{"server": "db4:3306"}]`
	for path, body := range map[string]string{
		"/v1/trusted":                      `{"servers": ` + servers + `}`,
		"/v1/servers/check":                `{"log_in": true, "trust": ` + servers + `}`,
		"/v1/config":                       `{"dry_run": true, "trust": ` + servers + `}`,
		"/v1/clusters/main/operations/add": `{"dry_run": true, "trust": ` + servers + `}`,
	} {
		for name, c := range callers {
			got, asked := ask(t, c.url, "POST", path, body, c.headers), n.requests()
			switch {
			case !c.isAllowed && (got.status != http.StatusForbidden || len(asked) > 0):
				t.Errorf("%s, %s: %d %s; the node got %v", path, name, got.status, got.sentence, asked)
			case c.isAllowed && (got.status >= 300 || asked[0] != "trusted"):
				t.Errorf("%s, %s: %d %s; the node got %v", path, name, got.status, got.sentence, asked)
			case c.isAllowed && strings.Contains(body, `"trust"`) && asked[len(asked)-1] != "ended":
				t.Errorf("%s, %s: the trust has outlasted the request", path, name)
			}
		}
	}
	got := ask(t, callers["a node"].url, "POST", "/v1/config", `{"trust": `+servers+`}`, nil)
	if got.status != http.StatusBadRequest {
		t.Errorf("a change with trust that is not stored: %d", got.status)
	}
}
