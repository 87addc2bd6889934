package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// stopTime is how long ProxySQL may take to stop.
const stopTime = 5 * time.Second

// Supervise runs an agent and its ProxySQL so that the proxy cannot outlive the agent. It also does
// the work of the watchdog. If one of the three ends or the watchdog cannot fence, it ends the
// others and returns an error. When ctx ends, it stops the agent first, so that it can leave the
// fleet. SIGHUP is passed to the agent. An end takes at most [agent.SupervisionTime].
func Supervise(ctx context.Context, agent, proxySQL *exec.Cmd, watchdog proxy.WatchdogConfig, log *slog.Logger) error {
	runtime.LockOSThread() // the kernel kills the children when this thread ends
	defer runtime.UnlockOSThread()
	agent.Env = append(agent.Environ(), SupervisedVariable+"=1")
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	proxyEnded, err := startChild(proxySQL)
	if err != nil {
		return fmt.Errorf("start ProxySQL: %w", err)
	}
	defer host.KillGroup(proxySQL)
	agentEnded, err := startChild(agent)
	if err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	defer host.KillGroup(agent)
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	watchdog.IsSupervising = true
	failed := make(chan error, 1)
	go func() { failed <- proxy.RunWatchdog(watching, watchdog, log) }()
	for stopping := ctx.Done(); ; {
		select {
		case <-hangups:
			_ = agent.Process.Signal(syscall.SIGHUP) // if it has ended, the next round notices
		case <-stopping:
			stopping = nil
			_ = agent.Process.Signal(syscall.SIGTERM)
		case err := <-failed:
			return fmt.Errorf("killed ProxySQL: %w", err)
		case err := <-proxyEnded:
			_ = agent.Process.Signal(syscall.SIGTERM) // so that it leaves the fleet
			host.KillGroup(proxySQL)
			return errors.Join(fmt.Errorf("ProxySQL ended: %w", cmp.Or(err, errors.New("exit status 0"))), <-agentEnded)
		case err := <-agentEnded:
			if err != nil || stopping != nil {
				return fmt.Errorf("killed ProxySQL, because the agent exited: %w", cmp.Or(err, errors.New("exit status 0")))
			}
			_ = proxySQL.Process.Signal(syscall.SIGTERM)
			select {
			case err := <-proxyEnded:
				log.Debug("ProxySQL stopped", "error", err)
			case <-time.After(stopTime):
			}
			return nil
		}
	}
}

// startChild starts a process that ends with this one.
func startChild(c *exec.Cmd) (ended <-chan error, _ error) {
	host.BindToParent(c)
	if err := c.Start(); err != nil {
		return nil, err
	}
	result := make(chan error, 1)
	go func() { result <- c.Wait() }()
	return result, nil
}
