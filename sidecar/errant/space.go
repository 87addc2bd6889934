package errant

import (
	"fmt"
	"os"

	"github.com/remora-ha/remora/internal/host"
)

const (
	// fileLimit limits the SQL in one file of saved transactions, in bytes.
	fileLimit = 256 << 20
	// dirLimit limits all files of saved transactions on a node, in bytes. reserve is the
	// space on the disk that they must leave free for Raft, in bytes.
	dirLimit = 8 << 30
	reserve  = 256 << 20
)

// spaceIn returns how many bytes the next saved transactions may have. Old files are never
// deleted, because they may be the only copy.
func spaceIn(dir string) (int, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return 0, fmt.Errorf("list the saved transactions: %w", err)
	}
	var used int64
	for _, f := range files {
		if info, err := f.Info(); err == nil { // an error means that the file was just deleted
			used += info.Size()
		}
	}
	free, _, err := host.DiskSpace(dir)
	if err != nil {
		return 0, fmt.Errorf("cannot check the free space in %s: %w", dir, err)
	}
	return spaceFor(dir, used, int64(free))
}

func spaceFor(dir string, used, free int64) (int, error) {
	room := min(dirLimit-used, free-reserve)
	// A small file may use the reserve. It is enough to prove that an old primary has only
	// heartbeats.
	const small, leastFree = 1 << 20, 32 << 20
	if free >= leastFree {
		room = max(room, min(small, dirLimit-used))
	}
	if room < small {
		return 0, fmt.Errorf("not enough space: %s uses %d MiB of its %d MiB limit. The disk has %d MiB free, and %d "+
			"MiB must stay free for Raft. If the directory is at its limit, review the saved files and move them "+
			"elsewhere. Otherwise, free up disk space",
			dir, used>>20, int64(dirLimit>>20), free>>20, int64(reserve>>20))
	}
	return int(room), nil
}
