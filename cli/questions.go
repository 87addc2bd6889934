package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/sidecar/config"
)

// askFor returns the answer to a question, or the default. Without a terminal it returns the
// default, and an error if there is none.
func (a *app) askFor(ctx context.Context, flag, question, byDefault string) (answer string, err error) {
	if a.interactive {
		_, _ = io.WriteString(a.err, question+phrase.When(byDefault != "", " [%s]", clean(byDefault))+": ")
		answer, err = a.readLine(ctx)
	}
	answer = cmp.Or(strings.TrimSpace(answer), byDefault)
	if answer == "" && err == nil {
		err = fmt.Errorf("--%s is missing; nothing was changed\nadd --help to see the options", flag)
	}
	return answer, err
}

// askForPassword reads a password from a file, or else from the terminal without showing it.
func (a *app) askForPassword(ctx context.Context, flag, question, file string) (string, error) {
	if file != "" {
		return config.ReadSecretFile(file)
	}
	in, isFile := a.in.(*os.File)
	if !isFile || !a.interactive {
		return a.askFor(ctx, flag, question, "")
	}
	state, err := term.GetState(int(in.Fd()))
	if err != nil {
		return "", err
	}
	_, _ = io.WriteString(a.err, question+": ")
	defer func() { // also after Ctrl-C
		_ = term.Restore(int(in.Fd()), state)
		_, _ = io.WriteString(a.err, "\n")
	}()
	return interruptible(ctx, func() (string, error) {
		password, err := term.ReadPassword(int(in.Fd()))
		return string(password), err
	})
}

// agrees asks a question. Without a terminal, the answer is no.
func (a *app) agrees(ctx context.Context, question string) bool {
	answer, err := a.askFor(ctx, "", question+" (yes/no)", "no")
	return err == nil && strings.HasPrefix("yes", strings.ToLower(answer))
}

// readLine reads no byte beyond the line, because the next answer may be a password.
func (a *app) readLine(ctx context.Context) (string, error) {
	return interruptible(ctx, func() (string, error) {
		var line []byte
		for b := make([]byte, 1); ; line = append(line, b[0]) {
			if _, err := io.ReadFull(a.in, b); err != nil || b[0] == '\n' {
				return string(line), err
			}
		}
	})
}

// interruptible returns when ctx ends, even if read still waits for the terminal.
func interruptible(ctx context.Context, read func() (string, error)) (string, error) {
	var text string
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			return "", fmt.Errorf("cannot read your answer: %w", err)
		}
		return text, nil
	case <-ctx.Done():
		return "", errors.New("interrupted")
	}
}

// consents are the answers that accept a question that ends with [y/N].
var consents = []string{"y", "Y", "yes", "Yes", "YES"}

// confirm asks a question on the terminal. It returns an error unless the user types one of the
// answers.
func (a *app) confirm(what, question string, answers ...string) error {
	refusal := what + ": not confirmed, so nothing was changed"
	if !a.interactive {
		mode := "in non-interactive mode"
		if a.flags.json {
			mode = "with --json"
		}
		return exitWith(exitRefused, fmt.Errorf("%s\ncannot ask for confirmation %s; add --yes to continue", refusal, mode))
	}
	_, _ = io.WriteString(a.err, question) // without the question nobody types the answer
	line, _ := a.readLine(context.Background())
	if !slices.Contains(answers, strings.TrimSpace(line)) {
		return exitWith(exitRefused, errors.New(refusal))
	}
	return nil
}
