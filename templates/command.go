package templates

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/host"
)

const (
	outputLimit = 4 << 10 // maximum output of a command, in bytes
	// pipeDelay is how long to wait for output after the end of a command, because a background
	// process may keep the pipe open.
	pipeDelay = 200 * time.Millisecond
)

// command runs args with {file} replaced, for at most limit, and returns the output. After a
// timeout it kills the whole process group. After a success, background processes continue.
func (r *Runner) command(ctx context.Context, args []string, file string, limit time.Duration) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %v and was killed", limit))
	defer cancel()
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "{file}", file)
	}
	var out bounded
	cmd := exec.CommandContext(ctx, args[0], args[1:]...) //nolint:gosec // the configuration defines the command
	cmd.Env = append(environ(r.cfg.Env, r.token()), "REMORA_FILE="+file)
	cmd.Stdout, cmd.Stderr = &out, &out
	host.KillGroupOnCancel(cmd)
	cmd.WaitDelay = pipeDelay
	err := cmd.Run()
	if ctx.Err() != nil && err != nil {
		err = context.Cause(ctx)
	}
	if errors.Is(err, exec.ErrWaitDelay) {
		err = nil
	}
	text := strings.TrimSpace(redact(out.String(), r.token()))
	if err != nil {
		return text, fmt.Errorf("%s: %w", strings.Join(args, " "), err)
	}
	return text, nil
}

// environ is the environment without variables that may contain secrets of Consul or Remora, plus
// the configured ones.
func environ(given map[string]string, secret string) []string {
	list := os.Environ()
	list = slices.DeleteFunc(list, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		remoras := strings.HasPrefix(name, "REMORA_") && (strings.HasSuffix(name, "_PASSWORD") ||
			strings.HasSuffix(name, "_TOKEN"))
		return remoras || strings.HasPrefix(name, "CONSUL_")
	})
	for name, value := range given {
		list = append(list, name+"="+value)
	}
	return slices.DeleteFunc(list, func(entry string) bool { return secret != "" && strings.Contains(entry, secret) })
}

// bounded keeps the beginning of the output, because the first error matters. It needs no lock,
// because exec writes from one goroutine if stdout and stderr are the same writer.
type bounded struct {
	b   bytes.Buffer
	cut bool
}

func (w *bounded) Write(p []byte) (int, error) {
	n := len(p)
	if room := outputLimit - w.b.Len(); n > room {
		p, w.cut = p[:room], true
	}
	w.b.Write(p)
	return n, nil
}

func (w *bounded) String() string {
	text := strings.ToValidUTF8(w.b.String(), "?")
	if w.cut {
		text += "\n(cut)"
	}
	return text
}

// redact replaces a secret in a text.
func redact(text, secret string) string {
	if secret == "" {
		return text
	}
	return strings.ReplaceAll(text, secret, "***")
}
