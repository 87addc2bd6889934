package web_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

const clusterPage = "/ui/clusters/" + fleet.Cluster

// site is a real fleet with TLS, as the tutorial sets it up.
type site struct {
	*fleet.Fleet
	tokens map[string]string // by role
}

func startSite(t *testing.T, opts fleet.Options) *site {
	t.Helper()
	needs(t, "chromium", "chromium")
	f, err := fleet.Start(t.Context(), lab.ForTest(t, lab.Options{Logf: t.Logf}), opts)
	lab.Must(t, err)
	s := &site{f, map[string]string{}}
	for _, role := range []string{"admin", "operate", "read"} {
		token, err := api.CreateToken.Send(t.Context(), f.Client(0), api.TokenRequest{Name: role + "-token", Role: role})
		lab.Must(t, err)
		s.tokens[role] = token.Token
	}
	return s
}

func (s *site) url(node int) string {
	if s.SecretFile == "" {
		return "http://" + s.APIs[node]
	}
	return "https://" + s.APIs[node]
}

// logIn shows a page of a node to a user with a role.
func (s *site) logIn(t *testing.T, node int, role, path string, l look) *tab {
	t.Helper()
	p := visit(t, s.url(node)+"/ui/login?to="+path, l)
	p.sees("Log in to")
	p.fill("#token", s.tokens[role])
	p.do(chromedp.KeyEvent(kb.Enter))
	p.sees("Log out " + role + "-token")
	return p
}

// servers returns the primary and the two replicas.
func (s *site) servers(t *testing.T) (primary, first, second *lab.Server) {
	t.Helper()
	lab.Must(t, s.Converged(t.Context()))
	primary, err := s.Primary(t.Context())
	lab.Must(t, err)
	others := slices.DeleteFunc(slices.Clone(s.DB.Servers), func(x *lab.Server) bool { return x == primary })
	return primary, others[0], others[1]
}

// follower returns the number of a node that is not the leader.
func (s *site) follower(t *testing.T) int {
	t.Helper()
	leader, err := s.Leader(t.Context())
	lab.Must(t, err)
	return (slices.Index(s.Sidecars, leader) + 1) % len(s.Sidecars)
}

// switchOver is another person's switchover.
func (s *site) switchOver(t *testing.T, to *lab.Server) {
	t.Helper()
	lab.Must(t, lab.Eventually(t.Context(), "a switchover to "+to.Name, 200*time.Millisecond, func() (bool, string) {
		if primary, err := s.Primary(t.Context()); err == nil && primary == to {
			return true, ""
		}
		_, err := s.AskSwitchover(t.Context(), 0, to.Addr, 0)
		return false, fmt.Sprint(err)
	}))
	lab.Must(t, s.Converged(t.Context()))
}

// fill types a text into a field.
func (p *tab) fill(field, text string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`(e => e && (e.focus(), e.value = %q, e.dispatchEvent(new Event('input', {bubbles: true}))))(
		document.querySelector(%q))`, text, field))
}

// within waits until an element shows all texts.
func (p *tab) within(element string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.until(fmt.Sprintf("document.querySelector(%q)?.innerText.replaceAll('\\u00a0', ' ').includes(%q)", element, text))
	}
}

// confirm clicks the main button of the dialog, waits for the result, and closes the dialog. Like a
// person, it clicks again after a refusal, which has changed nothing.
func (p *tab) confirm(result string) {
	p.t.Helper()
	const outcome = "document.querySelector('dialog .outcome')?.innerText"
	p.until(fmt.Sprintf(`%[1]s.includes(%[2]q) ||
		!%[1]s.includes('Failed.') && document.querySelector('dialog .main')?.click()`, outcome, result))
	p.click("Close")
	p.until("!document.querySelector('dialog')")
}

// promote clicks the main button of the dialog until the page of the recovery opens.
func (p *tab) promote() {
	p.t.Helper()
	p.until("document.querySelector('dialog .main')?.click(), location.pathname.includes('recoveries')")
}

// onServer opens a dialog from the details of a server.
func (p *tab) onServer(addr, button string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`document.querySelector('[data-server=%q] .server')?.click() === undefined &&
		document.querySelector('.card:popover-open')`, addr))
	p.until(fmt.Sprintf(`[...document.querySelectorAll('.card:popover-open button')].find(b => b.innerText === %q)?.click(),
		document.querySelector('dialog[open]')`, button+"…"))
}

// holdRequests keeps each request that changes something in the browser, until release is called.
func (p *tab) holdRequests() (release func()) {
	p.t.Helper()
	eval[bool](p, `(() => {
		const send = window.fetch, gate = new Promise(open => window.release = () => (window.fetch = send, open(), true));
		window.held = 0;
		window.fetch = async (url, init) => {
			if (init?.method === 'POST' && !init.body.includes('dry_run')) { held++; await gate; }
			return send(url, init);
		};
		return true;
	})()`)
	return func() { eval[bool](p, "release()") }
}

// actions returns the labels of the buttons that open a dialog.
func (p *tab) actions() []string {
	p.t.Helper()
	return eval[[]string](p, `[...document.querySelectorAll('main button')].map(b => b.innerText).filter(x => x.endsWith('…'))`)
}
