package lab

import "runtime"

// spawner starts processes from one operating system thread that lives as long as the lab. The
// kernel sends a child its parent-death signal when the thread that started it ends, not the
// process.
type spawner struct {
	jobs   chan func()
	done   chan struct{}
	mounts bool // the thread has a mount namespace of its own
}

func newSpawner() *spawner {
	s := &spawner{jobs: make(chan func()), done: make(chan struct{})}
	go func() {
		defer close(s.done)
		runtime.LockOSThread() // never unlocked: the thread may have its own namespaces
		for job := range s.jobs {
			job()
		}
	}()
	return s
}

// run calls f on the thread and waits for it.
func (s *spawner) run(f func()) {
	finished := make(chan struct{})
	s.jobs <- func() {
		defer close(finished)
		f()
	}
	<-finished
}

func (s *spawner) close() {
	close(s.jobs)
	<-s.done
}
