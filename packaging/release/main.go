// Command release builds all files of a release into dist/. `make release` runs it in its own
// directory. Two builds of one commit with the same version of Go are identical.
//
// It is a separate module, so that its libraries are no dependencies of Remora.
package main

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var allPlatforms = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", "windows/amd64"}

// release is one run. The working directory is the root of the repository.
type release struct {
	version  string // without "v"
	revision string
	time     time.Time // of the commit; all files get it
	dir      string    // for the results
}

func main() {
	version := flag.String("version", "", "the release version, such as v1.0.0; any other value builds a development "+
		"version")
	platforms := flag.String("platforms", "", "OS/ARCH pairs, separated by commas (default: all platforms)")
	flag.Parse()
	err := os.Chdir(filepath.Join("..", ".."))
	if err == nil {
		err = run(*version, strings.Split(cmp.Or(*platforms, strings.Join(allPlatforms, ",")), ","), "dist")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(version string, platforms []string, dir string) error {
	for _, p := range platforms {
		if !slices.Contains(allPlatforms, p) {
			return fmt.Errorf("unknown platform %q; use %s", p, strings.Join(allPlatforms, ", "))
		}
	}
	r, err := newRelease(version, dir)
	if err != nil {
		return err
	}
	if err := cmp.Or(os.RemoveAll(dir), os.RemoveAll("bin/manuals"), os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	if _, err := output(nil, "go", "run", "./tools/generate/cmd/manuals", "bin/manuals", r.version,
		r.time.Format(time.DateOnly)); err != nil {
		return err
	}
	linux := map[string]string{}
	for _, p := range platforms {
		fmt.Println("Building", r.version, "for", p)
		system, arch, _ := strings.Cut(p, "/")
		program, err := r.build(system, arch)
		if err != nil {
			return err
		}
		name := filepath.Join(dir, fmt.Sprintf("remora_%s_%s_%s", r.version, system, arch))
		if err := cmp.Or(r.writeArchive(name, system, program), r.writeSBOM(name+".cdx.json", program)); err != nil {
			return err
		}
		if system == "linux" {
			linux[arch] = program
			if err := cmp.Or(r.writePackage("deb", arch, program), r.writePackage("rpm", arch, program)); err != nil {
				return err
			}
		}
	}
	return cmp.Or(r.writeImage(linux), r.writeChart(), r.writeChecksums())
}

func newRelease(version, dir string) (*release, error) {
	commit, err := output(nil, "git", "log", "-1", "--format=%H %ct")
	if err != nil {
		return nil, err
	}
	revision, seconds, _ := strings.Cut(commit, " ")
	unix, err := strconv.ParseInt(seconds, 10, 64)
	r := &release{strings.TrimPrefix(version, "v"), revision, time.Unix(unix, 0).UTC(), dir}
	if !regexp.MustCompile(`^\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`).MatchString(r.version) {
		r.version = fmt.Sprintf("0.0.0-dev.%s.g%.8s", r.time.Format("20060102150405"), revision)
	}
	return r, err
}

func (r *release) build(system, arch string) (program string, err error) {
	program = filepath.Join("bin", system, arch, "remora")
	if system == "windows" {
		program += ".exe"
	}
	_, err = output([]string{"CGO_ENABLED=0", "GOOS=" + system, "GOARCH=" + arch, "GOAMD64=v1", "GOARM64=v8.0",
		"GOFLAGS="},
		"go", "build", "-trimpath", "-ldflags", "-s -w -X main.version="+r.version, "-o", program, "./cmd/remora")
	return program, err
}

// writeChecksums writes the file for `sha256sum --check`, and prints the names.
func (r *release) writeChecksums() error {
	entries, err := os.ReadDir(r.dir)
	if err != nil {
		return err
	}
	var sums []byte
	for _, e := range entries {
		content, err := os.ReadFile(filepath.Join(r.dir, e.Name()))
		if err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(content), e.Name())
		fmt.Printf("%6.1f MB  %s\n", float64(len(content))/1e6, filepath.Join(r.dir, e.Name()))
	}
	return os.WriteFile(filepath.Join(r.dir, "SHA256SUMS"), sums, 0o644)
}

func output(env []string, program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return strings.TrimSpace(string(out)), nil
}
