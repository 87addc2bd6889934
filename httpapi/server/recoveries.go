package server

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/access"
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
