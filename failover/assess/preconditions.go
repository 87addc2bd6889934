package assess

import (
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Precondition is a Check with the refusal that it causes if it fails.
type Precondition struct {
	model.Check
	Refusal model.Refusal
}

// MetCheck returns a precondition that holds.
func MetCheck(name, message string) Precondition {
	return Precondition{Check: model.Check{Name: name, OK: true, Message: message}}
}

// FailedCheck returns a precondition that fails with a refusal.
func FailedCheck(name string, r model.Refusal) Precondition {
	return Precondition{Check: model.Check{Name: name, Message: r.Message}, Refusal: r}
}

// AdviseApplying is the remedy for [MustApplyFirst].
func AdviseApplying(replica *Server) string {
	src := replica.Channel()
	switch {
	case src.SQL == topology.ThreadYes:
		return say.AwaitRelayLog(replica.Addr)
	case replica.IsDelayed(): // it may have been stopped to keep data that the others have deleted
		return say.CheckDelayedReplica(replica.Addr)
	}
	return say.StartApplierOnly(replica.Addr, say.AfterFixingError.When(src.SQLErrno != 0, src.SQLErrno))
}
