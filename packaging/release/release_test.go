package main

import (
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sh runs a script, and checks that its output contains all words.
func sh(t *testing.T, script string, words ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", "-euc", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	for _, word := range words {
		if !strings.Contains(string(out), word) {
			t.Errorf("%s: %q is missing in\n%s", script, word, out)
		}
	}
}

func build(t *testing.T, version string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, run(version, []string{"linux/" + runtime.GOARCH}, dir))
	return dir
}

func TestARelease(t *testing.T) {
	dir := build(t, "v1.0.0")
	t.Run("is the same in another checkout", func(t *testing.T) {
		for _, root := range []string{"docs", "examples", "packaging"} {
			must(t, filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
				return errors.Join(err, os.Chtimes(name, time.Time{}, time.Now()))
			}))
		}
		sh(t, "cd "+build(t, "v1.0.0")+" && sha256sum --check "+dir+"/SHA256SUMS", ".deb: OK", ".rpm: OK", "oci.tar: OK")
	})
	t.Run("has complete packages", func(t *testing.T) {
		files := []string{"/usr/bin/remora", "/system/remora-watchdog.service", "/man1/remora-switchover.1.gz",
			"/completions/remora", "/usr/share/remora/config.yaml", "/docs/on-call/emergency.md",
			"/doc/remora/config.yaml", "/usr/share/remora/tools/clone-mariadb", "/doc/remora/examples/kubernetes/values.yaml"}
		sh(t, "dpkg-deb --contents "+dir+"/*.deb", append(files, "drwxr-x--- root/remora")...)
		sh(t, "rpm --query --list --verbose --scripts --package "+dir+"/*.rpm", append(files, "useradd")...)
		testNamedFiles(t, dir)
		sh(t, "cat "+dir+"/*.cdx.json", "pkg:golang/github.com/hashicorp/raft@v")
	})
	t.Run("has an image that runs read-only and without root", func(t *testing.T) { testImage(t, dir) })
	if os.Geteuid() != 0 {
		t.Skip("the other tests need root for a Debian root")
	}
	next := build(t, "v1.0.1")
	t.Run("is installed from signed repositories", func(t *testing.T) { testRepositories(t, dir, next) })
	t.Run("runs under systemd", func(t *testing.T) { sh(t, "packaging/release/test-deb "+dir+"/*.deb "+next+"/*.deb") })
}

// testNamedFiles checks that the deb has each of Remora's files that an example or a page names.
func testNamedFiles(t *testing.T, release string) {
	root := t.TempDir()
	sh(t, "dpkg-deb --extract "+release+"/*.deb "+root+"; cd "+root+`; doc=usr/share/doc/remora
		for file in $(grep -rhoE '/usr/[a-z/]*bin/remora ' $doc/examples/haproxy) \
			$(grep -rhoE '/usr/share/(doc/)?remora[A-Za-z0-9_./-]*[a-z]' $doc/examples $doc/docs); do ls -d ".$file"; done
		for tool in usr/share/remora/tools/*; do test -x "$tool"; done
		test -z "$(find . -name '*.go')"`, "templates/haproxy.cfg.ctmpl")
}

// testRepositories signs two releases with a temporary key, and installs the older one.
func testRepositories(t *testing.T, release, next string) {
	t.Setenv("GNUPGHOME", t.TempDir())
	defer sh(t, "gpgconf --kill all")
	repositories := t.TempDir()
	sh(t, "gpg --batch --passphrase '' --quick-generate-key test@example.org rsa3072 sign")
	for _, dir := range []string{release, next} {
		sh(t, "packaging/release/sign "+dir+" "+repositories)
	}
	sh(t, "cd "+release+"; gpg --verify SHA256SUMS.asc SHA256SUMS; sha256sum --check SHA256SUMS; ar t *.deb",
		".rpm: OK", "_gpgorigin")
	server := httptest.NewServer(http.FileServer(http.Dir(repositories)))
	defer server.Close()
	sh(t, "packaging/release/test-repositories "+server.URL+" 1.0.0", "deb: remora 1.0.0", "rpm: remora 1.0.0, remora")
}

func testImage(t *testing.T, release string) {
	dir, root := t.TempDir(), t.TempDir()
	sh(t, "tar -C "+dir+" -xf "+release+"/*_oci.tar")
	outer, err := layout.ImageIndexFromPath(dir)
	must(t, err)
	must(t, validate.Index(outer))
	list, err := outer.IndexManifest()
	must(t, err)
	index, err := outer.ImageIndex(list.Manifests[0].Digest)
	must(t, err)
	list, err = index.IndexManifest()
	must(t, err)
	image, err := index.Image(list.Manifests[0].Digest)
	must(t, err)
	config, err := image.ConfigFile()
	must(t, err)
	if config.Config.User != "65532:65532" {
		t.Errorf("the user is %q", config.Config.User)
	}
	if os.Geteuid() != 0 {
		t.Skip("running the image needs root")
	}
	extract := exec.CommandContext(t.Context(), "tar", "-C", root, "-x")
	extract.Stdin = mutate.Extract(image)
	must(t, extract.Run())
	must(t, os.Chmod(root, 0o755))
	must(t, os.WriteFile(root+"/etc/remora/config.yaml", []byte(`
node: one
nodes: [{name: one, raft: "127.0.0.1:3031", api: "127.0.0.1:3030", witness: true}]
data_dir: /var/lib/remora
lease: {file: /run/remora/lease}
clusters: {main: {seeds: ["127.0.0.1:3306"]}}`), 0o644))
	script := `ip link set lo up; cd ` + root + `; mkdir proc; mount --bind . .; cd ` + root + `; mount -t proc proc proc
		mount -t tmpfs -o uid=65532 data var/lib/remora; mount -t tmpfs -o uid=65532 run run/remora; mount -o remount,bind,ro .
		run() { chroot --userspec=` + config.Config.User + ` . ` + config.Config.Entrypoint[0] + ` "$@"; }
		run ` + strings.Join(config.Config.Cmd, " ") + ` &
		for i in $(seq 100); do run fleet leader && exit; sleep 0.1; done; exit 1`
	must(t, os.WriteFile(dir+"/script", []byte(script), 0o600))
	sh(t, "unshare --mount --net --pid --fork sh -eu "+dir+"/script", "leadership acquired")
}
