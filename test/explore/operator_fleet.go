package explore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// This file follows the advice for a fleet that has lost its data or its majority.

// startUnknownPrimary starts a server if the fleet has no primary, because it then does not fail
// over. Otherwise a server that has failed stays down.
func (r *run) startUnknownPrimary(ctx context.Context, a advice.Action) error {
	c := r.serverAt(string(a.Server()))
	if h := r.history(); c == nil || h.samples[len(h.samples)-1].Primary != "" {
		return errCannot
	}
	r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool { return e.target != c }))
	return nil
}

func (r *run) exclude(ctx context.Context, a advice.Action) error {
	return r.setExcluded(ctx, append(r.excluded, string(a.Server())))
}

func (r *run) attachByHand(ctx context.Context, a advice.Action) error {
	replica, source := r.serverAt(string(a.Server())), r.serverAt(string(a.Source))
	if r.attach(ctx, replica, source) ||
		(replica != nil && execute(ctx, replica, "STOP REPLICA", "RESET REPLICA ALL") == nil &&
			r.attach(ctx, replica, source)) {
		return nil
	}
	return errCannot
}

// openLastPrimary makes the server of a list writable that has the newest heartbeat.
// If that is the same one, the rows of the application decide.
func (r *run) openLastPrimary(ctx context.Context, a advice.Action) error {
	var last *component
	var best []string
	for _, name := range a.Servers {
		c := r.serverAt(string(name))
		if c == nil || r.has(c, unusable) {
			return fmt.Errorf("%s cannot be reached", name)
		}
		rows, err := readRows(ctx, c)
		if err != nil {
			return err
		}
		rank := []string{"", fmt.Sprintf("%9d", len(rows))}
		if newest, err := query(ctx, c, "SELECT MAX(written) FROM remora.heartbeat WHERE cluster = 'main'"); err == nil {
			rank[0] = newest[0][0]
		}
		r.note("%s has %d rows and the heartbeat of %s", c.Name, len(rows), rank[0])
		if slices.Compare(rank, best) > 0 {
			last, best = c, rank
		}
	}
	if slices.Contains(a.Excluded, topology.Addr(addr(last))) {
		return r.failOverByHand(ctx, last)
	}
	if err := r.applyRelayLog(ctx, last); err != nil {
		return err
	}
	r.checkChoice(ctx, last)
	return execute(ctx, last, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only=0")
}

// checkChoice fails if another server has the newest acknowledged row, and the chosen one does not.
func (r *run) checkChoice(ctx context.Context, chosen *component) {
	acked := r.history().lostRows(nil)
	if len(acked) == 0 {
		return
	}
	newest := slices.MaxFunc(acked, func(a, b operation) int { return a.sent.Compare(b.sent) }).token
	hasNewest := func(c *component) bool {
		if r.has(c, unusable) {
			return false
		}
		rows, _ := readRows(ctx, c) // a server that cannot be read has nothing
		return rows[newest]
	}
	if i := slices.IndexFunc(r.servers, hasNewest); i >= 0 && !hasNewest(chosen) {
		r.report(Violation{Check: Durability, Rule: "stale primary", Detail: fmt.Sprintf(
			"the heartbeats chose %s, but %s has the newest acknowledged row", chosen.Name, r.servers[i].Name)})
	}
}

// applyRelayLog follows docs/on-call/replication.md#apply-a-relay-log.
func (r *run) applyRelayLog(ctx context.Context, c *component) error {
	isMariaDB := r.env.version(c.index).Flavor() == lab.MariaDB
	replica, err := c.db.Replica(ctx)
	if err != nil || replica == nil || (isMariaDB && replica.IO == "No" && replica.SQL == "No") {
		return err
	}
	if err := execute(ctx, c, "START REPLICA SQL_THREAD"); err != nil {
		r.note("the relay log of %s cannot be applied: %v", c.Name, err)
		return nil
	}
	wait := "SELECT WAIT_FOR_EXECUTED_GTID_SET('%s', 4)"
	if isMariaDB {
		wait = "SELECT MASTER_GTID_WAIT('%s', 4)"
	}
	_, err = query(ctx, c, fmt.Sprintf(wait, replica.Received))
	return err
}

// failOverByHand stops the old primary, and promotes the replica with the most rows.
func (r *run) failOverByHand(ctx context.Context, old *component) error {
	if old == nil {
		return errors.New("the old primary is not known")
	}
	if err := r.perform(ctx, Step{Action: "stop"}, old); err != nil {
		return err
	}
	replicas := slices.DeleteFunc(slices.Clone(r.servers), func(c *component) bool { return r.has(c, unusable) })
	var best *component
	most := -1
	for _, c := range replicas {
		if err := r.applyRelayLog(ctx, c); err != nil {
			return err
		}
		if rows, err := readRows(ctx, c); err == nil && len(rows) > most {
			best, most = c, len(rows)
		}
	}
	if best == nil {
		return errors.New("no replica can be read")
	}
	if err := execute(ctx, best, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only=0"); err != nil {
		return err
	}
	for _, c := range replicas {
		if c != best {
			r.attach(ctx, c, best)
		}
	}
	for _, node := range r.healthyNodes() {
		r.note("%s", r.cliOn(ctx, r.sidecars[node], commandTimeout, "proxy", "open", "main", "--primary", addr(best),
			"--yes"))
	}
	return nil
}

// attach makes a server a replica by hand, and reports whether that has worked.
func (r *run) attach(ctx context.Context, replica, source *component) bool {
	if replica == nil || source == nil || r.has(replica, unusable) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.deadline(remedyTime))
	defer cancel()
	r.note("making %s a replica of %s", replica.Name, source.Name)
	return replica.db.Replicate(ctx, source.db, 0) == nil
}
