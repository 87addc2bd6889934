package mysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

func TestDrained(t *testing.T) {
	st := &topology.State{Executed: gtid.MustParse("0-1-10"), GTIDStrict: true}
	with := func(change func(c *dialect.Channel)) *dialect.Channel {
		c := &dialect.Channel{Source: topology.Source{IO: topology.ThreadNo, SQL: topology.ThreadYes, GTID: true,
			Received: gtid.MustParse("0-1-10")},
			ApplierState: "Slave has read all relay log; waiting for more updates", ReadPosition: "b:9", AppliedPosition: "b:9"}
		change(c)
		return c
	}
	for _, c := range []struct {
		name string
		c    *dialect.Channel
		want bool
	}{
		{"all applied", with(func(*dialect.Channel) {}), true},
		{"the IO thread runs", with(func(c *dialect.Channel) { c.IO = topology.ThreadConnecting }), false},
		{"more was received", with(func(c *dialect.Channel) { c.Received = gtid.MustParse("0-1-11") }), false},
		{"the SQL thread still reads", with(func(c *dialect.Channel) { c.ApplierState = "Reading event from the relay log" }), false},
		{"stopped, with nothing left", with(func(c *dialect.Channel) { c.SQL = topology.ThreadNo; c.AppliedPosition = "b:5" }), true},
		{"stopped after a restart, with nothing left",
			with(func(c *dialect.Channel) { c.SQL = topology.ThreadNo; c.Received = gtid.Set{} }), true},
		{"stopped after a restart, with something left", with(func(c *dialect.Channel) {
			c.SQL, c.Received, c.AppliedPosition = topology.ThreadNo, gtid.Set{}, "b:5"
		}), false},
		{"stopped after a repoint to the relay log",
			with(func(c *dialect.Channel) { c.SQL, c.Received, c.GTID = topology.ThreadNo, gtid.Set{}, false }), false},
	} {
		if got := hasAppliedRelayLog(st, c.c); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}
