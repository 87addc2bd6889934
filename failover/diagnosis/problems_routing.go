package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// describeRefusedLogIn says which logins with the passwords of a sidecar are refused. If a server
// refuses all sidecars, the reason is its account and not the password of a sidecar.
func describeRefusedLogIn(f *facts.Facts, l *topology.LoginFailures) (words []string) {
	if l == nil {
		return nil
	}
	if l.Servers.Count > 0 && anyLogInAccepted(f, ofServers) {
		words = append(words, "its mysql.password is refused by "+l.Servers.String())
	}
	if l.Replication.Count > 0 && anyLogInAccepted(f, ofReplication) {
		words = append(words, "its mysql.replication_password is refused by "+l.Replication.String())
	}
	if l.Proxy != "" {
		words = append(words, "its proxysql.password is refused: "+l.Proxy)
	}
	return words
}

func ofServers(l *topology.LoginFailures) int { return l.Servers.Count }

func ofReplication(l *topology.LoginFailures) int { return l.Replication.Count }

// anyLogInAccepted says that at least one sidecar has the correct password: no server refuses it.
func anyLogInAccepted(f *facts.Facts, refusals func(*topology.LoginFailures) int) bool {
	return slices.ContainsFunc(f.Snapshot.Sidecars, func(s topology.Sidecar) bool {
		return s.LoginFailures != nil && refusals(s.LoginFailures) == 0
	})
}

// leaderIsWrong says that servers refuse the password of the leader, but not that of another
// sidecar.
func leaderIsWrong(f *facts.Facts, refusals func(*topology.LoginFailures) int) bool {
	return anyLogInAccepted(f, refusals) && slices.ContainsFunc(f.Snapshot.Sidecars, func(s topology.Sidecar) bool {
		return s.Leads && s.LoginFailures != nil && refusals(s.LoginFailures) > 0
	})
}

// routingProblems concern sidecars and their proxies.
var routingProblems = []Problem{
	{
		Code: "SidecarAlone", Priority: weak,
		Title:   "Some sidecars cannot reach SUBJECT",
		Meaning: "One sidecar cannot reach an instance that the others reach. This never causes a failover.",
		Remedy:  "Check the network of the sidecar's host.",
		match:   sidecarAlone,
	},
	{
		Code: "LeaderCannotSee", Priority: broken, Repaired: true,
		Title: "The leader cannot reach SUBJECT",
		Meaning: "The leader cannot reach an instance that others reach, so it could not change it. It transfers the " +
			"leadership to a sidecar that reaches more.",
		Remedy: "Check the network of the leader's host.",
		match: func(f *facts.Facts) []hit {
			var found []hit
			for _, i := range f.Members() {
				if leader := facts.LeaderSidecar(f); leader != "" && slices.Contains(facts.SidecarsCutOff(f, i), leader) {
					sentence := fmt.Sprintf("the leader %s cannot reach %s, but others can", leader, i.Addr)
					found = append(found, hitAt(i.Addr, sentence, facts.ObserverEvidence(f, i)...))
				}
			}
			return found
		},
	},
	{
		Code: "SidecarDiskHung", Priority: broken, Repaired: true,
		Title: "Remora cannot use its data on SUBJECT",
		Meaning: "A sidecar cannot use its data_dir, or is too old to read the ledger. Such a leader transfers the " +
			"leadership.",
		Remedy: "Check the disk and the data_dir of that sidecar, or upgrade it. See docs/operations.md#damaged-files.",
		match: func(f *facts.Facts) []hit {
			var found []hit
			for _, s := range f.Snapshot.Sidecars {
				if len(s.Problems) > 0 {
					found = append(found, hit{node: s.Node, sentence: fmt.Sprintf("sidecar %s: %s", s.Node, phrase.List(s.Problems))})
				}
			}
			return found
		},
	},
	{
		Code: "SidecarLogInRefused", Priority: serious, Repaired: true,
		Title: "Remora has a wrong password on SUBJECT",
		Meaning: "A password in the configuration of one sidecar is wrong. As leader it could not fail over, so it " +
			"transfers the leadership.",
		Remedy: "Correct the password on that sidecar, and restart the sidecar.",
		match: func(f *facts.Facts) []hit {
			var found []hit
			for _, s := range f.Snapshot.Sidecars {
				if words := describeRefusedLogIn(f, s.LoginFailures); len(words) > 0 {
					found = append(found, hit{node: s.Node, sentence: fmt.Sprintf("sidecar %s cannot log in: %s",
						s.Node, strings.Join(words, "; "))})
				}
			}
			return found
		},
	},
	{
		Code: "SidecarSilent", Priority: weak,
		Title:   "{Sidecar|Sidecars} SUBJECT {is|are} not reporting",
		Meaning: "A sidecar is silent. With fewer observers a failover is less likely to be possible.",
		Remedy:  "Check that the sidecar runs.",
		match: func(f *facts.Facts) []hit {
			var found []hit
			for _, name := range f.Snapshot.Observers {
				if !heardOf(f, name) && len(f.Snapshot.Instances) > 0 {
					found = append(found, hit{node: name, sentence: fmt.Sprintf("sidecar %s is silent; %d of %d report",
						name, observing(f), len(f.Snapshot.Observers))})
				}
			}
			return found
		},
	},
	{
		Code: "ProxyConflict", Priority: serious,
		Title: "Another tool manages ProxySQL on SUBJECT",
		Meaning: "Another tool manages the hostgroups of a ProxySQL. Remora applies no route there. In a failover " +
			"it only fences the proxy, whose clients then cannot write.",
		Remedy: "Stop the other tool, or let Remora take over its hostgroups. See docs/proxysql.md#conflicts.",
		match: proxies(func(_ *facts.Facts, p topology.Proxy) string {
			if p.Conflict == "" {
				return ""
			}
			return fmt.Sprintf("Remora does not change the proxy of %s: %s", p.Node, p.Conflict)
		}),
	},
	{
		Code: "ProxyBehind", Priority: broken,
		Title: "ProxySQL on SUBJECT does not have the current route",
		Meaning: "A ProxySQL does not have the newest route: it is behind, does not answer, does not run or was cut off, " +
			"or its sidecar is silent.",
		Remedy: "Restart ProxySQL if it hangs. Otherwise check its admin address and password. " +
			"See docs/operations.md#a-proxysql-that-does-not-answer.",
		match: proxies(func(f *facts.Facts, p topology.Proxy) string {
			want := expectedEpoch(f)
			switch {
			case p.Conflict != "" || p.Epoch >= want && !p.RoutesNothing() || isApplying(f, p):
				return ""
			case p.CutoffMethod != "":
				return fmt.Sprintf("the proxy of %s does not answer and was cut off (%s), so it routes nothing%s",
					p.Node, p.CutoffMethod, phrase.Colon(p.Error))
			case p.ProcessEnded:
				return fmt.Sprintf("the proxy of %s does not run: it routes nothing", p.Node)
			case p.NeverReached:
				return fmt.Sprintf("the proxy of %s does not answer, and it is unknown what it routes; %s%s",
					p.Node, describeProxyWait(f), phrase.Colon(p.Error))
			case p.Hung && f.Snapshot.TakenAt.Sub(p.Seen) > f.Policy.Detection.MaxAge.D() && !p.LeaseExpired:
				return fmt.Sprintf("the proxy of %s did not answer when its sidecar last reported, %s, so the end of the lease "+
					"closes nothing: stop it, then `remora node confirm-fenced %s`; %s", p.Node, f.Ago(p.Seen), p.Node,
					describeProxyWait(f))
			case p.Hung:
				return fmt.Sprintf("the proxy of %s does not answer, so it cannot be closed; %s (proxysql.fencing stops it)%s",
					p.Node, describeProxyWait(f), phrase.Colon(p.Error))
			case p.Seen.IsZero():
				return fmt.Sprintf("the sidecar of %s has been silent since this leader started", p.Node)
			case p.LeaseExpired:
				return fmt.Sprintf("the sidecar of %s is silent, last report %s; its lease is over, so its proxy routes no "+
					"writes, at epoch %d of %d", p.Node, f.Ago(p.Seen), p.Epoch, want)
			}
			return fmt.Sprintf("the proxy of %s is behind, at epoch %d of %d; its sidecar last reported %s%s",
				p.Node, p.Epoch, want, f.Ago(p.Seen), phrase.Colon(p.Error))
		}),
	},
	{
		Code: "ProxyKills", Priority: serious,
		Title:   "ProxySQL on SUBJECT can break semi-sync",
		Command: "remora doctor --fix",
		Meaning: "A ProxySQL kills a statement when its client disconnects. On MariaDB this also ends the wait of " +
			"other sessions, so commits may be acknowledged that no replica has.",
		Remedy: "Let the doctor correct it, or run this in ProxySQL: " +
			"SET mysql-kill_backend_connection_when_disconnect='false'; " +
			"LOAD MYSQL VARIABLES TO RUNTIME; SAVE MYSQL VARIABLES TO DISK.",
		match: proxies(func(f *facts.Facts, p topology.Proxy) string {
			onMariaDB := f.Primary != nil && f.Primary.State != nil && f.Primary.State.Flavor == "mariadb"
			if !p.KillsOnDisconnect || f.Policy.Durability != policy.SemiSync || !onMariaDB {
				return ""
			}
			return fmt.Sprintf("the proxy of %s kills statements of clients that disconnect, so MariaDB may acknowledge "+
				"commits that no replica has", p.Node)
		}),
	},
	{
		Code: "ProxyDrift", Priority: weak, Repaired: true,
		Title:   "Another tool changed ProxySQL on SUBJECT",
		Meaning: "Another tool changed rows that Remora manages in ProxySQL. Remora restored them.",
		Remedy:  "Find the tool that changes them.",
		match: proxies(func(f *facts.Facts, p topology.Proxy) string {
			if len(p.Drift) == 0 || f.Case.Observed {
				return ""
			}
			return fmt.Sprintf("another tool changed the proxy of %s, and Remora restored it: %s", p.Node,
				phrase.List(p.Drift))
		}),
	},
}

// expectedEpoch is what proxies should have applied: that of the open intent while it blocks
// writes, otherwise that of the route. In an observed cluster they apply none.
func expectedEpoch(f *facts.Facts) uint64 {
	if f.Case.Observed {
		return 0
	}
	if f.Case.Intent != nil && !f.Case.Intent.Regroups() {
		return max(f.Case.Intent.Epoch, f.Snapshot.Route.Epoch)
	}
	return f.Snapshot.Route.Epoch
}

// applyTime is how long a proxy may take to apply a new epoch before that is a finding.
const applyTime = time.Second

// isApplying says that an epoch is so new that a healthy proxy may not have applied it yet.
func isApplying(f *facts.Facts, p topology.Proxy) bool {
	since := f.Case.FirstSeen.Route
	if f.Case.FirstSeen.Intent.After(since) {
		since = f.Case.FirstSeen.Intent
	}
	return p.Error == "" && !p.RoutesNothing() && !p.Hung && !p.LeaseExpired && f.Snapshot.TakenAt.Sub(since) < applyTime
}

// describeProxyWait says what a failover does about a proxy that cannot be fenced.
func describeProxyWait(f *facts.Facts) string {
	if f.Policy.Durability == policy.SemiSync && f.Policy.OnLeaseLoss != policy.LeaseLossHold {
		return "a failover does not wait for it while semi-sync holds, but the old primary rejoins only after it"
	}
	return "a failover waits until it answers or is stopped"
}

func proxies(words func(*facts.Facts, topology.Proxy) string) func(*facts.Facts) []hit {
	return func(f *facts.Facts) []hit {
		var found []hit
		for _, p := range f.Snapshot.Proxies {
			if sentence := words(f, p); sentence != "" {
				found = append(found, hit{node: p.Node, sentence: sentence})
			}
		}
		return found
	}
}

func sidecarAlone(f *facts.Facts) []hit {
	var found []hit
	for _, i := range f.Members() {
		blamers := facts.SidecarsCutOff(f, i)
		if len(blamers) == 0 {
			continue
		}
		found = append(found, hitAt(
			i.Addr,
			fmt.Sprintf("%s cannot reach %s, but others can", phrase.List(blamers), i.Addr),
			facts.ObserverEvidence(f, i)...,
		))
	}
	return found
}

// heardOf says that a sidecar has sent a recent view of an instance. If it monitors only a part of
// the instances, it is enough that it reports.
func heardOf(f *facts.Facts, observer string) bool {
	if slices.ContainsFunc(f.Snapshot.Sidecars, func(s topology.Sidecar) bool {
		return s.Node == observer &&
			s.ProbeGroup
	}) {
		return true
	}
	for _, i := range f.Snapshot.Instances {
		for _, v := range i.Views {
			if v.Observer == observer && f.Snapshot.TakenAt.Sub(v.At) <= f.Policy.Detection.MaxAge.D() {
				return true
			}
		}
	}
	return false
}

func observing(f *facts.Facts) int {
	n := 0
	for _, name := range f.Snapshot.Observers {
		if heardOf(f, name) {
			n++
		}
	}
	return n
}
