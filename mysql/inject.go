package mysql

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// inject commits an empty transaction for the first GTIDs in step.Until that a MySQL server does
// not have.
func (a *actor) inject(ctx context.Context, step model.Step) error {
	r, err := a.read(ctx)
	switch {
	case err != nil:
		return err
	case r.State.Flavor != string(gtid.MySQL):
		return a.failed("%s does not support injecting empty transactions with older GTIDs", r.State.Flavor)
	case !r.State.Writable():
		return a.failed("the server is read-only, and Remora can inject empty transactions only on a writable primary")
	}
	const most = 500 // so that the step ends within its time limit
	ids := eachID(step.Until.Subtract(r.State.Executed))
	return a.commitEmpty(ctx, ids[:min(len(ids), most)])
}

// commitEmpty commits an empty transaction for each GTID of MySQL.
func (a *actor) commitEmpty(ctx context.Context, ids []string) error {
	a.session.IsAltered = true
	for _, id := range ids {
		if err := a.do(ctx, sqltext.Plain("SET SESSION gtid_next=%s; BEGIN; COMMIT", sqltext.Quote(id))); err != nil {
			return err
		}
	}
	a.queue(sqltext.Plain("SET SESSION gtid_next='AUTOMATIC'"))
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if missing := gtid.MustParse(strings.Join(ids, ",")).Subtract(r.State.Executed); !missing.Empty() {
		return a.failed("Remora injected the empty transactions, but the server's GTID set is still missing %s", missing)
	}
	return nil
}

// reserve keeps a server that is about to become writable from giving the GTIDs of removed
// transactions to new ones. A reader of the binary log that has the first would skip the second.
// Missing privileges do not keep writes away.
func (a *actor) reserve(ctx context.Context, earlier *dialect.Reading, removed gtid.Set) error {
	if earlier.Reusable(removed).Empty() {
		return nil
	}
	err := a.takeGTIDs(ctx, removed)
	if client.LacksPrivilege(err) {
		a.log.Error("removed GTIDs not reserved", "error", err, "effect", "a reader of the binary log can skip transactions")
		return nil
	}
	return err
}

func (a *actor) takeGTIDs(ctx context.Context, removed gtid.Set) (err error) {
	r, err := a.read(ctx)
	if err != nil || r.State.Writable() || r.Reusable(removed).Empty() {
		return err
	}
	own := r.Reusable(removed)
	before, after := r.LocalCommits()
	defer func() { err = errors.Join(err, a.doSeparately(ctx, after...)) }()
	a.session.IsAltered = true
	a.log.Info("reserving removed GTIDs", "set", own.String())
	if a.queue(before...); !r.IsMariaDB() {
		return a.commitEmpty(ctx, eachID(own))
	}
	for domain, ids := range dialect.Domains(own) {
		a.queue(dialect.SkipNumbers(domain, dialect.Sequence(plainID.Replace(ids[0])))...)
	}
	if r, err = a.read(ctx); err == nil && !r.Reusable(removed).Empty() {
		return a.failed("the server would use the GTID %s again", r.Reusable(removed))
	}
	return err
}

// eachID returns the single GTIDs of a set of MySQL.
func eachID(set gtid.Set) []string {
	var ids []string
	for source := range strings.SplitSeq(set.String(), ",") {
		uuid, rest, _ := strings.Cut(strings.TrimSpace(source), ":")
		name := uuid
		for part := range strings.SplitSeq(rest, ":") {
			first, last, isRange := strings.Cut(part, "-")
			low, err := strconv.ParseUint(first, 10, 64)
			if err != nil { // a tag, for the next intervals
				name = uuid + ":" + part
				continue
			}
			high := low
			if isRange {
				high, _ = strconv.ParseUint(last, 10, 64)
			}
			for n := low; n <= high; n++ {
				ids = append(ids, fmt.Sprintf("%s:%d", name, n))
			}
		}
	}
	return ids
}
