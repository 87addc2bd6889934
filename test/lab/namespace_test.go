package lab

import (
	"errors"
	"os"
	"sync"
	"testing"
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
		got, err := os.Readlink("/proc/thread-self/ns/net")
		if got != want {
			t.Errorf("the thread is in %s, want %s", got, want)
		}
		return err
	}
	const count = 50
	var visitors, entering sync.WaitGroup
	entering.Add(count)
	awaitOthers := func() error {
		entering.Done()
		entering.Wait()
		return expect(inside)
	}
	for range count {
		visitors.Go(func() {
			if err := errors.Join(ns.visit(awaitOthers), expect(outside)); err != nil {
				t.Error(err)
			}
		})
	}
	visitors.Wait()
}
