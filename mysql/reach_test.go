package mysql

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/fakeserver"
)

// drip writes one byte at each interval.
func drip(c net.Conn, end <-chan struct{}, b []byte, every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for i := range b {
		select {
		case <-end:
			return
		case <-tick.C:
		}
		if _, err := c.Write(b[i : i+1]); err != nil {
			return
		}
	}
	<-end
}

func TestReachDependsOnTheAnswer(t *testing.T) {
	runParallel(t)
	for _, c := range []struct {
		name  string
		serve func(c net.Conn, end <-chan struct{})
		want  topology.Reach
		soon  bool // the result must not wait for the deadline
		says  string
	}{
		{"accepts and never answers", func(c net.Conn, end <-chan struct{}) { <-end }, topology.TimedOut, false,
			"no response within"},
		{"closes the connection at once", func(net.Conn, <-chan struct{}) {}, topology.Refused, true, "closed the connection"},
		{"resets the connection", func(c net.Conn, _ <-chan struct{}) {
			_ = c.(*net.TCPConn).SetLinger(0)
		}, topology.Refused, true, ""},
		{"speaks HTTP", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			<-end
		}, topology.InvalidAnswer, true, "invalid data from the server"},
		{"speaks SSH", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write([]byte("SSH-2.0-OpenSSH_9.2p1\r\n"))
			<-end
		}, topology.InvalidAnswer, true, ""},
		{"greets with a truncated packet", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write(fakeserver.Packet(0, "\x0a8.0.36\x00\x01\x02\x03\x04ab"))
			<-end
		}, topology.InvalidAnswer, true, ""},
		{"greets with an empty packet", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write([]byte{0, 0, 0, 0, 10})
			<-end
		}, topology.InvalidAnswer, true, ""},
		{"greets with an unterminated version", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write(fakeserver.Packet(0, "\x0a"+strings.Repeat("8", 9000)))
			<-end
		}, topology.InvalidAnswer, true, ""},
		{"has no free connection", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write(fakeserver.Packet(0, "\xff\x10\x04#08004Too many connections"))
			<-end
		}, topology.Denied, true, "Too many connections"},
		{"has blocked this host", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write(fakeserver.Packet(1, "\xff\x69\x04Host is blocked"))
			<-end
		}, topology.Denied, true, "blocked"},
		{"greets slowly, byte by byte", func(c net.Conn, end <-chan struct{}) {
			drip(c, end, fakeserver.Greeting(), 40*time.Millisecond)
		}, topology.TimedOut, false, ""},
		{"greets and then is not reporting", func(c net.Conn, end <-chan struct{}) {
			_, _ = c.Write(fakeserver.Greeting())
			<-end
		}, topology.TimedOut, false, ""},
		{"greets and closes the connection", func(c net.Conn, _ <-chan struct{}) { _, _ = c.Write(fakeserver.Greeting()) }, topology.Refused,
			true, ""},
		{"accepts the login and then is not reporting", func(c net.Conn, end <-chan struct{}) { fakeserver.AcceptLogin(c); <-end },
			topology.TimedOut, false, ""},
		{"accepts the login and sends an invalid answer", func(c net.Conn, end <-chan struct{}) {
			fakeserver.AcceptLogin(c)
			_, _ = c.Write(fakeserver.Packet(77, "\x01\x02\x03"))
			<-end
		}, topology.InvalidAnswer, true, ""},
		{"answers only some of the queries", func(c net.Conn, end <-chan struct{}) {
			fakeserver.AcceptLogin(c)
			_, _ = c.Write(fakeserver.Packet(1, "\x01"))
			_, _ = c.Write(fakeserver.Packet(2,
				"\x03def\x00\x00\x00\x01a\x00\x0c\x21\x00\x01\x00\x00\x00\xfd\x00\x00\x00\x00\x00"))
			_, _ = c.Write(fakeserver.Packet(3, "\xfe\x00\x00\x0a\x00")) // with the flag that more results follow
			_, _ = c.Write(fakeserver.Packet(4, "\x011"))
			_, _ = c.Write(fakeserver.Packet(5, "\xfe\x00\x00\x0a\x00"))
			<-end
		}, topology.InvalidAnswer, false, "in the middle of a response"},
		{"answers without end", func(c net.Conn, end <-chan struct{}) {
			fakeserver.AcceptLogin(c)
			_, _ = c.Write(fakeserver.Packet(1, "\x01"))
			_, _ = c.Write(fakeserver.Packet(2,
				"\x03def\x00\x00\x00\x01a\x00\x0c\x21\x00\x01\x00\x00\x00\xfd\x00\x00\x00\x00\x00"))
			_, _ = c.Write(fakeserver.Packet(3, "\xfe\x00\x00\x02\x00"))
			var rows []byte // until the packet number starts again
			for n := range 256 {
				rows = append(rows, fakeserver.Packet(byte(4+n), "\x011")...)
			}
			for {
				if _, err := c.Write(rows); err != nil {
					return
				}
			}
		}, topology.InvalidAnswer, true, "exceeds the limit"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			p, _ := prober(t, fakeserver.Serve(t, c.serve), testConfig())
			limit := 250 * time.Millisecond // the result is the same wherever the time ends
			switch {
			case c.soon:
				limit = time.Hour
			case c.want != topology.TimedOut: // the first part of the answer must arrive before
				limit = 5 * time.Second
			}
			v := probeWithin(t, p, limit)
			if v.Reach != c.want || !strings.Contains(v.Error, c.says) {
				t.Errorf("%s: %s; want %s", v.Reach, v.Error, c.want)
			}
			if alive := c.want == topology.Denied || c.want == topology.InvalidAnswer; alive != (v.Failures == 0) {
				t.Errorf("failures: %d", v.Failures)
			}
		})
	}
}

func TestNobodyListens(t *testing.T) {
	p, broke := prober(t, "127.0.0.1:1", testConfig())
	for i := 1; i < 4; i++ {
		if v := probeWithin(t, p, testLimit); v.Reach != topology.Refused || v.Failures != i || v.State != nil {
			t.Errorf("%s, failures %d: %s", v.Reach, v.Failures, v.Error)
		}
	}
	if len(broke) != 0 {
		t.Error("a connection that never was is reported as broken")
	}
}

func TestAProbeThatIsCancelledLearnsNothing(t *testing.T) {
	p, _ := prober(t, fakeserver.Serve(t, func(_ net.Conn, end <-chan struct{}) { <-end }), testConfig())
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(20*time.Millisecond, cancel)
	if v := p.Probe(ctx); v.Reach != topology.Unknown || v.Failures != 0 {
		t.Errorf("%s, failures %d: %s", v.Reach, v.Failures, v.Error)
	}
}

func TestAnInvalidConfigurationSaysNothingAboutTheServer(t *testing.T) {
	cfg := testConfig()
	cfg.TLS = session.TLS{Mode: session.TLSVerify, CA: "/nonexistent.pem"}
	p, _ := prober(t, "127.0.0.1:1", cfg)
	if v := probeWithin(t, p, testLimit); v.Reach != topology.Unknown || !strings.Contains(v.Error, "/nonexistent.pem") {
		t.Errorf("%s: %s", v.Reach, v.Error)
	}
}
