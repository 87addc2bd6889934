package disk

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheTestOfTheDiskNeedsANewFile(t *testing.T) {
	disk := File{Dir: t.TempDir()}
	if err := disk.Try(); err != nil {
		t.Fatal(err)
	}
	// This fails if the first test has left its file, which would need no inode in the second one.
	if err := os.Mkdir(filepath.Join(disk.Dir, "disk-test.new"), 0o700); err != nil {
		t.Fatal(err)
	}
	if disk.Try() == nil {
		t.Error("the test succeeds although it cannot create a file")
	}
}
