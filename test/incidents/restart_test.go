package incidents

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
)

// fences is how often the sidecars closed a proxy by their own decision.
func fences(t *testing.T, f *fleet.Fleet) (n int) {
	t.Helper()
	for _, s := range f.Sidecars {
		text, err := os.ReadFile(s.LogFile())
		must(t, err)
		n += strings.Count(string(text), "writer fenced")
	}
	return n
}

// A restarted sidecar gets a new lease before the previous one expires, so no client loses its
// connection.
func TestClientsDoNotNoticeTheRestartOfASidecar(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3})
	must(t, f.Converged(ctx))
	load, before := writing(t, ctx, f), fences(t, f)
	for range 4 {
		for _, s := range f.Sidecars {
			must(t, s.Restart(ctx))
			since := time.Now()
			eventually(t, ctx, s.Name+" to route again", func() (bool, string) {
				state, err := f.Status(ctx)
				if err != nil {
					return false, err.Error()
				}
				for _, n := range state.Nodes {
					if n.Name == s.Name {
						return n.AppliedEpochs[fleet.Cluster] == state.Clusters[0].Epoch &&
							time.Since(since) > time.Second, state.Clusters[0].Message
					}
				}
				return false, "no such node"
			})
		}
	}
	if seen := load.Snapshot(); seen.Errors > 0 || seen.Acked == 0 {
		t.Errorf("clients saw %d errors, and %d writes succeeded", seen.Errors, seen.Acked)
	}
	if now := fences(t, f); now != before {
		t.Errorf("proxies were closed %d times", now-before)
	}
	keptEverywhere(t, ctx, f, load)
}
