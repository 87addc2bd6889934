package proxysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// requirement is a variable that must have a certain value in a proxy that Remora manages.
type requirement struct{ name, value, effect string }

var requirements = []requirement{
	{queryRetries, "0", "so that no write is executed twice. This affects all hostgroups, and also reads: a statement " +
		"whose connection breaks returns an error"},
	{killOnDisconnect, "false", "so that no KILL ends the wait for a replica. This affects all hostgroups, and also " +
		"reads: the statement of a disconnected client continues"},
}

const (
	queryRetries = "mysql-query_retries_on_failure"
	// If on, ProxySQL sends KILL for a running statement when its client disconnects.
	killOnDisconnect = "mysql-kill_backend_connection_when_disconnect"
	// isSetUp describes the row in undoTable that each cluster gets when the requirements were met.
	isSetUp = "the required variables were set"
	// isKept describes the row with which they are set again after each restart. A proxy that an
	// earlier release has set up gets it only while it meets the requirements.
	isKept = "the required variables are kept"
	// runTable has the clusters that were set up since the start of ProxySQL, because it is only in
	// memory. From then on, another value is the choice of a person, and Remora only reports it.
	runTable  = "remora_setup"
	createRun = "CREATE TABLE IF NOT EXISTS " + runTable + " (hostgroup INT PRIMARY KEY)"
)

// unmet returns the requirements that the last reading did not meet.
func (a *Admin) unmet() []requirement {
	return xslices.Filter(requirements, func(r requirement) bool {
		value, isKnown := a.variables[r.name]
		return isKnown && value != r.value
	})
}

func fixFor(list ...requirement) diagnostics.Fix {
	return diagnostics.Fix{Proxy: "-", Settings: xslices.Map(list, func(r requirement) model.Setting {
		return model.Setting{Name: r.name, Value: r.value}
	})}
}

// describeSetUp lists what setUp and keepRules would change, or what a person must run in its
// place.
func (a *Admin) describeSetUp() []string {
	list := xslices.Map(a.unmet(), func(r requirement) string {
		change := fmt.Sprintf("set %s to %s (currently %s), %s", r.name, r.value, a.variables[r.name], r.effect)
		if a.whyNoLoad == "" {
			return change
		}
		return fmt.Sprintf("you must %s. Remora does not, because %s. Run: %s", change, a.whyNoLoad, fixFor(r))
	})
	return append(list, a.describeRules()...)
}

// setUp meets the requirements once for each start of ProxySQL and each cluster whose writer is
// open. A failure prevents no route; the status reports the variables then.
func (a *Admin) setUp(ctx context.Context, tasks []*task) {
	var writers []int
	for _, t := range tasks {
		isManaged := !t.observes && t.given.Mode == topology.Open && t.given.Epoch > 0
		canWait := t.apply && len(a.unmet()) == 0 // the next periodic check adds the row
		if isManaged && !canWait && !a.setUpWriters[t.hg.Writer] {
			writers = append(writers, t.hg.Writer)
		}
	}
	if len(writers) == 0 || time.Since(a.setUpFailedAt) < checkClustering {
		return
	}
	if err := a.setUpFor(ctx, writers); err != nil {
		if a.setUpFailedAt.IsZero() {
			a.log.Warn("required variables not set", "error", err)
		}
		a.setUpFailedAt = time.Now()
	}
}

func (a *Admin) setUpFor(ctx context.Context, writers []int) error {
	done, err := a.hostgroups(ctx, runTable)
	if err != nil {
		return err
	}
	for _, w := range done {
		a.setUpWriters[w] = true
	}
	writers = slices.DeleteFunc(writers, func(w int) bool { return a.setUpWriters[w] })
	if len(writers) == 0 {
		return nil
	}
	kept, err := a.meetRequirements(ctx, writers)
	if err != nil {
		return err
	}
	statements := []string{createRun, "INSERT OR REPLACE INTO " + runTable + " VALUES " +
		xslices.Join(writers, ", ", func(w int) string { return fmt.Sprintf("(%d)", w) })}
	if len(kept) > 0 {
		statements = append(statements, createUndo, saveUndo+"VALUES "+xslices.Join(kept, ", ", func(w int) string {
			return fmt.Sprintf("(%d, %s, ''), (%[1]d, %[3]s, '')", w, literal(isSetUp), literal(isKept))
		}))
	}
	if err := a.execAll(ctx, "record the required variables", statements...); err != nil {
		return err
	}
	for _, w := range writers {
		a.setUpWriters[w] = true
	}
	return nil
}

// meetRequirements sets the variables, unless a person has changed them under a release that left
// such values alone. It returns the writer hostgroups for which they are kept from now on.
func (a *Admin) meetRequirements(ctx context.Context, writers []int) (kept []int, err error) {
	if err := a.readClustering(ctx); err != nil || len(a.unmet()) == 0 {
		return writers, err
	}
	earlier, err := a.hostgroups(ctx, fmt.Sprintf("%s WHERE description = %s EXCEPT SELECT hostgroup FROM %[1]s "+
		"WHERE description = %[3]s", undoTable, literal(isSetUp), literal(isKept)))
	kept = xslices.Filter(writers, func(w int) bool { return !slices.Contains(earlier, w) })
	if err != nil || len(kept) == 0 {
		return nil, err
	}
	return kept, a.applyFix(ctx, fixFor(a.unmet()...))
}

// hostgroups reads that column of one of Remora's tables, which may not exist.
func (a *Admin) hostgroups(ctx context.Context, from string) ([]int, error) {
	rows, err := a.query(ctx, 1, statement{"read the clusters that were set up", "SELECT hostgroup FROM " + from})
	if errors.Is(err, ErrRefused) {
		return nil, nil
	}
	return xslices.Map(rows, func(r []string) int { return ints(r)[0] }), err
}

// ApplyFix sets variables for a fix of the doctor in memory, runtime and on disk, and verifies
// them. It changes nothing while somebody else has an unsaved edit in memory, or if ProxySQL
// Cluster would copy the change.
func (a *Admin) ApplyFix(ctx context.Context, fix diagnostics.Fix) error {
	if why := fix.Refused(); why != nil {
		return fmt.Errorf("proxysql %s: nothing was changed: %s", a.cfg.Addr, why)
	}
	if fix.Proxy == "" {
		return fmt.Errorf("proxysql %s: nothing was changed: the fix does not specify a proxy", a.cfg.Addr)
	}
	end, err := a.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	if err := a.readClustering(ctx); err != nil {
		return err
	}
	return a.applyFix(ctx, fix)
}

func (a *Admin) applyFix(ctx context.Context, fix diagnostics.Fix) error {
	names := xslices.Map(fix.Settings, func(s model.Setting) string { return s.Name })
	why, err := a.whyNotLoad(ctx, fix.Class(), names...)
	if err != nil {
		return err
	}
	if why != "" {
		return fmt.Errorf("proxysql %s: nothing was changed, because %s. Run: %s", a.cfg.Addr, why, fix)
	}
	a.saveRequirementsUndo(ctx, names)
	for _, text := range fix.Statements() {
		statements := []string{text}
		if text == loadAll(fix.Class()) {
			statements = loadOnly(fix.Class(), names...)
		}
		if err := a.execAll(ctx, "set a variable", statements...); err != nil {
			return err
		}
		a.log.Info("proxy variable changed", "statement", text)
	}
	rows, err := a.query(ctx, 2, statement{"read back",
		"SELECT variable_name, variable_value FROM runtime_global_variables WHERE variable_name IN (" + literals(names) + ")"})
	if err != nil {
		return err
	}
	for _, s := range fix.Settings {
		if !slices.ContainsFunc(rows, func(r []string) bool { return r[0] == s.Name && r[1] == s.Value }) {
			return fmt.Errorf("proxysql %s: cannot set %s to %s: %w (runtime values: %v)", a.cfg.Addr, s.Name, s.Value,
				ErrNotReadBack, rows)
		}
	}
	return a.readClustering(ctx)
}

// saveRequirementsUndo saves the values that required variables had before Remora managed the
// proxy. A release restores only a variable that still has the required value.
func (a *Admin) saveRequirementsUndo(ctx context.Context, names []string) {
	var list []string
	for _, r := range a.unmet() {
		if !slices.Contains(names, r.name) {
			continue
		}
		restore := fmt.Sprintf("UPDATE main.global_variables SET variable_value = %s WHERE variable_name = %s AND "+
			"variable_value = %s", literal(a.variables[r.name]), literal(r.name), literal(r.value))
		description := fmt.Sprintf("restore %s to %s", r.name, a.variables[r.name])
		list = append(list, fmt.Sprintf("%sSELECT %d, %s, %s WHERE NOT EXISTS (SELECT 1 FROM %s WHERE description = %s)",
			saveUndo, wholeProxy, literal(description), literal(restore), undoTable, literal(isSetUp)))
	}
	a.runUndo(ctx, nil, list...)
}

// noteVariables stores the runtime values of the required variables.
func (a *Admin) noteVariables(ctx context.Context, values map[string]string) (err error) {
	hasStoppedRetries := hasRetries(a.variables) && !hasRetries(values)
	if hasStoppedRetries {
		if err := a.noteOldSessions(ctx); err != nil {
			return err
		}
	}
	a.variables, a.whyNoLoad = values, ""
	if unmet := a.unmet(); len(unmet) > 0 {
		a.whyNoLoad, err = a.whyNotLoad(ctx, "MYSQL", xslices.Map(unmet, func(r requirement) string { return r.name })...)
	}
	return err
}

func hasRetries(variables map[string]string) bool {
	return ints([]string{variables[queryRetries]})[0] > 0
}

var readRetryingRules = rulesByReach("r.retries > 0", "0")

// whyRepeats returns [topology.Proxy.RepeatsWrites].
func (a *Admin) whyRepeats(hg Hostgroups) string {
	if hasRetries(a.variables) {
		return queryRetries + " is " + a.variables[queryRetries]
	}
	if id, exists := a.experience.retryingRules[hg.Writer]; exists {
		return topology.DescribeRetryingRule(id, hg.Writer)
	}
	return ""
}
