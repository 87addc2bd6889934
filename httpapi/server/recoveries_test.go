package server

import (
	"errors"
	"net/url"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

func TestRecoveriesAreSelectedByClusterAndLimit(t *testing.T) {
	began := time.Date(2027, 1, 8, 3, 8, 15, 0, time.UTC)
	var all []model.Recovery
	for _, cluster := range []string{"a", "b", "a", "a"} {
		all = append(all, model.Recovery{Intent: model.Intent{Cluster: cluster, At: began}, WritesHeldAt: began,
			WritesOpenedAt: began.Add(time.Second)})
	}
	for query, want := range map[string]int{"": 4, "cluster=a": 3, "cluster=a&limit=2": 2, "limit=9": 4, "cluster=c": 0} {
		values, _ := url.ParseQuery(query)
		list, err := selectRecoveries(all, values)
		if err != nil || len(list) != want {
			t.Errorf("%q: got %d records and %v, want %d", query, len(list), err, want)
		}
		if len(list) > 0 && list[0].Writes.Took.D() != time.Second {
			t.Errorf("%q: writes were impossible for %s", query, list[0].Writes.Took)
		}
	}
	if _, err := selectRecoveries(all, url.Values{"limit": {"0"}}); !errors.Is(err,
		api.ErrBadInput) {
		t.Errorf("limit 0: %v", err)
	}
}
