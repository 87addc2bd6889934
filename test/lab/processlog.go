package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Dir is the process's folder.
func (p *Process) Dir() string { return p.dir }

// LogFile returns the file with the output of all runs of the process.
func (p *Process) LogFile() string { return filepath.Join(p.dir, "log") }

// LogTail returns the last lines of the log, indented, under a heading with the process name.
func (p *Process) LogTail(lines int) string {
	b, err := os.ReadFile(p.LogFile())
	if err != nil {
		return fmt.Sprintf("no log of %s: %v", p.Name, err)
	}
	all := strings.Split(strings.TrimRight(string(b), "\n"), "\n")
	if len(all) > lines {
		all = all[len(all)-lines:]
	}
	return fmt.Sprintf("last lines of the log of %s:\n    %s", p.Name, strings.Join(all, "\n    "))
}

// kernelState is the letter that the kernel gives for a process: R, S, D, T, Z;
// empty when there is none.
func kernelState(pid int) string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	// The command name is in parentheses and may contain spaces. The state follows the last
	// parenthesis.
	_, rest, _ := strings.Cut(string(b[strings.LastIndexByte(string(b), ')'):]), " ")
	state, _, _ := strings.Cut(rest, " ")
	return state
}

// FailureDir returns the directory below which failed tests keep their logs: that of REMORA_LOGS,
// or else one in the user's cache.
func FailureDir() string {
	if dir := os.Getenv("REMORA_LOGS"); dir != "" {
		return dir
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir() // no home
	}
	return filepath.Join(cache, "remora-lab", "failures")
}

// KeepLogs copies the logs of all processes into a new directory below parent, together with
// further files, and returns its path. The directory's name starts with the given one.
func (l *Lab) KeepLogs(parent, name string, files map[string]string) (string, error) {
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", fmt.Errorf("keep the logs: %w", err)
	}
	dir, err := os.MkdirTemp(parent, unsafeInFileName.ReplaceAllString(name[:min(len(name), 120)], "_")+".*")
	if err != nil {
		return "", fmt.Errorf("keep the logs: %w", err)
	}
	for _, p := range l.Processes() {
		if log, readErr := os.ReadFile(p.LogFile()); readErr == nil { // one that never started has none
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, p.Name+".log"), log, 0o600))
		}
	}
	for file, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	return dir, err
}

var unsafeInFileName = regexp.MustCompile(`[^\w-]+`)
