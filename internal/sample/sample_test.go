package sample

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// counter is a source whose value is the number of its readings.
type counter struct {
	*Sampler[string, int]
	readings int
	takes    time.Duration
	err      error
}

func newCounter() *counter {
	every := func(Sample[int]) time.Duration { return time.Minute }
	return &counter{Sampler: New(Source[string, int]{Every: every, Limit: 2 * time.Minute})}
}

func (c *counter) read(ctx context.Context) (int, error) {
	c.readings++
	select {
	case <-time.After(c.takes):
		return c.readings, c.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (c *counter) refreshAfter(d time.Duration, bootID string) Sample[int] {
	<-time.After(d)
	c.Refresh(context.Background(), "a", bootID, c.read)
	synctest.Wait()
	return c.Last("a")
}

func TestAReadingIsDueAfterItsIntervalOrARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		for n, step := range []struct {
			after  time.Duration
			bootID string
			want   int
		}{{0, "1", 1}, {59 * time.Second, "1", 1}, {time.Second, "1", 2}, {0, "2", 3}, {0, "2", 3}} {
			if got := c.refreshAfter(step.after, step.bootID); got.Value != step.want || got.BootID != step.bootID {
				t.Errorf("step %d: got %+v, want the value %d", n, got, step.want)
			}
		}
	})
}

func TestTheLastValueStaysAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		c.refreshAfter(0, "1")
		c.err = errors.New("denied")
		c.refreshAfter(time.Minute, "1")
		failed := c.refreshAfter(time.Minute, "1")
		if failed.Value != 1 || failed.Err == nil || failed.FailingFor != time.Minute {
			t.Errorf("after two errors: %+v", failed)
		}
		c.err = ErrNoResult
		if got := c.refreshAfter(time.Minute, "1"); got != failed {
			t.Errorf("a reading without a result has changed the sample to %+v", got)
		}
	})
}

func TestAHangingServerGetsOneSessionUntilTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		c.takes = time.Hour
		c.refreshAfter(0, "1")
		if c.refreshAfter(90*time.Second, "1"); c.readings != 1 {
			t.Errorf("%d readings run", c.readings)
		}
		c.Wait()
		if got := c.Last("a"); !errors.Is(got.Err, context.DeadlineExceeded) || got.Took != 2*time.Minute {
			t.Errorf("got %+v", got)
		}
	})
}

func TestForgetDiscardsARunningReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		c.takes = time.Second
		c.refreshAfter(0, "1")
		c.Forget(func(string) bool { return true })
		c.Wait()
		if all := c.All(); len(all) > 0 {
			t.Errorf("got %+v", all)
		}
	})
}

func TestOutdateDiscardsARunningReadingAndMakesTheNextDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		c.refreshAfter(0, "1")
		c.takes = time.Second
		c.refreshAfter(time.Minute, "1")
		c.Outdate("a")
		if got := c.refreshAfter(2*time.Second, "1"); got.Value != 1 || c.readings != 3 {
			t.Errorf("after %d readings: %+v", c.readings, got)
		}
		c.Wait()
	})
}

func TestAnOlderReadingDoesNotReplaceANewerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		ended := c.Refresh(t.Context(), "a", "", func(context.Context) (int, error) {
			<-time.After(time.Minute)
			return -1, nil
		})
		<-time.After(time.Second)
		c.Take(t.Context(), "a", "", c.read)
		if <-ended; c.Last("a").Value != 1 {
			t.Errorf("the sample is %+v", c.Last("a"))
		}
	})
}
