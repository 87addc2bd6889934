package templates

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"sync"
)

// tap receives the output of consul-template on the standard logger. It drops the level DEBUG,
// which includes the configuration with the token. It logs the other lines at slog's debug level,
// because Status contains the important errors. Lines of other packages are written unchanged.
var tap logTap

type logTap struct {
	mu      sync.Mutex
	logger  *slog.Logger
	secrets map[string]bool
	before  io.Writer // original output of the standard logger
}

var levelPrefix = regexp.MustCompile(`(?s)^.*?\[(TRACE|DEBUG|INFO|WARN|ERR|ERROR)\] (.*)$`)

// install redirects the standard logger to tap, unless that is already done. tap uses the last
// logger that was installed. The standard logger calls Write with its own lock held, so install
// must not call it while it holds t.mu.
func (t *logTap) install(logger *slog.Logger, secret string) {
	current := log.Writer()
	defer log.SetOutput(t)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.secrets == nil {
		t.secrets = map[string]bool{}
	}
	if secret != "" {
		t.secrets[secret] = true
	}
	t.logger = logger
	if current != t {
		t.before = current
	}
}

// Write handles one line of the standard logger.
func (t *logTap) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := string(p)
	for secret := range t.secrets {
		text = redact(text, secret)
	}
	m := levelPrefix.FindStringSubmatch(text)
	switch {
	case m == nil:
		if _, err := io.WriteString(t.before, text); err != nil {
			return 0, err
		}
	case m[1] == "TRACE" || m[1] == "DEBUG": // these lines are dropped
	case standardHandler(t.logger):
		// This handler would write to the standard logger again, whose lock is held.
		_, _ = io.WriteString(os.Stderr, text)
	default:
		t.logger.Log(context.Background(), slog.LevelDebug, "consul-template: "+strings.TrimSpace(m[2]))
	}
	return len(p), nil
}

func standardHandler(l *slog.Logger) bool {
	return fmt.Sprintf("%T", l.Handler()) == "*slog.defaultHandler"
}
