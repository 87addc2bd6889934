package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

const (
	// clockLimit is the maximum difference of a clock, in addition to the error of the measurement.
	clockLimit = 500 * time.Millisecond
	// certificateSoon is the remaining validity at which a certificate is reported.
	certificateSoon = 30 * 24 * time.Hour
)

// serverChecks are the checks of single servers, and of differences between servers.
var serverChecks = []Check{
	{
		Name:    "server_unreadable",
		Meaning: "Remora cannot log in, gets no answer, or may not read something.",
		Why:     "Remora does not promote a server that it cannot read.",
		Remedy:  "Start the server, or correct Remora's account on it.",
		look:    unreadable,
	},
	{
		Name:    "binary_log",
		Meaning: "log_bin or log_slave_updates (log_replica_updates) is off.",
		Why:     "A replica that does not log everything that it applies cannot become the primary.",
		Remedy:  "Set both in the option file and restart the server.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			if !s.State.LogBin {
				add(diagnostics.Error, "Set log_bin in its option file and restart it.", "log_bin is off")
			} else if !s.State.LogReplicaUpdates {
				add(diagnostics.Error, "Set "+s.spelled("log_slave_updates",
					"log_replica_updates")+" = ON in its option file and restart it.",
					"it does not log what it replicates")
			}
		}),
	},
	{
		Name:    "binlog_format",
		Meaning: "The binary log has another format than ROW, or incomplete row images.",
		Why:     "A statement may have another result on a replica, and Remora can only revert rows.",
		Remedy:  "Set binlog_format = ROW and binlog_row_image = FULL.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			if f := s.State.BinlogFormat; s.State.LogBin && f != "" && f != "ROW" {
				add(diagnostics.Warning, "Also set it in its option file. It counts for new sessions.", "binlog_format is %s",
					f).
					run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL binlog_format = 'ROW'")
			}
			if v, ok := s.Variables["binlog_row_image"]; ok && v != "FULL" {
				add(diagnostics.Hint, "Also set it in its option file.",
					"binlog_row_image is %s, and `remora rejoin --discard` needs FULL", v).
					run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL binlog_row_image = 'FULL'")
			}
		}),
	},
	{
		Name:    "host_blocking",
		Meaning: "A server blocks a host after a few interrupted logins.",
		Why:     "A server that hangs counts the connections of ProxySQL as such errors, and then refuses all its clients.",
		Remedy:  "Set skip_name_resolve = ON if no account has a host name. Otherwise raise max_connect_errors.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			const enough = 10_000
			if n, err := strconv.Atoi(s.Variables["max_connect_errors"]); err == nil && n < enough &&
				s.Variables["skip_name_resolve"] == "OFF" {
				add(diagnostics.Warning, "Also set it in its option file.", "it blocks a host after %d interrupted logins", n).
					run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL max_connect_errors = 1000000")
			}
		}),
	},
	{
		Name:    "report_host",
		Meaning: "report_host is not set, or is an address that no sidecar uses.",
		Why:     "Remora finds new replicas by the address that they report.",
		Remedy:  "Set report_host in the option file and restart the server.",
		look:    reportHost,
	},
	{
		Name: "read_only_at_boot", Fixable: true,
		Meaning: "A server starts writable, or has a persisted value of read_only.",
		Why:     "A server that starts writable accepts writes after a crash, before Remora can set it read-only.",
		Remedy:  "Set read_only = ON in the option file, and remove the persisted value.",
		look:    servers(readOnlyAtBoot),
	},
	{
		Name: "super_read_only", Fixable: true,
		Meaning: "A MySQL replica has read_only but not super_read_only.",
		Why:     "With read_only alone, accounts with SUPER or CONNECTION_ADMIN can write to a replica.",
		Remedy:  "Set super_read_only = ON.",
		look: servers(func(c *Cluster, s *Server, add adder) {
			if st := s.State; !s.mariadb() && st.IsReplica() && !c.primary(s) && st.ReadOnly && !st.SuperReadOnly {
				add(diagnostics.Warning, "", "this replica has read_only but not super_read_only").
					onServer(s.Addr, diagnostics.Setting{Method: diagnostics.Global, Name: "super_read_only", Value: "ON"})
			}
		}),
	},
	{
		Name:    "server_id",
		Meaning: "Two servers have the same server_id or server_uuid.",
		Why:     "A replica skips transactions of a server with its own server_id, without an error.",
		Remedy:  "Change the server_id. For the same server_uuid stop one, delete its auto.cnf and start it.",
		look:    duplicates,
	},
	{
		Name:    "gtid",
		Meaning: "gtid_mode, gtid_strict_mode or enforce_gtid_consistency is not ON.",
		Why:     "Remora compares servers by GTID. Without it a replica can be lost in a failover.",
		Remedy:  "Set it to ON, on MySQL step by step as its manual describes.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			switch st := s.State; {
			case s.mariadb() && !st.GTIDStrict:
				add(diagnostics.Warning, "Also set it in its option file.",
					"gtid_strict_mode is off, so a diverged replica may go unnoticed").
					run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL gtid_strict_mode = ON")
			case !s.mariadb() && st.GTIDMode != "ON":
				add(diagnostics.Error, "Enable GTID on all servers, step by step as MySQL's manual describes.",
					"gtid_mode is %s",
					orWord(st.GTIDMode))
			case !s.mariadb() && s.Variables["enforce_gtid_consistency"] == "WARN":
				add(diagnostics.Warning, "", "enforce_gtid_consistency is WARN").
					run(diagnostics.SetVariables, diagnostics.OnServer, "SET PERSIST enforce_gtid_consistency = ON")
			}
		}),
	},
	{
		Name: "durability", Fixable: true,
		Meaning: "With semi_sync, sync_binlog or innodb_flush_log_at_trx_commit is not 1.",
		Why:     "Under semi_sync a server must still have after a crash what it acknowledged.",
		Remedy:  "Set both to 1.",
		look:    servers(durability),
	},
	{
		Name:    "event_scheduler",
		Meaning: "Events run on a replica, or the event scheduler runs only on the primary.",
		Why:     "An event must run on the primary only: on a replica it makes the data differ.",
		Remedy:  "Disable the events on replicas, and set event_scheduler = ON everywhere.",
		look:    servers(eventScheduler),
	},
	{
		Name:    "versions",
		Meaning: "A replica is older than the primary, or of the other flavor.",
		Why:     "An older server may be unable to replicate from a newer one.",
		Remedy:  "Upgrade replicas before the primary.",
		look: servers(func(c *Cluster, s *Server, add adder) {
			w := c.writer()
			if w == nil || w == s {
				return
			}
			switch {
			case w.State.Flavor != s.State.Flavor:
				add(diagnostics.Error, "Use one of them in a cluster.", "it runs %s, the primary runs %s", s.State.Flavor,
					w.State.Flavor)
			case older(s.State.Version, w.State.Version):
				severity := diagnostics.Hint // a release of the same series
				if older(series(s.State.Version), series(w.State.Version)) {
					severity = diagnostics.Warning
				}
				add(severity, "Upgrade it. Upgrade replicas before the primary.", "it runs %s, older than the primary's %s",
					s.State.Version, w.State.Version)
			}
		}),
	},
	{
		Name:    "clone",
		Meaning: "`rejoin: clone` is set, but a server cannot be cloned.",
		Why:     "The policy rejoins a diverged server by cloning it.",
		Remedy:  "Set clone.command on MariaDB, install the plugin clone on MySQL.",
		look: servers(func(c *Cluster, s *Server, add adder) {
			switch {
			case c.Policy.Rejoin != policy.RejoinClone || c.Policy.Clone.Command != "":
			case s.mariadb():
				add(diagnostics.Error, "Set clone.command in the policy, see docs/operations.md.",
					"it cannot be cloned: MariaDB needs a clone.command")
			case !s.since("8.0.17"):
				add(diagnostics.Error, "Upgrade it, or set clone.command in the policy.",
					"it cannot be cloned: MySQL has CLONE since 8.0.17")
			case s.Plugins != nil && !s.Plugins["clone"]:
				add(diagnostics.Hint, "Set plugin-load-add = mysql_clone.so in its option file and restart it.",
					"the plugin clone is not active, so as a replica it cannot be the source of a clone")
			}
		}),
	},
	{
		Name:    "server_clock",
		Meaning: "The clock of a server is wrong by more than 500 ms.",
		Why:     "Lag is measured with the clocks of two servers.",
		Remedy:  "Run an NTP client on its host.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			if off, yes := s.Clock.off(); yes {
				add(diagnostics.Warning, "Run an NTP client on its machine.", "its clock is %s", off)
			}
		}),
	},
}

// adder adds a finding about the current server of a check.
type adder = func(severity diagnostics.Severity, advice, format string, args ...any) *hit

func unreadable(f *Facts) (hits []hit) {
	for _, c := range f.Clusters {
		for _, s := range c.Servers {
			if s.Denied && s.SessionsRefused != "" {
				hits = append(hits, hit{severity: diagnostics.Error, cluster: c.Name, where: string(s.Addr),
					sentence: "Remora cannot log in: the server asks for the password, and Remora does not send it: " +
						s.SessionsRefused,
					why: "Anybody can answer at the address of a server. Remora sends its passwords only to servers that it can verify.", advice: diagnostics.Advice{Text: verifyAdvice}})
				continue
			}
			if s.Denied {
				hits = append(hits, hit{severity: diagnostics.Error, cluster: c.Name, where: string(s.Addr),
					sentence: "Remora cannot log in: " + s.Error,
					why:      "Open connections keep working with an old password. A failover needs new ones.",
					advice: diagnostics.Advice{
						Text: "Correct the account on the server, or mysql.password. See docs/security.md#change-a-password."}})
				continue
			}
			if !s.read() {
				why := s.Error
				if why == "" {
					why = "no answer"
				}
				hits = append(hits, hit{severity: diagnostics.Unknown, cluster: c.Name, where: string(s.Addr),
					sentence: "it could not be read: " + why,
					advice:   diagnostics.Advice{Text: "Start it, or check the network and Remora's account there."}})
			}
			for _, u := range s.ReadErrors {
				hits = append(hits, hit{severity: diagnostics.Unknown, cluster: c.Name, where: string(s.Addr), sentence: u,
					advice: diagnostics.Advice{Text: "docs/privileges.md lists what the account needs."}})
			}
		}
		if len(c.Servers) == 0 {
			hits = append(hits, hit{severity: diagnostics.Unknown, cluster: c.Name, where: "cluster " + c.Name,
				sentence: "no server of it is known", advice: diagnostics.Advice{Text: "Check `seeds` in the configuration."}})
		}
	}
	return hits
}

func reportHost(f *Facts) []hit {
	var all []topology.Addr
	for _, c := range f.Clusters {
		for _, s := range c.Servers {
			all = append(all, s.Addr)
		}
	}
	return servers(func(_ *Cluster, s *Server, add adder) {
		switch as := s.State.ReportedAs; {
		case as == "":
			add(diagnostics.Warning, fmt.Sprintf("Set report_host = %s in its option file and restart it.", s.Addr.Host()),
				"report_host is not set")
		case !slices.Contains(all, as):
			add(diagnostics.Warning, fmt.Sprintf(
				"Set report_host = %s and report_port = %d in its option file and restart it.",
				s.Addr.Host(), s.Addr.Port()),
				"it reports the address %s, which no sidecar uses", as)
		}
	})(f)
}

// readOnlyAtBoot checks where the value of read_only comes from. If a statement has set it since
// the start of the server, it is lost at the next start.
func readOnlyAtBoot(c *Cluster, s *Server, add adder) {
	for _, name := range []string{"read_only", "super_read_only"} {
		value, persisted := s.Persisted[name]
		reset := diagnostics.Setting{Method: diagnostics.Reset, Name: name}.Statement()
		switch {
		case !persisted:
		case off(value):
			add(diagnostics.Error, "", "it starts writable: somebody persisted %s = OFF", name).
				onServer(s.Addr, diagnostics.Setting{Method: diagnostics.Reset, Name: name})
		case c.primary(s) && c.Policy.Repair.ReadOnlyPrimary == policy.ReadOnlyLeave:
			add(diagnostics.Warning, "Or set repair.read_only_primary: restarted in the policy.",
				"the primary stays read-only after a restart: somebody persisted %s = ON, and repair.read_only_primary is leave",
				name).run(diagnostics.SetVariables, diagnostics.OnServer, reset)
		case c.primary(s):
			add(diagnostics.Hint, "Set "+name+" = ON in its option file first.",
				"somebody persisted %s = ON. An option file is the better place", name).run(diagnostics.SetVariables,
				diagnostics.OnServer, reset)
		}
	}
	if _, persisted := s.Persisted["read_only"]; persisted || s.Persisted["super_read_only"] != "" {
		return
	}
	if value, origin := s.Variables["read_only"], strings.ToUpper(s.Origins["read_only"]); off(value) && origin != "" &&
		origin != "SQL" && origin != "DYNAMIC" {
		add(diagnostics.Warning, "Set read_only = ON in its option file.", "it starts writable: read_only is OFF (%s)",
			strings.ToLower(origin))
	}
}

func duplicates(f *Facts) (hits []hit) {
	for _, c := range f.Clusters {
		ids, uuids := map[uint32]topology.Addr{}, map[string]topology.Addr{}
		for n, s := range c.Servers {
			// A program on the host of a server may register under another name of that server.
			if !s.read() || slices.ContainsFunc(c.Servers[:n], func(o Server) bool {
				return o.read() && s.State.Boot != "" && o.State.Boot == s.State.Boot && o.State.Machine == s.State.Machine
			}) {
				continue
			}
			add := func(advice, format string, args ...any) {
				hits = append(hits, hit{severity: diagnostics.Error, cluster: c.Name, where: string(s.Addr),
					sentence: fmt.Sprintf(format, args...), advice: diagnostics.Advice{Text: advice}})
			}
			if first, twice := ids[s.State.ServerID]; twice {
				add("Set another server_id in its option file and restart it.", "it has the same server_id as %s: %d", first,
					s.State.ServerID)
			}
			ids[s.State.ServerID] = s.Addr
			if uuid := s.State.ServerUUID; uuid != "" {
				if first, twice := uuids[uuid]; twice {
					add("Stop it, delete auto.cnf in its data directory, and start it.", "it has the same server_uuid as %s",
						first)
				}
				uuids[uuid] = s.Addr
			}
		}
	}
	return hits
}

func durability(c *Cluster, s *Server, add adder) {
	if c.Policy.Durability != policy.SemiSync {
		return
	}
	how, also := diagnostics.Global, "Also set it in its option file."
	if !s.mariadb() {
		how, also = diagnostics.Persist, ""
	}
	for _, v := range []struct{ name, enough string }{{"sync_binlog", "1"}, {"innodb_flush_log_at_trx_commit", "1 3"}} {
		value, ok := s.Variables[v.name]
		if ok && !diagnostics.Listed(v.enough, value) {
			add(diagnostics.Warning, also, "%s is %s", v.name, value).onServer(s.Addr,
				diagnostics.Setting{Method: how, Name: v.name, Value: "1"})
		}
	}
}

// eventScheduler must be ON on every server if it is ON on the primary, with all events disabled on
// replicas.
func eventScheduler(c *Cluster, s *Server, add adder) {
	on := func(s *Server) bool { return strings.EqualFold(s.Variables["event_scheduler"], "ON") }
	replica := s.State.IsReplica() && !c.primary(s)
	if replica && on(s) && len(s.Events) > 0 {
		add(diagnostics.Error, "", "events are enabled on this replica (%d), and its event scheduler is ON", len(s.Events)).
			run(diagnostics.DisableEvents, diagnostics.OnServer, s.disableEvents()...)
	}
	w := c.writer()
	if w == nil || !on(w) || on(s) {
		return
	}
	h := add(diagnostics.Warning, "Also set it in its option file.", "event_scheduler is %s here and ON on the primary",
		orWord(s.Variables["event_scheduler"]))
	switch {
	case len(s.Events) > 0:
		h.run(diagnostics.DisableEvents, diagnostics.OnServer,
			append(s.disableEvents(), "SET GLOBAL event_scheduler = ON")...)
	case s.Events != nil:
		h.run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL event_scheduler = ON")
	default:
		h.advice.Text = "Disable all events on this server first, then set event_scheduler = ON."
	}
}

// off describes the difference of a clock. ok is false if the difference is small enough.
func (c *Clock) off() (string, bool) {
	if c == nil {
		return "", false
	}
	ahead := c.Ahead.D()
	word := "ahead of"
	if ahead < 0 {
		ahead, word = -ahead, "behind"
	}
	if ahead-c.Uncertainty.D() <= clockLimit {
		return "", false
	}
	return fmt.Sprintf("%s %s that of the sidecar that asked (±%s)", ahead.Round(time.Millisecond), word,
		c.Uncertainty.D().Round(time.Millisecond)), true
}

// older compares versions by their three numbers.
func older(a, b string) bool { return slices.Compare(numbers(a), numbers(b)) < 0 }

// series returns the first two numbers of a version.
func series(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

func numbers(version string) []int {
	var list []int
	for part := range strings.SplitSeq(version, ".") {
		end := 0
		for end < len(part) && part[end] >= '0' && part[end] <= '9' {
			end++
		}
		n, _ := strconv.Atoi(part[:end])
		if list = append(list, n); end < len(part) || len(list) == 3 {
			break
		}
	}
	return list
}

func off(value string) bool {
	switch strings.ToUpper(value) {
	case "", "0", "OFF", "NO", "FALSE":
		return true
	}
	return false
}

func orWord(value string) string {
	if value == "" {
		return "unknown"
	}
	return value
}
