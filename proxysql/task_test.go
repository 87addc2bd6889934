package proxysql

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// The end of a call's context also cancels its statement. Its caller must always get the same
// error, whichever of the two it sees first.
func TestTimeoutIsReportedAsTimeout(t *testing.T) {
	a := New(Config{Addr: "127.0.0.1:1"}, nil, nil)
	defer a.Close()
	ctx, cancel := context.WithDeadline(context.Background(), time.Now().Add(-time.Second))
	defer cancel()
	for range 20 {
		x := newTask(looking, "read main", subject{})
		x.finish(fmt.Errorf("%w: operation was canceled", ErrUnreachable))
		if a.ask(ctx, x) {
			t.Fatalf("the answer is %v", x.err)
		}
		if err := a.abandoned(ctx, x); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
	}
}
