package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fakeserver"
	"github.com/remora-ha/remora/test/lab"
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
		w := newWire(c)
		if _, err := io.ReadFull(w, make([]byte, len(fakeserver.Greeting()))); err != nil {
			t.Error(err)
		}
		return w
	}
}

// silent sends nothing until the client disconnects.
func silent(c net.Conn) { _, _ = io.Copy(io.Discard, c) }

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
		if held := w.data.Len(); held > wireLimit+readSize {
			t.Errorf("it holds %d bytes", held)
		}
		return w.data.Len() > wireLimit, fmt.Sprint(w.data.Len(), " bytes held")
	}))
	got := make([]byte, len(sent))
	must(t, within(t, func() error { _, err := io.ReadFull(w, got); return err }))
	if !bytes.Equal(got, sent) {
		t.Error("what is read is not what was sent")
	}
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
