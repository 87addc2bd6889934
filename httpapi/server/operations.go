package server

import (
	"fmt"
	"net/http"
	"reflect"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/xslices"
)

// isPlainDrain reports whether a request neither chooses a primary nor schedules anything.
func isPlainDrain(q api.OperationRequest) bool {
	order := model.Order{Kind: q.Kind, Server: q.Server, Timeout: q.Timeout, EndReadsAfter: q.EndReadsAfter,
		Reason: q.Reason, By: q.By}
	return reflect.DeepEqual(q, api.OperationRequest{ID: q.ID, Order: order, DryRun: q.DryRun, Wait: q.Wait})
}

// operationRoutes are the requests about long operations. To resume one, a caller needs the same
// role as to begin it.
func (s *server) operationRoutes() []route {
	roleFor := func(kind model.OperationKind) access.Role { return access.Role(api.BeginOperation(kind).Role) }
	begin := func(kind model.OperationKind) route {
		return route{api.BeginOperation(kind),
			onLeader(s, func(r *http.Request, q api.OperationRequest) (any, error) {
				q.Kind = kind
				if callerOf(r).role == access.Drain && !isPlainDrain(q) {
					return nil, fmt.Errorf("%w: the %s role can set only the server, the reason and the time limits",
						api.ErrForbidden, access.Drain)
				}
				// A forced takeover closes a site that works, and the caller may have no role there.
				if kind == model.SiteTakeover && q.Force && !callerOf(r).role.Includes(access.Admin) {
					return nil, fmt.Errorf("%w: a forced takeover requires the %s role", api.ErrForbidden, access.Admin)
				}
				return s.assuming(r, q.Trust, q.DryRun, q.By, func() (any, error) {
					return s.node.BeginOperation(r.Context(), r.PathValue("cluster"), q)
				})
			})}
	}
	others := []route{
		{api.ListOperations.Endpoint, onLeader(s, func(r *http.Request, _ none) (any, error) {
			return s.node.Operations(r.PathValue("cluster"))
		})},
		{api.ControlOperation.Endpoint,
			onLeader(s, func(r *http.Request, q api.ControlRequest) (any, error) {
				list, err := s.node.Operations(r.PathValue("cluster"))
				if err != nil {
					return nil, err
				}
				if op := list.Find(r.PathValue("id")); op != nil && q.Action != "pause" && q.Action != "cancel" &&
					!callerOf(r).role.Includes(roleFor(op.Kind)) {
					return nil, fmt.Errorf("%w: resuming %s requires the %s role", api.ErrForbidden, op, roleFor(op.Kind))
				}
				return s.node.ControlOperation(r.Context(), r.PathValue("cluster"), r.PathValue("id"), q)
			})},
	}
	return append(xslices.Map(api.OperationKinds(), begin), others...)
}
