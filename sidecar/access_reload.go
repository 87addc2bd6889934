package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	ossignal "os/signal"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/remora-ha/remora/internal/access"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/sidecar/config"
)

// newFleet creates the encrypted connections between the sidecars.
func newFleet(c *config.Config, log *slog.Logger) (*access.Fleet, error) {
	s, err := c.Access()
	if err != nil {
		return nil, err
	}
	f, err := access.New(s, log.With("part", "access"))
	if err != nil {
		return nil, fmt.Errorf("set up sidecar authentication: %w", err)
	}
	return f, nil
}

// maxUnauthenticated is how many connections of clients without a certificate each listener accepts
// at the same time.
const maxUnauthenticated = 1000

// maxUnknownPeers returns maxUnauthenticated, or less if the process may open only few files. Each
// of the two listeners may use a quarter of them.
func maxUnknownPeers() int {
	limit, err := host.MaxOpenFiles()
	if err != nil {
		return maxUnauthenticated / 10
	}
	return int(min(limit/4, maxUnauthenticated))
}

// accessReload reloads the secret and the certificates of the fleet.
type accessReload struct {
	cfg   *config.Config
	ports *Ports
	log   *slog.Logger
	// reloadFailed is the error of the last reload.
	reloadFailed atomic.Pointer[error]
}

// notices returns what an operator must correct on this node.
func (a *accessReload) notices() []string {
	list := a.wrongMembers()
	if a.cfg.Invalid != nil {
		first, _, _ := strings.Cut(a.cfg.Invalid.Error(), "\n")
		list = append(list, fmt.Sprintf("the configuration file is invalid, so this sidecar runs with the last valid one: "+
			"%s; run `remora config check`, correct the file and restart the sidecar", first))
	}
	if a.ports.Fleet == nil {
		return list
	}
	list = append(list, a.ports.Fleet.Notices()...)
	if err := a.reloadFailed.Load(); err != nil && *err != nil {
		list = append(list, fmt.Sprintf("the new configuration was not loaded: %v; fix it, and reload again", *err))
	}
	return list
}

// wrongMembers returns a notice for each configured sidecar that is not a member of the fleet. The
// leader gives such a sidecar no lease.
func (a *accessReload) wrongMembers() (list []string) {
	members := a.ports.Consensus.Stats().Peers
	for _, n := range a.cfg.Nodes {
		if len(members) > 0 && !slices.ContainsFunc(members, func(p consensus.Peer) bool { return p.Name == n.Name }) {
			list = append(list, fmt.Sprintf("%s is listed in the configuration of %s but is not a member of the Raft cluster; "+
				"follow \"Add or remove a sidecar\" in docs/operations.md", n.Name, a.cfg.Node))
		}
	}
	return list
}

// reloadAccess reloads the secret, the certificates and accept_old after each SIGHUP. Changes of
// other settings need a restart.
func (a *accessReload) reloadAccess(ctx context.Context) {
	if a.cfg.File == "" {
		return
	}
	hangups := make(chan os.Signal, 1)
	ossignal.Notify(hangups, syscall.SIGHUP)
	defer ossignal.Stop(hangups)
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangups:
		}
		err := a.updateAccess()
		a.reloadFailed.Store(&err)
		if err != nil {
			a.log.Error("configuration not reloaded", "error", err)
			continue
		}
		a.log.Info("secret and certificates reloaded", "file", a.cfg.File)
	}
}

func (a *accessReload) updateAccess() error {
	cfg, err := config.Load(a.cfg.File)
	if err != nil {
		return err
	}
	cfg.Nodes = a.cfg.Nodes // a change of the nodes needs a restart
	settings, err := cfg.Access()
	if err != nil {
		return err
	}
	if settings.Method == (access.Method{}) && a.ports.Fleet.Encrypted() {
		return errors.New("the secret and tls settings were removed; restart the sidecar to run without encryption")
	}
	if err := a.ports.Fleet.Update(settings); err != nil {
		return err
	}
	// An older copy would name a secret that the other nodes may soon refuse. But other changes have
	// not proved to work yet.
	if a.cfg.NeedsRestartFor(cfg) {
		return nil
	}
	if err := cfg.SaveCopy(); err != nil {
		a.log.Warn("configuration not copied", "error", err)
	}
	return nil
}

// warnOfExposedSecrets logs which secret files other users can read.
func warnOfExposedSecrets(c *config.Config, log *slog.Logger) {
	exposed := c.ExposedSecrets()
	for _, file := range slices.Sorted(maps.Keys(exposed)) {
		log.Warn("secret file readable by others", "file", file, "solution", exposed[file])
	}
}
