package api

import (
	"fmt"
	"net/url"
	"strconv"

	"github.com/remora-ha/remora/failover"
)

// RecoveryRecord is a recovery from the history, with how long writes were impossible and what was
// lost.
type RecoveryRecord struct {
	failover.Recovery
	Writes *failover.Interruption `json:"writes,omitempty"`
	Loss   failover.Loss          `json:"loss"`
}

func recordOf(node Node, r *failover.Recovery) RecoveryRecord {
	return RecoveryRecord{*r, r.Interruption(), r.Loss(node.Durability(r.Intent.Cluster))}
}

// selectRecoveries returns the records that a query asks for: `cluster` and `limit`.
func selectRecoveries(node Node, query url.Values) ([]RecoveryRecord, error) {
	all := node.Recoveries()
	cluster, limit := query.Get("cluster"), len(all)
	if text := query.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%w: limit %.20q is not a positive number", ErrBadInput, text)
		}
		limit = n
	}
	var list []RecoveryRecord
	for i := range all {
		if len(list) < limit && (cluster == "" || all[i].Intent.Cluster == cluster) {
			list = append(list, recordOf(node, &all[i]))
		}
	}
	return list, nil
}
