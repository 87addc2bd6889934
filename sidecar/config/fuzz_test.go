package config

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fakeserver"
)

// FuzzConfiguration reads random files as `config apply` and the other commands do. It opens no
// file that the text names.
func FuzzConfiguration(f *testing.F) {
	for _, text := range []string{
		"", "---\n...\n", "# \xfc\n", "lease: {ttl: }\n", "sharding: {min_servers: '010'}\n",
		"commands:\n  a: |+\n    x\n\n",
		"    policy: &p {<<: [{anti_flap: 1m}, {wait_count: '1'}], servers: [&r {match: a}, *r]}\n  b: {seeds: [b], policy: *p}\n",
		"x: &a [&b [&c [1, 1, 1, 1], *c, *c, *c], *b, *b, *b]\ny: [*a, *a, *a, *a]\n",
	} {
		f.Add([]byte(minimal + text))
	}
	f.Add([]byte(inUTF16(minimal)))
	f.Add([]byte(minimal + tooLarge()["aliases expanded: the limit is 1000000 keys and values"]))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var cfg Config
		var doc *document
		var err error
		allocated := fakeserver.Allocated(func() {
			_ = NewContent("r.yaml", raw).Decode(&struct{ Nodes []Node }{})
			if cfg, doc, err = NewContent("r.yaml", raw).parseKeys(); err == nil {
				cfg.validateClusters(doc.report)
			}
		})
		if allocated > maxAllocation {
			t.Fatalf("%d bytes allocate %d MiB", len(raw), allocated>>20)
		}
		if err != nil && !strings.HasPrefix(err.Error(), "r.yaml") {
			t.Fatalf("the error does not name the file: %v", err)
		}
		if err != nil || doc.err() != nil || cfg.DataDir == "" {
			return
		}
		text, err := doc.savedText()
		if err != nil {
			t.Fatal(err)
		}
		saved, doc, err := savedCopy("copy", text).parseKeys()
		if err != nil {
			t.Fatalf("the saved copy does not open: %v\n%s", err, text)
		}
		if saved.validateClusters(doc.report); shown(t, &saved) != shown(t, &cfg) {
			t.Fatalf("the saved copy has another meaning:\n%s", text)
		}
	})
}

// maxAllocation includes memory that is freed again. It allows a file with [maxValues].
const maxAllocation = 1 << 30
