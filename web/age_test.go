package web_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/remora-ha/remora/test/lab"
)

// serveUntilFault serves healthy clusters. After strike, fault handles the rest of each open
// stream, and each new one.
func serveUntilFault(t *testing.T, fault func(w http.ResponseWriter, r *http.Request, isOpen bool)) (m *mock, strike func()) {
	t.Helper()
	m = &mock{state: allHealthy(), changed: make(chan struct{})}
	healthy, strike := context.WithCancel(context.Background())
	routes := m.routes()
	m.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isStream, isHealthy := r.Header.Get("Accept") == "text/event-stream", healthy.Err() == nil
		if isHealthy || !isStream {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			defer context.AfterFunc(healthy, cancel)()
			routes.ServeHTTP(w, r.WithContext(ctx))
		}
		if isStream && healthy.Err() != nil {
			fault(w, r, isHealthy)
		}
	}))
	t.Cleanup(func() {
		m.CloseClientConnections()
		m.Close()
	})
	return m, strike
}

// recordBanners returns a function that lists each state that the banner has had since this call.
func (p *tab) recordBanners() func() []string {
	p.t.Helper()
	eval[bool](p, `(() => {
		const list = window.banners = [];
		const note = () => {
			const cause = [...document.querySelectorAll('.answer dt')].find(e => e.innerText === 'Cause')?.nextSibling;
			const text = [document.querySelector('.live'), document.querySelector('h1'), cause].map(e => e?.innerText).join(' | ');
			if (list.at(-1) !== text) list.push(text);
		};
		new MutationObserver(note).observe(document.body, {subtree: true, childList: true, characterData: true});
		return note() ?? true;
	})()`)
	return func() []string { return eval[[]string](p, "banners") }
}

// wantNoBlame fails if a page has blamed its node, which has answered all the time.
func wantNoBlame(t *testing.T, banners []string) {
	t.Helper()
	for _, text := range banners {
		if strings.HasPrefix(text, "Not live") && !strings.Contains(text, "That node, the leader or the network") {
			t.Errorf("the page names a cause that it cannot know: %s", text)
		}
	}
}

// The page runs on virtual time here, so the load of the machine does not matter.
func TestThePageKnowsTheAgeOfItsData(t *testing.T) {
	m, freeze := serveUntilFault(t, func(_ http.ResponseWriter, r *http.Request, _ bool) { <-r.Context().Done() })
	p := open(t, m, "/ui/clusters/catalog", desktop)
	eval[bool](p, `(() => {
		const reader = ReadableStreamDefaultReader.prototype, read = reader.read;
		reader.read = function () { return read.call(this).then(chunk => (window.heard = Date.now(), chunk)); };
		return true;
	})()`)
	p.until("window.heard && document.querySelector('.answer .ok')")
	policy := emulation.SetVirtualTimePolicyParams{Policy: emulation.VirtualTimePolicyPause}
	_, err := chromedp.Call(p.Context, emulation.SetVirtualTimePolicy, policy)
	lab.Must(t, err)
	freeze()
	eval[bool](p, `window.samples = [], !!setInterval(() => samples.push({
		Silence: (Date.now() - heard) / 1000,
		Shown: Number(/Last answer.*?\(([\d.]+)\ss\)/s.exec(document.querySelector('.answer').innerText)?.[1] ?? 0),
		IsHealthy: !!document.querySelector('.answer .ok, main > .page:not(.is-old)'),
	}), 250)`)
	policy = emulation.SetVirtualTimePolicyParams{Policy: emulation.VirtualTimePolicyAdvance, Budget: new(30_000.0)}
	_, err = chromedp.Call(p.Context, emulation.SetVirtualTimePolicy, policy)
	lab.Must(t, err)
	p.until("samples.at(-1)?.Silence > 15")
	for _, x := range eval[[]struct {
		Silence, Shown float64
		IsHealthy      bool
	}](p, "samples.filter(x => x.Silence >= 3)") {
		if lag := x.Silence - x.Shown; x.IsHealthy || lag < -0.25 || lag > 1.25 { // it shows whole seconds
			t.Fatalf("the page is wrong about its data: %+v", x)
		}
	}
}

// A follower breaks its streams when it loses the leader. While it waits for a leader that is
// frozen, it answers each new request late, and with one event.
func TestLateAnswersDoNotMakeThePageAlternate(t *testing.T) {
	own, err := json.Marshal(allHealthy().clusters["catalog"])
	lab.Must(t, err)
	var answers atomic.Int32
	m, freezeLeader := serveUntilFault(t, func(w http.ResponseWriter, _ *http.Request, isOpen bool) {
		if isOpen {
			panic(http.ErrAbortHandler)
		}
		<-time.After(1500 * time.Millisecond)
		fmt.Fprintf(w, "event: cluster\ndata: %s\n\n", own)
		answers.Add(1)
	})
	p := open(t, m, "/ui/clusters/catalog", desktop)
	await := func(n int32) {
		lab.Must(t, lab.Eventually(t.Context(), "late answers", 25*time.Millisecond, func() (bool, string) {
			return answers.Load() >= n, fmt.Sprint(answers.Load())
		}))
	}
	p.sees("Clients of catalog can write")
	banners := p.recordBanners()
	freezeLeader()
	await(1)
	p.until("banners.at(-1).startsWith('Not live')")
	before := len(banners())
	await(answers.Load() + 2)
	if list := banners(); len(list) > before {
		t.Errorf("the page has alternated:\n%s", strings.Join(list, "\n"))
	}
	wantNoBlame(t, banners())
}

func TestASlowAnswerDoesNotSetTheClockBack(t *testing.T) {
	routes := (&mock{state: allHealthy()}).routes()
	var sent atomic.Int64
	m := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/doctor" {
			w.Header().Set("Date", time.Now().UTC().Format(http.TimeFormat))
			<-time.After(2 * time.Second)
			sent.CompareAndSwap(0, time.Now().Unix())
		}
		routes.ServeHTTP(w, r)
	}))
	t.Cleanup(m.Close)
	p := visit(t, m.URL+"/ui/doctor", desktop)
	p.sees("different checks")
	shown := eval[string](p, `/ at ([\d:]+)\sUTC\. The same/.exec(document.body.innerText)?.[1] ?? ''`)
	earliest := time.Unix(sent.Load(), 0).UTC()
	if isSameDay := earliest.Day() == time.Now().UTC().Day(); isSameDay && shown < earliest.Format(time.TimeOnly) {
		t.Errorf("the report was sent at %s, but the page has received it at %q", earliest, shown)
	}
}
