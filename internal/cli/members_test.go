package cli

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
)

// A sidecar that was only removed from the configuration is still a member. So with three
// configured sidecars and one removed sidecar, three of four must run.
func TestMembersThatAreNotConfiguredCount(t *testing.T) {
	node := func(name string, runs bool) api.NodeStatus {
		if runs {
			return api.NodeStatus{Name: name, Role: "follower"}
		}
		return api.NodeStatus{Name: name, Role: "unknown", Error: notRunning}
	}
	three := []api.NodeStatus{node("n1", true), node("n2", true), node("n3", false)}
	for name, c := range map[string]struct {
		members       []string
		cause, action string
		noMajority    bool
		status        string // text in the status with a leader; empty: no text
	}{
		"as configured":                             {[]string{"n1", "n2", "n3"}, "2 of 3 sidecars are running, but they have no leader.", "Raft ports", false, ""},
		"an older version":                          {nil, "2 of 3 sidecars are running, but they have no leader.", "Raft ports", false, ""},
		"one was removed from the configuration":    {[]string{"n1", "n2", "n3", "n4"}, "Only 2 of 4 sidecars are running, but the quorum is 3. n4 is no longer configured", "Start the sidecar on n3.", true, "n4 is still in the Raft cluster, but not in the configuration. At least 3 of the 4 Raft members must be running."},
		"three were removed from the configuration": {[]string{"n1", "n2", "n4", "n5", "n6"}, "Only 2 of 5 sidecars are running, but the quorum is 3. n4, n5, n6 are no longer", "Add or remove a sidecar", true, "n3 is in the configuration, but not in the Raft cluster"},
		"one was only added to the configuration":   {[]string{"n1", "n2"}, "2 of 2 sidecars are running", "Raft ports", false, "n3 is in the configuration, but not in the Raft cluster. At least 2 of the 2 Raft members must be running."},
		"one replaced another":                      {[]string{"n1", "n2", "n4"}, "2 of 3 sidecars are running, but they have no leader.", "Raft ports", false, "n4 is still in the Raft cluster, but not in the configuration; n3 is in the configuration, but not in the Raft cluster."},
	} {
		cause, action, noMajority := whyLeaderless(three, c.members)
		if !strings.HasPrefix(cause, c.cause) || !strings.Contains(action, c.action) || noMajority != c.noMajority {
			t.Errorf("%s: %q %q %t", name, cause, action, noMajority)
		}
		if got := membersWords(&api.Status{Nodes: three, Members: c.members}); !strings.Contains(got, c.status) ||
			(got == "") != (c.status == "") {
			t.Errorf("%s: the status says %q", name, got)
		}
	}
}
