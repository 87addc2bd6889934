package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// BeginOperation starts or schedules a long operation.
func (s *Handlers) BeginOperation(ctx context.Context, cluster string, r api.OperationRequest) (model.Operation,
	error) {
	if err := validateOperation(&r); err != nil {
		return model.Operation{}, fmt.Errorf("%w: %w", api.ErrBadInput, err)
	}
	ctl, err := s.Controller(cluster)
	if err != nil {
		return model.Operation{}, err
	}
	if err := s.refuseDetach(cluster, r.Moves); err != nil {
		return model.Operation{}, err
	}
	return ctl.BeginOperation(ctx, r)
}

var seriesPattern = regexp.MustCompile(`^([1-9]\d?\.\d\d?)?$`)

// validateOperation refuses the fields that do not belong to the kind of a request.
func validateOperation(r *api.OperationRequest) error {
	switch isOfCluster := r.Kind == model.RollingRestart || r.Kind == model.ScheduledSwitchover ||
		r.Kind.IsOfSite() || r.Kind == model.SiteRebuild; {
	case !reflect.DeepEqual(usedFields(r), r.Order) || (r.Login != nil && r.Kind != model.AddServer):
		return fmt.Errorf("the request has a field that does not apply to the operation %q", r.Kind)
	case r.ID == "" && !r.DryRun:
		return errors.New("the request requires an id, so that a retry does not start a second operation")
	case r.Kind == model.MoveReplicas:
		return validateMoves(r.Moves)
	case r.Server == "" && !isOfCluster:
		return errors.New("the server (host:port) is missing")
	case r.Command == "" && r.Kind == model.RollingRestart:
		return errors.New("the name of the command is missing")
	case min(r.Timeout, r.SwitchoverTimeout, r.EndReadsAfter) < 0:
		return errors.New("a duration is negative")
	case !seriesPattern.MatchString(r.Series):
		return fmt.Errorf("invalid release series %.20q; expected two numbers, such as 8.4", r.Series)
	}
	return nil
}

// usedFields returns the parts of a request that apply to its kind.
func usedFields(r *api.OperationRequest) model.Order {
	used := model.Order{Kind: r.Kind, Server: r.Server, Timeout: r.Timeout, Reason: r.Reason, By: r.By}
	switch r.Kind {
	case model.AddServer:
		used.Clone, used.Donor = r.Clone, r.Donor
	case model.RejoinServer:
		used.Clone, used.Donor, used.Discard = r.Clone, r.Donor, r.Discard
		used.Restored, used.AllowDataLoss = r.Restored, r.AllowDataLoss
	case model.MoveReplicas:
		used.Server, used.Timeout, used.Moves = "", 0, r.Moves
	case model.DrainServer:
		used.To, used.EndReadsAfter, used.Throttle = r.To, r.EndReadsAfter, r.Throttle
	case model.RollingRestart:
		used.Server, used.Command, used.Series, used.EndReadsAfter = "", r.Command, r.Series, r.EndReadsAfter
		used.To, used.StartAt, used.PauseBeforeSwitchover = r.To, r.StartAt, r.PauseBeforeSwitchover
		used.Throttle = r.Throttle
	case model.ScheduledSwitchover:
		used.Server, used.To, used.StartAt, used.SwitchoverTimeout = "", r.To, r.StartAt, r.SwitchoverTimeout
		used.Throttle = r.Throttle
	case model.SiteSwitch:
		used.Server, used.Holds, used.SwitchoverTimeout = "", r.Holds, r.SwitchoverTimeout
	case model.SiteRebuild:
		used.Server, used.Donor, used.AllowDataLoss = "", r.Donor, r.AllowDataLoss
	case model.SiteTakeover, model.SiteRejoin:
		used.Server = ""
	}
	return used
}

// Operations returns the last operations of a cluster.
func (s *Handlers) Operations(cluster string) (model.Operations, error) {
	ctl, err := s.Controller(cluster)
	if err != nil {
		return nil, err
	}
	return append(model.Operations{}, ctl.Operations()...), nil
}

// ControlOperation pauses, resumes or cancels an operation.
func (s *Handlers) ControlOperation(ctx context.Context, cluster, id string, r api.ControlRequest) (model.Operation,
	error) {
	if !slices.Contains([]string{"pause", "resume", "repeat", "cancel"}, r.Action) {
		return model.Operation{}, fmt.Errorf("%w: invalid action %.20q; expected pause, resume, repeat or cancel",
			api.ErrBadInput, r.Action)
	}
	ctl, err := s.Controller(cluster)
	if err != nil {
		return model.Operation{}, err
	}
	return ctl.ControlOperation(ctx, id, r)
}

func validateMoves(list []model.Move) error {
	if len(list) == 0 || len(list) > model.MaxMoves {
		return fmt.Errorf("expected 1 to %d moves", model.MaxMoves)
	}
	return cmp.Or(xslices.Map(list, model.Move.Validate)...)
}

// refuseDetach refuses to detach a replica that Remora could not attach again.
func (s *Handlers) refuseDetach(cluster string, list []model.Move) error {
	for _, m := range list {
		if missing := s.neededToAttach(cluster, m.Server); m.Action == model.MoveDetach && missing != "" {
			return api.Refusef("cannot detach %s, because Remora would not be able to reattach it. Run `remora replica stop` "+
				"instead. To allow detaching, %s in each voter's configuration file and run `remora config reload`",
				m.Server, missing)
		}
	}
	return nil
}

// neededToAttach describes what an operator must configure before Remora can give a server the
// replication account; empty: nothing.
func (s *Handlers) neededToAttach(cluster string, a topology.Addr) string {
	switch cfg := s.Settings.Current(); {
	case cfg.MySQL.For(s.Specs().Clusters[cluster].Account).ReplicationUser == "":
		return "set mysql.replication_user"
	case !cfg.Lists(a):
		return "add the server to discovery.allow"
	}
	return ""
}
