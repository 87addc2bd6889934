package fleet_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// newSystemdSite makes each node a bare Debian system with a real systemd. It also returns their
// first processes, and two versions of the package.
func newSystemdSite(t *testing.T) (s *site, pids, debs []string) {
	t.Helper()
	base, debs := os.Getenv("REMORA_DEBIAN_ROOT"), strings.Fields(os.Getenv("REMORA_DEBS"))
	if base == "" || len(debs) != 2 {
		suite.Unavailable(t, "the packages that `make test-release` builds")
	}
	s = newSite(t)
	s.command = func(i int, line string) *exec.Cmd {
		line = strings.Replace(line, "apt ", "apt --yes --no-install-recommends ", 1)
		cmd := exec.CommandContext(s.ctx, "nsenter", "--all", "--target", pids[i], "sh", "-c", "cd /srv; "+line)
		cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
		return cmd
	}
	for i := range s.hosts {
		pids = append(pids, s.boot(i, base, debs))
		eventually(t, s.ctx, "systemd", func() (bool, string) {
			out, _ := s.run(i, "systemctl is-system-running", "")
			return strings.Contains(out, "running") || strings.Contains(out, "degraded"), out
		})
	}
	return s, pids, debs
}

// `make test-release` runs this test.
func TestThePackageUnderSystemd(t *testing.T) {
	s, _, _ := newSystemdSite(t)
	s.followTheTutorial()

	began := time.Now()
	for i := range s.hosts {
		s.want(i, "apt install ./next.deb", "", 0, "Restarted Remora")
		s.await("remora status", "Healthy")
		s.want(i, `for unit in remora remora-watchdog; do cmp /usr/bin/remora /proc/$(systemctl show --value -p MainPID $unit)/exe
			done; systemctl show -p NRestarts -p User remora; remora version`, "", 0, "NRestarts=0", "User=remora", "1.0.1")
	}
	s.want(0, "remora recovery list", "", 0, "switchover")
	s.wantUnnoticed("the upgrade", began)

	began = time.Now()
	s.want(1, "systemctl kill --signal KILL remora", "", 0)
	eventually(t, s.ctx, "the restart", func() (bool, string) {
		out, code := s.run(1, "systemctl show -p NRestarts -p SubState remora", "")
		return code == 0 && strings.Contains(out, "NRestarts=1") && strings.Contains(out, "running"), out
	})
	s.await("remora status", "Healthy")
	s.await("remora switchover main --dry-run", "")
	s.wantUnnoticed("the crash of a sidecar", began)

	began = time.Now()
	s.want(0, "remora cluster release main --yes", "", 0)
	for i := range s.hosts {
		s.want(i, "apt purge remora", "", 0, "remain")
		s.want(i, "test ! -e /usr/bin/remora -a -e /var/lib/remora/raft.db -a -e /etc/remora/secret", "", 0)
		s.want(i, "systemctl is-active remora remora-watchdog remora-fence", "", 3)
	}
	s.wantUnnoticed("the removal", began)
}

// boot starts a copy of a Debian root on host i, and returns the ID of its first process.
func (s *site) boot(i int, base string, debs []string) (pid string) {
	root := filepath.Join(s.t.TempDir(), s.hosts[i].Name)
	must(s.t, s.lab.Exec(s.ctx, "cp", "-a", base, root))
	must(s.t, s.lab.Exec(s.ctx, "cp", debs[0], root+"/srv/remora_1.0.0_amd64.deb"))
	must(s.t, s.lab.Exec(s.ctx, "cp", debs[1], root+"/srv/next.deb"))
	const script = `for group in $0; do echo $$ > $group/cgroup.procs; done
		exec systemd-nspawn --boot --register=no --keep-unit --console=passive --directory "$1"`
	p, err := s.lab.Process(s.ctx, lab.ProcessOptions{Name: "system-" + s.hosts[i].Name, Host: s.hosts[i], Path: "/bin/sh",
		Args: []string{"-ec", script, strings.Join(newControlGroups(s.t), " "), root}})
	must(s.t, err)
	s.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		must(s.t, p.Stop(ctx))
	})
	eventually(s.t, s.ctx, "the first process", func() (bool, string) {
		children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", p.PID()))
		pid = strings.TrimSpace(string(children))
		name, _ := os.ReadFile("/proc/" + pid + "/comm")
		return string(name) == "systemd\n", p.LogTail(5)
	})
	return pid
}

// newControlGroups creates a group below that of the test in each hierarchy that systemd uses.
// Otherwise the systems would share the groups of their services.
func newControlGroups(t *testing.T) (groups []string) {
	t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	name, unified := "remora-test-"+rand.Text(), "/sys/fs/cgroup/unified"
	if _, err := os.Stat(unified); err != nil {
		unified = "/sys/fs/cgroup"
	}
	for line := range strings.Lines(string(own)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if mount := map[string]string{"": unified, "name=systemd": "/sys/fs/cgroup/systemd"}[fields[1]]; mount != "" {
			group := filepath.Join(mount, fields[2], name) // systemd-nspawn expects one name in both
			must(t, os.Mkdir(group, 0o755))
			t.Cleanup(func() {
				must(t, exec.CommandContext(context.Background(), "find", group, "-depth", "-type", "d", "-delete").Run())
			})
			groups = append(groups, group)
		}
	}
	return groups
}
