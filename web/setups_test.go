package web_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/test/endpoints"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/scale"
	"github.com/remora-ha/remora/test/suite"
)

func TestAgentsBehindAReverseProxy(t *testing.T) {
	suite.Long(t, "it starts a fleet of its own")
	s := startSite(t, fleet.Options{
		Config: "api: {proxy_login: {header: X-Forwarded-User, from: [127.0.0.1], operate: [ana], read: [\"*\"]}}\n"})
	agent, err := s.AddAgent(t.Context(), "app1")
	lab.Must(t, err)
	node := s.follower(t)
	p := visit(t, s.reverseProxy(t, node, "ana")+"/ui/", laptop)
	p.sees("Agents: 1 of 1 up to date", "ana")
	p.click("main")
	p.within(".proxies", "app1")
	_, replica, _ := s.servers(t)
	p.onServer(replica.Addr, "Promote")
	p.promote()
	p.sees(replica.Addr+" became the primary", "web UI (user ana)")

	p = visit(t, s.reverseProxy(t, node, "ben")+clusterPage, laptop)
	p.sees("Where writes go", "ben")
	if list := p.actions(); len(list) > 0 {
		t.Errorf("a user with the role read gets %q", list)
	}
	lab.Must(t, agent.Kill())
	p.until("document.querySelector('.proxies li:not(.tone-ok)')?.innerText.includes('app1')")
	lab.Must(t, s.Sidecars[node].Kill()) // the reverse proxy still answers
	p.sees("Not live", "Open node")
	if text := p.text(); strings.Contains(text, "Open app1") {
		t.Errorf("an agent has no pages:\n%s", text)
	}
	lab.Must(t, s.Sidecars[node].Start(t.Context()))
	p.sees("Clients of main can write")
}

// reverseProxy returns the URL of a proxy that has authenticated a user.
func (s *site) reverseProxy(t *testing.T, node int, user string) string {
	t.Helper()
	secret, err := os.ReadFile(s.SecretFile)
	lab.Must(t, err)
	authority, err := access.AuthorityPEM(strings.TrimSpace(string(secret)))
	lab.Must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	target, err := url.Parse(s.url(node))
	lab.Must(t, err)
	server := httptest.NewTLSServer(&httputil.ReverseProxy{
		Transport:    &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host
			r.Out.Header.Set("X-Forwarded-User", user)
		}})
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

func TestAStandbyInTheBrowser(t *testing.T) {
	suite.Long(t, "it starts a fleet of its own")
	upstream, err := lab.ForTest(t, lab.Options{}).Topology(t.Context(), lab.Spec{Name: "east", Servers: 1})
	lab.Must(t, err)
	s := startSite(t, fleet.Options{Policy: "anti_flap: 0s",
		Topology: lab.Spec{Name: "west", IsEmpty: true, Adjust: func(i int, o *lab.ServerOptions) { o.ServerID = 101 + i }},
		Upstream: fmt.Sprintf("{role: standby, account: upstream, addresses: [%q], forward_to: [%[1]q]}", upstream.Primary().Addr)})
	p := s.logIn(t, 0, "operate", "/ui/", laptop)
	p.sees("Cluster main is a standby", "Standby")
	p.click("main")
	p.sees("Replication at this site", "Top server", "This site:")
	p.within(".proxies", "sends no writes to this site")
	p.shoot("standby")
	p.click("Pause failover")
	p.confirm("Paused main")
	p.within(".answer", "is a standby", "Paused by")
	p.click("Resume failover")
	p.confirm("Ended the pause")
	if lab.DefaultFlavor() == lab.MariaDB { // there, a write at the standby stops its replication
		lab.Must(t, s.DB.Servers[0].Exec(t.Context(), "INSERT INTO lab.writes VALUES (900, 1)"))
		lab.Must(t, upstream.Primary().Exec(t.Context(), "INSERT INTO lab.writes VALUES (901, 1)"))
		p.click("Revert the transactions of this site")
		p.confirm("Reverted the transactions")
		p.within(".findings", "None.")
	}
	lab.Must(t, upstream.Primary().Kill())
	p.click("Make this site active")
	p.within("dialog", "remora site takeover main", "Warning")
	p.shoot("standby-takeover")
	p.confirm("This site is active")
	p.sees("Clients of main can write")
}

func TestAHundredClustersInTheBrowser(t *testing.T) {
	suite.Long(t, "it starts a large fleet")
	needs(t, "chromium", "chromium")
	t.Setenv("REMORA_LAB_PLAIN", "1")
	opts := scale.Options{Clusters: 100, Sidecars: 3, StandIn: true, Idle: true}
	lab.Must(t, scale.Use(t.Context(), lab.ForTest(t, lab.Options{}), opts, func(urls []string, db *endpoints.Fleet) {
		last := db.Clusters()[99]
		p := visit(t, urls[1]+"/ui/", laptop)
		p.sees("Clients can write in all 100 clusters")
		p.shoot("hundred-clusters")
		p.until("scrollTo(0, 3300), scrollY === 3300 && document.querySelector('tr[aria-rowindex=\"95\"]')")
		eval[bool](p, "document.querySelector('tr[aria-rowindex=\"95\"] a').click() ?? true")
		p.sees("Where writes go")
		eval[bool](p, "history.back() ?? true")
		p.until("scrollY === 3300 && document.querySelector('tr[aria-rowindex=\"95\"]')")

		p.click("Pause all")
		p.confirm("Paused all clusters")
		last.Instances[0].Kill()
		p.click("History")
		p.within(".answer", "All clusters are paused", "Clients of "+last.Name+" cannot write")
		p.click("Resume failover")
		p.within("dialog", "The primary of "+last.Name+" has failed")
		p.confirm("Ended the pause of all clusters")
		p.within(".history", "Failover to ", last.Name)
	}))
}
