package rescue

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRoomForSavedTransactions(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		name       string
		used, free int64
		want       int
	}{
		{"a whole saving", 0, 100 << 30, 256 * mib},
		{"what is left of the directory's", 2<<30 - 5*mib, 100 << 30, 5 * mib},
		{"what is left of the disk", 0, 260 * mib, 4 * mib},
		{"a full directory", 2 << 30, 100 << 30, 0},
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

func TestOnlyTheSQLMakesAFileADuplicate(t *testing.T) {
	checksum := func(text string) string {
		name := filepath.Join(t.TempDir(), "saved.sql")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		sum, err := checksumOfSQL(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(sum)
	}
	first := checksum("-- at noon\nSET NAMES utf8mb4;\nINSERT 1;\n")
	if checksum("-- at night\nSET NAMES utf8mb4;\nINSERT 1;\n") != first {
		t.Error("the time in the header counts")
	}
	if checksum("-- at noon\nSET NAMES utf8mb4;\nINSERT 2;\n") == first {
		t.Error("another transaction with the same GTID counts as saved")
	}
}
