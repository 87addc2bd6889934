package explore

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// This file has the faults of single connections, threads and files. Remora has no names for them.

const (
	connectionText = "a server, and a number that selects one connection to it"
	threadText     = "a number that selects one busy thread"
	fileText       = "binlog, relay, redo or table"
)

// serverFiles are the names of the files of each word in fileText.
var serverFiles = map[string]*regexp.Regexp{
	"binlog": regexp.MustCompile(`^binlog\.\d+$`),
	"relay":  regexp.MustCompile(`^relay\.\d+$`),
	"redo":   regexp.MustCompile(`^(ib_logfile|#ib_redo)\d+$`),
	"table":  regexp.MustCompile(`^writes\.ibd$`),
}

var (
	dropConnection  = disturbConnection(lab.Cut{})
	resetConnection = disturbConnection(lab.Cut{Reset: true})
	slowConnection  = disturbConnection(lab.Cut{Passing: 30})
)

// selectOne returns the element that a number selects.
func selectOne(list []int, number string) (int, error) {
	n, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return 0, err
	}
	if len(list) == 0 {
		return 0, errors.New("there is none")
	}
	return list[int(n)%len(list)], nil
}

// disturbConnection returns an action that applies a cut to the answers of one open connection.
func disturbConnection(how lab.Cut) func(context.Context, *run, call) (undo, error) {
	return func(ctx context.Context, r *run, c call) (undo, error) {
		name, number, _ := strings.Cut(c.text, " ")
		peer, err := r.oneServer(name)
		if err != nil {
			return nil, err
		}
		ports, err := localPorts(ctx, c.component, peer)
		if err != nil {
			return nil, err
		}
		port, err := selectOne(ports, number)
		if err != nil {
			return nil, fmt.Errorf("select a connection: %w", err)
		}
		cut := how
		cut.From, cut.To, cut.Ports = hostsOf(peer), hostsOf(c.component), []int{port}
		return r.cut(ctx, cut)
	}
}

// localPorts returns the ports of the connections of a process to a server.
func localPorts(ctx context.Context, c, peer *component) (ports []int, err error) {
	out, err := c.host.Output(exec.CommandContext(ctx, "ss", "-tnpH", "state", "established", "dst", peer.db.Addr))
	if err != nil {
		return nil, fmt.Errorf("list the connections of %s: %w: %s", c.Name, err, out)
	}
	line := regexp.MustCompile(fmt.Sprintf(`:(\d+) .*pid=%d,`, c.PID()))
	for _, m := range line.FindAllSubmatch(out, -1) {
		port, _ := strconv.Atoi(string(m[1])) // it has only digits
		ports = append(ports, port)
	}
	slices.Sort(ports)
	return ports, nil
}

func stopThread(ctx context.Context, r *run, c call) (undo, error) {
	id, err := selectOne(c.BusyThreads(time.Second/2), c.text)
	if err != nil {
		return nil, fmt.Errorf("select a thread: %w", err)
	}
	r.note("stopping the thread %d of process %d", id, c.PID())
	release, err := c.StopThread(ctx, id)
	return undo(release), err
}

func hangFile(ctx context.Context, _ *run, c call) (undo, error) {
	release, err := c.HangFiles(ctx, serverFiles[c.text])
	return undo(release), err
}

func garbleFile(ctx context.Context, _ *run, c call) (undo, error) {
	release, err := c.GarbleFiles(ctx, serverFiles[c.text])
	return undo(release), err
}
