package proxysql

import (
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// part is what to write for one cluster.
type part struct {
	guard
	state *state
	plan  plan
}

// statements returns the statements for several plans, in order. Each one is executed once for all
// clusters that need it. Clients are not affected before the LOAD.
func statements(parts []part) []statement {
	var list []statement
	if len(parts) > 0 && !parts[0].state.hasTable {
		list = append(list, statement{"create remora_epoch", createTable})
	}
	list = append(list, guardsOf(parts, func(part) bool { return true }).raise())
	list = append(list, releases(parts)...)
	var missing, rows []row
	var lacking guards
	for _, p := range parts {
		added := p.plan.missing()
		if len(added) > 0 {
			missing, lacking = append(missing, added...), append(lacking, p.guard)
		}
		if len(p.plan.memory) > 0 {
			rows = append(rows, p.plan.updates()...)
		}
	}
	if len(missing) > 0 {
		list = append(list, lacking.insert(missing))
	}
	for _, online := range slices.Compact(slices.Sorted(slices.Values(xslices.Map(parts, func(p part) int {
		return p.plan.online
	})))) {
		for _, without := range []bool{true, false} {
			if gs := guardsOf(parts, func(p part) bool {
				return p.plan.limit && p.plan.online == online && (p.state.limit < 0) == without
			}); len(gs) > 0 {
				list = append(list, gs.limitWriters(without, online))
			}
		}
	}
	if gs := guardsOf(parts, func(p part) bool { return len(p.plan.memory) > 0 }); len(gs) > 0 {
		list = append(list, gs.update(rows))
	}
	if gs := guardsOf(parts, func(p part) bool { return p.plan.publish || len(p.state.claims) > 0 }); len(gs) > 0 {
		list = append(list, statement{"load servers", loadServers})
	}
	return list
}

// releases returns statements that delete claims on the hostgroups.
func releases(parts []part) []statement {
	var list []statement
	for _, c := range claimTables {
		gs := guardsOf(parts, func(p part) bool { return p.hg.RemoveConflicts && p.state.claimedBy(c.table) })
		if len(gs) > 0 {
			list = append(list, gs.release(c.table, c.hg))
		}
	}
	return list
}

func guardsOf(parts []part, which func(part) bool) guards {
	var gs guards
	for _, p := range parts {
		if which(p) {
			gs = append(gs, p.guard)
		}
	}
	return gs
}

// write executes the plans of tasks that are not settled. Afterwards they have to be read again. It
// never writes two tasks of one cluster or hostgroup together: the second one stays unchanged and
// is read again.
func (a *Admin) write(ctx context.Context, tasks []*task) {
	var parts []part
	var now []*task
	ticket := a.ticket()
	taken, groups := map[string]bool{}, map[int]bool{}
	for _, t := range tasks {
		t.kind = looking
		if taken[t.cluster] || groups[t.hg.Writer] || groups[t.hg.Reader] {
			continue
		}
		taken[t.cluster], groups[t.hg.Writer], groups[t.hg.Reader] = true, true, true
		t.written++
		copy(a.recent[:], a.recent[1:])
		a.recent[manyChanges-1] = time.Now()
		now = append(now, t)
		a.saveOwnWeights(ctx, t)
		parts = append(parts, part{guard{t.subject, t.route.Epoch, ticket}, t.state, t.plan})
	}
	a.saveUndo(ctx, parts)
	changed := xslices.Map(now, func(t *task) subject { return t.subject })
	for _, st := range statements(parts) {
		if slices.ContainsFunc(now, (*task).gone) {
			// Nothing may be opened without a waiting caller. The other tasks start again, after the
			// waiting fences.
			for _, t := range now {
				t.written--
			}
			return
		}
		if err := a.change(ctx, changed, st); err != nil {
			a.fail(now, err)
			return
		}
	}
	a.tables["remora_epoch"] = true
}
