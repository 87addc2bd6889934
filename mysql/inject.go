package mysql

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// inject commits an empty transaction for each GTID in step.Until that a MySQL server does not
// have.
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
	for _, id := range eachID(step.Until.Subtract(r.State.Executed)) {
		if err := a.do(ctx, sqltext.Plain("SET SESSION gtid_next=%s", sqltext.Quote(id)),
			sqltext.Plain("BEGIN"), sqltext.Plain("COMMIT")); err != nil {
			return err
		}
	}
	if err := a.do(ctx, sqltext.Plain("SET SESSION gtid_next='AUTOMATIC'")); err != nil {
		return err
	}
	if r, err = a.read(ctx); err != nil {
		return err
	}
	if !r.State.Executed.Contains(step.Until) {
		return a.failed("Remora injected the empty transactions, but the server's GTID set is still missing "+
			"%s", step.Until.Subtract(r.State.Executed))
	}
	return nil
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
