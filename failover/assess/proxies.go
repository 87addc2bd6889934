package assess

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// DescribeRefusedUsers names the users of the proxies that can log in to the primary but not to an
// instance; empty if there are none, or if the accounts were not read. The primary itself is
// compared with all others.
func (c *Cluster) DescribeRefusedUsers(a topology.Addr) string {
	if a != c.PrimaryAddr {
		return c.CompareAccounts(a, c.PrimaryAddr)
	}
	for _, t := range c.ServerTests {
		if words := c.CompareAccounts(a, t.Instance); words != "" {
			return words
		}
	}
	return ""
}

// CompareAccounts names the users of the proxies that can log in to the model but not to an
// instance.
func (c *Cluster) CompareAccounts(a, model topology.Addr) string {
	here, there := c.Tested(a), c.LastTest(model)
	if here == nil || len(here.Accounts) == 0 || there == nil {
		return ""
	}
	return describeRefusal(a, xslices.Filter(there.Accounts, func(user string) bool {
		// Proxies report their users only when they have a route. Until then every account counts, if
		// the primary can take the reads.
		isUsed := c.PrimaryAddr == "" && c.Policy.Readers.Writer != policy.WriterNever ||
			slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool { return slices.Contains(p.Users, user) })
		return isUsed && !slices.Contains(here.Accounts, user)
	}))
}

// DescribeUsersAtRisk names the users of the proxies that a change of the primary may have locked
// out. If the accounts of the old primary are unknown, it assumes that all users worked there.
func (c *Cluster) DescribeUsersAtRisk(from, to topology.Addr) string {
	if old := c.LastTest(from); old != nil && len(old.Accounts) > 0 {
		return c.CompareAccounts(to, from)
	}
	return c.DescribeUsersWithoutAccount(to)
}

// DescribeUsersWithoutAccount names the users of the proxies that have no usable account on an
// instance; empty if there are none, or if that is unknown. Some of them may no longer be in use.
func (c *Cluster) DescribeUsersWithoutAccount(a topology.Addr) string {
	t := c.Tested(a)
	// The anonymous account matches every name, for example with PAM.
	if t == nil || len(t.Accounts) == 0 || t.HasOldAccounts || slices.Contains(t.Accounts, "") {
		return ""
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

func describeRefusal(a topology.Addr, users []string) string {
	const maxLength = 200 // agents supply these names
	return phrase.When(len(users) > 0, "ProxySQL cannot log in as %s on %s. The account may be missing, locked or "+
		"expired, or its authentication plugin may not be loaded", phrase.Clip(phrase.List(users), maxLength), a)
}

// ClosedProxy returns the reason why a proxy does not send writes to the primary, and what to do.
func (c *Cluster) ClosedProxy(p topology.Proxy) (cause string, action Instruction) {
	restart := func() Instruction {
		return Instruct("Restart ProxySQL on %s.", p.Node).withService(p, "restart", "proxysql")
	}
	switch {
	case p.Absent: // with their old data, two such nodes would form a second fleet
		return fmt.Sprintf("%s has not joined since the fleet was recovered.", p.Node),
			Instruct("If %s is lost, make sure that its ProxySQL is stopped, and run `remora node remove %[1]s --force`. "+
				"Otherwise run `remora node reset` there before you start its sidecar.", p.Node)
	case p.ProcessEnded:
		return fmt.Sprintf("ProxySQL on %s is not running.", p.Node),
			Instruct("Start ProxySQL on %s.", p.Node).withService(p, "start", "proxysql")
	case p.CutoffMethod != "":
		return fmt.Sprintf("ProxySQL on %s stopped responding, so Remora fenced it.", p.Node), restart()
	case p.NeverReached:
		return fmt.Sprintf("ProxySQL on %s is not responding: %s.", p.Node, strings.TrimSuffix(p.Error, ".")),
			Instruct("If ProxySQL is not running on %s, start it. Otherwise, correct proxysql.admin in the sidecar "+
				"configuration on that host.", p.Node)
	case p.Hung:
		return fmt.Sprintf("ProxySQL on %s is not responding.", p.Node), restart()
	case p.LeaseExpired:
		return fmt.Sprintf("The sidecar on %s is not reporting%s.", p.Node,
				phrase.When(c.WhyClosed(p) != "", ", and its ProxySQL probably blocks writes, because %s", c.WhyClosed(p))),
			Instruct("Start the sidecar on %s.", p.Node).withService(p, "start", "remora")
	case p.Mode == topology.Open && (p.Writer == "" || p.Writer == c.PrimaryAddr):
		return "", Instruction{}
	case p.Conflict != "":
		return fmt.Sprintf("Remora cannot manage ProxySQL on %s: %s.", p.Node, p.Conflict),
			Instruct("See docs/reference/proxysql.md#conflicts.")
	case p.Seen.IsZero():
		return fmt.Sprintf("The sidecar on %s has not reported to the current leader.", p.Node), Instruction{}
	case p.LoginRefused:
		return fmt.Sprintf("ProxySQL on %s rejects Remora's login.", p.Node),
			Instruct("Correct proxysql.user and proxysql.password in the sidecar configuration on %s.", p.Node)
	}
	return fmt.Sprintf("ProxySQL on %s is not routing writes%s.", p.Node,
		phrase.Colon(strings.TrimSuffix(p.Error, "."))), Instruction{}
}
