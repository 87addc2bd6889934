package proxysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// After an INSERT that creates an ID, ProxySQL keeps the session's connection for the next five
// statements, because one of them may use LAST_INSERT_ID(). So an application that inserts all the
// time cannot change servers. Two variables end that. They are global, so a switchover changes them
// only if all users of the proxy are declared stateless. A query rule, the guard, then gives an
// error to each statement that shows the declaration to be wrong.
const (
	insertDelay   = "mysql-auto_increment_delay_multiplex"
	insertTimeout = "mysql-auto_increment_delay_multiplex_timeout_ms"
	guardComment  = "remora: rejects the statements that are not stateless, during and after a switchover"
	guardError    = "remora: this user is declared stateless, so LAST_INSERT_ID(), ROW_COUNT() and similar words are " +
		"not available during and after a switchover; the statement was not executed"
	// longestGuard limits how long the guard stays after the variables were restored.
	longestGuard = 10 * time.Minute
)

// releasingInserts are the values during a switchover. A session returns its connection immediately
// after an INSERT. If the INSERT was before the switchover, the session returns it after its next
// statement and the timeout.
var releasingInserts = map[string]string{insertDelay: "0", insertTimeout: "100"}

// AllowSessionMoves lets sessions that insert change servers during a switchover of any cluster, if
// that is safe. It returns whether they may change servers now.
func (a *Admin) AllowSessionMoves(ctx context.Context, cluster string, on bool) (areReleased bool, err error) {
	t := &a.temporary
	end, err := a.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	if !on {
		delete(t.switching, cluster)
		if !t.areInsertsReleased { // the periodic check ends the rest
			return false, nil
		}
		err := a.endTemporary(ctx)
		return t.areInsertsReleased, err
	}
	t.switching[cluster] = true
	if len(a.rules().StatelessUsers) == 0 || t.areInsertsReleased {
		return t.areInsertsReleased, nil
	}
	if why, err := a.whyInsertsStay(ctx); why != "" || err != nil {
		return false, err
	}
	t.checkSoon()
	if err := a.addGuard(ctx); err != nil {
		return false, err
	}
	if err := a.setTemporarily(ctx, releasingInserts); err != nil {
		return false, errors.Join(err, a.endTemporary(ctx))
	}
	t.areInsertsReleased = true
	return true, nil
}

// crashesOnGuard matches the versions that can crash when a rule rejects a prepared statement.
var crashesOnGuard = regexp.MustCompile(`^([12][.]|(3[.][01]|4[.]0)[.]([0-9]|1[01])([^0-9]|$))`)

// whyInsertsStay returns why a switchover must not change the variables; empty if it may.
func (a *Admin) whyInsertsStay(ctx context.Context) (string, error) {
	users, err := a.readUserNames(ctx)
	if err != nil {
		return "", err
	}
	if err := a.readStateUse(ctx); err != nil {
		return "", err
	}
	undeclared := xslices.Filter(users, func(user string) bool { return !slices.Contains(a.rules().StatelessUsers, user) })
	stateful := xslices.Filter(users, func(user string) bool { return a.stateUse[user].IsSeen })
	switch {
	case len(undeclared) > 0:
		return "these users of the proxy are not declared: " + phrase.Clip(phrase.List(undeclared), 200), nil
	case len(stateful) > 0:
		return "these users have used LAST_INSERT_ID(), ROW_COUNT() or a similar word: " +
			phrase.Clip(phrase.List(stateful), 200), nil
	case crashesOnGuard.MatchString(a.version):
		return "ProxySQL before 3.0.12 can crash on the query rule that guards against a wrong declaration", nil
	}
	if why, err := a.whyNoRules(ctx); why != "" || err != nil {
		return why, err
	}
	return a.whyNotSet(ctx, insertDelay, insertTimeout)
}

// addGuard puts the guard before all other rules, also for the statements that begin with another
// flagIN. It reads the whole text, because a digest can be cut or missing.
func (a *Admin) addGuard(ctx context.Context) error {
	a.temporary.guardUntil = time.Time{}
	flags, err := a.query(ctx, 1, statement{"read query rules",
		"SELECT 0 UNION SELECT next_query_flagIN FROM runtime_mysql_query_rules WHERE next_query_flagIN >= 0"})
	if err != nil {
		return err
	}
	return a.replaceRules(ctx, isGuard, xslices.Map(flags, func(r []string) ownRule {
		return ownRule{comment: guardComment, flagIn: ints(r)[0], pattern: diagnostics.StateWords, message: guardError}
	}))
}

var isGuard = "comment = " + literal(guardComment)

// endGuard removes the guard when no session can still expect the connection of an INSERT that it
// has sent while the variables were changed.
func (a *Admin) endGuard(ctx context.Context) error {
	const value = "(SELECT variable_value FROM runtime_global_variables WHERE variable_name = '%s')"
	rows, err := a.query(ctx, 2, statement{"look for the guard", fmt.Sprintf("SELECT "+value+", "+value+" WHERE %s",
		insertDelay, insertTimeout, anyRule(isGuard))})
	t := &a.temporary
	if err != nil {
		return err
	}
	isOfEarlierGuard := time.Since(t.guardUntil) > 10*time.Second // another process has removed that one
	if len(rows) > 0 && isOfEarlierGuard {
		n := ints(rows[0])
		timeout := cmp.Or(time.Duration(n[1])*time.Millisecond, longestGuard) // 0 means no timeout
		t.guardUntil = time.Now().Add(min(time.Duration(min(n[0], 1000))*timeout, longestGuard))
	}
	if len(rows) > 0 && time.Now().Before(t.guardUntil) {
		return nil
	}
	if len(rows) > 0 || a.hasRulesAside() {
		err = a.removeRules(ctx, isGuard)
	}
	if err == nil {
		t.guardUntil = time.Time{}
	}
	return err
}

// examineStateless reads what the doctor says about the declaration of stateless users.
func (a *Admin) examineStateless(ctx context.Context, p *doctor.Proxy) (err error) {
	if err := a.readStateUse(ctx); err != nil {
		return err
	}
	for _, use := range a.stateUse {
		p.UsesInsertIDs = p.UsesInsertIDs || (use.IsSeen && !a.temporary.areInsertsReleased)
	}
	p.StatelessUsers, p.StateUse = a.rules().StatelessUsers, maps.Clone(a.stateUse)
	if len(p.StatelessUsers) > 0 && a.isManaged() {
		p.WhyInsertsStay, err = a.whyInsertsStay(ctx)
	}
	return err
}

// oldValues reads the comment of the guard of an earlier release, which has the values to restore:
// "… mysql-a was 5, mysql-b was 10000".
func oldValues(comment string) map[string]string {
	values := map[string]string{}
	for part := range strings.SplitSeq(strings.TrimPrefix(comment, earlierGuard), ", ") {
		if name, value, _ := strings.Cut(part, " was "); releasingInserts[name] != "" {
			values[name] = value
		}
	}
	return values
}
