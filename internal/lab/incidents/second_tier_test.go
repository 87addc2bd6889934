package incidents

import (
	"testing"

	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// The primary and its only direct replica die at once. The replica of that one has
// everything, and was not promoted.
func TestAReplicaOfADeadReplicaTakesOver(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3, Chain: map[int]int{2: 1}}})
	must(t, f.DB.Servers[1].Freeze()) // it is gone before anybody can call the primary dead
	must(t, f.DB.Primary().Kill())
	must(t, f.DB.Servers[1].Kill())
	clientsWrite(t, ctx, f)
	_, err := f.ReturnServer(ctx, f.DB.Servers[1])
	must(t, err)
}
