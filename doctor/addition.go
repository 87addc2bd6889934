package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Inventory is what a server contains, for the checks before a copy or an upgrade.
type Inventory struct {
	// SeesAll is true if the account may list all tables.
	SeesAll bool
	// Databases are those of applications that have tables or routines.
	Databases []string
	// Bytes is the size of all tables and indexes.
	Bytes uint64
	// Engines are the storage engines of their tables.
	Engines []string
	// Plugins has the library of each active plugin. It is empty for one that is built in.
	Plugins map[string]string
	// Heartbeats has the rows of each cluster in Remora's heartbeat table, the newest last.
	Heartbeats map[string][]Heartbeat
	// Configured are the variables that an option file, the command line or SET PERSIST has set.
	Configured []string
	// Samples has a few names for each query of [UpgradeChecks] that was answered.
	Samples map[string][]string
}

// Addition contains the facts about a server that an operator wants to add to a cluster.
type Addition struct {
	Cluster         string
	Policy          policy.Policy
	Target, Primary Server
	Members         []*assess.Server
	// Resolve returns the address by which the cluster knows a server.
	Resolve func(topology.Addr) topology.Addr
	// MayDeleteData is true if the operator allows a copy over existing data.
	MayDeleteData bool
	// LacksAccount is true if Target was read with a temporary account, because it refuses Remora's.
	LacksAccount bool
}

// refusals collects the reasons against an operation.
type refusals []model.Refusal

func (l *refusals) add(no *model.Refusal) { *l = append(*l, *no) }

// assessed returns the servers with their assessments.
func assessed(servers ...Server) []Server {
	for n := range servers {
		c := Cluster{Servers: servers[n : n+1]}
		c.assess()
	}
	return servers
}

// refuseUnread returns whether all servers were read.
func (l *refusals) refuseUnread(servers []Server) bool {
	before := len(*l)
	for _, s := range servers {
		switch {
		case s.Denied && s.SessionsRefused != "":
			l.add(&model.Refusal{Rule: "log_in", Subject: s.Addr, Remedy: phrase.Clause(verifyAdvice),
				Message: fmt.Sprintf("Remora does not send its password to %s: %s", s.Addr, s.SessionsRefused)})
		case s.Denied:
			l.add(model.RefuseServer(s.Addr, "log_in", "Remora cannot log in to %s: %s", s.Addr, s.Error).
				Advising("for a new server, name an account with all privileges with --user, and its password with --password-file"))
		case !s.read():
			l.add(model.RefuseServer(s.Addr, "stale", "Remora cannot query %s: %s", s.Addr, s.Error).
				Advising("make sure that the server runs, and that the sidecars can log in. A new server needs --user"))
		case s.is.IsGroupMember():
			*l = append(*l, *s.is.RefuseGroupMember())
		case !s.Inventory.SeesAll:
			l.add(model.RefuseServer(s.Addr, "privileges", "%s may not list the tables of %s", s.Account.Name, s.Addr).
				Advising("grant SELECT ON *.* to that account"))
		}
	}
	return len(*l) == before
}

// CheckTarget reports whether the server needs a copy, and returns the reasons why it cannot become
// a replica. A server with data needs no copy if it is a backup of the cluster. The assessment then
// compares its GTIDs.
func (x *Addition) CheckTarget() (needsCopy bool, _ []model.Refusal) {
	var list refusals
	both := assessed(x.Target, x.Primary)
	x.Target, x.Primary = both[0], both[1]
	if !list.refuseUnread(both) {
		return false, list
	}
	t, primary := &x.Target, &x.Primary
	if t.is.Product != primary.is.Product {
		list.add(model.RefuseServer(t.Addr, "flavor", "%s runs %s, but the cluster runs %s",
			t.Addr, t.is.Product, primary.is.Product).Advising("install the same product"))
		return false, list
	}
	x.checkOrigin(&list)
	x.checkSettings(&list)
	return len(t.Inventory.Databases) == 0 || x.MayDeleteData, list
}

// RefuseSecondCopy returns why a failed copy must not be repeated without a new request, or nil.
func RefuseSecondCopy(cluster string, t Server) *model.Refusal {
	var list refusals
	if data := t.Inventory.Databases; list.refuseUnread(assessed(t)) && len(data) > 0 {
		list.add(model.RefuseServer(t.Addr, "last_copy", "%s has data (%s), which a new copy would delete",
			t.Addr, phrase.Clip(strings.Join(data, ", "), 200)).
			Advising("if nobody needs these data, run `remora server add %s %s --clone`", cluster, t.Addr.ShellWord()))
	}
	if len(list) == 0 {
		return nil
	}
	return &list[0]
}

func (x *Addition) checkSettings(list *refusals) {
	t, a := &x.Target, x.Target.Addr
	for _, m := range x.Members {
		if m.Addr != a && (m.ID() == t.is.ID() || (m.WasRead() && m.ServerID == t.is.ServerID)) {
			list.add(model.RefuseServer(a, "server_id", "%s has the same server_id or server_uuid as %s", a, m.Addr).
				Advising("set a unique server_id in the option file of the server, and restart it. On MySQL, also delete a copied auto.cnf"))
		}
	}
	origin := func(name string) string { return strings.ToUpper(t.Origins[name]) }
	wasSetAtRuntime := origin("read_only") == "SQL" || origin("read_only") == "DYNAMIC"
	wasImpliedAtRuntime := origin("read_only") == "COMPILED" && origin("super_read_only") == "DYNAMIC"
	if !t.is.IsFullyReadOnly() || wasSetAtRuntime || wasImpliedAtRuntime {
		list.add(model.RefuseServer(a, "writable", "%s is writable, or may be after its next start", a).
			Advising("set read_only = ON, and on MySQL also super_read_only = ON, in the option file of the server, and restart it"))
	}
	if !t.is.LogsReplicated || t.is.GTIDMode != x.Primary.is.GTIDMode {
		list.add(model.RefuseServer(a, "log_bin",
			"%s does not log the transactions that it applies, or its gtid_mode differs from the primary's", a).
			Advising("set log_bin, log_slave_updates, and the gtid_mode of the primary in the option file of the server, and restart it"))
	}
	if t.is.ReportedAs == "" {
		list.add(model.RefuseServer(a, "report_host", "%s has no report_host, so the primary could not name it as a replica", a).
			Advising("set report_host and report_port in the option file of the server, and restart it"))
	}
	if t.is.IsOlderThan(x.Primary.is) {
		list.add(model.RefuseServer(a, "version", "%s runs version %s, which is older than %s on the primary",
			a, t.is.Version, x.Primary.is.Version).Advising("install the version of the primary"))
	}
	if t.SessionsRefused != "" {
		list.add(model.RefuseServer(a, "log_in", "Remora could not log in to %s after its restart: %s", a, t.SessionsRefused).
			Advising("run the command on a voter, and accept the key when it asks. Or use mysql.public_keys, or verify TLS"))
	}
	if t.is.HasReplicas() {
		list.add(model.RefuseServer(a, "replicas", "other servers replicate from %s", a).Advising("choose another server"))
	}
}

// CopyTime returns how long a slow copy takes with its catch-up: a minute, and a second for 10 MB.
func (x *Inventory) CopyTime() time.Duration {
	return time.Minute + time.Duration(min(x.Bytes/10e6, 1e8))*time.Second
}

// CheckCopy compares the server with its donor. Call [Addition.CheckTarget] first.
func (x *Addition) CheckCopy(donor Server) (warnings []string, _ []model.Refusal) {
	var list refusals
	servers := assessed(donor)
	if !list.refuseUnread(servers) {
		return nil, list
	}
	t, from := &x.Target, &servers[0]
	switch why := WhyNoClone(t, from); {
	case x.Policy.Clone.Command == "" && why != nil:
		no := model.RefuseServer(t.Addr, "clone", "%s", why).Advising("correct that, and try again")
		no.Title = "The data cannot be copied"
		list.add(no)
	case t.is.Series != from.is.Series:
		list.add(model.RefuseServer(t.Addr, "version", "%s runs version %s, but a copy of %s needs version %s", t.Addr, t.is.Version,
			from.Addr, from.is.Series).Advising("install the version of the donor, or choose another donor with --from"))
	}
	x.compareWith(from, &list)
	kept, _ := strconv.ParseFloat(x.Primary.Variables["binlog_expire_logs_seconds"], 64)
	if days, _ := strconv.ParseFloat(x.Primary.Variables["expire_logs_days"], 64); kept == 0 {
		kept = days * 24 * 3600
	}
	if needed := from.Inventory.CopyTime().Seconds(); kept > 0 && kept < needed {
		seconds := func(n float64) string { return phrase.Duration(time.Duration(min(n, 1e9)) * time.Second) }
		list.add(model.RefuseServer(x.Primary.Addr, "settings",
			"primary %s keeps its binary logs for %s, but a copy of %s may take %s", x.Primary.Addr, seconds(kept),
			phrase.Bytes(from.Inventory.Bytes), seconds(needed)).
			Advising("raise binlog_expire_logs_seconds to at least %.0f on all servers", needed+1))
	}
	if data := t.Inventory.Databases; len(data) > 0 {
		warnings = append(warnings, fmt.Sprintf("The copy deletes these databases on %s: %s.", t.Addr,
			phrase.Clip(strings.Join(data, ", "), 200)))
	}
	if x.Policy.Clone.Command != "" {
		warnings = append(warnings, "These checks do not test clone.command, or its access to the hosts.")
	}
	if from.Addr == x.Primary.Addr {
		warnings = append(warnings, "The donor is the primary, so the copy can slow down applications.")
	}
	return append(warnings, fmt.Sprintf("The copy has about %s. It replaces the accounts of %s, and restarts it.",
		phrase.Bytes(from.Inventory.Bytes), t.Addr)), list
}

// compareWith adds what a copy of the donor needs and the server lacks. CLONE needs more than a
// backup does (MySQL manual, "Remote Cloning Prerequisites").
func (x *Addition) compareWith(from *Server, list *refusals) {
	t, needed, same := &x.Target, from.Inventory.Engines, []string{"innodb_page_size", "lower_case_table_names"}
	if x.Policy.Clone.Command == "" {
		needed = slices.DeleteFunc(slices.Sorted(maps.Keys(from.Inventory.Plugins)), func(name string) bool {
			return name == "clone" // Remora installs it
		})
		same = append(same, "character_set_server", "collation_server", "innodb_data_file_path")
		for _, s := range []*Server{t, from} {
			if size, err := strconv.Atoi(s.Variables["max_allowed_packet"]); err == nil && size < 2<<20 {
				list.add(model.RefuseServer(s.Addr, "settings", "CLONE needs a max_allowed_packet of 2 MB on %s", s.Addr).
					Advising("raise it"))
			}
		}
	}
	for _, name := range needed {
		if _, isActive := t.Inventory.Plugins[name]; !isActive {
			list.add(model.RefuseServer(t.Addr, "settings", "%s lacks the plugin %s, which the donor %s uses", t.Addr, name, from.Addr).
				Advising("add `plugin-load-add = %s` to its option file, and restart it", cmp.Or(from.Inventory.Plugins[name], name)))
		}
	}
	for _, name := range same {
		if have, want := t.Variables[name], from.Variables[name]; have != want {
			list.add(model.RefuseServer(t.Addr, "settings", "%s is %s on %s, but %s on the donor %s",
				name, have, t.Addr, want, from.Addr).Advising("initialize the server again with the value of the donor"))
		}
	}
}
