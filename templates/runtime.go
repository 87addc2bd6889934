package templates

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/dial"
)

// The errors of Switch; test with errors.Is.
var (
	// ErrSocket: the socket refused or closed the connection, or did not answer in time.
	ErrSocket = errors.New("no valid reply from HAProxy's socket")
	// ErrNoBackend: HAProxy runs without the writer backend of the cluster. A reload with a newer
	// file solves that.
	ErrNoBackend = errors.New("HAProxy has no writer backend for the cluster")
	// ErrNotSwitched: HAProxy accepted all commands, but does not show the wanted state.
	ErrNotSwitched = errors.New("HAProxy has not moved all traffic to the new primary")
)

// errStarting means that the master lists a worker, but passes no commands to it. From HAProxy 3.1
// on, a worker starts before it reads the file.
var errStarting = errors.New("the worker is not ready")

const (
	answerLimit        = 16 << 20 // maximum size of an answer, in bytes
	quoteLimit         = 300      // maximum length of an answer in an error, in characters
	endSessionAttempts = 20       // number of attempts, because sessions that are just starting are not listed yet
)

// The bits of srv_admin_state for a server without traffic: maintenance by command, by tracking, or
// by name resolution.
const maintenance = 0x01 | 0x02 | 0x20 | 0x40

// draining is the bit of srv_admin_state for a server that gets no new connections.
const draining = 0x08

var clusterName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)

// Switch makes HAProxy send the writes of a cluster to the writer of an assignment, or nowhere. The
// socket is that of HAProxy's master or its stats socket.
//
// Switch sets the server to maintenance and ends its sessions before it changes the address, so
// nobody continues to write to the old one. With the socket of the master, this includes workers
// from before a reload. If the state is already as wanted, nothing happens and sessions continue.
// The time limit is that of ctx.
func Switch(ctx context.Context, socket string, a Assignment) error {
	cluster, writer := a.Cluster, a.Writer
	if !clusterName.MatchString(cluster) {
		return fmt.Errorf("cannot update HAProxy: invalid cluster name %q", cluster)
	}
	s := &haproxy{socket: socket, server: cluster + "_writer/writer", backend: cluster + "_writer"}
	if err := s.resolveWriter(ctx, writer); err != nil {
		return fmt.Errorf("cannot point HAProxy to writer %q in cluster %s: %w", writer, cluster, err)
	}
	for {
		if err := s.switchWorkers(ctx, a); !errors.Is(err, errStarting) || !async.Sleep(ctx, workerPoll) {
			return err
		}
	}
}

// switchWorkers is one attempt of Switch.
func (s *haproxy) switchWorkers(ctx context.Context, a Assignment) error {
	workers, old, err := s.workers(ctx)
	if err != nil {
		return fmt.Errorf("switch HAProxy: %w", err)
	}
	var errs []error
	change := s.switchWorker
	if a.Drains {
		change, old = s.drainWorker, nil
	}
	for _, w := range workers {
		errs = append(errs, change(ctx, w))
	}
	for _, w := range old {
		errs = append(errs, s.endOldSessions(ctx, w))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("cannot update HAProxy for cluster %s (writer: %s): %w", a.Cluster, cmp.Or(a.Writer, "none"), err)
	}
	return nil
}

// haproxy contains the data of one switch.
type haproxy struct {
	socket, backend, server string
	ip, port                string   // address of the writer; empty: no writer
	others                  []string // all addresses of its name; a name server may change their order
}

// serverState is a server in the output of `show servers state`.
type serverState struct {
	ip, port   string
	up, drains bool
}

// resolveWriter finds the IP address of the writer, because the socket accepts no names.
func (s *haproxy) resolveWriter(ctx context.Context, writer string) error {
	if writer == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(writer)
	if err != nil {
		return err
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("port %q", port)
	}
	s.others, err = dial.Lookup(ctx, host)
	if err != nil {
		return err
	}
	host = s.others[0]
	ip := net.ParseIP(host)
	if ip == nil { // an address with a zone, such as fe80::1%eth0
		return fmt.Errorf("HAProxy does not support the address %q", host)
	}
	s.ip, s.port = ip.String(), port
	return nil
}

// workers returns the command prefixes of the present workers, and of those from before a reload.
func (s *haproxy) workers(ctx context.Context) (now, old []string, err error) {
	answer, err := s.ask(ctx, "show proc")
	if err != nil {
		return nil, nil, err
	}
	if !strings.HasPrefix(answer, "#<PID>") {
		return []string{""}, nil, nil // a stats socket belongs to one worker
	}
	section := ""
	for line := range strings.Lines(answer) {
		fields := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "# "):
			section = strings.TrimSpace(line)
		case len(fields) < 2 || fields[1] != "worker":
			continue
		case section == "# workers":
			now = append(now, "@!"+fields[0]+" ")
		case section == "# old workers":
			old = append(old, "@!"+fields[0]+" ")
		}
	}
	if len(now) == 0 {
		return nil, nil, fmt.Errorf("%w: the master process has no workers", ErrNoBackend)
	}
	return now, old, nil
}

// generation returns a text that identifies the present workers. It changes with each reload. It
// also returns an error if they do not accept commands yet.
func (s *haproxy) generation(ctx context.Context) (string, error) {
	now, _, err := s.workers(ctx)
	if err != nil {
		return "", err
	}
	answer, err := s.ask(ctx, now[0]+"show info")
	if err != nil || now[0] != "" {
		return strings.Join(now, ""), err
	}
	for line := range strings.Lines(answer) {
		if pid, ok := strings.CutPrefix(line, "Pid: "); ok {
			return strings.TrimSpace(pid), nil
		}
	}
	return "", fmt.Errorf("%w: expected a process ID from `show info`, but got %q", ErrSocket,
		phrase.Clip(strings.TrimSpace(answer), quoteLimit))
}

// switchWorker switches one worker to the writer.
func (s *haproxy) switchWorker(ctx context.Context, worker string) error {
	have, err := s.state(ctx, worker)
	if err != nil {
		return err
	}
	keepsSessions, said := s.at(have) && have.up, ""
	if (s.ip == "" && !have.up) || (keepsSessions && !have.drains) {
		return nil
	}
	if !keepsSessions {
		if said, err = s.close(ctx, worker); err != nil {
			return err
		}
	}
	if s.ip != "" {
		more, err := s.send(ctx, worker, fmt.Sprintf("set server %s addr %s port %s", s.server, s.ip, s.port),
			"set server "+s.server+" state ready")
		if err != nil {
			return err
		}
		said += more
	}
	have, err = s.state(ctx, worker)
	switch {
	case err != nil:
		return err
	case s.ip == "" && have.up, s.ip != "" && (!have.up || have.drains || !s.at(have)):
		state := "down"
		if have.up {
			state = "up"
		}
		return fmt.Errorf("%w: the backend server points to %s and is %s; HAProxy replied: %q", ErrNotSwitched,
			net.JoinHostPort(have.ip, have.port), state,
			phrase.Clip(strings.TrimSpace(said), quoteLimit))
	}
	return nil
}

// drainWorker gives the writer of one worker no new connections.
func (s *haproxy) drainWorker(ctx context.Context, worker string) error {
	have, err := s.state(ctx, worker)
	if err != nil || !have.up || have.drains {
		return err
	}
	said, err := s.send(ctx, worker, "set server "+s.server+" state drain")
	if err != nil {
		return err
	}
	if have, err = s.state(ctx, worker); err == nil && !have.drains {
		err = fmt.Errorf("%w: the backend server still gets connections; HAProxy replied: %q", ErrNotSwitched,
			phrase.Clip(said, quoteLimit))
	}
	return err
}

// endOldSessions ends the sessions of an old worker to another writer.
func (s *haproxy) endOldSessions(ctx context.Context, worker string) error {
	have, err := s.state(ctx, worker)
	if err != nil {
		// The worker may have ended, or its file did not contain the cluster.
		if _, old, werr := s.workers(ctx); (werr == nil && !slices.Contains(old, worker)) || errors.Is(err, ErrNoBackend) {
			return nil
		}
		return err
	}
	if s.at(have) {
		return nil
	}
	// A stopped proxy accepts no commands for its servers ("Proxy is disabled"), but it accepts them
	// for each session.
	for range endSessionAttempts {
		answer, err := s.ask(ctx, worker+"show sess")
		if err != nil {
			return err
		}
		ids := s.sessions(answer)
		if len(ids) == 0 {
			return nil
		}
		for _, id := range ids {
			if _, err := s.ask(ctx, worker+"shutdown session "+id); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("%w: an old worker still has connections to %s",
		ErrNotSwitched, net.JoinHostPort(have.ip, have.port))
}

// sessions returns the IDs of the sessions to the cluster's writer in the output of `show sess`.
func (s *haproxy) sessions(answer string) []string {
	var ids []string
	for line := range strings.Lines(answer) {
		id, rest, ok := strings.Cut(line, ": ")
		fields := strings.Fields(rest)
		if ok && slices.Contains(fields, "be="+s.backend) && slices.Contains(fields, "srv=writer") {
			ids = append(ids, id)
		}
	}
	return ids
}

func (s *haproxy) at(have serverState) bool {
	return s.ip != "" && (have.ip == s.ip || slices.Contains(s.others, have.ip)) && have.port == s.port
}

// close sets the server to maintenance and ends its sessions, even if the configuration file has no
// on-marked-down shutdown-sessions.
func (s *haproxy) close(ctx context.Context, worker string) (string, error) {
	return s.send(ctx, worker, "set server "+s.server+" state maint", "shutdown sessions server "+s.server)
}

// state reads the state of the cluster's writer.
func (s *haproxy) state(ctx context.Context, worker string) (serverState, error) {
	answer, err := s.ask(ctx, worker+"show servers state "+s.backend)
	if err != nil {
		return serverState{}, err
	}
	var names []string
	for line := range strings.Lines(answer) {
		fields := strings.Fields(line)
		if len(fields) > 0 && fields[0] == "#" {
			names = fields[1:]
			continue
		}
		row := map[string]string{}
		for i := range min(len(names), len(fields)) {
			row[names[i]] = fields[i]
		}
		if row["be_name"] != s.backend || row["srv_name"] != "writer" {
			continue
		}
		admin, err := strconv.ParseUint(row["srv_admin_state"], 10, 16)
		if err != nil {
			return serverState{}, fmt.Errorf("%w: unexpected srv_admin_state %q", ErrSocket, row["srv_admin_state"])
		}
		return serverState{ip: row["srv_addr"], port: row["srv_port"], up: admin&maintenance == 0,
			drains: admin&draining != 0}, nil
	}
	return serverState{}, fmt.Errorf("%w: it said %q", ErrNoBackend, phrase.Clip(strings.TrimSpace(answer), quoteLimit))
}

// send sends commands whose answers matter only in errors.
func (s *haproxy) send(ctx context.Context, worker string, commands ...string) (said string, err error) {
	for _, c := range commands {
		answer, err := s.ask(ctx, worker+c)
		if err != nil {
			return said, err
		}
		said += strings.TrimSpace(answer)
	}
	return said, nil
}

// ask sends one command over a new connection.
func (s *haproxy) ask(ctx context.Context, line string) (string, error) {
	fail := func(err error) (string, error) {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return "", fmt.Errorf("%w: %s, %q: %w", ErrSocket, s.socket, line, err)
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", s.socket)
	if err != nil {
		return fail(err)
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if _, err := io.WriteString(conn, line+"\n"); err != nil {
		return fail(err)
	}
	// The master's socket keeps the connection open until it sees the end of the commands.
	if err := conn.(*net.UnixConn).CloseWrite(); err != nil {
		return fail(err)
	}
	answer, err := io.ReadAll(io.LimitReader(conn, answerLimit))
	if err != nil {
		return fail(err)
	}
	if strings.HasPrefix(string(answer), "Can't find the target PID") {
		return fail(errStarting)
	}
	return string(answer), nil
}
