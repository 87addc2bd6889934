package lab

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// namespace is an unnamed network namespace. It exists as long as a process holds its file or runs
// in it, so it never outlives its lab.
type namespace struct{ file *os.File }

// newNamespace creates a namespace in which all interfaces are down, including loopback.
func newNamespace() (ns *namespace, err error) {
	onNewThread(func() {
		if err = unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return
		}
		var f *os.File
		if f, err = os.Open("/proc/thread-self/ns/net"); err == nil {
			ns = &namespace{file: f}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("make a network namespace: %w: %w", ErrNoNetwork, err)
	}
	return ns, nil
}

// path names the namespace for other processes.
func (ns *namespace) path() string {
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), ns.file.Fd())
}

func (ns *namespace) enter() error {
	if err := unix.Setns(int(ns.file.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter a network namespace: %w", err)
	}
	return nil
}

// do runs f in the namespace. Sockets that f opens stay in the namespace after f returns.
func (ns *namespace) do(f func() error) (err error) {
	onNewThread(func() {
		if err = ns.enter(); err == nil {
			err = f()
		}
	})
	return err
}

// visit runs f in the namespace and then leaves it. A namespace belongs to a thread, so the
// goroutine keeps its thread meanwhile.
func (ns *namespace) visit(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return fmt.Errorf("enter a network namespace: %w", err)
	}
	defer home.Close()
	if err := ns.enter(); err != nil {
		return err
	}
	err = f()
	if stuck := (&namespace{file: home}).enter(); stuck != nil {
		runtime.LockOSThread() // no other goroutine may get this thread
		return errors.Join(err, stuck)
	}
	return err
}

// onNewThread runs f on an operating system thread that ends with it: the runtime destroys the
// thread of a goroutine that ends without unlocking it.
func onNewThread(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		f()
	}()
	<-done
}
