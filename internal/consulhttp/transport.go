// Package consulhttp is the HTTP transport to Consul, for the publisher and for consul-template. It
// applies their common options, and refuses answers that could crash their libraries, or make them
// use much memory.
package consulhttp

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/internal/pemfile"
)

// The limits of an answer. A prefix with 3,000 clusters has about 40,000 objects and lists.
const (
	maxHeader  = 64 << 10 // bytes
	maxAnswer  = 16 << 20 // bytes
	maxObjects = 150_000
	maxValues  = 1 << 20
)

// ErrInvalid is the error for an answer that is too large, or that Consul would not send.
var ErrInvalid = errors.New("invalid response")

var (
	errTooLarge   = fmt.Errorf("%w: it is too large, or has too many values", ErrInvalid)
	errIncomplete = fmt.Errorf("%w: an entry is incomplete, so it is not from Consul", ErrInvalid)
)

// MaxConnections limits the connections of one Transport. By default, an agent accepts 200 from all
// programs of a host together.
const MaxConnections = 24

// Transport sends each request to one agent, whatever host its URL names.
type Transport struct {
	*dial.Transport
	options      Options
	scheme, host string
}

// New returns the transport for host:port, or for an address with the scheme http, https or unix.
func New(address string, options Options) (t *Transport, err error) {
	dialer := &net.Dialer{Timeout: options.Timeout, KeepAlive: 15 * time.Second}
	t = &Transport{options: options, scheme: "http", Transport: dial.NewTransport(&http.Transport{
		Proxy:           nil, // a proxy from the environment would see the token
		MaxConnsPerHost: MaxConnections, MaxIdleConnsPerHost: MaxConnections, IdleConnTimeout: time.Minute,
		TLSHandshakeTimeout: options.Timeout, MaxResponseHeaderBytes: maxHeader,
	}, dialer)}
	scheme, rest := splitAddress(address)
	t.host = strings.TrimSuffix(rest, "/")
	switch {
	case scheme == "unix":
		t.host, t.DialContext = "localhost", func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", rest)
		}
	case scheme == "https", scheme == "" && (options.IsSecure || options.TLS != TLS{}):
		t.scheme = "https"
		t.TLSClientConfig, err = options.TLS.config()
	}
	return t, err
}

func (t TLS) config() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName,
		InsecureSkipVerify: t.Insecure} //nolint:gosec // as configured
	if t.CAFile != "" {
		pem, err := pemfile.Read(t.CAFile)
		if err != nil {
			return nil, fmt.Errorf("cannot read the CA certificate: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("the CA file %s does not contain a PEM certificate", t.CAFile)
		}
	}
	if t.CertFile != "" {
		cert, err := pemfile.KeyPair(t.CertFile, t.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("cannot read the client certificate: %w", err)
		}
		c.Certificates = []tls.Certificate{cert}
	}
	return c, nil
}

// URL returns the scheme and the address of the agent.
func (t *Transport) URL() string { return t.scheme + "://" + t.host }

// RoundTrip implements http.RoundTripper. It reads the whole answer.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host, r.URL.Scheme = "", t.scheme
	r.URL.Host, _, _ = strings.Cut(t.host, "/")
	t.options.scope(r.URL)
	r.Header.Del("Accept-Encoding") // then the limits apply to the uncompressed answer
	resp, err := t.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err == nil {
		err = check(r.URL.Path, body)
	}
	if err != nil {
		return nil, err
	}
	checked := *resp
	checked.Body = io.NopCloser(bytes.NewReader(body))
	checked.Header.Del("Content-Encoding")
	return &checked, nil
}

// check returns an error for too many values, and for an answer that lacks a value which the
// libraries use without a check.
func check(path string, body []byte) error {
	objects, values := 0, 0
	isTooLarge := func(text []byte) bool {
		objects += bytes.Count(text, []byte("{")) + bytes.Count(text, []byte("["))
		values += bytes.Count(text, []byte(","))
		return len(text) > maxAnswer || objects > maxObjects || values > maxValues
	}
	if isTooLarge(body) {
		return errTooLarge
	}
	var first json.RawMessage // the libraries ignore what follows
	if json.NewDecoder(bytes.NewReader(body)).Decode(&first) != nil {
		return nil //nolint:nilerr // the library reports it, if it expects JSON
	}
	var list []json.RawMessage
	if json.Unmarshal(first, &list) != nil || list == nil {
		return checkObject(path, first)
	}
	for _, element := range list {
		var pair struct{ Value []byte } // templates parse it as JSON
		if json.Unmarshal(element, &pair) == nil && isTooLarge(pair.Value) {
			return errTooLarge
		}
		if string(element) == "null" {
			return errIncomplete
		}
		if err := checkObject(path, element); err != nil {
			return err
		}
	}
	return nil
}

// checkObject checks an answer that is no list, or one element of a list. It accepts a value of
// another type, because the library reports that as an error.
func checkObject(path string, raw []byte) error {
	_, endpoint, _ := strings.Cut(path, "/v1/") // the rest of the path can contain any name
	isComplete := true
	switch {
	case strings.HasPrefix(endpoint, "health/"):
		var entry *struct {
			Node, Service *struct{}
			Checks        []*struct{ Definition notNull }
		}
		if err := json.Unmarshal(raw, &entry); err != nil || entry == nil {
			isComplete = !errors.Is(err, errIncomplete)
		} else {
			isComplete = entry.Node != nil && entry.Service != nil && !slices.Contains(entry.Checks, nil)
		}
	case strings.HasPrefix(endpoint, "catalog/node/"):
		var entry *struct { // nil: there is no such node
			Node     *struct{}
			Services map[string]*struct{}
		}
		isComplete = json.Unmarshal(raw, &entry) != nil || entry == nil ||
			(entry.Node != nil && !slices.Contains(slices.Collect(maps.Values(entry.Services)), nil))
	case endpoint == "agent/self":
		var self map[string]map[string]any
		if json.Unmarshal(raw, &self) == nil {
			_, isComplete = self["Config"]["NodeName"].(string)
		}
	}
	if !isComplete {
		return errIncomplete
	}
	return nil
}

// notNull is a value that the library cannot decode from null.
type notNull struct{}

// UnmarshalJSON implements json.Unmarshaler.
func (*notNull) UnmarshalJSON(raw []byte) error {
	if string(raw) == "null" {
		return errIncomplete
	}
	return nil
}
