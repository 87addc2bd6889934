package lab_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

func TestAConsulThatIsTooOldIsExplained(t *testing.T) {
	program := filepath.Join(t.TempDir(), "consul")
	t.Setenv("CONSUL_BIN", program)
	must(t, os.WriteFile(program, []byte("#!/bin/sh\necho Consul v1.8.7\n"), 0o755))
	if path, err := lab.ConsulBinary(within(t), io.Discard); err != nil || path != program {
		t.Errorf("1.8.7 gives %q, %v", path, err)
	}
	must(t, os.WriteFile(program, []byte("#!/bin/sh\necho Consul v1.7.3\n"), 0o755))
	if _, err := lab.ConsulBinary(within(t), io.Discard); !errors.Is(err, lab.ErrNoConsul) ||
		!strings.Contains(err.Error(), "Consul 1.7.3 is too old") {
		t.Errorf("1.7.3 gives %v", err)
	}
}

func TestConsul(t *testing.T) {
	t.Parallel()
	binary := lab.ConsulForTest(t)
	for _, opts := range []lab.ConsulOptions{{Name: "memory"}, {Name: "disk", Persistent: true},
		{Name: "guarded", ACL: true}, {Name: "both", Persistent: true, ACL: true}} {
		t.Run(opts.Name, func(t *testing.T) {
			l := lab.ForTest(t, lab.Options{})
			opts.Binary = binary
			c, err := l.Consul(within(t), opts)
			must(t, err)
			status, text, err := c.Call(within(t), http.MethodPut, "/v1/kv/k", "v")
			must(t, err)
			if status != http.StatusOK || strings.TrimSpace(text) != "true" {
				t.Fatalf("a write was answered %d %q", status, text)
			}
			must(t, c.Kill())
			must(t, c.Start(within(t)))
			want := http.StatusNotFound
			if opts.Persistent {
				want = http.StatusOK
			}
			if status, text, err = c.Call(within(t), http.MethodGet, "/v1/kv/k?raw", ""); err != nil || status != want {
				t.Errorf("after a new start the key is answered %d %q, %v; want %d", status, text, err, want)
			}
			must(t, c.Freeze())
			must(t, c.Thaw())
			c.Token = ""
			want = http.StatusOK
			if opts.ACL {
				want = http.StatusForbidden
			}
			if status, text, err = c.Call(within(t), http.MethodPut, "/v1/kv/k", "w"); err != nil || status != want {
				t.Errorf("without a token the write is answered %d %q, %v; want %d", status, text, err, want)
			}
		})
	}
}
