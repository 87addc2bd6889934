package dialect

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/remora-ha/remora/test/fakeserver"
)

// fuzzMemory limits the memory that is allocated for any input, in bytes.
const fuzzMemory = 256 << 20

// FuzzReading parses random answers to the queries of a probe.
func FuzzReading(f *testing.F) {
	files, err := filepath.Glob("testdata/answers/*.txt")
	if err != nil || len(files) == 0 {
		f.Fatal("no recorded answers", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		version, results := recordedIn(text)
		d, err := Of(version)
		if err != nil {
			return
		}
		took := fakeserver.Allocated(func() {
			r, err := d.Parse(results)
			if err != nil {
				return
			}
			r.Detach()
			for _, c := range r.Channels {
				_ = d.Stop(c.Channel)
				_, _ = d.KeepRelayLog(r, c)
			}
			_, _ = d.ReplicateFromExecuted(r)
		})
		if took > fuzzMemory {
			t.Fatalf("it allocated %d MiB", took>>20)
		}
	})
}
