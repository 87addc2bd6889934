package hooks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/host"
)

// DefaultKeep is how many bytes of a command's output are kept.
const DefaultKeep = 4 << 10

// outputDelay is how long to wait for output after the end of a command, because a background
// process may keep the pipe open.
const outputDelay = 200 * time.Millisecond

// inherited are the variables of Remora's own environment that a command sees.
var inherited = []string{"PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG", "LC_ALL", "LC_CTYPE", "TZ", "TMPDIR"}

// Command defines a command and its limits.
type Command struct {
	Args    []string      // the program and its arguments, see [Shell]
	Env     []string      // NAME=value, in addition to the inherited variables
	Timeout time.Duration // time limit, must be more than 0
	// Watch gets each piece of the output as it arrives, from one goroutine. It may be nil.
	Watch func(piece []byte)
	Keep  int // bytes of output, half of them from its end; 0: DefaultKeep
	// Name is that of the file for the output of a failure; empty: the caller keeps the output.
	Name string
}

// Shell returns the arguments for a command line that /bin/sh executes.
func Shell(line string) []string { return []string{"/bin/sh", "-c", line} }

// Result is the result of a command.
type Result struct {
	Exit   int // exit code; -1: it did not start, or a signal ended it
	Took   time.Duration
	Output string // stdout and stderr together; valid UTF-8 without surrounding space. See [Message].
	File   string // has the output of a failure; empty if it was not saved
	Err    error  // nil: exit code 0; otherwise the reason, without the output
}

// Runner runs commands as children of this process.
type Runner struct {
	// DataDir gets the output of failed commands; empty: it is not saved.
	DataDir string
}

// Run runs a command and waits until it ends. It kills the command after its time limit or when ctx
// ends.
func (runner Runner) Run(ctx context.Context, c Command) Result {
	began := time.Now()
	timeout := fmt.Errorf("the command did not finish within %s and was killed", c.Timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, c.Timeout, timeout)
	defer cancel()
	keep := cmp.Or(c.Keep, DefaultKeep)
	out := output{limit: keep / 2, watch: c.Watch}
	if len(c.Args) == 0 {
		return Result{Exit: -1, Err: errors.New("no program is specified")}
	}
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...) //nolint:gosec // the configuration defines the command
	cmd.Env = append(environ(), c.Env...)
	cmd.Stdout, cmd.Stderr = &out, &out
	host.KillGroupOnCancel(cmd)
	cmd.WaitDelay = outputDelay
	err := cmd.Run()
	r := Result{Exit: -1, Took: time.Since(began), Output: out.String()}
	if cmd.ProcessState != nil {
		r.Exit = cmd.ProcessState.ExitCode()
	}
	r.Err = outcome(ctx, err, timeout)
	if r.Err != nil {
		r.File = runner.save(c.Name, r.Output)
	}
	return r
}

// outcome describes the result for readers who do not know Go.
func outcome(ctx context.Context, err, timeout error) error {
	var exit *exec.ExitError
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay): // it has ended, but a background process continues
		return nil
	case errors.Is(context.Cause(ctx), timeout):
		return timeout
	case ctx.Err() != nil:
		return fmt.Errorf("the command was cancelled and killed: %w", context.Cause(ctx))
	case errors.As(err, &exit) && exit.Exited():
		return fmt.Errorf("it exited with code %d", exit.ExitCode())
	case errors.As(err, &exit):
		return fmt.Errorf("the command was terminated (%w)", err)
	default:
		return fmt.Errorf("the command could not be started: %w", err)
	}
}

// environ returns the environment variables that commands inherit.
func environ() []string {
	var env []string
	for _, name := range inherited {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// output keeps the first and the last `limit` bytes. It needs no lock, because exec writes from one
// goroutine if stdout and stderr are the same writer.
type output struct {
	limit      int
	watch      func([]byte)
	head, tail []byte
	cut        int // number of omitted bytes between them
}

func (o *output) Write(p []byte) (int, error) {
	if o.watch != nil {
		o.watch(p)
	}
	n := len(p)
	room := min(n, o.limit-len(o.head))
	o.head = append(o.head, p[:room]...)
	p = p[room:]
	if drop := len(p) - o.limit; drop > 0 { // later bytes of p would replace these
		o.cut += drop
		p = p[drop:]
	}
	o.tail = append(o.tail, p...)
	if drop := len(o.tail) - o.limit; drop > 0 {
		o.cut += drop
		o.tail = append(o.tail[:0], o.tail[drop:]...)
	}
	return n, nil
}

func (o *output) String() string {
	head, tail := string(o.head), string(o.tail)
	if o.cut > 0 {
		head += fmt.Sprintf("\n(%d bytes omitted)\n", o.cut)
	}
	text := strings.ToValidUTF8(head+tail, "?")
	return strings.TrimSpace(strings.ReplaceAll(text, "\x00", "?"))
}
