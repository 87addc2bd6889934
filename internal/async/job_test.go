package async

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// jobs runs a job that takes 100 ms each time, in virtual time, and notes why it was done;
// done is called when it has ended.
func jobs(t *testing.T, test func(j *Job, done func() []Reason, running *sync.WaitGroup)) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		var mu sync.Mutex
		var all []Reason
		var busy atomic.Bool
		j := &Job{Do: func(why Reason) {
			if busy.Swap(true) {
				t.Error("it is done twice at the same time")
			}
			<-time.After(100 * time.Millisecond)
			busy.Store(false)
			mu.Lock()
			all = append(all, why)
			mu.Unlock()
		}}
		var running sync.WaitGroup
		test(j, func() []Reason {
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(all)
		}, &running)
		j.End(nil)
		running.Wait()
	})
}

func TestAJobIsDoneOnceMoreForAllThatCameMeanwhile(t *testing.T) {
	jobs(t, func(j *Job, done func() []Reason, running *sync.WaitGroup) {
		j.Ask() // before its start nothing is done
		j.Start(running)
		wait(time.Second)
		if got := done(); len(got) != 0 {
			t.Errorf("before its start it was done: %v", got)
		}
		j.Wake()
		j.Wake()
		wait(50 * time.Millisecond)
		j.Wake()
		j.Ask()
		wait(100 * time.Millisecond)
		j.Ask()
		j.Wake()
		wait(time.Second)
		want := []Reason{{Due: true}, {Asked: true, Due: true}, {Asked: true, Due: true}}
		if got := done(); !slices.Equal(got, want) {
			t.Errorf("done for %v, want %v", got, want)
		}
		j.Ask() // it has no goroutine now, and gets one
		wait(time.Second)
		if got := done(); len(got) != 4 {
			t.Errorf("after a rest it was done %d times, want once more than 3", len(got))
		}
	})
}

func TestAJobsTimeComesOnceAndAnewWhenItIsSetAgain(t *testing.T) {
	jobs(t, func(j *Job, done func() []Reason, running *sync.WaitGroup) {
		j.Start(running)
		j.RunAfter(time.Second)
		wait(900 * time.Millisecond)
		j.RunAfter(time.Second)
		wait(900 * time.Millisecond)
		if got := done(); len(got) != 0 {
			t.Errorf("its time was put off, and it was done for %v", got)
		}
		wait(100*time.Millisecond + 50*time.Millisecond)
		j.Wake()
		j.RunAfter(time.Hour) // which comes instead of the time before, that has come meanwhile
		wait(10 * time.Second)
		if got := done(); !slices.Equal(got, []Reason{{Due: true}}) {
			t.Errorf("done for %v, want once as its time came", got)
		}
	})
}

// What is to follow a job is done once, when nothing is under way, and nothing after it.
func TestAJobEndsOnce(t *testing.T) {
	for _, busy := range []bool{false, true} {
		jobs(t, func(j *Job, done func() []Reason, running *sync.WaitGroup) {
			j.Start(running)
			j.RunAfter(time.Second)
			if busy {
				j.Ask()
				wait(50 * time.Millisecond)
				j.Ask()
			}
			after, at := 0, 0
			end := func() { after, at = after+1, len(done()) }
			j.End(end)
			j.End(end)
			j.Ask()
			j.RunAfter(time.Second)
			wait(time.Minute)
			want := 0
			if busy {
				want = 1
			}
			if after != 1 || at != want || len(done()) != want || !j.Ended() {
				t.Errorf("busy %t: what follows was done %d times, after %d runs of %d; want once, after %d", busy, after, at,
					len(done()), want)
			}
		})
	}
}

// wait lets virtual time go by.
func wait(d time.Duration) { Sleep(context.Background(), d); synctest.Wait() }
