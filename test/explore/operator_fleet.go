package explore

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/test/lab"
)

// The advice for a fleet that has lost its data or its majority.
var (
	recoverRemedy  = regexp.MustCompile("run `remora fleet recover` on node(\\d)")
	rejoinVoter    = regexp.MustCompile(`Start or reconnect the sidecar on node(\d)`)
	attachRemedy   = regexp.MustCompile(`If (\S+) is the primary, make (\S+) a replica of it`)
	promoteRemedy  = regexp.MustCompile(`Do not make (\S+) writable, .* Promote the most advanced replica manually`)
	unknownPrimary = regexp.MustCompile(`Start (\S+), which is unreachable and may be the primary`)
	excludeRemedy  = regexp.MustCompile(`is the primary, exclude (\S+) for now`)
	choiceRemedy   = regexp.MustCompile(`Find out which of (.+) was the primary last`)
)

// followFleetRemedy follows the advice for a fleet that has lost its data or its majority, and
// reports whether it did.
func (r *run) followFleetRemedy(ctx context.Context, s status) bool {
	if m := unknownPrimary.FindStringSubmatch(s.Writes.Remedy); m != nil && r.serverAt(m[1]) != nil {
		r.note("starting %s", m[1]) // a fleet without a ledger does not fail over
		r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool { return e.target != r.serverAt(m[1]) }))
		return true
	}
	if m := choiceRemedy.FindStringSubmatch(s.Writes.Remedy); m != nil {
		r.note("following docs/how-to/emergency.md#several-servers-may-be-the-primary")
		if err := r.openLastPrimary(ctx, m[1], s.Writes.Remedy); err != nil {
			r.note("the remedy failed: %v", err)
		}
		return true
	}
	if m := excludeRemedy.FindStringSubmatch(s.Writes.Remedy); m != nil {
		if err := r.setExcluded(ctx, append(r.excluded, m[1])); err != nil {
			r.note("the remedy failed: %v", err)
		}
		return true
	}
	if m := attachRemedy.FindStringSubmatch(s.Writes.Remedy); m != nil {
		replica, source := r.serverAt(m[2]), r.serverAt(m[1])
		return r.attach(ctx, replica, source) || replica != nil && strings.Contains(s.Writes.Remedy, "RESET REPLICA ALL") &&
			execute(ctx, replica, "STOP REPLICA", "RESET REPLICA ALL") == nil && r.attach(ctx, replica, source)
	}
	if m := promoteRemedy.FindStringSubmatch(s.Writes.Remedy); m != nil {
		r.note("following docs/how-to/emergency.md#fail-over-by-hand")
		if err := r.failOverByHand(ctx, r.serverAt(m[1])); err != nil {
			r.note("the remedy failed: %v", err)
		}
		return true
	}
	if m := recoverRemedy.FindStringSubmatch(s.Writes.Remedy); m != nil {
		r.recoverFleet(ctx, r.resolve("sidecar" + m[1])[0])
		return true
	}
	if strings.Contains(s.Writes.Remedy, "restart all sidecars to start a new fleet") {
		for _, node := range r.healthyNodes() {
			_ = r.perform(ctx, Step{Action: "restart"}, r.sidecars[node]) // the check of progress shows the result
		}
		return true
	}
	if m := rejoinVoter.FindStringSubmatch(s.Writes.Remedy); m != nil {
		r.note("starting or reconnecting node%s", m[1])
		c := r.resolve("sidecar" + m[1])[0]
		r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool { return e.target != c }))
		return true
	}
	return false
}

// openLastPrimary makes the server of a list writable that has the newest heartbeat.
// If that is the same one, the rows of the application decide.
func (r *run) openLastPrimary(ctx context.Context, list, advice string) error {
	var last *component
	var best []string
	for _, name := range strings.Fields(strings.NewReplacer(",", "", " and ", " ").Replace(list)) {
		c := r.serverAt(name)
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
	if strings.Contains(advice, "Do not make "+addr(last)+" writable") {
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

// applyRelayLog follows docs/how-to/replication.md#apply-a-relay-log.
func (r *run) applyRelayLog(ctx context.Context, c *component) error {
	isMariaDB := r.env.version(c.index).Flavor() == lab.MariaDB
	replica, err := c.db.Replica(ctx)
	if err != nil || replica == nil || isMariaDB && replica.IO == "No" && replica.SQL == "No" {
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
	ctx, cancel := context.WithTimeout(ctx, remedyTime)
	defer cancel()
	r.note("making %s a replica of %s", replica.Name, source.Name)
	return replica.db.Replicate(ctx, source.db, 0) == nil
}
