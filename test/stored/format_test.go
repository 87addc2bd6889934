package stored

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/raft/ledger"
)

// feature returns the feature that has added a part.
func (p part) feature() (ledger.Feature, bool) {
	for _, f := range slices.Backward(ledger.Features) {
		_, value, _ := strings.Cut(p.line, " = ")
		isTagged := slices.ContainsFunc(p.tags, func(tag reflect.StructTag) bool { return tag.Get("feature") == f.Name })
		if isTagged || slices.Contains(f.Values, value) {
			return f, true
		}
	}
	return ledger.Feature{}, false
}

// format returns the first format that has a part.
func (p part) format() int {
	f, _ := p.feature()
	format := max(1, f.Format)
	for _, tag := range p.tags {
		since, _ := strconv.Atoi(tag.Get("since"))
		format = max(format, since)
	}
	return format
}

// shapeOf returns the sorted lines of all parts that a format has.
func shapeOf(parts []part, format int) (lines []string) {
	for _, p := range parts {
		if p.format() <= format {
			lines = append(lines, p.line)
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func TestStoredTypesChangeOnlyWithANewFormat(t *testing.T) {
	t.Parallel()
	parts := storedParts(t)
	for format := 1; format <= ledger.Version; format++ {
		file := filepath.Join("testdata", fmt.Sprintf("format%d.txt", format))
		frozen, err := os.ReadFile(file)
		isMissing := errors.Is(err, fs.ErrNotExist)
		switch now := shapeOf(parts, format); {
		case isMissing && format == ledger.Version: // it has not been released
			saveShape(t, file, now)
		case isMissing:
			saveShape(t, file, now)
			t.Errorf("%s is missing; run this test with -artifacts to get it", file)
		case err != nil:
			t.Fatal(err)
		default:
			if diff := gocmp.Diff(strings.Split(strings.TrimSpace(string(frozen)), "\n"), now); diff != "" {
				t.Errorf("format %d has changed; see \"Change stored data\" in CONTRIBUTING.md (-released +now):\n%s", format, diff)
			}
		}
	}
}

// saveShape writes a file that stays only after `go test -artifacts`.
func saveShape(t *testing.T, file string, lines []string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(t.ArtifactDir(), filepath.Base(file)), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// Only the parts of a feature are left out of a command while the previous release may read it.
func TestEachNewPartOfACommandBelongsToAFeature(t *testing.T) {
	t.Parallel()
	const ofNewFleets = "log.found.format int" // a fleet starts with the format that all its nodes have
	for _, p := range storedParts(t) {
		_, hasFeature := p.feature()
		isNewInLog := strings.HasPrefix(p.line, "log") && p.format() > 1
		if isNewInLog && !hasFeature && p.line != ofNewFleets {
			t.Errorf("%s: use the tag `feature` instead of `since`", p.line)
		}
		if p.format() > ledger.Version {
			t.Errorf("%s: increase ledger.Version", p.line)
		}
	}
}

// The previous release refuses an unknown field, even if its value is empty.
func TestEachNewFieldIsOmittedWhileItIsEmpty(t *testing.T) {
	t.Parallel()
	for _, p := range storedParts(t) {
		if len(p.tags) == 0 {
			continue
		}
		tag := p.tags[len(p.tags)-1]
		isNew := tag.Get("since") != "" || tag.Get("feature") != ""
		if isNew && !strings.HasSuffix(tag.Get("json"), ",omitzero") {
			t.Errorf("%s: add omitzero to its tag", p.line)
		}
	}
}
