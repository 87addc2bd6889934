package api

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/internal/report"
)

// report answers GET /v1/recoveries/{id}/report.
func (s *server) report(w http.ResponseWriter, r *http.Request) {
	id, format := r.PathValue("id"), r.URL.Query().Get("format")
	if !slices.Contains([]string{"", "markdown", "html"}, format) {
		s.fail(w, r, fmt.Errorf("%w: format=%.50s: want markdown or html", ErrBadInput, format))
		return
	}
	list := s.node.Recoveries()
	i := slices.IndexFunc(list, func(x failover.Recovery) bool { return x.Intent.Is(id) })
	if i < 0 {
		s.fail(w, r, fmt.Errorf("recovery %.100q: %w; `remora recoveries` lists those that are kept", id, ErrNotFound))
		return
	}
	in := report.Incident{Recovery: list[i]}
	status := s.node.Status()
	for _, n := range status.Nodes {
		if !n.Witness {
			in.Proxies = append(in.Proxies, n.Name)
		}
	}
	for k := range status.Clusters {
		if status.Clusters[k].Name == list[i].Intent.Cluster {
			in.Durability = status.Clusters[k].Durability
		}
	}
	log, _ := s.node.Events()
	in.Events, _ = log.After(0)
	var b bytes.Buffer
	content, write := "text/markdown; charset=utf-8", report.New(&in).Markdown
	if format == "html" {
		content, write = "text/html; charset=utf-8", report.New(&in).HTML
		w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	}
	if err := write(&b); err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", content)
	if _, err := w.Write(b.Bytes()); err != nil {
		s.log.Debug("answer not delivered", "error", err)
	}
}

// Report returns the report about a recovery. The format is markdown or html.
func (c *Client) Report(ctx context.Context, id, format string) (string, error) {
	path := "/v1/recoveries/" + url.PathEscape(id) + "/report?format=" + url.QueryEscape(format)
	res, err := c.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return "", err
	}
	if res.code != http.StatusOK {
		return "", c.errorOf(http.MethodGet, path, res)
	}
	return string(res.body), nil
}
