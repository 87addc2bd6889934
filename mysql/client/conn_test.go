package client

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/fakeserver"
	"github.com/remora-ha/remora/test/suite"
)

// For any answer to a statement, the memory must not exceed the size of the received data and the
// limit.
func TestAnswersToStatementsAreLimited(t *testing.T) {
	const end, endMore = "\xfe\x00\x00\x02\x00", "\xfe\x00\x00\x0a\x00"
	once := func(packets ...string) func(net.Conn) {
		return func(c net.Conn) {
			for i, p := range packets {
				_, _ = c.Write(fakeserver.Packet(byte(i+1), p))
			}
		}
	}
	repeated := func(first []string, p ...string) func(net.Conn) {
		return func(c net.Conn) {
			once(first...)(c)
			var b []byte
			for i := range 256 * len(p) { // then the packet numbers start again
				b = append(b, fakeserver.Packet(byte(len(first)+1+i), p[i%len(p)])...)
			}
			for err := error(nil); err == nil; {
				_, err = c.Write(b)
			}
		}
	}
	wide := []string{"\xfc\xe8\x03"}
	for range 1000 {
		wide = append(wide, fakeserver.Column("c"))
	}
	for _, tc := range []struct {
		name   string
		answer func(net.Conn)
	}{
		{"2^40 columns", once("\xfe\x00\x00\x00\x00\x00\x01\x00\x00")},
		{"2^20 columns", once("\xfd\x00\x00\x10")},
		{"2^24 columns", once("\xfd\xff\xff\xff")},
		{"2^32 columns in the second result", once("\x01", fakeserver.Column("a"), end, endMore, "\xfe\x00\x00\x00\x00\x01\x00\x00\x00")},
		{"no result", once(fakeserver.OK)},
		{"two results", once("\x01", fakeserver.Column("a"), end, endMore, "\x01", fakeserver.Column("a"), end, end)},
		{"results without end", repeated(nil, "\x01", fakeserver.Column("a"), end, endMore)},
		{"rows without end", repeated([]string{"\x01", fakeserver.Column("a"), end}, "\xfc\x00\x10"+strings.Repeat("x", 1<<12))},
		{"wide rows without end", repeated(append(wide, end), strings.Repeat("\xfb", 1000))},
	} {
		t.Run(tc.name, func(t *testing.T) {
			at := fakeserver.Serve(t, func(c net.Conn, end <-chan struct{}) {
				fakeserver.AcceptLogin(c)
				tc.answer(c)
				<-end
			})
			s, err := Connect(t.Context(), "remora", login.Options{Server: string(at), Password: "secret"})
			must(t, err)
			defer s.Abandon()
			// This includes the memory of the simulated server.
			if took := fakeserver.Allocated(func() { _, err = s.QueryOne(t.Context(), "SELECT 1") }); took > 256<<20 {
				t.Errorf("it allocated %d MiB", took>>20)
			}
			if !errors.Is(err, sqltext.ErrMalformed) {
				t.Errorf("error %v", err)
			}
		})
	}
}

func TestTheLoginIsLimited(t *testing.T) {
	flood := func(c net.Conn, _ <-chan struct{}) {
		_, _ = c.Write(fakeserver.Greeting())
		_, _ = c.Read(make([]byte, 4096))
		for seq := byte(2); ; seq++ {
			if _, err := c.Write(fakeserver.Packet(seq, strings.Repeat("x", 1<<24-1))); err != nil {
				return
			}
		}
	}
	at := fakeserver.Serve(t, flood)
	began := time.Now()
	var err error
	took := fakeserver.Allocated(func() {
		_, err = Connect(t.Context(), "remora", login.Options{Server: string(at), Password: "secret"})
	})
	// This includes the memory of the simulated server.
	if err == nil || took > 200<<20 {
		t.Errorf("%d MiB in %v, %v", took>>20, time.Since(began), err)
	}
	suite.Within(t, "the refusal", time.Since(began), 30*time.Second)
}

func TestAServerGetsNoLocalFile(t *testing.T) {
	received := make(chan []byte, 1)
	at := fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) {
		fakeserver.AcceptLogin(c)
		_, _ = c.Write(fakeserver.Packet(1, "\xfb/etc/passwd"))
		header := make([]byte, 4)
		_, _ = io.ReadFull(c, header)
		received <- header
	})
	s, err := Connect(t.Context(), "remora", login.Options{Server: string(at), Password: "secret"})
	must(t, err)
	defer s.Abandon()
	if _, err := s.QueryOne(testContext(t), "SELECT 1"); err == nil || uint24(<-received) != 0 {
		t.Errorf("the server got data, or no error: %v", err)
	}
}

// Only a reset makes the kernel stop sending a statement that the network has not delivered.
func TestACancelledStatementResetsTheConnection(t *testing.T) {
	for name, isAnswered := range map[string]bool{"cancelled": false, "answered": true} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(testContext(t))
			defer cancel()
			ended := make(chan error, 1)
			at := fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) {
				fakeserver.AcceptLogin(c) // returns when the statement has arrived
				if isAnswered {
					_, _ = c.Write(fakeserver.Packet(1, fakeserver.OK))
				} else {
					cancel()
				}
				_, err := io.Copy(io.Discard, c)
				ended <- err
			})
			s, err := Connect(testContext(t), "remora", login.Options{Server: string(at), Password: "secret"})
			must(t, err)
			restore := s.DiscardIfCancelled()
			if err := s.Exec(ctx, "STOP REPLICA"); (err == nil) != isAnswered {
				t.Errorf("the statement returned %v", err)
			}
			restore()
			s.Close()
			if err := <-ended; errors.Is(err, syscall.ECONNRESET) == isAnswered {
				t.Errorf("the connection ended with %v", err)
			}
		})
	}
}
