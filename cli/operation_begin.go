package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/sidecar/config"
)

// orderOptions are the options of the commands that begin a long operation.
type orderOptions struct {
	api.OperationRequest
	to, from, at       string
	user, passwordFile string
	noWait, yes        bool
	trust              trustOptions
}

// addTo adds the flags that all operations have.
func (o *orderOptions) addTo(c *cobra.Command) *cobra.Command {
	f := c.Flags()
	f.BoolVar(&o.DryRun, "dry-run", false, "run the checks and show the plan, without changing anything")
	f.BoolVar(&o.noWait, "no-wait", false, "return as soon as the operation has begun")
	f.StringVar(&o.Reason, "reason", "", "reason to save in the history")
	return c
}

// orderCommand completes a command that begins an operation of a kind.
func (a *app) orderCommand(c *cobra.Command, kind model.OperationKind, o *orderOptions) *cobra.Command {
	c.Long += "\n\nThe operation continues if you interrupt this command, or if the leader changes. See\n" +
		"`remora operation --help`, and `remora help exit-codes`."
	c.RunE = a.online(func(ctx context.Context, f *fleet, args []string) error {
		o.Kind = kind
		return a.order(ctx, f, args, o)
	})
	f := o.addTo(c).Flags()
	f.DurationVar((*time.Duration)(&o.Timeout), "phase-timeout", 0,
		"fail if one phase of a server takes longer (default: 1h, or clone.timeout for an addition or a rejoin)")
	if kind == model.DrainServer || kind == model.RollingRestart {
		f.StringVar(&o.to, "to", "", "switch over to the server at `HOST:PORT` (default: the best candidate)")
		f.BoolVar(&o.Throttle, "throttle", false, throttleHelp)
		f.DurationVar((*time.Duration)(&o.EndReadsAfter), "end-reads-after", 0,
			"continue after `TIME` even if sessions keep a connection to the server; they get errors when it stops")
	}
	return c
}

const throttleHelp = "slow down writes until a lagging replica has caught up (default: switchover.throttle in the policy)"

const atHelp = "start at `TIME`, such as 03:00, \"2027-01-31 03:00\" or 2027-01-31T03:00:00Z; the first two are local"

// order shows the plan of an operation, begins it, and follows it.
func (a *app) order(ctx context.Context, f *fleet, args []string, o *orderOptions) error {
	r, err := a.operationRequest(args, o)
	if err != nil {
		return err
	}
	cluster, dry := args[0], r
	what := fmt.Sprintf("%s in %s", strings.TrimPrefix((&model.Operation{Order: r.Order}).String(), "the "), cluster)
	dry.DryRun, f.timeout = true, max(f.timeout, time.Minute) // the checks may list tables or read binary logs
	added := &newServers{fleet: f}
	if r.Kind == model.AddServer {
		added, err = a.meetServers(ctx, f, api.CheckRequest{Servers: []topology.Addr{r.Server}, Cluster: cluster}, &o.trust)
		if err != nil {
			return err
		}
		if isDone, err := a.trustMember(ctx, added, &r); isDone {
			return err
		}
		dry.Trust = added.accepted
	}
	plan, err := added.fleet.ask(what).BeginOperation(ctx, cluster, dry)
	view := func(p *page) { viewOrder(p, &plan, r.DryRun) }
	switch {
	case err != nil:
		return added.explain(err)
	case r.DryRun:
		return a.give(plan, view)
	}
	a.showOnStderr(func(p *page) { view(p); p.gap() })
	if (r.Clone || r.Discard || r.Restored) && !o.yes {
		question := fmt.Sprintf("To continue, type the server's address (%s): ", r.Server)
		if err := a.confirm(what, question, string(r.Server)); err != nil {
			return err
		}
	}
	if (r.Kind == model.SiteTakeover || r.Kind == model.SiteRejoin || r.Kind == model.SiteRebuild) && !o.yes {
		if err := a.confirm(what, fmt.Sprintf("To continue, type the cluster's name (%s): ", cluster), cluster); err != nil {
			return err
		}
	}
	if err := added.commit(ctx); err != nil {
		return err
	}
	op, err := f.ask(what).BeginOperation(ctx, cluster, r) // the ID makes a repetition harmless
	var unanswered *unansweredError
	switch {
	case errors.As(err, &unanswered):
		return exitWith(exitUnknown,
			fmt.Errorf("%w\nthe operation may have begun; check `remora operation list %s` before you try again", err, cluster))
	case err != nil:
		return err
	case o.noWait || op.State == model.OperationScheduled:
		return a.give(op, func(p *page) { viewOperation(p, &op) })
	}
	f.timeout = a.flags.timeout
	return a.followOperation(ctx, f, cluster, op.ID)
}

// viewOrder shows what an operation is going to do.
func viewOrder(p *page, plan *model.Operation, isDryRun bool) {
	switch plan.Kind {
	case model.RejoinServer:
		viewRejoin(p, plan)
	case model.MoveReplicas:
		viewMoves(p, plan, isDryRun)
	default:
		viewOperation(p, plan)
	}
}

func (a *app) operationRequest(args []string, o *orderOptions) (r api.OperationRequest, err error) {
	r = o.OperationRequest
	r.ID, r.By = a.newID(), a.user()
	for to, text := range map[*topology.Addr]string{&r.To: o.to, &r.Donor: o.from, &r.Server: strings.Join(args[1:],
		"")} {
		if text != "" {
			*to, err = topology.ParseAddr(text)
			if err != nil {
				return r, err
			}
		}
	}
	if r.Kind == model.RollingRestart && r.Command == "" {
		return r, errors.New("--command is missing; it names an entry of `commands` in the configuration file")
	}
	r.StartAt, err = parseStart(o.at, time.Now().In(a.zone))
	if err != nil || o.user+o.passwordFile == "" {
		return r, err
	}
	r.Login = &api.Login{User: cmp.Or(o.user, "root"), Password: a.getenv("REMORA_SERVER_PASSWORD")}
	if o.passwordFile != "" {
		raw, err := textfile.ReadBytes(o.passwordFile, config.MaxSecretSize) // an account may have no password
		if err != nil {
			return r, err
		}
		r.Login.Password = strings.TrimRight(string(raw), "\r\n")
		if err := config.CheckSecretText(o.passwordFile, r.Login.Password); err != nil {
			return r, fmt.Errorf("%w; save the file as UTF-8 without it, or set REMORA_SERVER_PASSWORD instead", err)
		}
	}
	return r, nil
}

// parseStart reads the value of --at. A time of day means its next occurrence.
func parseStart(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04"} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, nil
		}
	}
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			at := time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location())
			if at.Before(now) {
				at = at.AddDate(0, 0, 1)
			}
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("--at %.40q is not a time; use 03:00, \"2027-01-31 03:00\" or RFC 3339", text)
}
