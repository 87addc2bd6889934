package dialect

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestForgottenTransactions(t *testing.T) {
	const u = "00000000-0000-0000-0000-00000000000a:"
	for _, tt := range []struct {
		name   string
		change func(*Reading)
		want   string
	}{
		{"nothing, it has applied all", func(r *Reading) { r.State.Executed = gtid.MustParse(u + "1-9") }, ""},
		{"everything that it received", func(*Reading) {}, u + "1-7"},
		{"nothing, it still applies", func(r *Reading) { r.Channels[0].ApplierState = "Executing event" }, ""},
		{"nothing, half a transaction is left", func(r *Reading) { r.Channels[0].PartialTransaction = true }, ""},
		{"nothing, a worker still applies", func(r *Reading) { r.Channels[0].AppliedPosition = "log.000001:600" }, ""},
		{"nothing, its SQL thread is stopped", func(r *Reading) { r.Channels[0].SQL = topology.ThreadNo }, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := Channel{ApplierState: "Replica has read all relay log; waiting for more updates"}
			c.ReadPosition, c.AppliedPosition = "log.000001:900", "log.000001:900"
			c.GTID, c.SQL, c.Received = true, topology.ThreadYes, gtid.MustParse(u+"1-7")
			r := &Reading{State: &topology.State{Flavor: "mysql"}, Channels: []Channel{c}}
			tt.change(r)
			if got := r.Forgotten().String(); got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}
