package stored

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fakeserver"
)

// sample is a copy of a directory in testdata; see the README there.
type sample struct{ dir, data string }

func copySample(t *testing.T, name string) sample {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "data_dir-"+name))))
	return sample{dir: dir, data: filepath.Join(dir, "data")}
}

func eachRelease(t *testing.T, test func(t *testing.T, s sample)) {
	t.Helper()
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, copySample(t, release))
		})
	}
}

// state returns the result of the snapshot and the log.
func (s sample) state(t *testing.T) *ledger.State {
	t.Helper()
	found, err := consensus.Inspect(s.data, "node1")
	must(t, err)
	return found.State
}

func (s sample) backup(t *testing.T) *ledger.State {
	t.Helper()
	state, err := ledger.Decode(bytes.NewReader(read(t, s.dir, "backup.json")))
	must(t, err)
	return state
}

// retired matches the fields of 51d0e16a that the migration translates or drops.
var retired = regexp.MustCompile(`\.(intent\.(durability|forced|overridden|has_host_survived)|max_queue|relaxed)\b`)

// missing returns the path of each value of an old document that a new one lacks. The new one may
// have more fields.
func missing(path string, old, now any) (paths []string) {
	isFromTheFile := path == ".defaults" // `remora config export` adds them to what the ledger has
	if retired.MatchString(path) || isFromTheFile {
		return nil
	}
	switch old := old.(type) {
	case map[string]any:
		fields, _ := now.(map[string]any)
		for name, value := range old {
			paths = append(paths, missing(path+"."+name, value, fields[name])...)
		}
	case []any:
		list, _ := now.([]any)
		if len(list) != len(old) {
			return []string{fmt.Sprintf("%s has %d items instead of %d", path, len(list), len(old))}
		}
		for i, value := range old {
			paths = append(paths, missing(fmt.Sprint(path, "[", i, "]"), value, list[i])...)
		}
	default:
		if old != now {
			paths = []string{fmt.Sprintf("%s is %v instead of %v", path, now, old)}
		}
	}
	return paths
}

// wantAllOf checks that a value has everything that an old program has written.
func wantAllOf(t *testing.T, old []byte, value any) {
	t.Helper()
	now, err := json.Marshal(value)
	must(t, err)
	if document(old) == nil {
		t.Fatalf("this is no JSON document: %.100s", old)
	}
	for _, path := range missing("", document(old), document(now)) {
		t.Error(path)
	}
}

func TestABackupOpensWhole(t *testing.T) {
	eachRelease(t, func(t *testing.T, s sample) {
		wantAllOf(t, read(t, s.dir, "backup.json"), s.backup(t))
	})
}

// The old program has applied the same snapshot and log before it wrote the backup.
func TestTheSnapshotAndTheLogGiveTheStateOfTheBackup(t *testing.T) {
	eachRelease(t, func(t *testing.T, s sample) {
		before := digest(t, s.data)
		state := s.state(t)
		if diff := differences(s.backup(t), state); diff != "" {
			t.Errorf("-backup +log:\n%s", diff)
		}
		must(t, state.CheckFinished())
		if digest(t, s.data) != before {
			t.Error("reading has changed the directory")
		}
	})
}

func TestTheLedgerHasWhatTheOldProgramHasAnswered(t *testing.T) {
	eachRelease(t, func(t *testing.T, s sample) {
		state := s.state(t)
		main := state.Clusters["main"]
		wantAllOf(t, read(t, s.dir, "answers", "recovery-list.json"), newestFirst(main.Recoveries))
		wantAllOf(t, read(t, s.dir, "answers", "rescued-list.json"), listOfSaved(main))
		wantAllOf(t, read(t, s.dir, "answers", "token-list.json"), state.Tokens)
		wantAllOf(t, read(t, s.dir, "answers", "config-export.json"), state.Specs)
		if len(main.Downtimes) == 0 || main.Paused == nil {
			t.Errorf("the downtimes are %v, and the pause is %v", main.Downtimes, main.Paused)
		}
	})
}

func listOfSaved(c ledger.Cluster) (list []api.RescuedFile) {
	for _, r := range newestFirst(c.Rescued) {
		list = append(list, api.RescuedFile{ID: filepath.Base(r.File), Cluster: c.Name, SavedFile: r})
	}
	return list
}

func newestFirst[T any](list []T) []T {
	list = slices.Clone(list)
	slices.Reverse(list)
	return list
}

func TestRetiredFieldsThatProtectDataAreTranslated(t *testing.T) {
	eachRelease(t, func(t *testing.T, s sample) {
		main := s.state(t).Clusters["main"]
		for _, r := range main.Recoveries {
			if isForced := r.Intent.ID == "main-3"; isForced != (len(r.Intent.Waived) > 0) {
				t.Errorf("%s has waived %v", r.Intent.ID, r.Intent.Waived)
			}
		}
		var undo model.UndoList
		for _, r := range main.Records {
			undo = append(undo, r.Undo...)
		}
		isRelaxed := func(u model.Undo) bool { return u.Kind == model.RelaxedSyncing && u.Earlier.Syncing.IsSet() }
		if !slices.ContainsFunc(undo, isRelaxed) {
			t.Errorf("Remora would not restore the syncing of the replica: %+v", undo)
		}
	})
}

func TestSavedTransactionsOpen(t *testing.T) {
	eachRelease(t, func(t *testing.T, s sample) {
		for _, saved := range s.state(t).Clusters["main"].Rescued {
			var rows []binlog.SavedChange
			text := read(t, s.data, "rescued", filepath.Base(saved.File))
			must(t, binlog.ReadSaved(bytes.NewReader(text), func(_ string, changes []binlog.SavedChange) {
				rows = append(rows, changes...)
			}))
			if len(rows) != saved.Changes || rows[0].Table != "writes" || rows[0].After["`writer`"] != "900" {
				t.Errorf("%s has %+v", saved.File, rows)
			}
		}
	})
}

func TestTheFilesOfTheProxyOpenWhole(t *testing.T) {
	eachRelease(t, func(t *testing.T, s sample) {
		acknowledged, err := proxy.OpenAcknowledged(s.data)
		must(t, err)
		wantAllOf(t, read(t, s.data, "acknowledged.json"), map[string]any{"main": acknowledged.Route("main")})
		specs, err := proxy.ReadSpecs(s.data)
		must(t, err)
		wantAllOf(t, read(t, s.data, proxy.SpecsFile), specs)
	})
}

// The decoders of these files ignore unknown fields, so a renamed field would be lost silently.
func TestEachFieldOfTheOtherFilesStillExists(t *testing.T) {
	var lines []string
	for _, p := range storedParts(t) {
		lines = append(lines, p.line)
	}
	eachRelease(t, func(t *testing.T, s sample) {
		for _, file := range []string{"node.json", "proxysql.json", "lease.json"} {
			fields, _ := document(read(t, s.data, file)).(map[string]any)
			for name := range fields {
				if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, file+"."+name) }) {
					t.Errorf("%s has lost the field %s", file, name)
				}
			}
		}
	})
}

func TestAnOpenOperationOfTheOldestReleaseChangesNothing(t *testing.T) {
	t.Parallel()
	s := copySample(t, "51d0e16a-open")
	before := digest(t, s.data)
	_, atStart := consensus.Start(consensus.Config{Name: "node1", Advertise: "127.0.0.1:0", Dir: s.data})
	for _, err := range []error{atStart, s.backup(t).CheckFinished()} {
		if !errors.Is(err, ledger.ErrUnfinished) || !strings.Contains(err.Error(), "remora operation cancel main-op") {
			t.Errorf("the error names no step: %v", err)
		}
	}
	if digest(t, s.data) != before {
		t.Error("the refused start has changed the directory")
	}
}

func TestAnOpenOperationOfThePreviousReleaseStaysOpen(t *testing.T) {
	t.Parallel()
	operations := copySample(t, "c39fbaf1").state(t).Clusters["main"].Operations
	if !slices.ContainsFunc(operations, func(op model.Operation) bool { return op.IsOpen() }) {
		t.Errorf("no operation is open: %+v", operations)
	}
}

// FuzzBackup does with a random file what `remora fleet restore` does, under a limit on memory.
func FuzzBackup(f *testing.F) {
	for _, name := range append([]string{"51d0e16a-open"}, releases...) {
		f.Add(read(f, "testdata", "data_dir-"+name, "backup.json"))
	}
	f.Add([]byte(`{"version":1,"fleet":"f","specs":{"clusters":{"a":{"policy":{"switchover":{}}}}},"clusters":{"a":{}}}`))
	f.Fuzz(func(t *testing.T, file []byte) {
		var restored bytes.Buffer
		fakeserver.Harmless(t, func() {
			if state, err := ledger.Decode(bytes.NewReader(file)); err == nil && state.CheckFinished() == nil {
				must(t, state.Recovered(ledger.Recovery{Fleet: "new", Node: ledger.Node{Name: "node1"}}).Encode(&restored))
			}
		})
		if restored.Len() == 0 {
			return
		}
		if _, err := ledger.Decode(&restored); err != nil {
			t.Fatalf("the restored fleet cannot read its snapshot: %v", err)
		}
	})
}
