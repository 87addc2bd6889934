package assess

import (
	"maps"
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// DescribeRefusedUsers names the users of the proxies that can log in to the primary but not to a
// server; nil if there are none, or if the accounts were not read. The primary itself is
// compared with all others.
func (c *Cluster) DescribeRefusedUsers(a topology.Addr) *reason.Reason {
	if a != c.PrimaryAddr {
		return c.CompareAccounts(a, c.PrimaryAddr)
	}
	for _, t := range c.ServerTests {
		if words := c.CompareAccounts(a, t.Server); words != nil {
			return words
		}
	}
	return nil
}

// CompareAccounts names the users of the proxies that can log in to the reference but not to a
// server.
func (c *Cluster) CompareAccounts(a, reference topology.Addr) *reason.Reason {
	return c.compareAccounts(a, reference, c.Snapshot.Proxies)
}

func (c *Cluster) compareAccounts(a, reference topology.Addr, proxies []topology.Proxy) *reason.Reason {
	here, there := c.RecentTest(a), c.LastTest(reference)
	if here == nil || len(here.Accounts) == 0 || there == nil {
		return nil
	}
	return describeRefusal(a, xslices.Filter(there.Accounts, func(user string) bool {
		// Proxies report their users only when they have a route. Until then every account counts, if
		// the primary can take the reads.
		isUsed := (c.PrimaryAddr == "" && c.Policy.Readers.Writer != policy.WriterNever) ||
			slices.ContainsFunc(proxies, func(p topology.Proxy) bool { return slices.Contains(p.Users, user) })
		return isUsed && !slices.Contains(here.Accounts, user)
	}))
}

// DescribeUsersWithoutAccount names the users of the proxies that have no usable account on a
// server; nil if there are none, or if that is unknown. Some of them may no longer be in use.
func (c *Cluster) DescribeUsersWithoutAccount(a topology.Addr) *reason.Reason {
	t := c.RecentTest(a)
	// The anonymous account matches every name, for example with PAM.
	if t == nil || len(t.Accounts) == 0 || t.HasOldAccounts || slices.Contains(t.Accounts, "") {
		return nil
	}
	users := map[string]bool{}
	for _, p := range c.Snapshot.Proxies {
		for _, user := range p.Users {
			users[user] = true
		}
	}
	refused := slices.DeleteFunc(slices.Sorted(maps.Keys(users)),
		func(user string) bool { return slices.Contains(t.Accounts, user) })
	return describeRefusal(a, refused)
}

func describeRefusal(a topology.Addr, users []string) *reason.Reason {
	const maxLength = 200 // agents supply these names
	return reason.If(len(users) > 0, "ProxySQL cannot log in as %s on %s. The account may be missing, locked or expired, "+
		"or its authentication plugin may not be loaded", phrase.Clip(phrase.List(users), maxLength), a)
}

// DescribeUsersAtRisk names the users of the proxies that a change of the primary may have locked
// out. If the accounts of the old primary are unknown, it assumes that all users worked there.
func (c *Cluster) DescribeUsersAtRisk(from, to topology.Addr) *reason.Reason {
	if old := c.LastTest(from); old != nil && len(old.Accounts) > 0 {
		return c.CompareAccounts(to, from)
	}
	return c.DescribeUsersWithoutAccount(to)
}
