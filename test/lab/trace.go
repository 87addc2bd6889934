package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The faults in this file strike a part of a process. strace holds or changes its system calls.

// Release ends such a fault.
type Release func(context.Context) error

const (
	fileCalls = "read,pread64,write,pwrite64,fsync,fdatasync"
	forEver   = "delay_enter=3600s"
)

// TracingAvailable returns why this process cannot stop single threads or files, or nil if it can.
func TracingAvailable() error {
	if os.Geteuid() != 0 {
		return errors.New("it needs root")
	}
	_, err := find("strace")
	return err
}

// BusyThreads returns the IDs of the threads that run at least once in a period, in ascending
// order.
func (p *Process) BusyThreads(period time.Duration) (ids []int) {
	before := p.threadTimes()
	time.Sleep(period)
	for id, used := range p.threadTimes() {
		if earlier, existed := before[id]; existed && earlier != used {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

func (p *Process) threadTimes() map[int]string {
	times := map[int]string{}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", p.PID())) // the pattern is valid
	for _, file := range files {
		id, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if text, err := os.ReadFile(file); err == nil { // otherwise the thread has ended
			times[id] = string(text)
		}
	}
	return times
}

// StopThread holds one thread at its next system call.
func (p *Process) StopThread(ctx context.Context, id int) (Release, error) {
	return p.trace(ctx, id, "--inject=all:"+forEver)
}

// HangFiles holds each access to the open files whose names match.
func (p *Process) HangFiles(ctx context.Context, names *regexp.Regexp) (Release, error) {
	return p.traceFiles(ctx, names, "--inject="+fileCalls+":"+forEver)
}

// GarbleFiles changes the first bytes of each read from the open files whose names match. The files
// stay intact.
func (p *Process) GarbleFiles(ctx context.Context, names *regexp.Regexp) (Release, error) {
	return p.traceFiles(ctx, names, "--inject=read,pread64:poke_exit=@arg2=deadbeef")
}

func (p *Process) traceFiles(ctx context.Context, names *regexp.Regexp, injection string) (Release, error) {
	var paths []string
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.PID())) // the pattern is valid
	for _, descriptor := range descriptors {
		if path, err := os.Readlink(descriptor); err == nil && names.MatchString(filepath.Base(path)) {
			paths = append(paths, "--trace-path="+path)
		}
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("%s has no open file that matches %s", p.Name, names)
	}
	return p.trace(ctx, p.PID(), append(paths, "--follow-forks", injection)...)
}

func (p *Process) trace(ctx context.Context, id int, options ...string) (Release, error) {
	path, err := find("strace")
	if err != nil {
		return nil, err
	}
	tracer, err := p.lab.Process(ctx, ProcessOptions{
		Name: fmt.Sprintf("strace-%s-%d", p.Name, time.Now().UnixNano()),
		Path: path,
		Args: append(options, "--output=/dev/null", "--attach="+strconv.Itoa(id)),
		Ready: func(context.Context) (bool, string) {
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", id))
			return err == nil && !strings.Contains(string(status), "TracerPid:\t0\n"), "not attached"
		},
	})
	if err != nil {
		return nil, err
	}
	return tracer.Stop, nil
}
