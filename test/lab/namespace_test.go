package lab

import (
	"errors"
	"os"
	"sync"
	"testing"
	"time"
)

// A goroutine that waits can continue on another thread, and so outside of the lab's network.
func TestAVisitStaysInItsNamespace(t *testing.T) {
	ns, err := newNamespace()
	if errors.Is(err, ErrNoNetwork) {
		t.Skip(err)
	}
	defer ns.file.Close()
	inside, insideErr := os.Readlink(ns.path())
	outside, outsideErr := os.Readlink("/proc/thread-self/ns/net")
	if err := errors.Join(insideErr, outsideErr); err != nil {
		t.Fatal(err)
	}
	expect := func(want string) error {
		time.Sleep(time.Millisecond)
		got, err := os.Readlink("/proc/thread-self/ns/net")
		if got != want {
			t.Errorf("the thread is in %s, want %s", got, want)
		}
		return err
	}
	var visitors sync.WaitGroup
	for range 50 {
		visitors.Go(func() {
			if err := errors.Join(ns.visit(func() error { return expect(inside) }), expect(outside)); err != nil {
				t.Error(err)
			}
		})
	}
	visitors.Wait()
}
