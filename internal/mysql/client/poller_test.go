package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/fakeserver"
)

// peers returns a function that connects to a peer. The peer sends a greeting and then calls
// handle.
func peers(t *testing.T, handle func(c net.Conn)) (dial func() *wire) {
	addr := fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) {
		if _, err := c.Write(fakeserver.Greeting()); err == nil {
			handle(c)
		}
	})
	return func() *wire {
		c, err := net.Dial("tcp", string(addr))
		if err != nil {
			t.Error(err)
			return nil
		}
		w, err := newWire(c.(*net.TCPConn))
		if err == nil {
			_, err = io.ReadFull(w, make([]byte, len(fakeserver.Greeting())))
		}
		if err != nil {
			t.Error(err)
		}
		return w
	}
}

// silent sends nothing until the client disconnects.
func silent(c net.Conn) { _, _ = io.Copy(io.Discard, c) }

func TestOneGoroutineReadsAllConnections(t *testing.T) {
	const n = 200
	dial := peers(t, silent)
	first := dial() // this starts the poller
	before := runtime.NumGoroutine()
	wires := []*wire{first}
	for range n {
		wires = append(wires, dial())
	}
	// In this test, each simulated server has a goroutine.
	if grown := runtime.NumGoroutine() - before; grown > n+n/10 {
		t.Errorf("%d connections have %d goroutines besides their peers'", n, grown-n)
	}
	for _, w := range wires {
		must(t, w.Close())
	}
	// TestMain checks that the poller ends with the last connection.
	sockets.mu.Lock()
	defer sockets.mu.Unlock()
	if sockets.epoll != nil {
		t.Error("it polls for nothing")
	}
}

func TestUnreadDataAreLimited(t *testing.T) {
	sent := make([]byte, 16*wireLimit)
	for i := range len(sent) / 4 {
		binary.LittleEndian.PutUint32(sent[4*i:], uint32(i))
	}
	w := peers(t, func(c net.Conn) {
		_, _ = c.Write(sent)
		silent(c)
	})()
	defer func() { _ = w.Close() }()
	must(t, lab.Eventually(testContext(t), "a full wire", time.Millisecond, func() (bool, string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.full, fmt.Sprint(w.unread(), " bytes held")
	}))
	// A full wire reads nothing more, and reused chunks are not larger than this.
	if held := len(w.data.b); held > wireLimit+4*chunkSize {
		t.Errorf("it holds %d bytes", held)
	}
	got := make([]byte, len(sent))
	must(t, within(t, func() error { _, err := io.ReadFull(w, got); return err }))
	if !bytes.Equal(got, sent) {
		t.Error("what is read is not what was sent")
	}
}

// The next socket can get the descriptor of a closed one, while events of the closed one are still
// pending.
func TestReusedDescriptorsDoNotMixConnections(t *testing.T) {
	dial := peers(t, func(c net.Conn) { _, _ = io.Copy(c, c) })
	stay := dial()
	defer func() { _ = stay.Close() }()
	var clients sync.WaitGroup
	for client := range 8 {
		clients.Go(func() {
			for round := range 200 {
				w := dial()
				if w == nil {
					return
				}
				sent := fmt.Appendf(nil, "%d of client %d", round, client)
				got := make([]byte, len(sent))
				_, err := w.Write(sent)
				if err == nil && round%3 > 0 { // otherwise the answer arrives after the connection was closed
					err = within(t, func() error { _, err := io.ReadFull(w, got); return err })
					if err == nil && !bytes.Equal(got, sent) {
						err = fmt.Errorf("%q for %q", got, sent)
					}
				}
				if err != nil {
					t.Error(err)
				}
				_ = w.Close()
			}
		})
	}
	clients.Wait()
}

// within calls f. The test fails if f does not return in time.
func within(t *testing.T, f func() error) error {
	ctx, cancel := context.WithTimeout(t.Context(), testLimit)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
