package explore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/lab"
)

// operationTime is how long an operator waits for a long operation before cancelling it.
const operationTime = 2 * time.Minute

// serve executes the commands `clone DONOR TARGET` and `restart SERVER` of the sidecars.
func (r *run) serve(ctx context.Context, args []string) (err error) {
	if args[0] == "clone" {
		err = r.clone(ctx, r.serverAt(args[1]), r.serverAt(args[2]))
	} else {
		err = r.restartDrained(ctx, r.serverAt(args[1]))
	}
	if err != nil {
		r.note("the command %v failed: %v", args, err)
	}
	return err
}

// restartDrained restarts a server that Remora has drained. That excuses no error of a client.
func (r *run) restartDrained(ctx context.Context, c *component) error {
	if r.has(c, unusable|exclusive) {
		return errors.New("the server cannot be reached")
	}
	r.note("the command restarts %s", c.Name)
	defer r.end(ctx, r.begin(Step{Action: "rolling-restart"}, c))
	defer r.end(ctx, r.reserve(c))
	_, err := restart(ctx, r, call{component: c})
	return err
}

// reserve keeps other steps away from a server that is stopped for planned work.
func (r *run) reserve(c *component) *episode {
	e := r.begin(Step{}, c)
	r.mu.Lock()
	defer r.mu.Unlock()
	e.effect = degrades | exclusive | unusable | endsProcess | changesReplication
	return e
}

func rollingRestart(ctx context.Context, r *run, _ call) (undo, error) {
	return r.beginOperation(ctx, "cluster", "rolling-restart", "main", "--command", "restart")
}

// replaceServer removes a replica, and adds an empty server at its address.
func replaceServer(ctx context.Context, r *run, c call) (undo, error) {
	if c.component == r.primary() {
		return nil, errors.New("nobody replaces the primary")
	}
	if out := r.remora(ctx, "server", "drain", "main", addr(c.component), "--phase-timeout", "10s"); out.code != 0 {
		return r.finishOperation, nil
	}
	reserved := r.reserve(c.component)
	err := c.db.Kill()
	r.remora(ctx, "server", "forget", "main", addr(c.component))
	// createAccounts sets super_read_only, and Remora needs to see the value from the start.
	err = errors.Join(err, c.db.Renew(ctx), r.createAccounts(ctx, c.component), c.db.Kill(), c.db.Start(ctx))
	if r.end(ctx, reserved); err != nil {
		return nil, err
	}
	return r.beginOperation(ctx, "server", "add", "main", addr(c.component), "--user", lab.RootUser.Name,
		"--password-file", r.secretFile(lab.RootUser.Name))
}

// beginOperation lets the next steps happen during an operation.
func (r *run) beginOperation(ctx context.Context, args ...string) (undo, error) {
	if out := r.remora(ctx, append(args, "--no-wait")...); out.code != 0 {
		return nil, fmt.Errorf("exit code %d", out.code)
	}
	return r.finishOperation, nil
}

// finishOperation waits for the newest operation, and resumes it once. If that does not complete
// it, the operator cancels it and undrains its server.
func (r *run) finishOperation(ctx context.Context) error {
	var op model.Operation
	wasResumed := false
	for giveUp := time.Now().Add(operationTime); time.Now().Before(giveUp) && sleep(ctx, time.Second); {
		op = model.Operation{}
		if _, err := r.ask(ctx, &op, "operation", "show", "main"); err != nil {
			return nil //nolint:nilerr // there is none, or no leader; the checks judge the rest
		}
		if op.State == model.OperationRunning || (op.IsOpen() && op.Current() != nil) {
			continue
		}
		if (op.State != model.OperationFailed && op.State != model.OperationPaused) || wasResumed {
			break
		}
		r.note("%s is %s: %s", &op, op.State, op.Message)
		if wasResumed = true; r.remora(ctx, "operation", "resume", op.ID, "--no-wait").code != 0 {
			r.remora(ctx, "operation", "resume", op.ID, "--no-wait", "--repeat")
		}
	}
	if r.note("%s is %s: %s", &op, op.State, op.Message); op.State == model.OperationSucceeded {
		return nil
	}
	r.remora(ctx, "operation", "cancel", op.ID)
	r.remora(ctx, "operation", "cancel", op.ID) // without waiting for the server
	if t := op.Current(); t != nil && !op.IsRejoin() {
		r.remora(ctx, "server", "undrain", "main", string(t.Server), "--no-wait")
	}
	return nil
}

// expectOperation fails unless the newest operation succeeds without any help.
func expectOperation(ctx context.Context, r *run, _ call) (undo, error) {
	var op model.Operation
	for giveUp := time.Now().Add(operationTime); time.Now().Before(giveUp) && sleep(ctx, time.Second); {
		if _, err := r.ask(ctx, &op, "operation", "show", "main"); err == nil && op.State != model.OperationRunning {
			break
		}
	}
	if op.State != model.OperationSucceeded {
		return nil, fmt.Errorf("%s is %s: %s%s", &op, op.State, op.Message, op.Progress)
	}
	return nil, nil
}
