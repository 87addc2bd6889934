package sidecar

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

// BeginOperation starts or schedules a long operation.
func (s *Sidecar) BeginOperation(ctx context.Context, cluster string, r api.OperationRequest) (model.Operation,
	error) {
	if err := validateOperation(&r); err != nil {
		return model.Operation{}, fmt.Errorf("%w: %w", api.ErrBadInput, err)
	}
	ctl, err := s.controller(cluster)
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
func (s *Sidecar) Operations(cluster string) (model.Operations, error) {
	ctl, err := s.controller(cluster)
	if err != nil {
		return nil, err
	}
	return append(model.Operations{}, ctl.Operations()...), nil
}

// ControlOperation pauses, resumes or cancels an operation.
func (s *Sidecar) ControlOperation(ctx context.Context, cluster, id string, r api.ControlRequest) (model.Operation,
	error) {
	if !slices.Contains([]string{"pause", "resume", "repeat", "cancel"}, r.Action) {
		return model.Operation{}, fmt.Errorf("%w: invalid action %.20q; expected pause, resume, repeat or cancel",
			api.ErrBadInput, r.Action)
	}
	ctl, err := s.controller(cluster)
	if err != nil {
		return model.Operation{}, err
	}
	return ctl.ControlOperation(ctx, id, r)
}
