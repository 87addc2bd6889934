package assess

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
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

// ApplyFirstPage explains [AdviseApplying].
const ApplyFirstPage = "docs/on-call/replication.md#a-replica-must-apply-its-relay-log-first"

// AdviseApplying is the remedy for [MustApplyFirst].
func AdviseApplying(replica *Server) string {
	src := replica.Channel()
	switch {
	case src.SQL == topology.ThreadYes:
		return fmt.Sprintf("wait until %s has applied its relay log", replica.Addr)
	case replica.IsDelayed(): // it may have been stopped to keep data that the others have deleted
		return fmt.Sprintf("find out why the delayed replica %s was stopped before you start it", replica.Addr)
	}
	return fmt.Sprintf("start only the SQL thread on %s%s, and wait until it has applied its relay log", replica.Addr,
		phrase.When(src.SQLErrno != 0, " after you have fixed error %d", src.SQLErrno))
}
