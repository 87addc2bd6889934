package api

import (
	"context"
	"net/url"
	"slices"
	"strings"
)

// Endpoint is one method and path under /v1. The client, the server and the OpenAPI document all
// use its one declaration.
type Endpoint struct {
	// Pattern is the method and the path, in the syntax of net/http.ServeMux.
	Pattern string
	// Role is the least role that a caller needs. Without one, no login is needed.
	Role string
	// AllowsDrainRole is true if a token with the role drain may call the route too.
	AllowsDrainRole bool
	Summary         string
	// IsLocal is true if the node that gets the request answers it, and not the leader.
	IsLocal bool
	// Request and Reply are zero values of the JSON bodies; nil: none. A string is the media type of a
	// body that is not JSON. Otherwise they come from the types of the declaration.
	Request, Reply any
	// Query has the names of the query parameters, separated by spaces.
	Query string
}

// defined does not change after the package is initialized.
var defined []Endpoint

func define(e Endpoint) Endpoint {
	defined = append(defined, e)
	return e
}

// Endpoints returns all endpoints.
func Endpoints() []Endpoint {
	all := slices.Clone(defined)
	for _, kind := range OperationKinds() {
		all = append(all, BeginOperation(kind))
	}
	return all
}

// Call is an endpoint whose request and reply both have a body.
type Call[In, Out any] struct{ Endpoint }

func call[In, Out any](e Endpoint) Call[In, Out] {
	e.Request, e.Reply = *new(In), *new(Out)
	return Call[In, Out]{define(e)}
}

// Send sends a request with the parameters of the path, in their order.
func (e Call[In, Out]) Send(ctx context.Context, to *Client, request In, parameters ...string) (reply Out, err error) {
	err = to.call(ctx, e.at(parameters...), request, &reply)
	return reply, err
}

// Command is an endpoint whose reply has no body.
type Command[In any] struct{ Endpoint }

func command[In any](e Endpoint) Command[In] {
	e.Request = *new(In)
	return Command[In]{define(e)}
}

// Send is like [Call.Send].
func (e Command[In]) Send(ctx context.Context, to *Client, request In, parameters ...string) error {
	return to.call(ctx, e.at(parameters...), request, nil)
}

// Query is an endpoint whose request has no body.
type Query[Out any] struct{ Endpoint }

func query[Out any](e Endpoint) Query[Out] {
	e.Reply = *new(Out)
	return Query[Out]{define(e)}
}

// Send is like [Call.Send].
func (e Query[Out]) Send(ctx context.Context, to *Client, parameters ...string) (reply Out, err error) {
	err = to.call(ctx, e.at(parameters...), nil, &reply)
	return reply, err
}

// Action is an endpoint without bodies.
type Action struct{ Endpoint }

func action(e Endpoint) Action { return Action{define(e)} }

// Send is like [Call.Send].
func (e Action) Send(ctx context.Context, to *Client, parameters ...string) error {
	return to.call(ctx, e.at(parameters...), nil, nil)
}

// target is an endpoint with its parameters.
type target struct{ method, path string }

// at fills in the parameters of the path, in their order.
func (e Endpoint) at(values ...string) target {
	method, path, _ := strings.Cut(e.Pattern, " ")
	segments := strings.Split(path, "/")
	for n, segment := range segments {
		if strings.HasPrefix(segment, "{") {
			segments[n], values = url.PathEscape(values[0]), values[1:]
		}
	}
	return target{method, strings.Join(segments, "/")}
}

// withQuery adds encoded query parameters.
func (t target) withQuery(query string) target { return target{t.method, t.path + "?" + query} }

func (c *Client) call(ctx context.Context, t target, in, out any) error {
	return c.Do(ctx, t.method, t.path, in, out)
}
