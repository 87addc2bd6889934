package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// preflightTime is how long the operator waits for a preflight that says "ready".
const preflightTime = 4 * time.Second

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
	if r.hasNoProgress() || !r.clientsWrite(time.Time{}) || r.has(r.primary(), exclusive) {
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
	if rows, err := readRows(ctx, r.primary()); err == nil {
		r.report(r.checkLoss(ctx, h, "the primary "+r.primary().Name, rows)...)
	}
	if !r.sample(ctx).isReady(began) {
		return false
	}
	r.note("the status says that a failover would work")
	r.apply(Ready)
	if err := r.perform(ctx, Step{Action: "kill"}, r.primary()); err != nil {
		return false
	}
	for killed := time.Now(); !r.clientsWrite(killed) && sleep(ctx, time.Second/4); {
		if time.Since(killed) > r.deadline(progressTime) {
			r.report(Violation{Ready, "no failover", fmt.Sprintf("the status was ready, but writes did not return within "+
				"%.0f s after the primary was killed. The status said: %s", r.deadline(progressTime).Seconds(),
				r.sample(ctx).summary())})
			break
		}
	}
	return true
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
