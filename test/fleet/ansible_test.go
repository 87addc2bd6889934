package fleet_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// The playbooks of examples/ansible run on the hosts of TestThePackageUnderSystemd.
func TestThePlaybooksUnderSystemd(t *testing.T) {
	s, pids, debs := newSystemdSite(t)
	var mu sync.Mutex
	var restarted []string
	service, err := s.lab.Service(s.ctx, "restart", func(ctx context.Context, args []string) error {
		mu.Lock()
		defer mu.Unlock()
		restarted = append(restarted, s.db.ByAddr(args[0]).Name)
		return s.db.ByAddr(args[0]).Restart(ctx)
	})
	must(t, err)
	inventory := s.writeInventory(pids, debs[0], service)
	play := func(book string, wantsChanges bool) {
		t.Helper()
		cmd := exec.CommandContext(s.ctx, "ansible-playbook", "-i", inventory, "../../examples/ansible/"+book, "-e",
			"change=test")
		cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "ANSIBLE_PIPELINING=1", "ANSIBLE_GATHERING=explicit",
			"ANSIBLE_LOCAL_TEMP="+t.TempDir(), "ANSIBLE_SSH_CONTROL_PATH_DIR="+t.TempDir())
		out, err := cmd.CombinedOutput()
		if hasChanges := regexp.MustCompile(`changed=[1-9]`).Match(out); err != nil || hasChanges != wantsChanges ||
			strings.Contains(string(out), lab.RootUser.Password) {
			t.Fatalf("%s: %v\n%s", book, err, out)
		}
	}

	began := time.Now()
	play("install.yml", true)
	play("install.yml", false)
	s.await("remora status", "Healthy")
	s.await("remora status", "ready, without loss")
	play("rolling-restart.yml", true)
	play("rolling-restart.yml", false)
	if len(restarted) != 3 || restarted[2] != "db0" {
		t.Errorf("restarted: %v", restarted)
	}
	if out := s.want(0, "remora recovery list", "", 0, "succeeded"); strings.Count(out, "switchover") != 1 {
		t.Errorf("want one switchover:\n%s", out)
	}
	s.wantUnnoticed("the playbooks", began)

	s.want(0, "remora config export", "", 0, "durability: semi_sync")
	s.await("remora status", "ready, without loss")
	s.killPrimaryWhileCommitsWait()
	s.await("remora recovery list", "failover")
	_, err = s.load.AwaitWrites(s.ctx, time.Now())
	must(t, err)
	s.wantEachWriteOnce()
}

// writeInventory returns an inventory whose ssh enters the system of a node.
func (s *site) writeInventory(pids []string, deb, service string) string {
	dir := s.t.TempDir()
	const ssh = `#!/bin/bash
exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root nsenter --all --target "${@: -2:1}" sh -c "${@: -1}"`
	nodes, servers := map[string]any{}, map[string]any{}
	for i, h := range s.hosts {
		nodes[h.Name] = map[string]string{"ansible_host": pids[i], "remora_address": h.IP,
			"remora_proxysql": s.proxies[i].AdminAddr}
	}
	for _, db := range s.db.Servers {
		servers[db.Name] = map[string]string{"ansible_connection": "local", "remora_server": db.Addr,
			"restart_command": fmt.Sprint(service, " ", db.Addr)}
	}
	content, err := os.ReadFile(deb)
	must(s.t, err)
	text, err := json.Marshal(map[string]any{"remora": map[string]any{"hosts": nodes},
		"databases": map[string]any{"hosts": servers}, "all": map[string]any{"vars": map[string]any{
			"ansible_ssh_executable": filepath.Join(dir, "ssh"), "ansible_ssh_transfer_method": "piped", "ansible_become": false,
			"ansible_python_interpreter": "/usr/bin/python3", "marker_directory": dir, "remora_package": deb,
			"remora_package_sha256": fmt.Sprintf("%x", sha256.Sum256(content)),
			"remora_server":         s.db.Primary().Addr, "remora_server_password": lab.RootUser.Password,
			"remora_proxysql_password": lab.AdminUser.Password, "remora_manage": true}}})
	must(s.t, err)
	must(s.t, os.WriteFile(filepath.Join(dir, "ssh"), []byte(ssh), 0o700))
	must(s.t, os.WriteFile(filepath.Join(dir, "inventory.json"), text, 0o600))
	return filepath.Join(dir, "inventory.json")
}
