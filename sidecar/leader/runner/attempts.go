package runner

import (
	"sync"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// attempts is the one record of the steps that this leader has run in a cluster.
type attempts struct {
	mu       sync.Mutex
	list     model.Attempts
	recovery string                   // the intent to which the attempts of a recovery belong
	bootIDs  map[topology.Addr]string // at the last cycle
}

// Note records a run of a step, and returns its number.
func (a *attempts) Note(owner model.Owner, res model.StepResult, err error) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.list = a.list.With(owner, res, err)
	return a.list[len(a.list)-1].Count
}

// During returns the attempts that count while an intent is open, or while none is if it is nil.
func (a *attempts) During(in *model.Intent) model.Attempts {
	a.mu.Lock()
	defer a.mu.Unlock()
	isSameRecovery := in != nil && in.ID == a.recovery
	return xslices.Filter(a.list, func(t model.Attempt) bool { return isSameRecovery || t.Owner != model.OwnerRecovery })
}

// Forget deletes the attempts of an owner.
func (a *attempts) Forget(owner model.Owner) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.list = xslices.Filter(a.list, func(t model.Attempt) bool { return t.Owner != owner })
}

// BeginRecovery deletes the attempts of any earlier recovery.
func (a *attempts) BeginRecovery(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.recovery != id {
		a.recovery = id
		a.list = xslices.Filter(a.list, func(t model.Attempt) bool { return t.Owner != model.OwnerRecovery })
	}
}

// ForgetRestarted deletes the repairs of servers that have restarted, because their problems are
// new ones.
func (a *attempts) ForgetRestarted(s *topology.Snapshot) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.list = xslices.Filter(a.list, func(t model.Attempt) bool {
		return t.Owner != model.OwnerRepair || !s.State(t.Step.Target).RestartedSince(a.bootIDs[t.Step.Target])
	})
	a.bootIDs = map[topology.Addr]string{}
	for _, server := range s.Servers {
		if server.State != nil {
			a.bootIDs[server.Addr] = server.State.BootID()
		}
	}
}
