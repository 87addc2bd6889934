package applications

import (
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Clients of Go through a few switchovers and a killed primary; `make bench WHAT=applications` runs
// all.
func TestApplications(t *testing.T) {
	ctx := t.Context()
	l := lab.ForTest(t, lab.Options{})
	f, err := fleet.Start(ctx, l, fleet.Options{
		IsStateless: true,
		Policy:      "anti_flap: 0s\nswitchover: {max_lag: 10s}",
		Topology:    lab.Spec{Server: lab.ServerOptions{SemiSync: true}},
	})
	lab.Must(t, err)
	reports, err := Run(ctx, l, Remora{Fleet: f},
		Options{Switchovers: 3, Kills: 1, Only: []string{"database/sql", "get_lock"}})
	lab.Must(t, err)
	for _, r := range reports {
		t.Log(r)
		for _, x := range r.Rows {
			planned := r.N == 3
			if x.Lost > 0 || (planned && x.Hidden > 0) {
				t.Errorf("%s: %d acknowledged writes are lost, %d errors are for writes that were committed", x.Client,
					x.Lost, x.Hidden)
			}
			if planned && x.State == "" && x.Errors > 1 { // one may arrive at the moment of the change
				t.Errorf("%s: %d errors in planned switchovers: %s", x.Client, x.Errors, x.Example)
			}
		}
	}
}
