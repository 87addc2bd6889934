package scale

import (
	"context"
	"regexp"
	"strconv"
	"time"
)

// scrapes is how often the metrics of the leader are read, one time after the other.
const scrapes = 10

// leaseInterval is how often the lease of a follower is read meanwhile. Without a pause, that would
// take one of two cores from the leader.
const leaseInterval = 100 * time.Millisecond

var leaseLeft = regexp.MustCompile(`(?m)^remora_lease_remaining_seconds (\S+)$`)

// scrape measures how long the leader takes to answer Prometheus, and whether that delays the
// heartbeats: then the lease of a follower is renewed later.
func (in *install) scrape(ctx context.Context, r *Report) error {
	_, leader, err := in.settledStatus(ctx)
	if err != nil {
		return err
	}
	follower := (leader + 1) % len(in.sidecars)
	least, stop := time.Duration(1<<62), make(chan struct{})
	watched := make(chan error, 1)
	go func() {
		for {
			select {
			case <-stop:
				watched <- nil
				return
			case <-time.After(leaseInterval):
			}
			text, err := in.get(ctx, follower, "/metrics")
			if err != nil {
				watched <- err
				return
			}
			if m := leaseLeft.FindSubmatch(text); m != nil {
				left, _ := strconv.ParseFloat(string(m[1]), 64)
				least = min(least, time.Duration(left*float64(time.Second)))
			}
		}
	}()
	var times []time.Duration
	size := 0
	for range scrapes {
		began := time.Now()
		text, err := in.get(ctx, leader, "/metrics")
		if err != nil {
			return err
		}
		times, size = append(times, time.Since(began)), len(text)
	}
	close(stop)
	if err := <-watched; err != nil {
		return err
	}
	r.addTimes("metrics of the leader", times)
	r.add("size of the answer", megabytes(int64(size)), "MB")
	r.add("least time left of a follower's lease meanwhile", least.Seconds(), "s")
	return nil
}
