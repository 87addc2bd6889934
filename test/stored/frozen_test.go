package stored

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// releases are the commits whose data every later version must open.
var releases = []string{"51d0e16a", "c39fbaf1", "5fe99f0a", "4384e5bc"}

// releasesWithLogs are those for which testdata also has generated logs.
var releasesWithLogs = []string{"51d0e16a", "c39fbaf1"}

// frozen has the digest of each entry of testdata. Add lines, but never change one.
var frozen = map[string]string{
	"data_dir-51d0e16a":      "f5f10523e32812be602256f4",
	"data_dir-51d0e16a-open": "abfef985b3f75b1119ba507f",
	"data_dir-c39fbaf1":      "aa3463c84881343c5f9eda61",
	"data_dir-5fe99f0a":      "75c948ebf79a595d1b3f8081",
	"data_dir-4384e5bc":      "ba280a2feed5cd2fab5c3753",
	"logs-51d0e16a.jsonl.gz": "3f93d7371d3d2179307a78ce",
	"logs-c39fbaf1.jsonl.gz": "e2610affe1485426ca7186a0",
	"format1.txt":            "d8855150c49d0f70d7df39a0",
	"format2.txt":            "0785534fcbc03f0fbc545dc2",
	"format3.txt":            "b886045b3805277e14939bb7",
}

func TestFrozenFilesNeverChange(t *testing.T) {
	t.Parallel()
	entries, err := os.ReadDir("testdata")
	must(t, err)
	for _, e := range entries {
		if _, isListed := frozen[e.Name()]; !isListed && e.Name() != "README.md" {
			t.Errorf("add to frozen: %q: %q,", e.Name(), digest(t, filepath.Join("testdata", e.Name())))
		}
	}
	for name, want := range frozen {
		if digest(t, filepath.Join("testdata", name)) != want {
			t.Errorf("%s has changed. Users have stored such data, so restore it, and write a migration.", name)
		}
	}
}

// digest identifies the names and the contents of a file, or of all files below a directory.
func digest(t *testing.T, root string) string {
	t.Helper()
	sum := sha256.New()
	must(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			fmt.Fprintf(sum, "%s %x\n", path[len(root):], sha256.Sum256(read(t, path)))
		}
		return err
	}))
	return fmt.Sprintf("%.12x", sum.Sum(nil))
}

func read(t testing.TB, path ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return data
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
