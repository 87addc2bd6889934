package setup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
)

func TestHostgroups(t *testing.T) {
	type groups = topology.Hostgroups
	none := groups{Writer: NotChosen, Reader: NotChosen}
	for _, tc := range []struct {
		name             string
		primary, replica []int
		pairs            []groups
		chosen           groups
		want             string
	}{
		{"separate hostgroups", []int{10}, []int{20}, nil, none, "10/20"},
		{"the primary gets reads", []int{10, 20}, []int{20}, nil, none, "10/20"},
		{"no readers", []int{10}, nil, nil, none, "10/12"},
		{"the monitor's row decides", []int{10, 30}, []int{20, 40}, []groups{{Writer: 1, Reader: 2}, {Writer: 30, Reader: 40}},
			none, "30/40"},
		{"two writer hostgroups", []int{10, 30}, []int{20}, nil, none, "choose one with --writer-hostgroup"},
		{"two reader hostgroups", []int{10}, []int{20, 21}, nil, none, "choose one with --reader-hostgroup"},
		{"the operator chooses", []int{10}, []int{20, 21}, nil, groups{Writer: NotChosen, Reader: 21}, "10/21"},
		{"another ProxySQL", nil, nil, nil, none, "no ProxySQL hostgroup"},
		{"hostgroup 0", []int{0}, []int{1}, nil, none, "0/1"},
		{"readers in hostgroup 0", []int{1}, []int{0}, nil, none, "is 0"},
	} {
		c := Cluster{Servers: []*Server{{Hostgroups: tc.primary}, {Hostgroups: tc.replica}},
			Proxy: proxysql.Layout{Pairs: tc.pairs, Used: []int{10, 11}}}
		found, err := c.Hostgroups(tc.chosen)
		got := fmt.Sprintf("%d/%d", found.Writer, found.Reader)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
}
