package config_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestSettingOneKey(t *testing.T) {
	c := policy.Cluster{Seeds: []topology.Addr{"db1:3306"}, Hostgroups: topology.Hostgroups{Writer: 10, Reader: 20},
		Mode: policy.Observe, Policy: policy.Default()}
	c.Policy.Lag.Wait *= 2
	c.Policy.Servers = []policy.ServerRule{{Match: "db1", Promotion: policy.Prefer}}
	stored, defaults := map[string]policy.Cluster{"main": c}, &policy.Defaults{Mode: policy.Manage, Policy: c.Policy}
	for _, tt := range []struct{ key, value, changes, fails string }{
		{key: "semi_sync.blocked", value: "degrade", changes: "policy.semi_sync.blocked"},
		{key: "policy.durability", value: "async", changes: "policy.durability"},
		{key: "lag", value: "{max: 77s}", changes: "policy.lag.max"},
		{key: "lag.wait", value: policy.Default().Lag.Wait.String(), changes: "policy.lag.wait"},
		{key: "optional_tables", value: "[scratch.*]", changes: "policy.optional_tables"},
		{key: "servers", value: "[{match: 'db[^12]*', weight: 2}]", changes: "policy.servers"},
		{key: "hostgroups.reader", value: "20"},
		{key: "durability", value: "", fails: "is empty"},
		{key: "durability", value: "sync", fails: "expected async, semi_sync"},
		{key: "semi_sync.block", value: "degrade", fails: "block"},
		{key: "servers.0.match", value: "db2", fails: "set its whole value"},
		{key: "hostgroups", value: "{writer: }", fails: "the value is empty"},
		{key: "servers", value: "[{match: 10.0.1.22/32}]", fails: "a pattern that a host can match"},
		{key: "servers", value: "[{match: DB3*}]", fails: "lower case"},
		{key: "servers", value: `[{match: "db3 "}]`, fails: "a pattern that a host can match"},
		{key: "servers", value: "[{match: db3%}]", fails: "a pattern that a host can match"},
		{key: "servers", value: `[{match: "db3,db4"}]`, fails: "one rule for each pattern"},
		{key: "servers", value: `[{match: "^db.*"}]`, fails: "only the wildcards"},
	} {
		file, err := config.WithKey("main", c, tt.key, tt.value)
		if err != nil || tt.fails != "" {
			if err == nil || tt.fails == "" || !strings.Contains(err.Error(), tt.fails) || strings.HasPrefix(err.Error(), ":") {
				t.Errorf("%s %s: got %v, want %q", tt.key, tt.value, err, tt.fails)
			}
			continue
		}
		changes := policy.Compare(stored, file.For(stored, defaults))
		if got := xslices.Join(changes, " ", func(d policy.Difference) string { return d.Key }); got != tt.changes {
			t.Errorf("%s %s changes %+v", tt.key, tt.value, changes)
		}
	}
}
