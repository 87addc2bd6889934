package api

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover"
)

// maxReply is the maximum size of an answer in bytes.
const maxReply = 64 << 20

// Client sends requests to the API of one node.
type Client struct {
	base  string
	name  string // base without a password, for errors
	token string
	http  *http.Client
}

// NewClient returns a client for the node at base, which is `host:port` or a URL. The token may be
// empty. If transport is nil, the client uses http.DefaultTransport.
func NewClient(base, token string, transport http.RoundTripper) *Client {
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	base = strings.TrimRight(base, "/")
	_, name, found := strings.Cut(base, "@") // the part before @ may contain a password
	if u, err := url.Parse(base); err == nil {
		name = u.Redacted()
	} else if !found {
		name = base
	}
	return &Client{base: base, name: name, token: token, http: &http.Client{Transport: transport}}
}

// Error is an answer that is not 2xx.
type Error struct {
	Status int
	ErrorReply
	node string
}

func (e *Error) Error() string { return fmt.Sprintf("%s: %s", e.node, e.ErrorReply.Error) }

// Unwrap returns the error that the [Node] returned: a [RefusedError] or an error variable of this
// package. Both ErrNoLeader and ErrNotLeader arrive as status 503. Unwrap returns ErrNoLeader for
// them.
func (e *Error) Unwrap() error {
	switch e.Status {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge:
		return ErrBadInput
	case http.StatusUnauthorized:
		return ErrUnauthorized
	case http.StatusForbidden:
		return ErrForbidden
	case http.StatusNotFound:
		return ErrNotFound
	case http.StatusConflict:
		return &RefusedError{Message: e.ErrorReply.Error, Refusals: e.Refusals, Checks: e.Checks}
	case http.StatusServiceUnavailable:
		return ErrNoLeader
	default:
		return nil
	}
}

// Status returns the state of the sidecars and the clusters.
func (c *Client) Status(ctx context.Context) (s Status, err error) {
	return s, c.Do(ctx, http.MethodGet, "/v1/status", nil, &s)
}

// Fleet returns the overview of all clusters.
func (c *Client) Fleet(ctx context.Context) (f Fleet, err error) {
	return f, c.Do(ctx, http.MethodGet, "/v1/fleet", nil, &f)
}

// Cluster returns the status of one cluster.
func (c *Client) Cluster(ctx context.Context, name string) (s ClusterStatus, err error) {
	return s, c.Do(ctx, http.MethodGet, "/v1/clusters/"+url.PathEscape(name), nil, &s)
}

// Topology returns the replication tree of a cluster.
func (c *Client) Topology(ctx context.Context, cluster string) (t TopologyReply, err error) {
	return t, c.Do(ctx, http.MethodGet, clusterPath(cluster, "topology"), nil, &t)
}

// Snapshot returns all data on which the leader bases its decisions about a cluster.
func (c *Client) Snapshot(ctx context.Context, cluster string) (s failover.Case, err error) {
	return s, c.Do(ctx, http.MethodGet, clusterPath(cluster, "snapshot"), nil, &s)
}

// Recover requests a switchover or a forced failover, as the kind in the request says.
func (c *Client) Recover(ctx context.Context, cluster string, r RecoveryRequest) (reply RecoveryReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, clusterPath(cluster, string(r.Kind)), r, &reply)
}

// Recoveries returns all saved recoveries, the newest first.
func (c *Client) Recoveries(ctx context.Context) (list []failover.Recovery, err error) {
	return list, c.Do(ctx, http.MethodGet, "/v1/recoveries", nil, &list)
}

// Recovery returns the recovery with an ID.
func (c *Client) Recovery(ctx context.Context, id string) (r failover.Recovery, err error) {
	return r, c.Do(ctx, http.MethodGet, "/v1/recoveries/"+url.PathEscape(id), nil, &r)
}

// Acknowledge ends the anti-flap period of a cluster.
func (c *Client) Acknowledge(ctx context.Context, cluster string, r AcknowledgeRequest) error {
	return c.Do(ctx, http.MethodPost, clusterPath(cluster, "acknowledge"), r, nil)
}

// Downtime starts or ends the downtime of an instance.
func (c *Client) Downtime(ctx context.Context, cluster string, r DowntimeRequest) error {
	return c.Do(ctx, http.MethodPost, clusterPath(cluster, "downtime"), r, nil)
}

// Pause pauses the automatic actions of a cluster. An empty name means all clusters, also later
// ones.
func (c *Client) Pause(ctx context.Context, cluster string, r PauseRequest) (reply PauseReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, pathOrFleet(cluster, "pause"), r, &reply)
}

// Resume ends the pause of a cluster. An empty name means the pause of all clusters.
func (c *Client) Resume(ctx context.Context, cluster string, r ResumeRequest) error {
	return c.Do(ctx, http.MethodPost, pathOrFleet(cluster, "resume"), r, nil)
}

// Manage ends the observe mode of a cluster.
func (c *Client) Manage(ctx context.Context, cluster string, r ManageRequest) (reply ManageReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, clusterPath(cluster, "manage"), r, &reply)
}

// Rejoin makes an instance a replica again. It returns when the rejoin has ended, which can take
// hours for a clone.
func (c *Client) Rejoin(ctx context.Context, cluster string, r RejoinRequest) (reply RejoinReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, clusterPath(cluster, "rejoin"), r, &reply)
}

// Forget removes an instance from a cluster.
func (c *Client) Forget(ctx context.Context, cluster, instance string) error {
	return c.Do(ctx, http.MethodDelete, clusterPath(cluster, "instances/"+url.PathEscape(instance)), nil, nil)
}

// TransferLeadership makes another sidecar the leader.
func (c *Client) TransferLeadership(ctx context.Context, r LeaderRequest) (reply LeaderReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/v1/leader/transfer", r, &reply)
}

// ForgetNode removes a sidecar that is no longer configured.
func (c *Client) ForgetNode(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodDelete, "/v1/nodes/"+url.PathEscape(name), nil, nil)
}

// ConfirmFenced confirms, for an operator, that the proxy of a silent node sends no writes.
func (c *Client) ConfirmFenced(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodPost, "/v1/nodes/"+url.PathEscape(name)+"/confirm-fenced", nil, nil)
}

// KV compares the content of all external stores with the route of a cluster. If submit is true,
// the leader first writes the route to the stores.
func (c *Client) KV(ctx context.Context, cluster string, submit bool) (r KVReply, err error) {
	method := http.MethodGet
	if submit {
		method = http.MethodPost
	}
	return r, c.Do(ctx, method, clusterPath(cluster, "kv"), nil, &r)
}

// Examine runs the checks of the doctor for a cluster. An empty name means all clusters.
func (c *Client) Examine(ctx context.Context, cluster string) (r diagnostics.Report, err error) {
	path := "/v1/doctor"
	if cluster != "" {
		path += "?cluster=" + url.QueryEscape(cluster)
	}
	return r, c.Do(ctx, http.MethodGet, path, nil, &r)
}

// ApplyFix corrects settings. Each [doctor.Fix] must be in the current report of Examine.
func (c *Client) ApplyFix(ctx context.Context, r FixRequest) (reply FixReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/v1/doctor/fix", r, &reply)
}

// Tokens returns the API tokens without their secrets.
func (c *Client) Tokens(ctx context.Context) (list []TokenStatus, err error) {
	return list, c.Do(ctx, http.MethodGet, "/v1/tokens", nil, &list)
}

// CreateToken creates an API token. Only this answer contains its secret.
func (c *Client) CreateToken(ctx context.Context, r TokenRequest) (reply TokenReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/v1/tokens", r, &reply)
}

// RevokeToken removes an API token.
func (c *Client) RevokeToken(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodDelete, "/v1/tokens/"+url.PathEscape(name), nil, nil)
}

// pathOrFleet is the path for a cluster, or that for the fleet if the name is empty.
func pathOrFleet(cluster, rest string) string {
	if cluster == "" {
		return "/v1/" + rest
	}
	return clusterPath(cluster, rest)
}

func clusterPath(cluster, rest string) string {
	return "/v1/clusters/" + url.PathEscape(cluster) + "/" + rest
}

// Do sends one request with the JSON of in, and decodes the answer into out. Both may be nil.
// Every error names the method and the URL, and wraps the error of an expired context.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) error {
	what := fmt.Sprintf("%s %s%s", method, c.name, path)
	res, err := c.send(ctx, method, path, in)
	if err != nil {
		var u *url.Error
		if errors.As(err, &u) {
			err = u.Err // u repeats the method and the address
		}
		return fmt.Errorf("%s: %w", what, err)
	}
	if res.code/100 != 2 {
		return c.errorOf(method, path, res)
	}
	if out == nil {
		if res.code != http.StatusNoContent {
			return fmt.Errorf("%s: status %s where Remora answers 204; is this its API?", what, res.status)
		}
		return nil
	}
	if err := json.Unmarshal(res.body, out); err != nil {
		if !strings.HasPrefix(res.kind, "application/json") {
			return fmt.Errorf("%s: the answer is not JSON but %q; is this Remora's API?", what, res.kind)
		}
		return fmt.Errorf("%s: the answer is not what this version understands: %w", what, err)
	}
	return nil
}

// errorOf returns the error in an answer that is not 2xx.
func (c *Client) errorOf(method, path string, res response) *Error {
	e := &Error{Status: res.code, node: c.name}
	if json.Unmarshal(res.body, &e.ErrorReply) != nil || e.ErrorReply.Error == "" {
		e.ErrorReply = ErrorReply{Error: fmt.Sprintf("%s %s: status %s, and no error text in the answer", method, path,
			res.status)}
	}
	return e
}

// response is a complete answer.
type response struct {
	code   int
	status string // the code with its text, such as "200 OK"
	kind   string // Content-Type
	body   []byte
}

// send sends the request and reads the complete answer.
func (c *Client) send(ctx context.Context, method, path string, in any) (response, error) {
	return c.sendWithLimit(ctx, method, path, in, maxReply)
}

// sendWithLimit is send for an answer of at most limit bytes.
func (c *Client) sendWithLimit(ctx context.Context, method, path string, in any, limit int) (response, error) {
	var body io.Reader
	if in != nil {
		raw, err := json.Marshal(in)
		if err != nil {
			return response{}, err
		}
		body = bytes.NewReader(raw)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return response{}, err
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return response{}, err
	}
	defer res.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(res.Body, int64(limit)+1))
	if err != nil {
		return response{}, fmt.Errorf("reading the answer: %w", err)
	}
	if len(raw) > limit {
		return response{}, fmt.Errorf("the answer is longer than %d MiB", limit>>20)
	}
	return response{res.StatusCode, res.Status, res.Header.Get("Content-Type"), raw}, nil
}

// readStream reads server-sent events until ctx ends, the connection breaks or do returns an error.
func (c *Client) readStream(ctx context.Context, path string, do func(event string, data []byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(3*KeepAlive, cancel) // the host may have failed without closing the connection
	defer idle.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+path, http.NoBody)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "text/event-stream")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		raw, _ := io.ReadAll(io.LimitReader(res.Body, maxReply))
		return c.errorOf(http.MethodGet, path, response{code: res.StatusCode, status: res.Status, body: raw})
	}
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxStreamLine)
	event := ""
	for lines.Scan() {
		idle.Reset(3 * KeepAlive)
		switch name, value, _ := bytes.Cut(lines.Bytes(), []byte(": ")); string(name) {
		case "event":
			event = string(value)
		case "data":
			if err := do(event, value); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("%s: %w: %w", c.name, ErrConnectionClosed, cmp.Or(lines.Err(), io.EOF))
}
