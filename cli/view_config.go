package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
)

// viewVerdictOfCheck shows the result of `remora config check` for a valid file.
func viewVerdictOfCheck(p *page, file string, logIns []offline.LoginCheck, proxyError string, data offline.DataCheck) {
	failed := func(l offline.LoginCheck) bool { return l.Error != "" }
	switch {
	case data.Error != "":
		p.row(0, cell{"Failed:", bad}, file+" is valid, but this version cannot start with the data of this node.")
	case slices.ContainsFunc(logIns, isRefused):
		p.row(0, cell{"Failed:", bad}, file+" is valid, but some servers reject Remora's login, or will reject it "+
			"after their next restart. See Logins below.")
	case proxyError != "", slices.ContainsFunc(logIns, failed):
		p.row(0, cell{"Incomplete:", warn}, file+" is valid, but Remora could not complete all login checks.")
	case data.Unchecked != "":
		p.row(0, cell{"Incomplete:", warn}, file+" is valid, but Remora could not check the data of this node.")
	default:
		p.row(0, cell{"OK", good}, file)
	}
	if note := cmp.Or(data.Unchecked, data.Warning); note != "" {
		p.say(0, warn, "%s", phrase.Sentence(note))
	}
	if proxyError != "" {
		p.say(0, warn, "Remora cannot use ProxySQL on this node: %s. If ProxySQL is stopped, start it. Otherwise, "+
			"check proxysql.admin, proxysql.user and proxysql.password.", proxyError)
	}
}

// isRefused reports whether Remora cannot log in to a server, or will not be able to after that
// server restarts.
func isRefused(l offline.LoginCheck) bool { return l.Refused+l.Unsupported != "" || l.Denied }

// viewConfig summarizes a valid configuration.
func viewConfig(p *page, c *config.Config) {
	exposed := c.ExposedSecrets()
	for _, secret := range slices.Sorted(maps.Keys(exposed)) {
		p.say(0, warn, "Other users can read the secret file %s. To fix this, run: %s", secret, exposed[secret])
	}
	if until := c.AcceptOld.Until; !until.IsZero() && time.Now().After(until) {
		p.say(0, warn, "accept_old expired at %s. Remove it from the configuration.", p.instant(until))
	}
	for _, warning := range configWarnings(c) {
		p.say(0, warn, "%s", warning)
	}
	if c.IsAgent() {
		p.heading("Agent %s", c.Node)
		fact(p, "voters", "%s, %s", strings.Join(c.Join, ", "), secretPlace(c.Agent.Token, "agent.token", "no agent.token"))
		fact(p, "clusters", "%s", cmp.Or(strings.Join(c.Agent.Clusters, ", "), "all"))
		fact(p, "MySQL", "logs in as %s; if no leader is reachable, the agent allows writes for up to %s, as long "+
			"as the database servers show that the primary has not changed", c.MySQL.User, c.Agent.ConfirmFor)
		fact(p, "ProxySQL", "logs in to the admin interface at %s as %s", c.ProxySQL.Admin, c.ProxySQL.User)
		return
	}
	if len(c.Join) > 0 {
		p.heading("Node %s, joins through %s", c.Node, strings.Join(c.Join, ", "))
	} else {
		p.heading("Node %s, one of %d", c.Node, len(c.Nodes))
	}
	t := &table{head: []string{"NODE", "RAFT", "API", "PROXYSQL"}}
	for _, n := range c.Nodes {
		t.add(n.Name, n.Raft, n.API, yesOrNo(!n.Witness)+phrase.When(n.Witness, " (witness)"))
	}
	p.table(2, t)
	fact(p, "sidecars", "%s", authentication(c))
	fact(p, "API", "listens on %s, %s", c.API.Listen, secretPlace(c.API.Token, "api.token", "no api.token"))
	fact(p, "raft", "listens on %s, stores its data in %s", c.Raft.Listen, cmp.Or(c.DataDir, "memory only"))
	fact(p, "lease", "%s, renewed every %s; a sidecar that cannot renew its lease fences its proxy within %s", c.Lease.TTL,
		c.Lease.ReportInterval, c.Lease.TTL+c.Lease.FenceTime)
	fact(p, "MySQL", "logs in as %s, %s, TLS mode %s; %s", c.MySQL.User,
		secretPlace(c.MySQL.Password, "password", "without a password"), c.MySQL.TLS.Mode, publicKeys(&c.MySQL))
	fact(p, "discovery", "%s", cmp.Or(strings.Join(c.Discovery.Allow, ", "),
		"the servers that Remora finds before it manages their cluster"))
	fact(p, "replication", "as %s, %s", cmp.Or(c.MySQL.ReplicationUser, "nobody"),
		secretPlace(c.MySQL.ReplicationPassword, "password", "without a password"))
	if c.ProxySQL.Admin != "" {
		fact(p, "ProxySQL", "logs in to the admin interface at %s as %s, %s", c.ProxySQL.Admin, c.ProxySQL.User,
			secretPlace(c.ProxySQL.Password, "password", "without a password"))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Clusters)) {
		viewClusterConfig(p, name, c.Clusters[name])
	}
}

// configWarnings returns warnings about settings that are valid, but probably mistakes.
func configWarnings(c *config.Config) (list []string) {
	if n := len(c.Nodes); n > 0 && n%2 == 0 && len(c.Join) == 0 {
		list = append(list, fmt.Sprintf("A fleet of %d sidecars tolerates %s, the same as a fleet of %d. "+
			"Add a witness on another host.", n, phrase.Count(n/2-1, "node failure"), n-1))
	}
	if len(c.Clusters) == 0 && len(c.Join) == 0 {
		list = append(list, "This configuration does not define any clusters, so a new fleet starts empty. To add a "+
			"cluster, use `remora cluster add`.")
	}
	if len(c.Clusters) == 0 && !c.IsAgent() {
		list = append(list, "The file names no database server, so this check cannot test the logins in the mysql "+
			"section. Run `remora doctor` after you have loaded the file.")
	}
	if c.MySQL.ReplicationUser == "" && !c.IsAgent() {
		list = append(list, "mysql.replication_user is not set, so Remora cannot rejoin an old primary as a replica.")
	}
	return list
}

// viewLogIns shows the result of the test logins.
func viewLogIns(p *page, logIns []offline.LoginCheck) {
	if len(logIns) == 0 {
		return
	}
	p.heading("Logins")
	refused := false
	for _, l := range logIns {
		state := cell{"OK", good}
		switch {
		case l.Refused != "" && l.Error == "":
			state = cell{"will fail after the server restarts: " + l.Refused, bad}
		case l.Refused != "":
			state = cell{"refused: " + l.Refused, bad}
		case l.Denied:
			state = cell{"refused: " + l.Error, bad}
		case l.Unsupported != "":
			state = cell{"not supported: " + l.Unsupported, bad}
		case l.Error != "":
			state = cell{"failed: " + l.Error, warn}
		}
		refused = refused || l.Refused != ""
		p.row(2, cell{l.Cluster, dim}, l.Server, state)
	}
	if refused {
		p.gap()
		p.say(2, plain, "Remora sends its password only to servers whose identity it can verify. Before you upgrade or "+
			"restart the servers,")
		p.say(2, plain, "set `mysql.tls.mode: verify` and mysql.tls.ca, or add the servers' public keys to "+
			"the mysql.public_keys file.")
		p.say(2, plain, "See docs/reference/privileges.md.")
	}
}

// authentication describes how the sidecars authenticate each other.
func authentication(c *config.Config) string {
	switch {
	case c.TLS.CA != "":
		return "authenticate with the certificate " + c.TLS.Cert
	case c.Secret != config.Secret{}:
		return "authenticate with the " + secretPlace(c.Secret, "secret", "")
	default:
		return "accept all requests from this host, because no secret is configured"
	}
}

func viewClusterConfig(p *page, name string, c config.Cluster) {
	po := &c.Policy
	p.heading("Cluster %s", name)
	fact(p, "seeds", "%s", topology.JoinAddrs(c.Seeds))
	if c.UsesProxy() {
		fact(p, "hostgroups", "writer %d, reader %d%s", c.Hostgroups.Writer, c.Hostgroups.Reader,
			phrase.When(c.Hostgroups.RemoveConflicts, "; Remora removes conflicting ProxySQL settings"))
	} else {
		fact(p, "hostgroups", "none; Remora does not route this cluster's traffic through ProxySQL")
	}
	d := &po.Detection
	fact(p, "detection", "probe every %s (timeout %s); a server is considered down after one refused connection or %d "+
		"consecutive timeouts;", d.Interval, d.Timeout, d.FailureThreshold)
	fact(p, "", "a source is considered lost after %g missed replication heartbeats (one every %s); sidecar reports "+
		"expire after %s", d.MissedHeartbeats, d.HeartbeatPeriod, d.MaxAge)
	fact(p, "failover", "%s; anti-flap period %s", po.Failover, po.AntiFlap)
	fact(p, "durability", "%s", durability(po))
	fact(p, "candidates", "maximum lag %s; if all candidates are lagging: %s%s; errant transactions: %s", po.Lag.Max,
		po.Lag.IfAllLagging, phrase.When(po.Lag.IfAllLagging == policy.WhenAllWait, " for %s", po.Lag.Wait), po.Errant)
	if len(po.OptionalTables) > 0 {
		fact(p, "tables", "replicas may lack %s", phrase.List(po.OptionalTables))
	}
	fact(p, "crossing", "data center: %s, region: %s", po.DataCenter.Cross, po.DataCenter.CrossRegion)
	fact(p, "rejoin", "%s", po.Rejoin)
	fact(p, "switchover", "pauses writes for up to %s; allows the candidate to lag by up to %s; "+
		"kills open transactions after %s",
		po.Switchover.Timeout, po.Switchover.MaxLag, po.Switchover.GracePeriod)
	fact(p, "readers", "maximum lag %s; reads on the primary: %s", po.Readers.MaxLag, po.Readers.Writer)
	fact(p, "hooks", "%s", hookCounts(&po.Hooks))
	for _, x := range po.Exceptions {
		fact(p, "exception", "%s: %s", x.Condition, x.Name)
	}
	if len(po.Servers) > 0 {
		t := &table{head: []string{"SERVERS", "PROMOTION", "DATA CENTER", "REGION", "WEIGHT", "IGNORED"}}
		for _, r := range po.Servers {
			weight, ignored := phrase.When(r.Weight > 0, "%d", r.Weight), phrase.When(r.Ignore, "yes")
			t.add(r.Match, r.Promotion, r.DataCenter, r.Region, weight, cell{ignored, warn})
		}
		p.table(2, t)
	}
}

func fact(p *page, name, format string, args ...any) {
	p.say(2, plain, "%-12s %s", name, fmt.Sprintf(format, args...))
}

func durability(po *policy.Policy) string {
	if po.Durability == policy.SemiSync {
		return fmt.Sprintf("semi_sync; each commit waits for %s%s", phrase.Count(po.WaitCount, "acknowledgement"),
			phrase.When(po.SemiSync.Blocked == policy.BlockedDegrade, ", unless the primary is alone"))
	}
	return string(po.Durability) + "; a failover can lose transactions that no replica has received"
}

// secretPlace describes where Remora reads a secret. It never shows the secret.
func secretPlace(s config.Secret, what, without string) string {
	switch {
	case s.File != "":
		return what + " from file " + s.File
	case s.Env != "":
		return what + " from $" + s.Env
	default:
		return without
	}
}

// publicKeys describes to which servers Remora sends its password.
func publicKeys(c *config.MySQL) string {
	switch {
	case c.PublicKeys != "" && c.TLS.Mode != "verify":
		return "sends the password only to servers whose public key is in " + c.PublicKeys
	case c.TLS.Mode == "verify":
		return "sends the password only to servers with a valid certificate"
	}
	return "caching_sha2_password logins work only while the server has the password cached (see mysql.public_keys)"
}
