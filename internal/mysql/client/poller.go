package client

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// poller reads from all connections with one goroutine, which ends with the last connection. The
// sidecars of a large fleet keep thousands of idle connections; with a goroutine for each, the
// stacks would be most of the memory. The poller uses an epoll(7) of its own, and the Go runtime
// waits for the descriptor of that.
type poller struct {
	mu    sync.Mutex
	wires map[int]*wire // by their descriptors
	epoll *os.File      // nil without connections
	fd    int           // of epoll
}

// sockets is the poller of this process.
var sockets poller

// eventsAtOnce limits the events that the kernel returns at once.
const eventsAtOnce = 128

// add starts reading from a wire. Its socket must be open until add returns.
func (p *poller) add(w *wire) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.epoll == nil {
		if err := p.open(); err != nil {
			return err
		}
	}
	event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP, Fd: int32(w.fd)}
	if err := unix.EpollCtl(p.fd, unix.EPOLL_CTL_ADD, w.fd, &event); err != nil {
		p.closeUnused()
		return os.NewSyscallError("epoll_ctl", err)
	}
	p.wires[w.fd] = w
	return nil
}

// remove stops reading from a wire. Call it before its socket is closed: the next socket may get
// the same descriptor.
func (p *poller) remove(w *wire) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.wires[w.fd] != w {
		return
	}
	delete(p.wires, w.fd)
	_ = unix.EpollCtl(p.fd, unix.EPOLL_CTL_DEL, w.fd, nil) // fails if it was removed
	p.closeUnused()
}

// open starts the goroutine. The caller holds p.mu.
func (p *poller) open() error {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("epoll_create1", err)
	}
	// os.NewFile only lets the runtime wait for non-blocking descriptors.
	if err := unix.SetNonblock(fd, true); err != nil {
		_ = unix.Close(fd)
		return os.NewSyscallError("fcntl", err)
	}
	epoll := os.NewFile(uintptr(fd), "epoll")
	raw, err := epoll.SyscallConn()
	if err == nil {
		err = epoll.SetReadDeadline(time.Time{}) // fails if the runtime cannot wait for it
	}
	if err != nil {
		_ = epoll.Close()
		return err
	}
	p.epoll, p.fd, p.wires = epoll, fd, map[int]*wire{}
	go p.run(raw, p.wires)
	return nil
}

// closeUnused ends the goroutine if there are no connections. The caller holds p.mu.
func (p *poller) closeUnused() {
	if len(p.wires) == 0 {
		_ = p.epoll.Close()
		p.epoll = nil
	}
}

// run reads until the epoll is closed. Each epoll has its own map of wires, so no two goroutines
// read the same wire.
func (p *poller) run(epoll syscall.RawConn, wires map[int]*wire) {
	events := make([]unix.EpollEvent, eventsAtOnce)
	for {
		var n int
		var failure error
		err := epoll.Read(func(fd uintptr) (done bool) {
			n, failure = unix.EpollWait(int(fd), events, 0)
			for errors.Is(failure, unix.EINTR) {
				n, failure = unix.EpollWait(int(fd), events, 0)
			}
			return n != 0
		})
		if err != nil || failure != nil {
			return
		}
		for _, e := range events[:n] {
			p.mu.Lock()
			w := wires[int(e.Fd)]
			p.mu.Unlock()
			// If the socket was closed meanwhile, this may be another wire, from which nothing can
			// be read.
			if w != nil {
				w.receive()
			}
		}
	}
}
