package facts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// DescribeRefusedUsers names the users of the proxies that can log in to the primary but not to an
// instance; empty if there are none, or if the accounts were not read. The primary itself is
// compared with all others.
func DescribeRefusedUsers(f *Facts, a topology.Addr) string {
	if a != f.PrimaryAddr {
		return CompareAccounts(f, a, f.PrimaryAddr)
	}
	for _, t := range f.Case.ServerTests {
		if words := CompareAccounts(f, a, t.Instance); words != "" {
			return words
		}
	}
	return ""
}

// CompareAccounts names the users of the proxies that can log in to the model but not to an
// instance.
func CompareAccounts(f *Facts, a, model topology.Addr) string {
	here := f.Tested(a)
	i := slices.IndexFunc(f.Case.ServerTests, func(t failover.ServerTest) bool { return t.Instance == model })
	if here == nil || len(here.Accounts) == 0 || i < 0 {
		return ""
	}
	refused := map[string]bool{}
	for _, user := range f.Case.ServerTests[i].Accounts {
		// Proxies report their users only when they have a route. Until then every account counts, if
		// the primary can take the reads.
		isUsed := f.PrimaryAddr == "" && f.Policy.Readers.Writer != policy.WriterNever ||
			slices.ContainsFunc(f.Snapshot.Proxies, func(p topology.Proxy) bool { return slices.Contains(p.Users, user) })
		if isUsed && !slices.Contains(here.Accounts, user) {
			refused[user] = true
		}
	}
	return phrase.When(len(refused) > 0,
		"ProxySQL cannot log in as %s on %s. The account may be missing, locked or expired, or its "+
			"authentication plugin may not be loaded", phrase.List(slices.Sorted(maps.Keys(refused))), a)
}

// ClosedProxy returns the reason why a proxy does not send writes to the primary, and what to do.
func ClosedProxy(f *Facts, p topology.Proxy) (cause string, action Instruction) {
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
		return fmt.Sprintf("The sidecar on %s is not reporting.", p.Node),
			Instruct("Start the sidecar on %s.", p.Node).withService(p, "start", "remora")
	case p.Mode == topology.Open && (p.Writer == "" || p.Writer == f.PrimaryAddr):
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
