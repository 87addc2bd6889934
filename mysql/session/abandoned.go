package session

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// A server continues a query after its client has closed the connection, and some queries ignore
// both KILL and their time limit. So Remora does not repeat a request while the server still runs
// earlier copies of it. Other requests are not affected.
const (
	// AbandonedCopies is how many copies may run. With two, a single timeout costs no round trip.
	AbandonedCopies = 2
	// abandonedKept limits the requests that are remembered for one server.
	abandonedKept = 64
	abandonedPoll = 200 * time.Millisecond
)

// ProcessList is the statement that lists the sessions of a server.
const ProcessList = "SHOW PROCESSLIST"

// abandonedRequest is a request whose session was closed before the answer came.
type abandonedRequest struct {
	session uint32
	digest  uint64
	err     error
}

// abandonedRequests is safe for concurrent use.
type abandonedRequests struct {
	mu sync.Mutex
	of map[topology.Addr][]*abandonedRequest
}

// abandoned is shared by all sessions of the process, because a server counts them together.
var abandoned = abandonedRequests{of: map[topology.Addr][]*abandonedRequest{}}

var digestSeed = maphash.MakeSeed()

// digestOf is the same for requests that differ only in numbers, such as their time limits.
func digestOf(request string) uint64 {
	isDigit := func(b byte) bool { return '0' <= b && b <= '9' }
	return maphash.Bytes(digestSeed, slices.DeleteFunc([]byte(request), isDigit))
}

func (x *abandonedRequests) add(a topology.Addr, r *abandonedRequest) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.of[a] = append(x.of[a], r)
	if len(x.of[a]) > abandonedKept {
		x.of[a] = slices.Delete(x.of[a], 0, 1)
	}
}

func (x *abandonedRequests) remove(a topology.Addr, r *abandonedRequest) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.of[a] = slices.DeleteFunc(x.of[a], func(other *abandonedRequest) bool { return other == r })
	if len(x.of[a]) == 0 {
		delete(x.of, a)
	}
}

// copies returns the copies of a request that the server may still run.
func (x *abandonedRequests) copies(a topology.Addr, request string) []*abandonedRequest {
	x.mu.Lock()
	list := slices.Clone(x.of[a])
	x.mu.Unlock()
	if len(list) == 0 {
		return nil
	}
	digest := digestOf(request)
	return xslices.Filter(list, func(r *abandonedRequest) bool { return r.digest == digest })
}

// Query is [client.Conn.Query] within the limit for abandoned requests.
func (s *Session) Query(ctx context.Context, request string) (results []sqltext.Result, err error) {
	err = s.request(ctx, request, AbandonedCopies, func() error {
		results, err = s.Conn.Query(ctx, request)
		return err
	})
	return results, err
}

// request calls send when the server runs fewer than `most` abandoned copies of the text.
func (s *Session) request(ctx context.Context, text string, most int, send func() error) error {
	if ctx.Err() != nil {
		return send() // this only closes the connection
	}
	if err := s.awaitCopies(ctx, text, most); err != nil {
		return err
	}
	err := send()
	if err != nil && client.ErrorNumber(err) == 0 && ctx.Err() != nil {
		abandoned.add(s.Addr, &abandonedRequest{session: s.ID, digest: digestOf(text), err: err})
	}
	return err
}

// awaitCopies waits until fewer than `most` copies run. If ctx ends first, it closes the session
// and returns the error of the last copy, because one more would have ended in the same way.
func (s *Session) awaitCopies(ctx context.Context, text string, most int) error {
	var stuck error
	for {
		copies := abandoned.copies(s.Addr, text)
		if len(copies) < most {
			return nil
		}
		list, err := s.Conn.QueryOne(ctx, ProcessList)
		switch {
		case stuck != nil && ctx.Err() != nil:
			s.Abandon()
			return stuck
		case errors.Is(err, sqltext.ErrMalformed): // too long a list must not block the request for ever
			s.forget(copies, nil)
			return err
		case err != nil && client.ErrorNumber(err) == 0:
			return err
		}
		running := s.forget(copies, list)
		if len(running) < most {
			return nil
		}
		stuck = running[len(running)-1].err
		async.Sleep(ctx, abandonedPoll)
	}
}

// forget removes the requests that are not in a process list, and returns the others.
func (s *Session) forget(requests []*abandonedRequest, list sqltext.Result) (running []*abandonedRequest) {
	isBusy := map[uint32]bool{}
	for _, line := range list {
		if line["User"] == s.User && (line["Command"] == "Query" || line["Command"] == "Killed") {
			isBusy[uint32(line.Integer("Id"))] = true
		}
	}
	for _, r := range requests {
		if isBusy[r.session] && r.session != s.ID { // after a restart, the IDs begin again
			running = append(running, r)
		} else {
			abandoned.remove(s.Addr, r)
		}
	}
	return running
}
