package async

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Signal notifies its listeners. Several notifications that a watcher has not read count as one.
type Signal struct {
	mu        sync.Mutex
	listeners []*listener // a slice, because there are thousands of signals with few listeners
}

type listener struct{ wake func() }

// Watch returns a channel that gets a value after each Notify, and a function that ends this.
func (s *Signal) Watch() (<-chan struct{}, func()) {
	ch := make(chan struct{}, 1)
	return ch, s.listen(func() {
		select {
		case ch <- struct{}{}:
		default:
		}
	})
}

// listen calls a function at each Notify until the returned function is called. The function must
// not block.
func (s *Signal) listen(wake func()) (end func()) {
	l := &listener{wake}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listeners = append(s.listeners, l)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.listeners = slices.DeleteFunc(s.listeners, func(x *listener) bool { return x == l })
	}
}

// Notify calls every listener.
func (s *Signal) Notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		l.wake()
	}
}

// Signals has one Signal for each cluster, so that a change does not wake thousands of listeners.
type Signals struct {
	mu sync.Mutex
	of map[string]*Signal // by cluster; "": all clusters
}

// Fleet is a name for [Signals.Watch] that gets only the notifications for all listeners.
const Fleet = "*"

// Watch is [Signal.Watch] for a cluster, or for all clusters if the name is "".
func (n *Signals) Watch(cluster string) (<-chan struct{}, func()) { return n.signal(cluster).Watch() }

// Listen calls a function after each change of a cluster, until end is called. It must not block.
func (n *Signals) Listen(cluster string, wake func()) (end func()) {
	return n.signal(cluster).listen(wake)
}

func (n *Signals) signal(cluster string) *Signal {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.of == nil {
		n.of = map[string]*Signal{}
	}
	if n.of[cluster] == nil {
		n.of[cluster] = &Signal{}
	}
	return n.of[cluster]
}

// Notify notifies the listeners of some clusters. Without arguments it notifies all listeners.
func (n *Signals) Notify(clusters ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(clusters) == 0 {
		for _, s := range n.of {
			s.Notify()
		}
		return
	}
	for _, cluster := range append(clusters, "") {
		if s := n.of[cluster]; s != nil {
			s.Notify()
		}
	}
}

// Sleep waits for the duration. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Abandonable runs a function that cannot be cancelled, such as a write to a disk, and returns true
// when it has ended. After the limit or the end of ctx it returns false, and the function
// continues. Then the caller must not use the variables that the function sets.
func Abandonable(ctx context.Context, limit time.Duration, do func()) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	done := make(chan struct{})
	go func() { do(); close(done) }()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// Each runs one loop for each name until ctx ends. It calls names again after each signal on
// changed. Then it starts the loops of new names, and ends those of the others and waits for them.
func Each(ctx context.Context, changed <-chan struct{}, names func() []string, run func(context.Context, string)) {
	stops := map[string]func(){}
	for {
		wanted := map[string]bool{}
		if ctx.Err() == nil {
			for _, name := range names() {
				wanted[name] = true
			}
		}
		for name, stop := range stops {
			if !wanted[name] {
				stop()
				delete(stops, name)
			}
		}
		for name := range wanted {
			if stops[name] == nil {
				stops[name] = start(ctx, func(ctx context.Context) { run(ctx, name) })
			}
		}
		if ctx.Err() != nil && len(stops) == 0 {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// start runs a loop. The returned function ends it and waits for it.
func start(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}
