package proxysql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// Before Remora changes a variable for a time, it saves the statements that restore it in
// undoTable. So any process can end the change: this sidecar, the next one, or the watchdog.

// temporaryRow is the hostgroup of these rows. Their description is "main.NAME" or "disk.NAME".
const temporaryRow = -2

// temporaryChanges says which temporary changes this process still needs.
type temporaryChanges struct {
	switching          map[string]bool // the clusters that are being switched over
	areInsertsReleased bool            // it has changed the variables for inserts
	listedAt           time.Time       // when the extended process list was last needed
	guardUntil         time.Time       // zero until the guard is seen without the changed variables
	dueAt              time.Time       // when endTemporary must run again; zero: nothing is left
}

func (t *temporaryChanges) isDue() bool { return !t.dueAt.IsZero() && time.Now().After(t.dueAt) }

// checkSoon makes endTemporary run again. That also repeats it after a failure.
func (t *temporaryChanges) checkSoon() { t.dueAt = time.Now().Add(time.Second) }

// EndTemporaryChanges ends what a sidecar has changed for a switchover, because that sidecar does
// not work any more. Call it again until isDone, because one query rule must stay for a time.
func (a *Admin) EndTemporaryChanges(ctx context.Context) (isDone bool, err error) {
	end, err := a.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	err = a.endTemporary(ctx)
	return a.temporary.dueAt.IsZero(), err
}

// endTemporary ends the temporary changes that this process does not need.
func (a *Admin) endTemporary(ctx context.Context) error {
	t := &a.temporary
	t.checkSoon()
	var needed []string
	if len(t.switching) > 0 || time.Since(t.listedAt) < extendedFor {
		needed = []string{extendedList}
	}
	if len(t.switching) > 0 && t.areInsertsReleased {
		needed = append(needed, insertDelay, insertTimeout)
	}
	if err := a.restoreVariables(ctx, needed...); err != nil || slices.Contains(needed, insertDelay) {
		return err
	}
	t.areInsertsReleased = false
	if err := a.endGuard(ctx); err != nil {
		return err
	}
	if len(needed) == 0 {
		t.dueAt = t.guardUntil
	}
	return nil
}

// whyNotSet returns why Remora must not change some variables for a time; empty if it may.
func (a *Admin) whyNotSet(ctx context.Context, names ...string) (string, error) {
	if why, err := a.whyNotLoad(ctx, "MYSQL"); why != "" || err != nil {
		return why, err
	}
	rows, err := a.query(ctx, 1, statement{"compare memory and runtime",
		differingVariables("MYSQL", nil) + " AND variable_name IN (" + literals(names) + ")"})
	if len(rows) > 0 { // restoring it would activate the edit
		return rows[0][0] + " has an edit that is not loaded", nil
	}
	return "", err
}

// setTemporarily changes variables until endTemporary restores them. The disk gets a statement too,
// because a person may save the variables meanwhile.
func (a *Admin) setTemporarily(ctx context.Context, values map[string]string) error {
	a.temporary.checkSoon()
	var restores []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		for _, layer := range []string{"main", "disk"} {
			isChanged := fmt.Sprintf(" WHERE variable_name = %s AND variable_value = %s", literal(name), literal(values[name]))
			restores = append(restores, fmt.Sprintf("SELECT %d, '%s.%s', 'UPDATE %[2]s.global_variables SET variable_value = ' "+
				"|| quote(variable_value) || %[4]s FROM %[2]s.global_variables WHERE variable_name = '%[3]s' AND variable_value <> %[5]s",
				temporaryRow, layer, name, literal(isChanged), literal(values[name])))
		}
	}
	if err := a.execAll(ctx, "save variables", createUndo, saveUndo+strings.Join(restores, " UNION ALL ")); err != nil {
		return err
	}
	return a.execAll(ctx, "set variables", loadValues(values)...)
}

// loadValues returns the statements that set variables in memory and at runtime.
func loadValues(values map[string]string) []string {
	names := slices.Sorted(maps.Keys(values))
	updates := xslices.Map(names, func(name string) string {
		return fmt.Sprintf("UPDATE global_variables SET variable_value = %s WHERE variable_name = %s", literal(values[name]),
			literal(name))
	})
	return append(updates, loadOnly("MYSQL", names...)...)
}

// restoreVariables ends the temporary change of all variables but some. It can be interrupted.
func (a *Admin) restoreVariables(ctx context.Context, except ...string) error {
	const name = "substr(description, 6)"
	from := fmt.Sprintf("FROM %s WHERE hostgroup = %d AND %s NOT IN (%s)", undoTable, temporaryRow, name, literals(except))
	rows, err := a.query(ctx, 2, statement{"read temporary changes", "SELECT " + name + ", statement " + from})
	if errors.Is(err, ErrRefused) { // the table does not exist
		return nil
	}
	if err != nil || len(rows) == 0 {
		return err
	}
	names := slices.Compact(slices.Sorted(slices.Values(xslices.Map(rows, func(r []string) string { return r[0] }))))
	restores := xslices.Map(rows, func(r []string) string { return r[1] })
	if err := a.execAll(ctx, "restore variables", append(restores, loadOnly("MYSQL", names...)...)...); err != nil {
		return err
	}
	if slices.Contains(names, insertDelay) {
		a.temporary.guardUntil = time.Time{}
	}
	a.log.Info("proxy variables restored", "variables", strings.Join(names, ", "))
	return a.exec(ctx, statement{"forget temporary changes", "DELETE " + from})
}

func (a *Admin) execAll(ctx context.Context, name string, statements ...string) error {
	return a.exec(ctx, xslices.Map(statements, func(text string) statement { return statement{name, text} })...)
}
