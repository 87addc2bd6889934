package doctor

import (
	"fmt"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// Statements and settings use the names of the server's release. MySQL renamed most of them within
// 8.0, and an unknown name in its option file prevents a start.

// since reports whether a MySQL server has this release or a later one.
func (s *Server) since(release string) bool { return !older(s.is.Version, release) }

// disableEvents returns the statements that disable the events on a replica. Only the primary runs
// them.
func (s *Server) disableEvents() []string {
	side := "REPLICA"
	if s.mariadb() || !s.since("8.2.0") {
		side = "SLAVE"
	}
	list := xslices.Map(s.Events, func(e string) string { return "ALTER " + e + " DISABLE ON " + side })
	return WithoutBinlog(s.is.SuperReadOnly, list...)
}

// reloadTLS returns the statement with which the server reads its certificates again. Without
// LOCAL, MariaDB would write it to the binary log.
func (s *Server) reloadTLS() string {
	if s.mariadb() {
		return "FLUSH LOCAL SSL"
	}
	return "ALTER INSTANCE RELOAD TLS"
}

// setting returns how to set a variable. On MySQL, the value also remains after a restart.
func (s *Server) setting(name, value string) model.Setting {
	if s.mariadb() {
		return model.Setting{Method: model.SetGlobal, Name: name, Value: value}
	}
	return model.Setting{Method: model.SetPersist, Name: name, Value: value}
}

// optionFileAdvice describes how a setting remains after a restart; empty if the server persists
// it.
func (s *Server) optionFileAdvice() string {
	return phrase.When(s.mariadb(), "Also set this variable in the server's option file.")
}

// change adds the statements that set an option of a channel. A replica must not lose its relay
// log, because with semi-sync no other server may have these transactions. The server keeps the
// relay log while the SQL thread runs. For options that need both threads stopped, the statements
// give it one second to apply the rest. So the replica must not lag.
func (h *hit) change(s *Server, option, value, channel string) {
	h.advice.Precondition = "Change one replica at a time."
	if s.stopsApplier(option) {
		h.advice.Precondition = "Change one replica at a time, and only while that replica has no lag. The change " +
			"discards the replica's relay log."
	}
	h.run(diagnostics.ChangeSource, diagnostics.OnServer, s.change(option, value, channel)...)
}

// changeTimes is change for an option that Remora sets when it reconnects a replica.
func (h *hit) changeTimes(c *Cluster, s *Server, option, value, channel string) {
	h.change(s, option, value, channel)
	h.isRepaired = channel == "" && repair.CanRepairChannelTimes(c.assessed, s.is)
}

// stopsApplier reports whether an option can be changed only while both threads are stopped.
func (s *Server) stopsApplier(option string) bool { return s.mariadb() || option == autoFailover }

func (s *Server) change(option, value, channel string) []string {
	if s.mariadb() {
		name := phrase.When(channel != "", " '%s'", channel)
		return []string{
			"STOP SLAVE" + name + " IO_THREAD", "DO SLEEP(1)", "STOP SLAVE" + name,
			fmt.Sprintf("CHANGE MASTER%s TO MASTER_%s = %s", name, option, value), "START SLAVE" + name,
		}
	}
	side, command, word := "REPLICA", "CHANGE REPLICATION SOURCE", "SOURCE_"
	if !s.since("8.2.0") {
		side, command = "SLAVE", "CHANGE MASTER"
		if option != autoFailover { // this option only exists with the new names
			word = "MASTER_"
		}
	}
	of := fmt.Sprintf(" FOR CHANNEL '%s'", channel)
	change := fmt.Sprintf("%s TO %s%s = %s%s", command, word, option, value, of)
	if s.stopsApplier(option) {
		return []string{"STOP " + side + " IO_THREAD" + of, "DO SLEEP(1)", "STOP " + side + of, change, "START " + side + of}
	}
	return []string{"STOP " + side + " IO_THREAD" + of, change, "START " + side + " IO_THREAD" + of}
}

// autoFailover is the option with which a replica changes its source automatically.
const autoFailover = "CONNECTION_AUTO_FAILOVER"

// installSemiSync installs the plugin for one role: "source" or "replica". The server stores that
// in a table, which super_read_only protects.
func (s *Server) installSemiSync(side string) []string {
	if !s.since("8.0.26") {
		side = map[string]string{"source": "master", "replica": "slave"}[side]
	}
	return WithoutBinlog(s.is.SuperReadOnly, fmt.Sprintf("INSTALL PLUGIN rpl_semi_sync_%[1]s SONAME 'semisync_%[1]s.so'",
		side))
}
