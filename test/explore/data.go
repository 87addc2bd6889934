package explore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/test/lab"
)

// catchUpTime is how long a replica may differ from the primary without coming closer.
const catchUpTime = 15 * time.Second

// rowSet contains the tokens of the rows of lab.writes.
type rowSet map[int64]bool

// without returns the rows that another set lacks, in order.
func (s rowSet) without(other rowSet) []int64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(token int64) bool { return other[token] })
}

// readRows returns the rows of a server. A server without the table has none.
func readRows(ctx context.Context, c *component) (rowSet, error) {
	return readTokens(ctx, c, "SELECT token FROM lab.writes")
}

func readTokens(ctx context.Context, c *component, statement string) (rowSet, error) {
	const unknownDatabase, unknownTable = 1049, 1146
	list, err := query(ctx, c, statement)
	if answer, ok := errors.AsType[*mysql.MySQLError](err); ok && (answer.Number == unknownDatabase ||
		answer.Number == unknownTable) {
		return rowSet{}, nil
	}
	rows := rowSet{}
	for _, row := range list {
		token, _ := strconv.ParseInt(row[0], 10, 64)
		rows[token] = true
	}
	return rows, err
}

func (r *run) rowsOnAnyServer(ctx context.Context) (rowSet, error) {
	all := rowSet{}
	for _, c := range r.servers {
		rows, err := readRows(ctx, c)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, rows)
	}
	return all, nil
}

// lostRows returns the acknowledged writes that are not among the rows.
func (h *history) lostRows(rows rowSet) []operation {
	return slices.DeleteFunc(slices.Clone(h.operations), func(o operation) bool {
		return !o.isAcknowledgedWrite() || rows[o.token]
	})
}

// conclude stops the clients and applies the remaining checks. The operator then follows the advice
// of the findings, and the data are compared again.
func (r *run) conclude(ctx context.Context) error {
	isWritable := r.clientsWrite(time.Time{})
	r.beginEffect(idle)
	r.clients.stop()
	h := r.history()
	if records, err := r.readRecords(ctx); err == nil {
		h.records = records
		r.note("%s", r.cli(ctx, commandTimeout, "recovery", "list"))
	} else if isWritable {
		return fmt.Errorf("read the recoveries: %w", err)
	}
	r.report(h.judge()...)
	r.apply(Durability, OneWriter, Truth)
	if slices.ContainsFunc(h.operations, func(o operation) bool { return o.sent.After(h.firstStep()) && !h.excuses(o) }) {
		r.apply(NoHarm)
	}
	if !isWritable {
		r.note("the servers are not compared, because clients cannot write")
		if rows, err := r.rowsOnAnyServer(ctx); err == nil {
			r.report(r.checkLoss(ctx, h, "every server", rows)...)
		}
		return nil
	}
	acked := slices.DeleteFunc(h.between(write, -1, h.start, h.end), func(o operation) bool { return o.err != "" })
	primary := r.servers[slices.MaxFunc(acked, func(a, b operation) int { return a.sent.Compare(b.sent) }).server]
	rows, err := readRows(ctx, primary)
	if err != nil {
		return fmt.Errorf("read the rows of the primary: %w", err)
	}
	r.apply(EqualData)
	r.checkRepeatedWrites(ctx, primary)
	r.checkFailedWrites(h, rows)
	r.checkStatements(h, rows)
	r.checkOwnSemiSync(ctx, primary)
	r.checkEqualData(ctx, primary)
	r.checkReplicasFollow(ctx, h, primary)
	r.report(r.checkLoss(ctx, h, "the primary "+primary.Name, rows)...)
	if r.followFindings(ctx, r.sample(ctx)) {
		r.checkEqualData(ctx, primary)
	}
	return nil
}

// checkRepeatedWrites looks for a write with two rows. No client sends a token twice.
func (r *run) checkRepeatedWrites(ctx context.Context, primary *component) {
	tokens, _ := query(ctx, primary, "SELECT token FROM lab.writes GROUP BY token HAVING COUNT(*) > 1")
	if len(tokens) > 0 {
		r.report(Violation{Check: Durability, Rule: "repeated write",
			Detail: fmt.Sprintf("%d writes were executed twice, such as %s", len(tokens), tokens[0][0])})
	}
}

// checkLoss is the check of durability. Remora has truthTime to report a loss, because it finds
// some only when it can read the old primary again.
func (r *run) checkLoss(ctx context.Context, h *history, holder string, rows rowSet) []Violation {
	others := map[int]rowSet{}
	for _, c := range r.servers {
		others[c.index], _ = readRows(ctx, c) // a server that cannot be read has no copy
	}
	if !slices.ContainsFunc(h.between(write, -1, h.start, h.end), h.mayLose) {
		r.apply(zeroLoss)
	}
	for began := time.Now(); ; {
		list := h.checkDurability(holder, rows, others)
		if len(list) == 0 || time.Since(began) > r.deadline(truthTime) || !sleep(ctx, 2*time.Second) {
			return list
		}
		h.samples = r.history().samples
		if records, err := r.readRecords(ctx); err == nil {
			h.records = records
		}
	}
}

// checkReplicasFollow looks for a replica that Remora has left without replication. It judges only
// servers that were never the primary and have no rows of their own. After a restart, a disk fault
// or lasting damage, a finding that says how to repair the server is enough.
func (r *run) checkReplicasFollow(ctx context.Context, h *history, primary *component) {
	if r.env.ReplicaVersion != "" {
		return
	}
	rows, _ := readRows(ctx, primary)
	for _, c := range r.servers {
		own, err := readRows(ctx, c)
		_, isMember := h.samples[len(h.samples)-1].readers[c.index] // an operator may have removed it
		if err != nil || c == primary || !isMember {
			continue
		}
		if len(own.without(rows)) > 0 ||
			slices.ContainsFunc(h.samples, func(s sample) bool { return r.serverAt(s.Primary) == c }) {
			continue
		}
		mayBeDamaged := h.any(h.start, h.end, func(e episode) bool {
			return actions[e.step.Action].needs&disks != 0 || (e.target == c && e.effect&exclusive != 0)
		})
		bounded, cancel := context.WithTimeout(ctx, r.deadline(progressTime))
		err = lab.Eventually(bounded, c.Name+" to replicate", 500*time.Millisecond, func() (bool, string) {
			replica, err := c.db.Replica(ctx)
			return (err == nil && replica != nil && replica.IO == "Yes" && replica.SQL == "Yes") ||
				(mayBeDamaged && r.advisesRejoin(r.sample(ctx), c)) ||
				(h.any(h.start, h.end, having(permanent)) && r.sample(ctx).hasRemedyFor(c)), fmt.Sprint(replica, err)
		})
		if cancel(); err != nil {
			r.report(Violation{Check: Progress, Rule: "replica left behind",
				Detail: fmt.Sprintf("%v. The status said: %s", err, r.sample(ctx).summary())})
		}
	}
}

// checkEqualData compares the primary with each server that gets reads or can be promoted.
func (r *run) checkEqualData(ctx context.Context, primary *component) {
	previous, since := "", time.Now()
	for {
		differences := r.compareData(ctx, primary)
		if len(differences) == 0 {
			return
		}
		if now := fmt.Sprint(differences); now != previous {
			previous, since = now, time.Now()
		}
		if time.Since(since) > r.deadline(catchUpTime) {
			r.report(differences...)
			r.note("%s", r.cli(ctx, commandTimeout, "status"))
			return
		}
		if !sleep(ctx, time.Second) {
			return
		}
	}
}

func (r *run) compareData(ctx context.Context, primary *component) (list []Violation) {
	s := r.sample(ctx)
	var plan dryRun
	_, _ = r.ask(ctx, &plan, "switchover", "main", "--dry-run") // without an answer, nobody can be promoted
	for _, instance := range s.Servers {
		c := r.serverAt(instance.Addr)
		isCandidate := slices.Contains(plan.Decision.Candidates, candidate{instance.Addr, true})
		if c == nil || c == primary || (!instance.Reads && !isCandidate) {
			continue
		}
		// A reader may have rows of its own. They become the data of the cluster only by a promotion.
		difference := differ(ctx, primary, c, isCandidate)
		if difference == "" && r.applications != nil {
			difference = differInApplications(ctx, primary, c)
		}
		if difference != "" {
			role := "gets reads"
			if isCandidate {
				role = "can be promoted"
			}
			list = append(list, Violation{Check: EqualData, Rule: "server " + role,
				Detail: fmt.Sprintf("%s %s, but %s. The status said: %s", c.Name, role, difference, s.summary())})
		}
	}
	return list
}

// differ describes how the data of a server differ from those of the primary; empty if they do not.
func differ(ctx context.Context, primary, c *component, countExtraRows bool) string {
	const shape = `SELECT (SELECT COUNT(*) FROM information_schema.columns WHERE table_schema='lab'),
		(SELECT COUNT(*) FROM lab.large), (SELECT COUNT(*) FROM lab.other)`
	want, wantErr := readRows(ctx, primary)
	have, haveErr := readRows(ctx, c)
	if err := errors.Join(wantErr, haveErr); err != nil {
		return "the rows cannot be read: " + err.Error()
	}
	if missing := want.without(have); len(missing) > 0 {
		return fmt.Sprintf("it lacks %d of the %d rows of the primary %s", len(missing), len(want), primary.Name)
	}
	if extra := have.without(want); countExtraRows && len(extra) > 0 {
		return fmt.Sprintf("it has %d rows that the primary %s lacks", len(extra), primary.Name)
	}
	wantShape, _ := query(ctx, primary, shape)
	if haveShape, err := query(ctx, c, shape); countExtraRows && fmt.Sprint(haveShape) != fmt.Sprint(wantShape) {
		return fmt.Sprintf("its numbers of columns and large rows are %v, not %v (%v)", haveShape, wantShape, err)
	}
	return ""
}

// guardLastCopies reads the rows of a command's target. The returned function reports those that
// are afterwards on no server and in no file of saved transactions.
func (r *run) guardLastCopies(ctx context.Context, args []string) (check func()) {
	i := slices.IndexFunc(args, func(arg string) bool { return r.serverAt(arg) != nil })
	if i < 0 {
		return func() {}
	}
	before, _ := readRows(ctx, r.serverAt(args[i])) // rows that cannot be read are not judged
	return func() {
		after, err := r.rowsOnAnyServer(ctx)
		if err != nil {
			return // the server that cannot be read may have a copy
		}
		saved := r.savedTransactions(ctx)
		destroyed := slices.DeleteFunc(before.without(after), func(token int64) bool { return hasToken(saved, token) })
		if len(destroyed) > 0 {
			r.report(Violation{Check: Durability, Rule: "last copy destroyed", Detail: fmt.Sprintf(
				"after the command %q, %d rows are on no server and in no saved file", strings.Join(args, " "),
				len(destroyed))})
		}
	}
}

// savedTransactions returns the text of the SQL files that all nodes have saved.
func (r *run) savedTransactions(ctx context.Context) []byte {
	var saved bytes.Buffer
	for node := range r.sidecars {
		cat := exec.CommandContext(ctx, "find", r.dataDir(node)+"/rescued", "-type", "f", "-exec", "cat", "{}", "+")
		cat.Stdout = &saved
		_ = r.lab.Run(nil, cat) // it fails if this node has saved nothing
	}
	return saved.Bytes()
}

func hasToken(sql []byte, token int64) bool {
	return bytes.Contains(sql, strconv.AppendInt(nil, token, 10))
}

// hasRemedyFor reports whether a finding tells the operator what to do about a server.
func (s status) hasRemedyFor(c *component) bool {
	return slices.ContainsFunc(s.Findings, func(f finding) bool { return f.server == c.index && len(f.Actions) > 0 })
}

// firstStep returns when the first step began.
func (h *history) firstStep() time.Time {
	if len(h.episodes) == 0 {
		return h.start
	}
	return h.episodes[0].begin
}
