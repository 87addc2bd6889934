package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// axe-core finds no violation of WCAG 2.2 AA on any page, light and dark.
func TestAccessibility(t *testing.T) {
	needs(t, "npm", "npm")
	dir, err := installed()
	if err != nil {
		t.Fatal(err)
	}
	axe, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	// axe-core does not count text in the colour of its background as a violation.
	const run = `axe.run(document, {resultTypes: ['violations', 'incomplete'], %s}).then(result => [
		...result.violations.flatMap(rule => rule.nodes),
		...result.incomplete.flatMap(rule => rule.nodes).filter(node => node.any[0]?.data?.messageKey === 'equalRatio'),
	].map(node => node.failureSummary + ' ' + node.html.slice(0, 200)))`
	const contrast = `runOnly: ['color-contrast', 'link-in-text-block']` // all that depends on the colours
	for i, view := range views {
		t.Run(view.name, func(t *testing.T) {
			p := open(t, serve(t, view.state()), view.path, []look{desktop, {390, 844, false}}[i%2])
			p.sees(view.sees)
			if view.act != nil {
				view.act(p)
			}
			if _, err := chromedp.Run(p.Context, chromedp.Evaluate[chromedp.Void](string(axe))); err != nil {
				t.Fatal(err)
			}
			if i == 0 { // does the check find anything?
				eval[bool](p, "(document.querySelector('main').append(new Image()), true)")
				if len(eval[[]string](p, fmt.Sprintf(run, "runOnly: ['image-alt']"))) != 1 {
					t.Error("axe-core does not find an image without a text")
				}
				eval[bool](p, "(document.querySelector('main img').remove(), true)")
				eval[string](p, "document.querySelector('h2').style.color = 'var(--bg)'")
				if len(eval[[]string](p, fmt.Sprintf(run, contrast))) != 1 {
					t.Error("the check does not find invisible text")
				}
				eval[string](p, "document.querySelector('h2').style.color = ''")
			}
			problems := eval[[]string](p, fmt.Sprintf(run, ""))
			p.paint(true)
			for _, problem := range append(problems, eval[[]string](p, fmt.Sprintf(run, contrast))...) {
				t.Error(problem)
			}
		})
	}
}
