package orchestrator

import (
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// expansion returns the moves of a command for an instance.
type expansion func(c *call, cl *cluster, i *Instance) ([]model.Move, error)

// moveOne returns a command that executes moves, and answers with the new state of the instance.
func moveOne(expand expansion) func(*call) (any, error) {
	return func(c *call) (any, error) {
		cl, i, err := c.subject()
		if err != nil {
			return nil, err
		}
		list, err := expand(c, cl, i)
		if err != nil {
			return nil, err
		}
		if cl, err = c.move(cl, list); err != nil {
			return nil, err
		}
		return ok(cl.find(i.addr), "%s of %s is done", c.name, i.addr), nil
	}
}

// move executes moves, and reads the cluster again.
func (c *call) move(cl *cluster, list []model.Move) (*cluster, error) {
	if len(list) == 0 {
		return cl, nil
	}
	r := api.OperationRequest{ID: rand.Text(), Order: model.Order{Kind: model.MoveReplicas, Moves: list, By: by}, Wait: true}
	if err := c.withLeader(func() error {
		_, err := c.client.BeginOperation(c.ctx, cl.name, r)
		return err
	}); err != nil {
		return nil, err
	}
	return c.load(cl.name)
}

// withLeader repeats a request during an election. The request must have an ID, or be idempotent.
func (c *call) withLeader(send func() error) error {
	const patience = 10 * time.Second
	for began := time.Now(); ; {
		if err := send(); !errors.Is(err, api.ErrNoLeader) || time.Since(began) > patience || !async.Sleep(c.ctx, poll) {
			return err
		}
	}
}

// poll is the time between two requests while a command waits.
const poll = 100 * time.Millisecond

func below(source topology.Addr, replicas ...*Instance) []model.Move {
	return xslices.Map(replicas, func(i *Instance) model.Move {
		return model.Move{Server: i.addr, Action: model.MoveRelocate, Source: source}
	})
}

func act(actions ...model.MoveAction) expansion {
	return func(_ *call, _ *cluster, i *Instance) ([]model.Move, error) {
		return xslices.Map(actions, func(a model.MoveAction) model.Move {
			return model.Move{Server: i.addr, Action: a}
		}), nil
	}
}

func relocate(c *call, cl *cluster, i *Instance) ([]model.Move, error) {
	if c.name == "repoint" && len(c.args) == 2 {
		source, err := cl.sourceOf(i)
		if err != nil {
			return nil, err
		}
		return below(source.addr, i), nil
	}
	source, err := c.addr(2)
	return below(source, i), err
}

// sourceOf returns the source of a replica.
func (cl *cluster) sourceOf(i *Instance) (*Instance, error) {
	if source := cl.find(cl.Snapshot.SourceOf(i.addr)); source != nil && i.addr != cl.PrimaryAddr {
		return source, nil
	}
	return nil, fmt.Errorf("%s has no source in cluster %s; to change the primary, use graceful-master-takeover", i.addr,
		cl.name)
}

func moveUp(_ *call, cl *cluster, i *Instance) ([]model.Move, error) {
	source, err := cl.sourceOf(i)
	if err == nil {
		source, err = cl.sourceOf(source)
	}
	if err != nil {
		return nil, err
	}
	return below(source.addr, i), nil
}

// takeSource exchanges a replica and its source.
func takeSource(c *call, cl *cluster, i *Instance) ([]model.Move, error) {
	up, err := moveUp(c, cl, i)
	if err != nil {
		return nil, err
	}
	return append(up, below(i.addr, cl.find(cl.Snapshot.SourceOf(i.addr)))...), nil
}

func takeSiblings(_ *call, cl *cluster, i *Instance) ([]model.Move, error) {
	source, err := cl.sourceOf(i)
	if err != nil {
		return nil, err
	}
	return below(i.addr, slices.DeleteFunc(cl.replicasOf(source), func(o *Instance) bool { return o == i })...), nil
}

// moveReplicas moves the replicas of an instance, and answers with their new states.
func (c *call) moveReplicas() (any, error) {
	cl, from, err := c.subject()
	if err != nil {
		return nil, err
	}
	to := from
	switch {
	case c.name == "move-up-replicas" || c.name == "match-up-replicas":
		to, err = cl.sourceOf(from)
	case c.name != "repoint-replicas" || len(c.args) > 2:
		var a topology.Addr
		if a, err = c.addr(2); err == nil {
			_, to, err = c.locate(a)
		}
	}
	pattern, invalid := regexp.Compile(c.query.Get("pattern"))
	if err = errors.Join(err, invalid); err != nil {
		return nil, err
	}
	moved := slices.DeleteFunc(cl.replicasOf(from), func(i *Instance) bool {
		return i.addr == to.addr || !pattern.MatchString(string(i.addr))
	})
	if cl, err = c.move(cl, below(to.addr, moved...)); err != nil {
		return nil, err
	}
	for n := range moved {
		moved[n] = cl.find(moved[n].addr)
	}
	return ok(moved, "Moved %s from %s to %s", phrase.Count(len(moved), "replica"), from.addr, to.addr), nil
}

// confirmAccess succeeds if an instance already is writable or read-only as its role requires.
func (c *call) confirmAccess() (any, error) {
	cl, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	switch isPrimary, wantsWrites := i.addr == cl.Snapshot.Route.Writer, c.name == "set-writeable"; {
	case wantsWrites && !isPrimary:
		return nil, fmt.Errorf("only the primary can be writable; to promote %s, use graceful-master-takeover", i.addr)
	case !wantsWrites && isPrimary:
		return nil, fmt.Errorf("%s is the primary and must stay writable; "+
			"to replace it, use graceful-master-takeover", i.addr)
	case !i.IsLastCheckValid || i.ReadOnly == wantsWrites:
		return nil, fmt.Errorf("cannot confirm that %s has the requested read_only value. Remora manages read_only "+
			"itself and does not change it on request; run `remora status %s` to check the instance",
			i.addr, cl.name)
	}
	return ok(i, "Nothing to change on %s", i.addr), nil
}
