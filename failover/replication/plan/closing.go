package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
)

// closeAfter is how long a recovery may leave a writable replica to the repairs that follow it.
const closeAfter = 2 * time.Second

// closeReplicas sets writable replicas read-only while a recovery waits, because no repair runs
// then. It leaves out the servers that the recovery is changing, or may open.
func (p *Planner) closeReplicas() {
	if len(p.stages) == 0 || p.FirstSeen.Intent.IsZero() || p.Snapshot.TakenAt.Sub(p.FirstSeen.Intent) < closeAfter {
		return
	}
	isWaiting := !slices.ContainsFunc(p.stages[0], func(step model.Step) bool { return step.Kind.Info().Executor == model.ByLedger })
	for _, s := range p.Servers {
		isChanged := slices.ContainsFunc(p.stages[0], func(step model.Step) bool { return step.Target == s.Addr && !step.OnlyWaits })
		mayBeOpened := s.Addr == p.In.From || p.planned(model.Promote, s.Addr) || s.Addr == p.In.To
		if isWaiting && !isChanged && !mayBeOpened && p.MustBeClosed(s) {
			p.stages[0] = append(p.stages[0], model.Step{Kind: model.SetReadOnly, Target: s.Addr, Optional: true,
				ReadsStart: true, Reason: fmt.Sprintf("%s is up and still writable", s.Addr)})
		}
	}
}
