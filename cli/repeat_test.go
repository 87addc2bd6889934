package cli

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
)

// oneChange is a fleet that accepts one change, and refuses its repetitions. Its sidecars fail at
// random, before or after the change.
type oneChange struct {
	random    *rand.Rand
	refusal   int // an HTTP status
	isDone    bool
	changes   int
	hasDoubts bool // a sidecar has received the request, and has failed
}

func (o *oneChange) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := func(status int) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: http.NoBody, Request: r}, nil
	}
	switch o.random.IntN(4) {
	case 0:
		return nil, &net.OpError{Op: "dial", Err: net.ErrClosed}
	case 1:
		o.hasDoubts = true
		return answer(http.StatusServiceUnavailable)
	}
	if o.isDone {
		return answer(o.refusal)
	}
	o.isDone, o.hasDoubts = true, true
	o.changes++
	switch o.random.IntN(4) {
	case 0:
		return nil, context.DeadlineExceeded
	case 1:
		return answer(http.StatusServiceUnavailable)
	case 2:
		return answer(http.StatusInternalServerError)
	}
	return answer(http.StatusNoContent)
}

func TestACommandThatHasChangedSomethingIsNotCalledRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		codes := map[int]int{}
		for seed := range uint64(500) {
			random := rand.New(rand.NewPCG(seed, 0))
			nodes := &oneChange{random: random, isDone: random.IntN(3) == 0,
				refusal: []int{http.StatusConflict, http.StatusNotFound}[random.IntN(2)]}
			f := &fleet{nodes: []string{"r1:3030", "r2:3030", "r3:3030"}, transport: nodes, timeout: time.Second}
			err := api.RevokeToken.Send(t.Context(), f.ask("revoke"), "deploy")
			codes[codeOf(err)]++
			if nodes.changes > 0 && final(err) {
				t.Errorf("seed %d: after the change: %v", seed, err)
			}
			if !nodes.hasDoubts && codeOf(err) == exitUnknown {
				t.Errorf("seed %d: without a reason for doubt: %v", seed, err)
			}
		}
		if codes[exitOK] == 0 || codes[exitRefused] == 0 || codes[exitUnknown] == 0 {
			t.Errorf("the exit codes were %v", codes)
		}
	})
}
