package mysql

import (
	"testing"

	"github.com/remora-ha/remora/failover"
)

func TestEachActOnServersHasAFunction(t *testing.T) {
	for act, info := range failover.Acts() {
		if info.Executor == failover.ByServers && acts[act] == nil {
			t.Errorf("%s has no function", act)
		}
	}
}
