package sidecar

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/external"
)

// CheckIdentity returns a function that refuses changes of the wrong server. The server at the
// address may not be the known one, or it may be the primary under another name. The function is
// called after the server has reported its ID, because an address can lead to another server at any
// time.
func CheckIdentity(ports *external.Ports, cluster string) func(a topology.Addr, id string) error {
	return func(a topology.Addr, id string) error {
		cl := ports.Consensus.State().Clusters[cluster]
		server, _ := cl.Server(a)
		primary, _ := cl.Server(cl.Route.Writer)
		switch known := server.Identity.ID(); {
		case id == "":
			return nil
		case known != "" && known != id:
			return fmt.Errorf("the server at %s is not the one that Remora expected: its ID is %s instead of %s; "+
				"nothing was changed", a, id, known)
		case a != cl.Route.Writer && id == primary.Identity.ID():
			return fmt.Errorf("%s has the same ID as primary %s and may be the same server; nothing was changed", a,
				cl.Route.Writer)
		}
		return nil
	}
}
