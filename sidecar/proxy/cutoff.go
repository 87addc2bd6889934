package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
)

// CutoffResult describes how ProxySQL was cut off from its servers.
type CutoffResult struct {
	Method string // short name for people; "": it was not cut off
	// UntilReleased means that the cutoff continues until it is released. Otherwise it ends when
	// ProxySQL is started again.
	UntilReleased bool
}

// Cutoff separates this node's ProxySQL from its servers when the admin interface cannot fence the
// writer.
type Cutoff interface {
	// Disconnect tries the configured methods until one succeeds. Each method has its own timeout.
	// One that fails may have done a part of its work, so Release must follow in any case.
	Disconnect(ctx context.Context, cluster string, servers []topology.Addr) (CutoffResult, error)
	// Release reverts what Disconnect did to a cluster. Calling it without a cutoff is harmless.
	Release(ctx context.Context, cluster string) error
}

// cutoffMethod is one way to cut ProxySQL off.
type cutoffMethod interface {
	cut(ctx context.Context, cluster string, servers []topology.Addr) error
	release(ctx context.Context, cluster string) error
	how() CutoffResult
}

// cutoff contains the configured methods in the order in which they are tried.
type cutoff struct {
	methods  []cutoffMethod
	timeouts []time.Duration
	log      *slog.Logger
}

// NewCutoff returns nil if no method is configured. dataDir gets the output of failed commands, and
// may be empty.
func NewCutoff(methods []config.Cutoff, admin, dataDir string, log *slog.Logger) (Cutoff, error) {
	if len(methods) == 0 {
		return nil, nil //nolint:nilnil // a cutoff is optional
	}
	l := &cutoff{log: log}
	for _, c := range methods {
		if c.Timeout <= 0 {
			c.Timeout = config.DefaultCutoffTimeout
		}
		l.timeouts = append(l.timeouts, c.Timeout.D())
		configured := command{args: c.Command, timeout: c.Timeout.D(), runner: hooks.Runner{DataDir: dataDir}}
		switch {
		case c.Method == config.Stop && c.PIDFile != "":
			l.methods = append(l.methods, stopMethod{c.PIDFile})
		case c.Method == config.Stop:
			l.methods = append(l.methods, stopCommandMethod{configured, admin})
		case c.Method == config.Filter:
			uid, err := lookUpUser(c.User)
			if err != nil {
				return nil, fmt.Errorf("proxysql.fencing: %w; set the filter method's `user` to the OS user that "+
					"ProxySQL runs as", err)
			}
			if uid == os.Getuid() {
				return nil, fmt.Errorf("proxysql.fencing: Remora and ProxySQL both run as %s, so the filter method "+
					"would also block Remora; run ProxySQL as a different user", c.User)
			}
			l.methods = append(l.methods, filterMethod{uid, c.Timeout.D(), dial.Lookup})
		case c.Method != config.Hook:
			return nil, fmt.Errorf("proxysql.fencing: unknown method %q; use stop, filter or hook", c.Method)
		default:
			l.methods = append(l.methods, hookMethod{configured})
		}
	}
	return l, nil
}

func (l *cutoff) Disconnect(ctx context.Context, cluster string, servers []topology.Addr) (CutoffResult, error) {
	var failed []error
	for i, r := range l.methods {
		bounded, cancel := context.WithTimeout(ctx, l.timeouts[i])
		err := r.cut(bounded, cluster, servers)
		cancel()
		if err == nil {
			l.log.Warn("proxy cut off", "cluster", cluster, "how", r.how().Method)
			return r.how(), nil
		}
		failed = append(failed, err)
	}
	return CutoffResult{}, errors.Join(failed...)
}

func (l *cutoff) Release(ctx context.Context, cluster string) error {
	var failed []error
	for i, r := range l.methods {
		bounded, cancel := context.WithTimeout(ctx, l.timeouts[i])
		failed = append(failed, r.release(bounded, cluster))
		cancel()
	}
	return errors.Join(failed...)
}

// command is a configured command. It learns its task from environment variables.
type command struct {
	args    []string
	timeout time.Duration
	runner  hooks.Runner
	isOwn   bool // Remora has written it, so neither it nor its output has a secret
}

func (c command) run(ctx context.Context, do, cluster string, servers []topology.Addr) error {
	names := xslices.Map(servers, func(s topology.Addr) string { return string(s) })
	r := c.runner.Run(ctx, hooks.Command{Args: c.args, Timeout: c.timeout, Name: "fencing", Env: []string{
		"REMORA_DO=" + do, "REMORA_CLUSTER=" + cluster, "REMORA_SERVERS=" + strings.Join(names, " "),
	}})
	if r.Err == nil {
		return nil
	}
	if c.isOwn && r.Output != "" {
		return fmt.Errorf("%s: %w: %s", strings.Join(c.args, " "), r.Err, r.Output)
	}
	return fmt.Errorf("%s: %w", hooks.Program(c.args), r.Failure())
}

// hookMethod runs a command that cuts ProxySQL off, for example by a power switch. Remora trusts
// its exit code.
type hookMethod struct{ command }

func (h hookMethod) how() CutoffResult { return CutoffResult{"hook", true} }

func (h hookMethod) cut(ctx context.Context, cluster string, servers []topology.Addr) error {
	return h.run(ctx, "fence", cluster, servers)
}

func (h hookMethod) release(ctx context.Context, cluster string) error {
	return h.run(ctx, "release", cluster, nil)
}

// lookUpUser returns the ID of a user.
func lookUpUser(name string) (int, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(u.Uid)
}
