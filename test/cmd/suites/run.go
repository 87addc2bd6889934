package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"gotest.tools/gotestsum/testjson"

	"github.com/remora-ha/remora/test/lab"
)

// logDir gets the events of `go test -json` of each stage.
const logDir = "bin/test-logs"

// leanMySQL are options that make the start of MySQL faster. They leave out statistics that
// no test reads. The doublewrite buffer stays on, because a kill can tear a page.
func leanMySQL() string {
	options := "--innodb-doublewrite-pages=8 --innodb-log-writer-threads=OFF --performance-schema-max-file-instances=100"
	for _, name := range []string{"error-size", "digests-size", "accounts-size", "hosts-size", "users-size",
		"max-memory-classes", "max-stage-classes", "max-statement-classes", "events-statements-history-size",
		"events-statements-history-long-size", "events-stages-history-long-size", "events-waits-history-long-size",
		"events-transactions-history-long-size"} {
		options += " --performance-schema-" + name + "=0"
	}
	return options
}

func (o *options) runStage(ctx context.Context, s *stage, out io.Writer) *result {
	r := &result{stage: s.name, tests: &testjson.Execution{}}
	if o.filter != "" && o.only == "" && !s.takesFilter() {
		r.unavailable = "RUN selects other tests"
		return r
	}
	if s.needsProxySQL && lacksProxySQL(ctx) {
		r.unavailable = "it needs a REAL ProxySQL in PROXYSQL_BIN, and the simulator cannot replace it"
		fmt.Fprintln(out, "  not run:", r.unavailable)
		return r
	}
	env := o.environment()
	if s.server != "" {
		program, err := s.server.Program()
		if err != nil && s.fallback != "" {
			fmt.Fprintf(out, "  using %s instead: %v\n", s.fallback, err)
			program, err = s.fallback.Program()
		}
		if err != nil {
			r.unavailable = err.Error()
			fmt.Fprintln(out, "  not run:", err)
			return r
		}
		r.programs, r.err = programsOf(ctx, s.server.Flavor(), program)
		if r.err != nil {
			return r
		}
		env = append(env, o.serverEnvironment(s.server.Flavor(), program)...)
	}
	env = append(env, s.env...)
	if s.command == "" {
		r.err = o.goTest(ctx, s, env, r, out)
		if r.err == nil && r.passed() == 0 && o.filter == "" {
			r.err = errors.New("no test has run")
		}
		return r
	}
	cmd := command(ctx, env, "bash", "-c", s.command)
	cmd.Stdout = os.Stdout
	r.isCommand, r.err = true, cmd.Run()
	return r
}

// lacksProxySQL is false for a ProxySQL that does not run, so that its stage fails.
func lacksProxySQL(ctx context.Context) bool {
	path, _, err := lab.ProxySQL(ctx)
	return path == "" && err == nil
}

func (o *options) environment() []string {
	long := ""
	if o.suite == longSuite {
		long = "1"
	}
	programs := "required"
	if o.packages != "" { // the Makefile does not know what these need, so the summary names what is missing
		programs = ""
	}
	// A stored failure of rapid would make the next run differ from this one.
	return append(os.Environ(), "REMORA_LAB="+programs, "REMORA_LONG="+long, "RAPID_NOFAILFILE=true",
		fmt.Sprint("RAPID_SEED=", o.seed), fmt.Sprint("REMORA_SEED=", o.seed))
}

func (o *options) serverEnvironment(flavor lab.Flavor, program string) []string {
	var env []string
	if o.packages == "" { // otherwise the caller has chosen the flavor
		env = append(env, "REMORA_FLAVOR="+string(flavor))
	}
	if flavor == lab.MariaDB {
		return append(env, "MARIADBD="+program)
	}
	if o.suite != longSuite {
		env = append(env, "REMORA_MYSQLD_OPTIONS="+leanMySQL()+" "+os.Getenv("REMORA_MYSQLD_OPTIONS"))
	}
	return append(env, "MYSQLD="+program)
}

var serverVersion = regexp.MustCompile(`Ver (\d+\.\d+\.\d+)`)

// programsOf names the versions of the server and the proxy that the labs of a stage start.
func programsOf(ctx context.Context, flavor lab.Flavor, server string) (string, error) {
	out, err := exec.CommandContext(ctx, server, "--no-defaults", "--version").Output()
	if err != nil {
		return "", fmt.Errorf("ask %s for its version: %w", server, err)
	}
	version := serverVersion.FindSubmatch(out)
	if version == nil {
		return "", fmt.Errorf("ask %s for its version: it says %q", server, out)
	}
	path, proxy, err := lab.ProxySQL(ctx)
	if path == "" {
		proxy = "simulator"
	}
	return fmt.Sprintf("%s %s, ProxySQL %s", flavor, version[1], proxy), err
}

func (o *options) goTest(ctx context.Context, s *stage, env []string, r *result, out io.Writer) error {
	// Go's cache of results does not know the programs that tests start. The linters include vet.
	args := slices.Concat([]string{"go", "test", "-json", "-count=1", "-vet=off", "-timeout=40m"},
		strings.Fields(s.flags))
	if o.suite == longSuite {
		args = append(args, "-timeout=5h")
	}
	if o.filter != "" {
		args = append(args, "-run", o.filter)
	}
	if s.inBackground {
		args = slices.Concat([]string{"nice", "-n", "19"}, args)
	}
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(logDir, o.suite+"."+s.name+".json"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := command(ctx, env, args[0], slices.Concat(args[1:], s.packages)...)
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	format := "pkgname"
	if len(s.packages) == 1 {
		format = "testname"
	}
	readErr := r.read(io.TeeReader(events, log), progress{
		EventFormatter: testjson.NewEventFormatter(out, format, testjson.FormatOptions{}), out: out,
		showsFigures: o.suite == longSuite})
	return errors.Join(readErr, cmd.Wait())
}

// command returns a command whose processes all get SIGINT when ctx ends, so that labs clean up.
func command(ctx context.Context, env []string, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Stderr = env, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	return cmd
}
