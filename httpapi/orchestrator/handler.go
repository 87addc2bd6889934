// Package orchestrator translates the HTTP API of orchestrator to Remora's API, and converts its
// configuration file. docs/start/from-orchestrator.md describes both.
//
// The package decides nothing. It sends each request to Remora's API with the caller's credentials,
// so the checks, the roles and the audit log are the same.
package orchestrator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Prefix is the path below which clients call the API.
const Prefix = "/api"

// Handler answers the requests of orchestrator's clients.
type Handler struct {
	// ReadOnly refuses all requests that change something.
	ReadOnly bool
	// Client returns a client of this node's API with the credentials of a request.
	Client func(*http.Request) *api.Client
	// Write sends an answer as JSON.
	Write func(w http.ResponseWriter, status int, body any)
	// ClusterOf returns the cluster of an instance; empty if it is unknown.
	ClusterOf func(topology.Addr) string
}

// access describes what a command requires.
type access int

const (
	reads   access = iota
	changes        // with GET, so that it must not come from a browser
	public         // needs no login
)

// command is one route. Its function returns the body of the answer.
type command struct {
	access access
	run    func(*call) (any, error)
}

// call is one request.
type call struct {
	*Handler
	ctx    context.Context
	client *api.Client
	name   string   // of the command
	args   []string // the other segments of the path
	query  url.Values
}

// envelope is the answer to a change, and to every request that fails.
type envelope struct {
	Code, Message string
	Details       any
}

func ok(details any, format string, args ...any) envelope {
	return envelope{Code: "OK", Message: fmt.Sprintf(format, args...), Details: details}
}

// ErrorBody returns the answer to a request that has failed.
func ErrorBody(err error) any { return envelope{Code: "ERROR", Message: messageOf(err)} }

// withStatus is an answer whose status code is not 200.
type withStatus struct {
	code int
	body any
}

// ServeHTTP implements http.Handler. Every body is JSON, because the client otherwise repeats the
// request for 11 s.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := h.answer(r)
	status := http.StatusOK
	if x, hasStatus := body.(withStatus); hasStatus {
		status, body = x.code, x.body
	}
	if err != nil {
		status, body = http.StatusInternalServerError, ErrorBody(err)
	}
	if errors.Is(err, topology.ErrLongHost) {
		status = http.StatusBadRequest
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	h.Write(w, status, body)
}

func (h *Handler) answer(r *http.Request) (any, error) {
	c := &call{Handler: h, ctx: r.Context(), client: h.Client(r), query: r.URL.Query()}
	// A slash in a value is escaped, and the client appends a line break to some values.
	for segment := range strings.SplitSeq(strings.TrimPrefix(r.URL.EscapedPath(), Prefix), "/") {
		if text, _ := url.PathUnescape(segment); text != "" { // the server has checked the path
			c.args = append(c.args, strings.TrimSpace(text))
		}
	}
	if len(c.args) == 0 { // the client begins with HEAD
		return "OK", nil
	}
	c.name, c.args = canonical(c.args[0]), c.args[1:]
	cmd, isKnown := commands[c.name]
	switch why, isRefused := refusals[c.name]; {
	case isRefused:
		return nil, fmt.Errorf("Remora does not support %s: %s", c.name, why) //nolint:staticcheck // a name
	case !isKnown:
		return nil, fmt.Errorf("unknown API route %.60s; docs/reference/orchestrator.md lists the routes", c.name)
	case cmd.access == public:
		return cmd.run(c)
	case cmd.access == changes:
		if err := h.refuseChange(r); err != nil {
			return nil, err
		}
	}
	session, err := api.GetSession.Send(c.ctx, c.client)
	if err != nil {
		return nil, err
	}
	if session.Role == "" || session.Role == "agent" {
		return nil, api.ErrUnauthorized
	}
	return cmd.run(c)
}

// refuseChange refuses changes by browsers, because any web page can make a browser send GET. Over
// plain HTTP, only the user agent shows that a browser has sent the request.
func (h *Handler) refuseChange(r *http.Request) error {
	switch header := r.Header; {
	case h.ReadOnly:
		return errors.New("this API is read-only; set `api.orchestrator` to `read_write`, or use the `remora` command")
	case r.Method != http.MethodGet:
		return errors.New("changes require GET")
	case header.Get("Sec-Fetch-Site")+header.Get("Origin")+header.Get("Referer") != "",
		strings.HasPrefix(r.UserAgent(), "Mozilla/"):
		return errors.New("browsers cannot make changes through this API; use the web UI. Scripts must not send an " +
			"Origin or Referer header, or a Mozilla user agent")
	}
	return nil
}

// canonical returns the current name of a command.
func canonical(name string) string {
	return cmp.Or(map[string]string{"enslave-siblings": "take-siblings", "enslave-master": "take-master"}[name],
		strings.Replace(name, "slave", "replica", 1))
}

// messageOf returns the text of an error. The client passes it through xargs, which cannot handle
// quotes.
func messageOf(err error) string {
	text := err.Error()
	if answered, ok := errors.AsType[*api.Error](err); ok {
		text = answered.ErrorReply.Error
	}
	switch {
	case errors.Is(err, api.ErrUnauthorized):
		text = "Unauthorized: use Basic authentication with an API token as the password"
	case errors.Is(err, api.ErrForbidden):
		text = "Unauthorized: " + text
	}
	return strings.Join(strings.Fields(strings.NewReplacer(`"`, "", `'`, "", "`", "", `\`, "").Replace(text)), " ")
}

// arg returns an argument; empty if there are fewer.
func (c *call) arg(n int) string {
	if n >= len(c.args) {
		return ""
	}
	return c.args[n]
}

// value returns a parameter of the query, or else an argument.
func (c *call) value(name string, n int) string {
	return cmp.Or(strings.TrimSpace(c.query.Get(name)), c.arg(n))
}

// addr returns the address in two arguments.
func (c *call) addr(n int) (topology.Addr, error) {
	if c.arg(n+1) == "" {
		return "", fmt.Errorf("%s requires a host and a port", c.name)
	}
	return topology.ParseAddr(net.JoinHostPort(c.arg(n), c.arg(n+1)))
}

// by is the name in the audit log. The API adds who has logged in.
const by = "orchestrator API"
