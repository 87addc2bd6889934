package server

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/remora-ha/remora/api"
)

// Route is an endpoint with its handler. The server logs the caller in, checks the role, forwards
// the request to the leader, decodes and limits the body, and fills in its field By.
type Route struct {
	api.Endpoint
	// Handle gets the first parameter of the path, such as the name of a cluster, or "". The request
	// has the type of the endpoint. A nil reply gives status 204.
	Handle func(ctx context.Context, name string, request any) (reply any, err error)
}

// Call returns the route of an [api.Call].
func Call[In, Out any](e api.Call[In, Out], handle func(ctx context.Context, name string, r In) (Out, error)) Route {
	return Route{e.Endpoint, func(ctx context.Context, name string, r any) (any, error) { return handle(ctx, name, r.(In)) }}
}

// Command returns the route of an [api.Command].
func Command[In any](e api.Command[In], handle func(ctx context.Context, name string, r In) error) Route {
	return Route{e.Endpoint, func(ctx context.Context, name string, r any) (any, error) { return nil, handle(ctx, name, r.(In)) }}
}

// Query returns the route of an [api.Query].
func Query[Out any](e api.Query[Out], handle func(ctx context.Context, name string) (Out, error)) Route {
	return Route{e.Endpoint, func(ctx context.Context, name string, _ any) (any, error) { return handle(ctx, name) }}
}

// Action returns the route of an [api.Action].
func Action(e api.Action, handle func(ctx context.Context, name string) error) Route {
	return Route{e.Endpoint, func(ctx context.Context, name string, _ any) (any, error) { return nil, handle(ctx, name) }}
}

func (s *server) routeOf(e Route) route {
	_, rest, _ := strings.Cut(e.Pattern, "{")
	parameter, _, _ := strings.Cut(rest, "}")
	local := s.handleAs(reflect.TypeOf(e.Request), func(r *http.Request, request any) (any, error) {
		return e.Handle(r.Context(), r.PathValue(parameter), request)
	})
	if e.IsLocal {
		return route{e.Endpoint, local}
	}
	return route{e.Endpoint, s.forwarding(local)}
}
