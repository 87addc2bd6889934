package fleet_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// site is an existing installation without Remora: three servers, and three hosts with a ProxySQL.
type site struct {
	t       *testing.T
	ctx     context.Context
	lab     *lab.Lab
	db      *lab.Topology
	hosts   []*lab.Host
	proxies []*lab.Proxy
	load    *lab.Load
	// prepared uses prepared statements, in sessions that are older than Remora.
	prepared *lab.Load
	// command converts a line of the tutorial to what runs on node i; nil: nothing has to run.
	command func(i int, line string) *exec.Cmd
}

func newSite(t *testing.T, argsOfDB1 ...string) *site {
	t.Helper()
	lab.NetworkForTest(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	s := &site{t: t, ctx: ctx, lab: newLab(t, lab.Options{})}
	network, err := s.lab.Network(ctx, "node1", "node2", "node3", "db0", "db1", "db2")
	must(t, err)
	s.hosts = network.Hosts[:3]
	s.db, err = s.lab.Topology(ctx, fleet.AsInTheTutorial(lab.Spec{Hosts: network.Hosts[3:],
		Server: lab.ServerOptions{MaxConnections: 3100}, ServerArgs: map[int][]string{1: argsOfDB1}}))
	must(t, err)
	must(t, s.db.Primary().Exec(ctx, "DROP USER remora@'%'"))
	var clients []string
	for _, h := range s.hosts {
		p, err := s.lab.Proxy(ctx, lab.ProxyOptions{Name: "proxy-" + h.Name, Host: h, Monitor: true, KeepsPasswords: true,
			Servers: fleet.Routed(s.db.Primary(), s.db.Servers)})
		must(t, err)
		s.proxies, clients = append(s.proxies, p), append(clients, p.ClientAddr)
	}
	s.load, err = s.lab.Load(ctx, lab.LoadOptions{Addrs: clients, Hosts: s.hosts, Writers: 3, Pace: 20 * time.Millisecond})
	must(t, err)
	s.prepared, err = s.lab.Load(ctx, lab.LoadOptions{Addrs: clients, Hosts: s.hosts, Writers: 3,
		Pace: 20 * time.Millisecond, Prepares: true})
	must(t, err)
	return s
}

// run runs a line on node i, and returns its output and its exit code.
func (s *site) run(i int, line, stdin string) (out string, code int) {
	cmd := s.command(i, line)
	if cmd == nil {
		return "", 0
	}
	var both bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &both, &both
	if err := s.lab.Run(s.hosts[i], cmd); cmd.ProcessState == nil {
		s.t.Fatalf("%s: %v", line, err)
	}
	if testing.Verbose() && !strings.Contains(line, "export") { // for the outputs on the page
		s.t.Logf("$ %s\n%s", line, &both)
	}
	return both.String(), cmd.ProcessState.ExitCode()
}

func (s *site) want(i int, line, stdin string, code int, words ...string) string {
	s.t.Helper()
	out, got := s.run(i, line, stdin)
	if got != code {
		s.t.Fatalf("%s: exit code %d, want %d:\n%s", line, got, code, out)
	}
	for _, word := range words {
		if !mentions(out, word) {
			s.t.Errorf("%s: %q is missing in:\n%s", line, word, out)
		}
	}
	return out
}

func (s *site) await(line, word string) {
	s.t.Helper()
	eventually(s.t, s.ctx, line, func() (bool, string) {
		out, code := s.run(0, line, "")
		return code == 0 && strings.Contains(out, word), out
	})
}

var shellBlock = regexp.MustCompile("(?ms)^```sh\n# On ([^\n]+)\n(.*?)^```")

// followTheTutorial runs each command of the page. Clients must not notice any of them.
func (s *site) followTheTutorial() {
	page, began := pages(s.t)["tutorial.md"], time.Now()
	s.prepareProxies(page)
	for _, block := range shellBlock.FindAllStringSubmatch(page, -1) {
		for i, h := range s.hosts {
			for line := range strings.Lines(block[2]) {
				if strings.Contains(block[1], h.Name) {
					s.follow(i, strings.TrimSpace(strings.ReplaceAll(line, "sudo ", "")), page)
				}
			}
		}
	}
	s.want(0, "remora recovery list", "", 0, "switchover", "succeeded")
	s.wantUnnoticed("the tutorial", began)
	s.await("remora doctor", "These settings permit a failover") // a warning has another exit code
}

func (s *site) prepareProxies(page string) {
	for _, p := range s.proxies {
		for _, statement := range blocks(s.t, "tutorial.md", page)[0].statements() {
			if !strings.Contains(statement, " PGSQL ") || strings.HasPrefix(p.Kind(), "3.") {
				must(s.t, p.Exec(s.ctx, statement))
			}
		}
	}
}

var scriptBlock = regexp.MustCompile("(?ms)^```bash\n(.*?)^```")

// prove follows the last step of the tutorial.
func (s *site) prove() {
	page := pages(s.t)["tutorial.md"]
	scripts := scriptBlock.FindAllStringSubmatch(page, -1)
	_, port, _ := strings.Cut(s.proxies[0].ClientAddr, ":")
	script := strings.NewReplacer("6033", port, "shop", "lab", "mysql -h", "mariadb --no-defaults --skip-ssl -h").
		Replace(scripts[0][1] + "read -r\n" + scripts[1][1])
	shell, ended := exec.CommandContext(s.ctx, "bash", "-c", script), make(chan error, 1)
	var result bytes.Buffer
	shell.Dir, shell.Env = s.t.TempDir(), append(os.Environ(), "MYSQL_PWD="+lab.AppUser.Password)
	shell.Stdout, shell.Stderr = &result, &result
	proceed, err := shell.StdinPipe()
	must(s.t, err)
	defer proceed.Close()
	go func() { ended <- s.lab.Run(s.hosts[0], shell) }()
	eventually(s.t, s.ctx, "a confirmed write", func() (bool, string) {
		confirmed, err := os.ReadFile(filepath.Join(shell.Dir, "confirmed"))
		return len(confirmed) > 0, fmt.Sprint(err)
	})

	old := s.killPrimaryWhileCommitsWait()
	s.await("remora recovery show main-2", "succeeded")
	must(s.t, old.Start(s.ctx))
	eventually(s.t, s.ctx, "the return of the old primary", func() (bool, string) {
		out, _ := s.run(0, "remora status", "")
		return strings.Count(out, "replicating from") == 2, out
	})
	must(s.t, proceed.Close())
	if err := <-ended; err != nil || !strings.Contains(page, "```text\n"+result.String()+"```") {
		s.t.Errorf("the comparison: %v\n%s", err, &result)
	}
	s.await("remora status", "ready, without loss")
	s.wantEachWriteOnce()
}

// wantEachWriteOnce stops the load, and compares its confirmed writes with the primary.
func (s *site) wantEachWriteOnce() {
	for _, load := range []*lab.Load{s.load, s.prepared} {
		load.Stop()
		verdict, err := load.Verify(s.ctx, s.primary().DB())
		if s.t.Log(verdict); err != nil || len(verdict.Lost) > 0 || verdict.Doubled > 0 {
			s.t.Errorf("%v, %v", verdict, err)
		}
	}
}

func (s *site) primary() *lab.Server {
	primary, exists := xslices.Find(s.db.Servers, func(server *lab.Server) bool {
		row, _ := server.Row(s.ctx, "SELECT @@read_only + 0 AS closed")
		return row["closed"] == "0"
	})
	if !exists {
		s.t.Fatal("no server is writable")
	}
	return primary
}

// killPrimaryWhileCommitsWait kills the primary when the replicas were sent writes for which no
// client has an answer. A proxy that sends these again executes them twice.
func (s *site) killPrimaryWhileCommitsWait() *lab.Server {
	primary := s.primary()
	replicas := xslices.Filter(s.db.Servers, func(server *lab.Server) bool { return server != primary })
	for _, replica := range replicas {
		must(s.t, replica.Freeze())
	}
	eventually(s.t, s.ctx, "commits that wait", func() (bool, string) {
		row, err := primary.Row(s.ctx, "SELECT COUNT(*) >= 6 AS waits FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%'")
		return row["waits"] == "1", fmt.Sprint(err)
	})
	must(s.t, primary.Kill())
	for _, replica := range replicas {
		must(s.t, replica.Thaw())
	}
	return primary
}

func (s *site) follow(i int, line, page string) {
	switch export, join, isPipe := strings.Cut(line, " | "); {
	case isPipe:
		files := s.want(0, strings.TrimPrefix(export, "ssh node1 "), "", 0)
		s.want(i, join+" --proxysql "+s.proxies[i].AdminAddr, files, 0, "for node "+s.hosts[i].Name)
		eventually(s.t, s.ctx, "the accounts on the replicas", func() (bool, string) {
			out, code := s.run(i, "remora config check", "")
			return code == 0, out
		})
	case line == "remora init":
		s.answerInit(page)
		s.want(i, line, "", 1, "already exists")
	case line == "remora status":
		s.await(line, "Observed")
	case line == "remora cluster manage main":
		s.await(line+" --yes --dry-run", "") // the reader is slower than the test
		password := filepath.Join(s.t.TempDir(), "password")
		must(s.t, os.WriteFile(password, []byte(lab.RootUser.Password), 0o600))
		s.want(i, line+" --yes --password-file "+password, "", 0, "Remora will make these changes", "Remora manages cluster main")
	case strings.HasPrefix(line, "remora switchover"):
		s.await("remora status", "Healthy")
		s.await(line+" --dry-run", "") // Remora refuses while a replica lags
		s.want(i, line, "", 0)
	default:
		s.want(i, line, "", 0)
	}
}

func (s *site) wantUnnoticed(what string, since time.Time) {
	s.t.Helper()
	_, err := s.load.AwaitWrites(s.ctx, time.Now())
	must(s.t, err)
	seen := s.load.Window(since, time.Now())
	if s.t.Logf("during %s: %s", what, seen); len(seen.Failures) > 0 {
		s.t.Errorf("clients noticed %s: %v", what, seen.Samples(3))
	}
}

// answerInit runs `remora init` in a terminal. It must ask the questions of the page.
func (s *site) answerInit(page string) {
	answers := [][2]string{
		{"Address of the ProxySQL admin interface on this host", s.proxies[0].AdminAddr}, {"ProxySQL admin user", ""},
		{"ProxySQL admin password", lab.AdminUser.Password}, {"Address of any database server in the cluster", s.db.Servers[2].Addr},
		{"Admin account on that database server", ""}, {"Database admin password", lab.RootUser.Password},
		{"Durability", ""}, {"Address that other nodes use to reach this host", ""},
		{"Addresses of all other hosts", fmt.Sprint(s.hosts[1].IP, ", ", s.hosts[2].IP)}, {"Create the accounts", "yes"},
	}
	screen, terminal := openTerminal(s.t)
	cmd, ended := s.command(0, "remora init"), make(chan error, 1)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	go func() {
		ended <- s.lab.Run(s.hosts[0], cmd)
		_ = terminal.Close()
	}()
	all, buffer := "", make([]byte, 4096)
	for n, err := screen.Read(buffer); err == nil; n, err = screen.Read(buffer) {
		all += string(buffer[:n])
		switch question := all[strings.LastIndex(all, "\n")+1:]; {
		case !strings.HasSuffix(question, ": "):
		case strings.Contains(question, "Send passwords to this server?"):
			_, _ = screen.WriteString("yes\n")
		case len(answers) > 0 && strings.Contains(question, answers[0][0]) && strings.Contains(page, answers[0][0]):
			eventually(s.t, s.ctx, "a password is not shown", func() (bool, string) {
				mode, err := unix.IoctlGetTermios(int(screen.Fd()), unix.TCGETS)
				return err == nil && (mode.Lflag&unix.ECHO == 0) == strings.HasSuffix(answers[0][0], "password"), question
			})
			_, _ = screen.WriteString(answers[0][1] + "\n")
			answers = answers[1:]
		}
	}
	if err := <-ended; err != nil || len(answers) > 0 || strings.Contains(all, lab.RootUser.Password) {
		s.t.Fatalf("remora init: %v\n%s", err, all)
	}
	s.t.Log(all)
}

func openTerminal(t *testing.T) (screen, terminal *os.File) {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	t.Cleanup(func() { _ = screen.Close() })
	must(t, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	must(t, err)
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	return screen, terminal
}

// withProcesses gives each node its own directories, and starts processes in place of services.
func (s *site) withProcesses() {
	binary, err := s.lab.BuildTool(s.ctx, "github.com/remora-ha/remora/cmd/remora")
	must(s.t, err)
	s.command = func(i int, line string) *exec.Cmd {
		dir := filepath.Join(s.lab.Dir(), "root-"+s.hosts[i].Name)
		config, args := filepath.Join(dir, "config.yaml"), strings.Fields(line)
		switch {
		case args[0] == "apt":
			return nil
		case args[0] == "systemctl":
			extendTimeouts(s.t, config)
			for _, service := range []string{"run", "watchdog"} {
				_, err := s.lab.Process(s.ctx, lab.ProcessOptions{Name: s.hosts[i].Name + "-" + service, Path: binary,
					Args: []string{service, "--config", config}, Env: []string{"STATE_DIRECTORY=" + dir}, Host: s.hosts[i]})
				must(s.t, err)
			}
			return nil
		case args[1] != "init":
			args = append(args, "--config", config)
		case strings.Contains(line, "export"), args[len(args)-1] == "accounts":
			args = append(args, "--dir", dir)
		default:
			args = append(args, "--dir", dir, "--data-dir", dir+"/data", "--lease-file", dir+"/lease")
		}
		return exec.CommandContext(s.ctx, binary, args[1:]...)
	}
}

func TestTheTutorial(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.withProcesses()
	s.followTheTutorial()
	s.prove()
}

// The first node runs alone, and the others join later. Mistakes change nothing.
func TestInitWithFlags(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--report-host=")
	s.withProcesses()
	file := func(content string) string {
		name := filepath.Join(t.TempDir(), "password")
		must(t, os.WriteFile(name, []byte(content+"\n"), 0o600))
		return name
	}
	line := fmt.Sprintf("remora init --trust-servers --proxysql %s --proxysql-password-file %s --password-file %s",
		s.proxies[0].AdminAddr, file(lab.AdminUser.Password), file(lab.RootUser.Password))
	s.want(0, line, "", 1, "--server is missing")
	line += " --server " + s.db.Primary().Addr
	for flags, says := range map[string]string{
		"--password-file " + file("wrong"): "Access denied", "--proxysql-password-file " + file("wrong"): "cannot query ProxySQL",
		"--account app": "already exists", "--peer a:b": "invalid node", "--cluster a/b": "a/b",
		"--reader-hostgroup 10": "hostgroup", "--durability none": "invalid durability", "--rejoin none": "invalid rejoin",
	} {
		s.want(0, line+" --create-accounts "+flags, "", 1, says)
	}
	s.want(0, line, "", 0, "Create the accounts", "writer hostgroup 10, reader hostgroup 20, durability semi_sync")
	s.want(0, "remora config check", "", 2)                                        // nothing has created the accounts
	written, err := filepath.Glob(filepath.Join(s.lab.Dir(), "root-node1", "*.*")) // the passwords have files without a dot
	must(t, err)
	for _, name := range written {
		if text, _ := os.ReadFile(name); strings.Contains(string(text), "a-7") {
			t.Errorf("%s has a password", name)
		}
	}
	accounts := s.want(0, "remora init accounts", "", 0, "CREATE USER")
	must(t, s.db.Primary().Exec(s.ctx, split(accounts)...))
	if lab.DefaultFlavor() == lab.MariaDB && strings.Contains(accounts, "a-7") {
		t.Error("MariaDB would write the passwords to its binary log")
	}
	s.run(0, "systemctl", "")
	s.await("remora status", "Observed")

	files := s.want(0, "remora init export", "", 0)
	s.want(1, "remora init join", "{", 1, "not the output")
	s.want(1, "remora init join", strings.Replace(files, `"secret"`, `"../secret"`, 1), 1, "unexpected file")
	s.want(1, "remora init join", files, 1, "--witness")
	s.want(1, fmt.Sprintf("remora init join --address b=%s --proxysql %s", s.hosts[1].IP, s.proxies[1].AdminAddr),
		files, 0)
	s.want(2, "remora init join --witness", files, 0)
	s.run(1, "systemctl", "")
	s.run(2, "systemctl", "")
	s.await("remora status", "3 of 3")
}
