package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

// clientProblems are what the proxies experience, and what their users would experience.
var clientProblems = []Problem{
	{
		Code: "ProxyCannotUseServer", Priority: broken, Title: "ProxySQL cannot use SUBJECT",
		Meaning: "ProxySQL cannot connect to a server or has shunned it, or most statements fail on that server. " +
			"Clients get errors even if Remora itself can use the server.",
		Remedy: "Check stats_mysql_errors and the ProxySQL error log.",
		match: func(f *facts.Facts) []hit {
			return each(f.Members(), func(i *topology.Instance) (string, bool) {
				var words []string
				for _, p := range f.Snapshot.Proxies {
					if x := failureAt(p, i.Addr, i.Addr == f.PrimaryAddr); x != nil &&
						(i == f.Primary || f.Snapshot.Route.Serves(i.Addr)) {
						words = append(words, describeProxyFailure(p, x))
					}
				}
				return strings.Join(words, "; "), len(words) > 0 && i.Fresh() && !f.IsChangingPrimary()
			})
		},
	},
	{
		Code: "ApplicationCannotLogIn", Priority: broken, Title: "An application user cannot log in to SUBJECT",
		Meaning: "A ProxySQL user can log in to the primary but not to one of the other servers. The server that " +
			"rejects the login receives no reads, and Remora prefers other candidates for promotion. If Remora had to " +
			"promote such a server, the finding names the new primary.",
		Remedy: "Create or unlock the account on the server that rejects the login, or load the authentication plugin " +
			"that the account uses.",
		match: func(f *facts.Facts) []hit {
			return each(f.Members(), func(i *topology.Instance) (string, bool) {
				words := facts.DescribeRefusedUsers(f, i.Addr)
				if i == f.Primary {
					words = usersLeftBehind(f)
				}
				return words, words != "" && f.PrimaryAddr != "" && !f.Promoting(i.Addr)
			})
		},
	},
}

// usersLeftBehind names the users of the proxies that could log in to the previous primary, but
// cannot log in to the present one; empty if there are none.
func usersLeftBehind(f *facts.Facts) string {
	if h := f.Promotion(); h != nil {
		return facts.CompareAccounts(f, h.To, h.From)
	}
	return ""
}

// writesBeforeMeasurement is the answer while no proxy has reported a failure. ProxySQL counts no
// error while a statement or a login hangs. So the answer is unknown if a new primary refuses some
// users, if other writes hang, or if the host of a proxy cannot reach the primary.
func writesBeforeMeasurement(f *facts.Facts) failover.Writes {
	const measuredAfter = 15 * time.Second
	var from topology.Addr
	if in, last := f.Case.Intent, f.Case.Last; in != nil {
		from = in.From
	} else if last != nil && f.Snapshot.TakenAt.Sub(facts.LastRecoveryEnd(f)) <= measuredAfter {
		from = last.Intent.From
	}
	if from != "" {
		if users := facts.DescribeUsersAtRisk(f, from, f.PrimaryAddr); users != "" {
			return withRemedy(failover.Writes{Possible: failover.WritesUnknown, Cause: phrase.Sentence(users),
				Affected: "Clients that log in as one of the rejected users"}, repairAccount(f))
		}
	}
	if h := &f.Case.Heartbeats; h.Primary == f.PrimaryAddr && h.LockedWrites > 0 {
		return withRemedy(failover.Writes{Possible: failover.WritesUnknown, Affected: "Clients that write to a locked table",
			Cause: fmt.Sprintf("A table lock is blocking %s on primary %s, and hardly anything else is committing.",
				phrase.Plural(h.LockedWrites, "write", "writes"), f.PrimaryAddr)},
			facts.Instruct("Look for a dump, a schema change or an open transaction in the process list of %s.", f.PrimaryAddr))
	}
	if h := &f.Case.Heartbeats; h.Primary == f.PrimaryAddr && h.Unexplained != "" {
		return withRemedy(failover.Writes{Possible: failover.WritesUnknown, Cause: phrase.Sentence(fmt.Sprintf(
			"Remora's heartbeat write is hanging on primary %s, and Remora cannot check why: %s", f.PrimaryAddr, h.Unexplained))},
			facts.Instruct("Check the disk and the process list of %s.", f.PrimaryAddr))
	}
	cutOff := slices.DeleteFunc(facts.SidecarsCutOff(f, f.Primary), func(node string) bool {
		return !slices.ContainsFunc(f.Snapshot.Proxies, func(p topology.Proxy) bool { return p.Node == node })
	})
	if len(cutOff) == 0 {
		return failover.Writes{Possible: failover.WritesPossible}
	}
	nodes := phrase.List(cutOff)
	return withRemedy(failover.Writes{Possible: failover.WritesUnknown,
		Cause:    fmt.Sprintf("Primary %s is unreachable from %s. The other nodes can reach it.", f.PrimaryAddr, nodes),
		Affected: "Possibly clients that use the proxy on " + nodes},
		facts.Instruct("Check the network between %s and %s.", nodes, f.PrimaryAddr))
}

func repairAccount(f *facts.Facts) facts.Instruction {
	return facts.Instruct("Create or unlock the account on %s. If the account's authentication plugin is missing, "+
		"choose another plugin with `ALTER USER ... IDENTIFIED WITH`.", f.PrimaryAddr)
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
		return fmt.Sprintf("ProxySQL on %s has shunned %s because of max_replication_lag", p.Node, x.Server)
	case x.Errno != 0:
		return fmt.Sprintf("ProxySQL on %s is getting error %d from %s", p.Node, x.Errno, x.Server)
	case x.Shunned:
		return fmt.Sprintf("ProxySQL on %s has shunned %s", p.Node, x.Server)
	}
	return fmt.Sprintf("ProxySQL on %s cannot connect to %s", p.Node, x.Server)
}

// isSchemaError says that an error number means a missing database or table.
func isSchemaError(errno int) bool { return errno == 1049 || errno == 1146 }

// writerFailure returns why the clients of a proxy cannot use the primary, and what to do; empty if
// they can.
func writerFailure(f *facts.Facts, p topology.Proxy) (cause string, action facts.Instruction) {
	x := failureAt(p, f.PrimaryAddr, true)
	if x == nil {
		return "", facts.Instruction{}
	}
	cause = phrase.Sentence(describeProxyFailure(p, x))
	if x.Lagged {
		return cause, facts.Instruct("Set max_replication_lag to 0 for the writer hostgroup in ProxySQL on %s.", p.Node)
	}
	if isSchemaError(x.Errno) {
		return cause, facts.Instruct("Restore the missing database or table on %s.", f.PrimaryAddr).Then(switchBackAdvice(f))
	}
	if users := facts.DescribeRefusedUsers(f, f.PrimaryAddr); users != "" {
		return cause + " " + phrase.Sentence(users), repairAccount(f)
	}
	// No server is known to accept these users. They may be obsolete, so the other advice stays.
	if users := facts.DescribeUsersWithoutAccount(f, f.PrimaryAddr); users != "" {
		cause += " " + phrase.Sentence(users)
		action = facts.Instruct("If applications still need the account, %s.", phrase.Clause(repairAccount(f).Text))
	}
	if x.Errno != 0 {
		return cause, action.Then(facts.Instruct("Check stats_mysql_errors in ProxySQL on %s.", p.Node))
	}
	action = action.Then(facts.Instruct("Check the ProxySQL error log and the network between %s and %s.", p.Node,
		f.PrimaryAddr))
	if ch := promotion.Choose(f, promotion.Criteria{Kind: failover.KindSwitchover}); f.Primary.Fresh() && ch.Ok() &&
		!slices.Contains(facts.SidecarsCutOff(f, ch.Best.Inst), p.Node) {
		action = action.Then(switchoverAdvice(f, ch.Best.Addr(), "If that takes too long", ""))
	}
	return cause, action
}

// switchBackAdvice names a replica with a database that the primary lacks. If none can be promoted,
// it returns the switchover to the old primary, with --force if that is necessary. It may be empty.
func switchBackAdvice(f *facts.Facts) (advice facts.Instruction) {
	isPossible := func(to topology.Addr, isForced bool) bool {
		ch := promotion.Choose(f, promotion.Criteria{Kind: failover.KindSwitchover, Target: to, Forced: isForced})
		return ch.Ok()
	}
	for _, i := range otherInstances(f) {
		name, t := facts.MissingDatabase(f, f.PrimaryAddr, i.Addr), f.Tested(i.Addr)
		if t == nil || !slices.Contains(t.Databases, name) {
			continue
		}
		advice = facts.Instruct("%s has database %s, which the primary lacks.", i.Addr, phrase.Quote(name))
		if isPossible(i.Addr, false) {
			return advice.Then(switchoverAdvice(f, i.Addr, "If that is the database that applications miss", ""))
		}
	}
	for _, isForced := range []bool{false, true} {
		if h := f.Promotion(); h != nil && isPossible(h.From, isForced) {
			return advice.Then(switchoverAdvice(f, h.From, "If the old primary still has the missing data",
				phrase.When(isForced, " --force")))
		}
	}
	return advice
}

func switchoverAdvice(f *facts.Facts, to topology.Addr, condition, options string) facts.Instruction {
	return facts.InstructCommand(fmt.Sprintf("remora switchover %s --to %s", f.Snapshot.Cluster, to.ShellWord())+options,
		"%s, run COMMAND.", condition)
}

// GetsReads says that a proxy sends reads to an instance, and can use it.
func GetsReads(c *failover.Case, a topology.Addr) bool {
	// A server that is shutting down refuses new connections, but still answers on the existing ones.
	if i := c.Snapshot.Instance(a); i != nil && i.Reach == topology.Down && facts.FactsOf(c).Dead(a) {
		return false
	}
	isRouted := c.Snapshot.Route.Serves(a)
	return isRouted && len(c.Snapshot.Proxies) == 0 ||
		slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
			if (p.Conflict != "" || c.Snapshot.Route.Epoch == 0) && !c.Observed {
				return slices.Contains(p.Readers, a)
			}
			if c.Observed && len(p.Readers) > 0 { // another tool chooses the readers
				return slices.Contains(p.Readers, a) && failureAt(p, a, false) == nil
			}
			return isRouted && failureAt(p, a, false) == nil
		})
}

// DirectSessionsCheck is the [Check] that names sessions which can write in spite of read_only.
const DirectSessionsCheck = "direct sessions"

// PrivilegedSessions checks that no tool would continue to write to the old primary of a
// switchover.
func PrivilegedSessions(f *facts.Facts) []facts.Precondition {
	const name = DirectSessionsCheck
	t := f.Tested(f.PrimaryAddr)
	if t == nil || len(t.Privileged) == 0 {
		return nil
	}
	var all, active []string
	for _, s := range t.Privileged {
		all = append(all, s.String())
		// Applications that use root through ProxySQL follow the route.
		if s.Active && (s.User != "root" || !slices.ContainsFunc(f.Snapshot.Proxies,
			func(p topology.Proxy) bool { return slices.Contains(p.Users, s.User) })) {
			active = append(active, s.String())
		}
	}
	if len(active) == 0 {
		return []facts.Precondition{facts.MetCheck(name, "sessions opened by %s can bypass read_only on %s; the "+
			"switchover will close these sessions, but you must make sure that the clients do not reconnect and write",
			phrase.List(all), f.PrimaryAddr)}
	}
	return []facts.Precondition{facts.FailedCheck(name, failover.Refusal{
		Rule: "privileged_session", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("active sessions opened by %s can bypass read_only on %s, so they could write to the "+
			"old primary after the switchover", phrase.List(active), f.PrimaryAddr),
		Remedy: "stop the tool that opened these sessions, or revoke SUPER and READ_ONLY ADMIN from its account. " +
			"If the tool only reads, add its user to mysql.keep_sessions_of",
	})}
}
