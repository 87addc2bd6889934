package scale

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/lab"
)

// pages are those of the web UI, each with a text that it shows when its data have arrived.
var pages = []struct{ path, text string }{
	{"/ui/", "Clients can write in all"},
	{"/ui/clusters/{cluster}", "Where writes go"},
	{"/ui/history", "Switchover to"},
	{"/ui/recoveries/{id}", "Switchover"},
}

// timePages loads each page in a browser.
func (t timer) timePages(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	token, err := api.CreateToken.Send(ctx, t.clients[t.leader], api.TokenRequest{Name: "browser", Role: "read"})
	if err != nil {
		return err
	}
	browser, closeBrowser := chromedp.NewContext(ctx, chromedp.WithAllocatorOptions(chromedp.ExecPath("chromium"),
		chromedp.NoSandbox, chromedp.Flag("ignore-certificate-errors", true))) // each lab has its own authority
	defer closeBrowser()
	if err := chromedp.Do(browser); err != nil {
		return fmt.Errorf("start chromium: %w", err)
	}
	login := network.SetExtraHTTPHeadersParams{Headers: network.Headers{"Authorization": "Bearer " + token.Token}}
	if _, err := chromedp.Call(browser, network.SetExtraHTTPHeaders, login); err != nil {
		return err
	}
	for _, page := range pages {
		err = errors.Join(err, t.repeat("page "+page.path, func() error {
			return show(browser, t.urls[t.follower]+t.names.Replace(page.path), page.text)
		}))
	}
	return err
}

// show loads a page, and waits until it has a text and nothing is loading.
func show(browser context.Context, url, text string) error {
	ctx, cancel := context.WithTimeout(browser, time.Minute)
	defer cancel()
	if err := chromedp.Do(ctx, chromedp.Navigate(url)); err != nil {
		return err
	}
	return lab.Eventually(ctx, url+" shows "+text, 10*time.Millisecond, func() (bool, string) {
		shown, err := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body.innerText"))
		return err == nil && strings.Contains(shown, text) && !strings.Contains(shown, "Loading…"), shown
	})
}
