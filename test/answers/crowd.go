package answers

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// A phase is what happens while clients run.
type phase string

const (
	withoutRemora phase = "without Remora"
	idle          phase = "idle"
	switchover    phase = "switchovers"
	cancelled     phase = "cancelled"
	failover      phase = "failover"
)

// A crowd is a set of clients that run at the same time.
type crowd struct {
	clients []*client
	phase   atomic.Value
	// playing is locked for reading during each round.
	playing sync.RWMutex
	// stop lets each client complete its round, and waits for that. It may be called repeatedly.
	stop func()
}

// startCrowd starts a client for each script, at the address of its proxy.
func startCrowd(ctx context.Context, scripts []*script, addrs []string, first phase) (*crowd, error) {
	c := &crowd{}
	c.phase.Store(first)
	for _, s := range scripts {
		one, err := newClient(s, addrs[s.proxy])
		if err != nil {
			return nil, err
		}
		c.clients = append(c.clients, one)
	}
	var running sync.WaitGroup
	stopped := make(chan struct{})
	for _, one := range c.clients {
		running.Go(func() { one.run(ctx, stopped, c) })
	}
	c.stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
	})
	return c, nil
}

// betweenRounds calls a function while all clients rest. They keep their connections.
func (c *crowd) betweenRounds(ctx context.Context, fn func(context.Context) error) error {
	c.playing.Lock()
	defer c.playing.Unlock()
	return fn(ctx)
}

// awaitRounds waits until each client has played a number of rounds since its start.
func (c *crowd) awaitRounds(ctx context.Context, count int64) error {
	return c.await(ctx, fmt.Sprint(count, " rounds"), func(i int) bool { return c.clients[i].played.Load() >= count })
}

// awaitSuccess waits until each client has begun a new round, and completed it without an error.
func (c *crowd) awaitSuccess(ctx context.Context) error {
	var running []int64
	for _, one := range c.clients {
		running = append(running, one.played.Load()+1)
	}
	return c.await(ctx, "a round without an error", func(i int) bool { return c.clients[i].lastPassed.Load() > running[i] })
}

func (c *crowd) await(ctx context.Context, what string, isDone func(i int) bool) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return lab.Eventually(ctx, "each client has played "+what, 50*time.Millisecond, func() (bool, string) {
		for i, one := range c.clients {
			if !isDone(i) {
				return false, "waiting for " + one.String()
			}
		}
		return true, ""
	})
}
