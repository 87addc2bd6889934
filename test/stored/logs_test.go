package stored

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/raft/ledger"
)

// recordedEntry is a log entry with what the ledger of its own release made of it.
type recordedEntry struct {
	Index   uint64          `json:"index"`
	Entry   json.RawMessage `json:"entry"`
	Refused ledger.Rule     `json:"refused"`
	// State is the snapshot after the entry. Only some entries have one.
	State json.RawMessage `json:"state"`
}

// recordedLogs returns the logs in a file of testdata.
func recordedLogs(t testing.TB, file string) (logs [][]recordedEntry) {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	text, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for d := json.NewDecoder(text); d.More(); {
		var log []recordedEntry
		if err := d.Decode(&log); err != nil {
			t.Fatal(err)
		}
		logs = append(logs, log)
	}
	return logs
}

// Each node has its snapshot at another index, and in a rolling upgrade both releases apply the
// same entries. All of them must accept the same commands, and reach the same state.
func TestRecordedLogsGiveTheStatesOfTheirRelease(t *testing.T) {
	for _, release := range releasesWithLogs {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			logs := recordedLogs(t, "logs-"+release+".jsonl.gz")
			if len(logs) == 0 {
				t.Fatal("the file has no logs")
			}
			for n, log := range logs {
				if err := replay(log, release == ledger.LegacyProgram); err != nil {
					t.Fatalf("log %d: %v", n+1, err)
				}
			}
		})
	}
}

// replay applies a log to an empty state, and each part of it to the snapshot before that part.
func replay(log []recordedEntry, isLegacy bool) error {
	whole, part := ledger.NewState(), ledger.NewState()
	for _, x := range log {
		cmd, err := ledger.DecodeCommand(x.Entry)
		if err != nil {
			return err
		}
		for _, s := range []*ledger.State{whole, part} {
			if result := s.Apply(x.Index, cmd); result.Rule != x.Refused {
				return fmt.Errorf("entry %s was refused by %q, but now by %q", x.Entry, x.Refused, result.Rule)
			}
		}
		if x.State == nil {
			continue
		}
		snapshot, err := ledger.Decode(bytes.NewReader(x.State))
		if err != nil {
			return err
		}
		if snapshot.IsLegacy != isLegacy || whole.IsLegacy != isLegacy {
			return fmt.Errorf("the format is not recognised at entry %d", x.Index)
		}
		if diff := cmp.Or(differences(snapshot, whole), differences(snapshot, part)); diff != "" {
			return fmt.Errorf("after entry %s (-snapshot +replay):\n%s", x.Entry, diff)
		}
		part = snapshot
	}
	return nil
}

// differences compares two states without the sentences that the ledger writes, which may change.
func differences(a, b *ledger.State) string {
	x, y := withoutSentences(a), withoutSentences(b)
	if bytes.Equal(x, y) {
		return ""
	}
	return gocmp.Diff(document(x), document(y))
}

func withoutSentences(s *ledger.State) []byte {
	s = s.Clone()
	events := *s.Events
	events.List, events.Audit = append(events.List[:0:0], events.List...), append(events.Audit[:0:0], events.Audit...)
	for n := range events.List {
		x := &events.List[n]
		x.Title, x.Message = "", ""
		if s.Clusters[x.Cluster].IsLegacyGroup { // the duration is calculated without the rule for groups today
			x.Details = maps.Clone(x.Details)
			delete(x.Details, "writes_impossible")
		}
	}
	for n := range events.Audit {
		events.Audit[n].Title, events.Audit[n].Message = "", ""
	}
	s.Events, s.Recent = &events, nil
	text, _ := json.Marshal(s) // it was decoded from JSON
	return text
}

// document returns JSON as maps and lists.
func document(text []byte) (value any) {
	_ = json.Unmarshal(text, &value) // invalid text gives nil, which differs from each document
	return value
}
