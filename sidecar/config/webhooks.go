package config

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/templates"
)

// Webhook is a URL that receives events.
type Webhook struct {
	Name string `yaml:"name"`
	URL  string `yaml:"url"`
	// URLFrom replaces URL if the address itself is a secret, as that of Slack.
	URLFrom  Secret       `yaml:"url_from"`
	Kinds    []event.Kind `yaml:"kinds,omitempty"`    // empty: all
	Clusters []string     `yaml:"clusters,omitempty"` // shell patterns; empty: all
	Priority int          `yaml:"priority"`           // findings of this or a higher priority; 0: all
	Audit    bool         `yaml:"audit"`              // only what people did
	// Template is a file with a Go template of the request body. Empty: the event as JSON.
	Template      string            `yaml:"template"`
	Headers       map[string]string `yaml:"headers,omitempty"`
	Token         Secret            `yaml:"token"`          // for the header Authorization
	SigningSecret Secret            `yaml:"signing_secret"` // signs the requests
	Timeout       topology.Duration `yaml:"timeout"`
	CA            string            `yaml:"ca"` // PEM file
}

// Adapter returns the webhook with its secrets and its template.
func (w *Webhook) Adapter() (events.Webhook, error) {
	a := events.Webhook{
		Name: w.Name, URL: w.URL, Headers: w.Headers, Timeout: w.Timeout.D(), CA: w.CA,
		Filter: event.Filter{Kinds: w.Kinds, Clusters: w.Clusters, Priority: w.Priority, Audit: w.Audit},
	}
	var err error
	if w.URLFrom != (Secret{}) {
		a.URL, err = w.URLFrom.Read()
		if err != nil {
			return a, fmt.Errorf("url_from: %w", err)
		}
	}
	a.Token, err = w.Token.Read()
	if err != nil {
		return a, fmt.Errorf("token: %w", err)
	}
	a.Secret, err = w.SigningSecret.Read()
	if err != nil {
		return a, fmt.Errorf("signing_secret: %w", err)
	}
	if w.Template != "" {
		text, err := textfile.Read(w.Template, templates.MaxSize)
		if err != nil {
			return a, fmt.Errorf("template: %w", err)
		}
		a.Body, err = events.ParseBody(text)
		if err != nil {
			return a, fmt.Errorf("template: %w", err)
		}
	}
	return a, nil
}

// Receivers returns all webhooks.
func (c *Config) Receivers() (list []events.Webhook, err error) {
	for i := range c.Webhooks {
		w, err := c.Webhooks[i].Adapter()
		if err != nil {
			return nil, fmt.Errorf("webhook %s: %w", w.Name, err)
		}
		list = append(list, w)
	}
	return list, nil
}

func (c *Config) validateWebhooks(report reportFunc) {
	names := map[string]string{}
	for i := range c.Webhooks {
		at, w := fmt.Sprintf("webhooks[%d]", i), &c.Webhooks[i]
		if !namePattern.MatchString(w.Name) {
			report(at+".name", "invalid name %q; use letters, digits, - and _", w.Name)
		} else if first, twice := names[w.Name]; twice {
			report(at+".name", "the name %q is already used by %s", w.Name, first)
		}
		names[w.Name] = at
		w.Timeout = cmp.Or(w.Timeout, topology.Duration(events.DefaultTimeout))
		positive(report, at+".timeout", w.Timeout)
		for _, k := range w.Kinds {
			if !slices.Contains(event.Kinds, k) {
				report(at+".kinds", "unknown event kind %q; see docs/optional/hooks.md#events", k)
			}
		}
		for _, pattern := range w.Clusters {
			if _, err := path.Match(pattern, ""); err != nil {
				report(at+".clusters", "%q: %v", pattern, err)
			}
		}
		if w.Priority < 0 {
			report(at+".priority", "%d is negative; use 0 for all findings, 1 for only the most urgent ones, or a larger "+
				"number to include less urgent ones",
				w.Priority)
		}
		for name := range w.Headers {
			if http.CanonicalHeaderKey(name) == "Authorization" {
				report(at+".headers", "do not put secrets in this file; use the `token` key to set the Authorization header")
			}
		}
		if (w.URL == "") == (w.URLFrom == Secret{}) {
			report(at+".url", "set either url or url_from")
			continue
		}
		a, err := w.Adapter()
		if err != nil {
			report(at, "%v", err)
			continue
		}
		// The error must not contain the URL, which can be a secret.
		if u, err := url.Parse(a.URL); err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http") {
			report(at+".url", "expected a URL such as https://alerts.example.com/remora")
		}
		if _, err := events.NewWebhooks([]events.Webhook{a}, nil); err != nil {
			report(at+".ca", "%v", err)
		}
	}
}
