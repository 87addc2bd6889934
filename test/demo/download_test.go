package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// makeSite creates an apt repository with a small package, and two keys. Both keys are in the file
// of the site, as an attacker would arrange it. It prints the fingerprint of the makers' key.
const makeSite = `
export GNUPGHOME=$PWD/keys; mkdir -m 700 keys; trap 'gpgconf --kill all' EXIT
mkdir -p deb/DEBIAN deb/usr/bin
printf '#!/bin/sh\necho "ProxySQL version 3.0.12, codename Test"\n' > deb/usr/bin/proxysql
printf 'Package: proxysql\nVersion: 3.0.12\nArchitecture: all\nMaintainer: m\nDescription: d\n' > deb/DEBIAN/control
chmod -R 755 deb; dpkg-deb --build deb proxysql.deb >&2
{ cat deb/DEBIAN/control; echo "Filename: ./proxysql.deb"; echo "Size: $(stat -c %s proxysql.deb)"
  echo "SHA256: $(sha256sum proxysql.deb | cut -c 1-64)"; } > Packages
printf 'Date: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" "$(sha256sum Packages | cut -c 1-64)" "$(stat -c %s Packages)" > Release
for who in makers attacker; do
  gpg --batch --passphrase '' --quick-generate-key $who ed25519 sign >&2
  gpg --batch --local-user $who --output InRelease.$who --clearsign Release
done
cp InRelease.makers InRelease; gpg --export > repo_pub_key.gpg
gpg --with-colons --fingerprint makers | awk -F : '$1 == "fpr" {print $10}'`

// fault answers the request for a file of the site, and reports whether it did.
type fault func(w http.ResponseWriter, r *http.Request, file string, read func(string) []byte) bool

// replace answers the request for one file with other content.
func replace(name string, content func(read func(string) []byte) []byte) fault {
	return func(w http.ResponseWriter, _ *http.Request, file string, read func(string) []byte) bool {
		if file == name {
			_, _ = w.Write(content(read))
		}
		return file == name
	}
}

var downloads = []struct {
	name  string
	fault fault
	env   string
	says  string // empty: the download succeeds
}{
	{name: "a correct site"},
	{name: "turned off", env: "REMORA_DOWNLOAD=off", says: "turned off"},
	{name: "signed with another key", says: "not signed with the key",
		fault: replace("InRelease", func(read func(string) []byte) []byte { return read("InRelease.attacker") })},
	{name: "a changed signed text", says: "not signed with the key",
		fault: replace("InRelease", func(read func(string) []byte) []byte {
			return bytes.Replace(read("InRelease"), []byte("Date:"), []byte("Label: x\nDate:"), 1)
		})},
	{name: "no signature", says: "not signed with the key",
		fault: func(w http.ResponseWriter, r *http.Request, file string, _ func(string) []byte) bool {
			if file == "InRelease" {
				http.NotFound(w, r)
			}
			return file == "InRelease"
		}},
	{name: "another package", says: "differs from the signed index",
		fault: replace("proxysql.deb", func(read func(string) []byte) []byte {
			return bytes.Replace(read("proxysql.deb"), []byte("100644"), []byte("100755"), 1)
		})},
	{name: "an interrupted transfer", says: "not received completely",
		fault: func(w http.ResponseWriter, _ *http.Request, file string, read func(string) []byte) bool {
			if file == "proxysql.deb" {
				w.Header().Set("Content-Length", fmt.Sprint(len(read(file))))
				_, _ = w.Write(read(file)[:200])
			}
			return file == "proxysql.deb"
		}},
	{name: "a silent site", says: "not reachable",
		fault: func(_ http.ResponseWriter, r *http.Request, _ string, _ func(string) []byte) bool {
			<-r.Context().Done()
			return true
		}},
}

func TestTheDownloadOfProxySQL(t *testing.T) {
	if _, err := os.Stat("/usr/lib/apt/apt-helper"); err != nil {
		suite.Unavailable(t, "apt")
	}
	if _, err := os.Stat("/usr/bin/proxysql"); err == nil {
		t.Skip("ProxySQL is installed, so nothing is downloaded")
	}
	site := t.TempDir()
	prepare := exec.CommandContext(t.Context(), "sh", "-euc", makeSite)
	prepare.Dir = site
	key, err := prepare.Output()
	lab.Must(t, err)
	read := func(name string) []byte {
		content, _ := os.ReadFile(filepath.Join(site, name))
		return content
	}
	for _, tc := range downloads {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if file := path.Base(r.URL.Path); tc.fault == nil || !tc.fault(w, r, file, read) {
					r.URL.Path = "/" + file
					http.ServeFile(w, r, filepath.Join(site, file))
				}
			}))
			defer server.Close()
			defer server.CloseClientConnections()
			cache, began := t.TempDir(), time.Now()
			program, said := download(t, "XDG_CACHE_HOME="+cache, "REMORA_PROXYSQL_SITE="+server.URL,
				"REMORA_PROXYSQL_KEY="+strings.TrimSpace(string(key)), tc.env)
			left, _ := filepath.Glob(filepath.Join(cache, "remora", "*"))
			if (program == "") == (tc.says == "") || !strings.Contains(said, tc.says) || strings.Join(left, " ") != program {
				t.Errorf("program %q, files %v, output:\n%s", program, left, said)
			}
			if tc.says == "not reachable" {
				suite.Within(t, "giving up", time.Since(began), 5*time.Second)
			}
			if again, _ := download(t, "XDG_CACHE_HOME="+cache, "REMORA_DOWNLOAD=off"); again != program {
				t.Errorf("the cache has %q", again)
			}
		})
	}
}

func download(t *testing.T, env ...string) (program, said string) {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "../../scripts/proxysql")
	cmd.Env, cmd.Stderr = append(xslices.Filter(env, func(v string) bool { return v != "" }), "PATH=/usr/bin:/bin"),
		&stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	return strings.TrimSpace(string(out)), stderr.String()
}
