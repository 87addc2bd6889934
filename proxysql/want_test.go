package proxysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Its sessions will be ended, so a read that starts there could fail.
func TestAPausedWriterGetsNoReadsEvenIfItIsTheOnlyReader(t *testing.T) {
	route := topology.Route{Writer: "a:1", Mode: topology.Paused, Readers: []topology.Reader{{Addr: "a:1"}}}
	if got := want(route, Hostgroups{Writer: 10, Reader: 20})[place{20, "a:1"}].Status; got != offlineSoft {
		t.Errorf("the reader is %s", got)
	}
}
