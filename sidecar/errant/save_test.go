package errant

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestRoomForSavedTransactions(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		name       string
		used, free int64
		want       int
	}{
		{"a whole saving", 0, 100 << 30, dirLimit},
		{"what is left of the directory's", dirLimit - 5*mib, 100 << 30, 5 * mib},
		{"what is left of the disk", 0, 260 * mib, 4 * mib},
		{"a full directory", dirLimit, 100 << 30, 0},
		{"a small disk", 0, 200 * mib, mib},
		{"a full disk", 0, 30 * mib, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			room, err := spaceFor("dir", tt.used, tt.free)
			if room != tt.want || (err == nil) != (tt.want > 0) || (err != nil &&
				!strings.Contains(err.Error(), "move them elsewhere")) {
				t.Errorf("%d bytes, %v", room, err)
			}
		})
	}
	if room, err := spaceIn(t.TempDir()); err != nil || room < mib {
		t.Errorf("%d bytes, %v", room, err)
	}
}

func TestOnlyTheTransactionsMakeACopyADuplicate(t *testing.T) {
	checksum := func(events, sql string) string {
		r := model.SavedFile{File: filepath.Join(t.TempDir(), "saved.binlog.sql")}
		written := errors.Join(os.WriteFile(r.File, []byte(sql), 0o600), os.WriteFile(r.EventsFile(), []byte(events), 0o600))
		sum, err := checksumOf(r)
		if err := errors.Join(written, err); err != nil {
			t.Fatal(err)
		}
		return string(sum)
	}
	first := checksum("1", "-- at noon\nSET NAMES utf8mb4;\nINSERT 1;\n")
	if checksum("1", "-- at night\nSET NAMES utf8mb4;\nINSERT 1;\n") != first {
		t.Error("the time in the header counts")
	}
	if checksum("2", "-- at noon\nSET NAMES utf8mb4;\nINSERT 1;\n") == first {
		t.Error("another transaction with the same GTID counts as saved")
	}
	if checksum("1", "-- at noon\nSET NAMES utf8mb4;\nINSERT 2;\n") == first {
		t.Error("better SQL for the same events is not kept")
	}
}
