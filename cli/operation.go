package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// operationPoll is the pause between two requests for the state of an operation.
	operationPoll = 300 * time.Millisecond
	// progressEvery is the time between two lines about one activity, unless the output is a terminal.
	progressEvery = 5 * time.Second
	// leaderPatience is how long a command that follows an operation waits for an answer.
	leaderPatience = 2 * time.Minute
)

func (a *app) operationCommand() *cobra.Command {
	list := &cobra.Command{
		Use: "list [CLUSTER]", Short: "List the running, scheduled and last operations", Args: takes("[CLUSTER]"),
		RunE: a.online(a.listOperations),
	}
	var follows, repeats, noWait bool
	show := &cobra.Command{
		Use: "show [ID|CLUSTER]", Aliases: []string{"status"}, Short: "Show how far an operation has come",
		Long: `Shows an operation with the phase of each server. The name of a cluster stands for its open
operation, or else for its newest one.`, Args: takes("[ID|CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			op, err := findOperation(ctx, f, args)
			switch {
			case err != nil:
				return err
			case follows:
				return a.followOperation(ctx, f, op.Cluster, op.ID)
			}
			return a.give(op, func(p *page) { viewOperation(p, &op) })
		}),
	}
	show.Flags().BoolVar(&follows, "wait", false, "show the progress until the operation ends or stops")
	control := func(action, short, long string) *cobra.Command {
		return &cobra.Command{
			Use: action + " [ID|CLUSTER]", Short: short, Long: long, Args: takes("[ID|CLUSTER]"),
			RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
				r := api.ControlRequest{Action: cmp.Or(phrase.When(repeats, "repeat"), action), By: a.user()}
				op, err := findOperation(ctx, f, args)
				if err == nil {
					op, err = api.ControlOperation.Send(ctx, f.askOnce(action+" "+op.ID, "check `remora operation show`"), r, op.Cluster, op.ID)
				}
				switch {
				case err != nil:
					return err
				case action == "resume" && !noWait && op.State == model.OperationRunning:
					return a.followOperation(ctx, f, op.Cluster, op.ID)
				}
				return a.give(op, func(p *page) { viewOperation(p, &op) })
			}),
		}
	}
	resume := control("resume", "Continue an operation that is paused or has failed", `Continues an operation, and shows its progress. After a failed or interrupted restart command,
it expects that the server has restarted. With --repeat, it runs the command again instead.
After a failed copy, it copies again.`)
	resume.Flags().BoolVar(&repeats, "repeat", false, "run the restart command for the current server again")
	resume.Flags().BoolVar(&noWait, "no-wait", false, "return at once")
	return group("operation", "Follow, pause, resume and cancel long operations", list, list, show,
		control("pause", "Pause an operation",
			`Pauses an operation. A copy runs to its end, and a rolling restart returns a stopped server to
service first.`), resume,
		control("cancel", "Cancel an operation",
			`Cancels an operation. It ends a copy at once. A rolling restart returns a stopped server to
service first; a second cancel does not wait for that. No restart command is killed.`))
}

func (a *app) listOperations(ctx context.Context, f *fleet, args []string) error {
	cluster, err := clusterOf(ctx, f, args)
	if err != nil {
		return err
	}
	list, err := api.ListOperations.Send(ctx, f.ask("operations of "+cluster), cluster)
	if err != nil {
		return err
	}
	return a.give(list, func(p *page) {
		if len(list) == 0 {
			p.say(0, plain, "Cluster %s has no operations.", cluster)
		}
		t := &table{head: []string{"ID", "OPERATION", "STATE", "START", "BY", "NOW"}}
		for _, op := range slices.Backward(list) {
			t.add(op.ID, strings.TrimPrefix(op.String(), "the "), stateCell(&op), p.instant(cmp.Or(op.StartedAt, op.StartAt)),
				op.By, phrase.Clip(cmp.Or(op.Progress.String(), op.Message), 80))
		}
		p.table(0, t)
	})
}

// findOperation returns the operation with an ID. For a cluster, it returns the only one that is
// open or has stopped, or else the newest.
func findOperation(ctx context.Context, f *fleet, args []string) (op model.Operation, _ error) {
	name, err := clusterOf(ctx, f, args)
	if err != nil {
		return op, err
	}
	cluster := name
	if before, n, _ := strings.CutLast(name, "-op"); before != "" && n != "" && strings.Trim(n, "0123456789") == "" {
		cluster = before
	}
	list, err := api.ListOperations.Send(ctx, f.ask("operations of "+cluster), cluster)
	switch notable := list.Notable(time.Now()); {
	case err != nil:
		return op, err
	case list.Find(name) != nil:
		return *list.Find(name), nil
	case cluster != name || len(list) == 0:
		return op, fmt.Errorf("found no such operation; see `remora operation list %s`", cluster)
	case len(notable) > 1:
		return op, fmt.Errorf("cluster %s has several operations; name one from `remora operation list %[1]s`", cluster)
	default:
		return append(notable, list[len(list)-1])[0], nil
	}
}

// followOperation shows the progress of an operation on stderr until it ends or needs a person.
func (a *app) followOperation(ctx context.Context, f *fleet, cluster, id string) error {
	var shown string
	var shownAt time.Time
	for answered := time.Now(); ; {
		list, err := api.ListOperations.Send(ctx, f.ask("operation "+id), cluster)
		if op := list.Find(id); op != nil {
			answered = time.Now()
			if !op.IsOpen() || op.IsResting() {
				return a.conclude(op)
			}
			if key := phrase.WithoutMeasurements(withoutDigits(op.Progress.String())) + phases(op); op.Progress.Activity != "" &&
				(key != shown || time.Since(shownAt) > progressEvery) {
				shown, shownAt = key, time.Now()
				a.showOnStderr(func(p *page) { p.row(0, cell{shownAt.In(p.zone).Format(time.TimeOnly), dim}, progressWords(op)) })
			}
		}
		if time.Since(answered) > leaderPatience || !pause(ctx, operationPoll) {
			return exitWith(exitUnknown, errors.Join(err, fmt.Errorf("operation %s continues; follow it with `remora "+
				"operation show %[1]s --wait`", id)))
		}
	}
}

func (a *app) conclude(op *model.Operation) error {
	return errors.Join(a.give(op, func(p *page) { viewResult(p, op) }),
		exitIf(op.State != model.OperationSucceeded, exitStopped))
}

// viewResult shows how an operation has ended. A short one that has succeeded needs no table.
func viewResult(p *page, op *model.Operation) {
	switch hasSucceeded := op.State == model.OperationSucceeded; {
	case hasSucceeded && op.Kind == model.RejoinServer && !op.Clone:
		p.say(0, plain, "%s: %s is a replica of the primary again", op.Cluster, op.Server)
	case hasSucceeded && op.Kind == model.MoveReplicas:
		for _, m := range op.Moves {
			p.row(0, cell{"Done:", good}, m)
		}
	default:
		viewOperation(p, op)
	}
}

func withoutDigits(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, text)
}

func phases(op *model.Operation) string {
	t := cmp.Or(op.Current(), &model.Task{})
	return string(t.Server) + string(t.Phase)
}

// progressWords describes what an operation does now. For several servers, it begins with their
// count.
func progressWords(op *model.Operation) string {
	done := len(xslices.Filter(op.Tasks, func(t model.Task) bool { return t.Phase == model.PhaseDone }))
	return phrase.When(len(op.Tasks) > 1, "[%d of %d done] ", done, len(op.Tasks)) +
		cmp.Or(op.Progress.String(), op.Message, string(op.State))
}

func stateCell(op *model.Operation) cell {
	if op.IsCancelling && op.IsOpen() {
		return cell{"cancelling", warn}
	}
	return cell{string(op.State), map[model.OperationState]tone{model.OperationSucceeded: good,
		model.OperationFailed: bad, model.OperationExpired: bad, model.OperationPaused: warn}[op.State]}
}

// viewOperation shows an operation, or without an ID its plan.
func viewOperation(p *page, op *model.Operation) {
	if op.ID == "" {
		p.row(0, cell{op.Cluster + ":", bold}, "plan for "+op.String())
	} else {
		p.row(0, cell{op.ID + ":", bold}, op.String(), "·", stateCell(op))
	}
	if op.StartedAt.IsZero() {
		p.label("Start", plain, p.instant(op.StartAt))
	}
	p.label("Why", plain, phrase.When(op.Message != "", "%s", phrase.Sentence(op.DescribeStop())))
	p.label("Now", plain, op.Progress.String())
	p.label("Do", bold, phrase.When(op.Remedy != "", "%s", phrase.Sentence(op.Remedy)))
	if m := op.CurrentMove(); m != nil && !op.IsOpen() {
		p.label("Do", bold, fmt.Sprintf("Check %s with `remora status`. If this change has left it stopped, Remora starts "+
			"it again, except in a downtime or a pause.", m.Server))
	}
	p.gap()
	t := &table{head: []string{"SERVER", "PHASE", "SINCE"}}
	if op.ID == "" {
		t.head = []string{"SERVER", "STEPS"}
	}
	for n, task := range op.Tasks {
		if op.ID == "" {
			t.add(task.Server, plannedSteps(op, n))
		} else {
			t.add(task.Server, strings.ReplaceAll(string(task.Phase), "_", " "), p.instant(task.Since))
		}
	}
	p.table(2, t)
	if len(op.Warnings) > 0 && (op.ID == "" || op.Kind == model.UndrainServer || op.Kind == model.RollingRestart) {
		p.gap()
		for _, warning := range op.Warnings {
			p.label("Note", warn, warning)
		}
	}
}

func plannedSteps(op *model.Operation, n int) string {
	const serve = "start replication, catch up, test, serve reads"
	switchover := "switch over" + phrase.When(op.To != "", " to %s", op.To)
	switch task := op.Tasks[n]; {
	case op.Kind.IsOfSite():
		return plannedSiteSteps[op.Kind]
	case op.Kind == model.SiteRebuild && n == 0:
		return fmt.Sprintf("copy from %s, become the top server, catch up", task.Donor)
	case task.Phase == model.PhaseDone:
		return "none: it already runs " + op.Series
	case op.Kind == model.RollingRestart:
		return phrase.When(n == len(op.Tasks)-1, "%s%s, ", phrase.When(op.PauseBeforeSwitchover, "pause, "), switchover) +
			fmt.Sprintf("drain, run %q, undrain", op.Command)
	case task.Phase == model.PhaseCatchingUp:
		return "become a member, catch up, test, serve reads"
	case op.Kind == model.DrainServer:
		return "end its reads, and wait for them and for other running work"
	case op.Kind == model.ScheduledSwitchover:
		return switchover
	default:
		return phrase.When(task.Donor != "", "copy from %s, ", task.Donor) + serve
	}
}
