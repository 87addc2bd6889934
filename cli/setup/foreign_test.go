package setup

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestAJoiningProxyKeepsHostgroupsOfOtherServers(t *testing.T) {
	cfg := &config.Config{Clusters: map[string]config.Cluster{
		"a": {Seeds: []topology.Addr{"a1:3306"}, Hostgroups: topology.Hostgroups{Writer: 10, Reader: 20}},
		"b": {Seeds: []topology.Addr{"b1:3306"}, Hostgroups: topology.Hostgroups{Writer: 30, Reader: 40}},
	}}
	for name, c := range map[string]struct {
		rows      []proxysql.Member
		isRefused bool
	}{
		"an empty proxy":        {},
		"a seed and a new one":  {rows: []proxysql.Member{{Hostgroup: 10, Addr: "a2:3306"}, {Hostgroup: 20, Addr: "a1:3306"}}},
		"another hostgroup":     {rows: []proxysql.Member{{Hostgroup: 11, Addr: "x:3306"}}},
		"an unknown writer":     {rows: []proxysql.Member{{Hostgroup: 10, Addr: "x:3306"}}, isRefused: true},
		"an unknown reader":     {rows: []proxysql.Member{{Hostgroup: 40, Addr: "x:3306"}}, isRefused: true},
		"the seed of a sibling": {rows: []proxysql.Member{{Hostgroup: 10, Addr: "b1:3306"}}, isRefused: true},
	} {
		if err := CheckHostgroups(proxysql.Layout{Servers: c.rows}, cfg); (err != nil) != c.isRefused {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}
