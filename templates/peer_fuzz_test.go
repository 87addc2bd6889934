package templates_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/templates"
	"github.com/remora-ha/remora/test/fakeserver"
)

// FuzzConsulTemplate renders keys and services from a server that sends arbitrary answers.
func FuzzConsulTemplate(f *testing.F) {
	for _, body := range []string{`[null]`, `[null] x`, `[{}]`, `null`, `[{"Node":{},"Service":{},"Checks":[null]}]`} {
		f.Add(fakeserver.HTTP(body), 1)
	}
	f.Add(fakeserver.HTTP(`[{},`), 1_000_000)
	f.Fuzz(func(t *testing.T, answer []byte, repeats int) {
		if n := len(answer) - 3; n > 0 && repeats > 1 {
			answer = append(answer[:n:n], strings.Repeat(string(answer[n:]), min(repeats, 1_000_000))+"{}]"...)
		}
		r, err := templates.New(templates.Config{
			Source:      writeFile(t, `{{ tree "a" }}{{ keyOrDefault "b" "" }}{{ service "c" }}`),
			Destination: filepath.Join(t.TempDir(), "out"),
			Consul:      templates.Consul{Address: string(fakeserver.Relay(t, "", 0, answer))},
		})
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		fakeserver.Harmless(t, func() { _ = r.Once(ctx) })
	})
}
