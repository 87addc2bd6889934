package cli

import (
	"context"
	"io"
	"time"
)

// watchEvery is the interval of --watch.
const watchEvery = time.Second

// watch shows a view every second until ctx ends, also after errors. On a terminal, it replaces the
// previous output. Otherwise it writes a separator line before each output, or with --json one line
// of JSON.
func watch[T any](ctx context.Context, a *app, get func(context.Context) (T, error), view func(*page, T)) error {
	for {
		v, err := get(ctx)
		if hasEnded(ctx) {
			return nil
		}
		var lost error // stdout is closed
		switch {
		case err != nil && a.flags.json:
			a.report(err)
		case err != nil:
			lost = a.frame(func(p *page) { viewError(p, err) })
		case a.flags.json:
			lost = a.encodeJSON(v, "")
		default:
			lost = a.frame(func(p *page) { view(p, v) })
		}
		if lost != nil {
			return lost
		}
		if !pause(ctx, watchEvery) {
			return nil
		}
	}
}

const clearScreen = "\x1b[H\x1b[2J"

func (a *app) frame(view func(*page)) error {
	p := a.page()
	if a.live {
		p.b.WriteString(clearScreen)
	} else {
		p.say(0, plain, "--- %s", p.instant(time.Now()))
	}
	view(p)
	_, err := io.WriteString(a.out, p.b.String())
	return err
}
