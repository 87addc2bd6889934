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
	"github.com/remora-ha/remora/failover/model"
)

// The maximum sizes in bytes of a JSON response, of a file, and of one line of a stream.
const maxReply, maxFile, maxStreamLine = 64 << 20, 257 << 20, 64 << 20

// KeepAlive is the interval between comments in a stream without events. They keep the connection
// open, and show that it still works.
const KeepAlive = time.Second

// maxSilence ends a stream that has had no event and no comment.
const maxSilence = 15 * KeepAlive

// Client sends requests to the API of one node.
type Client struct {
	base  string
	name  string // base without a password, for errors
	token string
	http  *http.Client
	most  int // the maximum size of a JSON response in bytes; 0: maxReply
	via   Sender
}

// Request sends one request to a node.
type Request func(ctx context.Context, node *Client) error

// Sender chooses the node for a request with an HTTP method, and may try several.
type Sender func(ctx context.Context, method string, send Request) error

// Via returns a client that passes each request to a Sender. Such a client cannot read streams.
func Via(send Sender) *Client { return &Client{via: send} }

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

// Recover requests a switchover or a forced failover, as the kind in the request says.
func (c *Client) Recover(ctx context.Context, cluster string, r RecoveryRequest) (reply RecoveryReply, err error) {
	endpoint := StartSwitchover
	if r.Kind == model.KindFailover {
		endpoint = StartFailover
	}
	return reply, c.call(ctx, endpoint.at(cluster), r, &reply)
}

// Recoveries returns all saved recoveries, the newest first.
func (c *Client) Recoveries(ctx context.Context) (list []model.Recovery, err error) {
	return list, c.call(ctx, ListRecoveries.at(), nil, &list)
}

// Recovery returns the recovery with an ID.
func (c *Client) Recovery(ctx context.Context, id string) (r model.Recovery, err error) {
	return r, c.call(ctx, GetRecovery.at(id), nil, &r)
}

// Report returns the report about a recovery. The format is markdown or html.
func (c *Client) Report(ctx context.Context, id, format string) (text []byte, err error) {
	return text, c.call(ctx, GetReport.at(id).withQuery("format="+url.QueryEscape(format)), nil, &text)
}

// Pause pauses the automatic actions of a cluster. An empty name means all clusters, also later
// ones.
func (c *Client) Pause(ctx context.Context, cluster string, r PauseRequest) (reply PauseReply, err error) {
	if cluster == "" {
		return reply, c.call(ctx, PauseFleet.at(), r, &reply)
	}
	return reply, c.call(ctx, PauseCluster.at(cluster), r, &reply)
}

// Resume ends the pause of a cluster. An empty name means the pause of all clusters.
func (c *Client) Resume(ctx context.Context, cluster string, r ResumeRequest) error {
	if cluster == "" {
		return c.call(ctx, ResumeFleet.at(), r, nil)
	}
	return c.call(ctx, ResumeCluster.at(cluster), r, nil)
}

// KV compares the content of all external stores with the route of a cluster. If submit is true,
// the leader first writes the route to the stores.
func (c *Client) KV(ctx context.Context, cluster string, submit bool) (r KVReply, err error) {
	endpoint := CompareKV
	if submit {
		endpoint = SubmitKV
	}
	return r, c.call(ctx, endpoint.at(cluster), nil, &r)
}

// Examine runs the checks of the doctor for a cluster. An empty name means all clusters.
func (c *Client) Examine(ctx context.Context, cluster string) (r diagnostics.Report, err error) {
	t := RunDoctor.at()
	if cluster != "" {
		t = t.withQuery("cluster=" + url.QueryEscape(cluster))
	}
	return r, c.call(ctx, t, nil, &r)
}

// Do sends one request with the JSON of in, and decodes the answer into out. Both may be nil. A
// *[]byte receives the answer unchanged. Every error names the method and the URL, and
// wraps the error of an expired context.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) error {
	if c.via != nil {
		return c.via(ctx, method, func(ctx context.Context, node *Client) error { return node.Do(ctx, method, path, in, out) })
	}
	if err := c.checkPath(path); err != nil {
		return err
	}
	what := fmt.Sprintf("%s %s%s", method, c.name, path)
	res, err := c.send(ctx, method, path, in, "application/json")
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // u repeats the method and the address
		}
		return fmt.Errorf("%s: %w", what, err)
	}
	defer res.Body.Close()
	file, isFile := out.(*[]byte)
	limit := cmp.Or(c.most, maxReply)
	if isFile {
		limit = maxFile
	} else if path == GetBackup.at().path {
		limit = MaxBackupMiB << 20
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, int64(limit)+1))
	switch kind := res.Header.Get("Content-Type"); {
	case err != nil:
		return fmt.Errorf("%s: cannot read the response: %w", what, err)
	case len(body) > limit:
		return fmt.Errorf("%s: the response exceeds the size limit of %d MiB", what, limit>>20)
	case res.StatusCode/100 != 2:
		return c.errorOf(method, path, res, body)
	case isFile:
		*file = body
	case out == nil && res.StatusCode != http.StatusNoContent:
		return fmt.Errorf("%s: expected status 204 but got %s; check that the address points to Remora's API", what,
			res.Status)
	case out == nil:
		return nil
	default:
		if err = json.Unmarshal(body, out); err != nil && !strings.HasPrefix(kind, "application/json") {
			return fmt.Errorf("%s: expected JSON but got %q; check that the address points to Remora's API", what, kind)
		} else if err != nil {
			return fmt.Errorf("%s: this version of Remora cannot parse the response: %w", what, err)
		}
	}
	return nil
}

// errorOf returns the error in a response that is not 2xx.
func (c *Client) errorOf(method, path string, res *http.Response, body []byte) *Error {
	e := &Error{Status: res.StatusCode, node: c.name}
	if json.Unmarshal(body, &e.ErrorReply) != nil || e.ErrorReply.Error == "" {
		e.ErrorReply = ErrorReply{Error: fmt.Sprintf("%s %s: the response has status %s but contains no error "+
			"message", method, path, res.Status)}
	}
	return e
}

// send sends a request. The caller must close the body of the response.
func (c *Client) send(ctx context.Context, method, path string, in any, accept string) (*http.Response, error) {
	var body io.Reader
	if in != nil {
		raw, err := json.Marshal(in)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(raw)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Accept", accept)
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	return c.http.Do(req)
}

// readStream reads server-sent events until ctx ends, the connection breaks or do returns an error.
func (c *Client) readStream(ctx context.Context, path string, do func(event string, data []byte) error) error {
	if err := c.checkPath(path); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(maxSilence, cancel) // the host may have failed without closing the connection
	defer idle.Stop()
	res, err := c.send(ctx, http.MethodGet, path, nil, "text/event-stream")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		raw, _ := io.ReadAll(io.LimitReader(res.Body, maxReply))
		return c.errorOf(http.MethodGet, path, res, raw)
	}
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxStreamLine)
	event := ""
	for lines.Scan() {
		idle.Reset(maxSilence)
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

// StatusOf returns the status of the sidecars and of some clusters. Without names, it has all.
func (c *Client) StatusOf(ctx context.Context, clusters ...string) (s Status, err error) {
	t := GetStatus.at()
	if len(clusters) > 0 {
		t = t.withQuery(url.Values{"cluster": clusters}.Encode())
	}
	return s, c.call(ctx, t, nil, &s)
}
