package server

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

func recordOf(r *model.Recovery) api.RecoveryRecord {
	return api.RecoveryRecord{Recovery: *r, Writes: r.Interruption(), Loss: r.Loss()}
}

// selectRecoveries returns the records that a query asks for: `cluster` and `limit`.
func selectRecoveries(node Node, query url.Values) ([]api.RecoveryRecord, error) {
	all := node.Recoveries()
	cluster, limit := query.Get("cluster"), len(all)
	if text := query.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%w: limit %.20q is not a positive number", api.ErrBadInput, text)
		}
		limit = n
	}
	var list []api.RecoveryRecord
	for i := range all {
		if len(list) < limit && (cluster == "" || all[i].Intent.Cluster == cluster) {
			list = append(list, recordOf(&all[i]))
		}
	}
	return list, nil
}

// recovery returns the recovery whose ID is in the path of a request.
func (s *server) recovery(r *http.Request) (model.Recovery, error) {
	for _, rec := range s.node.Recoveries() {
		if rec.Intent.Is(r.PathValue("id")) {
			return rec, nil
		}
	}
	return model.Recovery{}, fmt.Errorf("recovery %.100q: %w; run `remora recovery list` for a list", r.PathValue("id"),
		api.ErrNotFound)
}
