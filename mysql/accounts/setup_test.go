package accounts

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// A GRANT of a privilege that a replica does not know stops its replication.
func TestNewAccountsGetOnlyPrivilegesThatAllServersKnow(t *testing.T) {
	for _, tc := range []struct{ versions, has, lacks []string }{
		{[]string{"8.0.40"}, []string{"SET_USER_ID", "CLONE_ADMIN"}, []string{"SET_ANY_DEFINER", MySQLTag}},
		{[]string{"8.0.40", "8.4.3"}, []string{"EVENT"}, []string{"SET_USER_ID", "SET_ANY_DEFINER", MySQLTag}},
		{[]string{"8.4.3", "9.7.4"}, []string{"SET_ANY_DEFINER", MySQLTag}, []string{"SET_USER_ID"}},
		{[]string{"8.0.16", "8.0.40"}, []string{"PROCESS"}, []string{"CLONE_ADMIN", "SYSTEM_USER"}},
	} {
		var a New
		for _, v := range tc.versions {
			a.Servers = append(a.Servers, &topology.State{Flavor: "mysql", Version: v})
		}
		for _, p := range slices.Concat(tc.has, tc.lacks) {
			if slices.Contains(a.privileges(), p) != slices.Contains(tc.has, p) {
				t.Errorf("%v: %s is wrong in %v", tc.versions, p, a.privileges())
			}
		}
	}
}
