package fleet_test

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	recoveryRecords  = "recoveries"
	tokenRecords     = "tokens"
	downtimeRecords  = "downtimes"
	savedRecords     = "saved"
	operationRecords = "operations"
)

// records contain the JSON of each record of a fleet, by its kind and its name.
type records map[string]map[string]string

// recordName has the fields of which one names a record.
type recordName struct {
	ID, Name, Server string
	Intent           struct{ ID string }
}

func (r records) add(t *testing.T, kind string, list []json.RawMessage) {
	t.Helper()
	r[kind] = map[string]string{}
	for _, raw := range list {
		var n recordName
		must(t, json.Unmarshal(raw, &n))
		r[kind][cmp.Or(n.Intent.ID, n.ID, n.Name, n.Server)] = string(raw)
	}
	if len(r[kind]) != len(list) {
		t.Fatalf("the %s have no distinct names: %s", kind, list)
	}
}

func (r records) String() string {
	var counts []string
	for _, kind := range slices.Sorted(maps.Keys(r)) {
		counts = append(counts, fmt.Sprint(len(r[kind]), " ", kind))
	}
	return strings.Join(counts, ", ")
}

func (r records) mustEqual(t *testing.T, before records, when string) {
	t.Helper()
	for kind := range r {
		both := maps.Clone(r[kind])
		maps.Copy(both, before[kind])
		for name := range both {
			if countdown.ReplaceAllString(r[kind][name], "") != countdown.ReplaceAllString(before[kind][name], "") {
				t.Errorf("%s, %s of the %s has changed from\n%s\nto\n%s", when, name, kind, before[kind][name], r[kind][name])
			}
		}
	}
}

// countdown matches the only part of a scheduled operation that is not stored.
var countdown = regexp.MustCompile(`"starts in [^"]*"`)

// withoutGuarantees removes the field into which the migration translates the durability of a
// recovery. Each recovery must have it.
func (r records) withoutGuarantees(t *testing.T) records {
	t.Helper()
	held := regexp.MustCompile(`\s*"guarantee": \{\s*"holds": true\s*\},`)
	left := maps.Clone(r)
	left[recoveryRecords] = map[string]string{}
	for name, text := range r[recoveryRecords] {
		if !held.MatchString(text) {
			t.Errorf("%s has lost its guarantee: %s", name, text)
		}
		left[recoveryRecords][name] = held.ReplaceAllString(text, "")
	}
	return left
}

// mustContinue checks that recoveries have added to the history, and removed nothing from it.
func (r records) mustContinue(t *testing.T, before records) {
	t.Helper()
	for _, kind := range []string{recoveryRecords, tokenRecords, savedRecords, operationRecords} {
		for name := range before[kind] {
			if r[kind][name] == "" {
				t.Errorf("%s of the %s is lost", name, kind)
			}
		}
	}
	if len(r[recoveryRecords]) <= len(before[recoveryRecords]) {
		t.Errorf("no recovery was recorded: %s before, and %s after", before, r)
	}
}

// recordsOnEveryNode returns the records, and checks that all nodes have the same. A follower
// passes most questions on, so each node leads in turn. A halted node cannot do that.
func (u *upgrade) recordsOnEveryNode() records {
	first := u.leader()
	want := u.recordsOn(first)
	for i := 1; i < len(u.f.Sidecars); i++ {
		node := (first + i) % len(u.f.Sidecars)
		u.recordsOn(node).mustEqual(u.t, want, fmt.Sprintf("from node%d to node%d", first+1, node+1))
	}
	u.lead(first)
	return want
}

func (u *upgrade) recordsOn(node int) records {
	u.lead(node)
	u.awaitOpenProxy(node)
	r := records{}
	for kind, command := range map[string]string{
		recoveryRecords: "recovery", tokenRecords: "token", savedRecords: "rescued", operationRecords: "operation",
	} {
		var list []json.RawMessage
		u.read(node, &list, command, "list").want(u.t, 0)
		r.add(u.t, kind, list)
	}
	var status struct {
		Clusters []struct{ Downtimes []json.RawMessage }
	}
	u.read(node, &status, "status") // its exit code describes the cluster
	r.add(u.t, downtimeRecords, status.Clusters[0].Downtimes)
	return r
}

func (u *upgrade) read(node int, answer any, args ...string) output {
	out := runOn(u.t, u.ctx, u.f, node, "", u.reader, append(args, "--json", "--node", u.f.APIs[node])...)
	if err := json.Unmarshal([]byte(out.stdout), answer); err != nil {
		u.t.Fatalf("remora %v on node%d: %v: %s%s", args, node+1, err, out.stdout, out.stderr)
	}
	return out
}

// snapshotIndex returns the index of the newest complete snapshot of a node; 0 without one.
func (u *upgrade) snapshotIndex(node int) (newest uint64) {
	dirs, err := filepath.Glob(filepath.Join(u.f.DataDir(node), "snapshots", "*[0-9]"))
	must(u.t, err)
	for _, dir := range dirs {
		var term, index uint64
		_, err := fmt.Sscanf(filepath.Base(dir), "%d-%d-", &term, &index)
		must(u.t, err)
		newest = max(newest, index)
	}
	return newest
}

// ledgerFiles returns a digest of each file of a node with the identity, a snapshot or saved
// transactions. The log is left out, because a halted node still receives entries.
func (u *upgrade) ledgerFiles(node int) map[string]string {
	digests := map[string]string{}
	for _, pattern := range []string{"node.json", "snapshots/*/*", "rescued/*"} {
		files, err := filepath.Glob(filepath.Join(u.f.DataDir(node), pattern))
		must(u.t, err)
		if len(files) == 0 {
			u.t.Fatalf("node%d has no %s", node+1, pattern)
		}
		for _, file := range files {
			content, err := os.ReadFile(file)
			must(u.t, err)
			digests[strings.TrimPrefix(file, u.f.DataDir(node))] = fmt.Sprintf("%.6x", sha256.Sum256(content))
		}
	}
	return digests
}
