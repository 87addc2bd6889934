package failover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// clientProblems are what the proxies experience, and what their users would experience.
var clientProblems = []Problem{
	{
		Code: "ProxyCannotUseServer", Priority: broken,
		Title: "ProxySQL cannot use SUBJECT",
		Meaning: "A ProxySQL cannot connect to a server, shuns it, or gets errors for most statements. Its clients " +
			"fail even if Remora can use the server.",
		Remedy: "Read stats_mysql_errors and the log of that ProxySQL.",
		match: func(f *facts) []hit {
			return each(f.members(), func(i *topology.Instance) (string, bool) {
				var words []string
				for _, p := range f.Snapshot.Proxies {
					if x := failureAt(p, i.Addr, i.Addr == f.PrimaryAddr); x != nil && (i == f.Primary || f.Snapshot.Route.Serves(i.Addr)) {
						words = append(words, describeProxyFailure(p, x))
					}
				}
				return strings.Join(words, "; "), len(words) > 0 && i.Fresh() && f.Case.Intent == nil
			})
		},
	},
	{
		Code: "ApplicationCannotLogIn", Priority: broken,
		Title: "An application user cannot log in to SUBJECT",
		Meaning: "A user of ProxySQL can log in to the primary, but not to another server. That server gets no reads, " +
			"and Remora prefers other candidates.",
		Remedy: "Create or unlock the account there, or load its authentication plugin.",
		match: func(f *facts) []hit {
			return each(otherInstances(f), func(i *topology.Instance) (string, bool) {
				words := describeRefusedUsers(f, i.Addr)
				return words, words != ""
			})
		},
	},
}

// failureAt returns why a proxy cannot use a server as its writer or reader; nil if it can.
func failureAt(p topology.Proxy, a topology.Addr, asWriter bool) *topology.ServerFailure {
	for n := range p.Failures {
		if x := &p.Failures[n]; x.Server == a && x.Writer == asWriter && !p.Silent {
			return x
		}
	}
	return nil
}

func describeProxyFailure(p topology.Proxy, x *topology.ServerFailure) string {
	switch {
	case x.Lagged:
		return fmt.Sprintf("the ProxySQL of %s shuns %s because of max_replication_lag", p.Node, x.Server)
	case x.Errno != 0:
		return fmt.Sprintf("the ProxySQL of %s gets error %d from %s", p.Node, x.Errno, x.Server)
	case x.Shunned:
		return fmt.Sprintf("the ProxySQL of %s shuns %s", p.Node, x.Server)
	}
	return fmt.Sprintf("the ProxySQL of %s cannot connect to %s", p.Node, x.Server)
}

// writerFailure returns why the clients of a proxy cannot use the primary, and what to do; empty if
// they can.
func writerFailure(f *facts, p topology.Proxy) (cause string, action instruction) {
	x := failureAt(p, f.PrimaryAddr, true)
	if x == nil {
		return "", instruction{}
	}
	cause = phrase.Sentence(describeProxyFailure(p, x))
	if users := describeRefusedUsers(f, f.PrimaryAddr); users != "" {
		return cause + " " + phrase.Sentence(users), instruct("Create or unlock the account on %s. If its plugin is "+
			"missing, change it with ALTER USER and IDENTIFIED WITH.", f.PrimaryAddr)
	}
	if x.Lagged {
		return cause, instruct("Set max_replication_lag to 0 for the writer hostgroup in the ProxySQL of %s.", p.Node)
	}
	if x.Errno != 0 {
		return cause, instruct("Read stats_mysql_errors in the ProxySQL of %s.", p.Node)
	}
	action = instruct("Read the log of that ProxySQL, and check the network between %s and %s.", p.Node, f.PrimaryAddr)
	if ch := choose(f, criteria{kind: KindSwitchover}); f.Primary.Fresh() && ch.ok() &&
		!slices.Contains(sidecarsCutOff(f, ch.best.inst), p.Node) {
		action = action.then(instructCommand(fmt.Sprintf("remora switchover %s --to %s", f.Snapshot.Cluster, ch.best.addr()),
			"If that takes too long, run COMMAND."))
	}
	return cause, action
}

// GetsReads says that a proxy sends reads to an instance, and can use it.
func GetsReads(c *Case, a topology.Addr) bool {
	isRouted := c.Snapshot.Route.Serves(a)
	return isRouted && len(c.Snapshot.Proxies) == 0 ||
		slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
			if p.Conflict != "" && !c.Observed {
				return slices.Contains(p.Readers, a)
			}
			return isRouted && failureAt(p, a, false) == nil
		})
}

// describeRefusedUsers names the users of the proxies that can log in to the primary but not to an
// instance; empty if there are none, or if the accounts were not read. The primary itself is
// compared with the previous one.
func describeRefusedUsers(f *facts, a topology.Addr) string {
	model := f.PrimaryAddr
	if in := f.Case.Intent; a == model && in != nil {
		model = in.From
	} else if a == model && f.Case.Last != nil {
		model = f.Case.Last.Intent.From
	}
	return compareAccounts(f, a, model)
}

// compareAccounts names the users of the proxies that can log in to the model but not to an
// instance.
func compareAccounts(f *facts, a, model topology.Addr) string {
	here := f.tested(a)
	i := slices.IndexFunc(f.Case.ServerTests, func(t ServerTest) bool { return t.Instance == model })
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
		"%s of ProxySQL cannot log in to %s: the account is missing, locked or expired, "+
			"or its authentication plugin is not loaded", "user "+phrase.List(slices.Sorted(maps.Keys(refused))), a)
}

func refusesUsers(s *selection, x *candidate) string { return describeRefusedUsers(s.facts, x.addr()) }

// DirectSessionsCheck is the [Check] that names sessions which can write in spite of read_only.
const DirectSessionsCheck = "direct sessions"

// privilegedSessions checks that no tool would continue to write to the old primary of a
// switchover.
func privilegedSessions(f *facts) []precondition {
	const name = DirectSessionsCheck
	t := f.tested(f.PrimaryAddr)
	if t == nil || len(t.Privileged) == 0 {
		return nil
	}
	var all, active []string
	for _, s := range t.Privileged {
		all = append(all, s.String())
		// An administrator's session is active whenever somebody looks at the server.
		if s.Active && s.User != "root" {
			active = append(active, s.String())
		}
	}
	if len(active) == 0 {
		return []precondition{metCheck(name, "%s can write to %s in spite of read_only, and will be disconnected", phrase.List(all),
			f.PrimaryAddr)}
	}
	return []precondition{failedCheck(name, Refusal{
		Rule: "privileged_session", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("%s is working on %s and can write in spite of read_only, so it could change the old "+
			"primary after the switchover", phrase.List(active), f.PrimaryAddr),
		Remedy: "stop that tool, revoke READ_ONLY ADMIN from its account, add it to mysql.keep_sessions_of if it " +
			"only reads, or force it",
	})}
}
