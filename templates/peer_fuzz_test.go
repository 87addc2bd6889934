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

// These templates make each kind of request that consul-template sends to Consul.
const (
	keysAndServices = `{{ tree "a" }}{{ keyOrDefault "b" "" }}{{ service "c" }}`
	otherFunctions  = `{{ connect "d" }}{{ services }}{{ node }}{{ node "e" }}{{ nodes }}{{ datacenters true }}` +
		`{{ caRoots }}{{ caLeaf "f" }}{{ peerings }}{{ partitions }}{{ exportedServices "g" }}`
)

// FuzzConsulTemplate calls each function for Consul while a server sends arbitrary answers.
func FuzzConsulTemplate(f *testing.F) {
	for _, body := range []string{`[null]`, `[null] x`, `[{}]`, `null`, `[{"Node":{},"Service":{},"Checks":[null]}]`,
		`{}`, `{"Node":{},"Services":{"a":null}}`, `{"Config":{"NodeName":1}}`, `{"Roots":[null]}`,
		`[{"Node":{},"Service":{},"Checks":[{"Definition":null,"Definition":{}}]}]`,
		`{"Config":{"NodeName":"x/v1/health/service/y"},"Node":{},"Service":{},"Services":{"a":null}}`} {
		f.Add(fakeserver.HTTP(body), 1)
	}
	f.Add(fakeserver.HTTP(`[{},`), 1_000_000)
	f.Fuzz(func(t *testing.T, answer []byte, repeats int) {
		source := keysAndServices + otherFunctions
		if n := len(answer) - 3; n > 0 && repeats > 1 {
			source = keysAndServices // each request reads the large answer, and the limit is for their sum
			answer = append(answer[:n:n], strings.Repeat(string(answer[n:]), min(repeats, 1_000_000))+"{}]"...)
		}
		r, err := templates.New(templates.Config{
			Source:      writeFile(t, source),
			Destination: filepath.Join(t.TempDir(), "out"),
			Consul:      templates.Consul{Addresses: []string{string(fakeserver.Relay(t, "", 0, answer))}},
		})
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		fakeserver.Harmless(t, func() { _ = r.Once(ctx) })
	})
}
