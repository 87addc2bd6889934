package doctor

import (
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/policy"
)

const (
	// leastRetries is the minimum number of connection attempts before a replica gives up.
	leastRetries = 86400
	// netTimeoutMost is the maximum time for which a disconnected replica may wait for its source:
	// the default of the servers.
	netTimeoutMost = 60 * time.Second
)

// replicationChecks are the checks of replication, from the current source and from a new one.
var replicationChecks = []Check{
	{
		Name:    "candidate",
		Meaning: "No replica can be promoted now.",
		Why:     "If the primary fails now, nobody can write until a replica can be promoted.",
		Remedy:  "Run remora status, which shows the reasons.",
		look: func(f *Facts) (hits []hit) {
			for _, c := range f.Clusters {
				if !c.Promotable && c.NoCandidateReason != "" && c.Epoch > 0 {
					hits = append(hits, hit{severity: diagnostics.Error, cluster: c.Name, where: "cluster " + c.Name,
						sentence: "no replica can be promoted: " + c.NoCandidateReason,
						advice: diagnostics.Advice{Text: "remora status shows what is wrong, and remora snapshot " + c.Name +
							" | remora analyze - each replica."}})
				}
			}
			return hits
		},
	},
	{
		Name:    "paused",
		Meaning: "A cluster is paused.",
		Why:     "If the primary fails now, nobody can write until somebody starts a failover or resumes the cluster.",
		Remedy:  "When the work is done, run remora resume.",
		look: func(f *Facts) (hits []hit) {
			for _, c := range f.Clusters {
				if c.Paused == nil {
					continue
				}
				hits = append(hits, hit{severity: diagnostics.Warning, cluster: c.Name, where: "cluster " + c.Name,
					sentence: "the cluster is " + c.Paused.String(),
					advice:   diagnostics.Advice{Text: "When the work is done, run " + c.Paused.Resume(c.Name) + "."}})
			}
			return hits
		},
	},
	{
		Name:    "channel_retry",
		Meaning: "A replica tries to connect less often than mysql.connect_retry, or gives up.",
		Why:     "A replica that lost its source must connect again soon, and must not give up.",
		Remedy:  "Run the statements that the doctor prints.",
		look: servers(func(c *Cluster, s *Server, add adder) {
			for _, ch := range s.Channels {
				want := c.Want.ConnectRetry
				if want > 0 && ch.ConnectRetry.D() > max(want.D(), time.Second) {
					add(diagnostics.Warning, "", "%sit tries to connect only every %s, and mysql.connect_retry is %s",
						of(ch.Name),
						ch.ConnectRetry, want).
						change(s, "CONNECT_RETRY", strconv.Itoa(int(max(want.D(), time.Second)/time.Second)), ch.Name)
				}
				if ch.Retries != nil && *ch.Retries > 0 && *ch.Retries < leastRetries {
					add(diagnostics.Error, "", "%sit limits its connection attempts to %d", of(ch.Name), *ch.Retries).
						change(s, "RETRY_COUNT", strconv.Itoa(leastRetries), ch.Name)
				}
			}
		}),
	},
	{
		Name:    "channel_failover",
		Meaning: "MySQL may change the source of a replica by itself.",
		Why: "MySQL may connect such a replica to another source than Remora chose. Then it can get transactions " +
			"that the new primary lacks.",
		Remedy: "Set SOURCE_CONNECTION_AUTO_FAILOVER = 0 on the replica.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			for _, ch := range s.Channels {
				if ch.AutoFailover {
					add(diagnostics.Warning, "", "%sit changes its source by itself (SOURCE_CONNECTION_AUTO_FAILOVER)",
						of(ch.Name)).
						change(s, autoFailover, "0", ch.Name)
				}
			}
		}),
	},
	{
		Name:    "channel_heartbeat",
		Meaning: "The source of a replica sends no heartbeats, or too few.",
		Why: "Heartbeats show replicas that their source is alive. Without them Remora notices a frozen primary " +
			"late or not at all.",
		Remedy: "Run the statements that the doctor prints.",
		look: servers(func(c *Cluster, s *Server, add adder) {
			_, text, _ := s.either("replica_net_timeout", "slave_net_timeout")
			limit, _ := strconv.Atoi(text)
			want := strconv.FormatFloat(c.Policy.Detection.Heartbeat.D().Seconds(), 'f', -1, 64)
			schema, known := s.Variables["performance_schema"]
			blind := !s.mariadb() && (known && off(schema) || len(s.ReadErrors) > 0) // another check reports denied queries
			if len(s.State.Sources) > 0 && !s.mariadb() && known && off(schema) {
				add(diagnostics.Error, "Set performance_schema = ON in its option file and restart it.",
					"performance_schema is OFF, so Remora cannot see whether heartbeats arrive")
			}
			for _, src := range s.State.Sources {
				switch timeout := time.Duration(limit) * time.Second; {
				case src.Heartbeat == 0 && !blind:
					add(diagnostics.Error, "", "%sits source sends no heartbeats", of(src.Channel)).
						change(s, "HEARTBEAT_PERIOD", want, src.Channel)
				case timeout > 0 && src.Heartbeat.D() >= timeout:
					add(diagnostics.Error, "",
						"%sits source sends a heartbeat every %s, and the replica reconnects after %s without one",
						of(src.Channel), src.Heartbeat, timeout).
						change(s, "HEARTBEAT_PERIOD", want, src.Channel)
				}
			}
		}),
	},
	{
		Name: "net_timeout", Fixable: true,
		Meaning: "slave_net_timeout (replica_net_timeout) is above 60 s.",
		Why: "After a network failure a replica reconnects only after this time. Until then it acknowledges " +
			"nothing.",
		Remedy: "Set it to 60.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			name, text, ok := s.either("replica_net_timeout", "slave_net_timeout")
			if seconds, _ := strconv.Atoi(text); ok && time.Duration(seconds)*time.Second > netTimeoutMost {
				how, also := diagnostics.Persist, ""
				if s.mariadb() {
					how, also = diagnostics.Global, "Also set it in its option file."
				}
				add(diagnostics.Warning, also, "%s is %d s", name, seconds).
					onServer(s.Addr, diagnostics.Setting{Method: how, Name: name,
						Value: strconv.Itoa(int(netTimeoutMost / time.Second))})
			}
		}),
	},
	{
		Name:    "appliers",
		Meaning: "A replica has a single applier thread, or several that do not keep the order of commits.",
		Why:     "One applier thread may lag behind many writers. Several must keep the order of commits.",
		Remedy:  "Use several threads that keep the order of commits.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			name, text, ok := s.either("replica_parallel_workers", "slave_parallel_threads", "slave_parallel_workers")
			workers, _ := strconv.Atoi(text)
			also := ""
			if s.mariadb() {
				also = "Also set it in its option file."
			}
			if ok && workers < 2 {
				add(diagnostics.Hint, also, "replication applies one transaction at a time (%s is %d)", name, workers).
					restartApplier(s, name, "4")
			}
			order, value, ok := s.either("replica_preserve_commit_order", "slave_preserve_commit_order")
			if ok && !s.mariadb() && workers > 1 && off(value) {
				add(diagnostics.Error, "", "%s is OFF with %d workers", order, workers).restartApplier(s, order, "ON")
			}
		}),
	},
	{
		Name:    "relay_log",
		Meaning: "On MySQL, relay_log_recovery is ON with semi_sync, or OFF without GTID.",
		Why: "A replica acknowledges transactions when they are in its relay log. If it discards that log at a " +
			"restart, it no longer has them.",
		Remedy: "Change it in the option file: see docs/doctor.md#relay_log_recovery-under-semi-sync.",
		look: servers(func(c *Cluster, s *Server, add adder) {
			recovers, known := s.Variables["relay_log_recovery"]
			switch {
			case !known || s.mariadb():
			case c.Policy.Durability == policy.SemiSync && !off(recovers):
				add(diagnostics.Warning, "Set relay_log_recovery = OFF in its option file. Remora repairs a damaged relay log by "+
					"itself.",
					"relay_log_recovery is ON: after a restart this replica lacks what it acknowledged and had not applied")
			case s.State.IsReplica() && !s.State.Sources[0].GTID && off(recovers):
				h := add(diagnostics.Warning, "Set relay_log_recovery = ON in its option file.",
					"relay_log_recovery is OFF, and it replicates without GTID")
				h.why = "Without GTID a replica may apply transactions twice after a crash."
			}
		}),
	},
	{
		Name:    "skipped_errors",
		Meaning: "A replica ignores errors (slave_skip_errors, slave_exec_mode).",
		Why: "A replica that ignores errors has other data than its primary. After a failover clients would read " +
			"those.",
		Remedy: "Remove the setting, and compare the data with those of the primary.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			if name, v, ok := s.either("replica_skip_errors", "slave_skip_errors"); ok && !off(v) {
				add(diagnostics.Error, "Remove "+name+" from its option file, restart it, and compare its data with the primary's.",
					"%s is %s", name, v)
			}
			if name, v, ok := s.either("replica_exec_mode", "slave_exec_mode"); ok && strings.EqualFold(v, "IDEMPOTENT") {
				add(diagnostics.Warning, "", "%s is IDEMPOTENT, which hides missing and duplicate rows", name).
					run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL "+name+" = 'STRICT'")
			}
		}),
	},
	{
		Name:    "replica_start",
		Meaning: "skip_replica_start (skip_slave_start) is ON.",
		Why:     "After a restart the server does not replicate until somebody starts replication.",
		Remedy:  "Remove it from the option file, or set `repair.stopped: start`.",
		look: servers(func(_ *Cluster, s *Server, add adder) {
			if name, v, ok := s.either("skip_replica_start", "skip_slave_start"); ok && !off(v) {
				add(diagnostics.Warning, "Remove "+name+" from its option file, or set repair.stopped: start in the policy.",
					"%s is ON", name)
			}
		}),
	},
	{
		Name:    "semi_sync_plugin",
		Meaning: "With semi_sync, a MySQL server lacks one of the plugins.",
		Why:     "Semi-synchronous replication needs both plugins: one as a replica, one as the primary.",
		Remedy:  "Run the statement that the doctor prints.",
		look: servers(func(c *Cluster, s *Server, add adder) {
			if c.Policy.Durability != policy.SemiSync || s.mariadb() {
				return
			}
			for _, side := range []struct{ name, is, was string }{
				{"source", "rpl_semi_sync_source_enabled", "rpl_semi_sync_master_enabled"},
				{"replica", "rpl_semi_sync_replica_enabled", "rpl_semi_sync_slave_enabled"},
			} {
				if _, _, ok := s.either(side.is, side.was); !ok {
					add(diagnostics.Error, "", "it lacks the semi-sync plugin for a %s", side.name).
						run(diagnostics.InstallPlugin, diagnostics.OnServer, s.installSemiSync(side.name)...)
				}
			}
		}),
	},
}

// of returns the name of a channel for a sentence; empty for the default channel.
func of(channel string) string {
	if channel == "" {
		return ""
	}
	return "channel " + channel + ": "
}
