package proxysql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// The weight that a reader had before the policy set one is in [undoTable]. The reader gets it back
// when the policy no longer sets one, and in a release.

const restoreWeight = "restore the weight %d of %s in hostgroup %d"

// readOwnWeights sets a.ownWeights.
func (a *Admin) readOwnWeights(ctx context.Context) error {
	rows, err := a.query(ctx, 1, statement{"read saved weights", "SELECT description FROM " + undoTable})
	if err != nil && !errors.Is(err, ErrRefused) { // refused: the table does not exist
		return err
	}
	a.ownWeights = map[place]int{}
	for _, r := range rows {
		var at place
		var weight int
		if _, err := fmt.Sscanf(r[0], restoreWeight, &weight, &at.Addr, &at.Hostgroup); err == nil {
			a.ownWeights[at] = weight
		}
	}
	return nil
}

// withOwnWeights gives the readers without a weight in the policy their saved ones.
func (a *Admin) withOwnWeights(route topology.Route, hg Hostgroups) topology.Route {
	route.Readers = slices.Clone(route.Readers)
	for n, r := range route.Readers {
		if r.Weight == 0 {
			route.Readers[n].Weight = a.ownWeights[place{hg.Reader, r.Addr}]
		}
	}
	return route
}

// saveOwnWeights saves the weights that the plan of a task is about to replace for the first time.
// A row that Remora adds has ProxySQL's default.
func (a *Admin) saveOwnWeights(ctx context.Context, t *task) {
	var list []string
	wanted := want(t.route, t.hg)
	for _, c := range t.plan.memory {
		at, weight := c.Row.place(), 1
		if c.Have != nil {
			weight = c.Have.Weight
		}
		if _, isSaved := a.ownWeights[at]; isSaved || wanted[at].Weight == 0 || weight == c.Row.Weight {
			continue
		}
		a.ownWeights[at] = weight
		list = append(list, fmt.Sprintf("%sVALUES (%d, %s, %s)", saveUndo, t.hg.Writer,
			literal(fmt.Sprintf(restoreWeight, weight, at.Addr, at.Hostgroup)),
			literal(fmt.Sprintf("UPDATE main.mysql_servers SET weight = %d %s", weight, c.Row.where()))))
	}
	a.runUndo(ctx, nil, list...)
}

// forgetOwnWeights deletes the weights that a settled task has restored. The operator can then
// change them again.
func (a *Admin) forgetOwnWeights(ctx context.Context, t *task) {
	if len(a.ownWeights) == 0 {
		return
	}
	var list []string
	for at, w := range want(t.route, t.hg) {
		if weight, isSaved := a.ownWeights[at]; isSaved && w.Status == online && w.Weight == 0 {
			delete(a.ownWeights, at)
			list = append(list, fmt.Sprintf("DELETE FROM %s WHERE description = %s", undoTable,
				literal(fmt.Sprintf(restoreWeight, weight, at.Addr, at.Hostgroup))))
		}
	}
	a.runUndo(ctx, nil, list...)
}
