package applications

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// replicationManager is that of signal18. It changes the proxy itself.
type replicationManager struct{ *Peer }

// StartReplicationManager starts it with its servers. They must be isolated, because it contacts
// outside hosts if a setting is missing.
func StartReplicationManager(ctx context.Context, l *lab.Lab, opts PeerOptions) (*Peer, error) {
	if !opts.IsIsolated {
		return nil, errors.New("replication-manager runs only in an isolated network")
	}
	p, err := newPeer(ctx, l, opts)
	if err != nil {
		return nil, err
	}
	m, dir := replicationManager{p}, filepath.Join(l.Dir(), "manager")
	p.tool = m
	if err := m.writeConfig(dir); err != nil {
		return nil, err
	}
	// It creates its folders before it reads the file, so they are flags.
	args := []string{"monitor", "--config=" + dir + "/config.toml", "--cluster=bench", "--monitoring-basedir=" + dir,
		"--monitoring-datadir=" + dir + "/data", "--monitoring-sharedir=" + dir + "/share", "--monitoring-confdir=" + dir,
		"--monitoring-confdir-extra=" + dir, "--monitoring-confdir-backup=" + dir + "/recover",
		"--prov-service-plan-registry=", "--prov-app-template-repo="}
	_, err = l.Process(ctx, lab.ProcessOptions{Name: "replication-manager", Path: opts.Program, Host: p.Node, Args: args,
		Env: []string{"HOME=" + dir, "REPLICATION_MANAGER_INSTALL_PROFILE=osc", "REPLICATION_MANAGER_INSTALL_LAYOUT=embed"}})
	if err != nil {
		return nil, err
	}
	return p, p.CaughtUp(ctx)
}

func (m replicationManager) writeConfig(dir string) error {
	for _, name := range []string{"data", "share", "cluster.d", "recover"} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			return err
		}
	}
	config, err := template.ParseFS(programs, "clients/replication-manager.toml")
	if err != nil {
		return err
	}
	var text strings.Builder
	err = config.Execute(&text, map[string]any{
		"Dir": dir, "Port": portOf(m.api), "Hook": m.pauseHook,
		"Servers": xslices.Join(m.db.Servers, ",", func(s *lab.Server) string { return s.Addr }),
		"Root":    lab.RootUser, "Repl": lab.ReplUser, "Admin": lab.AdminUser,
		"AdminPort": portOf(m.proxy.AdminAddr), "ClientPort": portOf(m.proxy.ClientAddr),
		"Writer": fleet.WriterHostgroup, "Reader": fleet.ReaderHostgroup,
	})
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "config.toml"), []byte(text.String()), 0o600))
}

func (m replicationManager) knowsRoles(ctx context.Context, primary *lab.Server) error {
	for _, s := range m.db.Servers {
		role := "slave"
		if s == primary {
			role = "master"
		}
		if _, err := m.request(ctx, fmt.Sprintf("clusters/bench/servers/%s/is-%s", pathOf(s), role), "", ""); err != nil {
			return err
		}
	}
	return nil
}

func (m replicationManager) switchOver(ctx context.Context, _ *lab.Server) (time.Duration, error) {
	var login struct{ Token string }
	text, err := m.request(ctx, "login", `{"username": "admin", "password": "repman"}`, "")
	if err := errors.Join(err, json.Unmarshal(text, &login)); err != nil {
		return 0, err
	}
	began := time.Now()
	_, err = m.request(ctx, "clusters/bench/actions/switchover", "", login.Token)
	return time.Since(began), err
}
