package consul

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/textproto"
	"strings"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/internal/consulhttp"
)

// maxQuote is how many bytes of an answer an error contains.
const maxQuote = 200

// newClient creates the client of Consul's API with its own transport. The API would take missing
// settings from the environment.
func newClient(cfg Config) (*api.Client, *consulhttp.Transport, error) {
	wire, err := consulhttp.New(cfg.Address, cfg.Options)
	if err != nil {
		return nil, nil, err
	}
	client, err := api.NewClient(&api.Config{
		Address:    wire.URL(),
		Token:      "-", // apiTransport sets the right one
		HttpClient: &http.Client{Transport: &apiTransport{wire: wire, cfg: cfg}},
	})
	return client, wire, err
}

// apiTransport sends requests with exactly the configured settings. It detects answers that do not
// come from Consul. It does not follow redirects, because another server must not get the token.
type apiTransport struct {
	wire http.RoundTripper
	cfg  Config
}

func (c *apiTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("X-Consul-Token")
	if c.cfg.Token != "" {
		r.Header.Set("X-Consul-Token", c.cfg.Token)
	}
	resp, err := c.wire.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	kv := r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/v1/kv/")
	switch code := resp.StatusCode; {
	case code == http.StatusNotFound && kv, code == http.StatusOK, code == http.StatusConflict:
		if kv && resp.Header.Get("X-Consul-Index") == "" {
			defer resp.Body.Close()
			return nil, &answerError{code: code, text: "the response has no X-Consul-Index header, so this server is not a " +
				"Consul server"}
		}
		return resp, nil
	default:
		defer resp.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(resp.Body, maxQuote))
		return nil, &answerError{code: code, text: strings.TrimSpace(string(text))}
	}
}

// answerError is an HTTP answer that reports a failure.
type answerError struct {
	code int
	text string
}

func (e *answerError) Error() string { return fmt.Sprintf("HTTP %d %q", e.code, e.text) }

// kind returns the sentinel error for a failure.
func kind(err error) error {
	var answer *answerError
	var cert *tls.CertificateVerificationError
	var alert *net.OpError
	var record tls.RecordHeaderError
	var network net.Error
	var protocol textproto.ProtocolError
	switch {
	case errors.As(err, &answer):
		switch code := answer.code; {
		case code == http.StatusForbidden, code == http.StatusUnauthorized, deniedText(answer.text):
			return ErrDenied
		case code >= 500, code == http.StatusTooManyRequests:
			return ErrUnreachable
		}
		return ErrRefused
	case errors.As(err, &cert), errors.As(err, &alert) && alert.Op == "remote error":
		return ErrDenied
	case errors.As(err, &record), errors.Is(err, http.ErrSchemeMismatch), errors.As(err, &protocol),
		errors.Is(err, consulhttp.ErrInvalid), strings.Contains(err.Error(), "malformed HTTP"):
		return ErrRefused
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, io.EOF),
		errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.ErrClosedPipe), errors.As(err, &network):
		return ErrUnreachable
	default:
		return ErrRefused
	}
}

func deniedText(s string) bool {
	return strings.Contains(s, "Permission denied") || strings.Contains(s, "ACL not found")
}
