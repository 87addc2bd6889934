package server

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/report"
	"github.com/remora-ha/remora/internal/xslices"
)

func recordOf(r *model.Recovery) api.RecoveryRecord {
	return api.RecoveryRecord{Recovery: *r, Writes: r.Interruption(), Loss: r.Loss()}
}

// recoveries returns the history as the sender of a request may see it.
func (s *server) recoveries(r *http.Request) []model.Recovery {
	all := s.node.Recoveries()
	if callerOf(r).role.Includes(access.Operate) {
		return all
	}
	return xslices.Map(all, func(rec model.Recovery) model.Recovery { return *rec.WithoutHookTexts() })
}

// selectRecoveries returns the records that a query asks for: `cluster` and `limit`.
func selectRecoveries(all []model.Recovery, query url.Values) ([]api.RecoveryRecord, error) {
	cluster, limit := query.Get("cluster"), len(all)
	if text := query.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%w: limit %.20q is not a positive number", api.ErrBadInput, text)
		}
		limit = n
	}
	list := []api.RecoveryRecord{}
	for i := range all {
		if len(list) < limit && (cluster == "" || all[i].Intent.Cluster == cluster) {
			list = append(list, recordOf(&all[i]))
		}
	}
	return list, nil
}

// recovery returns the recovery whose ID is in the path of a request.
func (s *server) recovery(r *http.Request) (model.Recovery, error) {
	for _, rec := range s.recoveries(r) {
		if rec.Intent.Is(r.PathValue("id")) {
			return rec, nil
		}
	}
	return model.Recovery{}, fmt.Errorf("recovery %.100q: %w; run `remora recovery list` for a list", r.PathValue("id"),
		api.ErrNotFound)
}

// report answers GET /v1/recoveries/{id}/report.
func (s *server) report(w http.ResponseWriter, r *http.Request) {
	format := r.URL.Query().Get("format")
	if !slices.Contains([]string{"", "markdown", "html"}, format) {
		s.fail(w, r, fmt.Errorf("%w: unknown format %.50q; use markdown or html", api.ErrBadInput, format))
		return
	}
	rec, err := s.recovery(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	in := report.Incident{Recovery: rec, History: s.recoveries(r)}
	for _, n := range s.node.Status(rec.Intent.Cluster).Nodes {
		if !n.Witness {
			in.Proxies = append(in.Proxies, n.Name)
		}
	}
	in.Events, _ = s.node.LastKnownEvents().After(0)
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
