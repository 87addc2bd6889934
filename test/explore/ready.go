package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/judge"
	"github.com/remora-ha/remora/test/lab"
)

const (
	// preflightTime is how long the operator waits for a preflight that says "ready".
	preflightTime = 4 * time.Second
	// notReadyTime is how long a failover gets that should not work.
	notReadyTime = 8 * time.Second
)

// isReady reports whether the status promises a failover, by a preflight that began after a time. A
// version without preflights promises one if it shows no blocker.
func (s status) isReady(after time.Time) bool {
	switch {
	case s.leader == "" || s.Writes.Possible != "yes":
		return false
	case s.Readiness == nil:
		return len(s.Blockers) == 0
	}
	return strings.HasPrefix(s.Readiness.Level, "ready") && s.Readiness.PreflightAt.After(after)
}

// checkReady kills the primary if Remora says that it is ready for that. Writes must then return
// without a remedy. It reports whether it could make this test.
func (r *run) checkReady(ctx context.Context) bool {
	began := time.Now()
	if !r.mayKillPrimary() {
		return false
	}
	r.cli(ctx, commandTimeout, "recovery", "ack", "main")
	r.cli(ctx, commandTimeout, "switchover", "main", "--dry-run") // it runs the preflight at once
	for asked := time.Now(); !r.sample(ctx).isReady(began); {
		if time.Since(asked) > preflightTime || !sleep(ctx, time.Second/2) {
			return false
		}
	}
	h := r.history() // the kill must not excuse an earlier loss
	h.records, _ = r.readRecords(ctx)
	rows, err := readRows(ctx, r.primary())
	if err == nil {
		r.report(r.checkLoss(ctx, h, "the primary "+r.primary().Name, rows)...)
	}
	said := r.sample(ctx)
	if !said.isReady(began) {
		return false
	}
	r.note("the status says that a failover would work")
	r.apply(Ready)
	outcome := r.killPrimary(ctx, r.deadline(progressTime))
	switch {
	case outcome == "":
		return false
	case outcome == noWrites:
		r.report(Violation{Ready, "no failover", fmt.Sprintf("the status was ready, but writes did not return within "+
			"%.0f s after the primary was killed. The status said: %s", r.deadline(progressTime).Seconds(),
			r.sample(ctx).summary())})
	case outcome == lostRows && said.claim() == "ready":
		r.report(Violation{Ready, "lost rows", "the status was ready without loss, but the new primary lacks rows " +
			"that the old one had"})
	}
	r.countClaim(said, outcome)
	return true
}

// checkNotReady kills the primary although Remora says that a failover would not work. If it does
// work, the warning was false. That is counted, and is no violation.
func (r *run) checkNotReady(ctx context.Context) bool {
	said := r.sample(ctx)
	if r.isRepeatable || !r.mayKillPrimary() || said.claim() != "not_ready" {
		return false
	}
	r.note("the status says that a failover would not work")
	outcome := r.killPrimary(ctx, notReadyTime)
	if outcome != "" {
		r.countClaim(said, outcome)
	}
	return outcome != ""
}

// The outcomes of a kill.
const (
	noWrites = "no writes"
	lostRows = "writes, but rows are missing"
	allRows  = "writes, and all rows"
)

func (r *run) mayKillPrimary() bool {
	return !r.hasNoProgress() && r.clientsWrite(time.Time{}) && !r.has(r.primary(), exclusive)
}

// killPrimary returns the outcome; empty if the kill has failed.
func (r *run) killPrimary(ctx context.Context, patience time.Duration) string {
	const allTokens = "SELECT token FROM lab.writes UNION ALL SELECT token FROM lab.skipped"
	rows, _ := readTokens(ctx, r.primary(), allTokens) // without them, no row can be missed
	if err := r.perform(ctx, Step{Action: "kill"}, r.primary()); err != nil {
		return ""
	}
	for killed := time.Now(); !r.clientsWrite(killed); {
		if !sleep(ctx, time.Second/4) {
			return ""
		}
		if time.Since(killed) > patience {
			return noWrites
		}
	}
	r.sample(ctx)
	now, err := readTokens(ctx, r.primary(), allTokens)
	for token := range rows {
		if err == nil && !now[token] {
			return lostRows
		}
	}
	return allRows
}

// claim returns the level of the readiness; empty without one.
func (s status) claim() string {
	if s.leader == "" || s.Readiness == nil {
		return ""
	}
	return s.Readiness.Level
}

func (r *run) countClaim(said status, outcome string) {
	r.note("after the claim %s: %s", said.claim(), outcome)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.statements.Tested(judge.NewClaim(said.claim(), outcome), 1)
}

func expectReadiness(ctx context.Context, r *run, c call) (undo, error) {
	return r.eventually(ctx, "the readiness "+c.text, func(s status) bool {
		return s.Readiness != nil && s.Readiness.Level == c.text
	})
}

// revoke takes the privilege to change replication.
func revoke(ctx context.Context, _ *run, c call) (undo, error) {
	privilege := map[lab.Flavor]string{lab.MariaDB: "REPLICATION SLAVE ADMIN", lab.MySQL: "RELOAD"}[c.db.Flavor()]
	return func(ctx context.Context) error {
		return unlogged(ctx, c.component, "GRANT "+privilege+" ON *.* TO remora@'%'")
	}, unlogged(ctx, c.component, "REVOKE "+privilege+" ON *.* FROM remora@'%'")
}

// replaceCertificate gives all servers a certificate from another authority. Remora trusts a copy
// of the old one.
func replaceCertificate(ctx context.Context, r *run, _ call) (undo, error) {
	if !r.env.TLS {
		return nil, errors.New("the servers use no TLS")
	}
	reload := func(ctx context.Context) {
		for _, c := range r.servers {
			statement := map[lab.Flavor]string{lab.MariaDB: "FLUSH LOCAL SSL", lab.MySQL: "ALTER INSTANCE RELOAD TLS"}
			_ = unlogged(ctx, c, statement[c.db.Flavor()]) // a server that is down reads the files at its start
		}
	}
	cert, certErr := os.ReadFile(r.certFile)
	key, keyErr := os.ReadFile(r.keyFile)
	_, _, err := r.lab.Certificate("other.invalid") // it replaces the files
	if err := errors.Join(certErr, keyErr, err); err != nil {
		return nil, err
	}
	reload(ctx)
	return func(ctx context.Context) error {
		err := errors.Join(os.WriteFile(r.certFile, cert, 0o600), os.WriteFile(r.keyFile, key, 0o600))
		reload(ctx)
		r.cli(ctx, commandTimeout, "doctor") // as the status advises
		return err
	}, nil
}
