package web_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/remora-ha/remora/test/suite"
)

// needs skips a test if a program is missing.
func needs(t *testing.T, program, debianPackage string) {
	t.Helper()
	if testing.Short() {
		t.Skip("browser tests take longer than -short permits")
	}
	if _, err := exec.LookPath(program); err != nil {
		suite.Missing(t, "the Debian package "+debianPackage)
	}
}

// chromium is one browser for all tests. Each page is a new tab.
var chromium = sync.OnceValues(func() (context.Context, context.CancelFunc) {
	browser, cancel := chromedp.NewContext(
		context.Background(),
		chromedp.WithAllocatorOptions(chromedp.ExecPath("chromium"),
			chromedp.NoSandbox, chromedp.Flag("ignore-certificate-errors", true), // each lab has its own authority
			chromedp.Flag("force-color-profile", "srgb"), chromedp.StartTimeout(time.Minute)),
	)
	if err := chromedp.Do(browser); err != nil {
		fmt.Fprintln(os.Stderr, "start chromium:", err)
	}
	return browser, cancel
})

var started bool

func TestMain(m *testing.M) {
	code := m.Run()
	if started {
		_, stop := chromium()
		stop()
	}
	if temporary != "" {
		_ = os.RemoveAll(temporary)
	}
	os.Exit(code)
}

// look is how a page is displayed.
type look struct {
	width  int64
	height int64
	dark   bool
}

var desktop = look{1440, 900, false}

// tab is a page in the browser.
type tab struct {
	context.Context
	t *testing.T
}

// open shows a path of the UI with a stored state.
func open(t *testing.T, m *mock, path string, l look) *tab {
	t.Helper()
	return visit(t, m.URL+path, l)
}

// visit shows a page. Errors in the console make the test fail, also those of the
// Content-Security-Policy, which forbids requests to other hosts.
func visit(t *testing.T, url string, l look) *tab {
	t.Helper()
	needs(t, "chromium", "chromium")
	started = true
	browser, _ := chromium()
	ctx, cancel := chromedp.NewContext(browser)
	p := &tab{ctx, t}
	messages, read := chromedp.Console(ctx), make(chan struct{})
	go func() {
		defer close(read)
		for message, err := range messages {
			if err != nil {
				return
			}
			expected := message.Source == "network" // the page shows failed requests
			if (message.Type == chromedp.ConsoleError || message.IsException()) && !expected {
				t.Errorf("console of %s: %s", url, message)
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-read
	})
	p.do(chromedp.EmulateViewport(l.width, l.height))
	p.paint(l.dark)
	p.do(chromedp.Navigate(url))
	return p
}

// paint selects the light or the dark colours.
func (p *tab) paint(dark bool) {
	p.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	media := emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
	if _, err := chromedp.Call(p.Context, emulation.SetEmulatedMedia, media); err != nil {
		p.t.Fatal(err)
	}
}

func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.Context, time.Minute)
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		p.t.Fatalf("%v\nthe page shows:\n%s", err, p.text())
	}
}

// eval returns the value of a JavaScript expression.
func eval[T any](p *tab, expression string) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.Context, time.Minute)
	defer cancel()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("%s: %v", expression, err)
	}
	return value
}

func (p *tab) text() string {
	text, _ := chromedp.Run(p.Context, chromedp.Evaluate[string]("document.body.innerText.replaceAll('\\u00a0', ' ')"))
	return text
}

// until waits until a JavaScript expression is true.
func (p *tab) until(expression string) {
	p.t.Helper()
	for end := time.Now().Add(time.Minute); !eval[bool](p, "!!("+expression+")"); {
		if time.Now().After(end) {
			p.t.Fatalf("not true after a minute: %s\nthe page shows:\n%s", expression, p.text())
		}
		<-time.After(25 * time.Millisecond)
	}
}

// sees waits until the page shows all texts.
func (p *tab) sees(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.until(fmt.Sprintf("document.body.innerText.replaceAll('\\u00a0', ' ').includes(%q)", text))
	}
}

// click activates the first enabled button, link or label whose text begins with these words. Those
// of an open dialog come first.
func (p *tab) click(text string) {
	p.t.Helper()
	find := fmt.Sprintf(`[...document.querySelectorAll('dialog[open] *'), ...document.querySelectorAll('*')]
		.filter(e => e.matches('button, a, label, summary') && !e.disabled && e.checkVisibility())
		.find(e => e.innerText.replaceAll('\u00a0', ' ').trim().startsWith(%q))`, text)
	p.until("(e => e && (e.click(), true))(" + find + ")")
}
