package consensus

import (
	"testing"
	"time"
)

func TestDefaults(t *testing.T) {
	c := Config{Name: "a", ID: "a", Advertise: "a:1"}.Defaults()
	if c.Bind != "a:1" || c.Advertise != "a:1" || c.Heartbeat != 300*time.Millisecond ||
		c.Election != 300*time.Millisecond ||
		c.Lease != 150*time.Millisecond || c.CommitTimeout != 250*time.Millisecond {
		t.Errorf("%+v", c)
	}
	r := c.raft(nil)
	if r.LocalID != "a" || r.HeartbeatTimeout != c.Heartbeat || r.ElectionTimeout != c.Election ||
		r.LeaderLeaseTimeout != c.Lease ||
		r.CommitTimeout != c.CommitTimeout || r.SnapshotThreshold != c.SnapshotThreshold ||
		r.SnapshotInterval != c.SnapshotInterval || r.TrailingLogs != c.TrailingLogs {
		t.Errorf("raft gets %+v of %+v", r, c)
	}
	c = Config{Heartbeat: 100 * time.Millisecond, Election: time.Second}.Defaults()
	if c.Lease > c.Heartbeat || c.Heartbeat > c.Election {
		t.Errorf("lease %s, heartbeat %s, election %s", c.Lease, c.Heartbeat, c.Election)
	}
}

func TestAnInvalidConfigurationStartsNoNode(t *testing.T) {
	for name, c := range map[string]Config{
		"the lease is too long":  {Name: "a", Advertise: "127.0.0.1:0", Lease: time.Second},
		"elections are too fast": {Name: "a", Advertise: "127.0.0.1:0", Heartbeat: time.Second, Election: 10 * time.Millisecond},
	} {
		if _, err := Start(c); err == nil {
			t.Errorf("%s: a node started", name)
		}
	}
}
