package consensus

import (
	"testing"
	"time"
)

func TestANodeShowsItsWholeLedgerAfterARestartWithoutAQuorum(t *testing.T) {
	t.Parallel()
	for _, hasSnapshot := range []bool{false, true} {
		c := newCluster(t, 3, nil).onDisk().start()
		leader, _ := c.leader()
		commit := func(n int) { // the leadership may move on a busy machine
			_, changed := leader.Watch()
			c.apply(discover(n))
			select {
			case <-changed:
			case <-time.After(patience):
				t.Fatal("the entry was not applied")
			}
		}
		commit(1)
		if hasSnapshot {
			if err := leader.raft.Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		commit(2)
		name, want := leader.cfg.Name, leader.State().Index
		for _, p := range c.peers {
			c.stop(p.ID)
		}
		n := c.start(name).nodes[name]
		if got := n.LastKnown().Index; got < want || n.State().Index >= want {
			t.Errorf("snapshot %t: it shows index %d and acts on %d, after %d", hasSnapshot, got, n.State().Index, want)
		}
	}
}

func TestTheLastKnownStateNeverGoesBackWhileTheLogIsApplied(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil).onDisk().start()
	leader, _ := c.leader()
	for n := range 200 {
		c.apply(discover(n))
	}
	name, want := leader.cfg.Name, leader.State().Index
	c.stop(name)
	n := c.start(name).nodes[name]
	for deadline := time.Now().Add(patience); n.State().Index < want; {
		if got := n.LastKnown().Index; got < want || time.Now().After(deadline) {
			t.Fatalf("it shows index %d and acts on %d, after %d", got, n.State().Index, want)
		}
	}
	c.apply(discover(200))
	if got := n.LastKnown().Index; got <= want {
		t.Errorf("it still shows index %d after a new command", got)
	}
}
