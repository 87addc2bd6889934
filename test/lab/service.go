package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// Service returns a program with which commands of other processes call a function of the test,
// because only the lab can start and stop its servers. The program passes its arguments, and exits
// with code 1 after an error. The function continues if the program is killed.
func (l *Lab) Service(ctx context.Context, name string, handle func(ctx context.Context, args []string) error) (string,
	error) {
	dir := filepath.Join(l.dir, "service-"+name)
	script := fmt.Sprintf(`#!/bin/sh
call=%[1]s/$$
echo "$@" >$call.new && mv $call.new $call.request
until [ -e $call.result ]; do [ -d %[1]s ] && sleep 0.05 || exit 1; done
result=$(cat $call.result && rm $call.result)
[ -z "$result" ] || ! echo "$result"
`, dir)
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, name), []byte(script),
		0o755)); err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		_ = Eventually(ctx, "the end of the lab", 20*time.Millisecond, func() (bool, string) {
			requests, _ := filepath.Glob(filepath.Join(dir, "*.request"))
			for _, file := range requests {
				args, err := os.ReadFile(file)
				if call := strings.TrimSuffix(file, ".request"); errors.Join(err, os.Remove(file)) == nil {
					running.Go(func() { answer(call, handle(ctx, strings.Fields(string(args)))) })
				}
			}
			return false, ""
		})
	})
	return filepath.Join(dir, name), l.onClose(func() error { cancel(); running.Wait(); return nil })
}

func answer(call string, err error) {
	var text []byte
	if err != nil {
		text = []byte(err.Error())
	}
	if os.WriteFile(call+".answer", text, 0o644) == nil { // otherwise the lab has ended
		_ = os.Rename(call+".answer", call+".result")
	}
}

// Upgrade stops the server cleanly, and starts it with another program. For MariaDB it also runs
// mariadb-upgrade.
func (s *Server) Upgrade(ctx context.Context, program string) error {
	if err := errors.Join(s.Exec(ctx, "SET GLOBAL innodb_fast_shutdown=1"), s.Stop(ctx)); err != nil {
		return err
	}
	s.program, s.Process.opts.Path = program, program
	if err := s.Start(ctx); err != nil || s.Flavor() != MariaDB {
		return err
	}
	tool, err := toolOf(program, "mariadb-upgrade")
	if err != nil {
		return err
	}
	out, err := s.opts.Host.Output(exec.CommandContext(ctx, tool, "--no-defaults", "--host="+s.Host,
		fmt.Sprint("--port=", s.Port),
		"--user="+RootUser.Name, "--password="+RootUser.Password, "--skip-ssl", "--force"))
	if err != nil {
		return fmt.Errorf("mariadb-upgrade of %s: %w\n%s", s.Name, err, out)
	}
	return nil
}

// WriteShell writes a program that acts like ssh with a forced command on the host of a MariaDB
// server. The clients log in to this server, and `systemctl` calls a [Lab.Service] with the verb
// and the address.
func (s *Server) WriteShell(file, forced, service string) error {
	home := filepath.Join(s.Dir(), "shell")
	backup, err := toolOf(s.program, "mariadb-backup")
	return errors.Join(err, os.MkdirAll(home, 0o755),
		os.WriteFile(filepath.Join(home, "my.cnf"),
			fmt.Appendf(nil, "[client]\nhost=%s\nport=%d\nuser=%s\npassword=%s\nskip-ssl\n",
				s.Host, s.Port, RootUser.Name, RootUser.Password), 0o600),
		os.WriteFile(filepath.Join(home, "systemctl"), fmt.Appendf(nil, "#!/bin/sh\nexec %s $1 %s\n", service, s.Addr),
			0o755),
		os.WriteFile(filepath.Join(home, "config"), []byte("ALLOW_COPY=yes DATA_OWNER=$(id -un)\n"), 0o600),
		os.WriteFile(file, fmt.Appendf(nil,
			"#!/bin/sh\nREMORA_HOST_DIR=%s MYSQL_HOME=%[1]s PATH=%[1]s:%s:$PATH exec %s \"$1\"\n", home,
			filepath.Dir(backup), forced), 0o755))
}
