package api

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/remora-ha/remora/failover/model/phrase"
)

const (
	// MaxText limits a name or a text in a request, in bytes. Every sidecar keeps hundreds of them in
	// memory.
	MaxText = 1000
	// maxPath limits the whole path of a request, in bytes.
	maxPath = 4 << 10
	// poolInstances is the parameter of orchestrator's API that lists the servers of a pool. The limit
	// applies to each of them.
	poolInstances = "instances"
)

// CheckLength returns [ErrBadInput] if a text has more bytes than a limit. The error names the text
// with `what`, and does not quote it.
func CheckLength(what, text string, limit int) error {
	if len(text) > limit {
		return fmt.Errorf("%w: %s is too long: the limit is %d bytes", ErrBadInput, what, limit)
	}
	return nil
}

// CheckURL returns [ErrBadInput] if the path or a parameter of a request is too long.
func CheckURL(u *url.URL) error {
	for escaped := range strings.SplitSeq(u.EscapedPath(), "/") {
		name, _ := url.PathUnescape(escaped) // EscapedPath returns only valid escapes
		if err := CheckLength("a name in the path", name, MaxText); err != nil {
			return err
		}
	}
	for name, values := range u.Query() {
		if err := CheckLength("the name of a parameter", name, MaxText); err != nil {
			return err
		}
		for _, value := range values {
			if len(value) > MaxText && name != poolInstances {
				return CheckLength(fmt.Sprintf("the parameter %q", phrase.Clip(name, 40)), value, MaxText)
			}
		}
	}
	return CheckLength("the path", u.Path, maxPath)
}

// checkPath refuses a request as the server would. For a very long URL the server cannot name the
// limit, because its HTTP library answers first.
func (c *Client) checkPath(path string) error {
	u, err := url.Parse(path)
	if err != nil {
		return err
	}
	if err := CheckURL(u); err != nil {
		return &Error{Status: http.StatusBadRequest, ErrorReply: ErrorReply{Error: err.Error()}, node: c.name}
	}
	return nil
}
