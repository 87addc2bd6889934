package templates

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/hooks"
)

// command runs args with {file} replaced, for at most limit, and returns the output. After a
// timeout it kills the whole process group. After a success, background processes continue.
func (r *Runner) command(ctx context.Context, args []string, file string, limit time.Duration) (string, error) {
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "{file}", file)
	}
	out := hooks.Runner{DataDir: r.cfg.DataDir}.Run(ctx, hooks.Command{Args: args, Timeout: limit,
		Name: "template-" + filepath.Base(r.cfg.Destination),
		Env:  append(environ(r.cfg.Env, r.token()), "REMORA_FILE="+file)})
	text, err := redact(out.Output, r.token()), out.Err
	if r.cfg.HidesOutput {
		text, err = "", out.Failure()
	}
	if err != nil {
		return text, fmt.Errorf("%s: %w", hooks.Program(args), err)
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

// redact replaces a secret in a text.
func redact(text, secret string) string {
	if secret == "" {
		return text
	}
	return strings.ReplaceAll(text, secret, "***")
}
