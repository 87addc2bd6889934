package hooks

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// publicLine matches a line that a command has marked as free of secrets. The other prefixes are
// those of the scripts that come with Remora.
var publicLine = regexp.MustCompile(`(?m)^(?:remora|remora-host|clone-mariadb): (.+)$`)

// Message returns the marked lines of an output. The rest can have passwords and rows, and so
// belongs neither into a log nor into an error: a shell quotes the command, and a client the data.
func Message(output string) string {
	const longest = 300
	lines := xslices.Map(publicLine.FindAllStringSubmatch(output, -1), func(m []string) string { return strings.TrimSpace(m[1]) })
	text := []rune(strings.Join(lines, "; "))
	return string(text[max(0, len(text)-longest):])
}

// Program names a command in a message. Its arguments can be passwords.
func Program(args []string) string {
	if len(args) == 0 {
		return "the command"
	}
	return args[0]
}

// Failure describes the failure of a command for the log and the status; nil for a success.
func (r Result) Failure() error {
	err := r.Err
	if err == nil {
		return nil
	}
	if said := Message(r.Output); said != "" {
		err = fmt.Errorf("%w: %s", err, said)
	}
	if r.File != "" {
		err = fmt.Errorf("%w; its output is in %s", err, r.File)
	}
	return err
}

// saveLimit is how long a caller waits for the disk, because it may have to fence a proxy next.
const saveLimit = time.Second

// save writes the output of a failed command to a private file, which replaces that of its last
// failure. It returns the name of the file; empty if there is none.
func (runner Runner) save(name, output string) string {
	if runner.DataDir == "" || name == "" || output == "" {
		return ""
	}
	file := filepath.Join(runner.DataDir, "output", name+".log")
	saved := make(chan error, 1)
	go func() {
		saved <- errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(output+"\n"), 0o600))
	}()
	select {
	case err := <-saved:
		if err == nil {
			return file
		}
	case <-time.After(saveLimit):
	}
	return ""
}
