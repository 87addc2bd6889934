package process

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
)

var openFiles = regexp.MustCompile(`(?m)^Max open files +(\d+)`)

// OpenFilesLimit returns the highest soft limit for open files among the processes with a name; 0
// if none is visible. Each of several has at most that limit.
func OpenFilesLimit(name string) (limit int) {
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if p, err := Read(pid); err != nil || p.Name != name || p.Ended {
			continue
		}
		text, _ := os.ReadFile(filepath.Join("/proc", e.Name(), "limits")) // the process may have ended
		if m := openFiles.FindSubmatch(text); m != nil {
			n, _ := strconv.Atoi(string(m[1]))
			limit = max(limit, n)
		}
	}
	return limit
}
