package events

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/internal/pemfile"
)

// DefaultTimeout limits one request to a webhook.
const DefaultTimeout = 5 * time.Second

// maxAnswer is how much of an answer is read, in bytes. Errors contain the first maxQuoted of it.
// minSecret is the minimum length of a part of the URL that errors must not contain.
const (
	maxAnswer = 64 << 10
	maxQuoted = 200
	minSecret = 8
)

// Webhook is a URL that receives events.
type Webhook struct {
	Name    string
	URL     string // can contain a secret, so it is never logged
	Filter  event.Filter
	Body    *template.Template // nil: the event as JSON
	Headers map[string]string
	Token   string // for the header Authorization; can be empty
	Secret  string // signs the requests; can be empty
	Timeout time.Duration
	CA      string // PEM file; "": the CAs of the host
}

// ParseBody parses the template of a body.
func ParseBody(text string) (*template.Template, error) {
	functions := template.FuncMap{"json": jsonText, "slack": slackEscapes.Replace}
	t, err := template.New("body").Option("missingkey=zero").Funcs(functions).Parse(text)
	if err == nil {
		_, err = (&Webhook{Body: t}).body(testEvent(time.Unix(0, 0)))
	}
	return t, err
}

// slackEscapes prevents that a text, such as the reason of a pause, contains links or notifies a
// whole channel of Slack.
var slackEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// jsonText returns a value as JSON without HTML escapes.
func jsonText(v any) (string, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return strings.TrimSuffix(b.String(), "\n"), err
}

func testEvent(at time.Time) *event.Event {
	return &event.Event{At: at.UTC(), Kind: "test", Message: "This is a test of the webhook.",
		Details: map[string]string{}}
}

// body returns the request body for an event. It is empty if the template produces nothing.
func (w *Webhook) body(x *event.Event) ([]byte, error) {
	if w.Body == nil {
		return json.Marshal(x)
	}
	var b bytes.Buffer
	if err := w.Body.Execute(&b, x); err != nil {
		return nil, fmt.Errorf("%w: %w", errTemplate, err)
	}
	return bytes.TrimSpace(b.Bytes()), nil
}

// client returns an HTTP client for the webhook.
func (w *Webhook) client() (*http.Client, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxResponseHeaderBytes = maxAnswer
	if w.CA != "" {
		pem, err := pemfile.Read(w.CA)
		if err != nil {
			return nil, err
		}
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no certificate", w.CA)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	timeout := cmp.Or(w.Timeout, DefaultTimeout)
	return &http.Client{Transport: dial.NewTransport(transport, &net.Dialer{Timeout: timeout}), Timeout: timeout,
		CheckRedirect: checkRedirect}, nil
}

// checkRedirect follows redirects only to the same server, because the request contains secrets. A
// redirect that changes POST to GET would lose the event.
func checkRedirect(r *http.Request, via []*http.Request) error {
	first := via[0]
	if r.URL.Host != first.URL.Host || r.URL.Scheme != first.URL.Scheme || r.Method != first.Method || len(via) > 3 {
		return errors.New("the server redirects to another address; correct the URL")
	}
	return nil
}

// statusError is an answer that is not 2xx.
type statusError struct {
	status int
	text   string
	after  time.Duration // Retry-After
}

func (e *statusError) Error() string { return e.text }

var errTemplate = errors.New("execute the template")

// refused reports whether this event can never be delivered: the receiver or the template fails for
// it.
func refused(err error) bool {
	var e *statusError
	return errors.Is(err, errTemplate) || (errors.As(err, &e) && slices.Contains([]int{http.StatusBadRequest,
		http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity}, e.status))
}

// send sends one event. Errors contain neither the URL nor a secret.
func (w *Webhook) send(ctx context.Context, client *http.Client, x *event.Event) error {
	body, err := w.body(x)
	if err != nil || len(body) == 0 {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, w.URL, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL is invalid")
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "remora")
	r.Header.Set("Remora-Event-Id", strconv.FormatUint(x.ID, 10))
	r.Header.Set("Remora-Event-Kind", string(x.Kind))
	for name, value := range w.Headers {
		r.Header.Set(name, value)
	}
	if w.Token != "" {
		r.Header.Set("Authorization", "Bearer "+w.Token)
	}
	if w.Secret != "" {
		r.Header.Set("Remora-Signature", Sign(w.Secret, time.Now(), body))
	}
	answer, err := client.Do(r)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err
		}
		return fmt.Errorf("%.*s", maxError, w.withoutSecrets(r.URL, err.Error())) // it may quote an invalid answer
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswer)) // so that the connection can be used again
	if answer.StatusCode/100 == 2 {
		return nil
	}
	seconds, _ := strconv.Atoi(answer.Header.Get("Retry-After"))
	return &statusError{status: answer.StatusCode, after: time.Duration(seconds) * time.Second,
		text: fmt.Sprintf("it answered %d %s %.*q", answer.StatusCode, http.StatusText(answer.StatusCode), maxQuoted,
			strings.TrimSpace(w.withoutSecrets(r.URL, string(text))))}
}

// maxError limits the text of an error in characters.
const maxError = 250

// withoutSecrets removes the token and the parts of the URL from a text, because many servers
// repeat the request in an error.
func (w *Webhook) withoutSecrets(u *url.URL, answer string) string {
	secrets := []string{w.Token, w.Secret}
	if password, ok := u.User.Password(); ok {
		secrets = append(secrets, password, base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password)))
	}
	for _, values := range u.Query() {
		secrets = append(secrets, values...)
	}
	parts := strings.FieldsFunc(u.RequestURI()+"/"+u.Path, func(c rune) bool { return strings.ContainsRune("/?&=", c) })
	for _, secret := range append(secrets, parts...) {
		if len(secret) >= minSecret {
			answer = strings.ReplaceAll(answer, secret, "…")
		}
	}
	return answer
}

// Sign returns the signature of a body: "t=TIME,v1=HMAC". TIME is in seconds since 1970. HMAC is
// the hexadecimal HMAC-SHA256 of "TIME.BODY". Receivers should refuse old times.
func Sign(secret string, at time.Time, body []byte) string {
	t := strconv.FormatInt(at.Unix(), 10)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(t + "."))
	mac.Write(body)
	return "t=" + t + ",v1=" + hex.EncodeToString(mac.Sum(nil))
}
