package client

import (
	"testing"

	"github.com/remora-ha/remora/test/fakeserver"
)

// FuzzGreeting reads random greetings of a server.
func FuzzGreeting(f *testing.F) {
	f.Add(fakeserver.Greeting(), 7)
	f.Add(fakeserver.Packet(0, "\xff\x10\x04Too many connections"), 5)
	f.Fuzz(func(t *testing.T, b []byte, at int) {
		w := &wire{}
		for _, part := range [][]byte{b[:uint(at)%uint(len(b)+1)], b[uint(at)%uint(len(b)+1):]} {
			if !w.greeted && w.greet(part) != nil {
				return
			}
		}
	})
}
